# SPDX-License-Identifier: Apache-2.0
# Helpers for the suites that install our packages. Each thing is made once in a run.

# once NAME COMMAND...: unless it has succeeded in this run of tests/run. A caller who comes
# meanwhile waits for it.
once() (
    local stamp=$HF_BUILD/tests/$1.made lock
    exec {lock}>"$stamp.lock"
    flock "$lock"
    [ -z "${HF_RUN_MARK-}" ] || [ "$(cat "$stamp" 2>/dev/null)" != "$HF_RUN_MARK" ] || return 0
    "${@:2}" {lock}>&-
    echo "${HF_RUN_MARK-}" >"$stamp"
)

# Sets $packages. HF_PACKAGES names a directory with files that are already built.
need_packages() {
    export packages=${HF_PACKAGES:-$HF_BUILD/package}
    [ -n "${HF_PACKAGES-}" ] || once packages "$HF_SRC/debian/build-packages" "$HF_BUILD"
}

# debian FOLDER OPTION...: a bare Debian from the mirror that this machine uses.
debian() {
    local mirror
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
    apt-config dump Acquire::http Acquire::https >"$BATS_FILE_TMPDIR/proxy"
    unshare --mount mmdebstrap --variant=apt --aptopt="$BATS_FILE_TMPDIR/proxy" "${@:2}" \
        "$(. /etc/os-release && echo "$VERSION_CODENAME")" "$1" ${mirror:+"$mirror"} </dev/null
}
