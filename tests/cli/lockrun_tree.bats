#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the process tree of the job. lockrun must track, end and wait for everything that
# the job starts, both with and without a cgroup for the job.
load lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

ends_what_hides() {
    local mark=$D/hides.$1
    cat >job <<'END'
# Children that hide with setsid, a double fork or nohup, and ignore SIGTERM.
trap '' TERM
(setsid sh -c 'trap "" TERM HUP; touch up1; while :; do sleep 0.2; done' "$1" &)
nohup sh -c 'trap "" TERM; touch up2; while :; do sleep 0.2; done' "$1" >/dev/null 2>&1 &
sh -c 'trap "" TERM; touch up3; kill -STOP $$; while :; do sleep 0.2; done' "$1" &
while :; do sleep 0.2; done
END
    rm -f up1 up2 up3
    runs ${AS-} lockrun --key t/n/k --max-run 4s --grace 200ms -- sh job "$mark"
    [ "$status" = 124 ]
    [ -e up1 ]
    [ -e up2 ]
    [ -e up3 ]
    none_runs "$mark"
    [[ $output == *'--max-run'* ]]
    [[ $output != *'could not stop'* ]]
}
@test "--max-run kills children that use setsid, double fork or nohup, are stopped, or ignore SIGTERM" {
    with_and_without ends_what_hides one
}

ends_a_bomb() {
    local mark=$D/bomb.$1
    cat >job <<'END'
trap '' TERM
while :; do
    (setsid sh -c 'sleep 300 & sleep 300' "$1" &)
    sleep 0.004
done
END
    runs ${AS-} lockrun --key t/n/k --max-run 1s --grace 100ms -- sh job "$mark"
    [ "$status" = 124 ]
    none_runs "$mark"
}
@test "a job that forks as fast as it can is killed completely" {
    with_and_without ends_a_bomb one
}

asks_first() {
    cat >job <<'END'
trap 'echo asked >>asked; exit 3' TERM
(setsid sh -c 'trap "echo child >>asked; exit 0" TERM; touch up; while :; do sleep 0.1; done' &)
touch up1
while :; do sleep 0.1; done
END
    rm -f asked
    runs ${AS-} lockrun --key t/n/k --max-run 5s --grace 5s -- sh job
    [ "$status" = 124 ]
    [ "$(sort asked | tr '\n' ' ')" = 'asked child ' ]
}
@test "all processes of the job get SIGTERM first, each one once" {
    with_and_without asks_first
}

# Writes a job that behaves like Terraform with its provider: after SIGTERM, the manager
# still needs its child for a while.
a_manager() {
    cat >manager <<'END'
trap 'sleep 0.5; echo manager >>order; exit' TERM
sh -c 'trap "echo child >>order; exit" TERM; touch up; while :; do sleep 0.05; done' &
while :; do sleep 0.05; done
END
    rm -f up order
}
has_stopped_in_order() { [ "$(xargs <order)" = 'manager child' ]; }

@test "--max-run lets a program stop before its children get SIGTERM, also below a script" {
    for line in 'exec sh manager' 'sh manager; :'; do
        a_manager
        runs "${L[@]}" --max-run 3s --grace 60s --ttl 5m -c "$line"
        [ "$status" = 124 ]
        has_stopped_in_order
    done
}

@test "a program also stops before its children get SIGTERM if lockrun is killed" {
    a_manager
    begins --grace 60s --ttl 5m -c 'sh manager; :'
    appears up
    kill -KILL "$started"
    within 20 grep -qs child order
    has_stopped_in_order
}

@test "the children of a command that ignores SIGTERM get it within the grace period" {
    echo 'trap "touch asked; exit" TERM; while :; do sleep 0.05; done' >child
    runs "${L[@]}" --max-run 5s --grace 10s --ttl 5m -c 'trap : TERM; sh child'
    [ "$status" = 124 ]
    [ -e asked ]
}

lets_the_stopped_end() {
    runs ${AS-} lockrun --key t/n/k --max-run 4s --grace 20s -- \
        sh -c 'trap "touch ended; exit 0" TERM; kill -STOP $$; sleep 300'
    [ "$status" = 124 ]
    [ -e ended ]
    rm ended
}
@test "a stopped process that gets SIGTERM is continued, so that it can exit" {
    with_and_without lets_the_stopped_end
}

tells_of_leftovers() {
    runs ${AS-} lockrun --key t/n/k -n -- true
    [[ $output == *'its command exited at '* ]]
}
waits_for_leftovers() {
    rm -f up stop err2
    ${AS-} env --default-signal=INT,QUIT lockrun --key t/n/k -- \
        sh -c 'setsid sh -c "touch up; while [ ! -e stop ]; do sleep 0.05; done" >/dev/null 2>&1 & exit 3' \
        2>err2 3>&- &
    started=$!
    pids+=("$started")
    appears up
    within 10 grep -q 'still running' err2
    [ "$(wc -l <err2)" = 1 ]
    grep -Eq '^lockrun: the command exited with 3, but [12] of its processes (is|are) still running: pid [0-9]+ \(' err2
    within 10 tells_of_leftovers
    [ "$status" = 75 ]
    [[ $output =~ \;\ its\ command\ exited\ at\ [-0-9T:]+Z\ with\ 3,\ but\ processes\ that\ it\ started\ are\ still\ running\;\ nothing\ was\ run\;\ for\ details:\ lockctl ]]
    runs ${AS-} lockctl show t/n/k
    [[ $output =~ its\ command\ ended\ at\ [-0-9T:]+Z\ with\ status\ 3,\ but\ processes\ that\ it\ started\ are\ still\ running\;\ held\ for\  ]]
    [[ $output == *$'\nprocesses '*' sh'* ]]
    runs ${AS-} lockctl show t/n/k --json
    [[ $output =~ \"command_ended_ms\":[0-9]{13},\"command_status\":3 ]]
    runs ${AS-} lockctl ls
    [[ ${lines[1]} =~ ^t/n/k\ +leftovers\  ]]
    touch stop
    ended "$started"
    [ "$status" = 3 ]
    [ "$(wc -l <err2)" = 1 ] || { cat err2; false; }
    runs ${AS-} lockrun --key t/n/k -n -- true
    [ "$status" = 0 ]
}
# bats test_tags=embedded:proof
@test "processes that outlive the command keep the key, and are reported once" {
    with_and_without waits_for_leftovers
}

# bats test_tags=embedded:proof
@test "if nothing is known about leftover processes, they are not reported as running" {
    [ "$(id -u)" != 0 ] || {
        AS='setpriv --reuid 65534 --regid 65534 --clear-groups'
        command -v setpriv >/dev/null || skip 'no setpriv here'
        chown 65534:65534 . store
    }
    ${AS-} lockrun --key t/n/k --ttl 60s -- \
        sh -c 'sleep 300 & echo $! >up; exit 3' 2>err2 3>&- &
    started=$!
    pids+=("$started")
    within 10 grep -q 'still running' err2
    within 10 tells_of_leftovers
    kills_both "$started"
    kill -9 "$(cat up)"
    within 10 gone "$(cat up)"
    ended "$started"
    runs ${AS-} lockrun --key t/n/k -n -- true
    [ "$status" = 75 ]
    [[ $output == *' with 3, and whether processes that it started are still running is unknown; nothing was run; for details: lockctl'* ]]
}

ends_leftovers() {
    local mark=$D/left.$1
    rm -f up err2
    ${AS-} lockrun --key t/n/k -- \
        sh -c 'setsid sh -c "touch up; sleep 300; :" "$1" >/dev/null 2>&1 & exit 3' x "$mark" 2>err2 3>&- &
    started=$!
    pids+=("$started")
    appears up
    within 10 grep -q 'still running' err2
    kill -TERM "$started"
    ended "$started"
    [ "$status" = 3 ]
    none_runs "$mark"
}
@test "SIGTERM ends leftover processes that lockrun waits for, and the exit status is that of the job" {
    with_and_without ends_leftovers one
}

@test "--max-run also applies to leftover processes" {
    mark=$D/leftovers
    runs "${L[@]}" --max-run 1s --grace 500ms -- sh -c 'setsid sleep 300 "$1" 2>/dev/null & setsid sh -c "sleep 300; :" "$1" & exit 0' x "$mark"
    [ "$status" = 124 ]
    none_runs "$mark"
}

@test "a background process that ends right after the command is not reported" {
    local try
    # On a busy machine the background process may end so late that lockrun reports it, so
    # try several times.
    for try in 1 2 3 4 5; do
        runs "${L[@]}" -- sh -c '(setsid sleep 0.1 &) ; exit 0'
        [ "$status" = 0 ]
        [ -n "$output" ] || break
    done
    [ -z "$output" ]
}

@test "--max-run counts from the grant of the lock, -w from the start" {
    holds a t/n/k
    holder=$started
    lockrun --key t/n/k -w 30 --max-run 6s -- sh -c 'sleep 1; echo whole' >out 2>err 3>&- &
    started=$!
    pids+=("$started")
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    sleep 5.5
    ends a "$holder"
    ended "$started"
    [ "$status" = 0 ]
    [ "$(cat out)" = whole ]
}

@test "max_run of the class works like --max-run" {
    declared 'max_run: 1s' 'ttl: {min: 5s, default: 6s, max: 10m}' >"$D/classes/short.yaml"
    reload_classes
    runs lockrun --class short --key t/n/k --grace 200ms -- sleep 300
    [ "$status" = 124 ]
    runs lockrun --class short --key t/n/k --max-run 2s -- touch ran
    [ "$status" = 64 ]
    [[ $output == *'longer than class short allows (1s)'* ]]
    [ ! -e ran ]
}

@test "--max-run does not affect a job that ends in time" {
    runs "${L[@]}" --max-run 20s -- sh -c 'exit 5'
    [ "$status" = 5 ]
    [ -z "$output" ]
}

@test "children that lockrun inherited from the caller are neither waited for nor killed" {
    mark=$D/strangers
    cat >job <<END
sh -c 'trap "" TERM; touch up; while [ ! -e stop ]; do sleep 0.05; done' "$mark" >/dev/null 2>&1 &
while [ ! -e up ]; do sleep 0.02; done
exec lockrun --key t/n/k \$1 -- \$2
END
    sh job '' true 3>&-
    [ -n "$(running "$mark")" ]
    runs sh job '--max-run=500ms --grace=100ms' 'sleep 300' 3>&-
    [ "$status" = 124 ]
    [ -n "$(running "$mark")" ]
    touch stop
    within 10 none_runs "$mark"
}

@test "a process substitution of the caller may outlive the command" {
    run bash -c 'exec lockrun --key t/n/k -- cat <(echo one; sleep 0.2) <(echo two)'
    [ "$output" = $'one\ntwo' ]
    [ "$status" = 0 ]
}

@test "lockrun creates a cgroup for the job, uses it and removes it" {
    [ "$(id -u)" = 0 ] || skip 'only root may make a cgroup here'
    runs "${L[@]}" --verbose -- sh -c 'cat /proc/$$/cgroup; echo "session $LOCK_SESSION"'
    [[ $output == *'created a cgroup for the job: '* ]] || skip 'no cgroup of version 2 here'
    session=$(sed -n 's/^session //p' <<<"$output")
    grep -q "^0::.*/holdfast-$session$" <<<"$output"
    no_cgroup_is_left "$session"
}

@test "cgroups that the job created inside its own are also removed" {
    [ "$(id -u)" = 0 ] || skip 'only root may make a cgroup here'
    runs "${L[@]}" --verbose --max-run 10s -- sh -c '
        place=$(sed -n "s/^0:://p" /proc/self/cgroup)
        for top in /sys/fs/cgroup /sys/fs/cgroup/unified; do
            [ -e "$top$place/cgroup.procs" ] || continue
            mkdir -p "$top$place/a/b" "$top$place/c" && echo made
            (setsid sleep 0.3 & echo $! >"$top$place/a/b/cgroup.procs")
        done
        echo "session $LOCK_SESSION"'
    [[ $output == *made* ]] || skip 'no cgroup of version 2 here'
    [ "$status" = 0 ]
    no_cgroup_is_left "$(sed -n 's/^session //p' <<<"$output")"
}

@test "a frozen job gets SIGTERM, is thawed and killed" {
    [ "$(id -u)" = 0 ] || skip 'only root may make a cgroup here'
    begins --verbose --max-run 6s --grace 300ms -- sh -c 'echo $LOCK_SESSION >up; trap "" TERM; while :; do sleep 0.1; done'
    appears up
    group=
    for top in /sys/fs/cgroup /sys/fs/cgroup/unified; do
        [ ! -e "$top/holdfast-$(cat up)" ] || group=$top/holdfast-$(cat up)
    done
    group=${group:-$(sed -n 's/.*created a cgroup for the job: //p' err)}
    [ -n "$group" ] || skip 'no cgroup of version 2 here'
    echo 1 >"$group/cgroup.freeze"
    within 5 grep -q 'frozen 1' "$group/cgroup.events"
    ended "$started"
    [ "$status" = 124 ]
    [ ! -e "$group" ]
}

@test "as the first process of a container lockrun reaps orphans and forwards signals" {
    unshare -Urpf --mount-proc true 2>/dev/null || skip 'no user namespaces here'
    mkdir ns
    # The job leaves many orphans; none may remain as a zombie or delay the exit.
    runs unshare -Urpf --mount-proc lockrun "--store=$D/ns/db" --key t/n/k -- sh -c '
        for i in 1 2 3 4 5 6; do (setsid sh -c "sleep 0.1; exit $i" &); done
        sleep 1
        for s in /proc/[0-9]*/stat; do read -r _ _ state _ <$s; [ "$state" != Z ] || exit 9; done
        exit 4'
    [ "$status" = 4 ] || { echo "$output"; false; }
    unshare -Urpf --mount-proc lockrun "--store=$D/ns/db" --key t/n/k -- \
        sh -c 'trap "exit 5" TERM; touch up; while :; do sleep 0.05; done' 3>&- &
    started=$!
    pids+=("$started")
    appears up
    kill -TERM $(children_of "$started")
    ended "$started"
    [ "$status" = 5 ]
}

@test "if /proc shows another pid namespace, no other process is killed" {
    unshare -Urpf true 2>/dev/null || skip 'no user namespaces here'
    mkdir ns
    sleep 300 3>&- &
    bystander=$!
    pids+=("$bystander")
    runs unshare -Urpf lockrun "--store=$D/ns/db" --key t/n/k --max-run 1s --grace 200ms -- \
        sh -c 'trap "" TERM; setsid sleep 300 & sleep 300'
    [ "$status" = 124 ]
    [ -e "/proc/$bystander" ]
    kill "$bystander"
}

@test "lockrun warns once about work that runs elsewhere, and does not claim to stop it" {
    printf '#!/bin/sh\nsleep 0.1\n' >docker
    chmod +x docker
    PATH=$D:$PATH lockrun --key t/n/k -- docker run --name x image 2>err
    [ "$(wc -l <err)" = 1 ]
    grep "^lockrun: docker starts its work outside of lockrun's process tree: " err
    # Cron would mail the warning after every run. So if the output is captured as under
    # cron, lockrun warns only if it has stopped the job.
    runs "${L[@]}" -- ./docker
    [ "$status:$output" = 0: ]
    echo 'exec sleep 300' >>docker
    runs "${L[@]}" --max-run 100ms -- ./docker
    [[ $status == 124 && $output == *'docker starts its work outside'* ]]
    runs "${L[@]}" -- sh -c ':' docker
    [ -z "$output" ]
}

@test "a process that lockrun may not signal is reported with its pid, never as stopped or killed" {
    [ "$(id -u)" = 0 ] || skip 'only root can make a setuid program'
    command -v python3 >/dev/null || skip 'no python3 here'
    cat >raise.c <<'END'
#define _GNU_SOURCE
#include <fcntl.h>
#include <unistd.h>
/* Root in all of its ids, so that the caller may no longer signal it. */
int main(void)
{
    if (setresuid(0, 0, 0) || open("up", O_CREAT | O_WRONLY, 0666) < 0)
        return 9;
    for (int i = 0; i < 600 && access("stop", F_OK); i++)
        usleep(100000);
    return 0;
}
END
    ${CC:-cc} -o raise raise.c || skip 'no C compiler here'
    chmod 4755 raise
    chown 65534:65534 . store
    touch stop
    as_nobody ./raise || skip 'setuid programs do not work here'
    rm -f up stop
    as_nobody lockrun --key t/n/k --max-run 5s --grace 200ms -- ./raise 2>err 3>&- &
    started=$!
    pids+=("$started")
    appears up
    within 20 grep -q 'could not stop pid [0-9]* (raise): not permitted' err
    # The lease is renewed and the key kept for as long as that process runs.
    runs as_nobody lockrun --key t/n/k -n -- true
    [ "$status" = 75 ]
    touch stop
    ended "$started"
    [ "$status" = 124 ]
    [ "$(grep -c 'could not stop' err)" = 1 ]
    ! grep -q 'has ended\|killed' err
}

@test "L02: sudo is also noticed in a line and behind nice, but not as an argument" {
    [ "$(id -u)" = 0 ] || skip 'only root can change the user'
    ln -s /bin/true sudo
    chown 65534:65534 . store
    SHELL=/bin/sh as_nobody "${L[@]}" -c 'cd . && ./sudo job' 2>&1 | grep 'sudo lockrun'
    as_nobody "${L[@]}" -- nice -n 1 ./sudo job 2>&1 | grep 'sudo lockrun'
    [ -z "$(as_nobody "${L[@]}" -- sh -c 'true sudo' 2>&1)" ]
}

@test "L02: sudo causes a warning at the start, and one line for all that cannot be stopped" {
    [ "$(id -u)" = 0 ] || skip 'only root can make a setuid program'
    cat >sudo.c <<'END'
#define _GNU_SOURCE
#include <unistd.h>
/* Three processes that the caller may not signal. */
int main(void)
{
    if (setresuid(0, 0, 0) || (fork() && fork() < 0))
        return 9;
    for (int i = 0; i < 600 && access("stop", F_OK); i++)
        usleep(100000);
    return 0;
}
END
    ${CC:-cc} -o sudo sudo.c || skip 'no C compiler here'
    chmod 4755 sudo
    chown 65534:65534 . store
    as_nobody "${L[@]}" --max-run 5s --grace 200ms -- ./sudo 2>err 3>&- &
    started=$!
    pids+=("$started")
    within 20 grep -q 'could not stop' err
    # This wait outlasts the grace period, after which all processes are signalled.
    runs as_nobody "${L[@]}" -w 1 -- true
    [ "$status" = 75 ]
    touch stop
    ended "$started"
    head -n 1 err | grep 'can outlive the lock.*sudo lockrun'
    [ "$(grep -c 'could not stop' err)" = 1 ]
}

killed_together() {
    for try in {1..15}; do
        rm -f up
        ${AS-} lockrun --key t/n/k -- sh -c 'echo $$ >up; exec sleep 300' 2>err 3>&- &
        started=$!
        pids+=("$started")
        within 20 test -s up
        job=$(cat up)
        pids+=("$job")
        kill -9 "$started" "$job"
        # At this moment the killed lockrun's guardian is usually still running.
        runs ${AS-} lockrun --key t/n/k -n -- true
        [ "$status" = 0 ] || { echo "try $try: $output"; false; }
    done
}
# bats test_tags=embedded:proof
@test "if lockrun and its job are killed together, the next job gets the key immediately, even with -n" {
    with_and_without killed_together
}
