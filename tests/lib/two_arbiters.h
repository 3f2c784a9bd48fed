/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets a unit test of the core change the store between the read and the write
 * of a request. Include this in one file of a test program.
 */
#ifndef HF_TESTS_TWO_ARBITERS_H
#define HF_TESTS_TWO_ARBITERS_H

#include <string.h>

#include "core/op.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/load.h"

/* Two arbiters on one store. The requests under test go to `load`. */
static struct load load, other;

static const struct hf_store_ops *real_ops;
/* If set, this is called once, just before the next write of `load`. */
static void (*before_write)(const struct hf_branch *write);

static void submit(struct hf_store *store, struct hf_store_request *sent,
                   struct hf_time now)
{
    void (*interfere)(const struct hf_branch *) = before_write;

    if (interfere && sent->kind == HF_STORE_TXN &&
        sent->branches->condition_count > 0) {
        before_write = NULL;
        interfere(sent->branches);
    }
    real_ops->submit(store, sent, now);
    hf_sim_world_faults(load.world, &(struct hf_sim_faults){0});
}

/* Write a record past both arbiters. With a `value` of NULL, delete it. */
static void set_record(const char *path, const char *value)
{
    struct hf_txn txn = {0};

    hf_txn_begin(&txn);
    if (value)
        hf_txn_put(&txn, HF_THEN, path, value, strlen(value), 0);
    else
        hf_txn_delete(&txn, HF_THEN, path);
    real_ops->submit(other.store, &txn.send.store, other.now);
    assert_ptr_equal(hf_store_next(other.store, other.now), &txn.send.store);
    assert_int_equal(txn.send.store.outcome, HF_OUTCOME_COMMITTED);
    hf_store_request_clear(&txn.send.store);
}

/*
 * Open `other` on the store of `load`, which must be open, and let
 * `before_write` take effect. Close `other` with load_weigh.
 */
static void open_other(void)
{
    static struct hf_store_ops ops;

    other = load;
    other.store = hf_sim_open(load.world);
    other.core = hf_core_new(&load.core->options, &load.classes);
    real_ops = load.store->ops;
    ops = *real_ops;
    ops.submit = submit;
    load.store->ops = &ops;
    before_write = NULL;
}

/* ---- changes for `before_write` ------------------------------------------ */

static void replace_store(const struct hf_branch *write)
{
    struct hf_sim_snapshot *snapshot = hf_sim_snapshot_take(load.world);

    (void)write;
    hf_sim_snapshot_restore(load.world, snapshot, HF_SIM_RESTORE_NEW_LIFE);
    hf_sim_snapshot_free(snapshot);
    /* As on etcd, a restore seals the store. */
    load.core->options.traits.keeps_epoch = false;
    load.core->options.traits.local = false;
}

static void damage_epoch(const struct hf_branch *write)
{
    (void)write;
    set_record(HF_PATH_ROOT "epoch", "damaged");
}

#endif
