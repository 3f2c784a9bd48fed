#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests a store on a full disk. No job may start without a lease, and no running job may be
# killed. The key must be released, or else lockrun must report that it was not.
load ../cli/lockrun

setup() {
    [ "$(id -u)" = 0 ] || skip 'only root can mount'
    lockrun_setup
    mkdir small
    mount -t tmpfs -o size=256k,mode=700 small small 2>/dev/null || skip 'no mount here'
    export HOLDFAST_STORE=$D/small/db
}
teardown() {
    cd /
    signal_own KILL "${pids[@]}"
    [ -z "${D-}" ] || umount -l "$D/small" 2>/dev/null || :
    pids=()
    lockrun_teardown
}

fill() { dd if=/dev/zero of=small/fill bs=4k 2>/dev/null || :; }

@test "if the disk is full before the first run, lockrun exits with 69, names the path, and runs no job" {
    fill
    runs "${L[@]}" -- touch ran
    [ "$status" = 69 ]
    [[ $output == *"$D/small"* ]]
    [ "${#lines[@]}" = 1 ]
    [ ! -e ran ]
}

@test "L07: the message about a full disk names an option with which a job can free space" {
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    fill
    runs "${L[@]}" -- rm small/fill
    [ "$status" = 69 ]
    option=$(grep -o -- '--store=/dev/shm/.*' <<<"$output")
    unshare -m sh -c 'mount -t tmpfs tmpfs /dev/shm && exec "$@"' x "${L[@]}" "$option" -- rm small/fill
    is_free
}

@test "if the disk is full before a later run, the job has a lease or does not start" {
    "${L[@]}" -- true
    fill
    runs "${L[@]}" -- sh -c 'touch ran; [ -n "$LOCK_TOKEN" ] && [ -e "$LOCK_STATE" ]'
    if [ "$status" = 0 ]; then
        [ -e ran ]
    else
        [ "$status" = 69 ]
        [ ! -e ran ]
        [[ $output == *"$D/small"* ]]
    fi
}

@test "if the disk fills up during a job, the job is not killed and the key is free afterwards" {
    begins --ttl 15s -- sh -c 'echo "$LOCK_STATE" >state.new; mv state.new state; while [ ! -e stop ]; do sleep 0.05; done; exit 3'
    appears state
    file=$(cat state)
    fill
    first=$(sed -n 's/^deadline //p' "$file")
    later() { [ "$(sed -n 's/^deadline //p' "$file")" != "$first" ]; }
    within 30 later
    touch stop
    ended "$started"
    [ "$status" = 3 ] || { cat err; false; }
    # The key was released despite the full disk, or lockrun reports that it was not.
    [ -z "$(lockctl ls)" ] || grep -q 'could not release t/n/k' err
    rm small/fill
    within 10 is_free
}
