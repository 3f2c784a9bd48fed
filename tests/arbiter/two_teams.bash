# SPDX-License-Identifier: Apache-2.0
# Two teams with one host and one listed line each, whose policy is the folder $D/policy. The
# certificate ci is a reader. Load this file after crontabs.bash.

PAY='--class=pay --namespace=pay/prod'
SHOP='--class=shop --namespace=shop/prod'

two_teams_setup() {
    crontabs_setup web1 pay1 ci
    arbiter export policy --store="sqlite:$D/state/lock.db"
    recipe docs/cron.md 'reserves:' >policy/classes.d/pay.yaml
    sed 's/cert:pay/cert:web/; s/pay/shop/g' policy/classes.d/pay.yaml >policy/classes.d/shop.yaml
    echo 'readers: [cert:ci]' >>policy/settings.yaml
    lockctl policy apply policy
    OPTIONS=$PAY has_crontab pay1 '0 3 1 1 * root ./bill # job: bill'
    OPTIONS=$SHOP has_crontab web1 '0 3 1 1 * root ./ship # job: ship'
}

# job_runs HOST NAME LINE: run that job by hand, with LINE as its script. The status is ignored.
job_runs() {
    printf '#!/bin/sh\n%s\n' "$3" | install /dev/stdin "$2"
    at "$1" lockctl run "$2" >"$2.out" 2>&1 || :
}
