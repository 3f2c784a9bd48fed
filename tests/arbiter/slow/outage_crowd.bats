#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Four hosts start 500 lines each during an outage of three minutes, in real time.
load ../arbiter
load ../hosts
load ../crontabs

hosts='web1 web2 web3 web4'
setup() { crontabs_setup $hosts; }
teardown() { arbiter_teardown; }

serve() {
    arbiter_run --store="sqlite:$D/state/lock.db" --classes="$D/classes" \
        --listen="unix:$socket,https:127.0.0.1:$port" --address="localhost:$port"
}
have_ended() { [ "$(cat ./*.ended | wc -l)" = 2000 ]; }

@test "2,000 delayed lines ask twice a minute at most, and are answered within two minutes" {
    local due=$(((EPOCHSECONDS + 80) / 60 * 60)) lines returned
    mapfile -t lines < <(seq -f "$(date -ud @$due +'%M %H') * * * root true # job: j%g" 500)
    for host in $hosts; do has_crontab $host "${lines[@]}"; done
    on web1 lockrun --key=t/n/long --ttl=10m -- sh -c 'until [ -e end ]; do sleep 1; done' 3>&- &
    local long=$!
    within 30 lockctl show t/n/long
    within 100 eval "((EPOCHSECONDS >= $due))"
    arbiter_stop
    for host in $hosts; do
        at $host env LOGNAME=root SHELL=lockrun LOCKRUN_OPTIONS="$FLEET" ./cron -c 'for n in $(seq 500); do
            { lockrun -c "true # job: j$n"; echo $? >>"$0.ended"; } & done; wait' $host >$host.mail 2>&1 3>&- &
    done

    # The first minute of each line is over when this begins to count.
    sleep 100
    python3 -c 'import socket, sys, time
server = socket.create_server(("127.0.0.1", int(sys.argv[1])), backlog=4096)
count, end = 0, time.monotonic() + 60
while time.monotonic() < end:
    server.accept()[0].close()
    count += 1
print(count)' "$port" >connections
    serve
    returned=$SECONDS
    on web2 lockrun --key=t/n/short --ttl=5s -- sh -c 'until [ -e end ]; do sleep 1; done' 3>&- &
    local short=$!
    within 600 have_ended
    local took=$((SECONDS - returned))
    echo "# $(<connections) connections in a minute; all were answered after $took s" >&3
    touch end
    wait $long
    wait $short
    ((took <= 120 && $(<connections) <= 2 * 2000))
    [ "$(sort ./*.ended | uniq -c | xargs)" = '500 0 1500 75' ]
    [ -z "$(cat ./*.mail)" ]
}
