#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockaudit who` and `check`, on real stores and on made-up histories.
. "$HF_SRC/tests/audit/story.bash"
load ../lib/period

setup() { story_setup; }
teardown() { lockctl_teardown; }

at() { gives "$2" "$3" who t/n/k --at "2020-06-01 $1"; }
now() { date +@%s.%3N; }

on_a_store() {
    holds one nightly --note first
    local one=$started token=$(token_of nightly)
    waits two nightly
    local during=$(now)
    gives 0 "held by*pid $one *until  now*token  $token*waiting:" who nightly
    ends one "$one"
    wait "$started"
    lockrun -- /bin/sh -c :
    gives 0 "pid $one *, exit 0)*note   first*waiting:*(granted)" who nightly --at "$during"
    gives 1 "no recorded holder" who nightly
    gives 1 'no hold at another time' who nihgtly
    gives 2 'reaches back only to' who nightly --at '2d ago'
    gives 0 'default/*bin/sh*#' who /bin/sh --since 1h
    gives 64 'cannot be used with --since' who nightly --at now --since 1h
    gives 64 'name a KEY' who
    gives 0 'no violation*holds 3, keys 2, gaps 0' check
}

@test "who, timeline and check work on the embedded store without any setup" {
    gives 2 'nothing has been locked' who nightly --at '1h ago'
    gives 64 'the history is empty' check
    on_a_store
}

@test "who, timeline and check work through an arbiter" {
    through_arbiter
    on_a_store
}

@test "--at accepts local, ISO and relative times, and handles changes of daylight saving time" {
    # utc NAME: print the first time NAME in $output as text.
    utc() { date -u +%FT%T.%3N -d "@$(sed -nE "s/^[^[]*\"$1\":([0-9]+)([0-9]{3}).*/\1.\2/p" <<<"$output")"; }
    means() {
        gives 2 '"from_ms":' who k --json --at "$1"
        [[ $(utc from_ms) == $2 && $(utc until_ms) == $3 ]]
    }
    export TZ=CET-1CEST,M3.5.0,M10.5.0/3
    means '2020-06-01 2:13' 2020-06-01T00:13:00.000 '*T00:13:59.999'
    means 2020-06-01T02:13:05Z '*T02:13:05.000' '*T02:13:05.999'
    means 2020-06-01T02:13:05.25-05:30 '*T07:43:05.250' '*T07:43:05.259'
    means '2020-10-25 02:13:00 +0100' '*T01:13:00.000' '*'
    means 2020-10-25 2020-10-24T22:00:00.000 2020-10-25T22:59:59.999
    means @1590969600 2020-06-01T00:00:00.000 '*'
    gives 64 'twice*+0200*+0100' who k --at '2020-10-25 02:13'
    gives 64 skipped who k --at '2020-03-29 02:13'
    gives 64 'in the future' who k --at 9999-01-01
    for text in 2020-02-30 24:00 2:1 '02:13 pm' yesterdayy 5 @ 02:13+1; do
        gives 64 'is not a time' who k --at "$text"
    done
    # Choose a time zone in which it is now about noon, so that "today" cannot change during
    # the test.
    at_noon
    gives 2 "from $(date -d yesterday +%F) 02:13:00" who k --at 'yesterday 02:13'
    gives 2 "from $(date +%F) 02:13:00" who k --at 02:13
    gives 2 "from $(date -d yesterday +%F) 22:13:00" who k --at 22:13
}

@test "who never answers nobody for a time that the history does not cover" {
    story '01:00 watching' '01:10 granted 1' '01:20 released 1' '01:40 granted 2 key=t/n/kk' \
        '03:00 missed' '03:10 granted 3' '03:20 released 3' '04:00 released 2 key=t/n/kk'
    at 00:30 2 'reaches back only to 2020-06-01 01:00:00'
    at 01:15 0 'on db1'
    at 01:30 1 "no recorded holder"
    at 02:13 2 'gap between * and 2020-06-01 03:00:00'
    at 03:30 1 "no recorded holder"
    at 05:00 2 'nothing about it after'
    gives 2 'perhaps held by*on db2' who t/n/kk --at 2020-06-01T02:13
    gives 1 'no recorded holder' who t/n/other --at 2020-06-01T03:30
}

@test "the printed period of a gap contains the whole gap, however short that is" {
    story '01:00 watching' '02:13:05.2 checkpoint' '02:13:05.7 missed' '03:00 checkpoint'
    at 02:13 2 'gap between 2020-06-01 02:13:05 +0000 and 2020-06-01 02:13:06'
}

@test "who handles holds that begin or end in a gap of the history" {
    story '01:00 watching' '01:10 granted 1' '03:00 missed' '04:00 handed-over 3'
    at 02:13 2 'on db1*its end is not in the history'
    at 03:30 2 'held by somebody whose grant is not in the history'
    story '03:00 watching' '04:00 released 1 since_ms=02:00'
    at 02:13 2 'perhaps held by*on db1'
    at 03:30 0 'on db1'
}

@test "who explains shared holds, a force-release, a new epoch, and an expiry that was noticed late" {
    story '01:00 watching' '01:10 granted '{1,2}' mode=shared' '01:20 released 1 mode=shared' \
        '01:30 forced 2 mode=shared asked_by=a approved_by=b reason=stuck' \
        '02:00 granted 3' '05:00 ended 3' '02:30 granted 4' '02:40 released 4' \
        '06:00 granted 5' '07:00 epoch' '08:00 checkpoint'
    at 01:15 0 'shared by*db1*shared by*db2*forced by a and b: stuck'
    at 02:00 0 $'\nheld by*db3'
    at 02:13 2 'perhaps held by*02:30:00 +0000 or earlier (died or lost its lease)'
    at 03:00 1 "no recorded holder"
    at 06:30 2 'perhaps*ended by a new epoch'
    at 07:30 1 "no recorded holder"
}

@test "a revoked hold counts as forced, however its holder lets go" {
    for end in 'released 1' 'ended 1' 'handed-over 2'; do
        story '01:00 watching' '01:10 granted 1' '01:20 revoked 1 asked_by=a approved_by=b' \
            "01:30 $end"
        gives 0 '"ended_by":"forced"' who t/n/k --json --at '2020-06-01 01:10'
    done
}

@test "who also finds the holders of a key's slots" {
    story '01:00 watching at_revision=0' '01:10 granted 1 key=t/n/k/slot-2' '03:00 checkpoint'
    at 02:13 0 'on db1*key    t/n/k/slot-2'
}

@test "a command that was never seen may have run under another key" {
    lockrun --key k -- true
    gives 2 'other users and hosts' who /bin/true
}

@test "lockctl history shows the slots of a key too" {
    lockrun --key k --slots 2 -- true
    lockctl history k | grep 'slot-'
}

@test "a change that was copied late proves nothing about the time before" {
    story '01:00 watching' '01:10 granted 1' '05:00 ended 1 seen_ms=05:00 earliest_ms=01:20' \
        '05:00 ended 2 key=t/n/other seen_ms=05:00' '06:00 missed'
    at 01:15 0 'on db1'
    at 02:13 2 'gap between 2020-06-01 01:20*perhaps'
    story '01:00 watching' '01:10 '{granted,released}' 1' '05:00 ended 2 key=t/n/other seen_ms=05:00'
    at 02:13 2 'nothing about it after'
}

@test "rows that were deleted are a gap, in the sink and in its archive" {
    story '01:00 watching' '01:10 '{granted,released}' 1'
    lockaudit archive a
    story '03:00 granted 3 at_revision=8' '03:10 released 3 at_revision=9'
    at 02:13 2 'reaches back only to 2020-06-01 03:00'
    gives 0 'has a gap' archive a
    HOLDFAST_AUDIT=archive:a at 02:13 2 'gap between'
}

@test "the rows of one cluster prove nothing about another" {
    story '01:00 watching' '01:10 '{granted,released}' 1' '01:30 checkpoint' '' \
        '01:00 watching lineage=b' '02:50 checkpoint lineage=b' '' \
        '03:00 missed at_epoch=2' '04:00 granted 2 at_epoch=2'
    at 01:20 1 "no recorded holder"
    at 02:13 2 'gap between'
}

@test "who says that it cannot tell if the clock was set back during a hold" {
    story '01:00 watching' '02:30 granted 1' '02:00 released 1' '04:00 checkpoint'
    at 02:13 2 'a clock has jumped'
}

@test "who cannot tell if a change is nearer than the clock has stepped since" {
    story '01:00 watching' '02:00 granted 1' '03:00 released 1' \
        '05:10 clock earliest_ms=05:00 step_ms=600000' '06:00 granted 2' '07:00 released 2' \
        '08:05 clock earliest_ms=08:00 step_ms=-300000' '09:00 granted 3' '10:00 released 3'
    at 02:30 0 'token  1'
    at 03:12 2 'stepped by 900 s'
    at 04:00 1 "no recorded holder"
    at 05:05 2 'a clock has jumped'
    at 05:13 2 'stepped by 900 s'
    at 06:03 2 'stepped by 300 s'
    at 06:07 0 'token  2'
    at 09:01 0 'token  3'
}

@test "a hold does not outlast a store that was deleted" {
    export HOLDFAST_STORE=$D/one.db HOLDFAST_AUDIT=$D/trail
    lockrun --key k -- lockaudit tail --once
    HOLDFAST_STORE=$D/two.db
    lockrun --key other -- lockaudit tail --once
    gives 1 'no recorded holder' who k
}

@test "a store of which the sink has no rows does not answer for the sink" {
    lockrun --key other -- true
    story '01:00 watching' '01:10 granted 1'
    gives 2 'perhaps held by*db1' who t/n/k
}

@test "a store that was put back from a copy does not know what happened since" {
    export HOLDFAST_STORE=$D/one.db
    lockrun --key other -- true
    cp one.db copy
    during=$(lockrun --key k -- date +@%s.%3N)
    cp copy one.db
    lockrun --key other -- true
    gives 2 'not known' who k --at "$during"
}

@test "a new sink file is not readable by others, and wrong arguments are explained" {
    lockrun --key k -- lockaudit tail --once --sink trail
    [[ $(stat -c %a trail) == 6?0 ]]
    gives 69 'No such file' tail --once --sink none/trail
    gives 64 'write archive:.' who k --sink .
    gives 64 empty who ''
}

@test "check finds an older hold that outlasted a whole newer one" {
    story '01:00 watching' '01:10 '{granted,released}' 2' '01:30 released 1'
    gives 1 'overlap*1 ended only after 2' check
    story '01:00 watching' '01:10 '{granted,released}' 2 mode=shared' '01:30 released 1 mode=shared'
    gives 0 'no violation' check
}

@test "check names the time of a violation in the trail" {
    story '01:00 watching' '01:10 granted 1' '01:20 granted 2' '01:30 granted 3'
    gives 1 '2020-06-01 01:20:00 +0000: overlap: t/n/k' check
}

@test "the timeline as text marks a run that failed" {
    lockrun --key k -- false || :
    within 30 eval 'lockaudit who k --since 1h | grep "false .*!"'
}

@test "the timeline is drawn as text and as SVG, and names cannot break the SVG" {
    story '01:00 watching' '01:30 granted 1' '02:00 queued 2 token=0' '03:00 ended 1' \
        '03:00 granted 2 since_ms=03:00' '04:00 released 2 since_ms=03:00' '05:00 checkpoint'
    window=(--since 2020-06-01 --until 2020-06-01T04:30)
    lockaudit who t/ "${window[@]}" --label 2020-06-01T03:30=refused >text
    diff - text <<'END'
2020-06-01 00:00:00 +0000 to 2020-06-01 04:30:59 +0000
t/n/k
  db1 job                ????????????     [#################X
  db2 job                ????????????           ............[############
                         +----------------------------------+-------------------
                         2020-06-01                         03:00
                                                          refused ^
[## held  [== shared  ... waiting  ! failed  X expired or forced  ??? no history
the history reaches back only to 2020-06-01 01:00:00 +0000
END
    story '01:00 watching' $'01:30 granted 1 program=<script>&\e\xef\xbf\xbf'
    lockaudit who "${window[@]}" --svg --label $'2020-06-01T03:30=<\xff' >svg
    python3 -c 'import xml.dom.minidom as x; x.parse("svg")'
    grep -F '&#60;script&#62;&#38;\x1b' svg
}

@test "export --since leaves out earlier rows" {
    story '01:00 watching' '01:10 granted 1' '01:30 ended 1' '01:40 granted 3'
    gives 0 '' export --since 2020-06-01T01:30
    [ "${#lines[@]}" = 2 ]
}

@test "the example incident of the documentation can be reproduced" {
    "$HF_SRC/docs/make-incident" --svg >svg
    grep 'died or lost its lease' svg
    grep 'released, exit 0' svg
}

@test "the timeline shows the longest key whole" {
    part=$(printf '%0127d' 0)
    key=$part/$part/$part/${part}z
    lockrun --key "$key" -- true
    lockaudit who "$part/" --since 1h | grep -Fx "$key"
}
