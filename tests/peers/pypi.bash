# SPDX-License-Identifier: Apache-2.0
# The body of each script NAME/build that installs the requirements.txt beside it from PyPI.
# That script sets $what, for a message, and then sources this file.
set -eu -o pipefail
here=$(cd "$(dirname "$0")" && pwd -P)
top=${HF_PEERS:-$here/../../../build/peers}
place=$top/${here##*/}-$(sha256sum "$here/requirements.txt" | cut -c 1-16)

if [ "${1-}" = --where ]; then
    [ -e "$place/complete" ] && exec printf '%s\n' "$place"
    exit 1
fi
mkdir -p "$top"
exec 9>"$place.lock"
flock 9
[ ! -e "$place/complete" ] || exit 0
echo "peers: installing $what from PyPI"
python3 -m venv --clear "$place"
"$place/bin/pip" install --quiet --disable-pip-version-check --no-deps \
    --only-binary :all: --require-hashes --requirement "$here/requirements.txt"
touch "$place/complete"
