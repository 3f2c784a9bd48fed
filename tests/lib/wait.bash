# SPDX-License-Identifier: Apache-2.0
# Helpers that wait for a condition.

# within SECONDS COMMAND...: repeat COMMAND until it succeeds. Only the pauses between the tries
# count as time, so a slow machine gets longer. A test of a deadline must read the clock itself.
#
# To save processor time, bats does not trace COMMAND, and a wait of 30 s or more tries less often
# after its first second.
within() {
    local - within_limit=$(($1 * 20)) within_ticks=0
    set +o functrace
    shift
    until "$@"; do
        ((within_ticks < within_limit)) || return 1
        if ((within_limit < 600 || within_ticks < 20)); then
            sleep 0.05
            ((within_ticks += 1))
        else
            sleep 0.2
            ((within_ticks += 4))
        fi
    done
}

# gone PID: succeed if the process does not exist or is a zombie.
gone() { [[ ! -e /proc/$1 || $(cat "/proc/$1/stat" 2>/dev/null) == *') Z '* ]]; }
