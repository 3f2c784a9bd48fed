# SPDX-License-Identifier: Apache-2.0
# What the tests of the suite "compat" share.
load ../etcd/etcd
load ../fence/pg

setup() {
    [ "$(id -u)" = 0 ] || skip 'needs root, for namespaces'
    etcd_find 3.6 && pg_bin >/dev/null || skip 'needs etcd and PostgreSQL'
}

# Runs the script on standard input for each release, on a new machine that has the settings
# of that release. $samples is a copy of the folder of the release, to which intended-changes
# was applied. The test file sets $store_kind to the first argument of that script.
for_each_release() {
    local script samples copy
    script=$(cat)
    for samples in "$HF_SRC"/tests/compat/samples/*; do
        echo "release ${samples##*/}"
        copy=$BATS_TEST_TMPDIR/${samples##*/}
        "$HF_SRC/tests/compat/intended-changes" "$store_kind" "$samples" "$copy"
        "$HF_SRC/tests/compat/machine" "$copy" <<<"$script" 3>&-
    done
}
