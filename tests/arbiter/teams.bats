#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the boundaries between two teams, and between the users of one machine. The users daemon
# and bin are the operators of the teams, and sys is the operator of the built-in classes.
load arbiter
load hosts
load crontabs

setup() {
    crontabs_setup web1 web2 pay1 pay2
    . "$HF_SRC/tests/lib/recipe.bash"
    recipe docs/cron.md 'reserves:' | sed 's/unix:carol, unix:dan/unix:bin/' >classes/pay.yaml
    team_class shop 'cert:web*' unix:daemon
    for class in default batch; do echo 'operators: [unix:sys]' >classes/$class.yaml; done
    operator policy apply
    it_is 1 03:00
    PAY='--class=pay --namespace=pay/prod' SHOP='--class=shop --namespace=shop/prod'
}
teardown() { arbiter_teardown; }

pauses() { as "$1" "${clock[@]}" lockctl freeze "$2" --until=1h --reason=test; }

@test "N01: the guide's class runs a line once, and a class for each host refuses a namespace" {
    OPTIONS=$PAY
    fires pay1 'hostname >>ran # job: settle'
    exits 75 '' fires pay2 'hostname >>ran # job: settle'
    exits 0 'with scope fleet: each time of cron' at pay1 lockctl class show pay

    sed -i /^scope/d classes/pay.yaml
    operator policy apply
    exits 78 'set "scope: fleet" in that class' fires pay2 'hostname >>ran # job: settle'
    has_crontab pay2 '0 3 * * * root true # job: settle'
    exits 1 'pay2: /etc/cron.d/app:3: lockrun refuses' operator jobs --check
    exits 1 'scope: fleet' at pay2 lockctl doctor
    runs_are pay1
}

@test "N02: each operator pauses and forgets the jobs of one team, and no host takes those of another" {
    OPTIONS=$PAY fires pay1 'true # job: settle'
    OPTIONS=$SHOP fires web1 'true # job: invoices'
    OPTIONS='--class=batch --namespace=ops' fires web1 'true # job: report'
    for options in "$PAY" '--class=shop --namespace=pay/prod' '--class=batch --namespace=pay/prod'; do
        OPTIONS=$options exits 77 '' fires web1 'touch ran # job: other'
    done
    exits 77 reserved at web1 lockrun --class=batch --key="$(at pay1 lockrun --class=pay printenv LOCK_KEY)" touch ran
    [ ! -e ran ]

    local -A job=([bin]=pay/prod/settle [daemon]=shop/prod/invoices [sys]=ops/report)
    for user in "${!job[@]}"; do
        for key in "${job[@]}"; do
            [ "$key" != "${job[$user]}" ] || continue
            exits 77 '' pauses $user "$key"
            exits 0 '"denied"' as $user curl -s --unix-socket "$socket" -X DELETE "http://arbiter/v1/expected/$key"
        done
    done
    for user in "${!job[@]}"; do
        pauses $user "${job[$user]}"
        exits 0 "forgot ${job[$user]}" as $user "${clock[@]}" lockctl forget "${job[$user]}"
    done
}

@test "N07: a user who stops the sync delays the users after it by seconds" {
    local sync
    admit_all_users
    operator policy apply
    echo 'app2:x:4243:4243::/:/bin/sh' >>web1/etc/passwd
    OPTIONS=--class=default write_crontab web1 '0 3 * * * app true # job: a' '0 3 * * * app2 true # job: b'
    kill -STOP "$arbiter_pid"
    at web1 lockctl cron sync --store="unix:$socket" >synced 2>&1 3>&- &
    sync=$!
    within 30 pgrep -u 4242,4243 -f "cron sync --store=unix:$socket" >pid
    kill -STOP "$(<pid)"
    kill -CONT "$arbiter_pid"
    within 40 gone $sync
    cat synced
    [ "$(grep -c 'are not listed: .* has not answered' synced) $(grep -c 'listed 1 job of app' synced)" = '1 1' ]
    gone "$(<pid)"
}

@test "N08: a user of a server cannot lock or touch a record without the group holdfast" {
    exits 1 '' at web1 lockrun --class=batch --key=ops/dump -- false
    exits 77 'usermod -aG holdfast' as nobody "${clock[@]}" lockrun --class=batch --key=ops/dump -- true
    for request in 'POST locks/ops/dump {}' 'POST not-started/ops/dump {}' 'DELETE expected/ops/dump' \
        'PUT expected/ops/dump {"every_ms":60000,"succeeded":true}' \
        'PUT crontabs {"host":"a","uid":65534,"parts":1,"zone":"0+0"}'; do
        set -- $request
        exits 0 '"denied"' as nobody curl -s --unix-socket "$socket" -X $1 "http://arbiter/v1/$2" ${3:+-d "$3"}
    done
    exits 1 'ops/dump' as nobody "${clock[@]}" lockctl jobs --check

    echo 'allow: [unix:nobody]' >>classes/default.yaml
    operator policy apply
    as nobody "${clock[@]}" lockrun --key=ops/other -- true
}

@test "N08: a host forgets only its own jobs, even after it has reported a run of another" {
    exits 1 '' at web1 lockrun --class=batch --key=ops/dump -- false
    OPTIONS=--class=default exits 1 '' fires web1 'false # job: clean'
    api web2 not-started/ops/dump -f -d '{"class":"batch"}'
    for host in web1 web2; do exits 77 'is no operator of this job' at $host lockctl forget ops/dump; done
    exits 77 '' at web2 lockctl forget 'clean on web1'
    exits 0 forgot at web1 lockctl forget clean
    exits 1 'ops/dump' operator jobs --check
}
