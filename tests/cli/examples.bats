#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Runs the files in examples/ unchanged: crontab lines in cron's shell, units as systemd
# reads and starts them, the entry point as process 1. tests/fence/examples.bats has
# the examples that use a fence.
load lockrun
load cron

setup() {
    lockrun_setup
    examples=$HF_SRC/examples
    mkdir "$D/jobs"
}
teardown() { lockrun_teardown; }

# job NAME [LINE...]: create the program NAME among the jobs. It appends its name to
# $D/ran and then runs the lines.
job() {
    local name=$1
    shift
    printf '%s\n' '#!/bin/sh' "echo $name >>'$D/ran'" "$@" >"$D/jobs/$name"
    chmod +x "$D/jobs/$name"
}
ran() { [ "$(cat ran 2>/dev/null)" = "$*" ]; }

# plain JOB [NAME=VALUE...]: like `runs`, for the line of that job in plain.crontab.
plain() { runs as_cron plain.crontab "\$JOBS/$1" JOBS="$D/jobs" "${@:2}"; }
plain_behind() { # JOB OUTPUT
    as_cron plain.crontab "\$JOBS/$1" JOBS="$D/jobs" >"$2" 2>&1 3>&- &
    behind=$!
}
# meets JOB: start the crontab line of JOB in the background, and wait until its job runs.
# That job goes on until `ends_first` is called, so a second run finds the lock taken.
meets() {
    mkfifo ready end
    job "$1" "[ \$(wc -l <'$D/ran') -gt 1 ] || { echo >'$D/ready'; read -r x <'$D/end'; }"
    exec 8<>ready
    plain_behind "$1" first.out
    first=$behind
    read -r -t 20 _ <&8 || { cat first.out; return 1; }
    exec 8>&-
}
ends_first() {
    echo >end
    ended "$first"
    [ "$status" = 0 ]
    [ ! -s first.out ]
    rm -f ready end
}

@test "every example is named in README.md and by a test" {
    while read -r file; do
        case $file in README.md | local.mk) continue ;; esac
        name=${file#systemd/}
        # Each of these two folders counts as a single example.
        case $file in ansible/* | kubernetes/*) name=examples/${file%%/*} file=${file%%/*}/ ;; esac
        grep -qrF -- "$name" "$HF_SRC/tests" "$HF_SRC/dev" || { echo "no test names $file"; false; }
        grep -qF -- "\`$file\`" "$examples/README.md" || { echo "README.md does not name $file"; false; }
    done < <(cd "$examples" && find . -type f -printf '%P\n')
}

@test "plain.crontab: a normal run prints nothing, in every line" {
    for word in fetch-mail rotate-reports reindex nightly scrub trim send-digest; do
        rm -f ran
        job "$word"
        plain "$word"
        [ "$status" = 0 ] || { echo "$word: $status $output"; false; }
        [ -z "$output" ]
        ran "$word"
    done
}

@test "plain.crontab: a run is skipped silently" {
    meets fetch-mail
    plain fetch-mail
    [ "$status" = 0 ]
    [ -z "$output" ]
    ran fetch-mail
    ends_first
}

@test "plain.crontab: a run is skipped, and one line says why" {
    meets rotate-reports
    plain rotate-reports
    [ "$status" = 0 ]
    [ "${#lines[@]}" = 1 ]
    [[ $output == *"this job's lock is held by "*'jobs/rotate-reports (pid '* ]] || { echo "$output"; false; }
    ran rotate-reports
    ends_first
}

@test "plain.crontab: a run waits for the previous one, for a limited time" {
    meets reindex
    plain_behind reindex second.out
    second=$behind
    key=$(lockctl ls --json | sed 's/.*"key":"\([^"]*\)".*/\1/')
    within 10 says '"waiting":1,' lockctl show "$key" --json
    ends_first
    ended "$second"
    [ "$status" = 0 ]
    [ ! -s second.out ]
    ran $'reindex\nreindex'
    grep -q -- '-w 10m ' "$examples/plain.crontab"
}

@test "plain.crontab: a job that runs for too long is stopped, with everything that it started" {
    # Use the line of the example, but with a limit of 500 ms instead of two hours.
    mkdir copy
    sed 's/--max-run=2h --grace=30s/--max-run=500ms --grace=200ms/' "$examples/plain.crontab" >copy/plain.crontab
    ! cmp -s copy/plain.crontab "$examples/plain.crontab" || false
    mark=$D/mark
    job nightly "trap '' TERM" "(setsid sh -c 'trap \"\" TERM; sleep 300; :' '$mark' &)" 'while :; do sleep 0.1; done'
    mkdir -p tree
    ln -s "$D/copy" tree/examples
    HF_SRC=$D/tree plain nightly
    [ "$status" = 124 ]
    [[ $output == *--max-run* ]]
    none_runs "$mark"
}

@test "plain.crontab: two jobs with the same key do not overlap, and the note is shown" {
    meets scrub
    job trim
    plain_behind trim second.out
    second=$behind
    within 10 says '"waiting":1,' lockctl show site/disk/scrub --json
    says 'weekly scrub' lockctl show site/disk/scrub
    ends_first
    ended "$second"
    [ "$status" = 0 ]
    ran $'scrub\ntrim'
}

@test "plain.crontab: a daily job that is started again is skipped" {
    stay_in_period 86400 30
    job send-digest
    plain send-digest
    [ "$status" = 0 ]
    plain send-digest
    [ "$status" = 0 ]
    [ -z "$output" ]
    ran send-digest
}

@test "plain.crontab: a job with --jitter runs" {
    # Shorten the example's delay of 30 s.
    mkdir -p copy tree
    sed 's/--jitter=30s/--jitter=100ms/' "$examples/plain.crontab" >copy/plain.crontab
    ! cmp -s copy/plain.crontab "$examples/plain.crontab" || false
    ln -s "$D/copy" tree/examples
    job check-updates
    HF_SRC=$D/tree plain check-updates
    [ "$status" = 0 ]
    [ -z "$output" ]
    ran check-updates
}

# ---- systemd ------------------------------------------------------------------

# units: copy the units, with programs from this test's directory.
units() {
    mkdir -p units/backup.service.d bin
    cp "$(command -v lockrun)" bin/
    for file in scheduler.service report.service report.timer backup.service.d/lockrun.conf; do
        sed "s|/usr/local/bin/|$D/bin/|g" "$examples/systemd/$file" >"units/$file"
    done
    printf '[Unit]\nDescription=Backup\n[Service]\nType=oneshot\nExecStart=%s\n' "$D/bin/backup" >units/backup.service
    for name in report backup scheduler; do
        job "$name" "[ ! -e '$D/work.$name' ] || . '$D/work.$name'"
        cp "jobs/$name" bin/
    done
}
verify() {
    command -v systemd-analyze >/dev/null || skip 'no systemd-analyze here'
    SYSTEMD_LOG_LEVEL=info runs systemd-analyze verify --man=no --recursive-errors=no "$@"
}
# value FILE NAME: the value in the last line NAME=... of a unit.
value() { sed -n "s/^$2=//p" "$1" | tail -n 1; }
# starts_unit FILE: run the command of a unit, in an environment like that of systemd.
starts_unit() {
    local words
    read -r -a words <<<"$(value "$1" ExecStart)"
    env -i PATH=/usr/bin:/bin LANG=C INVOCATION_ID=1 HOLDFAST_STORE="$HOLDFAST_STORE" \
        setsid -w "${words[@]}" </dev/null
}

@test "systemd: of two copies of scheduler.service one runs, and none without an arbiter" {
    units
    HOLDFAST_STORE=$D/store/own run starts_unit units/scheduler.service
    [ "$status" = 78 ]
    [ -n "$arbiter_pid" ] || through_arbiter
    echo "echo >>'$D/copies'; while [ -e '$D/work.scheduler' ]; do sleep 0.05; done" >work.scheduler
    starts_unit units/scheduler.service 3>&- &
    appears copies
    starts_unit units/scheduler.service 3>&- &
    within 20 says '"waiting":1,' lockctl show services/scheduler --json
    lockctl is-holder services/scheduler
    [ "$(wc -l <copies)" = 1 ]
    rm work.scheduler
    wait "$!"
}

@test "systemd: systemd accepts the units, the timer and the drop-in" {
    units
    for unit in scheduler.service report.service report.timer backup.service; do
        verify "units/$unit"
        [ "$status" = 0 ] && [ -z "$output" ] || { echo "$unit: $status $output"; false; }
    done
    # systemd also reads the drop-in, and would report errors in it.
    echo 'KillMode=gently' >>units/backup.service.d/lockrun.conf
    verify units/backup.service
    [[ $output == *lockrun.conf*gently* ]] || { echo "$output"; false; }
    sed -i 's|^ExecStart=.*|ExecStart=/none/such|' units/report.service
    verify units/report.service
    [[ $output == *'/none/such is not executable'* ]] || { echo "$output"; false; }
}

@test "systemd: the units run their jobs, and accept exit status 75 for a taken lock" {
    units
    for row in 'report.service report report' 'backup.service.d/lockrun.conf backup backup'; do
        read -r file name key <<<"$row"
        rm -f ran
        runs starts_unit "units/$file"
        [ "$status" = 0 ] && [ -z "$output" ] || { echo "$file: $status $output"; false; }
        ran "$name"
        holds "$name" "$key"
        sed -i 's/-w 10m/-w 200ms/' "units/$file"
        runs starts_unit "units/$file"
        [[ " $(value "units/$file" SuccessExitStatus) " == *" $status "* ]]
        ran "$name"
        ends "$name" "$started"
    done
}

@test "systemd: a job that ends at SIGTERM is no failure of the unit" {
    units
    holds a report
    kill -TERM "$started"
    ended "$started"
    for file in report.service backup.service.d/lockrun.conf; do
        [[ " $(value "units/$file" SuccessExitStatus) " == *" $status "* ]]
    done
    grep -q "^SuccessExitStatus=75 $status" "$HF_SRC/man/lockrun.1"
}

@test "systemd: when stopped as KillMode says, the job cleans up and nothing is left" {
    units
    [ "$(value units/report.service KillMode)" = mixed ]
    cat >work.report <<END
trap 'echo asked >>"$D/asked"; sleep 0.3; echo cleaned >>"$D/asked"; exit 0' TERM
touch "$D/up"
while :; do sleep 0.05; done
END
    starts_unit units/report.service 2>err 3>&- &
    runner=$!
    appears up
    # With KillMode=mixed, systemd sends SIGTERM only to the main process.
    main=$(pgrep -x -P "$(pgrep -x -P "$runner" setsid || echo "$runner")" lockrun)
    pids+=("$main")
    kill -TERM "$main"
    ended "$runner"
    [ "$status" = 0 ]
    [ "$(tr '\n' ' ' <asked)" = 'asked cleaned ' ]
    none_runs "$D/bin/report"
    runs lockrun -n --key report -- true
    [ "$status" = 0 ]
}

# ---- a container --------------------------------------------------------------

# contained ARGUMENT...: run the entry point as the first process of a pid namespace.
contained() {
    env STORE="$D/locks/lock.db" LOCK=report "${contained_env[@]}" \
        unshare -Urpf --mount-proc "$examples/entrypoint.sh" "$@"
}
has_namespaces() {
    unshare -Urpf --mount-proc true 2>/dev/null || skip 'no user namespaces here'
    mkdir locks
    contained_env=(WAIT=30s)
}

@test "entrypoint.sh: as process 1 it reaps orphans and passes on the exit status; it needs LOCK" {
    has_namespaces
    runs contained sh -c 'for i in 1 2 3 4; do (setsid sh -c "sleep 0.1" &); done
        sleep 0.6
        for i in 1 2 3 4 5 6 7 8 9 10 11 12; do
            left=
            for s in /proc/[0-9]*/stat; do read -r _ _ state _ <$s; [ "$state" != Z ] || left=$s; done
            [ "$left" ] || break
            sleep 0.5
        done
        [ -z "$left" ] || exit 9
        tr "\0" " " </proc/1/cmdline; exit 4'
    [ "$status" = 4 ] || { echo "$output"; false; }
    [[ $output == lockrun*' --key=report '* ]]
    runs env -u LOCK "$examples/entrypoint.sh" true
    [ "$status" != 0 ]
    [[ $output == *'LOCK: set it to the name of the lock'* ]]
}

@test "entrypoint.sh: SIGTERM to process 1 reaches the job, which cleans up" {
    has_namespaces
    contained sh -c 'trap "echo cleaned >cleaned; exit 5" TERM; touch up; while :; do sleep 0.05; done' 3>&- &
    outer=$!
    appears up
    kill -TERM "$(children_of "$(running 'unshare -Urpf --mount-proc '"$examples/entrypoint.sh" | head -n 1)")"
    ended "$outer"
    [ "$status" = 5 ]
    [ -e cleaned ]
}

@test "entrypoint.sh: a second container waits, and exits with 75 when the wait times out" {
    has_namespaces
    mkfifo end
    contained sh -c 'touch up; read -r x <end' 3>&- &
    outer=$!
    appears up
    contained_env=(WAIT=200ms)
    runs contained touch ran
    [ "$status" = 75 ]
    [ ! -e ran ]
    echo >end
    ended "$outer"
    [ "$status" = 0 ]
    runs contained touch ran
    [ "$status" = 0 ]
    [ -e ran ]
}

# ---- scripts ------------------------------------------------------------------

@test "job.sh: prints the variables of its lock, and needs lockrun" {
    runs "$examples/job.sh"
    [ "$status" = 1 ]
    [[ $output == *'start this job with lockrun'* ]]
    runs "${L[@]}" -- "$examples/job.sh"
    [ "$status" = 0 ]
    [[ $output == *LOCK_KEY=t/n/k* ]]
}

@test "loop.sh: handles each file once, and the next run continues" {
    mkdir many
    touch many/{a,b,c,'d e'}
    runs "${L[@]}" -- "$examples/loop.sh" many sh -c '[ "$1" != many/c ] && echo "$1" >>done' x
    # If a step fails, the run ends, and the next run tries it again.
    [ "$status" = 1 ]
    [ "$(tr '\n' ' ' <done)" = 'many/a many/b ' ]
    runs "${L[@]}" -- "$examples/loop.sh" many sh -c 'echo "$1" >>done' x
    [ "$status" = 0 ]
    [ "$(tr '\n' ' ' <done)" = 'many/a many/b many/c many/d e ' ]
    runs "${L[@]}" -- "$examples/loop.sh" many false
    [ "$status" = 0 ]
}

@test "loop.sh: starts no step if the lock may be lost during it, and none without a lock" {
    mkdir many
    touch many/{a,b}
    # STEP tells loop.sh how long one step may take. An hour is longer than any allowed TTL,
    # so the lease can never cover a step.
    STEP=1h runs "${L[@]}" -- "$examples/loop.sh" many touch ran
    [ "$status" = 3 ]
    [[ $output == *'the lock may be lost within 1h: stopping before many/a' ]]
    [ ! -e ran ]
    runs "$examples/loop.sh" many touch ran
    [ "$status" = 3 ]
    [[ $output == *'LOCK_STATE is not set'* ]]
    [ ! -e ran ]
}

@test "loop.sh: if the lease is not renewed during a step, no other step starts" {
    mkdir many
    touch many/{a,b}
    # The ancestors of this step are loop.sh, the guardian and lockrun. The step stops
    # lockrun, so that nobody renews the lease, and takes longer than STEP.
    cat >step <<'END'
#!/bin/sh
echo "$1" >>done
parent_of() { sed 's/.*) . \([0-9]*\) .*/\1/' "/proc/$1/stat"; }
kill -STOP "$(parent_of "$(parent_of "$PPID")")"
while lockfence held --margin 10s; do sleep 0.05; done
END
    chmod +x step
    STEP=10s begins --ttl 20s --grace 500ms -- "$examples/loop.sh" many ./step
    within 30 grep -q 'stopping before many/b' err || { cat err; false; }
    kill -CONT "$started"
    ended "$started"
    [ "$status" = 3 ] || { echo "$status"; cat err; false; }
    [ "$(cat done)" = many/a ]
}

@test "backup.sh: takes its own lock, and the archive is complete" {
    mkdir -p data/sub
    echo one >data/a
    echo two >'data/sub/b c'
    runs "$examples/backup.sh" "$D/data" "$D/data.tar.gz"
    [ "$status" = 0 ] && [ -z "$output" ] || { echo "$output"; false; }
    mkdir back
    tar -C back -xzf data.tar.gz
    diff -r data back
    # The next backup replaces the archive; one that fails leaves the old one.
    echo three >data/a
    "$examples/backup.sh" "$D/data" "$D/data.tar.gz"
    [ "$(tar -xzOf data.tar.gz ./a)" = three ]
    cp data.tar.gz kept
    TMPDIR=$D runs "$examples/backup.sh" "$D/none" "$D/data.tar.gz"
    [ "$status" != 0 ]
    cmp kept data.tar.gz
    [ -z "$(find . -name 'backup.*')" ]
    runs "$examples/backup.sh" "$D/data"
    [ "$status" = 64 ]
}

@test "backup.sh: a failed backup leaves no files, even if its gzip is slow" {
    # If the script used `tar -f FILE`, the gzip of a failed tar could create FILE after the
    # script has cleaned up. strace delays each creat call to provoke that. The outer
    # lockrun already holds the key, so that strace can follow all processes of the script.
    TMPDIR=$D runs lockrun --key=site/backup/data -- strace -f -qq -o trace \
        -e trace=?creat -e inject=?creat:delay_enter=500000 \
        "$examples/backup.sh" "$D/none" "$D/data.tar.gz"
    [ "$status" = 2 ] || { echo "$status $output"; false; }
    [ -z "$(find . -name 'backup.*')" ] || { find . -name 'backup.*'; false; }
}

@test "backup.sh: a process that outlived its lease takes the lock again" {
    mkdir data
    # The environment of the leftover process still has all variables of the old lease.
    mkfifo go
    lockrun --key=site/backup/data --leftover=leave -- \
        sh -c '(read -r x <go; WAIT=200ms "$@" >late.out 2>&1; echo $? >late) &' x \
        "$examples/backup.sh" "$D/data" "$D/data.tar.gz" 3>&-
    holds a site/backup/data
    echo >go
    within 20 test -s late
    [ "$(cat late)" = 75 ] || { cat late late.out; false; }
    [ ! -e data.tar.gz ]
    ends a "$started"
}

@test "backup.sh: a second backup waits for a limited time, then exits with 75" {
    mkdir data
    holds a site/backup/data --note 'backup of elsewhere'
    WAIT=200ms runs "$examples/backup.sh" "$D/data" "$D/data.tar.gz"
    [ "$status" = 75 ]
    [[ $output == *'backup of elsewhere'* ]]
    [ ! -e data.tar.gz ]
    "$examples/backup.sh" "$D/data" "$D/data.tar.gz" 3>&- &
    second=$!
    within 10 says '"waiting":1,' lockctl show site/backup/data --json
    [ ! -e data.tar.gz ]
    ends a "$started"
    ended "$second"
    [ "$status" = 0 ]
    [ -e data.tar.gz ]
}

@test "backup.sh: stops after its time limit, and does not replace the archive of a newer run" {
    mkdir data bin
    printf '#!/bin/sh\nsleep 300\n' >bin/tar
    chmod +x bin/tar
    PATH=$D/bin:$PATH LIMIT=500ms runs "$examples/backup.sh" "$D/data" "$D/data.tar.gz"
    [ "$status" = 124 ]
    [ ! -e data.tar.gz ]
    echo newer | lockfence file write data.tar.gz -t 9000000000000000000 -k site/backup/data
    runs "$examples/backup.sh" "$D/data" "$D/data.tar.gz"
    [ "$status" = 80 ]
    [ "$(cat data.tar.gz)" = newer ]
}

@test "all examples are installed, in the directory that fenced.crontab names" {
    unset MAKEFLAGS MFLAGS MAKELEVEL
    make -s -C "$HF_BUILD" DESTDIR="$D/there" docdir=/doc install-nobase_dist_docDATA install-dist_exampleSCRIPTS
    diff <(cd "$HF_SRC/examples" && find . -type f ! -name local.mk | sort) \
        <(cd "$D/there/doc/examples" && find . -type f | sort)
    [ -x "$D/there/doc/examples/s3-publish.sh" ]
    eval "$(grep ^EXAMPLES= "$HF_SRC/examples/fenced.crontab")"
    [[ $EXAMPLES == */share/doc/holdfast/examples ]]
}
