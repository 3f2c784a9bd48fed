#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the names of crontab lines on a fleet, and the commands that take such a name.
load arbiter
load hosts
load crontabs

setup() {
    crontabs_setup web1 web2
    it_is 1 03:00
}
teardown() { arbiter_teardown; }

@test "M01: a line that is edited on one host stays one job, and stays frozen" {
    fires web1 'echo old >>ran # job: invoices'
    exits 75 '' fires web2 'cd . && printf new >>ran # job: invoices'
    [ -z "$output" ]
    operator freeze invoices --until=1h --reason=deploy
    it_is 1 03:05
    exits 87 '' fires web2 'echo newer >>ran # job: invoices'
    runs_are old
}

@test "M02: each namespace has its run, and a name that both have must be spelled out" {
    fires web1 'echo prod >>ran # job: invoices'
    OPTIONS="--class=$CLASS --namespace=shop/staging" fires web2 'echo staging >>ran # job: invoices'
    runs_are prod staging
    [ "$(operator jobs invoices | grep -c '^shop/')" = 2 ]
    for command in history show forget 'freeze --until=1h --reason=x'; do
        exits 64 'may mean shop/prod/invoices or shop/staging/invoices' operator $command invoices
    done
    OPTIONS=--class=$CLASS exits 78 'needs a --namespace' fires web1 'echo none >>ran'
}

@test "N03: a line without a name is refused, by mail and as a problem of its host" {
    has_crontab web1 '0 3 * * * root certbot renew'
    exits 64 'the line has no name; end it with "# job: NAME", or' fires web1 'touch ran'
    [ ! -e ran ]
    exits 1 'web1: /etc/cron.d/app:3: lockrun refuses this line' operator jobs --check
}

@test "N04: the steps of a rename run the line once" {
    fires web1 'echo old >>ran # job: invoices'
    operator freeze invoices --until=1h --reason=rename
    it_is 1 03:05
    exits 87 '' fires web1 'echo old >>ran # job: invoices'
    fires web2 'echo new >>ran # job: invoices-2'
    operator forget invoices
    operator thaw invoices
    runs_are old new
    [ "$(operator jobs | grep -o '^shop/\S*')" = shop/prod/invoices-2 ]
    exits 0 'nothing is frozen' operator ls --frozen
}

@test "a class for each host runs a named line on each" {
    OPTIONS='--class=default --once-per=day'
    for host in web1 web2; do fires $host 'hostname >>ran # job: clean'; done
    runs_are web1 web2
    [ "$(operator jobs clean | grep -c '^clean on web. ')" = 2 ]
    exits 64 'may mean clean on web1 or clean on web2' operator history clean
    exits 0 'local/cert:web2/' at web2 lockctl forget --dry-run clean
    exits 0 'local/cert:web1/' at web2 lockctl show 'clean on web1'
    [ "$(operator jobs 'clean on web1' | grep -c '^clean on ')" = 1 ]
    lockrun --key=clean -- true
    exits 64 'no job is known as clean on web3' operator forget 'clean on web3'
}

@test "N36: the table shows how many hosts list a job" {
    has_crontab web1 '0 3 * * * root true # job: one' '0 3 * * * root true # job: both'
    has_crontab web2 '0 3 * * * root true # job: both'
    operator jobs | grep -E '^shop/prod/one .* 0 3 \* \* \* +1$'
    operator jobs | grep -E '^shop/prod/both .* 0 3 \* \* \* +2$'
}

@test "two lines with the same inner lock, as convert advises, do not overlap on two hosts" {
    inner='lockrun -w 1h --key=index --'
    fires web1 "$inner sh -c 'echo update >>ran; sleep 2; echo end >>ran' # job: update" 3>&- &
    within 30 test -e ran
    fires web2 "$inner sh -c 'echo compact >>ran' # job: compact"
    wait $!
    runs_are update end compact
}

@test "M08: a name that matches no job is refused with the near ones, and a program finds its job" {
    fires web1 'seq 1 # job: invoices'
    exits 64 'did you mean shop/prod/invoices?' operator freeze invoces --until=1h --reason=x
    exits 0 'nothing is frozen' operator ls --frozen
    exits 1 'did you mean shop/prod/invoices?' operator jobs invoces
    exits 1 'did you mean shop/prod/invoices?' operator forget invoces
    exits 0 'did you mean shop/prod/invoices?' operator history invoces
    exits 0 'did you mean shop/prod/invoices?' operator freeze shop/prd/invoices --until=1h --reason=x
    exits 0 'froze shop/prod/invoices ' operator freeze seq --until=1h --reason=x
    exits 0 'lifted the freeze of shop/prod/invoices' operator thaw invoices
    [ "$(operator complete jobs inv) $(operator complete jobs shop/)" = "invoices shop/prod/invoices" ]
}

@test "jobs lists the problems, and then what runs next" {
    has_crontab web1 '0 23 * * * root true # job: a' '0 5 * * * root true # job: b' \
        '0 9 * * * root true # job: c' '0 22 * * * root false # job: d'
    fires web1 'true # job: b'
    exits 1 '' fires web1 'false # job: d'
    [ "$(operator jobs | grep -oP '^shop/prod/\K. ' | xargs)" = 'd b c a' ]
}

@test "M09: a terminal of 80 columns has the name, the state and the times" {
    has_crontab web1 '30 4 * * * root exit 2 # job: thaw-expired-holds'
    exits 2 '' fires web1 'exit 2 # job: thaw-expired-holds'
    at web1 script -qc 'stty cols 80; lockctl jobs' /dev/null </dev/null | tr -d '\r' | tee table
    grep -E '^shop/prod/thaw-expired-holds +failed .*[0-9]s .*Mon 04:30' table | grep -vE '.{81}'
    grep 'its line here is /etc/cron.d/app:3$' table
    at web2 lockctl jobs >elsewhere
    lacks elsewhere cron.d
}

@test "a user's line has the number that crontab -l shows" {
    write_crontab web1 '0 3 * * * false # job: fails'
    { printf '# %s\n' 'DO NOT EDIT THIS FILE - edit the master' '(installed)' '(version)'; cat web1/etc/cron.d/app; } |
        install -m 600 /dev/stdin web1/var/spool/cron/crontabs/root
    rm web1/etc/cron.d/app
    syncs web1
    exits 0 '"crontab":"crontab of root:3"' at web1 lockctl jobs --json
}

@test "forget takes a prefix, but not an empty word" {
    for name in a b; do exits 1 '' fires web1 "false # job: $name"; done
    OPTIONS="--class=$CLASS --namespace=shop/production" fires web1 'true # job: c'
    exits 64 empty operator forget ''
    exits 0 $'forgot shop/prod/a\nforgot shop/prod/b' operator forget shop/prod/
    operator jobs --check
    state_is c ok
}

@test "lockctl run gives the line its directory, variables and input, and takes no period" {
    mkdir home
    OPTIONS="$FLEET --once-per=day --jitter=1h" has_crontab web1 "HOME=$D/home" 'WHO="a  b"' \
        '0 4 * * * root echo "$WHO,$MINE,$LOCKRUN_BY_HAND,$LOCK_KEY" 5\% >out; cat >>out; exit 3 # job: mail%x%y\%' WHO=later
    exits 0 'would run /etc/cron.d/app:5' at web1 lockctl run -n mail
    [ ! -e home/out ]
    MINE=secret exits 3 '' at web1 lockctl run mail
    [ "$(<home/out)" = $'a  b,,,shop/prod/mail 5%\nx\ny%' ]
    OPTIONS="$FLEET --once-per=day" fires web2 'true # job: mail'
    exits 3 '' at web1 lockctl run shop/prod/mail
}

@test "N23: lockctl run reads /etc/environment as cron does, and shows a person the output" {
    printf '%s\n' 'export PROXY=p' 'QUOTED="a b"' '# OFF=1' 'OWN=old' PATH=/opt/app >web1/etc/environment
    OPTIONS="$FLEET --output-on-failure" has_crontab web1 'OWN="new "' '0 4 * * * root echo "$PROXY,$QUOTED,$OFF,$OWN,$PATH" # job: probe'
    [ -z "$(at web1 lockctl run probe 2>&1)" ]
    exits 0 'p,a b,,new,/usr/bin:/bin' at web1 script -qec 'lockctl run probe' /dev/null </dev/null
}

@test "the success of lockctl run satisfies --until-success, and its failure does not" {
    local line='test -e fixed # job: import'
    OPTIONS="$FLEET --once-per=day --until-success"
    has_crontab web1 "${clock[@]:1}" "0 * * * * root $line"
    exits 1 '' at web1 lockctl run import
    exits 1 '' fires web2 "$line"
    touch fixed
    at web1 lockctl run import
    it_is 1 04:00
    exits 75 '' fires web2 "$line"
}

@test "lockctl run refuses another user's line, an ambiguous name, a pause and an ignored file" {
    write_crontab web1 '0 4 * * * app touch ran # job: theirs' '0 4 * * * root touch ran # job: mine' \
        '0 4 * * * root touch ran # job: twice' '0 5 * * * root touch ran too # job: twice'
    exits 77 'sudo -u app lockctl run theirs' at web1 lockctl run theirs
    exits 64 'different commands' at web1 lockctl run twice
    exits 64 'did you mean mine?' at web1 lockctl run mina
    operator freeze shop/ --until=1h --reason=upgrade
    exits 87 upgrade at web1 lockctl run mine
    operator thaw shop/
    mv web1/etc/cron.d/app{,.off}
    exits 78 'cron ignores /etc/cron.d/app.off' at web1 lockctl run mine
    [ ! -e ran ]
}

@test "no directory and no user name keeps a line from running" {
    for name in $'a\nb\e\xff' "$(printf 'x%.0s' {1..250})"; do
        mkdir "$name"
        exits 0 ran at web1 env -C "$name" LOGNAME="$name" SHELL=lockrun LOCKRUN_OPTIONS=--class=default lockrun -c 'echo ran'
    done
}

@test "the guide's commands for the daily work run as printed" {
    . "$HF_SRC/tests/lib/recipe.bash"
    has_crontab web1 '*/5 * * * * root echo sent >>ran # job: invoices'
    at web1 sh -ec "$(recipe docs/cron.md 'lockctl run')"
    runs_are sent
    exits 0 'forgot shop/prod/invoices' "${clock[@]}" sh -ec "$(recipe docs/cron.md 'lockctl thaw')"
}
