# SPDX-License-Identifier: Apache-2.0
# Gets pinned programs from conda-forge into HF_PEERS (default: build/peers in the source
# tree). Needs micromamba and x86-64. A script tests/peers/NAME/build sources this file, after
# it has set $version, the array $packages, and $sums (the output of sha256sum for the programs).
here=$(cd "$(dirname "$0")" && pwd -P)
name=${here##*/}
place=${HF_PEERS:-$here/../../../build/peers}/$name-$version-$(sha256sum <<<"$sums" | cut -c 1-16)

if [ "${1-}" = --where ]; then
    cd "$place" 2>/dev/null && pwd -P
    exit
fi
mkdir -p "$(dirname "$place")"
exec 9>"$place.lock"
flock 9
[ ! -d "$place" ] || exit 0
command -v micromamba >/dev/null || {
    echo "peers: micromamba is not installed, so the tests with $name will be skipped" >&2
    exit 1
}
echo "peers: getting $name $version"
rm -rf "$place.new" && mkdir "$place.new"
(
    cd "$place.new"
    micromamba create --quiet --yes --no-deps --prefix "$PWD/packages" \
        --override-channels --channel conda-forge "${packages[@]}"
    while read -r _ program; do cp "packages/bin/$program" .; done <<<"$sums"
    rm -r packages
    sha256sum --quiet -c <<<"$sums"
)
mv "$place.new" "$place"
