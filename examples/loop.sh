#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# A job of many small steps, which stops between two steps if it may lose its lock:
#     lockrun --key=thumbnails -- examples/loop.sh DIRECTORY COMMAND...
# Runs COMMAND for each file of DIRECTORY, and creates FILE.done when a file is done.
# Before each step it checks that it keeps the lock for at least STEP, which should be
# longer than a step takes. The check reads one small file; a thousand checks take a
# second or two. The next run continues where this one has stopped.
# Exit status: 0 if all files are done, 3 if some are left, or that of a step that failed.
set -eu
directory=$1
shift
step=${STEP:-10s}

for file in "$directory"/*; do
    case $file in *.done) continue ;; esac
    [ -f "$file" ] && [ ! -e "$file.done" ] || continue
    held=0
    lockfence held --margin "$step" || held=$?
    if [ "$held" != 0 ]; then
        # Status 1 means that the lock may be lost within STEP. Status 2 means that this is
        # unknown, for example because the script is not running under lockrun.
        echo "loop: the lock may be lost within $step: stopping before $file" >&2
        exit 3
    fi
    "$@" "$file"
    touch "$file.done"
done
