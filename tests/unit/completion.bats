#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the completion for bash, with the made-up tools of opts_tools.c.
# tests/cli/completion.bats runs all three shells.

tool() { "$HF_BUILD/tests/unit/opts_print" "$name" "$@"; }

# offers ARGUMENT...: print what bash offers for the last argument. The arguments are split
# as bash does it, so "=" is a separate one.
offers() {
    local name=$1 line=$* last=${!#}
    line=${line// = /=}
    local COMP_LINE=${COMP_LINE-${line/% =/=}}
    local COMP_POINT=${#COMP_LINE}
    source <(sed "s/@TOOL@/$name/g" "$HF_SRC/completions/bash.in")
    compopt() { :; }
    COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMPREPLY=()
    "_$name" tool "${typed-${last#=}}" || :
    echo "${COMPREPLY[*]}"
}

@test "options are offered after a dash" {
    [ "$(offers run --w)" = --wait ]
    [ "$(offers run -v --n)" = "--nb --nonblocking --note" ]
    [ "$(offers run --xyz)" = "" ]
}

@test "hidden and refused options are not offered" {
    [ "$(offers run --du)" = "" ]
    [ "$(offers run --lo)" = "" ]
}

@test "the possible values of an option are offered" {
    [ "$(offers run --leftover '')" = "wait kill leave" ]
    [ "$(offers run --leftover k)" = kill ]
    [ "$(offers run --leftover =)" = "wait kill leave" ]
    [ "$(offers run --leftover = l)" = leave ]
}

@test "nothing is offered for values that cannot be guessed" {
    [ "$(offers run --wait '')" = "" ]
    [ "$(offers run -E '')" = "" ]
    [ "$(offers run -w = '')" = "" ]
}

@test "values of options are skipped" {
    [ "$(offers run -w 5 --verb)" = --verbose ]
    [ "$(offers run --wait = 5 --verb)" = --verbose ]
    [ "$(offers run --key --wait --verb)" = --verbose ]
}

@test "files are offered where a file is expected" {
    [ "$(offers run --note "$HF_SRC/LICEN")" = "$HF_SRC/LICENSE" ]
    [ "$(offers ctl class lint "$HF_SRC/LICEN")" = "$HF_SRC/LICENSE" ]
    [ "$(offers ctl --store "$HF_SRC/LICEN")" = "$HF_SRC/LICENSE" ]
}

@test "commands of the system are offered where the job is expected" {
    [[ " $(offers run basenam) " == *" basename "* ]]
    [[ " $(offers run -w 5 -- basenam) " == *" basename "* ]]
}

@test "after the name of the job, its own completion is used" {
    _command_offset() { COMPREPLY=("from word $1"); }
    [ "$(offers run -v prog --w)" = "from word 2" ]
    [ "$(offers run -w 5 -- prog --w)" = "from word 4" ]
}

@test "the commands of a tool are offered, and the second words of a group" {
    [ "$(offers ctl '')" = "ls show class" ]
    [ "$(offers ctl s)" = show ]
    [ "$(offers ctl class '')" = "ls lint" ]
    [ "$(offers ctl --store /x cl)" = class ]
    [ "$(offers ctl ls '')" = "" ]
}

@test "each command has its own options and those of the tool" {
    [ "$(offers ctl --)" = "--store --help --help-all --version" ]
    [ "$(offers ctl ls --)" = "--json --all --limit --store --help --help-all --version" ]
    [ "$(offers ctl show KEY --)" = "--class --json --store --help --help-all --version" ]
    [ "$(offers ctl class ls --j)" = "" ]
}

@test "the tool itself is asked for keys and classes" {
    ctl() {
        [ "$1 $2" = "offer keys" ] && echo "$3-asked"
        [ "$1 $2" = "offer classes" ] && echo "$3-class"
        echo noise >&2
    }
    COMP_LINE='ctl show ke'
    [ "$(offers ctl show ke)" = ke-asked ]
    COMP_LINE='ctl show --class=ba'
    [ "$(offers ctl show --class = ba)" = ba-class ]
    COMP_LINE='ctl show --class ba'
    [ "$(offers ctl show --class ba)" = ba-class ]
}

@test "for a key with a colon, which bash splits, only the rest is offered" {
    ctl() { echo "$3-asked"; }
    COMP_LINE='ctl show t/n/a:b@c'
    [ "$(typed=@c offers ctl show t/n/a : b @c)" = @c-asked ]
    COMP_LINE='ctl show t/n/a:'
    [ "$(typed= offers ctl show t/n/a :)" = -asked ]
}

@test "a hidden command is not offered" {
    [ "$(offers ctl o)" = "" ]
}
