#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl history`: who held a key, since when, and how the hold ended.
load lockctl

setup() { lockctl_setup; }
teardown() { lockctl_teardown; }

time='20[0-9-]+T[0-9:]+Z'
now() { date +%s; }

# ended_between FROM TO: succeed if the oldest hold or wait of t/n/k ended between these
# times.
ended_between() {
    local ended
    ended=$(lockctl history t/n/k --json | grep -oP '"until_ms":\K\d+' | head -n 1)
    ((ended / 1000 >= $1 && ended / 1000 <= $2))
}

# Prints how a key's holds and waits have ended or how they are doing, oldest first, as in
# "released live ". A run that has only waited has its state in front, as in "waiting:live".
states() {
    lockctl history "$@" --json |
        grep -oE '"state":"(waiting|gave-up)"|"(ended_by|record_state)":"[^"]*"' |
        sed -E 's/^"state":"(.*)"/\1:/; s/.*:"(.*)"/\1 /' | tr -d '\n'
}
states_are() { [ "$(states t/n/k)" = "$* " ]; }

@test "a hold that was released is listed with its times and its holder" {
    lockrun --key t/n/k --note 'a note' -- true
    run lockctl history t/n/k
    [ "$status" = 0 ]
    [ "${#lines[@]}" = 2 ]
    [[ ${lines[0]} =~ ^SINCE\ +RAN\ +WAITED\ +OUTCOME\ +HOST\ +USER\ +PROGRAM\ +NOTE$ ]]
    [[ ${lines[1]} =~ ^$time\ +[0-9.]+s\ +[0-9.]+s\ +ok\ +$(hostname)\ .*/true\ +a\ note$ ]]
}

@test "a hold ended when it was released, whatever changed before and after" {
    holds a t/n/k
    first=$started
    run lockctl history t/n/k --json
    [[ $output == *'"key":"t/n/k","state":"running",'*'"record_state":"live"}'* ]]
    sleep 1.1
    from=$(now)
    lockrun --key t/n/x -- true
    ends a "$first"
    to=$(now)
    sleep 1.1
    lockrun --key t/n/x -- true
    ended_between "$from" "$to"
    run lockctl history --json
    # Three runs: t/n/k, then t/n/x twice, the oldest first.
    [ "$(grep -o '"key":"[^"]*"' <<<"$output" | tr '\n' ' ')" = '"key":"t/n/k" "key":"t/n/x" "key":"t/n/x" ' ]
    mapfile -t since < <(grep -oP '"since_ms":\K\d+' <<<"$output")
    [[ ${since[0]} < ${since[1]} && ${since[1]} < ${since[2]} ]]
}

@test "a hold that was handed over ended when the next one began" {
    holds a t/n/k
    first=$started
    waits b t/n/k
    second=$started
    sleep 1.1
    from=$(now)
    ends a "$first"
    within 10 gone "$second"
    within 10 states_are handed-on released
    ended_between "$from" "$(now)"
}

@test "a job that waited in vain is listed, one that did not wait is not" {
    holds a t/n/k
    run lockrun -w 0.2 --key t/n/k -- true
    [ "$status" = 75 ]
    run lockrun -n --key t/n/k -- true
    [ "$status" = 75 ]
    states_are live gave-up:released
    run lockctl history t/n/k
    [[ ${lines[2]} == *'  gave up waiting  '* ]]
    waits b t/n/k
    states_are live gave-up:released waiting:live
}

# bats test_tags=embedded:proof
@test "a holder that died ended when the next job noticed it" {
    holds a t/n/k
    kill -9 "$started" "$job"
    within 10 gone "$job"
    within 10 states_are dead
    sleep 1.1
    from=$(now)
    lockrun --key t/n/k -- true
    states_are expired released
    ended_between "$from" "$(now)"
    run lockctl history t/n/k
    [[ ${lines[1]} == *'  died or lost its lease  '* ]]
}

@test "an advance of the epoch ends a hold" {
    holds a t/n/k
    lockctl epoch advance --yes --now --reason test
    states_are epoch
}

@test "shared holds are listed one by one" {
    holds a t/n/k -s
    first=$started
    holds b t/n/k -s
    ends a "$first"
    states_are released live
}

@test "an operand is a key, a prefix or the path of a command" {
    lockrun --key t/n/k -- true
    lockrun --key t/n/k2 -- true
    lockrun --key backup -- true
    lockrun -- /bin/true
    [ "$(states t/n/k)" = 'released ' ]
    [ "$(states t/n/)" = 'released released ' ]
    [ "$(states backup)" = 'released ' ]
    [ "$(states /bin/true)" = 'released ' ]
    lockrun -- /bin/true with arguments
    [ "$(states /bin/true)" = 'released released ' ]
    [ "$(states /bin/)" = 'released released ' ]
    [ "$(states)" = 'released released released released released ' ]
    run lockctl history t//
    [ "$status" = 64 ]
}

@test "--count and --since choose the last ones" {
    holds a t/n/k -s --note long
    lockrun -s --key t/n/k --note one -- true
    between=$((EPOCHSECONDS + 2))
    until ((EPOCHSECONDS >= between)); do sleep 0.1; done
    lockrun -s --key t/n/k --note two -- true
    lockrun -s --key t/n/k --note three -- true
    run lockctl history t/n/k -n 2
    [ "${#lines[@]}" = 3 ]
    [[ ${lines[1]} == *two && ${lines[2]} == *three ]]
    # --since includes a hold that began before that time and was still held then.
    run lockctl history t/n/k --since "@$between"
    [[ ${#lines[@]} = 4 && ${lines[1]} == *long && ${lines[2]} == *two ]]
    run lockctl history t/n/k --since 1h
    [ "${#lines[@]}" = 5 ]
    run lockctl history t/n/k --since 1h -n 1
    [ "${#lines[@]}" = 2 ]
}

@test "an empty history says how far back the store remembers" {
    lockrun --key t/n/k -- true
    run lockctl history t/n/other
    [ "$status" = 0 ]
    [[ $output =~ ^lockctl:\ nothing\ found\ since\ $time,\ when\ the\ history\ of\ $PLACE\ starts$ ]]
    run lockctl history t/n/other --json
    [[ ${lines[-1]} == "{\"store\":\"$PLACE\",\"began_ms\":1"*',"runs":[]}' ]]
    run lockctl history --store "$D/none" --json
    [[ ${lines[-1]} == "{\"store\":\"$D/none\",\"runs\":[]}" ]]
    [ "${#lines[@]}" = 2 ]
}

@test "show says who held a free key last" {
    lockrun --key t/n/k -- true
    run lockctl show t/n/k
    [ "${lines[1]}" = 'why       free: nobody holds it or waits for it' ]
    [[ ${lines[2]} =~ ^last\ held\ /[^\ ]*/true,\ started\ by\ $(id -un)\ on\ $(hostname)\ at\ $time\ \(pid\ [0-9]+\)\;\ ok,\ ran\ [0-9.]+s,\ waited\ [0-9.]+s$ ]]
    # If the store loses its directory db.run, its revision may jump ahead. `lockctl show`
    # must still find the last holder.
    ! is_embedded || rm -r "$D/store/db.run"
    lockrun --key t/n/other -- true
    run lockctl show t/n/k
    [[ ${lines[2]} == 'last held '*', started by '* ]]
    run lockctl show t/n/k --json
    [[ $output == *',"last":{"key":"t/n/k","state":"succeeded",'*'},"see_also":[]}' ]]
    run lockctl show t/n/nobody --json
    [[ $output == *',"last":null,'* ]]
}

# bats test_tags=embedded:files
@test "what the store no longer knows is left out, except for what is still held" {
    lockrun --key t/n/k --note one -- true
    holds a t/n/held --note held
    cp "$D/store/db" "$D/old"
    lockrun --key t/n/k --note two -- true
    cp "$D/old" "$D/store/db"
    lockrun --key t/n/k --note three -- true 2>"$D/err"
    grep -q 'replaced by an older copy' "$D/err"
    run lockctl history
    [ "${#lines[@]}" = 3 ]
    [[ ${lines[1]} == *' running '*held && ${lines[2]} == *three ]]
}

@test "runs that were refused are counted below the others" {
    holds one t/n/busy
    run lockrun --key t/n/busy -- true
    run lockctl history t/n/busy
    [[ ${lines[-1]} == 't/n/busy: 1 skipped or refused, the last at 20'* ]]
    [[ $(lockctl history t/n/busy --json) == *'"refusals":[{'*'"key":"t/n/busy",'*'"refused":1}'* ]]
    [[ $(lockctl history t/n/bus 2>&1) != *refused* ]]
}
