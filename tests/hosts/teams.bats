#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests two teams on whole machines. Their policy is in git, and the Ansible role applies it.
load hosts
load ansible

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [s4]=192.0.2.4
    [web1]=192.0.2.11 [pay1]=192.0.2.12)

commit() { git -C "$D/repo" add -A && git -C "$D/repo" -c user.name=t -c user.email=t@example.org commit -qm "$1"; }

# deploys 'SERVER...' [OPTION...]: run the role with a fresh clone of the repository.
deploys() {
    rm -rf "$D/clone" && git clone -q "$D/repo" "$D/clone"
    # shellcheck disable=SC2086 # $1 is a list
    printf '%s\n' '[holdfast_servers]' $1 '[holdfast_hosts]' web1 pay1 >"$D/inventory"
    inventory=$D/inventory playbook -e "holdfast_policy_folder=$D/clone/policy" "${@:2}"
}

posted() { cat "$D/backups/$1/posted"; }
gets() { within 180 grep -E -- "$2" "$D/backups/$1/posted" || { posted "$1" && false; }; }
has_none() { [ "$(posted "$1" | grep -cE -- "$2")" = 0 ]; }

# has_line HOST TEAM JOB: the job fails with a word of its own while the file TEAM.fails exists.
has_line() {
    printf '%s\n' SHELL=/usr/bin/lockrun "LOCKRUN_OPTIONS=--class=$2 --namespace=$2/prod" \
        "* * * * * root if [ -e /mnt/backup/$2.fails ]; then echo secret-of-$2; exit 3; fi # job: $3" |
        on "$1" 'cat >lines; lockctl cron check lines; install -m 644 lines /etc/cron.d/team; lockctl cron sync'
}

@test "the role sets up the fleet, and applies the policy and the webhooks" {
    local name port=8000
    for name in s1 s2 s3 s4; do on $name 'dpkg -i packages/*.deb'; done
    for name in web1 pay1; do on $name 'dpkg -i packages/holdfast_*.deb'; done
    on web1 'install /dev/stdin webhook' <"$HF_SRC/tests/lib/webhook"
    echo holdfast_webhooks: >"$D/vault.yaml"
    for name in pay shop everything_else; do
        mkdir "$D/backups/$name"
        on web1 "systemd-run \$PWD/webhook 0.0.0.0 $((++port)) /mnt/backup/$name"
        echo "  $name: http://web1:$port/s3cret" >>"$D/vault.yaml"
    done
    git init -q "$D/repo"
    mkdir -p "$D/repo/policy/classes.d"
    cd "$D/repo/policy"
    recipe docs/cron.md 'reserves:' >classes.d/pay.yaml
    sed 's/cert:pay/cert:web/; s/pay/shop/g' classes.d/pay.yaml >classes.d/shop.yaml
    echo 'readers: [cert:ci]' >settings.yaml
    commit 'Add two teams'
    deploys 's1 s2 s3' -v -e "@$D/vault.yaml"
    [ "$(grep -c s3cret "$D/played")" = 0 ]
    within 30 on s3 'lockctl notify --test'
}

@test "each channel gets only its own failure, with its output" {
    touch "$D"/backups/{pay,shop}.fails
    has_line pay1 pay bill
    has_line web1 shop ship
    gets pay '^\| secret-of-pay$'
    gets shop '^\| secret-of-shop$'
}

@test "a typo in git stops the role, also in check mode, and the jobs go on" {
    sed -i s/cert:pay/cert:pya/ "$D/repo/policy/classes.d/pay.yaml"
    commit 'Make a typo'
    for mode in --check --diff; do
        run deploys 's1 s2 s3' $mode --limit=s1
        [[ $status != 0 && $output == *'pay/prod/bill: its line would stop'* ]]
    done
    on pay1 'lockctl class show pay' | grep -F 'cert:pay*'
    sed -i 's/cert:pya\*/cert:pay*, cert:books/' "$D/repo/policy/classes.d/pay.yaml"
    commit 'Mend the typo, and add a host'
}

@test "the server that applied the policy is replaced, and no file needs an edit" {
    power_off s1
    deploys 's4 s2 s3' -e '{holdfast_removed_servers: [s1]}'
    within 30 on pay1 'lockctl class show pay | grep cert:books'
    deploys 's4 s2 s3' --limit=holdfast_servers
    [ "$(grep -c 'changed=0 .*failed=0' "$D/played")" = 3 ]
}

@test "each channel gets the end of its failure, and nothing of the other team" {
    rm "$D"/backups/{pay,shop}.fails
    gets pay '^OVER job pay/prod/bill'
    gets shop '^OVER job shop/prod/ship'
    has_none pay 'shop|ship'
    has_none shop 'pay|bill'
    has_none everything_else 'secret-of|job (pay|shop)/'
}
