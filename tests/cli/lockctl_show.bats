#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl show`: who holds a key, who waits, and the sentence that explains its
# state.
load lockctl

setup() { lockctl_setup; }
teardown() { lockctl_teardown; }

why() { lockctl show "$1" | sed -n 's/^why  *//p'; }

@test "a free key is reported as free" {
    a_store
    run lockctl show t/n/k
    [ "$status" = 0 ]
    [ "${lines[0]}" = 'key       t/n/k' ]
    [ "${lines[1]}" = 'why       free: nobody holds it or waits for it' ]
    [ "${#lines[@]}" = 2 ]
}

@test "a name alone is a key in the default tenant and namespace" {
    a_store
    run lockctl show backup
    [ "${lines[0]}" = 'key       local/default/backup' ]
}

@test "a path is the key of the command at this path" {
    printf '#!/bin/sh\nread -r x <"$1"\n' >"$D/a job"
    chmod +x "$D/a job"
    mkfifo "$D/end"
    starts a -- "$D/a job" "$D/end"
    within 10 says 'held by a live job' why "$D/a job"
    run lockctl show "$D/a job"
    [[ ${lines[0]} == "key       $OWN$D/a%20job/line-"* ]]
    for prefix in "$D/a job" "$D/" "$D" /; do
        run lockctl ls "$prefix"
        [[ ${lines[1]} == "$OWN$D/a%20job/line-"* ]]
    done
    run lockctl ls "${D%?}/"
    [ "$output" = '' ]
    run lockctl ls --waiting "$D/a job"
    [ "$status" = 0 ]
    run lockctl release "$D/a job" --token "$(token_of "$D/a job")"
    [ "$status" = 75 ]
    echo >"$D/end"
}

@test "an invalid key is refused, and its control characters do not reach the terminal" {
    a_store
    long=$(printf 'x%.0s' {1..200})
    for key in 'a b' $'a\nb' $'a\eb' 'а/b/c' 'a/../b' 'a//b' 'a/' '' \
        "a/b/$long" "a/b/c/$long$long$long"; do
        run lockctl show -- "$key"
        [ "$status" = 64 ]
        [ "${#lines[@]}" = 1 ]
        [[ $output == 'lockctl: '*key* ]]
        [[ $output != *$'\e'* ]]
    done
    run lockctl show -- -rf
    [ "${lines[0]}" = 'key       local/default/-rf' ]
}

@test "show prints host, user, pid, program, note and start of the holder" {
    holds a t/n/k --note 'nightly work'
    run lockctl show t/n/k
    [ "$status" = 0 ]
    [[ ${lines[1]} =~ ^why\ +held\ by\ a\ live\ job\ for\ [0-9]+s$ ]]
    [[ $output == *"holder    $(hostname), pid $started, user $(id -u) ($(id -un)), which is you"* ]]
    [[ $output =~ program\ +/[^\ ]*sh ]]
    [[ $output == *'note      nightly work'* ]]
    [[ $output == *'class     default, exclusive'* ]]
    [[ $output =~ since\ +20[0-9-]+T[0-9:]+Z,\ [0-9]+s\ ago ]]
    [[ $output =~ lease\ +1m,\ renewed\ [0-9]+s\ ago,\ expires\ in\ [0-9ms]+\ \(live\) ]]
    [[ $output =~ deadline\ +in\ [0-9ms]+,\ unless\ the\ lease\ is\ renewed ]]
    [[ $output =~ token\ +[0-9]+\ \(epoch\ $EPOCH,\ revision\ [0-9]+\) ]]
    [[ $output =~ processes\ $started\ lockrun,.*\ $job\ sh ]]
    run lockctl show t/n/k --json
    [[ $output == "{\"store\":\"$PLACE\",\"sealed\":false,\"key\":\"t/n/k\",\"why\":\"held by a live job for "*'"holders":[{"state":"live","kind":"hold","key":"t/n/k","token":"'* ]]
    [[ $output == *"\"host\":\"$(hostname)\",\"pid\":$started,"*'"program":"/'* ]]
    [[ $UID == 0 || $output == *"\"uid\":$UID,"* ]]
    [[ $output == *'"note":"nightly work","since_ms":1'* ]]
    [[ $output == *'"waiters":[],"waiting":0,"more":false,"last":null,"see_also":[]}' ]]
}

@test "the processes of each shared holder are listed, and --json has the deadline" {
    for n in a b; do
        starts "$n" -s --key t/n/k -- sh -c 'echo $$ >"$1.new"; mv "$1.new" "$1"; exec sleep 300' x "$D/pid.$n"
        within 10 test -e "$D/pid.$n"
        within 10 grep -qF '(sleep) S' "/proc/$(cat "$D/pid.$n")/stat"
    done
    run lockctl show t/n/k
    for n in a b; do
        [[ $output =~ processes\ [0-9]+\ lockrun,.*\ $(cat "$D/pid.$n")\ sleep ]] || { echo "$output"; false; }
    done
    run lockctl show t/n/k --json
    for n in a b; do
        [[ $output == *"{\"pid\":$(cat "$D/pid.$n"),\"state\":\"S\",\"name\":\"sleep\"}"* ]] || { echo "$output"; false; }
    done
    [[ $output =~ \"deadline_in_ms\":[0-9]+, ]]
}

@test "the token is the one that the job got" {
    starts a --key t/n/k -- sh -c "echo \$LOCK_TOKEN >$D/token; exec sleep 300"
    within 10 test -s "$D/token"
    [ "$(token_of t/n/k)" = "$(cat "$D/token")" ]
}

@test "arguments of a command are not shown to anybody" {
    mkfifo "$D/ready"
    starts a --key t/n/k -- sh -c 'echo >"$1"; exec sleep 300' x "$D/ready" \
        --password=hunter2
    read -r _ <"$D/ready"
    for command in 'show t/n/k' 'show t/n/k --json' 'ls' 'ls --json'; do
        run lockctl $command
        [[ $output == *t/n/k* && $output != *hunter2* ]]
    done
    run grep -r hunter2 "$D"
    [ "$status" = 1 ]
}

@test "waiters are listed in order" {
    holds a t/n/k
    waits b t/n/k --note first
    waits c t/n/k --note second
    run lockctl show t/n/k
    [[ ${lines[1]} =~ ^why\ +held\ by\ a\ live\ job\ for\ [0-9]+s\;\ 2\ waiting$ ]]
    [[ ${lines[-4]} == 'queue     2' ]]
    [[ ${lines[-3]} =~ ^PLACE\ +STATE\ +MODE\ +HOST\ +PID ]]
    [[ ${lines[-2]} =~ ^\ +1\ +live\ +exclusive\ .*first$ ]]
    [[ ${lines[-1]} =~ ^\ +2\ +live\ +exclusive\ .*second$ ]]
    run lockctl show t/n/k --json
    [[ $output == *'"waiters":[{"state":"live","place":1,'*'"note":"first"'*'"place":2,'*'"note":"second"'* ]]
}

# bats test_tags=embedded:proof
@test "a holder that was killed with its job is reported as dead" {
    holds a t/n/k
    proof='the kernel reports that its holder is dead: the next job that asks gets the key'
    kill -9 "$started" "$job"
    within 10 gone "$job"
    within 10 says "$proof" why t/n/k
    run lockctl ls
    [[ ${lines[1]} =~ ^t/n/k\ +dead\ .*\ ended\  ]]
}

@test "where /proc shows another pid namespace no processes are listed" {
    unshare -Urpf true 2>/dev/null || skip 'no user namespaces here'
    mkdir "$D/ns"
    run unshare -Urpf lockrun "--store=$D/ns/db" --key t/n/k -- \
        sh -c 'setsid sleep 0.5 & lockctl "--store=$1" show t/n/k' job "$D/ns/db"
    [ "$status" = 0 ]
    [[ $output == *'held by'* ]]
    [[ $output != *$'\n'processes* ]]
}

@test "if processes closed their inherited descriptors, only the lease is known" {
    leaves_unproved t/n/k
    within 10 says unknown why t/n/k
    [[ $(why t/n/k) =~ ^held,\ but\ it\ is\ unknown\ whether\ the\ job\ is\ still\ running:\ free\ when\ the\ lease\ expires\ in\ [0-9]+s,\ unless\ it\ is\ renewed$ ]]
    run lockctl ls
    [[ ${lines[1]} =~ ^t/n/k\ +lease\  ]]
}

@test "a stopped lockrun is reported, with advice" {
    holds a t/n/k
    kill -STOP "$started"
    within 10 says "which renews its lease, is stopped" why t/n/k
    [[ $(why t/n/k) == *", but pid $started, which renews its lease, is stopped (kill -CONT $started)" ]]
    run lockctl show t/n/k
    [[ $output =~ processes\ $started\ lockrun\ \(stopped\),.*\ $job\ sh ]]
    kill -CONT "$started"
    within 10 says "held by a live job" why t/n/k
}

# bats test_tags=embedded:proof
@test "if lockrun is gone, show says so and names its leftover processes, which can be killed" {
    cat >"$D/script" <<'END'
echo $$ >"$1"
exec sleep 300
END
    mkfifo "$D/ready"
    starts a --key t/n/k -- sh -c 'setsid sh "$1" "$2" & exec sleep 300' x "$D/script" "$D/ready"
    read -r left <"$D/ready"
    token=$(token_of t/n/k)
    kills_both "$started"
    # A lockrun that is a zombie also counts as gone.
    within 10 says ", but pid $started, which renewed its lease, is gone" why t/n/k
    # Wait until the shell has replaced itself with sleep.
    within 10 says "processes $left sleep" lockctl show t/n/k
    run lockctl release t/n/k --token "$token"
    [ "$status" = 75 ]
    [[ $output == *"to free the key, end the job (on $(hostname): kill $left); it is held by "* ]]
    kill "$left"
    within 10 lockrun -n --key t/n/k -- true 2>/dev/null
}

@test "for a free key, show lists other keys that end with the same name" {
    printf '#!/bin/sh\nread -r x <"$1"\n' >"$D/backup"
    chmod +x "$D/backup"
    mkfifo "$D/end"
    starts a -- "$D/backup" "$D/end"
    within 10 says /backup/ lockctl ls
    its=$(lockctl ls | sed -n '2s/ .*//p')
    [[ $its == $OWN$D/backup/line-* ]]
    # The bare name means the job of that program.
    [[ $(lockctl show backup --json) == *"\"key\":\"$its\""* ]]
    within 10 says "see also  $its" lockctl show "$OWN/backup"
    run lockctl show "$OWN/backup"
    [ "${lines[1]}" = "why       free: nobody holds it or waits for it, but $its is held" ]
    [ "${#lines[@]}" = 3 ]
    run lockctl show "$OWN/backup" --json
    [[ $output == *",\"see_also\":[\"$its\"]}" ]]
    run lockctl show ackup
    [ "${#lines[@]}" = 2 ]
    run lockctl show "$its"
    [[ $output != *'see also'* ]]
    # A key is listed only once, even if it also has a waiter.
    waits b "$its"
    run lockctl show "$OWN/backup"
    [ "${#lines[@]}" = 3 ]
    holds c t/n/backup
    run lockctl show "$OWN/backup"
    [ "${lines[1]}" = 'why       free: nobody holds it or waits for it, but 2 keys with the same name are held' ]
    [ "${#lines[@]}" = 4 ]
    echo >"$D/end"
}

# bats test_tags=embedded:late
@test "an expired lease is reported as such, even if its processes are still running" {
    holds a t/n/k --ttl 5s
    kill -STOP "$started"
    within 15 says 'its lease expired' why t/n/k
    [[ $(why t/n/k) =~ ^its\ lease\ expired\ [0-9]+s\ ago,\ although\ the\ job\ is\ still\ alive\ \(stopped,\ or\ short\ of\ CPU\):\ the\ next\ job\ that\ asks\ gets\ the\ key$ ]]
    run lockctl ls
    [[ ${lines[1]} =~ ^t/n/k\ +lapsed\  ]]
}

@test "each shared holder has its own paragraph" {
    holds a t/n/k -s --note one
    holds b t/n/k -s --note two
    run lockctl show t/n/k
    [[ ${lines[1]} == 'why       shared by 2 jobs, 2 of them live: free for an exclusive job when they have ended' ]]
    [ "$(grep -c ^holder <<<"$output")" = 2 ]
    [[ $output == *'note      one'*'note      two'* ]]
}

@test "the path of an interpreter or of its script leads to the key" {
    mkfifo "$D/up" "$D/end"
    echo 'echo >"$1/up"; read -r x <"$1/end"' >"$D/script"
    lockrun -- /bin/bash "$D/script" "$D" 3>&- &
    read -r _ <"$D/up"
    key=$(lockctl ls | sed -n '2s/ .*//p')
    run lockctl show /bin/bash
    [ "${lines[0]}" = "key       $key" ] || { echo "$output"; false; }
    run lockctl show "$D/script"
    [[ ${lines[1]} == *"but $key is held" ]] || { echo "$output"; false; }
    # With two jobs of the same interpreter, show cannot tell which key is meant.
    mkdir "$D/2"
    mkfifo "$D/2/up" "$D/2/end"
    lockrun -- /bin/bash "$D/script" "$D/2" 3>&- &
    read -r _ <"$D/2/up"
    run lockctl show /bin/bash
    [[ ${lines[1]} == *'but 2 keys with the same name are held' ]] || { echo "$output"; false; }
    echo >"$D/2/end"
    echo >"$D/end"
    wait
}

@test "a holder that /proc hides is not called gone" {
    [ "$(id -u)" = 0 ] || skip 'only root can hide processes'
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    holds a t/n/k
    cat >"$D/there" <<'END'
mount -t proc -o hidepid=2 proc /proc &&
    exec setpriv --reuid 65534 --regid 65534 --clear-groups lockctl show t/n/k
END
    chmod 755 "$D"
    ! is_embedded ||
        chown -R 65534 "${HOLDFAST_STORE#sqlite:}"* "$(dirname "${HOLDFAST_STORE#sqlite:}")"
    run unshare --mount sh "$D/there"
    [[ $output != *mount:* ]] || skip 'no /proc with hidepid here'
    [ "$status" = 0 ]
    [[ $output == *'processes cannot be seen from here: /proc hides'* ]] || { echo "$output"; false; }
    [[ $output != *gone* ]]
    ends a "$started"
}
