#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# What a new user runs first: ./dev, its demo, and the crontab of the README.

setup() { cd "$BATS_TEST_TMPDIR"; }

# A copy of ./dev that installs and builds nothing. The file "asked" lists the packages
# that it wants.
copy_dev() {
    mkdir -p bin build/tests tests
    cp "$HF_SRC/dev" .
    echo 'unit 0' >build/tests/suites.list
    touch build/Makefile
    echo 'echo "$4" >>asked; echo install ok installed' >bin/dpkg-query
    echo : | tee bin/{make,autoreconf,apt-get} >tests/run
    chmod +x bin/* tests/run
    PATH=$PWD/bin:$PATH
}

@test "G66: the unit tests, and a mistyped suite, install no servers" {
    copy_dev
    ./dev check unit
    run ./dev check unti
    [[ $output == *'unknown suite unti'* ]]
    grep -x libcmocka-dev asked
    run grep -E 'postgresql|mariadb|chromium|fish|tmux' asked
    [ "$status" = 1 ]
}

@test "the demo stops at the first error of the build, and shows it" {
    copy_dev
    echo 'echo broken; exit 1' >bin/autoreconf
    run ./dev demo
    [ "$status" = 1 ]
    [[ $output == *failed*broken*build/dev.log ]]
}

@test "tour.sh: its claims hold, and it fits two screens" {
    "$HF_SRC/examples/tour.sh" >said 3>&-
    [ "$(wc -l <said)" -le 46 ]
    [ "$(wc -L <said)" -le 80 ]
}

@test "the README's three crontab lines run their jobs" {
    export HOLDFAST_STORE=$PWD/lock.db
    sed -nE 's|^[*0-9].* (lockrun .* --) /usr/local/bin/|\1 touch ran-|p' \
        "$HF_SRC/README.md" | sh -e
    [ "$(ls ran-* | wc -l)" = 3 ]
}
