# SPDX-License-Identifier: Apache-2.0
# Helpers for a cluster that posts to a webhook on web1. Load this file after hosts.bash.
load "$HF_SRC/tests/lib/period"

# Sets up the servers, enrolls the hosts, and follows "Be told of failures" in docs/cron.md.
set_up_chat() {
    local name zone
    # The daily summary at 09:00 would disturb the tests, so in the notifiers' zone it is noon.
    zone=$(at_noon; echo "$TZ")
    for name in "${!ip[@]}"; do
        printf '%s\n' '[Service]' "Environment=TZ=$zone" |
            on "$name" 'install -D -m 644 /dev/stdin /etc/systemd/system/holdfast-notify.service.d/zone.conf'
    done
    for name in s1 s2 s3; do on $name 'dpkg -i packages/*.deb'; done
    guide 'Set up'
    guide 'Back up the servers'
    for name in "${!ip[@]}"; do
        [[ $name == web* ]] || continue
        on "$name" 'dpkg -i packages/holdfast_*.deb'
        on s1 "lockctl join-token create --names=$name --uses=1 --ttl=1h" |
            on "$name" 'lockctl host enroll -'
    done
    on web1 'install /dev/stdin webhook' <"$HF_SRC/tests/lib/webhook"
    on web1 'systemd-run "$PWD/webhook" 0.0.0.0 8000 /mnt/backup'
    within 60 test -e "$D/backups/posted"
    becomes_healthy
    recipe docs/cron.md 'notify:' | sed "s,https://[^']*,http://web1:8000/s3cret," | on s1 'sh -e'
    told 1 'this is a test'
    told 60 'summary: all is well'
}

# told SECONDS REGEX: wait for a message with such a line.
told() {
    within "$1" grep -E -- "$2" "$D/backups/posted" || { cat "$D/backups/posted"; false; }
}
count_told() { grep -cE -- "$1" "$D/backups/posted" || :; }

# Prints the messages so far, and forgets them.
forget_messages() {
    cat "$D/backups/posted"
    : >"$D/backups/posted"
}

# install_lines HOST LINE...: give that host a crontab with these lines for the fleet.
install_lines() {
    printf '%s\n' SHELL=/usr/bin/lockrun \
        'LOCKRUN_OPTIONS=--class=batch --namespace=shop/prod --output-on-failure' \
        "${@:2}" | on "$1" 'crontab -'
}

poster() { on web1 'lockctl show local/holdfast:servers/notify --json' | grep -o '"s[123]"' | head -n 1 | tr -d '"'; }

# The link goes first, so that the server can release nothing.
kill_server() {
    hub ip link set "vb-$1" down
    on "$1" 'units=$(echo holdfast-{notify,arbiter,etcd}); systemctl kill -s KILL $units; systemctl stop $units'
}
revive_server() {
    hub ip link set "vb-$1" up
    on "$1" 'systemctl start --no-block holdfast-etcd holdfast-arbiter'
}
