#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests every command of every installed tool over HTTPS, while the first address of the
# store is dead.
load ../lib/recipe
load network
load ../fence/pg

setup_file() {
    network_install
    if pg_bin >/dev/null; then pg_start; fi
}
teardown_file() { pg_stop; }
setup() { network_setup; }
teardown() { arbiter_teardown; }

# Prints a row for each command: COMMAND|ARGUMENTS|STATUS|part of the output. All commands
# run at once. Where the status is not 0, the expected output proves that the arbiter has
# answered.
rows() {
    cat <<'END'
lockrun|--key=t/n/run -- echo ran|0|ran
lockctl ls||0|t/n/job
lockctl show|t/n/job|0|t/n/job
lockctl is-holder|t/n/job|0|
lockctl ls --waiting||0|
lockctl jobs||0|t/n/job
lockctl history|t/n/job|0|running
lockctl report risk||0|
lockctl report contention||0|
lockctl report per-record||0|
lockctl report all||0|
lockctl watch|-n 1 t/n/tick|0|t/n/tick
lockctl shell|<<<ls|0|t/n/job
lockctl release|t/n/job --token $(cat job.token)|75|still running
lockctl force-release|t/n/job --token $(cat job.token) --reason test|0|approve
lockctl approve|$(cat request) --key t/n/stuck --digits $(tail -c 7 stuck.token)|0|t/n/stuck
lockctl requests||0|
lockctl freeze|t/cold/ --until 1h --reason test|0|t/cold
lockctl thaw|t/warm/|0|t/warm
lockctl ls --frozen||0|
lockctl forget|t/n/job|0|t/n/job
lockctl quota||0|
lockctl class ls||0|policy
lockctl class show|default|0|cert:web1
lockctl policy apply|--dry-run|77|only root on the arbiter's machine
lockctl config||0|locks.test
lockctl login||78|oidc
lockctl join-token create||77|only root on the arbiter's machine
lockctl join-token ls||77|only root on the arbiter's machine
lockctl join-token revoke|000000000000|77|only root on the arbiter's machine
lockctl host renew||0|
lockctl host revoke|web9|77|only root on the arbiter's machine
lockctl host ls||0|
lockctl epoch show||0|epoch
lockctl epoch advance|--yes --reason test|77|only root on the arbiter's machine
lockctl epoch show --check||0|epoch
lockctl cluster init|main --yes|1|epoch
lockctl cluster move||64|map
lockctl is-holder --token|$(cat job.token) t/n/job|0|
lockfence pg status|t/n/job|0|t/n/job
lockfence pg bump|t/n/job|0|t/n/job
lockfence pausetest|--key t/n/pause --write 'echo $LOCK_TOKEN >plain' --verify 'cat plain'|1|NOT FENCED
lockaudit tail|--once --sink trail.db|0|
lockaudit who|t/n/job|0|t/n/job
lockaudit who --since|1h t/n/job|0|t/n/job
lockaudit check||0|
END
}

# Prints the commands that are not tested here. Most of them talk to no arbiter, or only to
# its Unix socket as root. `lockctl doctor` is meant to report a dead address, and
# arbiter/setup.bats tests it. arbiter/join_tokens.bats tests `lockctl host enroll`.
# `cron sync` and `run` need crontabs, and are in arbiter/job_*.bats.
others() {
    printf 'lockctl %s\n' logout doctor notify 'class lint' 'cron '{convert,sync} run 'host enroll' \
        'cluster '{snapshot,backup,unpack,restore,drill}
    printf 'lockfence %s\n' held filter 'file '{read,write,status} 'pg '{init,check,write,run} \
        's3 '{put,get,guard,status,check}
    printf 'lockaudit %s\n' export archive verify import
}

# Prints all commands of all tools, as --help-all lists them.
commands() {
    echo lockrun
    for tool in lockctl lockfence lockaudit; do
        "$tool" --help-all | sed -nE "/^Options|^About/q; s/^  ([a-z][-a-z0-9]*( [a-z][-a-z]*)?).*/$tool \1/p"
    done
}

prepare() {
    echo 'persons: {alice: [cert:web1], bob: [unix:root]}' >arbiter.yaml
    printf '%s\n' 'operators: [cert:web1, unix:root]' 'reserves: [t/*]' >classes/default.yaml
    serve --config=arbiter.yaml
    pg_fresh
    holds job
    HOLDFAST_STORE=unix:$socket lockfence pg bump t/n/job
    holds stuck
    lockctl --store="unix:$socket" force-release t/n/stuck --token "$(cat stuck.token)" \
        --reason test --json | member id >request
    lockctl --store="unix:$socket" freeze t/warm/ --until 1h --reason test
    starts tick sh -c "while lockrun --store=unix:$socket --key=t/n/tick -- sleep 0.3; do :; done"
}

# all_work FIRST-ADDRESS: all rows must give their results with this address before the
# working one.
all_work() {
    local command arguments wanted text status failed=0
    local -A running
    pg_bin || skip 'needs PostgreSQL'
    prepare
    sed -i "s|^store:.*|store: $1,$DIRECT|" web1.yaml
    while IFS='|' read -r command arguments wanted text; do
        starts "$command" timeout 120 bash -c "$command $arguments" </dev/null
        running[$command]=$started
    done < <(rows)
    while IFS='|' read -r command arguments wanted text; do
        status=0
        wait "${running[$command]}" || status=$?
        # Some commands ask every arbiter for the number of runs that it has refused, and so
        # rightly report that one arbiter does not answer. Ignore that line.
        sed -i '/^lockctl: the runs that one arbiter has refused are not counted/d' "$command.out"
        [[ $status == "$wanted" && $(<"$command.out") == *"$text"* ]] &&
            lacks "$command.out" 'cannot reach|does not answer' && continue
        echo "$command: status $status: $(<"$command.out")"
        failed=1
    done < <(rows)
    return $failed
}

@test "this file lists every command of every tool" {
    diff <(commands | sort) <({ rows | cut -d'|' -f1 | sed 's/ --.*//'; others; } | sort -u)
}

@test "every command works if the first address refuses" {
    all_work $REFUSING
}

@test "every command works if the first address is silent" {
    all_work $SILENT
}

@test "arbiter(8): after make install, the printed commands create a valid unit and its user" {
    local unit=/etc/systemd/system/holdfast-arbiter.service
    # Keep the changes to /etc inside the namespaces of the test.
    "${IN[@]}" sh -ec 'mkdir changes; mount -t tmpfs tmpfs changes; cd changes; mkdir upper scratch
        mount -t overlay -o lowerdir=/etc,upperdir=upper,workdir=scratch overlay /etc
        sed -i /^holdfast-arbiter:/d /etc/passwd /etc/shadow /etc/group /etc/gshadow'
    recipe arbiter.8 'useradd' >commands
    "${IN[@]}" env -i PATH=/usr/sbin:/usr/bin:/bin sh -e commands </dev/null
    "${IN[@]}" systemd-analyze verify --man=no $unit
    setting() { "${IN[@]}" sed -n "s/^$1=//p" $unit; }
    "${IN[@]}" setpriv --reuid="$(setting User)" --regid="$(setting Group)" --clear-groups \
        "$(setting ExecStart)" --version
}
