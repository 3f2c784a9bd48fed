#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that lockrun renews the lease for as long as the job runs. If it cannot, the job
# must be gone before anybody else can get the key. The job can read the state and the
# deadline of its lease from its "state file", whose path is in LOCK_STATE.
load lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

# The deadline in the state file, in milliseconds of the monotonic clock.
deadline_ms() { echo $(($(sed -n 's/^deadline //p' "$1") / 1000000)); }
state_of() { sed -n 's/^state //p' "$1"; }
moved() { [ "$(deadline_ms "$1")" -gt "$2" ]; }
is_state() { [ "$(state_of "$1")" = "$2" ]; }

# A job that writes the path of its state file, and runs until the file `stop` exists.
runs_on() {
    begins "$@" -- sh -c 'echo "$LOCK_STATE" >state.new; mv state.new state; while [ ! -e stop ]; do sleep 0.05; done; exit 3'
    appears state
    file=$(cat state)
}

@test "the lease is renewed for as long as the job runs" {
    runs_on --ttl 12s
    first=$(deadline_ms "$file")
    within 20 moved "$file" "$first"
    second=$(deadline_ms "$file")
    within 20 moved "$file" "$second"
    runs "${L[@]}" --ttl 5s -w 13 -- touch ran
    [ "$status" = 75 ]
    [ ! -e ran ]
    touch stop
    ended "$started"
    [ "$status" = 3 ]
    [ ! -s err ]
}

@test "the state file describes the lease as documented, and disappears with it" {
    runs_on --ttl 30s
    [ "$(head -n 1 "$file")" = 'holdfast 1' ]
    [ "$(state_of "$file")" = held ]
    now=$(awk '{ print int($1 * 1000) }' /proc/uptime)
    left=$(($(deadline_ms "$file") - now))
    [ "$left" -gt 15000 ]
    [ "$left" -le 30000 ]
    [ "$(sed -n 's/^boot //p' "$file")" = "$(tr -d - </proc/sys/kernel/random/boot_id)" ]
    touch stop
    ended "$started"
    [ ! -e "$file" ]
}

@test "if renewals fail, the job gets SIGTERM one grace period before the deadline, is dead by then, and lockrun exits with 79" {
    cat >job <<'END'
trap 'cat /proc/uptime >termed' TERM
(setsid sh -c 'trap "" TERM; while :; do cat /proc/uptime >child.new; mv child.new child; sleep 0.05; done' &)
echo "$LOCK_STATE" >state.new; mv state.new state
while :; do sleep 0.05; done
END
    begins --ttl 12s --grace 4s -- sh job
    appears state
    exec 8<"$(cat state)"
    break_store
    # The job is still running, and the state file says "doubt" because renewals fail.
    within 10 is_state /proc/self/fd/8 doubt
    # No renewal can succeed any more, so this deadline is final.
    told=$(deadline_ms /proc/self/fd/8)
    ended "$started"
    [ "$status" = 79 ]
    [ -e termed ]
    termed=$(awk '{ print int($1 * 1000) }' termed)
    last=$(awk '{ print int($1 * 1000) }' child)
    # SIGTERM must come no earlier than one grace period before the deadline, and no process
    # of the job may run after the deadline. /proc/uptime has a resolution of 10 ms and is
    # never behind the monotonic clock.
    [ "$termed" -ge $((told - 4010)) ]
    [ "$last" -le $((told + 10)) ]
    grep -q 't/n/k: the lease is about to expire' err
    grep -q 'the job has ended' err
    ! grep -q 'could not stop' err
}

@test "if renewals work again in time, the job continues and its exit status is passed on" {
    runs_on --ttl 15s --grace 500ms
    exec 8<"$file"
    break_store
    within 10 is_state /proc/self/fd/8 doubt
    mend_store
    within 10 is_state /proc/self/fd/8 held
    touch stop
    ended "$started"
    [ "$status" = 3 ]
    [ ! -s err ]
}

@test "the next job gets the key only when the job is gone" {
    cat >job <<'END'
trap '' TERM
echo "$LOCK_STATE" >state.new; mv state.new state
while :; do echo one >>order; sleep 0.05; done
END
    begins --ttl 5s --grace 500ms -- sh job
    appears state
    break_store
    within 10 grep -q 'could not\|about to expire\|lost' err
    mend_store
    runs "${L[@]}" -w 30 -- sh -c 'echo two >>order; sleep 1; echo two >>order'
    [ "$status" = 0 ]
    ended "$started"
    # The first job has written nothing after the second one started.
    [ "$(sed -n '/two/,$p' order | sort -u)" = two ]
}

@test "if the job ends while the lease is in doubt, lockrun exits with its status" {
    runs_on --ttl 20s
    exec 8<"$file"
    break_store
    within 20 is_state /proc/self/fd/8 doubt
    touch stop
    ended "$started"
    [ "$status" = 3 ]
    # lockrun reports that it could not release the key.
    grep -q 'could not release t/n/k' err
    mend_store
}

@test "the TTL of a waiter does not shorten that of the holder" {
    runs_on --ttl 60s
    kill -STOP "$started"
    runs "${L[@]}" --ttl 5s -w 7 -- touch ran
    [ "$status" = 75 ]
    [ ! -e ran ]
    kill -CONT "$started"
    touch stop
    ended "$started"
    [ "$status" = 3 ]
}

# bats test_tags=embedded:late
@test "a job that was stopped beyond its TTL continues if nobody has taken the key" {
    runs_on --ttl 5s
    exec 8<"$file"
    told=$(deadline_ms /proc/self/fd/8)
    all=$(tree_of "$started")
    kill -STOP $all
    beyond() { [ "$(awk '{ print int($1 * 1000) }' /proc/uptime)" -gt $((told + 1000)) ]; }
    within 20 beyond
    kill -CONT $all
    within 10 moved /proc/self/fd/8 "$told"
    touch stop
    ended "$started"
    [ "$status" = 3 ]
}

@test "if the key was taken meanwhile, the job is killed immediately and lockrun exits with 79" {
    cat >job <<'END'
echo "$LOCK_STATE" >state.new; mv state.new state
while :; do echo one >>order; sleep 0.02; done
END
    begins --ttl 5s -- sh job
    appears state
    all=$(tree_of "$started")
    kill -STOP $all
    # The stopped job may still finish the line that it was writing.
    runs "${L[@]}" -w 30 --ttl 5s -- sh -c 'echo two >>order; kill -CONT "$@" 2>/dev/null; sleep 1; echo two >>order' x $all
    [ "$status" = 0 ]
    ended "$started"
    [ "$status" = 79 ]
    # After SIGCONT, the first job may write a few lines before it is killed.
    [ "$(sed -n '/two/,$p' order | grep -c one)" -le 5 ]
}

@test "if only lockrun is stopped, the job is dead by the deadline" {
    cat >job <<'END'
echo $$ >pid
echo "$LOCK_STATE" >state.new; mv state.new state
while :; do cat /proc/uptime >beat.new; mv beat.new beat; sleep 0.02; done
END
    begins --ttl 5s -- sh job
    appears state
    exec 8<"$(cat state)"
    job=$(cat pid)
    kill -STOP "$started"
    told=$(deadline_ms /proc/self/fd/8)
    within 15 gone "$job"
    last=$(awk '{ print int($1 * 1000) }' beat)
    [ "$last" -le $((told + 10)) ]
    runs "${L[@]}" -w 20 -- true
    [ "$status" = 0 ]
    kill -CONT "$started"
    ended "$started"
    [ "$status" = 79 ]
}

@test "a reader that is stopped or gone prevents no renewal, and does not kill lockrun" {
    mkfifo pipe
    begins_into() {
        env --default-signal=INT,QUIT lockrun --key t/n/k --verbose --ttl 12s -- \
            sh -c 'echo "$LOCK_STATE" >state.new; mv state.new state
                   while [ ! -e stop ]; do sleep 0.05; done; exit 3' 2>pipe 3>&- &
        started=$!
        pids+=("$started")
    }
    sleep 300 <pipe 3>&- &
    reader=$!
    pids+=("$reader")
    begins_into
    # Fill the pipe so that writers would block.
    timeout 1 sh -c 'while :; do echo xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx; done >pipe' || true
    appears state
    file=$(cat state)
    first=$(deadline_ms "$file")
    # Each of these signals makes lockrun print a message.
    for n in 1 2 3; do kill -WINCH "$started"; done
    within 10 moved "$file" "$first"
    kill -9 "$reader"
    second=$(deadline_ms "$file")
    for n in 1 2 3; do kill -WINCH "$started"; done
    within 10 moved "$file" "$second"
    touch stop
    ended "$started"
    [ "$status" = 3 ]
}

@test "after kill -9 of lockrun alone, its job does not run alongside the next one" {
    cat >job <<'END'
(setsid sh -c 'while :; do echo one >>order; sleep 0.02; done' &)
echo $$ >up.new; mv up.new up
while :; do echo one >>order; sleep 0.02; done
END
    begins --ttl 5s -- sh job
    appears up
    kill -9 "$started"
    runs "${L[@]}" -w 30 -- sh -c 'echo two >>order; sleep 1; echo two >>order; wc -l <order >at; sleep 1; wc -l <order >after'
    [ "$status" = 0 ]
    [ "$(cat at)" = "$(cat after)" ]
    # The first job has written nothing after the second one started.
    [ "$(sed -n '/two/,$p' order | sort -u)" = two ]
}

# bats test_tags=embedded:files
@test "a lease that expired while lockrun waited for the store's lock is checked first, and two jobs never overlap" {
    # Each job tries to lock a file, so that an overlap is noticed.
    cat >job <<'EOF'
exec 9>>witness
flock -n 9 || echo two >two
echo "$LOCK_TOKEN" >>tokens
sleep 0.2
EOF
    runs "${L[@]}" true
    [ "$status" = 0 ]
    flock -x "$HOLDFAST_STORE" sleep 6.5 3>&- &
    holder=$!
    sleep 0.2
    jobs=()
    for n in 1 2 3; do
        "${L[@]}" --ttl 5s -w 30 -- sh ./job 2>"err.$n" &
        jobs+=($!)
    done
    for job in "${jobs[@]}"; do
        status=0
        wait "$job" || status=$?
        [ "$status" = 0 ] || { cat err.*; false; }
    done
    wait "$holder"
    [ ! -e two ]
    [ "$(wc -l <tokens)" = 3 ]
    sort -n tokens | cmp - tokens
}

@test "a lockrun that was stopped between grant and start until the lease expired does not start the job" {
    runs strace -o trace -e trace=prctl -e inject=prctl:delay_enter=6000000:when=1 \
        "${L[@]}" --ttl 5s -- touch ran
    [ "$status" = 79 ]
    [ ! -e ran ]
    [[ $output == *'was stalled'*'touch was not started'* ]]
    runs "${L[@]}" true
    [ "$status" = 0 ]
}
