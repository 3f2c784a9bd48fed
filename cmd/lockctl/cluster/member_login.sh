#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Runs SCRIPT in DATA, the data directory of the etcd member NAME. A restore sends this file to
# the member's machine. USER is "owner" for the owner of DATA, or "login" for the current user.
# usage: member_login.sh NAME DATA USER SCRIPT [ARGUMENT...]
set -eu
name=$1 data=$2 user=$3 script=$4
shift 4

if [ ! -d "$data" ]; then
    echo "there is no directory $data; create it for the user of etcd" >&2
    exit 1
fi
cd "$data"

# Root must not write where another user can plant symbolic links.
if [ "$user" = owner ] && [ "$(id -u)" = 0 ] && [ "$(stat -c %u .)" != 0 ]; then
    exec env -i PATH="$PATH" name="$name" \
        setpriv --reuid="$(stat -c %u .)" --regid="$(stat -c %g .)" --clear-groups \
        sh -ec "$script" sh "$@"
fi
export name
exec sh -ec "$script" sh "$@"
