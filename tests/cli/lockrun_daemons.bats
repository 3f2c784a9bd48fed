#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that a daemon which the job has started does not keep the lock, and that any other
# leftover process does.
load lockrun

setup() {
    lockrun_setup
    # ./leave WHAT...: exits with 3 and leaves a process behind, which has given up each
    # WHAT (session, descriptors, output) as a daemon does.
    cat >leave <<'END'
#!/usr/bin/env python3
import os, sys, time
if os.fork():
    while not os.path.exists("up"):
        time.sleep(0.01)
    sys.exit(3)
def wait_for(name):
    while not os.path.exists(name):
        time.sleep(0.02)
def announce():
    with open("up.new", "w") as file:
        print(os.getpid(), file=file)
    os.rename("up.new", "up")
if "later" in sys.argv:
    announce()
    wait_for("stop.staying")
if "session" in sys.argv:
    os.setsid()
if "descriptors" in sys.argv:
    os.closerange(3, 4096)
if "output" in sys.argv:
    for fd in 0, 1, 2:
        os.close(fd)
        os.open("/dev/null", os.O_RDWR)
announce()
wait_for("stop")
END
    chmod +x leave
    PATH=$HF_BUILD:/usr/bin:/bin:$PATH
}
teardown() {
    [ ! -s "$D/up" ] || signal_own TERM "$(cat "$D/up")"
    [ ! -d "$D/gnupg" ] || GNUPGHOME=$D/gnupg gpgconf --kill all
    lockrun_teardown
}

stop_leftover() {
    touch stop
    within 20 gone "$(cat up)"
    rm up stop
}

leaves_a_daemon() {
    for options in '' --output-on-failure; do
        runs timeout 60 ${AS-} lockrun --key t/n/k $options -- sh -c './leave "$@" || :' x \
            session descriptors output
        [ "$status:$output" = 0: ] || { echo "$status: $output"; false; }
        ${AS-} lockrun --key t/n/k -n -- true
        ! gone "$(cat up)" || false
        stop_leftover
    done
}
@test "a daemon goes on running, and the key is free without a message" {
    with_and_without leaves_a_daemon
}

@test "a process that has kept its session, a descriptor or the output keeps the key" {
    for options in '' --output-on-failure; do
        for done in 'descriptors output' 'session output' 'session descriptors'; do
            begins $options -- ./leave $done
            within 20 grep -q 'still running' err
            runs "${L[@]}" -n -- true
            [ "$status" = 75 ]
            stop_leftover
            ended "$started"
            [ "$status" = 3 ]
            rm err
        done
    done
}

@test "the key is free when the last leftover process becomes a daemon, or exits" {
    begins -- ./leave later session descriptors output
    within 20 grep -q 'still running' err
    touch stop.staying
    ended "$started"
    [ "$status" = 3 ]
    stop_leftover
    rm err
    begins -- sh -c './leave session descriptors output; sleep 300 & echo $! >worker'
    within 20 grep -q 'still running' err
    kill "$(cat worker)"
    ended "$started"
    [ "$status" = 0 ]
    ! gone "$(cat up)" || false
}

@test "a process that has closed its descriptors because it is exiting is not a daemon" {
    local try
    # Repeat the run, because lockrun only sometimes examines the process just while it
    # exits.
    for try in {1..100}; do
        runs "${L[@]}" --verbose -- sh -c 'setsid sleep 0.02 & echo "session $LOCK_SESSION"'
        [[ $status == 0 && $output != *'processes running'* ]] || { echo "$output"; false; }
        no_cgroup_is_left "$(sed -n 's/^session //p' <<<"$output")"
    done
}

@test "a process with several threads is not a daemon while the last of them exits" {
    local try
    # The first thread exits at once. The exit of the second thread takes long enough for
    # lockrun to see it, because the kernel has to free a large file in memory.
    cat >threads.py <<'END'
import ctypes, os, threading, time
def finish():
    while ") Z " not in open("/proc/self/stat").read():
        time.sleep(0.01)
    os.posix_fallocate(os.memfd_create("large"), 0, 1 << 27)
    os._exit(0)
os.setsid()
threading.Thread(target=finish).start()
ctypes.CDLL(None).pthread_exit(None)
END
    for try in {1..5}; do
        runs "${L[@]}" --verbose -- sh -c 'python3 threads.py & echo "session $LOCK_SESSION"'
        [[ $status == 0 && $output != *'processes running'* ]] || { echo "$output"; false; }
        no_cgroup_is_left "$(sed -n 's/^session //p' <<<"$output")"
    done
}

# write_threads FIRST: create threads.py. Its first thread exits. Its second thread then
# leaves the session, closes all descriptors from number FIRST on, and creates "detached".
write_threads() {
    cat >threads.py <<END
import ctypes, os, threading, time
with open("up", "w") as file:
    print(os.getpid(), file=file)
def detach():
    while ") Z " not in open("/proc/self/stat").read():
        time.sleep(0.01)
    os.setsid()
    os.closerange($1, 4096)
    os.mkdir("detached")
    while not os.path.exists("stop"):
        time.sleep(0.02)
    os._exit(0)
threading.Thread(target=detach).start()
ctypes.CDLL(None).pthread_exit(None)
END
}

@test "a daemon whose first thread has exited does not keep the key" {
    write_threads 0
    timeout 60 "${L[@]}" -c 'python3 threads.py &' 3>&-
    kill -0 "$(cat up)"
}

@test "a worker whose first thread has exited keeps the key while it has the output" {
    write_threads 3
    begins -c 'python3 threads.py &'
    within 20 test -e detached
    within 20 grep -q 'still running' err
    runs "${L[@]}" -n -- true
    [ "$status" = 75 ]
    touch stop
    ended "$started"
    [ "$status" = 0 ]
}

@test "a worker whose threads keep replacing each other keeps the key" {
    local try
    cat >relay.c <<'END'
#define _GNU_SOURCE
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>
static long laps;
static void *relay(void *unused)
{
    pthread_t next;
    pthread_detach(pthread_self());
    if (++laps < 1000 && pthread_create(&next, NULL, relay, NULL) == 0)
        return NULL;
    puts("finished");
    fflush(stdout);
    _exit(0);
}
int main(void)
{
    setsid();
    closefrom(3);
    relay(NULL);
    pthread_exit(NULL);
}
END
    ${CC:-cc} -pthread -o relay relay.c || skip 'no C compiler here'
    # Repeat the run, because a thread only sometimes exits just while lockrun examines it.
    for try in {1..100}; do
        "${L[@]}" -c './relay &' >out 3>&-
        grep -qx finished out
    done
}

@test "a chain of short-lived workers keeps the key, even if a daemon runs too" {
    local try
    # Each worker starts the next one and exits. The daemon adopts the workers and does not
    # reap them. So by the time that lockrun examines a worker, that worker is usually a
    # zombie, and the next one is running.
    cat >relay.c <<'END'
#define _GNU_SOURCE
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>
int main(void)
{
    setsid();
    closefrom(3);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    fprintf(stderr, "%d\n", (int)getpid());
    if (fork()) {
        closefrom(0);
        return (int)sleep(300);
    }
    for (int lap = 0; lap < 500; lap++) {
        if (fork() > 0)
            _exit(0);
    }
    puts("finished");
    return 0;
}
END
    ${CC:-cc} -o relay relay.c || skip 'no C compiler here'
    for try in {1..3}; do
        timeout 60 "${L[@]}" -c './relay 2>up &' >out 3>&-
        grep -qx finished out
        kill "$(cat up)"
    done
}

@test "a daemon that does not reap its children does not keep the key" {
    # The first zombie is still in the job's session, and the second is in the daemon's.
    cat >parent.py <<'END'
import os, time
def leave_zombie():
    child = os.fork()
    if not child:
        os._exit(0)
    os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT)
leave_zombie()
os.setsid()
leave_zombie()
with open("up", "w") as file:
    print(os.getpid(), file=file)
os.closerange(0, 4096)
time.sleep(300)
END
    timeout 60 "${L[@]}" -c 'python3 parent.py &' 3>&-
    kill -0 "$(cat up)"
}

@test "a daemon that keeps starting short programs does not keep the key" {
    echo 'echo $$ >up; for fd in /proc/$$/fd/*; do eval "exec ${fd##*/}>&-"; done
        while :; do sleep 0.01; done' >busy.sh
    timeout 60 "${L[@]}" -c 'setsid bash -c "$(cat busy.sh)" &' 3>&-
    kill -0 "$(cat up)"
}

@test "a shell keeps the key while it has redirected its output for one command" {
    local options
    # While the redirection lasts, the shell keeps the job's original output open as a
    # descriptor above 2.
    cat >start.py <<'END'
import subprocess
subprocess.Popen(["bash", "-c", "{ sleep 1; } >log 2>&1; touch finished"], start_new_session=True)
END
    for options in '' --output-on-failure; do
        "${L[@]}" $options -- python3 start.py >out 2>&1 3>&-
        rm finished
    done
}

@test "a daemon that has opened the job's log file by itself does not keep the key" {
    cat >service.py <<'END'
import os, time
with open("up", "w") as file:
    print(os.getpid(), file=file)
os.closerange(0, 4096)
for _ in range(3):
    os.open("/dev/null", os.O_RDWR)
log = open("log", "a")
os.setsid()
time.sleep(300)
END
    timeout 60 "${L[@]}" -c 'python3 service.py &' >>log 2>&1 3>&-
    kill -0 "$(cat up)"
}

# with_hidepid SCRIPT: run the shell commands as a user who gets no cgroup, and with a /proc
# that is mounted with hidepid. Such a /proc hides a process that is not dumpable even from
# its own user; ssh-agent is such a process. Python programs can import `hide` to become one.
with_hidepid() {
    [ "$(id -u)" = 0 ] || skip 'only root can hide processes'
    unshare -m mount -t proc -o hidepid=2 proc /proc || skip 'no /proc with hidepid here'
    admit_nobody
    cat >hiding.py <<'END'
import ctypes, os
PR_SET_DUMPABLE = 4
def hide():
    ctypes.CDLL(None).prctl(PR_SET_DUMPABLE, 0)
    with open("up", "w") as file:
        print(os.getpid(), file=file)
END
    chown 65534:65534 . store
    unshare --mount sh -c 'mount -t proc -o hidepid=2 proc /proc &&
        exec setpriv --reuid 65534 --regid 65534 --clear-groups sh -ec "$0"' "$1" 3>&-
}

@test "a daemon that /proc hides does not keep the key" {
    cat >agent.py <<'END'
import os, time
from hiding import hide
hide()
os.setsid()
os.closerange(0, 4096)
time.sleep(300)
END
    with_hidepid 'timeout 60 lockrun --key t/n/k -c "python3 agent.py &"
        test ! -e "/proc/$(cat up)/stat"'
    kill -0 "$(cat up)"
}

@test "a zombie that /proc hides does not keep the key" {
    [ "$(id -u)" = 0 ] || skip 'only root can hide processes'
    # The zombie is hidden because it has run a program that belongs to another user.
    install -o 65533 -m 4755 /bin/true setuid-true
    cat >parent.py <<'END'
import os, time
if not os.fork():
    os.execl("setuid-true", "true")
with open("up", "w") as file:
    print(os.getpid(), file=file)
os.setsid()
os.closerange(0, 4096)
time.sleep(300)
END
    with_hidepid 'timeout 30 lockrun --key t/n/k -c "python3 parent.py &"'
    kill -0 "$(cat up)"
}

@test "a worker keeps the key even if /proc hides its parent, which is a daemon" {
    cat >agent.py <<'END'
import os, subprocess, time
from hiding import hide
subprocess.Popen("sleep 1; touch finished", shell=True)
hide()
os.setsid()
os.closerange(0, 4096)
time.sleep(300)
END
    with_hidepid 'timeout 60 lockrun --key t/n/k -c "python3 agent.py &"; test -e finished'
}

@test "a process that /proc hides gets SIGTERM and then SIGKILL like any other" {
    cat >worker.py <<'END'
import os, signal, time
from hiding import hide
signal.signal(signal.SIGTERM, lambda *_: os.makedirs("terminated", exist_ok=True))
os.closerange(0, 3)
hide()
time.sleep(40)
os.mkdir("survived")
END
    with_hidepid 'lockrun --key t/n/k --leftover=kill --grace=2s -c "python3 worker.py &
        until test -s up; do sleep 0.02; done"'
    [ ! -e survived ]
    [ -e terminated ]
    gone "$(cat up)"
}

@test "--leftover=kill and --max-run end daemons too" {
    runs "${L[@]}" --leftover=kill -- ./leave session descriptors output
    [ "$status" = 3 ]
    gone "$(cat up)"
    rm up
    runs "${L[@]}" --max-run=3s -c './leave session descriptors output; exec sleep 300'
    [ "$status" = 124 ]
    [ ! -e up ] || gone "$(cat up)"
}

@test "a backup that starts gpg-agent runs each time" {
    export GNUPGHOME=$D/gnupg
    mkdir -m 700 gnupg
    for run in 1 2 3; do
        timeout 60 "${L[@]}" -n -c 'echo data | gpg -q --batch --pinentry-mode=loopback \
            --passphrase=test -c >backup.gpg' 3>&-
    done
    [ -n "$(running "gpg-agent --homedir $D/gnupg")" ]
}

@test "the background gc of git keeps the key, as with flock, and causes no mail" {
    export GIT_CONFIG_GLOBAL=/dev/null
    git init -q repository
    cd repository
    git config gc.autoPackLimit 1
    for n in 1 2; do git hash-object -w --stdin <<<$n | git pack-objects -q .git/objects/pack/pack; done
    # git gc runs `git repack` after it has gone into the background. This wrapper for git
    # makes `git repack` wait until the file $D/stop exists.
    mkdir "$D/git-core"
    ln -s "$(git --exec-path)"/* "$D/git-core"
    rm "$D/git-core/git"
    printf '#!/bin/sh\n[ $1 != repack ] || until [ -e "%s" ]; do sleep 0.05; done\nexec %s "$@"\n' \
        "$D/stop" "$(command -v git)" >"$D/git-core/git"
    chmod +x "$D/git-core/git"
    GIT_EXEC_PATH=$D/git-core "${L[@]}" --json-fd 5 -- git gc --auto --quiet 5>"$D/events" 2>&1 3>&- |
        cat >"$D/mail" 3>&- &
    within 20 grep -qs '"event":"leftovers"' "$D/events"
    runs "${L[@]}" -n -- true
    touch "$D/stop"
    [ "$status" = 75 ]
    wait $!
    diff /dev/null "$D/mail"
}

@test "after SIGTERM to lockrun, a worker in a session of its own ends before the key is free" {
    local holder
    echo "trap 'exit 1' TERM; sh -c 'echo \$\$ >worker; exec sleep 60'; :" >worker.sh
    "${L[@]}" --grace=2s -- python3 -c 'import subprocess
subprocess.run(["bash", "worker.sh"], start_new_session=True, capture_output=True)' 3>&- &
    holder=$!
    within 20 test -s worker
    kill "$holder"
    wait "$holder" || :
    [ ! -e "/proc/$(<worker)" ]
}
