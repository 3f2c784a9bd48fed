#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Files as people save them, and values as they type them, mean what the clean ones mean.
load slots_and_periods

setup() {
    lockrun_setup
    mkdir -p classes
    export HOLDFAST_CONFIG=$D/holdfast.yaml
    echo 'log: none' >holdfast.yaml
}
teardown() { lockrun_teardown; }

write_class() { printf '%s\n' 'enforcement: advisory' 'quorum_loss: closed' "$@" >classes/pay.yaml; }

@test "YAML's other words for true and false are understood in both kinds of file" {
    for pair in {True,TRUE,yes,On}:true {False,no,NO,off}:false; do
        echo "output_on_failure: ${pair%:*}" >holdfast.yaml
        lockctl config | grep -E "^output_on_failure +${pair#*:} "
        write_class "keep_output: ${pair%:*}"
        lockctl class show pay --classes=classes | grep -E "keep_output:? +${pair#*:}"
    done
    echo 'output_on_failure: maybe' >holdfast.yaml
    exits 0 'must be one of: true, false' lockrun true
}

@test "a tab that indents a line is named" {
    write_class 'ttl:' $'\tdefault: 30s'
    exits 78 'pay.yaml:4:1: YAML does not allow a tab here; indent with blanks' \
        lockctl class show pay --classes=classes
}

@test "the hidden files of editors are no classes, and an ending in capitals is reported" {
    write_class
    ln -s root@s1.4242 'classes/.#pay.yaml'
    printf '\0\5\26\7' >classes/._pay.yaml
    lockctl class lint --classes=classes
    lockctl class ls --classes=classes | grep pay
    echo 'max_run: 1h' >classes/batch.YAML
    for command in lint ls; do
        runs lockctl class "$command" --classes=classes
        [[ $status != 0 && $output == *'batch.YAML: only files that end in .yaml are read'* ]]
    done
}

@test "what looks like good YAML and is not is refused with its cause" {
    shows() { lockctl class show pay --classes=classes; }
    write_class $'max_run:\xc2\xa01h' 'slots: 2'
    exits 78 'at 3:9 is a no-break space' shows
    write_class 'ttl:' $'\xc2\xa0\xc2\xa0default: 30s'
    exits 78 'at 4:1 is a no-break space' shows
    write_class 'max_run:1h'
    exits 78 'pay.yaml:3:1: expected "name: value", with a blank after the colon' shows
    write_class 'reserves: [*/pay]'
    exits 78 'pay.yaml:3:12: put a value that begins with' shows
    write_class $'max_run: 1h # for\xc2\xa0now'
    shows
    iconv -t UTF-16 -o classes/pay.yaml <<<'max_run: 1h'
    exits 78 'the file is in UTF-16; save it as UTF-8' shows
}

@test "convert names the cause if it cannot read a crontab or a schedule" {
    exits 64 'is in UTF-16' lockctl cron convert a/b < <(iconv -t UTF-16 <<<'0 3 * * * ./job')
    exits 64 'more than 1048576 bytes' lockctl cron convert a/b < <(yes '# note' | head -n 200000)
    exits 0 'no-break space in its schedule' lockctl cron convert a/b <<<$'0\xc2\xa03 * * * ./job a b'
}

@test "a name that lockrun derives for a line can be written as its name" {
    for name in _sync.sh-b2b8d5ed a+b.sh-f348d127 .hidden-0a2c6166; do
        SHELL=lockrun LOCKRUN_OPTIONS='--class=default --dry-run' \
            exits 0 "cron/$name" lockrun -c "true # job: $name"
    done
    exits 64 'has a letter or digit' lockrun --class=batch --namespace=shop/prod -c 'true # job: ..'
}

@test "times of the past and of the future are written in the same ways" {
    lockrun --key=a/b true
    for time in ' 2h' $'2h\r' '2h  Ago' Now @1590969600 $'2020-06-01\xc2\xa002:13' 'Yesterday  02:13 Z '; do
        lockctl history a/b --since="$time"
    done
    exits 64 'in the future' lockctl history a/b --since='in 2h'
}

@test "a time that is refused is told what to change" {
    for pair in '18=add a unit' '2 hours=without blanks' '1w=units d, h, m and s' \
        '31.01.2020=the day as YYYY-MM-DD' '01/02/2020 10:00=the day as YYYY-MM-DD' \
        '2020-1-5=the day as YYYY-MM-DD' '2020-31-01=no such day' '6pm=from 00:00 to 23:59' \
        '6:30 PM=from 00:00 to 23:59' '2020-06-01 18:30 CET=an offset such as' \
        '@1590969600000=not milliseconds' '@90m=seconds since 1970' 'monday=try 90m'; do
        exits 64 "${pair#*=}" lockctl history a/b --since="${pair%=*}"
    done
}
