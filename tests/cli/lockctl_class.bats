#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl class ls`, `class lint` and `class show`.
load lockctl

setup() { lockctl_setup; }
teardown() { lockctl_teardown; }

# bats test_tags=embedded:files
@test "without class files there are only the built-in classes" {
    run lockctl class ls
    [ "$status" = 0 ]
    [ "${lines[0]}" = 'CLASS    TTL  TTL MAX  MODE    WAIT  MAX RUN  KEY                           FROM' ]
    [ "${lines[1]}" = 'batch     1m      10m  shared    0s     none  local/batch/{command path}    built in' ]
    [ "${lines[2]}" = 'default   1m      10m  shared    0s     none  local/default/{command path}  built in' ]
    [ "${#lines[@]}" = 3 ]
}

# bats test_tags=embedded:files
@test "classes are listed by name, whether from files or built in" {
    echo 'ttl: {default: 30s}' >"$D/classes/zebra.yaml"
    echo 'mode: exclusive' >"$D/classes/ant.yaml"
    run lockctl class ls
    [ "$status" = 0 ]
    [[ ${lines[1]} =~ ^ant\ .*exclusive.*\ file$ ]]
    [[ ${lines[2]} =~ ^batch\ .*\ built\ in$ ]]
    [[ ${lines[4]} =~ ^zebra\ +30s\ .*local/zebra/.*\ file$ ]]
    echo 'ttl: {default: 7s}' >"$D/classes/batch.yaml"
    run lockctl class ls
    [[ ${lines[2]} =~ ^batch\ +7s\ .*\ file$ ]]
    [ "${#lines[@]}" = 5 ]
}

@test "lint prints file, line and column, and suggests a correction" {
    printf 'mode: shared\nttl:\n  defualt: 5s\n' >"$D/classes/a.yaml"
    echo 'queue: memory' >"$D/classes/b.yaml"
    echo 'lock_delay: 5s' >"$D/classes/c.yaml"
    run lockctl class lint
    [ "$status" = 78 ]
    [ "${lines[0]}" = "$D/classes/a.yaml:3:3: \"ttl.defualt\" is not a field of a class; did you mean \"default\"?" ]
    [ "${lines[1]}" = "$D/classes/b.yaml:1:1: \"queue\" is not a field of a class: remove the line" ]
    [ "${lines[2]}" = "$D/classes/c.yaml:1:1: \"lock_delay\" is not a field of a class: remove the line" ]
    [ "${#lines[@]}" = 3 ]
}

@test "lint accepts a correct file, and show prints what the class costs" {
    declared 'ttl: {min: 6s, default: 30s, max: 1h}' >"$D/classes/a.yaml"
    run lockctl class lint
    [ "$status" = 0 ]
    [ "$output" = "$D/classes/a.yaml: ok" ]
    run lockctl class show a --classes="$D/classes"
    [ "$status" = 0 ]
    [[ $output == *"
commits      2 per job (grant, release), 2 per job that waits, 0 per failed try
renewals     0.100/s per running job (every 10s), 0.500/s at the shortest TTL;
             none is a commit, unless the job has changed to another arbiter
dead holder  frees its key at once if a local store can prove its death,
             otherwise after the TTL: 30s by default, at most 1h
long TTL     fewer renewals, and jobs survive longer pauses; but a holder
             whose death is not proved blocks the key for longer" ]]
}

@test "lint accepts classes, files and directories" {
    mkdir "$D/review"
    declared 'mode: exclusive' >"$D/review/a.yaml"
    echo 'mode: no' >"$D/review/b.yaml"
    run lockctl class lint --classes "$D/review" a
    [ "$status" = 0 ]
    [ "${lines[0]}" = 'a: ok' ]
    run lockctl class lint "$D/review/b.yaml"
    [ "$status" = 78 ]
    [ "${lines[0]}" = "$D/review/b.yaml:1:7: mode: \"no\" is not valid; use one of: exclusive shared" ]
    cd "$D/review"
    run lockctl class lint a.yaml
    [ "$status" = 0 ]
    run lockctl class lint --classes "$D/none"
    [ "$status" = 78 ]
    [ "$output" = "lockctl: there is no directory $D/none" ]
    run lockctl class lint batch
    [ "$status" = 0 ]
}

@test "lint reports files that are never read" {
    echo '{}' >"$D/classes/a.yml"
    echo '{}' >"$D/classes/Nightly.yaml"
    run lockctl class lint
    [ "$status" = 78 ]
    [[ ${lines[0]} == "Nightly.yaml: class: "* ]]
    [ "${lines[1]}" = 'a.yml: only files that end in .yaml are read' ]
}

# bats test_tags=embedded:files
@test "a file that others can write is reported by lint and refused by lockrun" {
    echo 'ttl: {default: 30s}' >"$D/classes/a.yaml"
    chmod 664 "$D/classes/a.yaml"
    run lockctl class lint
    [ "$status" = 78 ]
    [ "${lines[0]}" = "$D/classes/a.yaml is writable by a group (mode 664), who could change the rules of locks: run chmod go-w on it" ]
    run lockctl class show a
    [ "$status" = 78 ]
    [[ $output == *commits* ]]
    run lockrun --class=a --key t/n/k -- true
    [ "$status" = 78 ]
    chmod 644 "$D/classes/a.yaml"
    run lockrun --class=a --key t/n/k -- true
    [ "$status" = 0 ]
}

# bats test_tags=embedded:files
@test "show explains each field" {
    printf 'ttl: {default: 30s}\nmax_run: 6h\n' >"$D/classes/a.yaml"
    run lockctl class show a
    [ "$status" = 0 ]
    [ "${lines[0]}" = "class a, from $D/classes/a.yaml" ]
    [[ $output == *$'\nttl.default     30s '* ]]
    [[ $output == *$'\nmax_run         6h '* ]]
    [[ $output == *'closed starts no job'* ]]
    [[ $output == *'dead holder'* ]]
    run lockctl class show nothing
    [ "$status" = 78 ]
    [ "$output" = "lockctl: unknown class \"nothing\": there is no $D/classes/nothing.yaml" ]
    run lockctl class show ../a
    [ "$status" = 64 ]
}

# bats test_tags=embedded:files
@test "show --json has the same fields" {
    declared 'ttl: {default: 30s}' >"$D/classes/a.yaml"
    echo 'x: y' >"$D/classes/b.yaml"
    run lockctl class show a --json
    [[ $output == '{"folder":"'*'","class":"a","ttl_min_ms":5000,"ttl_default_ms":30000,'*'"built_in":false,"cost":{"commits_per_job":2,'*'"dead_free_ms":30000,"dead_free_most_ms":600000}}' ]]
    run lockctl class lint --json
    [ "$status" = 78 ]
    [[ $output == '{"files":[{"file":"'*'/a.yaml","ok":true},{"file":"'*'/b.yaml","ok":false,"error":"'*'"errors":1}' ]]
    mkdir "$D/empty"
    run lockctl class ls --json --classes "$D/empty"
    [[ $output == *'"classes":[{"class":"batch",'*'"built_in":true,'* ]]
}

# bats test_tags=embedded:files
@test "a job follows the rules of its class" {
    echo 'mode: exclusive' >"$D/classes/a.yaml"
    run lockrun --class=a -s --key t/n/k -- true
    [ "$status" = 77 ]
    echo 'mode: exclusve' >"$D/classes/b.yaml"
    run lockrun --class=b --key t/n/k -- true
    [ "$status" = 78 ]
    [[ $output == *"$D/classes/b.yaml:1:7: "* ]]
}
