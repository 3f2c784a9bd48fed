#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that the guardian is invisible to the caller. It must keep none of the caller's
# descriptors open, and the job must have the same session and terminal as without it.
load guardian

setup() { guardian_setup; }
teardown() {
    cd /
    guardian_teardown
}

@test "the reader of a pipe sees its end when the job ends" {
    runs timeout 20 bash -c 'lockrun --key t/n/k -- echo one | cat'
    [ "$status" = 0 ]
    [ "$output" = one ]
    runs timeout 20 bash -c 'lockrun --key t/n/k -- sh -c "exit 3" 3>&1 4>&1 | cat; exit "${PIPESTATUS[0]}"'
    [ "$status" = 3 ]
}

@test "the guardian of a background job keeps none of the caller's descriptors open" {
    mkfifo pipe
    # Pass the caller's pipe on four descriptors. The command closes all of them.
    bash -c 'exec lockrun --key t/n/k -- bash -c "exec >&- 2>&- 5>&- 6>&-; exec sleep 300"' \
        >pipe 2>&1 5>pipe 6>pipe 3>&- &
    started=$!
    pids+=("$started")
    within 20 has_guardian "$started" &
    # lockrun itself still has the pipe open, so cat is not expected to see the end of the
    # file.
    timeout 2 cat pipe || [ $? = 124 ]
    wait %%
    guardian=$(guardian_of "$started")
    [ -n "$guardian" ]
    for fd in /proc/"$guardian"/fd/*; do
        case $(readlink "$fd") in
        /dev/null | *'[signalfd]' | *'[pidfd]' | */store/*/s-* | */store/db.run/s-* | /sys/fs/cgroup/* | *holdfast-*) ;;
        *) ls -l /proc/"$guardian"/fd; false ;;
        esac
    done
}

leaves_everything() {
    launch leaves --ttl 60s -- sh -c 'touch "$1"; exec sleep 300' x "$D/up.leaves"
    appears "$D/up.leaves"
    guardian=$(guardian_of "$started")
    job=$(pgrep -P "$guardian")
    [ "$(readlink "/proc/$guardian/cwd")" = / ]
    # The guardian has its own session and process group, and no terminal.
    read -r sid pgid tpgid < <(ps -o sid=,pgid=,tpgid= -p "$guardian")
    [ "$sid" = "$guardian" ]
    [ "$pgid" = "$guardian" ]
    [ "$tpgid" = -1 ]
    # The job is in the session of lockrun, and leads a process group.
    [ "$(ps -o sid= -p "$job")" = "$(ps -o sid= -p "$started")" ]
    [ "$(ps -o pgid= -p "$job")" -eq "$job" ]
    [ "$(cat "/proc/$guardian/comm")" = holdfast-guard ]
    # The guardian is small: it uses less than 1 MB of its own.
    [ -n "${HF_SANITIZED-}" ] ||
        [ "$(awk '/^RssAnon/ { print $2 }' "/proc/$guardian/status")" -lt 1024 ]
    [ "$(cat "/proc/$guardian/oom_score_adj")" = "$(cat "/proc/$started/oom_score_adj")" ]
}
@test "the guardian has its own directory, session and process group, and no terminal" {
    each_way leaves_everything
}

# on_terminal SCRIPT: run a python script with `master`, a terminal on which bash runs,
# and the functions read_until(text) and type(text).
on_terminal() {
    command -v python3 >/dev/null || skip 'no python3 here'
    cat >terminal.py <<'END'
import os, pty, select, sys, time
pid, master = pty.fork()
if pid == 0:
    os.environ["PS1"] = "ready> "
    os.execvp("bash", ["bash", "--norc", "--noprofile", "-i"])
seen = ""
def read_until(text, limit=20):
    global seen
    end = time.monotonic() + limit
    while text not in seen:
        left = end - time.monotonic()
        if left <= 0 or not select.select([master], [], [], left)[0]:
            sys.exit("waited for %r in vain, got %r" % (text, seen))
        try:
            seen += os.read(master, 4096).decode(errors="replace")
        except OSError:
            sys.exit("the terminal ended before %r, after %r" % (text, seen))
    end = seen.index(text) + len(text)
    told, seen = seen[:end], seen[end:]
    return told
def type(text):
    os.write(master, text.encode())
read_until("ready> ")
END
    cat >>terminal.py
    runs timeout 60 python3 terminal.py
    [ "$status" = 0 ] || { echo "$output"; return 1; }
}

@test "^Z, fg, bg and ^C work as without lockrun" {
    on_terminal <<'END'
type("lockrun --key t/n/k -- sh -c 'echo up; read -r x; echo got $x; read -r y; echo and $y'\n")
read_until("up\r\n")
type("\x1a")
read_until("Stopped")
read_until("ready> ")
type("fg\n")
read_until("lockrun")
type("one\n")
read_until("got one")
type("\x1a")
read_until("Stopped")
type("bg\n")
# The job reads from the terminal, so it is stopped again.
while "Stopped" not in read_until("ready> "):
    type("jobs\n")
type("fg\n")
read_until("lockrun")
type("two\n")
read_until("and two")
read_until("ready> ")
type("lockrun --key t/n/k -- sh -c 'echo going; exec sleep 300'\n")
read_until("going\r\n")
type("\x03")
read_until("ready> ")
type("echo status $?\n")
read_until("status 130")
END
}

@test "when the terminal is closed, the job ends and no guardian is left" {
    mark=$D/terminal
    on_terminal <<END
type("lockrun --key t/n/k -- sh -c 'touch \"\$1.up\"; sleep 300; :' x $mark\n")
end = time.monotonic() + 20
while not os.path.exists("$mark.up"):
    if time.monotonic() > end: sys.exit("the job does not start")
    time.sleep(0.05)
os.close(master)
os.waitpid(pid, 0)
END
    within 10 none_runs "$mark"
    within 10 is_free
    # No guardian is left either after lockrun and the command were killed.
    launch double --ttl 60s -- sh -c 'touch "$1"; exec sleep 300' x "$D/up.double"
    appears "$D/up.double"
    guardian=$(guardian_of "$started")
    kill -9 "$started" "$(pgrep -P "$guardian")"
    within 10 gone "$guardian"
    next double -w 10 -- true
    [ "$status" = 0 ]
}

@test "the exit status is that of the job, even if the job ends immediately" {
    n=0
    while ((n < 300)); do
        runs "${L[@]}" -- sh -c "exit $((n % 60))"
        [ "$status" = $((n % 60)) ] || { echo "$n: $status"; false; }
        [ -z "$output" ]
        n=$((n + 1))
    done
}
