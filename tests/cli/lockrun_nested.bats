#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests a job that locks its own key again (--nested), and the option --jitter.
load lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

@test "locking the same key again inside the job is refused immediately, with or without a wait" {
    for how in -n "-w 60" "-w forever"; do
        run timeout 20 "${L[@]}" -- lockrun --key t/n/k $how -- touch ran
        [ "$status" = 64 ]
        [[ $output == "lockrun: t/n/k is held by the lockrun (pid "*"that runs this command"*"--nested=join" ]]
        [ ! -e ran ]
    done
    is_free
}

@test "without the environment variables, the outer lockrun is found among the parent processes" {
    run timeout 20 "${L[@]}" -- env -i HOLDFAST_STORE="$HOLDFAST_STORE" PATH="$PATH" \
        lockrun --key t/n/k -w 60 -- true
    [ "$status" = 64 ]
    run timeout 20 "${L[@]}" -- setsid -w lockrun --key t/n/k -w 60 -- true
    [ "$status" = 64 ]
}

@test "another key inside the job is a separate lock" {
    run "${L[@]}" -- lockrun --key t/n/other -- sh -c 'echo $LOCK_KEY'
    [ "$status" = 0 ]
    [ "$output" = t/n/other ]
}

@test "with --nested=join the command runs under the outer lock, with its token" {
    run "${L[@]}" -- sh -c 'echo $LOCK_TOKEN; exec lockrun --key t/n/k --nested=join -w 9 -- \
        sh -c "echo \$LOCK_TOKEN \$LOCK_KEY; exit 7"'
    [ "$status" = 7 ]
    [ "${lines[1]}" = "${lines[0]} t/n/k" ]
    run "${L[@]}" -- env -u LOCK_TOKEN -u LOCK_SESSION lockrun --key t/n/k --nested=join -- \
        sh -c 'test -n "$LOCK_TOKEN"'
    [ "$status" = 0 ]
    # If nobody holds the key, it is acquired as usual.
    run "${L[@]}" --nested=join -- true
    [ "$status" = 0 ]
}

@test "--nested=join with -x does not join a shared lock" {
    runs timeout 20 "${L[@]}" -s -- lockrun -x --key t/n/k --nested=join -w 9 -- touch ran
    [ "$status" = 64 ]
    [[ $output == *'is held (shared) by the lockrun (pid '*'use -x for both, or -s for both' ]] || { echo "$output"; false; }
    [ ! -e ran ]
    runs "${L[@]}" -- lockrun -s --key t/n/k --nested=join -n -- echo joined
    [ "$output" = joined ]
}

@test "the outer lockrun is also found among several shared holders" {
    begins -s -- sh -c 'touch began; exec sleep 60'
    appears began
    for how in -n '-w 60'; do
        # shellcheck disable=SC2086
        runs timeout 20 "${L[@]}" -s -- lockrun -x --key t/n/k $how -- touch ran
        [ "$status" = 64 ] || { echo "$how: $status $output"; false; }
    done
    [ ! -e ran ]
}

@test "a shared lock inside a shared one works, even if an exclusive waiter is in between" {
    begins -s -- sh -c 'touch began; while [ ! -e go ]; do sleep 0.1; done
        exec lockrun -s --key t/n/k -w 60 -- touch ran'
    inner=$started
    appears began
    begins -x -w 60 -- true
    within 20 eval 'lockctl ls --waiting t/n/k | grep -q "$started"'
    touch go
    ended "$inner"
    [ "$status" = 0 ]
    [ -e ran ]
    ended "$started"
    [ "$status" = 0 ]
}

@test "options that have no effect on a joined lock are reported" {
    runs "${L[@]}" -- lockrun --key t/n/k --nested=join --max-run=1h --on-doubt=true \
        --leftover=kill --once-per 1s -- echo joined
    [ "$status" = 0 ]
    for option in max-run on-doubt leftover once-per; do
        [[ $output == *"--$option has no effect with --nested=join: the outer lockrun (pid "* ]] || { echo "$output"; false; }
    done
    [ "${#lines[@]}" = 5 ]
    [ "${lines[4]}" = joined ]
    # Here no outer job holds the key, so --max-run and --once-per take effect, and lockrun
    # must not warn about them.
    runs "${L[@]}" --nested=join --max-run=1h --once-per 1s -- echo alone
    [ "$output" = alone ]
}

@test "a lock of another job counts as busy, with any --nested" {
    begins -- sh -c 'touch began; exec sleep 60'
    appears began
    run "${L[@]}" -n --nested=join -- touch ran
    [ "$status" = 75 ]
    [ ! -e ran ]
    run "${L[@]}" -n --nested=maybe -- touch ran
    [ "$status" = 64 ]
}

@test "only a command inside a job may join its lock, not one that has its variables" {
    for mode in -x -s; do
        begins $mode -- sh -c 'env | grep ^LOCK_ >variables; touch began; exec sleep 60'
        outer=$started
        appears began
        # With -s, this exclusive waiter keeps later readers from simply sharing the key.
        begins -x -w 60 -- true
        within 20 eval 'lockctl ls --waiting t/n/k | grep -q "$started"'
        for how in "-n $mode" "-n $mode --nested=join" "-w 60 $mode --nested=join"; do
            # shellcheck disable=SC2086
            runs timeout 20 env $(cat variables) setsid -w lockrun --key t/n/k $how -- touch ran
            [ "$status" = 64 ] || { echo "$how: $status $output"; false; }
            [[ $output == *'not inside that job'* ]] || { echo "$output"; false; }
            [ ! -e ran ]
        done
        kill "$outer"
        ended "$started"
        [ "$status" = 0 ]
        rm began
    done
}

# bats test_tags=embedded:proof
@test "when the outer lockrun has ended the job, the key of the inner one is free at once" {
    # The inner lockrun has a guardian, a process that ends the inner job if that lockrun is
    # killed. The outer lockrun gives this guardian 20 ms before it kills the guardian too.
    # On a busy machine the guardian may not run in that time, and then the inner key is
    # free only when its lease expires. So try several times.
    for try in {1..8}; do
        runs timeout 60 "${L[@]}" --max-run=1s --grace=1s -- lockrun --key t/n/inner$try -- \
            sh -c 'trap "" TERM; touch up$0; sleep 99; sleep 99' $try
        [ "$status" = 124 ]
        if [ -e up$try ] && lockrun -n --key t/n/inner$try -- true; then return; fi
    done
    false
}

@test "--jitter checks its limit" {
    run "${L[@]}" --jitter 2d -- touch ran
    [ "$status" = 64 ]
    [ ! -e ran ]
    run "${L[@]}" --jitter 50ms --verbose -- true
    [ "$status" = 0 ]
    [[ $output == "lockrun: starting in "* ]]
}

@test "in a pid namespace that has the /proc of another one, strangers are not mistaken for the outer lockrun" {
    unshare --pid --fork true 2>/dev/null || skip 'no pid namespaces here'
    mkfifo ready end
    # The lockrun that holds the key has pid 2 in the new namespace. But /proc belongs to
    # the outer namespace, where pid 2 is the parent of many unrelated processes.
    cat >there <<'END'
lockrun --key t/n/ns -- sh -c 'echo >ready; read -r x <end; touch first' &
read -r x <ready
status=0; (:; lockrun --nested=join -n --key t/n/ns -- touch BAD) || status=$?; echo "join $status"
status=0; (:; lockrun -n --key t/n/ns -- touch BAD) || status=$?; echo "try $status"
echo >end
wait
lockrun --key t/n/ns -- sh -c 'status=0; lockrun -n --key t/n/ns -- touch BAD || status=$?; echo "inside $status"'
END
    runs timeout 60 unshare --pid --fork bash there
    [[ $output == *'join 75'*'try 75'*'inside 64'* ]] || { echo "$output"; false; }
    [ -e first ]
    [ ! -e BAD ]
    # lockrun knows the pids of leftover processes in the namespace, but cannot look up
    # their names in this /proc.
    runs unshare --pid --fork lockrun --key t/n/ns -- sh -c 'sleep 1 & exit 0'
    [[ $output =~ 'pid '[0-9]+[\;\ ] ]] || { echo "$output"; false; }
    [[ $output != *'('*')'*' the key'* ]] || { echo "$output"; false; }
}
