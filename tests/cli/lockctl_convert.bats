#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl cron convert`. tests/hosts/cron.bats runs its result under a real cron.
load slots_and_periods

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

# Converts standard input to the files "new" and "warnings". A second conversion must change nothing.
convert() {
    lockctl cron convert shop/prod 2>warnings | sed 's,^SHELL=/.*/lockrun$,SHELL=/usr/bin/lockrun,' >new
    cat new warnings
    lockctl cron convert shop/prod <new 2>/dev/null | diff new -
}
names_are() { [ "$(grep -oP '.*# job: \K[^%]*' new | xargs)" = "$*" ]; }

@test "the guide's command gives the guide's crontab" {
    recipe docs/cron.md 'send-invoices' | sed 's/job: invoices/job: send-invoices/' >expected
    grep -v '^[A-Z]' expected | sed 's/ # job.*//' >old
    recipe docs/cron.md 'cron convert' | sed s,/etc/cron.d/shop,old, | in_cron
    diff <(grep -v ^SHELL= expected) <(grep -v ^SHELL= shop.new)
}

@test "each line keeps its shell, its place, its comment and its name" {
    convert <<'END'
SHELL=/bin/bash
#Ansible: first
0 3 * * * first # nightly
@reboot start
0 3 * * * lockrun --key=x -- own
0 4 * * * mail -s "# job: no" root%Dear reader,%100\% done
SHELL = "/bin/zsh"
0 5 * * * other # job: first
END
    diff new - <<'END'
LOCKRUN_SHELL=/bin/bash
SHELL=/usr/bin/lockrun
LOCKRUN_OPTIONS=--class=batch --namespace=shop/prod
#Ansible: first
0 3 * * * first # nightly # job: first-2
SHELL=/bin/bash
@reboot start
0 3 * * * lockrun --key=x -- own
SHELL=/usr/bin/lockrun
0 4 * * * mail -s "# job: no" root # job: mail%Dear reader,%100\% done
LOCKRUN_SHELL = "/bin/zsh"
0 5 * * * other # job: first
END
}

@test "the crontab of version 0.10.0 gets a namespace and names" {
    printf '%s\n' '0 7 * * * root check' SHELL=/usr/bin/lockrun 'LOCKRUN_OPTIONS="--class=batch --skip"' '0 3 * * * root backup' \
        LOCKRUN_OPTIONS=--key=db '0 4 * * * root vacuum' | head -c -1 | convert
    grep -Fx 'LOCKRUN_OPTIONS="--class=batch --skip --namespace=shop/prod"' new
    names_are backup
    [ "$(wc -l <new)" = 6 ]
}

@test "M09: names tell similar lines apart, and equal commands are one job" {
    convert <<'END'
0 1 * * * cd /srv/shop && php artisan orders:expire >/dev/null 2>&1
0 1 * * * /bin/bash -l -c 'cd /srv && RAILS_ENV=production bundle exec rake mail:digest --silent'
0 1 * * * php /srv/shop/cron.php
0 1 * * * php /srv/wiki/cron.php
0 1 * * * nice -n 19 ./report.sh --daily
0 2 * * 0 nice -n 19 ./report.sh --weekly
0 9 * * * nice -n 19 ./report.sh --daily
DATABASE=other
0 1 * * * nice -n 19 ./report.sh --daily
15 3 * * * task -a one
*/5 * * * * task -a two
0 1 * * * /usr/bin/nice -n 19 /usr/bin/ionice -c2 -n7 /usr/bin/backintime
END
    names_are orders-expire mail-digest cron-shop cron-wiki report-daily report-weekly report-daily report-daily-2 \
        task-at-0315 task-every-5m backintime
}

@test "no name has an assignment, the value of an option or the secret of an address" {
    sed 's/^/0 1 * * * /; p; s/hush/hushed/g' <<'END' | convert
mysqldump -uroot -phush --password=hush --password hush -p hush shop
PGPASSWORD=hush psql shop
PASS=a/hush.sh psql
PASS+=a/hush psql
export PASS=hush; env PASS="a hush" php crawl.php key=hush Hush12 me:HushHush
curl -u me:hush https://me:hush@shop.example/cron/hush6 'https://shop.example/?hush'
echo hush | psql
backup-db shop hush
wget -q -O- https://shop.example/hush
bash -c 'PASS=hush psql'
PASS=$(echo hush | cat) psql
END
    [ "$(grep -o '# job: .*' new | grep -vi hush | sort -u | wc -l)" = 22 ]
}

@test "M10: hidden exit statuses and lines that cannot be named get a warning" {
    convert <<END
0 1 * * * job || echo failed
0 1 * * * dump | gzip >db.gz
0 1 * * * test -e /primary && job
0 1 * * * job "\$(date +%F)"
0 1 * * * job # job: two words
0 1 * * * job $(printf '%0990d' 0)
0 1 * * * cd /srv; echo begin; job || { echo failed; exit 1; }
0 1 * * * nohup daemon &
0 1 * * * worker
0 1 * * * worker
END
    [ "$(grep -oP ': line \K\d+' warnings | sort -nu | xargs)" = '1 4 5 6 8 10' ]
    grep -- --max-run warnings
}

@test "a shared lock file gets a warning, and a lock's wrapper names no job" {
    run lockctl cron convert shop <<END
0 1 * * * bin/run-with-lockfile.sh -n /srv/index.lock "/srv/script/update-index verbose=true"
0 2 * * * bin/run-with-lockfile.sh -n /srv/index.lock /srv/script/compact
0 3 * * * bin/run-with-lockfile.sh -n /srv/other.lock /srv/script/other
0 4 * * * flock -w 60 /tmp/db dump
0 5 * * * /usr/bin/flock /tmp/db vacuum
0 6 * * * /etc/init.d/tracker check
END
    echo "$output"
    [ "$(grep -oP '\d(?= has the lock file)|lock file of line \K\d' <<<"$output" | xargs)" = \
        '1 2 2 1 4 5 5 4' ]
    [[ $output != *'line '[36]* && $output == *'job: update-index'*'job: compact'* ]]
}

@test "N05: what holds for every crontab is always said, and so is a time that never comes" {
    printf '%s\n' '0 0 30 2 * never' '0 0 29 2 * seldom' CRON_TZ=Asia/Tokyo '0 3 * * * zoned' | convert
    for text in 'run on only one host' 'if a program writes this crontab' 'line 1: its schedule never comes'; do
        grep -F "$text" warnings
    done
    [ "$(grep -c 'line [24]' warnings)" = 0 ]
}

@test "cronie's -n stays in the line, and is no part of its name" {
    for line in '0 3 * * * root -n /srv/backup.sh' '0 3 * * * -n /usr/bin/backup'; do
        convert <<<"$line"
        grep -xF "$line # job: backup" new
    done
}

@test "a byte order mark and carriage returns change nothing in the result" {
    printf '%s\n' MAILTO=ops '0 3 * * * backup' >plain
    convert <plain
    mv new expected
    { printf '\xef\xbb\xbf'; sed 's/$/\r/' plain; } | convert
    diff new expected
    exits 64 'carriage returns alone' lockctl cron convert shop < <(tr '\n' '\r' <plain)
}

@test "a mistyped option is found before the crontab is installed" {
    printf '%s\n' SHELL=/usr/bin/lockrun 'LOCKRUN_OPTIONS=--class=batch --max-rnu=2h' '0 3 * * * backup' | convert
    grep -e '--max-rnu' warnings
}

@test "the chores of a machine stay on each host, and other work does not" {
    convert <<'END'
0 1 * * * /usr/sbin/logrotate /etc/logrotate.conf
0 2 * * * test -x /usr/bin/certbot -a \! -d /run/systemd/system && perl -e 'sleep int(rand(43200))' && certbot -q renew
0 3 * * * find /tmp -mtime +7 -delete
0 3 * * * command -v debian-sa1 > /dev/null && debian-sa1 1 1
0 3 * * * [ -x /usr/lib/php/sessionclean ] && if [ ! -d /run/systemd/system ]; then /usr/lib/php/sessionclean; fi
0 3 * * * journalctl --vacuum-time=7d
0 4 * * * echo $(/opt/bill) >/tmp/x && rm /tmp/y
0 4 * * * find /srv/shared/exports -mtime +7 -delete
0 5 * * * logrotate /srv/rotate.conf && ./send-invoices
END
    [ "$(awk '/^LOCKRUN_OPTIONS/ { class = $1 } /^0/ { print class }' new | cut -d= -f3 | xargs)" = \
        'default default default default default default batch batch batch' ]
    [ "$(grep -c 'each host' warnings)" -ge 3 ]
}

@test "a wrong namespace or an empty input prints no crontab" {
    exits 64 'is not valid' lockctl cron convert 'shop prod' </dev/null
    exits 64 empty lockctl cron convert shop </dev/null
}

@test "the recipes for Ansible and whenever write lines that need no conversion" {
    [ "$(id -u)" = 0 ] && command -v ansible-playbook whenever | grep -c . | grep -qx 2 || skip 'needs root, Ansible and whenever'
    { printf '%s\n' '- hosts: localhost' '  gather_facts: false' '  tasks:'
        recipe holdfast-recipes.7 'ansible.builtin' | sed "s/^/  /; s,/etc/cron.d/shop,$D/written,"; } >play.yaml
    HOME=$D PATH=$D/bin:$PATH LC_ALL=C.UTF-8 ansible-playbook play.yaml </dev/null 2>&1 | cat
    recipe holdfast-recipes.7 'job_template' >schedule.rb
    whenever --load-file schedule.rb >generated
    for file in written generated; do
        convert <$file
        diff new $file
        names_are invoices
    done
}
