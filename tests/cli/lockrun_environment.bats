#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests what the job inherits: environment, descriptors, standard streams and signal
# dispositions. It must get everything that the caller passed on, plus the variables and
# descriptors that lockrun adds for the lease.
load lockrun
load ../lib/recipe

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

@test "the LOCK_* variables of the lease are set and consistent" {
    "${L[@]}" --class batch -- env >env
    . <(grep '^LOCK_' env)
    [ "$(grep -c '^LOCK_' env)" = 8 ]
    [ "$LOCK_KEY" = t/n/k ]
    [ "$LOCK_CLASS" = batch ]
    [ "$LOCK_TOKEN" = $(((LOCK_EPOCH << 48) | LOCK_REVISION)) ]
    [[ $LOCK_SESSION =~ ^[0-9a-f]{32}$ ]]
    [[ $LOCK_STATE == /* && $LOCK_STORE == "$PLACE" ]]
}

@test "each LOCK_* variable occurs once, with the new value" {
    LOCK_TOKEN=1 LOCK_KEY=x LOCK_STATE=/x LOCK_EPOCH=9 LOCK_OTHER=mine \
        "${L[@]}" -- env >env
    for name in TOKEN KEY CLASS SESSION EPOCH REVISION STATE STORE; do
        [ "$(grep -c "^LOCK_$name=" env)" = 1 ]
    done
    grep -qx LOCK_KEY=t/n/k env
    ! grep -qx LOCK_TOKEN=1 env || false
    grep -qx LOCK_OTHER=mine env
}

@test "each run gets a higher token" {
    a=$("${L[@]}" -- sh -c 'echo $LOCK_TOKEN')
    b=$("${L[@]}" -- sh -c 'echo $LOCK_TOKEN')
    [ "$b" -gt "$a" ]
}

@test "the rest of the environment is unchanged, even bytes that are not text" {
    env -i A=1 LOCKFILE=x HOLDFAST_STORE="$HOLDFAST_STORE" HOLDFAST_TEST=1 LC_ALL=C \
        $'B=\303\274' "BAD=$(printf '\377')" EMPTY= "PATH=$PATH" sh -c '
        env -0 | sort -z >a
        lockrun --key t/n/k -- env -0 | sort -z >b'
    tr '\0' '\n' <b | grep -av '^LOCK_[A-Z]*=' >b.rest
    tr '\0' '\n' <a >a.rest
    cmp a.rest b.rest
    [ "$(tr '\0' '\n' <b | grep -ac '^LOCK_[A-Z]*=')" = 8 ]
}

@test "environment entries without a name or without = do no harm" {
    cat >odd.c <<'END'
#include <unistd.h>
int main(int count, char **words)
{
    char *env[] = {"NOEQUALS", "X=1", "X=2", "=y", "LOCK_TOKEN=7", 0};
    (void)count;
    execve(words[1], words + 1, env);
    return 9;
}
END
    ${CC:-cc} -o odd odd.c || skip 'no C compiler here'
    ./odd "$(command -v lockrun)" "--store=sqlite:$D/store/db" --key=t/n/k -- \
        /usr/bin/env >env
    grep -qx NOEQUALS env
    [ "$(grep -c '^X=' env)" = 2 ]
    [ "$(grep -c '^LOCK_TOKEN=' env)" = 1 ]
    ! grep -qx LOCK_TOKEN=7 env
}

@test "sudo removes the variables of the lease, and the command in the manual keeps them" {
    [ "$(id -u)" = 0 ] || skip 'only root may call sudo here'
    command -v sudo >/dev/null || skip 'no sudo here'
    held=$(command -v lockfence)
    [ -z "$("${L[@]}" -- sudo -n env 2>err | grep ^LOCK_)" ]
    runs "${L[@]}" -- sudo -n "$held" held
    [ "$status" = 2 ]
    [[ $output == *'LOCK_STATE is not set'*'--preserve-env'* ]] || { echo "$output"; false; }
    line=$(recipe lockrun-details.7 'sudo' | sed -n 's/^\(sudo .*\) cmd$/\1/p')
    [[ $line == 'sudo --preserve-env=LOCK_TOKEN,'*LOCK_STATE ]]
    [ "$("${L[@]}" -- $line -n env 2>err | grep -c ^LOCK_)" = 4 ]
    "${L[@]}" -- $line -n "$held" held
}

@test "lockrun works without HOME, terminal or PATH, and in the root directory" {
    command=$(command -v lockrun)
    cd /
    run env -i HOLDFAST_STORE="$HOLDFAST_STORE" "$command" --class=batch -- true
    [ "$status" = 0 ]
    [ -z "$output" ]
    run env -i "$command" "--store=$HOLDFAST_STORE" -- /bin/sh -c 'exit 6' </dev/null
    [ "$status" = 6 ]
    runs env -i PATH= "$command" "--store=$HOLDFAST_STORE" -- true
    [ "$status" = 127 ]
    run setsid "$command" --key t/n/k -- true
    [ "$status" = 0 ]
}

@test "the job reads standard input" {
    [ "$(printf hi | "${L[@]}" -- cat)" = hi ]
    printf 'one\ntwo\n' >lines
    { "${L[@]}" -- sh -c 'read -r x; echo $x'; cat; } <lines >out || true
    [ "$(head -n 1 out)" = one ]
}

# open_in FILE COMMAND...: write the numbers of all open descriptors of the job.
open_in() {
    "${@:2}" sh -c 'ls "/proc/$$/fd" >"$1"; :' x "$1"
    sort -o "$1" "$1"
}

# bats test_tags=embedded:files
@test "the job inherits the caller's descriptors, and with high numbers the session file and the marker" {
    open_in plain env
    open_in held "${L[@]}" --
    extra=$(comm -13 plain held | head -n 1)
    [ "$(comm -13 plain held | xargs)" = "$extra $((extra + 1))" ] || { paste plain held; false; }
    [ -z "$(comm -23 plain held)" ]
    [ "$extra" -ge 100 ]
    "${L[@]}" -- sh -c 'readlink "/proc/$$/fd/$1"; echo "$LOCK_STATE"' x "$extra" >names
    [ "$(head -n 1 names)" = "$(tail -n 1 names)" ]
}

@test "the caller's descriptors reach the job with the same numbers" {
    [ "$("${L[@]}" -- cat <(echo one) <(echo two))" = $'one\ntwo' ]
    exec 7>seven
    "${L[@]}" -- sh -c 'echo x >&7'
    exec 7>&-
    [ "$(cat seven)" = x ]
}

@test "a make below lockrun can use make's jobserver" {
    command -v make >/dev/null || skip 'no make here'
    mkfifo both
    # a and b wait for each other, so make only finishes if it runs both in parallel.
    cat >Makefile <<'END'
all:
	+lockrun --key t/n/k -- $(MAKE) -f Makefile a b
a:
	@echo >both
b:
	@read x <both
END
    run timeout 20 make -j4
    [ "$status" = 0 ]
    [[ $output != *'jobserver unavailable'* ]]
}

@test "a job that closes all inherited descriptors still keeps the key" {
    mkfifo ready end
    begins -- bash -c 'exec 3>/dev/null 4>/dev/null 9>/dev/null; for f in /proc/self/fd/*; do f=${f##*/}; [ "$f" -le 2 ] || eval "exec $f>&-"; done; echo >ready; read -r x <end'
    read -r _ <ready
    run "${L[@]}" -n -- true
    [ "$status" = 75 ]
    echo >end
    ended "$started"
    [ "$status" = 0 ]
}

@test "standard descriptors that are closed stay closed in the job" {
    # The shell may complain about its own closed descriptors; ignore that.
    for fd in 0 1 2; do
        bash -c "exec $fd>&-; exec lockrun --key t/n/k --verbose -- sh -c '[ ! -e /proc/\$\$/fd/$fd ] && touch was_closed'" || true
        [ -e was_closed ]
        rm was_closed
    done
    bash -c 'exec 0>&- 1>&- 2>&-; exec lockrun --key t/n/k -- sh -c "
        for fd in 0 1 2; do [ ! -e /proc/\$\$/fd/\$fd ] || exit 1; done; touch all"'
    [ -e all ]
}

@test "a low limit of open files is enough" {
    run bash -c 'ulimit -n 24; exec lockrun --key t/n/k -- sh -c "ls /proc/\$\$/fd"'
    [ "$status" = 0 ]
    [ "${#lines[@]}" -ge 4 ]
}

# The signal dispositions and the signal mask of a program, as the kernel reports them.
signals_of() { "$@" grep -E '^Sig(Ign|Blk|Cgt)' /proc/self/status; }

@test "the job inherits the signal dispositions and the mask of lockrun" {
    [ "$(signals_of "${L[@]}" --)" = "$(signals_of env)" ]
    for ignored in HUP 'PIPE USR1' CHLD 'INT QUIT TERM'; do
        [ "$(trap '' $ignored; signals_of "${L[@]}" --)" = "$(trap '' $ignored; signals_of env)" ]
    done
    cat >blocked.py <<'END'
import os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR2, signal.SIGTERM})
os.execvp(sys.argv[1], sys.argv[1:])
END
    [ "$(signals_of python3 blocked.py "${L[@]}" --)" = "$(signals_of python3 blocked.py env)" ]
}

@test "a caller that ignores SIGCHLD still gets the exit status of the command" {
    status=0
    (trap '' CHLD; "${L[@]}" -- sh -c 'exit 7') || status=$?
    [ "$status" = 7 ]
}
