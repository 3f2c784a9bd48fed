# SPDX-License-Identifier: Apache-2.0
# Helpers that run increments.py with shells as holders. Load this file after lib.bash.
#
# READ is a command that prints the counter, which must start as "0". WRITE is a command
# that sets the counter to VALUE. Both exit with 80 if they are refused, and may call
# exported functions. Their messages go to the file "log" in the current directory.

# increments READ WRITE: run increments.py with these two commands.
increments() {
    python3 "$HF_SRC/tests/fence/increments.py" --holder bash \
        --read "$1 2>>log || echo \$?" \
        --write "$2 >>log 2>&1; echo \$?" \
        --accepted 0 --refused 80 3>&- || {
        local status=$?
        tail -n 3 log
        return $status
    }
}

# no_increment_is_lost READ WRITE: no increment may be lost, and the fence must have refused
# at least ten.
no_increment_is_lost() {
    expect 0 increments "$@"
    contains 'faults 0'
    [[ $output =~ refused\ [1-9][0-9]+, ]]
}

# an_increment_is_lost READ WRITE: increments.py must find a lost increment.
an_increment_is_lost() {
    expect 1 increments "$@"
    contains 'was acknowledged, and is lost'
}
