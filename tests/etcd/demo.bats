#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests examples/cluster.sh, which `./dev demo cluster` runs. The script checks its own
# claims.
load etcd

@test "the demo of a cluster runs to its end, and leaves nothing behind" {
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    TMPDIR=$BATS_TEST_TMPDIR PATH=${etcd%/*}:$PATH run "$HF_SRC/examples/cluster.sh" 3>&-
    echo "$output"
    [ "$status" = 0 ]
    [[ $output == *'kept its lock'*'sealed: failed check'*'(epoch 1001)'*'higher than all before.' ]]
    [ -z "$(find "$BATS_TEST_TMPDIR" -name 'holdfast-cluster.*')" ]
}
