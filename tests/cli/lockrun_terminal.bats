#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that input, ^C and job control work at a terminal as they do without lockrun. The
# tests type into an interactive shell with its own terminal, and wait for its output.
load lockrun

setup() {
    lockrun_setup
    command -v script >/dev/null || skip 'no script(1) here'
    mkfifo keys
    env --default-signal=INT,QUIT script -qfec 'bash --norc --noprofile -i' screen <keys >/dev/null 2>&1 3>&- &
    shell=$!
    pids+=("$shell")
    exec 9>keys
    types "PS1=; PS2=; stty -echo; cd '$D'; echo rea''dy"
    shows ready
}
teardown() {
    exec 9>&- || true
    lockrun_teardown
}

types() { printf '%s\n' "$1" >&9; }
presses() { printf '%b' "$1" >&9; }
shows() { within 15 grep -q -- "$1" screen || { cat screen; return 1; }; }
# is_in_state PID LETTERS: the process is in one of these states, as in ps(1).
is_in_state() { [[ $(sed 's/.*) \(.\).*/\1/' "/proc/$1/stat") == [$2] ]]; }

@test "the job can read from the terminal" {
    types 'lockrun --key t/n/k -- sh -c "echo as''ks; read -r x; echo got-\$x"; echo status=$?'
    shows asks
    types hello
    shows got-hello
    shows status=0
}

@test "^C reaches the job once, and lockrun exits with its status" {
    types 'lockrun --key t/n/k -- sh -c "trap \"echo int >>ints\" INT; touch up; while [ ! -e stop ]; do sleep 0.05; done; exit 4"; echo status=$?'
    appears up
    presses '\003'
    appears ints
    touch stop
    shows status=4
    [ "$(wc -l <ints)" = 1 ]
}

@test "^C ends a job that left the process group, as timeout(1) does" {
    types 'lockrun --key t/n/k -- timeout 300 sh -c "touch up; exec sleep 300"; echo status=$?'
    appears up
    presses '\003'
    types 'echo status=$?'
    shows status=130
    is_free
}

@test "^C ends a detached worker too, whether the command dies of it or handles it" {
    command -v python3 >/dev/null || skip 'no python3 here'
    for seconds in '' 0.3; do
        rm -f up cleaned
        types "lockrun --key t/n/k -- python3 '$BATS_TEST_DIRNAME/detached-worker.py' $seconds"
        appears up
        presses '\003'
        types "echo after-$seconds-\$?"
        shows "after-$seconds-1"
        [ "$(<cleaned)" = SIGTERM ]
    done
}

@test "^C ends a job that does not handle it, and a lockrun that waits" {
    types 'lockrun --key t/n/k -- sh -c "touch up; exec sleep 300"'
    appears up
    presses '\003'
    types 'echo status=$?'
    shows status=130
    holds a t/n/k
    types 'lockrun --key t/n/k -w 60 -- true'
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    presses '\003'
    types 'echo waited=$?'
    shows waited=130
    within 10 says '"waiting":0,' lockctl show t/n/k --json
    ends a "$started"
}

@test "^C also ends a script that runs lockrun, while the job runs and while it waits" {
    cat >script <<'END'
touch up
lockrun --key t/n/k "$@" -- sleep 300
touch BAD
END
    for options in '' '-w 60'; do
        rm -f up
        types "bash script $options"
        appears up
        if [ -z "$options" ]; then
            within 10 says '"state":"live"' lockctl show t/n/k --json
        else
            within 10 says '"waiting":1,' lockctl show t/n/k --json
        fi
        presses '\003'
        types "echo 'script$options='\$?"
        shows "script$options=130"
        [ -n "$options" ] || holds a t/n/k
    done
    # ^C must also end the script while a hook runs, whatever lockrun's exit status would
    # have been.
    cat >script <<'END'
lockrun -n --skip --key t/n/k --on-busy='touch hook; sleep 10' -- true
touch BAD
END
    types 'bash script'
    appears hook
    presses '\003'
    types "echo 'hook='\$?"
    shows hook=130
    [ ! -e BAD ]
    ends a "$started"
}

@test "^Z stops lockrun and its job, and fg continues both" {
    # The job uses only builtins, because a process cannot stop while it waits in vfork.
    mkfifo never
    types 'lockrun --key t/n/k -- bash -c "echo \$PPID \$\$ >up.new; mv up.new up; while [ ! -e stop ]; do read -rt 0.05 <>never; done; echo f''in; exit 6"'
    appears up
    read -r parent job <up
    presses '\032'
    shows Stopped
    is_in_state "$job" T
    [ "$(running 'lockrun --key t/n/k' | while read -r pid; do is_in_state "$pid" T && echo yes; done | head -n 1)" = yes ]
    runs "${L[@]}" -n -- true
    [ "$status" = 75 ]
    types 'fg; echo status=$?'
    within 10 is_in_state "$job" SR
    touch stop
    shows fin
    shows status=6
}

@test "a pager in the pipeline can read the terminal while the job runs, also after ^Z and fg" {
    cat >pager <<'END'
read -r line
echo "paged-$line"
while read -r key </dev/tty && [ "$key" != q ]; do echo "key-$key"; done
touch stop
END
    types 'lockrun --key t/n/k -- sh -c "echo text; until [ -e stop ]; do sleep 0.05; done" | sh pager'
    shows paged-text
    types one
    shows key-one
    presses '\032'
    shows Stopped
    types 'echo resum""ing; fg; echo status=$?'
    shows resuming
    types two
    shows key-two
    types q
    shows status=0
    is_free
}

@test "at a terminal, SIGTERM to lockrun ends the job, but not the rest of the pipeline" {
    types 'sh -c "echo \$\$ >pid; exec lockrun --key t/n/k -c \"touch up; sleep 300; :\"" | cat; echo "status=${PIPESTATUS[*]}"'
    appears up
    kill "$(<pid)"
    shows 'status=143 0'
    is_free
}

@test "after ^Z and bg the job continues in the background" {
    types 'lockrun --key t/n/k -- sh -c "echo \$\$ >up.new; mv up.new up; while [ ! -e stop ]; do sleep 0.05; done; exit 6"'
    appears up
    presses '\032'
    shows Stopped
    types bg
    within 10 is_in_state "$(cat up)" SR
    touch stop
    types 'wait; jobs; echo do''ne'
    shows done
    within 10 is_free
}

@test "after ^Z, lockrun does not stop before a command that is waiting for a processor" {
    chrt --idle 0 chrt --other 0 true 2>/dev/null || skip 'needs CAP_SYS_NICE, to raise a priority again'
    processors=$(taskset -cp $$)
    types "taskset -cp ${processors##*[!0-9]} \$\$; sh -c 'echo \$\$ >busy; while :; do :; done' &"
    within 10 test -s busy
    pids+=("$(<busy)")
    types 'lockrun --key t/n/k -- sh -c "echo \$\$ >up; while :; do :; done"'
    within 10 test -s up
    job=$(<up)
    # Beside the busy loop, the job now runs only about once a second.
    chrt --idle -p 0 "$job"
    sleep 0.1
    presses '\032'
    sleep 0.3
    ! grep -q Stopped screen || is_in_state "$job" T
    chrt --other -p 0 "$job"
    shows Stopped
    is_in_state "$job" T
}

# stops_in_vfork [VARIABLE=VALUE]: press ^Z while the command waits in vfork, and check that
# lockrun stops and that fg continues it. The variable is for tests/guardian/in_vfork.
stops_in_vfork() {
    types "${1-} lockrun --key t/n/k -- '$HF_BUILD/tests/guardian/in_vfork' up go sh -c 'echo f''in; exit 6'; echo status=\$?"
    appears up
    presses '\032'
    shows Stopped
    runs "${L[@]}" -n -- true
    [ "$status" = 75 ]
    types 'fg; echo status=$?'
    touch go
    shows fin
    shows status=6
}
@test "^Z stops lockrun even if the command cannot stop because it is starting another one" {
    stops_in_vfork
}
@test "^Z stops lockrun if the command blocks all signals while it starts another one, as dash does" {
    stops_in_vfork VFORK=blocked
}
@test "^Z stops lockrun if one thread of the command is starting another one" {
    stops_in_vfork VFORK=thread
}

@test "^Z does not stop lockrun if the command ignores it, even if it has a stopped child" {
    types "VFORK=sibling lockrun --key t/n/k -- '$HF_BUILD/tests/guardian/in_vfork' up go sh -c 'exit 6'; echo status=\$?"
    appears up
    presses '\032'
    sleep 1
    touch go
    shows status=6
}

@test "if only lockrun is continued after ^Z during vfork, the command continues with it" {
    types "lockrun --key t/n/k -- '$HF_BUILD/tests/guardian/in_vfork' up go sh -c 'touch f''in; exit 6'"
    appears up
    presses '\032'
    shows Stopped
    for pid in $(pgrep -x lockrun); do
        [ "$(readlink "/proc/$pid/cwd")" != "$PWD" ] || kill -CONT "$pid"
    done
    sleep 0.3
    touch go
    appears fin
    within 10 is_free
}

@test "^Z also stops a waiting lockrun, and fg continues it" {
    holds a t/n/k
    types 'lockrun --key t/n/k -w 60 -- touch ran'
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    presses '\032'
    shows Stopped
    types 'fg; echo status=$?'
    ends a "$started"
    shows status=0
    [ -e ran ]
}

# A terminal without a shell is made by `ssh -t HOST lockrun`, by `docker run -it`, and by a
# terminal window for one command.
@test "at a terminal without a shell ^Z stops nothing, because nobody could continue it" {
    in_vfork=$HF_BUILD/tests/guardian/in_vfork
    holds a t/n/k
    mkfifo alone
    for what in "-w 60 --key t/n/k -- touch ran" "--key t/n/other -- '$in_vfork' up go true"; do
        rm -f ran up
        env --default-signal=INT,TSTP script -qfec "exec lockrun $what; echo" other <alone >/dev/null 2>&1 3>&- &
        pids+=($!)
        exec 8>alone
        case $what in
        -w*) within 10 says '"waiting":1,' lockctl show t/n/k --json ;;
        *) appears up ;;
        esac
        printf '\032' >&8
        sleep 0.5
        case $what in
        -w*) ends a "$started" ;;
        *) touch go ;;
        esac
        ended "${pids[-1]}"
        [ "$status" = 0 ] || { cat other; false; }
        exec 8>&-
    done
}

@test "when the terminal is closed, the job gets SIGHUP and the key is free" {
    types 'exec lockrun --key t/n/k -- sh -c "touch up; exec sleep 300"'
    appears up
    kill -9 "$shell"
    exec 9>&-
    within 10 is_free
}

@test "with nohup the job and its lease survive when the terminal is closed" {
    types 'exec nohup lockrun --key t/n/k -- sh -c "touch up; while [ ! -e stop ]; do sleep 0.05; done; touch ended" >nohup.log 2>&1'
    appears up
    kill -9 "$shell"
    exec 9>&-
    wait "$shell" || :
    runs "${L[@]}" -n -- true
    [ "$status" = 75 ]
    touch stop
    appears ended
    within 10 is_free
}
