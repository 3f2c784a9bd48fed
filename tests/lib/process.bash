# SPDX-License-Identifier: Apache-2.0
# Helpers that end the processes of a test, and no others. Pids can wrap around within a minute, so
# a pid that a test has remembered may belong to another test by the time of its teardown.

# is_foreign PID: succeed unless the process runs below the supervisor that tests/run has given this
# test file. Without tests/run, all running processes count as the test's own.
is_foreign() {
    local - pid=$1 stat
    set +o functrace
    until [ "$pid" = "${HF_SUPERVISOR-0}" ]; do
        read -r stat 2>/dev/null <"/proc/$pid/stat" && [[ $stat != *') Z '* ]] || return 0
        stat=${stat##*) ? }
        pid=${stat%% *}
    done
    return 1
}

# signal_own SIGNAL PID...: send the signal to those of the processes that are not foreign.
signal_own() {
    local pid
    for pid in "${@:2}"; do
        is_foreign "$pid" || kill -"$1" "$pid" 2>/dev/null || :
    done
}

# end_own PID...: end them with SIGTERM, even if they are stopped, or else with SIGKILL after 15 s.
# Needs wait.bash.
end_own() {
    local pid
    signal_own CONT "$@"
    signal_own TERM "$@"
    for pid; do
        within 15 is_foreign "$pid" || signal_own KILL "$pid"
    done
}

# kill_servers PID...: end these children, and wait until their ports are free.
kill_servers() {
    local pid
    for pid; do
        signal_own KILL "$pid"
        wait "$pid"
    done 2>/dev/null || :
}
