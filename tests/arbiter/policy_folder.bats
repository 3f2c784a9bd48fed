#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests lockctl policy apply with a folder, and its objections.
load arbiter
load hosts
load crontabs
load two_teams
load ../lib/recipe

setup() { two_teams_setup; }
teardown() { arbiter_teardown; }

version() { ask GET /metrics | sed -n 's/^holdfast_policy_version //p'; }
restart() {
    arbiter_stop
    arbiter_run --store="sqlite:$D/state/lock.db" --classes="$D/classes" \
        --listen="unix:$socket,https:127.0.0.1:$port" --address="localhost:$port"
}
webhooks() { printf '%s\n' "$@" | install -m 600 /dev/stdin webhooks.yaml; }

# is_refused TEXT: CI and the server report TEXT, and the policy stays.
is_refused() {
    local before
    before=$(version)
    exits 78 "$1" on ci lockctl policy apply policy --dry-run
    [[ $output == *'would be refused'* ]]
    exits 78 '"outcome":"would-refuse"' lockctl policy apply policy --dry-run --json
    exits 78 "$1" lockctl policy apply policy
    [ "$(version)" = "$before" ]
}

@test "a typo in allow is refused, unless it is forced" {
    sed -i 's/cert:pay/cert:pya/' policy/classes.d/pay.yaml
    is_refused 'pay/prod/bill: its line would stop on 1 of 1 hosts, such as pay1, because class pay allows only cert:pya*'
    [[ $output != *shop* ]]
    exits 0 'would have these changes' on ci lockctl policy apply policy --dry-run --force
    exits 0 'pay/prod/bill: its line would stop' lockctl policy apply policy --force
    exits 77 allow at pay1 lockctl run bill
}

@test "a deleted class with listed jobs is refused, and one without is not" {
    rm policy/classes.d/shop.yaml
    is_refused 'shop/prod/ship: its line would stop on 1 of 1 hosts, such as web1, because class shop is gone'
    rm web1/etc/cron.d/app
    syncs web1
    exits 0 'is in force' lockctl policy apply policy
}

@test "a reservation of another team's keys is refused, however it is written" {
    for pattern in 'pay/*' 'pay/prod/bill' 'p*'; do
        sed -i "s|^reserves:.*|reserves: [shop/*, $pattern]|" policy/classes.d/shop.yaml
        is_refused 'class shop: it would reserve keys of class pay'
    done
}

@test "a change that opens a team's jobs to other hosts is refused" {
    cp policy/classes.d/pay.yaml sound
    edited() { sed "$1" sound >policy/classes.d/pay.yaml; }
    edited /^allow/d
    is_refused 'class pay: without allow, every host could'
    edited 's/cert:pay\*/cert:*/'
    is_refused 'class pay: it would allow web1, a host of another team'
    for edit in /^reserves/d 's,\[pay/,[pya/,'; do
        edited "$edit"
        is_refused 'class pay: it would no longer reserve the keys of its lines, such as pay/prod/bill'
    done
}

@test "a class that takes the keys of listed lines, or loses its scope, is refused" {
    OPTIONS='--class=batch --namespace=ops/prod' has_crontab web1 '0 3 * * * root true # job: sweep'
    declared 'reserves: [ops/*]' >policy/classes.d/ops.yaml
    is_refused 'ops/prod/sweep: its line would stop on 1 of 1 hosts, such as web1, because class ops reserves its key'
    rm policy/classes.d/ops.yaml
    sed -i /^scope/d policy/classes.d/pay.yaml
    is_refused 'class pay lacks scope: fleet'
}

@test "the guide's commands pass a sound change in CI, and apply it with the webhooks" {
    sed -i 's/cert:pay\*/&, cert:books/' policy/classes.d/pay.yaml
    mkdir cron.d && cp pay1/etc/cron.d/app cron.d/pay
    recipe docs/cron.md 'HOLDFAST_CONFIG=ci.yaml' >ci.sh
    exits 0 'cert:books' env -u HOLDFAST_STORE sh -e ci.sh
    webhooks "$(recipe docs/cron.md 'everything_else:')"
    exits 0 'is in force' sh -ec "$(recipe docs/cron.md 'apply policy --webhooks')"
    [[ $output != *hooks/* ]]
    exits 0 'is the same as these files' lockctl policy apply policy
}

@test "a reader gets the report, but cannot apply, guess a webhook or read a server's file" {
    webhooks 'notify: {pay: "http://127.0.0.1:1/s3cret"}'
    lockctl policy apply --webhooks=webhooks.yaml
    exits 77 'change nothing' on ci lockctl policy apply policy
    exits 77 'change nothing' on ci lockctl policy apply policy --dry-run --webhooks=webhooks.yaml
    exits 77 readers on pay1 lockctl policy apply policy --dry-run
    rm policy/classes.d/pay.yaml
    exits 78 '(an address)' on ci lockctl policy apply policy --dry-run
    [[ $output != *s3cret* ]]
    echo 'oidc: {issuer: "https://sso.example.org", client: c, ca: /etc/passwd}' >>policy/settings.yaml
    exits 78 'not a path' on ci lockctl policy apply policy --dry-run
}

@test "a restart keeps the folder's policy and the webhooks, and the server's files cannot undo them" {
    webhooks 'notify: {pay: "http://127.0.0.1:1/s3cret"}'
    lockctl policy apply --webhooks=- <webhooks.yaml
    before=$(version)
    restart
    [ "$(version)" = "$before" ]
    exits 78 'from a folder' lockctl policy apply
    ask PUT /v1/notifier '{"test":true}' | grep s3cret
    arbiter export copy --store="sqlite:$D/state/lock.db"
    exits 0 'is the same as these files' lockctl policy apply copy
    [ -z "$(grep -r s3cret copy)" ]
}

@test "the webhook of a deleted class does not go to a later class of that name" {
    declared '{}' >policy/classes.d/old.yaml
    webhooks 'notify: {old: "http://127.0.0.1:1/s3cret"}'
    lockctl policy apply policy --webhooks=webhooks.yaml
    mv policy/classes.d/old.yaml .
    lockctl policy apply policy
    mv old.yaml policy/classes.d/
    lockctl policy apply policy
    [[ $(ask PUT /v1/notifier '{"test":true}') != *s3cret* ]]
}

@test "each mistake in the files is named, and changes nothing" {
    before=$(version)
    exits 78 'not the folder of a policy' lockctl policy apply policy/classes.d
    webhooks 'notify: {pya: "http://127.0.0.1:1/s3cret"}'
    exits 78 'notify names the class pya' lockctl policy apply --webhooks=webhooks.yaml
    chmod 644 webhooks.yaml
    exits 78 'all users can read' lockctl policy apply --webhooks=webhooks.yaml
    exits 78 'is empty' lockctl policy apply --webhooks=- </dev/null
    spoiled() { rm -rf bad && cp -r policy bad && cat >"bad/$1" && exits 78 "$2" lockctl policy apply bad; }
    spoiled settings.yaml 'settings.yaml:1:1: this file can set only' <<<'notify: http://127.0.0.1:1/s3cret'
    spoiled settings.yaml 'the policy has the setting readers' <<<'# nobody'
    spoiled settings.yml 'only settings.yaml is read' <<<'readers: []'
    spoiled classes.d/pay.yaml 'classes.d/pay.yaml:2:1:' <<<$'scope: fleet\nalow: [cert:pay1]'
    spoiled classes.d/x.yml 'end in .yaml' <<<'{}'
    spoiled classes.d/x.yaml 'classes.d/x.yaml:1:' < <(iconv -t utf-16 <<<'scope: fleet')
    spoiled classes.d/x.yaml 'classes.d/x.yaml:' <<<$'scope: fleet\n\fpay'
    spoiled classes.d/x.yaml '48 KB' < <(yes '# a comment' | head -n 100000)
    [ "$(version)" = "$before" ]
}

@test "files from Windows give the same policy" {
    for file in policy/settings.yaml policy/classes.d/*; do sed -i '1s/^/\xef\xbb\xbf/; s/$/\r/' "$file"; done
    touch policy/README.md policy/classes.d/.pay.yaml.swp
    exits 0 'is the same as these files' lockctl policy apply policy/
}
