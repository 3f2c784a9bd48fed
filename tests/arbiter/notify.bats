#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests lockctl notify with one arbiter and a local webhook. The notifier's clock runs five times
# as fast as the real one. tests/unit/test_lockctl_notify.c tests what is posted when.
load arbiter
load force
load notifier
load ../lib/recipe
load ../monitoring/checks

LOCK=local/holdfast:servers/notify

setup() {
    arbiter_setup
    chmod 755 "$D"
    cd "$D"
    port=$(free_port)
    "$HF_SRC/tests/lib/webhook" 127.0.0.1 "$port" "$D" 3>&- &
    pids+=("$!")
    echo "notify: http://127.0.0.1:$port/s3cret" | install -m 640 /dev/stdin arbiter.yaml
    echo "store: unix:$socket" >holdfast.yaml
    export HOLDFAST_CONFIG=$D/holdfast.yaml
    arbiter_start --config="$D/arbiter.yaml"
    within 60 test -e posted
}
teardown() {
    tail -n 60 posted notify.log || :
    arbiter_teardown
}

is_elected() { lockctl ls "$LOCK" | grep "$LOCK"; }
set_class() { declared "$2" >"classes/$1.yaml" && lockctl policy apply; }

@test "the guide's steps for the chat work after the numbered steps of arbiter(8)" {
    sed -n '/^.Ss Five hosts/,/^.El/s/^.Dl store:/store:/p' "$HF_SRC/man/arbiter.8" |
        sed "s,/run/holdfast-arbiter,$D," >holdfast.yaml
    install -m 644 /dev/null arbiter.yaml
    recipe docs/cron.md 'notify --test' |
        sed "s,https://[^']*,http://127.0.0.1:$port/new," >steps
    sh -e steps
    told 'this is a test'
}

@test "a failure is told with its host, cause and output, and then its end" {
    set_class default 'keep_output: true'
    run lockrun --key t/n/k --output-on-failure -c 'echo "@channel"; echo OVER job; exit 3'
    notifier_start
    told "^PROBLEM job t/n/k: its last run failed \(exit 3\) on $HOSTNAME"
    told '^\| OVER job$'
    lacks posted '@|^OVER'
    exits 0 'exit 3' $(sed -n 's/^Next: `\(.*\)`/\1/p' posted)
    lockrun --key t/n/k -- true
    told '^OVER job t/n/k'
    [ "$(grep -c PROBLEM posted)" = 1 ]
}

@test "a failed and a lost run are told although the next has succeeded" {
    run lockrun --key t/n/failed -- false
    answers 201 POST /v1/locks/t/n/lost "{\"started_ms\":${EPOCHSECONDS}000,\"host\":\"web7\"}"
    answers 204 DELETE "/v1/sessions/$(jq -r .session body)"
    for key in failed failed lost fine; do lockrun --key t/n/$key -- true; done
    notifier_start
    told '^WAS A PROBLEM job t/n/failed: .*exit 1'
    told '^WAS A PROBLEM job t/n/lost: .*died.* on web7'
    lacks posted t/n/fine
}

@test "a forced run is told with the people and their reason, and a later loss is not" {
    webhook=$(cat arbiter.yaml)
    force_setup
    echo "$webhook" >>arbiter.yaml
    lockctl policy apply
    touch may-stop
    for class in advisory fenced; do
        for key in t/n/$class t/n/$class-again; do
            rm -f termed
            stuck $class --ttl=10s
            alice_asks
            approves games
            within 30 gone "$job"
        done
        answers 201 POST /v1/locks/$key \
            "{\"started_ms\":$(date +%s%3N),\"host\":\"$HOSTNAME\",\"pid\":$job}"
        answers 204 DELETE "/v1/sessions/$(jq -r .session body)"
    done
    notifier_start
    for class in advisory fenced; do
        told "^PROBLEM job t/n/$class: .* on $HOSTNAME; alice and bob .* lock: hangs on NFS"
        told "^PROBLEM job t/n/$class-again: .*died[^;]*$"
    done
}

@test "the chat omits the hash of a command line, which would confirm a guessed password" {
    run lockrun --class=batch -- false -pswordfish
    [[ $(lockctl jobs --json) == */false/line-* ]]
    notifier_start
    told '^PROBLEM job .*false: its last run failed'
    lacks posted 'line-'
    exits 0 'exit 1' $(sed -n 's/^Next: `\(.*\)`/\1/p' posted)
}

@test "lines that are not watched are no problem, but the summary counts them" {
    answers 204 PUT /v1/crontabs '{"host":"web7","uid":0,"parts":1,"zone":"0+0","unwatched":2}'
    notifier_start
    told '^NOTE crontab of web7: 2 lines are not watched'
    lacks posted PROBLEM
}

@test "a hidden key is named, but its output is not posted" {
    set_class pay "{keep_output: true, reserves: [pay/*], allow: [unix:$UID]}"
    run lockrun --class pay --key pay/n/bonus --output-on-failure -c 'echo salary; exit 3'
    notifier_start
    told '^PROBLEM job pay/n/bonus: .*exit 3'
    lacks posted salary
}

@test "300 failures survive a webhook that fails in each way, which fails a check" {
    command -v promtool >/dev/null || skip 'no promtool'
    curl -sf --unix-socket "$socket" -d '{"status":127}' 'http://a/v1/not-started/t/n/[1-300]'
    echo hang >mode
    notifier_start
    for mode in hang 307 429 500; do
        echo $mode >mode
        within 60 grep -s $mode refused
    done
    reported warning notify 'not delivered: .* status 500'
    for page in health metrics v1/trail v1/locks; do ask GET /$page; done >seen
    cat log notify.log doctor "/proc/$notifier/"{cmdline,environ} >>seen
    lacks seen "s3cret|127.0.0.1:$port"
    [ ! -s posted ]
    rm mode
    told ': 300 new$'
    told "^And $((300 - $(grep -c ^PROBLEM posted))) more"
    (($(grep -c ^PROBLEM posted) > 30))
    within 60 eval 'ask GET /health | grep "no message has failed"'
}

has_logged() { ask GET "/v1/notify-log/$LOCK" | grep -F -- "$1"; }

@test "N32: one of two notifiers posts; the other takes over, repeats nothing, and tells the ends" {
    set_class default '{ttl: {default: 10s, max: 10s}}'
    notifier_start
    first=$notifier
    told 'all is well'
    notifier_start
    for key in open mended brief; do run lockrun --key t/n/$key -- false; done
    lockrun --key t/n/brief -- true
    for key in open mended brief; do within 60 has_logged t/n/$key; done
    echo 429 >mode
    run lockrun --key t/n/untold -- false
    within 60 grep -s 429 refused
    kill -9 "$first"
    rm mode
    : >posted
    lockrun --key t/n/mended -- true
    told '^OVER job t/n/mended'
    [ "$(grep -oE '^[A-Z][A-Z ]+job [^:]*|summary' posted | paste -sd,)" = 'PROBLEM job t/n/untold,OVER job t/n/mended' ]
}

@test "N31: after the whole machine was off, a single arbiter says from when to when" {
    # The second notifier must wait until the lease of the first has expired.
    set_class default '{ttl: {default: 10s, max: 10s}}'
    notifier_start
    told 'all is well'
    within 60 has_logged notify_log
    kill -9 "$notifier"
    arbiter_stop KILL || :
    : >posted
    # libc takes the place of jemalloc, with which libfaketime cannot start.
    arbiter() {
        LD_PRELOAD="$("$HF_SRC/tests/lib/with-clock" +0 printenv LD_PRELOAD) libc.so.6" FAKETIME=+20m \
            FAKETIME_DONT_FAKE_MONOTONIC=1 exec env arbiter "$@"
    }
    arbiter_start --config="$D/arbiter.yaml"
    notifier_start
    told '^Jobs start again'
    told '^WAS A PROBLEM outage: no server was seen to work for about 20m.*, from 20.*Z to 20.*Z'
    lacks posted 'all is well'
}

@test "N32: in the summary a pause is one line, and an expired waiver is named" {
    set_class pay '{purpose: correctness, enforcement: advisory, quorum_loss: closed,
        waiver: {owner: carol, expires: 2020-01-01, why: no fence yet}}'
    for n in 1 2 3; do lockrun --key t/n/$n -- true; done
    lockctl freeze t/n/ --until 1h --reason deploy
    notifier_start
    told 'summary: 1 paused, 1 to note$'
    told '^PAUSED t/n/: for another .* \(deploy\)$'
    told '^NOTE class pay: the waiver of carol has expired on 2020-01-01'
}

@test "a notifier that cannot deliver leaves the lock to another, also if the class has slots" {
    set_class default 'slots: 2'
    echo 'notify_command: exit 1' | cat holdfast.yaml - >broken.yaml
    HOLDFAST_CONFIG=$D/broken.yaml notifier_start
    within 60 is_elected
    notifier_start
    run lockrun --class=batch --key t/n/k -- false
    told 'PROBLEM job t/n/k'
}

@test "the check warns without a break while the message passes from one notifier to the next" {
    command -v promtool >/dev/null || skip 'no promtool'
    echo 'notify_command: exit 1' | cat holdfast.yaml - >broken.yaml
    HOLDFAST_CONFIG=$D/broken.yaml notifier_start
    within 60 is_elected
    run lockrun --key t/n/k -- false
    reported warning notify 'not delivered'
    # This successor has not tried yet.
    within 60 answers 201 POST "/v1/locks/$LOCK" '{"ttl_ms":60000}'
    sleep 5
    ask GET /health | grep 'not delivered'
    within 60 eval 'ask GET /health | grep "no message has failed"'
}

@test "the first attempt that reaches the webhook again posts nothing, since its text may be outdated" {
    kill "${pids[0]}"
    notifier_start
    within 60 grep 'cannot post' notify.log
    "$HF_SRC/tests/lib/webhook" 127.0.0.1 "$port" "$D" 3>&- &
    pids+=("$!")
    told summary
    within 60 grep delivered notify.log
    [ "$(grep -oE 'reached again|delivered' notify.log | xargs)" = 'reached again delivered' ]
    [ "$(grep -c Holdfast posted)" = 1 ]
}

@test "a host name cannot hide a mention, nor a key become an option" {
    curl -sf --unix-socket "$socket" -d '{"status":127,"host":"&#64;here &commat;all"}' \
        http://a/v1/not-started/--store=unix:/tmp/x
    notifier_start
    told '#64;here'
    lacks posted '&|Next: .*--store'
}

@test "the death of the arbiter is told, and its return" {
    notifier_start
    within 60 is_elected
    arbiter_stop
    told "^$HOSTNAME can start no job\. "
    told '^PROBLEM arbiter on '
    arbiter_start --config="$D/arbiter.yaml"
    told '^OVER arbiter on '
}

@test "a check that is switched off is over, although another still warns" {
    echo 'arbiters: [localhost:2]' >>arbiter.yaml
    echo "audit: $D/copy.db" >>arbiter.yaml
    arbiter_stop
    arbiter_start --config="$D/arbiter.yaml" --address=s1:7420
    notifier_start
    within 120 grep '^PROBLEM check audit on s1' posted
    sed -i 's/^audit: .*/audit: off/' arbiter.yaml
    lockctl policy apply
    told '^OVER check audit on s1'
}

@test "a notifier that starts while its arbiter is down tells that" {
    notifier_start
    within 60 is_elected
    kill "$notifier"
    arbiter_stop
    [ "$(stat -c %a webhook)" = 600 ]
    notifier_start
    told '^PROBLEM arbiter on .*: it does not answer'
}

@test "thousands of open failures hide no new one" {
    curl -sfZ --no-progress-meter --unix-socket "$socket" -d '{"status":127}' \
        'http://a/v1/not-started/a/n/[1-5500]'
    notifier_start
    told ': 5500 new$'
    run lockrun --key prod/db/backup -- false
    told '^PROBLEM job prod/db/backup'
}

@test "a refused line hides no later one, of its user or of another" {
    has_problems() {
        answers 204 PUT /v1/crontabs "{\"host\":\"web7\",\"uid\":$1,\"parts\":1,\"zone\":\"0+0\",
            \"problem\":\"line 3\",\"more_problems\":$(($2 - 1))}"
    }
    notifier_start
    has_problems 0 1
    told '^PROBLEM crontab of web7: line 3'
    has_problems 0 2
    told '^PROBLEM crontab of web7: 2 problems, such as line 3'
    has_problems 1000 1
    told '^PROBLEM crontab of web7: 3 problems'
}

@test "two machines of one name each have their refused line told" {
    notifier_start
    for machine in 1 2; do
        answers 204 PUT /v1/crontabs "{\"host\":\"web7\",\"machine\":\"m$machine\",\"uid\":0,
            \"parts\":1,\"zone\":\"0+0\",\"problem\":\"line $machine\"}"
    done
    told '^PROBLEM crontab of web7: line 1'
    told '^PROBLEM crontab of web7: line 2'
    [ "$(grep -c '^PROBLEM crontab of web7' posted)" = 2 ]
}

@test "other users get neither the address nor the lock" {
    [ "$UID" = 0 ] || skip 'not root'
    set_class default 'allow: [unix:*]'
    cp "$(type -P lockctl)" "$(type -P lockrun)" .
    exits 77 'only root' as nobody ./lockctl notify
    exits 77 'this key belongs' as nobody ./lockrun --key "$LOCK" -- true
}

@test "no class or freeze keeps the notifier from its lock, which blocks no change of a class" {
    set_class default 'allow: [cert:web1]'
    set_class all 'reserves: [local/*]'
    lockctl freeze local/ --until 1h --reason test
    notifier_start
    within 60 is_elected
    set_class default 'slots: 2'
    echo 'notify: off' >arbiter.yaml
    lockctl policy apply
    within 20 eval '! is_elected'
}

@test "the setting is checked and never shown, and without it the policy has no new member" {
    exits 0 delivered lockctl notify --test
    told 'this is a test'
    echo 'notify: chat.example.org/s3cret' >arbiter.yaml
    exits 78 'arbiter.yaml:1:9: notify takes' lockctl policy apply
    [[ $output != *s3cret* ]]
    echo 'notify: http://127.0.0.1:1/s3cret' >arbiter.yaml
    exits 0 '(a new address)' lockctl policy apply
    exits 69 'cannot post to the webhook' lockctl notify --test
    grep -q webhook lock.db.policy
    echo 'notify: off' >arbiter.yaml
    lockctl policy apply
    lacks lock.db.policy 'webhook|notify'
    exits 78 'names no webhook' lockctl notify --test
    exits 64 'needs an arbiter' lockctl notify --store="$D/local.db"
}

@test "a refusal is reported in the words of the webhook, without its address" {
    seq 20000 >answer
    exits 0 delivered lockctl notify --test
    echo 410 >mode
    echo channel_is_archived >answer
    exits 69 'status 410: channel_is_archived' lockctl notify --test
    echo '{"message":"Failed to handle the payload for incoming webhook s3cret."}' >answer
    exits 69 'for incoming webhook ******."}' lockctl notify --test
    [[ $output != *s3cret* ]]
}

@test "a command delivers the message, here through Apprise" {
    command -v apprise >/dev/null || skip 'no apprise'
    recipe holdfast-cron.7 'notify_command' | sed "s,/etc/holdfast,$D," >>holdfast.yaml
    echo "mmost://127.0.0.1:$port/token" >apprise.conf
    lockctl notify --test
    told 'this is a test'
    echo 500 >mode
    exits 69 'notify_command failed with the status 1' lockctl notify --test
}
