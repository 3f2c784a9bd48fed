#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# A backup that takes its own lock, so it can be started by hand as well as by cron:
#     examples/backup.sh DIRECTORY ARCHIVE.tar.gz
# Two backups to the same archive never run at the same time. The second one waits
# for at most WAIT, then gives up with exit status 75. A backup that runs for longer
# than LIMIT is stopped. The new archive replaces the old one in one step. If this backup
# has lost its lock meanwhile, it cannot replace the archive of a newer backup.
set -eu
is_locked=
[ "${1-}" != --locked ] || { is_locked=yes; shift; }
[ $# = 2 ] || { echo "usage: backup.sh DIRECTORY ARCHIVE.tar.gz" >&2; exit 64; }
key=site/backup/$(basename "$2" .tar.gz)

# Without the lock, start this script again under lockrun. The argument --locked tells the
# new process that it holds the lock. An environment variable would not do, because it
# would stay set in processes that outlive the lock.
if [ -z "$is_locked" ]; then
    exec lockrun --key="$key" --nested=join -w "${WAIT:-30m}" --max-run="${LIMIT:-4h}" \
        --note="backup of $1" -- "$0" --locked "$@"
fi

# Write the whole archive to a temporary file first: if tar fails, the old archive
# stays as it is.
new=$(mktemp "${TMPDIR:-/tmp}/backup.XXXXXXXX")
trap 'rm -f "$new"' EXIT
trap 'exit 143' TERM
trap 'exit 130' INT
# Redirect tar's output instead of using "tar -f FILE": with -f, tar starts a gzip that
# opens the file itself, perhaps after tar has failed and the trap has deleted it.
tar -C "$1" -czf - . >"$new"
lockfence file write "$2" <"$new"
