# SPDX-License-Identifier: Apache-2.0
# Security requirements of the tools on one machine. Other suites test more of them: an
# invalid key is refused and never changed (tests/cli/lockrun_options.bats); symlinks are
# not followed, and only regular files are opened (tests/unit/test_sqlite_path,
# tests/cases); a job gets only its own descriptors (tests/cli/lockrun_environment.bats);
# class files that others can write are ignored (tests/cli); redirects are not followed, and
# certificates are checked (tests/fence).
bats_require_minimum_version 1.5.0
. "${BATS_TEST_DIRNAME}/../cli/lockrun.bash"
setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

# is_clean FILE: succeed if FILE has no control characters for terminals: no C0 except
# newlines and tabs, no DEL or C1, and no marks that change the direction of text.
is_clean() {
    ! LC_ALL=C grep -aqP '[\x00-\x08\x0b-\x1f\x7f]|\xc2[\x80-\x9f]|\xe2\x80[\xa8-\xae]|\xe2\x81[\xa6-\xa9]' "$1" ||
        { LC_ALL=C cat -v "$1"; return 1; }
}
evil=$'a\e]0;x\a\e[2J\r\u202eb\u2066\u009bm\x7f\xff'

@test "a setuid or setgid lockrun refuses to run" {
    [ "$(id -u)" = 0 ] || skip 'only root can make one'
    chmod 755 "$D"
    cp "$(command -v lockrun)" raised
    for mode in 4755 2755 6755; do
        chown root:root raised
        chmod "$mode" raised
        as_nobody sh -c '[ "$(stat -c %a raised)" = '"$mode"' ]'
        runs as_nobody ./raised --store "$D/its" --key t/n/k -- touch "$D/ran"
        # Skip the test if the user nobody cannot run the copy, or if the file system
        # ignores the setuid and setgid bits. lockrun would then have nothing to refuse.
        [[ $output != *'Permission denied'* ]] || skip 'nobody may run it here'
        findmnt -no OPTIONS -T . | grep -qw nosuid && skip 'nosuid here'
        [ "$status" = 77 ]
        [[ ${lines[0]} == 'lockrun: refusing to run with raised privileges'* ]]
        [ ! -e ran ]
        [ ! -e its ]
    done
}

@test "a lockrun with file capabilities refuses to run" {
    [ "$(id -u)" = 0 ] || skip 'only root can give them'
    chmod 755 "$D"
    cp "$(command -v lockrun)" raised
    # Give the file CAP_DAC_OVERRIDE, permitted and effective. The bytes are a struct
    # vfs_cap_data.
    python3 -c 'import os, struct
os.setxattr("raised", "security.capability",
            struct.pack("<5I", 0x02000001, 1 << 1, 0, 0, 0))' ||
        skip 'files here have no capabilities'
    findmnt -no OPTIONS -T . | grep -qw nosuid && skip 'nosuid here'
    runs as_nobody ./raised --store "$D/its" --key t/n/k -- touch "$D/ran"
    [ "$status" = 77 ]
    [[ ${lines[0]} == 'lockrun: refusing to run with raised privileges'*capabilities* ]]
    [ ! -e ran ]
    [ ! -e its ]
}

@test "files that lockrun creates are private to the user, with any umask" {
    umask 0
    holds one t/n/k
    waits two t/n/k
    [ "$(find store -type f | wc -l)" -ge 4 ]
    run -0 find store/* -perm /077
    [ -z "$output" ]
    ends one "${pids[0]}"
}

@test "control characters in texts of other users do not reach the terminal, in any tool" {
    cat >"$D/$evil" <<'END'
#!/bin/sh
echo >"$1"
read -r x <"$2"
END
    chmod 755 "$D/$evil"
    mkfifo ready end
    starts evil --key t/n/k --note "$evil" -- "$D/$evil" ready end
    read -r x <ready
    waits two t/n/k --note "$evil"
    {
        lockrun -n --key t/n/k -- true || :
        lockrun -n --key t/n/k --json -- true || :
        for words in ls 'show t/n/k' 'ls --waiting' 'ls --sort=age'; do
            lockctl $words
            lockctl $words --json
        done
        lockctl release t/n/k --token 1 || :
        timeout 1 lockrun -w forever --verbose --key t/n/k -- true || :
    } >all 2>&1
    [ "$(grep -c 'x1b' all)" -ge 5 ]
    is_clean all
    echo >end
    within 10 gone "${pids[0]}"
}

@test "control characters in arguments do not reach the terminal in error messages" {
    for words in "--key=$evil" "--class=$evil" "--ttl=$evil" "--wait=$evil" \
        "--nested=$evil" "--$evil" "-$evil" "--store=x$evil:y" "--explain=$evil"; do
        runs lockrun "$words" -- true
        [ "$status" != 0 ]
        echo "$output" >>all
    done
    runs lockrun --key t/n/k -- "./$evil"
    [ "$status" = 127 ]
    echo "$output" >>all
    for words in "$evil" "show $evil" "ls $evil" "class show $evil" \
        "class lint /$evil" "release $evil --token $evil" "epoch advance --reason $evil -n"; do
        runs lockctl $words
        echo "$output" >>all
    done
    for words in "$evil" "file status $evil/x" "file write x --token $evil" \
        "held --margin $evil"; do
        runs lockfence $words </dev/null
        [ "$status" != 0 ]
        echo "$output" >>all
    done
    [ "$(wc -l <all)" -ge 15 ]
    is_clean all
}

@test "names are never interpreted as options, paths or shell code" {
    # A key may begin with a dash, also as a separate argument.
    lockrun --key=-rf -- touch ran
    lockrun --key -rf -- touch ran
    [ -e ran ]
    for words in 'show -- -rf' 'ls --waiting -- -rf' 'ls -- -rf' 'class show -- -rf' \
        'class lint -- -rf' 'release --token 1 -- -rf' 'complete -- keys -rf'; do
        runs lockctl $words
        [[ $output != *'no such option'* ]]
    done
    mkdir sub
    for words in 'file write --token 5 -- -rf' 'file status -- -rf'; do
        runs lockfence $words </dev/null
        [ "$status" = 0 ]
    done
    [ -f ./-rf ]
    for key in '$(touch pwned)' '`touch pwned`' 'a;touch pwned' '../../pwned' \
        't/n/../../../pwned' $'t/n/a\nb'; do
        runs lockrun --key "$key" -- touch pwned
        [ "$status" = 64 ]
    done
    [ ! -e pwned ]
}

@test "text from other users is not executed by the shell line of --on-busy" {
    mkfifo ready end
    printf '#!/bin/sh\necho >ready\nread -r x <end\n' >'$(touch pwned); `touch pwned`'
    chmod 755 '$(touch pwned); `touch pwned`'
    starts evil --key t/n/k --note "'; touch pwned; \$(touch pwned)" -- \
        './$(touch pwned); `touch pwned`'
    read -r x <ready
    runs lockrun -n --key t/n/k --on-busy 'echo "<$LOCK_HOLDER_NOTE>" >told' -- true
    [ "$status" = 75 ]
    [ "$(cat told)" = "<'; touch pwned; \$(touch pwned)>" ]
    echo >end
    within 10 gone "${pids[0]}"
    [ ! -e pwned ]
}

@test "a user cannot release another user's lock, even with its token and session" {
    [ "$(id -u)" = 0 ] || skip 'needs two users'
    holds one t/n/k
    chmod 755 "$D" store
    before=$(lockctl show t/n/k --json)
    token=${before#*'"token":"'}
    token=${token%%\"*}
    [ "$token" -gt 1 ]
    runs as_nobody lockctl release t/n/k --token "$token"
    [ "$status" = 77 ]
    runs as_nobody lockctl epoch advance --reason mine --now --yes
    [ "$status" = 77 ]
    runs as_nobody env LOCK_KEY=t/n/k LOCK_TOKEN="$token" \
        LOCK_SESSION="$(printf '%s' "$before" | sed 's/.*"session":"\([0-9a-f]*\)".*/\1/')" \
        lockrun --nested=join --key t/n/k -- touch "$D/pwned"
    [ "$status" = 77 ]
    runs as_nobody lockctl ls
    [ "$status" = 77 ]
    [[ $output != *t/n/k* ]]
    [[ $(lockctl show t/n/k --json) == *'"state":"live","kind":"hold","key":"t/n/k","token":"'$token\"* ]]
    ends one "$started"
}

@test "forged LOCK_* variables neither block the tools nor give a lock" {
    mkfifo pipe
    for state in pipe . /dev/zero /dev/tty nowhere "$evil" ''; do
        runs timeout 10 env LOCK_STATE="$state" LOCK_SESSION="$evil" LOCK_TOKEN="$evil" \
            lockfence held
        [ "$status" = 2 ] || [ "$status" = 1 ]
        runs timeout 10 env LOCK_STATE="$state" LOCK_SESSION="$evil" LOCK_KEY=t/n/k \
            LOCK_TOKEN=9223372036854775807 lockrun --nested=join --key t/n/k -- \
            sh -c 'echo "$LOCK_TOKEN $LOCK_STATE"'
        [ "$status" = 0 ]
        [[ $output =~ ^[0-9]+\ /.*/s-[0-9a-f]{16}$ ]]
        [[ $output != 9223372036854775807* ]]
    done
}

@test "S3 secrets appear neither in messages nor in process arguments" {
    command -v strace >/dev/null || skip 'needs strace'
    export AWS_ACCESS_KEY_ID=known AWS_SECRET_ACCESS_KEY=sEcReT1 AWS_SESSION_TOKEN=sEcReT2 \
        AWS_ENDPOINT_URL=http://127.0.0.1:9
    status=0
    strace -f -qq -s 100000 -e trace=execve,write -o trace \
        lockfence s3 put s3://bucket/o --token 5 --json >out 2>&1 </dev/null || status=$?
    [ "$status" = 69 ]
    [ -s out ]
    ! grep -q sEcReT out trace || false
    grep -q execve trace
}
