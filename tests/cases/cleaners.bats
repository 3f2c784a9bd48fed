#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests what happens when a program that deletes old files cleans the store while a job is
# running. Nobody else may get the key as a result, and the job must end normally.
load ../cli/lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

# A job that writes the path of its state file (LOCK_STATE), and runs until the file `stop`
# exists.
runs_long() {
    "$@" sh -c 'echo "$LOCK_STATE" >state.new; mv state.new state
        while [ ! -e stop ]; do sleep 0.05; done' 2>err 3>&- &
    started=$!
    pids+=("$started")
    appears state
    file=$(cat state)
}
deadline_of() { sed -n 's/^deadline //p' "$file"; }
has_moved() { [ "$(deadline_of)" != "$1" ]; }
is_renewed() {
    local now
    now=$(deadline_of)
    within 20 has_moved "$now"
}

@test "deleting old files does not affect a job whose lease is renewed" {
    runs_long "${L[@]}" --ttl 15s --
    find store -exec touch -h -d '40 days ago' {} +
    is_renewed
    # Each renewal of the lease updates the modification time of the files that the lease
    # needs.
    [ -n "$(find store -type f -newermt '1 day ago')" ]
    # Some cleaners leave locked files alone.
    find store -type f ! -newermt '1 day ago' -exec flock -n -x {} rm -f {} \;
    runs "${L[@]}" -n -- echo WRONGLY-RAN
    [ "$status" = 75 ] || { echo "$status $output"; false; }
    # Other cleaners also delete locked files.
    find store -type f ! -newermt '1 day ago' -delete
    runs "${L[@]}" -n -- echo WRONGLY-RAN
    [ "$status" = 75 ] || { echo "$status $output"; false; }
    is_renewed
    touch stop
    ended "$started"
    [ "$status" = 0 ] || { cat err; false; }
    is_free
}

# cleans FILE: run a job as an ordinary user with the default store, and meanwhile let
# systemd-tmpfiles delete the old files in /var/tmp and /dev/shm. Both directories are
# private mounts of the test. FILE is a tmpfiles.d file that lists exceptions, or is empty.
cleans() {
    rm -f state stop
    cat >cleaned <<'END'
for place in /var/lib /var/tmp /run /dev/shm; do
    mount -t tmpfs -o mode=755 fresh "$place"
done
chmod 1777 /var/tmp /dev/shm
printf 'q %s 1777 root root 100ms\n' /var/tmp /dev/shm >age.conf
as="setpriv --reuid 65534 --regid 65534 --clear-groups"
$as "$1" --key t/n/k -- sh -c 'touch up; while [ ! -e stop ]; do sleep 0.05; done; exit 3' &
while [ ! -e up ]; do sleep 0.02; done
find /var/tmp /dev/shm -type f | sort >before
[ -s before ]
# After a second, these files are older than the limit.
sleep 1
systemd-tmpfiles --clean "$PWD/age.conf" ${2:+"$2"}
find /var/tmp /dev/shm -type f | sort >after
status=0
$as "$1" -n --key t/n/k -- echo WRONGLY-RAN || status=$?
echo "next $status"
touch stop
wait %1 || echo "job $?"
END
    rm -f up stop
    runs unshare -m bash -eu cleaned "$(command -v lockrun)" "$1"
    [ "$status" = 0 ] || { echo "$output"; return 1; }
    [[ $output == *'job 3'* ]] && [[ $output != *WRONGLY-RAN* ]] || { echo "$output"; return 1; }
}

@test "systemd-tmpfiles spares the files listed in our example; without it, still nobody gets the key" {
    [ "$(id -u)" = 0 ] || skip 'only root can mount'
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    command -v systemd-tmpfiles >/dev/null || skip 'no systemd-tmpfiles here'
    unset HOLDFAST_STORE HOLDFAST_CLASSES
    chmod 777 .
    cleans "$HF_SRC/examples/holdfast.tmpfiles.conf"
    cmp before after
    [[ $output == *'next 75'* ]]
    cleans ''
    # Without our example tmpfiles.d file, files were deleted. That shows that the example
    # is needed.
    ! cmp -s before after || false
    [[ $output == *'next 75'* || $output == *'next 69'* ]] || { echo "$output"; false; }
}
