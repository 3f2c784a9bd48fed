# SPDX-License-Identifier: Apache-2.0
# Functions for the scripts of the portable build. They download Debian's packages for any
# architecture without root, and change none of the machine's own settings and package lists.

# debian_architecture ARCH: print Debian's name for ARCH, which is a name that `uname -m` prints.
debian_architecture() {
    case $1 in
    x86_64) echo amd64 ;;
    aarch64) echo arm64 ;;
    *)
        echo "$0: unknown architecture \"$1\"; use x86_64 or aarch64" >&2
        return 1
        ;;
    esac
}

# use_private_apt FOLDER ARCH: update the package lists for ARCH in FOLDER, an absolute path, from
# the Debian mirrors of this machine. Later calls of apt-get and apt-cache use these lists.
use_private_apt() {
    local folder=$1 architecture mirrors
    architecture=$(debian_architecture "$2")
    mirrors=$(apt-get indextargets --format '$(REPO_URI) $(RELEASE) main' 'Origin: Debian' | sort -u)
    if [ -z "$mirrors" ]; then
        echo "$0: apt knows no Debian mirror; run apt-get update" >&2
        return 1
    fi
    mkdir -p "$folder/lists/partial"
    sed 's/.*/deb &\ndeb-src &/' <<<"$mirrors" >"$folder/sources.list"
    cat >"$folder/apt.conf" <<END
APT::Architecture "$architecture";
APT::Architectures { "$architecture"; };
APT::Sandbox::User "$(id -un)";
Acquire::Languages "none";
Dir::Cache "$folder";
Dir::Etc::Parts "/dev/null";
Dir::Etc::SourceList "$folder/sources.list";
Dir::Etc::SourceParts "/dev/null";
Dir::State "$folder";
Dir::State::status "/dev/null";
$(apt-config dump Acquire::http Acquire::https)
END
    export APT_CONFIG=$folder/apt.conf
    apt-get -qq --error-on=any update
}

# unpack_packages FOLDER PACKAGE...: download the packages into the current directory, and unpack
# them into FOLDER. Their dependencies are left out.
unpack_packages() {
    local package
    apt-get -qq download "${@:2}"
    for package in "${@:2}"; do
        dpkg-deb --extract "$package"_*.deb "$1"
    done
}

# compiler_for ARCH SYSROOT: print the command of a compiler that uses the libraries in SYSROOT.
# Without -B, a cross compiler prefers its own glibc, which gets no security updates.
compiler_for() { echo "$1-linux-gnu-gcc --sysroot=$2 -B$2/usr/lib/$1-linux-gnu"; }
