/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The core's cached copy of the epoch record. The epoch is raised whenever the
 * store's revisions might repeat, as after a restore. On SQLite the core raises
 * it by itself. On etcd an operator must do so, and until then the store is
 * *sealed*: it grants and renews nothing. Private to the core.
 */
#ifndef HF_CORE_SEAL_H
#define HF_CORE_SEAL_H

#include "core/admin/freeze.h"
#include "core/epoch/policy_barrier.h"

struct hf_core;
struct hf_op;

/* The cached record. Unless `known` is set, it may be missing or outdated. */
struct hf_seal {
    bool known;
    bool sealed;
    /* The error to report if `sealed` or `failed` is set. */
    struct hf_error why;
    uint32_t epoch;
    int64_t began_ms;  /* when that epoch began, in ms since 1970 */
    uint64_t revision; /* the last-change revision of the epoch record */
    struct hf_store_identity identity;
    /* The operation that is reading the epoch record now, or NULL. */
    struct hf_op *reading;
    /* The last attempt to read the record has failed. */
    bool failed;
    /* The shard map and the freezes. They are read in the same transaction as
     * the epoch record. */
    struct hf_map_record map;
    struct hf_freezes freezes;
    struct hf_freezes past_freezes;
    struct hf_policy_barrier
        barrier; /* the policy barrier in the epoch record */
};

/*
 * Return true if the epoch is known and the store is not sealed. Otherwise
 * return false, and the caller must return too: the operation has failed (the
 * store is sealed), or it will be started again when the epoch record has been
 * read.
 */
bool hf_seal_require_open(struct hf_op *op);

/*
 * Like hf_seal_require_open, but a sealed store is no error. This is for
 * operations that also work on a sealed store, such as reads.
 */
bool hf_seal_require_known(struct hf_op *op);

/*
 * Mark the cached record as outdated, so that the next operation that needs the
 * epoch reads it again.
 */
void hf_seal_forget(struct hf_core *core);

/*
 * Return whether `record`, the epoch record as some transaction has read it,
 * has the revision that the core has cached. `record` may be NULL.
 */
bool hf_seal_agrees(const struct hf_core *core, const struct hf_record *record);

/*
 * Like hf_seal_agrees, but also accept a record that was rewritten with the
 * same epoch, as happens when the freezes or the shard map change. That is
 * enough to confirm an existing hold, but not to grant a new one. Returns false
 * if the store is sealed.
 *
 * `record` may be older than the cached record, because the answers of the
 * store can overtake each other.
 */
bool hf_seal_continues(const struct hf_core *core,
                       const struct hf_record *record);

#endif
