#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the options that report failures: --on-failure, --output-on-failure and --log.
load lockctl

setup() {
    lockctl_setup
    cd "$D"
    export HOLDFAST_CONFIG=$D/holdfast.yaml
}
teardown() { lockctl_teardown; }

hook='--on-failure=echo "$LOCK_EVENT $LOCK_KEY $LOCK_STATUS $LOCK_REASON" >>told'

@test "--on-failure runs for each kind of failure, and for nothing else" {
    lockrun "$hook" --key t/k -- true
    holds a t/held
    run lockrun "$hook" --key t/held -- true
    [ ! -e told ]
    run lockrun "$hook" --key t/k -c 'exit 75'
    [ "$status" = 75 ]
    run lockrun "$hook" --key t/k --max-run 1ms -- sleep 60
    lockrun "$hook" --key t/k -- no-such-command || :
    run lockrun "$hook" --key t/k --store /no/such/db -- true
    run cat told
    [[ ${lines[0]} == 'failure t/k 75 exited with 75 after '* ]]
    [ "${lines[1]}" = 'failure t/k 124 --max-run reached' ]
    [[ ${lines[2]} == 'failure t/k 127 '*no-such-command* ]]
    [[ ${lines[3]} == 'failure t/k 69 '*/no/such* ]]
    run lockrun --on-failure 'lockrun --key t/k echo free' --key t/k -- false
    [ "$output" = free ]
}

@test "--output-on-failure prints both streams in order, only after a failure" {
    run lockrun --output-on-failure -c 'echo a; echo b >&2'
    [ "$status:$output" = 0: ]
    run lockrun --output-on-failure -c 'echo a; echo b >/dev/stderr; echo c; exit 3'
    [ "$status:${lines[*]}" = '3:a b c' ]
}

@test "with --output-on-failure, no failure is silent, and none is reported twice" {
    run lockrun --output-on-failure -- /bin/false
    [[ $output == "lockrun: /bin/false failed on $HOSTNAME and printed nothing: exited with 1 after "* ]]
    run lockrun --output-on-failure -c 'kill -9 $$'
    [[ $output == *'printed nothing: killed by SIGKILL after '* ]]
    run lockrun --output-on-failure --max-run=100ms -- /bin/sleep 300
    [[ ${#lines[@]} == 1 && $output == 'lockrun: /bin/sleep: --max-run reached'* ]]
    run lockrun -- /bin/false
    [ -z "$output" ]
}

@test "of long output the start and the end are kept, in a file of 1 MiB" {
    seq 500000 >all
    {
        head -c 524288 all
        printf '\nlockrun: %d bytes of output omitted\n' $(($(wc -c <all) - 1048576))
        tail -c 524288 all
    } >wanted
    (ulimit -f 1024; lockrun --output-on-failure -c 'cat all; false') 2>&1 | cmp - wanted
}

@test "output that cannot be kept is printed" {
    seq 200000 >all
    (ulimit -f 700; lockrun --output-on-failure cat all) 2>&1 | sed 1d | cmp - all
    TMPDIR=/no/such run lockrun --output-on-failure echo hello
    [[ $status = 0 && ${lines[0]} == *'set TMPDIR' && ${lines[1]} = hello ]]
}

@test "the output is printed if lockrun is killed" {
    starts a --output-on-failure -c 'echo last words; touch up; exec sleep 60'
    within 30 test -e up
    kill -9 "$started"
    within 30 grep -q 'last words' a.err
}

@test "a process that is left running can still write" {
    mkfifo go
    lockrun --output-on-failure --leftover=leave -c '(read x <go; seq 99999 && touch wrote) &' 3>&-
    echo >go
    within 30 test -e wrote
}

@test "a mistyped option runs the hook of holdfast.yaml, once" {
    echo 'on_failure: echo "$LOCK_CAUSE $LOCK_REASON ($LOCK_LINE)" >>posted; lockrun --typo' >holdfast.yaml
    lockrun --dry-run --max-runn=2h -- true || [ $? = 64 ]
    [ ! -e posted ]
    lockrun --max-runn=2h -- true || [ $? = 64 ]
    env SHELL=lockrun LOCKRUN_OPTIONS=--max-run=2hours lockrun -c true || [ $? = 64 ]
    env SHELL=lockrun lockrun -c true || [ $? = 78 ]
    [[ $(<posted) == 'usage --max-runn'*'usage LOCKRUN_OPTIONS'*'config SHELL is lockrun'*'(true)' ]]
    [ "$(wc -l <posted)" = 3 ]
}

@test "holdfast.yaml sets these options for all jobs, and options override it" {
    printf 'on_failure: echo hook; lockrun false; true\noutput_on_failure: true\n' >holdfast.yaml
    [ "$(lockrun false 2>&1 | grep -v 'printed nothing')" = hook ]
    [ -z "$(lockrun --on-failure= false 2>&1 | grep -v 'printed nothing')" ]
    [ -z "$(lockrun echo a 2>&1)" ]
    [ "$(lockrun --output-always echo a 2>&1)" = a ]
    # The setting output_on_failure must not hold back output that goes to a file, or to a
    # pipe other than that of standard error. The caller wants such output as data or as a
    # log.
    [ "$(lockrun echo a)" = a ]
    lockrun echo a >log 2>&1
    [ -s log ]
    says 'on-failure echo hook' lockrun --dry-run true
    echo 'log: jornal' >holdfast.yaml
    run lockrun true
    [[ $status = 0 && $output == *'holdfast.yaml:1:6: log must be one of'* ]]
}

@test "--log writes one entry for a refused or failed run" {
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    holds a t/held --note $'x\nPRIORITY=0'
    echo 'log: journal' >holdfast.yaml
    cat >listen.py <<'END'
import os, socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
for line in "t/k true", "t/k --output-on-failure -c 'echo a; echo PRIORITY=0; false' 2>printed", "t/held --skip true":
    os.system(f"lockrun {sys.argv[2]} --key {line}")
s.sendto(b"", sys.argv[1])
while entry := s.recv(9999):
    print(entry.decode())
END
    run unshare -m sh -ec 'mount -t tmpfs x /run; mkdir -p /run/systemd/journal
        python3 listen.py /run/systemd/journal/socket ""; lockrun false'
    [ "${#lines[@]}" = 13 ]
    [[ ${lines[0]} == 'MESSAGE=t/k failed: exited with 1 after '*'; output: a|PRIORITY=0' ]]
    [ "${lines[*]:1:5}" = 'PRIORITY=3 SYSLOG_IDENTIFIER=lockrun LOCK_KEY=t/k LOCK_EVENT=failure LOCK_STATUS=1' ]
    [[ ${lines[6]} == 'MESSAGE=t/held is held '*'nothing was run' ]]
    [[ $status = 1 && ${lines[12]} == 'lockrun: --log: cannot write to '* ]]
    run unshare -m sh -ec 'mount -t tmpfs x /dev; touch /dev/null; mkdir /dev/shm
        python3 listen.py /dev/log --log=syslog'
    [[ ${lines[0]} == '<11>lockrun['*']: t/k failed: '* && ${lines[1]} == '<13>'* ]]
}

@test "M10: --log keeps the held output of a success, which may hide a failure" {
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    cat >listen.py <<'END'
import os, socket
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind("/run/systemd/journal/socket")
os.system("lockrun --log=journal --key t/k --output-on-failure -c 'false || echo broke'")
print(s.recv(9999, socket.MSG_DONTWAIT).decode())
END
    run unshare -m sh -ec 'mount -t tmpfs x /run; mkdir -p /run/systemd/journal; python3 listen.py'
    [[ ${lines[0]} == 'MESSAGE=t/k '*'output: broke' ]]
}
