#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the default location of the store. The tests use their own mount namespace, so that
# they neither see nor change the stores of this machine.
load ../cli/lockrun

setup() {
    [ "$(id -u)" = 0 ] || skip 'only root can mount'
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    lockrun_setup
    unset HOLDFAST_STORE HOLDFAST_CLASSES
    chmod 755 .
    command=$(command -v lockrun)
    # This script mounts empty file systems over the default locations of stores and of the
    # files that they keep for each lease.
    cat >fresh <<'END'
for place in /var/lib /var/tmp /run /dev/shm; do
    mount -t tmpfs -o mode=${mode:-755} fresh "$place"
done
chmod 1777 /var/tmp /dev/shm
END
}
teardown() { lockrun_teardown; }

# inside SCRIPT ARGUMENT...: run SCRIPT in a mount namespace with these empty file systems.
inside() {
    local script=$1
    shift
    unshare -m bash -eu -c '. ./fresh; '"$script" x "$@"
}

@test "a user has one store, in every environment" {
    cat >ways <<'END'
as="$2"
run() { $as "$@" -n --key t/n/same -- echo WRONGLY-RAN; }
XDG_RUNTIME_DIR=/run/user/0 XDG_STATE_HOME=$PWD/st XDG_DATA_HOME=$PWD/da \
    $as "$1" --key t/n/same -- sh -c 'echo >"$1/ready"; read -r x <"$1/end"' x "$PWD" &
read -r _ <ready
status=0; $as env -i "$1" -n --key t/n/same -- echo WRONGLY-RAN || status=$?; echo "empty $status"
status=0; $as env -i HOME="$PWD" "$1" -n --key t/n/same -- echo WRONGLY-RAN || status=$?; echo "home $status"
status=0; $as env -i HOME=/nonexistent TMPDIR="$PWD" "$1" -n --key t/n/same -- echo WRONGLY-RAN || status=$?; echo "tmpdir $status"
status=0; $as env XDG_RUNTIME_DIR=/elsewhere "$1" -n --key t/n/same -- echo WRONGLY-RAN || status=$?; echo "xdg $status"
status=0; (cd / && $as setsid -w "$1" -n --key t/n/same -- echo WRONGLY-RAN) || status=$?; echo "root folder $status"
echo >end
wait
END
    mkfifo -m 666 ready end
    for as in '' 'setpriv --reuid 65534 --regid 65534 --clear-groups'; do
        runs inside '. ./ways' "$command" "$as"
        [ "$status" = 0 ]
        [ "$(grep -c ' 75$' <<<"$output")" = 5 ] || { echo "$output"; false; }
        [[ $output != *WRONGLY-RAN* ]]
    done
}

@test "--verbose reports which variable has changed the place of the store" {
    runs inside 'HOLDFAST_STORE=$PWD/moved "$1" --verbose --key t/n/k -- true' "$command"
    [ "$status" = 0 ]
    [[ $output == *"the store is $D/moved, named by HOLDFAST_STORE"* ]]
    runs inside '"$1" --verbose --key t/n/k -- true' "$command"
    [ "$status" = 0 ]
    [[ $output != *'named by'* ]]
}

@test "the minimal environment of cron is enough, as root and as a user" {
    for as in '' 'setpriv --reuid 65534 --regid 65534 --clear-groups'; do
        runs inside 'cd /; exec $2 env -i "$1" --class=batch -- true </dev/null' "$command" "$as"
        [ "$status" = 0 ] || { echo "$as: $output"; false; }
        [ -z "$output" ]
    done
}

@test "if a directory is read-only, one line names it and HOLDFAST_STORE, and the job does not run" {
    # One directory at a time, then all together; as root and as a user.
    for as in '' 'setpriv --reuid 65534 --regid 65534 --clear-groups'; do
        for places in /var/lib /var/tmp /run /dev/shm '/var/lib /var/tmp /run /dev/shm'; do
            runs inside 'for place in $3; do mount -o remount,ro "$place"; done
                exec $2 "$1" --key t/n/k -- echo ran' "$command" "$as" "$places"
            case $status in
            0) [ "$output" = ran ] ;;
            69 | 77)
                [ "${#lines[@]}" = 1 ]
                [[ $output == 'lockrun: '*/*'(set HOLDFAST_STORE to the same writable path for every job that uses the lock)' ]] || { echo "$output"; false; }
                ;;
            *) echo "$as $places: $status $output"; false ;;
            esac
        done
    done
    [ "$status" != 0 ]
}

@test "a store that the user cannot read gives 77 or 69, never 75" {
    mkdir -m 700 locked
    runs setpriv --reuid 65534 --regid 65534 --clear-groups "$command" "--store=$D/locked/db" --key t/n/k -- true
    [[ $status == 77 || $status == 69 ]]
    [[ $output == *"$D/locked"* ]]
}

@test "a file that is not a store is not changed, and every command refuses it" {
    mkdir place
    printf 'root:x:0:0:root:/root:/bin/sh\n' >place/users
    python3 -c 'import sqlite3
with sqlite3.connect("place/other.db") as db:
    db.execute("CREATE TABLE cell(k BLOB PRIMARY KEY, v)")'
    head -c 300000 /dev/urandom >place/noise
    chmod 644 place/*
    sha256sum place/* >sums
    stat -c '%n %a %i %y' place place/* >stats
    for file in users other.db noise; do
        for words in 'lockrun --key k -- touch ran' 'lockrun -n --skip -- touch ran' \
            'lockrun --dry-run -- true' 'lockctl ls' 'lockctl show k' \
            'lockctl release k --token 5' 'lockctl epoch advance --yes --now --reason x'; do
            tool=${words%% *}
            # shellcheck disable=SC2086
            HOLDFAST_STORE=$D/place/$file runs $words
            [ "$status" = 69 ] || { echo "$file, $words: $status $output"; false; }
            [[ $output == "$tool: $D/place/$file is "* ]]
            [ "${#lines[@]}" = 1 ]
        done
    done
    [ ! -e ran ]
    sha256sum -c --quiet sums
    stat -c '%n %a %i %y' place place/* | diff stats -
}

@test "an incomplete store that a power cut may leave behind is replaced" {
    mkdir place
    HOLDFAST_STORE=$D/place/whole lockrun --key k -- true
    for size in 1 15 71; do
        head -c "$size" place/whole >"place/head$size"
        truncate -s "$size" "place/zero$size"
    done
    truncate -s 40960 place/zero40960
    chmod 600 place/head* place/zero*
    for file in place/head* place/zero*; do
        HOLDFAST_STORE=$D/$file lockrun --key k -- touch "$file.ran" || :
        [ -e "$file.ran" ] || { echo "$file"; false; }
    done
    # A large file of zeros may be something else, such as a disk image.
    truncate -s 1M place/disk
    HOLDFAST_STORE=$D/place/disk runs lockrun --key k -- touch ran
    [ "$status" = 69 ]
    [ "$(stat -c %s place/disk)" = 1048576 ]
}

@test "a foreign file with the name of the store's mark file is left alone, but an incomplete mark is replaced" {
    mkdir place
    echo 'a page to read on' >place/book.mark
    for words in 'lockrun --key k -- touch ran' 'lockrun --dry-run -- true' \
        'lockctl release k --token 5' 'lockctl epoch advance --yes --now --reason x'; do
        # shellcheck disable=SC2086
        HOLDFAST_STORE=$D/place/book runs $words
        [ "$status" = 69 ] || { echo "$words: $status $output"; false; }
        [[ $output == "${words%% *}: $D/place/book.mark does not belong to a Holdfast store"* ]] || { echo "$output"; false; }
        [ "${#lines[@]}" = 1 ]
    done
    [ ! -e ran ]
    [ "$(cat place/book.mark)" = 'a page to read on' ]

    HOLDFAST_STORE=$D/place/whole lockrun --key k -- true
    head -c 60 place/whole.mark >place/half.mark
    HOLDFAST_STORE=$D/place/half lockrun --key k -- true
    for size in 0 60 4096 4200; do
        truncate -s "$size" "place/zero$size.mark"
        HOLDFAST_STORE=$D/place/zero$size lockrun --key k -- true
    done
}

@test "the default store is the same store when named by its path, or used by root" {
    cat >named <<'END'
as=$2 store=$3
$as "$1" "--store=$store" --key t/n/first -- true
$as "$1" --key t/n/first -- true
[ ! -e "$store.run" ]
$as "$1" --key t/n/named -- sh -c 'echo >"$1/ready"; read -r x <"$1/end"' x "$PWD" &
read -r _ <ready
status=0; $as "$1" "--store=$store" -n --key t/n/named -- echo WRONGLY-RAN || status=$?; echo "lockrun $status"
lockctl "--store=$store" ls | awk '{ print "ls", $2 }'
(cd "${store%/*}" && HOLDFAST_STORE=lock.db lockctl ls | awk '{ print "from there", $2 }')
token=$(lockctl "--store=$store" --json show t/n/named | grep -o '"token":"[0-9]*"' | grep -o '[0-9]*' | head -n 1)
status=0; $as lockctl "--store=$store" release t/n/named "--token=$token" || status=$?; echo "release $status"
echo >end
wait
END
    mkfifo -m 666 ready end
    for who in ':/var/lib/holdfast/lock.db' \
        'setpriv --reuid 65534 --regid 65534 --clear-groups:/var/tmp/holdfast-65534/lock.db'; do
        runs inside '. ./named' "$command" "${who%%:*}" "${who#*:}"
        [ "$status" = 0 ]
        grep -x 'lockrun 75' <<<"$output"
        grep -x 'ls live' <<<"$output"
        grep -x 'from there live' <<<"$output"
        grep -x 'release 75' <<<"$output"
        [[ $output != *WRONGLY-RAN* ]] || false
    done
}

@test "members of a group can use a default store in a directory of the group, before root has" {
    cat >shared <<'END'
member='setpriv --reuid 65534 --regid 100 --clear-groups' store=/var/lib/holdfast/lock.db
install -d -m 2770 -g 100 /var/lib/holdfast
$member "$1" "--store=$store" --key t/n/first -- echo first
# Root uses the store by default and the member by --store. Each must see the other's
# session.
for holder in '' "$member"; do
    $holder "$1" ${holder:+"--store=$store"} --key t/n/k -- sh -c 'echo >"$1/ready"; read -r x <"$1/end"' x "$PWD" &
    read -r _ <ready
    status=0; "$1" -n --key t/n/k -- echo WRONGLY-RAN || status=$?; echo "root $status"
    status=0; $member "$1" "--store=$store" -n --key t/n/k -- echo WRONGLY-RAN || status=$?; echo "member $status"
    lockctl ls | awk '{ print "root sees", $2 }'
    $member lockctl "--store=$store" ls | awk '{ print "member sees", $2 }'
    echo >end
    wait
done
END
    mkfifo -m 666 ready end
    runs inside '. ./shared' "$command"
    [ "$status" = 0 ] || { echo "$output"; false; }
    [[ $output == first$'\n'* && $output != *WRONGLY-RAN* ]]
    for line in 'root 75' 'member 75' 'root sees live' 'member sees live'; do
        [ "$(grep -cx "$line" <<<"$output")" = 2 ] || { echo "$output"; false; }
    done
}

@test "a unit with PrivateTmp and a crontab share their locks, and say nothing about it" {
    chmod 777 .
    cat >both <<'END'
as="setpriv --reuid 65534 --regid 65534 --clear-groups $1"
mkdir -m 1777 private
cron() { $as "$@"; }
unit() { unshare -m sh -c 'mount --bind private /var/tmp; exec "$@"' x $as "$@"; }
cron --key t/n/k -- sh -c 'touch up; until [ -e stop ]; do sleep 0.05; done' &
trap 'touch stop; wait $!' EXIT
until [ -e up ]; do sleep 0.02; done
for way in unit cron unit cron; do
    $way -n --key t/n/other -- sh -c 'echo $LOCK_TOKEN' >>tokens
    $way -n --skip --key t/n/k -- echo WRONGLY-RAN
done
sort -c -n -u tokens
END
    runs inside '. ./both' "$command"
    [ "$status:$output" = 0: ] || { echo "$status $output"; false; }
}

# with_users: run the script on standard input while user 65534 holds t/k in its own store,
# and after user 4242 has had a failed run of t/k.
with_users() {
    cp "$command" lockrun
    cat - /dev/fd/4 4<&0 >script <<'END'
as() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }
as 4242 ./lockrun --key t/k false || :
exec 7> >(as 65534 ./lockrun --key t/k --ttl 10m cat)
trap 'exec 7>&-; wait $!' EXIT
for _ in {1..600}; do lockctl ls 2>&1 | grep -q live && break; sleep 0.05; done
set -x
END
    inside '. ./script'
}

@test "root's check covers the expected jobs of all users" {
    with_users <<'END'
as 65534 lockrun --key t/due --expect-every 1s true
for try in {1..600}; do lockctl jobs --check t/due >said || break; sleep 0.1; done
grep '^t/due: overdue.*; only user nobody can forget it$' said
as 65534 lockctl forget t/due
lockctl jobs t/due 2>&1 | grep 'no job is known'
END
}

@test "root sees the locks and runs of all users, and creates nothing" {
    with_users <<'END'
find /var/tmp /var/lib /dev/shm /run >before
COLUMNS=60 lockctl ls | grep '^t/k  live .* nobody '
lockctl ls --sort=age | grep '^t/k '
lockctl show t/k | grep '^why  *held by another user'
lockctl show t/k | grep 'nobody holds a separate lock of this name'
lockctl show t/k --json | grep '"other_users":.{[^}]*"key":"t/k".*"uid":65534'
lockctl history --failed | grep ' exit 1 .* 4242 '
[ "$(lockctl jobs | grep -c '^t/k ')" = 2 ]
[ -z "$(lockctl ls --store /var/lib/holdfast/lock.db)" ]
find /var/tmp /var/lib /dev/shm /run | cmp - before
[ "$(lockrun --key t/k lockctl ls | grep -c ^t/k)" = 2 ]
as 65534 lockrun --key t/k -n -E 0 true
[ "$(lockctl jobs --json | grep -o '"refused":[1-9]')" = '"refused":1' ]
END
}

@test "a user's store is read with that user's rights, and cannot hide the others" {
    with_users <<'END'
lockrun --key t/secret true
cd /var/tmp
for uid in 1 2 3 4; do as $uid mkdir holdfast-$uid; done
as 1 mkfifo holdfast-1/lock.db
as 2 ln -s /var/lib/holdfast/lock.db holdfast-2/lock.db
as 3 sh -c 'seq 9999 >holdfast-3/lock.db'
cp -p /var/lib/holdfast/lock.db* holdfast-4/
as 1 ln -s holdfast-65534 holdfast-5
as 1 mkdir holdfast-065534
lockctl jobs >out 2>err
cat out err
[ "$(grep -c '^t/[a-z]* ' out)" = 3 ]
grep 'user 4 .*is left out: .*Permission denied' err
END
}

@test "a job with a period is told if a private /var/tmp makes it forget its runs" {
    runs inside 'for run in 1 2; do
        mount -t tmpfs -o mode=1777 private /var/tmp
        setpriv --reuid 65534 --regid 65534 --clear-groups "$1" --once-per=day -- true
    done' "$command"
    [[ $status == 0 && $output == *'earlier runs of this period are not known; set HOLDFAST_STORE'* ]]
}
