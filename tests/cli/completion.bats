#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests completion in real shells, with the completion files that are installed.
load lockctl
load terminal

setup() {
    lockctl_setup
    mkdir "$D/home"
    made=$HF_BUILD/completions
    declared 'ttl: {default: 30s}' >"$D/classes/nightly.yaml"
    reload_classes
    holds a t/n/job:a@1
    holds b named
}
teardown() {
    terminal_teardown
    lockctl_teardown
}

# completes TYPED WANTED: pressing Tab after TYPED gives WANTED.
completes() {
    types C-u "$1" Tab
    shows "ready\$ $2" || { screen; return 1; }
}

# These lines must have the same result in every shell.
lines_complete() {
    completes 'lockctl quo' 'lockctl quota'
    completes 'lockctl show nam' 'lockctl show named'
    completes 'lockctl show t' 'lockctl show t/n/job:a@1'
    completes 'lockctl show t/n/job:' 'lockctl show t/n/job:a@1'
    completes 'lockctl release t/n/job:a@' 'lockctl release t/n/job:a@1'
    completes 'lockctl class show nig' 'lockctl class show nightly'
    completes 'lockctl ls --sort=wai' 'lockctl ls --sort=waiting'
    completes 'lockrun --class=nig' 'lockrun --class=nightly'
    completes 'lockrun --class nig' 'lockrun --class nightly'
    completes 'lockrun --key=nam' 'lockrun --key=named'
    completes 'lockrun --output-on-f' 'lockrun --output-on-failure'
    completes 'lockrun -sw 5 basenam' 'lockrun -sw 5 basename'
    completes 'lockrun --key=a cat /proc/uptim' 'lockrun --key=a cat /proc/uptime'
    completes 'lockctl class ls --classes=/proc/uptim' 'lockctl class ls --classes=/proc/uptime'
}

@test "bash completes commands, options, keys and classes" {
    terminal env PS1='ready$ ' bash --norc
    shows 'ready$'
    types ". $made/lockctl; . $made/lockrun; clear" Enter
    shows_not clear
    lines_complete
}

@test "zsh completes commands, options, keys and classes" {
    mkdir "$D/functions"
    cp "$made/_lockctl" "$made/_lockrun" "$D/functions"
    cat >"$D/home/.zshrc" <<END
PS1='ready\$ '
bindkey -e
fpath=($D/functions \$fpath)
autoload -U compinit
compinit -u -D
END
    terminal env ZDOTDIR="$D/home" zsh -d
    shows 'ready$'
    lines_complete
}

@test "fish completes commands, options, keys and classes" {
    run env HOME="$D/home" fish --no-config -c "
        source $made/lockctl.fish
        source $made/lockrun.fish
        for line in 'lockctl show ' 'lockctl show t/n/job:' 'lockctl class show nig' \\
            'lockctl ls --sort=wai' 'lockrun --class=nig' 'lockrun --key nam' \\
            'lockrun -n lockctl quo' 'lockctl class ls --classes=/proc/uptim' 'lockrun basenam'
            complete -C \$line | string replace -r '\t.*' ''
            echo =
        end"
    [ "$status" = 0 ]
    [ "$output" = 'named
t/n/job:a@1
=
t/n/job:a@1
=
nightly
=
--sort=waiting
=
--class=nightly
=
named
=
quota
=
--classes=/proc/uptime
=
basename
=' ]
}

@test "if keys or classes cannot be read, completion offers nothing and prints nothing" {
    run lockctl complete keys --store "$D/classes/nightly.yaml"
    [ "$output" = "" ]
    run lockctl complete classes --classes "$D/none"
    [ "$output" = $'batch\ndefault' ]
    run lockctl complete keys zzz
    [ "$status" = 0 ]
    [ "$output" = "" ]
}
