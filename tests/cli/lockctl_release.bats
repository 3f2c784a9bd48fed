#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl release`, which ends the one grant that a token identifies.
load lockctl

setup() { lockctl_setup; }
teardown() { lockctl_teardown; }

@test "an old token changes nothing, and the message names the current grant" {
    holds a t/n/k
    old=$(token_of t/n/k)
    ends a "$started"
    holds b t/n/k
    new=$(token_of t/n/k)
    [ "$new" -gt "$old" ]
    run lockctl release t/n/k --token "$old"
    [ "$status" = 1 ]
    [ "${#lines[@]}" = 1 ]
    [[ $output =~ ^lockctl:\ t/n/k:\ token\ $old\ does\ not\ match\ the\ current\ hold:\ nothing\ was\ changed\;\ it\ is\ held\ by\ $(hostname),\ pid\ $started\ \(.*sh\),\ since\ 20[0-9TZ:-]+,\ with\ token\ $new$ ]]
    [ "$(token_of t/n/k)" = "$new" ]
    run lockrun -n --key t/n/k -- true
    [ "$status" = 75 ]
}

@test "the lock of a running job is not released: 75, and the message says how to stop the job" {
    holds a t/n/k
    token=$(token_of t/n/k)
    run lockctl release t/n/k --token "$token"
    [ "$status" = 75 ]
    [[ $output == "lockctl: t/n/k: the job is still running: nothing was changed; to free the key, end the job (on $(hostname): kill $started, or kill -9 $started if it ignores that); it is held by "* ]]
    [ "$(token_of t/n/k)" = "$token" ]
    kill "$started"
    within 10 gone "$started"
    run lockctl release t/n/k --token "$token"
    [ "$status" = 1 ]
    [ "$output" = "lockctl: t/n/k: nobody holds it, with token $token or any other: nothing was changed" ]
}

# bats test_tags=embedded:alone
@test "if it is unknown whether the holder is dead, its lock can be released, with a warning" {
    leaves_unproved t/n/k
    token=$(token_of t/n/k)
    run lockrun -n --key t/n/k -- true
    [ "$status" = 75 ]
    run lockctl release t/n/k --token "$token"
    [ "$status" = 0 ]
    [ "${lines[0]}" = 'lockctl: cannot tell whether this job is still running; if it is, only a fence can refuse its writes' ]
    [[ ${lines[1]} == "t/n/k: released; it was held by $(hostname), pid $started ("*"), since "*", with token $token" ]]
    run lockctl release t/n/k --token "$token"
    [ "$status" = 1 ]
    run lockrun -n --key t/n/k -- true
    [ "$status" = 0 ]
}

# bats test_tags=embedded:alone
@test "--dry-run prints the same and changes nothing" {
    leaves_unproved t/n/k
    token=$(token_of t/n/k)
    run lockctl release t/n/k --token "$token" --dry-run
    [ "$status" = 0 ]
    [[ ${lines[-1]} == 't/n/k: would be released; it is held by '* ]]
    [ "$(token_of t/n/k)" = "$token" ]
    run lockctl release t/n/k --token 5 -n
    [ "$status" = 1 ]
}

# bats test_tags=embedded:files
@test "a dry run refuses a store that the real call would refuse" {
    [ "$(id -u)" = 0 ] || skip 'only root can be another user'
    chmod 755 "$D"
    chown 65534 "$D/store"
    setpriv --reuid 65534 --regid 65534 --clear-groups lockrun --key t/n/k -- true
    for words in 'release t/n/k --token 5' 'epoch advance --yes --reason test'; do
        for dry in '' --dry-run; do
            # shellcheck disable=SC2086
            run lockctl $words $dry
            [ "$status" = 77 ]
            [[ $output == "lockctl: $D/store belongs to another user (owner 65534, "*'): run this command as that user, or '* ]]
        done
    done
    # A command that only reads works on the store of another user.
    run lockctl show t/n/k
    [ "$status" = 0 ]
}

# bats test_tags=embedded:proof
@test "the lock of a dead holder is released" {
    holds a t/n/k
    token=$(token_of t/n/k)
    kill -9 "$started" "$job"
    within 10 says 'its holder is dead' lockctl show t/n/k
    run lockctl release t/n/k --token "$token"
    [ "$status" = 0 ]
    [[ ${lines[-1]} == "t/n/k: ended, because its holder was dead; it was held by "* ]]
    run lockctl ls
    [ "$output" = "" ]
}

# bats test_tags=embedded:alone
@test "one of two shared locks is released, the other one remains" {
    holds a t/n/k -s
    leaves_unproved t/n/k -s
    run lockctl show t/n/k --json
    # Extract the token of the holder whose pid is $started.
    token=${output%%"\"pid\":$started,"*}
    token=${token##*'"token":"'}
    token=${token%%'"'*}
    run lockctl release t/n/k --token "$token"
    [ "$status" = 0 ]
    run lockctl show t/n/k
    [[ ${lines[1]} == *'shared by 1 job, 1 of them live'* ]]
}

# bats test_tags=embedded:alone
@test "the next waiter gets the key" {
    leaves_unproved t/n/k
    waits b t/n/k
    waiter=$started
    run lockctl release t/n/k --token "$(token_of t/n/k)"
    [ "$status" = 0 ]
    within 10 gone "$waiter"
    wait "$waiter"
}

@test "an invalid token is refused" {
    for token in x 0 -1 05 '5 ' 9223372036854775808 ''; do
        run lockctl release t/n/k --token "$token"
        [ "$status" = 64 ]
        [ "$output" = 'lockctl: release needs --token with the number of the hold to end; "lockctl show t/n/k" prints it' ]
    done
    run lockctl release t/n/k
    [ "$status" = 64 ]
    run lockctl release --token 5
    [ "$status" = 64 ]
}

@test "--json has a word for each result, and the exit status is the same" {
    holds a t/n/k
    run lockctl release t/n/k --token 5 --json
    [ "$status" = 1 ]
    [[ $output == '{"store":"'*'","key":"t/n/k","token":"5","outcome":"not-held","text":"'*'"holder":{"state":"live",'* ]]
    run lockctl release t/n/k --token "$(token_of t/n/k)" --json
    [ "$status" = 75 ]
    [[ $output == *'"outcome":"alive"'* ]]
    run lockctl release t/n/other --token 5 --json
    [ "$status" = 1 ]
    [[ $output == *'"outcome":"not-held"'*'"holder":null}' ]]
}

# bats test_tags=embedded:proof
@test "for a job in another pid namespace, release advises no kill" {
    unshare -Urpf --mount-proc true 2>/dev/null || skip 'no user namespaces here'
    mkfifo "$D/up" "$D/end"
    unshare -Urpf --mount-proc lockrun --key t/n/k -- \
        sh -c 'echo >"$1/up"; read -r x <"$1/end"' job "$D" 3>&- &
    read -r _ <"$D/up"
    run lockctl release t/n/k --token "$(token_of t/n/k)"
    echo >"$D/end"
    wait
    [ "$status" = 75 ]
    [[ $output == *'cannot be seen from here, because they are in another pid namespace'* ]]
    [[ $output != *' kill '* ]]
}
