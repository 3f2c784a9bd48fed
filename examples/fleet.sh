#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Shows how several machines share locks: an arbiter and three "hosts" on this machine.
# Each host has its own name and its own certificate, and can lose its power. `./dev
# demo` runs this; the tools must be in PATH.
set -eu -o pipefail

work=$(mktemp -d "${TMPDIR:-/tmp}/holdfast-fleet.XXXXXX")
finish() {
    exec 2>/dev/null
    # unshare ignores SIGTERM.
    for pid in $(jobs -pr); do kill -9 "$pid" || :; done
    wait || :
    rm -rf "$work"
}
trap finish EXIT
unset HOLDFAST_STORE HOLDFAST_CONFIG
cd "$work"

say() { printf '\n%s\n' "$*"; }
show() { sed 's/^/  /'; }

# on HOST COMMAND...: run a command as if on HOST, with that host's settings. If unshare is
# permitted, the command also gets the host's name and its own PID namespace, so that killing
# the first process ends all the others.
if unshare --uts --pid --fork --kill-child true 2>/dev/null; then
    apart=(unshare --uts --pid --fork --kill-child)
elif unshare --user --map-root-user --uts --pid --fork --kill-child true 2>/dev/null; then
    apart=(unshare --user --map-root-user --uts --pid --fork --kill-child)
else
    apart=()
fi
on() {
    local host=$1
    shift
    export DEMO_HOST=$host
    if [ ${#apart[@]} != 0 ]; then
        HOLDFAST_CONFIG=$work/$host.yaml exec "${apart[@]}" \
            sh -c 'hostname "$0" && exec "$@"' "$host" "$@"
    else
        HOLDFAST_CONFIG=$work/$host.yaml exec setsid "$@"
    fi
}
# loses_power PID: kill the host that `on` started as PID, so that it cannot release its
# lock. Without namespaces this kills only lockrun, whose guardian then ends the job.
loses_power() {
    if [ ${#apart[@]} != 0 ]; then kill -9 "$1"; else kill -9 -- "-$1"; fi
    wait "$1" 2>/dev/null || :
}

say 'An arbiter, the lock server, starts here. Three simulated hosts are enrolled.'
port=$((22000 + $$ % 2000))
settings=(--store="sqlite:$work/lock.db" --address="localhost:$port"
    --listen="unix:$work/socket,https:127.0.0.1:$port")
hosts=(alpha beta gamma)
mkdir classes
echo 'keep_output: true' >classes/batch.yaml
arbiter "${settings[@]}" --classes=classes 2>log &
for ((i = 0; i < 100; i++)); do
    ! grep -q ready log || break
    sleep 0.1
done
grep -q ready log || { cat log; exit 1; }
for host in "${hosts[@]}"; do arbiter enroll "$host" "${settings[@]}" >/dev/null; done

say 'All three have this crontab:'
options='--class=batch --namespace=shop/prod'
line='./send-invoices >>invoices.log # job: invoices'
show <<END
SHELL=/usr/bin/lockrun
LOCKRUN_OPTIONS=$options
*/5 * * * * $line
END
printf '#!/bin/sh\necho "invoices sent by $DEMO_HOST"\n' >send-invoices
chmod +x send-invoices
# start_line HOST: do what cron does with that crontab. The status 75 means "skipped".
start_line() {
    (on "$1" env SHELL=lockrun LOCKRUN_OPTIONS="$options" lockrun -c "$line") || [ $? = 75 ]
}

say 'alpha and beta start the line at once, and gamma when they have finished.'
# Like cron, begin early enough for all hosts to start in the same minute.
while ((EPOCHSECONDS % 60 >= 50)); do sleep 0.5; done
start_line alpha &
start_line beta
wait $!
start_line gamma
echo '  $ cat invoices.log'
show <invoices.log
[ "$(wc -l <invoices.log)" = 1 ] || { echo 'the line has not run exactly once'; exit 1; }

say 'The job "export" fails, and "backup" misses its time.'
echo '  A schedule allows ten minutes for that, so the demo uses --expect-every=1s.'
printf '#!/bin/sh\necho "gzip: No space left on device"\nexit 1\n' >export-orders
chmod +x export-orders
options+=' --output-on-failure'
line='./export-orders # job: export' start_line beta >mail 2>&1 || :
line='true # job: backup' options="$options --expect-every=1s" start_line gamma
# A file takes the place of the chat.
printf 'store: unix:%s\nnotify_command: cat >message && mv message chat\n' "$work/socket" >server.yaml
HOLDFAST_CONFIG=$work/server.yaml lockctl notify 2>>log &
notifier=$!
say 'The server collects problems for ten seconds, and then posts this to your chat:'
for ((i = 0; i < 600; i++)); do
    [ ! -e chat ] || break
    sleep 0.1
done
show <chat
kill "$notifier"
wait "$notifier" || :

say 'A service that must run exactly once waits on two hosts.'
printf '#!/bin/sh\necho "the service runs on $DEMO_HOST"\nexec sleep 60\n' >service.sh
chmod +x service.sh
line='lockrun --require-arbiter -w forever --ttl=5s --key=services/mail -- ./service.sh'
echo "  alpha \$ $line"
(on alpha $line) >service.alpha 2>&1 &
alpha=$!
for ((i = 0; i < 100; i++)); do
    [ ! -s service.alpha ] || break
    sleep 0.1
done
show <service.alpha
echo "  beta  \$ $line"
(on beta $line) >service.beta 2>&1 &
beta=$!
sleep 1

say 'alpha loses its power. Nobody can release the lock, so its lease has to run out (5 s).'
from=$SECONDS
loses_power "$alpha"
for ((i = 0; i < 300; i++)); do
    ! grep -q runs service.beta || break
    sleep 0.1
done
grep runs service.beta | show
echo "  after $((SECONDS - from)) s"
echo '  $ lockctl ls services/'
(on beta lockctl ls services/) | cut -c 1-48 | show
loses_power "$beta"
