#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests lockrun's command line: options, errors, --help, --explain and --dry-run.
load lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

# refused TEXT ARGUMENT...: `lockrun ARGUMENT...` must exit with 64, print one line with
# TEXT, and run nothing.
refused() {
    local sentence=$1
    shift
    run lockrun "$@"
    [ "$status" = 64 ] || { echo "$* -> $status: $output"; return 1; }
    [[ $output == "lockrun: "*"$sentence"* ]] || { echo "$output"; return 1; }
    [ "${#lines[@]}" = 1 ]
    [ ! -e "$D/ran" ]
}

@test "options after the command belong to the command, with and without --" {
    run "${L[@]}" -- printf '[%s]' -n -w 5 --help -- --skip
    [ "$output" = '[-n][-w][5][--help][--][--skip]' ]
    run "${L[@]}" printf '[%s]' -n -w 5 --help -- --skip
    [ "$output" = '[-n][-w][5][--help][--][--skip]' ]
}

@test "the command gets its arguments unchanged, even empty ones and line breaks" {
    "${L[@]}" -- printf '[%s]\n' 'a b' '' '*' '$HOME' "it's" $'x\ny' '\' -v >out
    printf '[%s]\n' 'a b' '' '*' '$HOME' "it's" $'x\ny' '\' -v >wanted
    cmp out wanted
}

@test "-c takes one line for the shell in SHELL" {
    SHELL=/bin/sh run "${L[@]}" -c 'echo "$0" $#; exit 4'
    [ "$status" = 4 ]
    [ "$output" = '/bin/sh 0' ]
    SHELL=/bin/bash run "${L[@]}" -c 'echo "${BASH_VERSION:+bash}"'
    [ "$output" = bash ]
    SHELL= run "${L[@]}" -c 'echo "$0"'
    [ "$output" = /bin/sh ]
    # The SHELL of a system user often only refuses a login, so lockrun uses /bin/sh
    # instead.
    for shell in /usr/sbin/nologin /sbin/nologin /bin/false; do
        SHELL=$shell run "${L[@]}" -c 'echo "$0"'
        [ "$output" = /bin/sh ]
    done
    run "${L[@]}" -c ''
    [ "$status" = 0 ]
    refused '-c takes one argument; quote' --key t/n/k -c 'touch ran' hi
}

@test "what only a shell can run gets a hint at -c" {
    for command in 'echo hi' 'cd /tmp' 'cd x' a_function FOO=1 FOO=/x; do
        runs "${L[@]}" -- "$command" cmd
        [ "$status" = 127 ]
        [[ $output == *'use -c)' ]] || { echo "$output"; false; }
    done
    runs "${L[@]}" -- /none/at/all
    [[ $output != *-c* ]]
}

@test "without a command lockrun exits with 64 instead of holding the lock forever" {
    refused 'no command' --key t/n/k
    refused 'no command' --key t/n/k --
}

@test "an invalid exit status for -E gives 64" {
    for code in 600 256 -1 x '' 1.5 0x10; do
        refused 'from 0 to 255' --key t/n/k -E "$code" -- touch ran
    done
    run "${L[@]}" -E 255 -- true
    [ "$status" = 0 ]
}

@test "a time that is 0 or too long is refused" {
    refused '--max-run: "0" must be more than 0' --key t/n/k --max-run 0 -- touch ran
    refused '--jitter: "0" must be more than 0' --key t/n/k --jitter 0 -- touch ran
    refused '--jitter: "2d" is out of range: use at most 1d' --key t/n/k --jitter 2d -- touch ran
}

@test "options of older versions are refused, and the message names the new ones" {
    refused '--key=NAME' "--lockfile=$D/f" -- touch ran
    refused '--key=NAME' -L "$D/f" -- touch ran
    refused '--max-run=60s' --maxtime=60 -- touch ran
    refused '--wait=TIME' --sleep=5 -- touch ran
    refused '--skip' --idempotent -- touch ran
    refused '--skip' --quiet -- touch ran
    refused '-w forever' --wait -- touch ran
    refused '-w forever' --wait touch ran
}

@test "a hidden option cannot be abbreviated, and no message names it" {
    refused '--dum: no such option' --dum=mdoc
    [[ $output != *dump* ]]
}

@test "flock's ways to lock something else are refused, and the message names alternatives" {
    refused 'lockctl release' -u -- touch ran
    refused 'last process has exited' -o -- touch ran
    refused 'renew the lease' -F -- touch ran
    refused 'cannot lock a file descriptor' -n 9
    refused 'cannot lock a file descriptor' 9
}

@test "an invalid option, time, note or class gives 64, and the message shows what is wrong" {
    refused '--kye' --kye t/n/k -- touch ran
    refused '"soon"' --key t/n/k -w soon -- touch ran
    refused '"-5"' --key t/n/k --ttl -5 -- touch ran
    refused 'note' --key t/n/k --note "$(printf 'x%.0s' {1..201})" -- touch ran
    refused 'class' --class "$(printf 'x%.0s' {1..65})" -- touch ran
}

@test "an invalid key is refused, and its control characters do not reach the terminal" {
    long=$(printf 'x%.0s' {1..200})
    for key in 'a b' $'a\nb' $'a\eb' $'t/n/\u0430' t/n/.. t/./k t//k /t/n/k t/n/k/ \
        a/ '' "t/n/$long" "t/n/$long/$long/$long"; do
        run lockrun --key "$key" -- touch ran
        [ "$status" = 64 ] || { echo "[$key] -> $status"; false; }
        [[ $output == 'lockrun: '*key* ]]
        [[ $output != *$'\e'* ]]
        [ "${#lines[@]}" = 1 ]
        [ ! -e ran ]
    done
    run lockrun --key -rf -- sh -c 'echo $LOCK_KEY'
    [ "$output" = local/default/-rf ]
}

@test "in a key made from the command's path, special characters are percent-encoded" {
    mkdir -p $'a b/\u00fc/x*'
    printf '#!/bin/sh\necho "$LOCK_KEY"\n' >$'a b/\u00fc/x*/j\e.sh'
    chmod +x $'a b/\u00fc/x*/j\e.sh'
    run lockrun -- $'a b/\u00fc/x*/j\e.sh'
    [ "$status" = 0 ]
    [[ $output == */a%20b/%C3%BC/x%2A/j%1B.sh ]]
}

# named ARGUMENT...: the key that lockrun derives, as --dry-run prints it.
named() { lockrun --dry-run "$@" | sed -n 's/^key *//p'; }

@test "without --key, the lock is named after the path of the command" {
    mkdir x
    cp /bin/true x/job
    wanted=$(named -- "$D/x/job")
    [[ $wanted == $OWN/*/x/job ]]
    [ "$(named -- ./x/job)" = "$wanted" ]
    [ "$(cd x && named -- .//job)" = "$wanted" ]
    # Symbolic links in the path are not resolved.
    ln -s x link
    [[ $(named -- link/job) == */link/job ]]
}

@test "a job under a symlink to a release excludes the same job after the link has moved to the next release" {
    mkdir 1 2
    printf '#!/bin/sh\ntouch "$0.runs"\nexec sleep 60\n' >1/job.sh
    printf '#!/bin/sh\ntouch ../ran\n' >2/job.sh
    chmod +x 1/job.sh 2/job.sh
    ln -s 1 current
    sh -c 'cd current && exec lockrun -n -- ./job.sh' 3>&- &
    pids+=("$!")
    appears 1/job.sh.runs
    ln -sfn 2 current
    runs sh -c 'cd current && exec lockrun -n -- ./job.sh'
    [ "$status" = 75 ]
    [ ! -e ran ]
}

@test "lines that differ in any argument have locks of their own" {
    a=$(named -- true --url=a.example)
    [[ $a == $OWN/true/line-* ]]
    [ "$(named -- true --url=a.example)" = "$a" ]
    [ "$(named -- true --url=b.example)" != "$a" ]
    [ "$(named -- /bin/true ab c)" != "$(named -- /bin/true a bc)" ]
    [ "$(named -- /bin/true a)" != "$(named -- /bin/true a '')" ]
    [ "$(named -- nice sh a)" != "$(named -- nice sh b)" ]
    # Only the command line counts, not standard input.
    [ "$(echo 1 | named -- sh)" = "$(echo 2 | named -- sh)" ]
}

@test "the working directory counts, unless the line has absolute paths only" {
    mkdir x y
    both() { (cd x && named "$@") && (cd y && named "$@"); }
    for line in 'true' 'true /a' './job' '/bin/true a' '/bin/true /a b'; do
        # The key does not depend on which files exist, but a dry run needs its command.
        cp /bin/true x/job
        cp /bin/true y/job
        # shellcheck disable=SC2086
        [ "$(both -- $line | sort -u | wc -l)" = 2 ] || { echo "$line"; false; }
    done
    for line in '/bin/true' '/bin/true -a --b=c' '/bin/true -a /b /c'; do
        # shellcheck disable=SC2086
        [ "$(both -- $line | sort -u | wc -l)" = 1 ] || { echo "$line"; false; }
    done
    # The key of a shell line always depends on the working directory, even if the line
    # begins with an absolute path.
    [ "$(both -c '/usr/bin/php artisan run' | sort -u | wc -l)" = 2 ]
    [ "$(both -- /bin/sh -c '/usr/bin/php artisan run' | sort -u | wc -l)" = 2 ]
}

@test "a -c line has the same lock, whatever SHELL is" {
    a=$(named -c 'echo x')
    [[ $a == $OWN/bin/sh/line-* ]]
    [ "$(SHELL=/bin/bash named -c 'echo x')" = "$a" ]
    [ "$(named -c 'echo x ')" != "$a" ]
}

@test "in a deleted working directory, a line that depends on it needs --key" {
    mkdir gone
    cd gone
    rmdir ../gone
    runs lockrun -- true
    [ "$status" = 64 ]
    [[ $output == *'working directory'*'use --key'* ]]
    runs lockrun -- /bin/true
    [ "$status" = 0 ]
    runs "${L[@]}" -- true
    [ "$status" = 0 ]
    cd "$D"
}

@test "only --help, --version, --explain and --dump print on standard output" {
    run lockrun --help
    [ "$status" = 0 ]
    [[ ${lines[0]} == 'Usage: lockrun [OPTION]... [--] COMMAND [ARGUMENT]...' ]]
    [[ $output == *--max-run* ]]
    [ -z "$(lockrun --help 2>&1 >/dev/null)" ]
    run lockrun -V
    [[ $output == 'lockrun '*[0-9]* ]]
    [ -n "$(lockrun --dump mdoc)" ]
    [ -n "$(lockrun --complete --)" ]
    [ -z "$(lockrun --key t/n/k --verbose -- true 2>/dev/null)" ]
}

@test "--help to a full disk gives an error" {
    run lockrun --help >/dev/full
    status=0
    lockrun --help >/dev/full 2>err || status=$?
    [ "$status" = 69 ]
    grep -q 'standard output' err
}

@test "--explain explains all exit statuses of lockrun, and attributes others to the command" {
    for code in 64 69 70 75 77 78 79 124 126 127; do
        run lockrun --explain "$code"
        [ "$status" = 0 ]
        [[ ${lines[0]} == "$code"[:,]* ]] || { echo "$output"; false; }
        [[ $output != *'lockrun does not use it'* ]]
    done
    run lockrun --explain 143
    [[ $output == '143: killed by SIGTERM (15)'* ]]
    run lockrun --explain 3
    [[ $output == *"is the command's own"* ]]
    run lockrun --explain 69
    [ "${#lines[@]}" -ge 5 ]
    run lockrun --explain 256
    [ "$status" = 64 ]
}

@test "--dry-run prints what lockrun would do, and changes nothing" {
    run lockrun --key t/n/k --ttl 30s --dry-run -- touch ran 'a b'
    [ "$status" = 0 ]
    [[ ${lines[0]} == 'class    default' ]]
    [[ ${lines[1]} == 'ttl      30s, renewed every 10s, grace 7.5s' ]]
    [[ ${lines[2]} == 'wait     no' ]]
    [[ ${lines[3]} == 'key      t/n/k' ]]
    [[ ${lines[4]} == "store    $HOLDFAST_STORE, named by HOLDFAST_STORE" ]]
    [[ ${lines[5]} == 'now      free' ]]
    [[ ${lines[6]} == "command  "*"/touch 'ran' 'a b'" ]]
    [ "${#lines[@]}" = 7 ]
    [ ! -e ran ]
    [ -z "$(ls "$D/store")" ]
}

@test "--dry-run prints the limits for waiting and running, the period, and the note" {
    run lockrun --key t/n/k -w 90 --max-run 2h --once-per day --note 'a b' --dry-run -- true
    [ "$status" = 0 ]
    [[ ${lines[2]} == 'wait     1m30s' ]]
    [[ ${lines[3]} == 'max-run  2h' ]]
    [[ ${lines[4]} == 'once per day: skipped if it has been started since '*T00:00:00Z ]]
    [[ ${lines[-1]} == 'note     a b' ]]
    run lockrun --key t/n/k -w forever --dry-run -- true
    [[ ${lines[2]} == 'wait     1d, the maximum of the class' ]]
    mkdir -p classes
    declared '{wait: {default: 7s, max: 9s}, max_run: 8h}' >classes/jobs.yaml
    reload_classes
    HOLDFAST_CLASSES=$D/classes run lockrun --class jobs --key t/n/k --dry-run -- true
    [[ ${lines[2]} == 'wait     7s, set by the class' ]]
    [[ ${lines[3]} == 'max-run  8h, set by the class' ]]
    HOLDFAST_CLASSES=$D/classes run lockrun --class jobs -n --key t/n/k --dry-run -- true
    [[ ${lines[2]} == 'wait     no' ]]
}

# bats test_tags=embedded:proof
@test "--dry-run names the holder of the key, unless it is dead" {
    holds a t/n/k
    run lockrun --key t/n/k --dry-run -- true
    [[ ${lines[5]} == 'now      the key is held by '* ]]
    kill -9 "$started"
    within 10 says '"dead"' lockctl show t/n/k --json
    run lockrun --key t/n/k --dry-run -- true
    [ "${lines[5]}" = 'now      free' ]
}

@test "--dry-run gives the same errors as a normal run" {
    mkdir folder
    # Each row: the exit status, then the arguments.
    for row in '64 --json-fd 9 -- touch ran' '126 -- ./folder' '127 -- ./none' \
        '64 --grace 50s --ttl 6s -- touch ran' '64 -w 30d -- touch ran' \
        '78 --class none -- touch ran'; do
        # shellcheck disable=SC2086
        runs lockrun --key t/n/k ${row#* } 9>&-
        said=$output
        [ "$status" = "${row%% *}" ] || { echo "$row: $status $output"; false; }
        # shellcheck disable=SC2086
        runs lockrun --key t/n/k --dry-run ${row#* } 9>&-
        [ "$status" = "${row%% *}" ] || { echo "$row: $status $output"; false; }
        [ "$output" = "$said" ] || { echo "$row: $output"; false; }
    done
    for more in '' --dry-run; do
        # shellcheck disable=SC2086
        runs lockrun --store="$D/none/db" --key t/n/k $more -- touch ran
        [ "$status" = 69 ]
        [[ $output == *"directory $D/none: No such file or directory"* ]]
    done
    [ ! -e ran ]
}

# refused_alike STATUS TEXT OPTION...: both a normal run and --dry-run fail like this.
refused_alike() {
    local code=$1 text=$2 more
    shift 2
    for more in '' --dry-run; do
        # shellcheck disable=SC2086
        runs lockrun "$@" $more -- touch ran
        [ "$status" = "$code" ] || { echo "$* $more: $status $output"; return 1; }
        [[ $output == *"$text"* ]] || { echo "$* $more: $output"; return 1; }
    done
    [ ! -e ran ]
}

@test "--dry-run refuses the same stores as a normal run" {
    local s=$D/odd/db
    mkdir -m 755 odd
    runs lockrun --store="$s" --key t/n/k -- true
    [ "$status" = 0 ]
    chmod 666 "$s"
    refused_alike 77 'is writable by everybody' --store="$s" --key t/n/k
    chmod 600 "$s"
    ln "$s" again
    refused_alike 77 'has more than one hard link' --store="$s" --key t/n/k
    rm again
    chmod 777 odd
    refused_alike 77 'is writable by everybody' --store="$s" --key t/n/k
    chmod 755 odd
    runs lockrun --store="$s" --key t/n/k --dry-run -- true
    [ "$status" = 0 ]
    refused_alike 69 "open $D/odd: Is a directory" --store="$D/odd" --key t/n/k
    [ "$(id -u)" = 0 ] || skip 'only root can be another user, and mount'
    chmod 755 .
    mkdir -m 755 theirs
    by_another() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
    for more in '' --dry-run; do
        # shellcheck disable=SC2086
        runs by_another lockrun --store="$D/theirs/db" --key t/n/k $more -- touch ran
        [ "$status" = 77 ]
        hint=' (to share a store, see "One lock for several users" in lockrun(1))'
        [ -z "$more" ] || hint=
        [ "${output#*open }" = "$D/theirs/db: Permission denied$hint" ]
    done
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    for more in '' --dry-run; do
        # shellcheck disable=SC2086
        runs unshare -m sh -c 'mount -t tmpfs -o ro,mode=755 none "$1" && shift && exec "$@"' x \
            "$D/theirs" lockrun --store="$D/theirs/db" --key t/n/k $more -- touch ran
        [ "$status" = 69 ]
        hint=' (set HOLDFAST_STORE to the same writable path for every job that uses the lock)'
        [ -z "$more" ] || hint=
        [ "${output#*open }" = "$D/theirs/db: Read-only file system$hint" ]
    done
}

@test "--dry-run inside a job with the same key gives the same error, or says that it would join" {
    export D
    refuses() {
        lockrun --key t/n/k --dry-run -- true 2>"$D/said" && return 1
        [ $? = 64 ] && grep -q 'that runs this command' "$D/said"
    }
    joins() { lockrun --key t/n/k --nested=join --dry-run -- true | grep -q '^nested   joins the hold of pid '; }
    shares() { lockrun --key t/n/k -s --dry-run -- true; }
    export -f refuses joins shares
    run "${L[@]}" -- bash -c refuses
    [ "$status" = 0 ]
    run "${L[@]}" -- bash -c joins
    [ "$status" = 0 ]
    run "${L[@]}" -s -- bash -c shares
    [ "$status" = 0 ]
    run "${L[@]}" -s -- bash -c refuses
    [ "$status" = 0 ]
}

@test "--dry-run prints the mode, and what happens if the lock is taken" {
    run lockrun --key t/n/k -s -n -E 9 --dry-run -- true
    [ "$status" = 0 ]
    [[ $output == *$'\nmode     shared\nif busy  exit with 9\nwait     no\n'* ]]
    run lockrun --key t/n/k -n --skip --dry-run -- true
    [[ $output == *$'\nif busy  exit with 0 and print nothing\n'* ]]
}

@test "--dry-run prints who holds the key" {
    holds a t/n/k --note nightly
    run lockrun --key t/n/k --dry-run -- true
    [ "$status" = 0 ]
    [[ $output == *"now      the key is held by "*"(pid $started,"*'note "nightly"'* ]]
    ends a "$started"
}

@test "--verbose reports each step on standard error, and where the name of the store comes from" {
    run "${L[@]}" --verbose -- true
    [ "$status" = 0 ]
    [[ $output == *"the store is $HOLDFAST_STORE, named by HOLDFAST_STORE"* ]]
    [[ $output == *'class default, key t/n/k'* ]]
    [[ $output == *'acquired the key, token '* ]]
    [[ $output == *'no process of the job is left'*'released the key'* ]]
}

# An arbiter writes its decisions to its own log, so this test needs a store that lockrun
# opens itself.
# bats test_tags=embedded:alone
@test "--verbose says what the rules decided, and why" {
    run "${L[@]}" --verbose -- true
    [ "$status" = 0 ]
    [[ $output == *'ACQUIRE t/n/k: granted at revision '*': nobody had it'* ]]
    [[ $output == *'RELEASE t/n/k: released'* ]]
}

@test "--store overrides HOLDFAST_STORE" {
    run "${L[@]}" "--store=sqlite:$D/other" --verbose -- true
    [ "$status" = 0 ]
    [[ $output == *"the store is $D/other, named by --store"* ]]
    [ -e other ]
    [ -z "$(ls "$D/store")" ]
}
