#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Puts each tool of the README's table through the same experiments, and compares what happens
# with the tool's column. Each test defines $lock, the words that go before a command.
load ../arbiter/arbiter
load ../etcd/etcd

# How long to watch for a reaction, in seconds. The slowest is Consul's: a session can last
# twice its TTL of 15 s, and the lock then stays taken for another 15 s.
patience=75

setup() {
    arbiter_setup
    cd "$D"
}
teardown() { etcd_teardown; }

# table_says ROW TEXT: the row that begins with ROW has this text in the column $column.
table_says() {
    local cell
    cell=$(grep -F "| $1" "$HF_SRC/README.md" | cut -d '|' -f $((column + 2)))
    echo "$1: the README has \"$cell\", and the test has seen \"$2\""
    [ "$cell" = " $2 " ]
}

# begin_job NAME: start a wrapper, whose job will write its pid to the file NAME.
begin_job() {
    "${lock[@]}" sh -c "echo \$\$ >$1; while [ -e $1 ]; do sleep 1; done" 3>&- &
    wrapper=$!
    pids+=($!)
}

# repeat_a_line [OPTION]: the option is for the tool.
repeat_a_line() {
    local result='runs again'
    stay_in_period 60 20
    for host in web1 web2; do
        unshare --map-root-user --uts sh -c 'hostname "$0" && exec "$@"' $host \
            "${lock[@]}" "$@" sh -c 'echo >>runs' || [ $? = 75 ]
    done
    [ "$(wc -l <runs)" = 2 ] || result='is skipped'
    table_says 'A second host' "$result"
}

# A token is any variable that only jobs have, and whose number rises from job to job.
look_for_token() {
    local result=no name first second
    for job in 1 2; do "${lock[@]}" env | grep -E '^\w*LOCK\w*=[0-9]+$' | sort >$job.env; done
    while IFS== read -r name first second; do
        ((second <= first)) || result=yes
    done < <(join -t= 1.env 2.env)
    table_says 'The job gets' $result
}

kill_the_wrapper() {
    local result='two jobs run'
    begin_job first
    within 30 test -s first
    kill -9 $wrapper
    begin_job second
    if ! within $patience test -s second; then
        result='job keeps the lock'
    elif gone "$(<first)"; then
        result='job is killed'
    fi
    table_says 'The wrapper is killed' "$result"
}

# kill_the_server PID: the second job of kill_the_wrapper is the holder.
kill_the_server() {
    local result='job is stopped'
    kill -9 "$1"
    within $patience gone "$(<second)" || result='job runs on'
    table_says 'The server is lost' "$result"
}

@test "flock" {
    column=1 lock=(flock file)
    repeat_a_line
    look_for_token
    kill_the_wrapper
}

@test "etcdctl lock" {
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    etcd_cluster one 1
    column=2 lock=("$etcdctl" --endpoints="$etcd_urls" lock key --)
    repeat_a_line
    look_for_token
    kill_the_wrapper
    kill_the_server "${etcd_pid[one/0]}"
}

@test "consul lock" {
    consul=$("$HF_SRC/tests/peers/consul/build" --where)/consul ||
        skip 'there is no Consul; ./dev deps --peers gets it'
    export CONSUL_HTTP_ADDR=127.0.0.1:$(free_port)
    "$consul" agent -dev -bind=127.0.0.1 -hcl='disable_update_check = true' \
        -http-port="${CONSUL_HTTP_ADDR#*:}" -server-port="$(free_port)" \
        -serf-lan-port="$(free_port)" -{serf-wan,dns,grpc}-port=-1 >consul.log 3>&- &
    server=$!
    pids+=($!)
    column=3 lock=("$consul" lock -shell=false key)
    within 60 "${lock[@]}" true
    repeat_a_line
    look_for_token
    kill_the_wrapper
    kill_the_server $server
}

@test "lockrun" {
    arbiter_start
    column=4 lock=(lockrun --store="unix:$socket" --key=key --ttl=15s -w forever)
    repeat_a_line --class=batch
    look_for_token
    kill_the_wrapper
    kill_the_server "$arbiter_pid"
}
