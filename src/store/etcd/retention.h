/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Bounds etcd's history by its size; space.c bounds it by its age. etcd has an
 * entry in memory for each change of a key until that change is compacted, and
 * its garbage collections delay grants in proportion. So size is counted in
 * changes: one revision can have hundreds. Only for src/store/etcd.
 */
#ifndef HF_STORE_ETCD_RETENTION_H
#define HF_STORE_ETCD_RETENTION_H

#include <stddef.h>
#include <stdint.h>

#include "base/time.h"

enum {
    /* This many of the newest changes are kept. */
    HF_RETENTION_CHANGES = 250000,
    /* So are all changes of this time, in which an arbiter can restart. */
    HF_RETENTION_MS = 30000,
    /* A compaction removes at least this many changes. */
    HF_RETENTION_STEP = 100000,
    HF_RETENTION_MARKS = 32
};

/* How far the history had come at some time. */
struct hf_retention_mark {
    struct hf_time at;
    uint64_t revision;
    uint64_t changes; /* a running count */
};

/* Initialize it with zeros. */
struct hf_retention {
    struct hf_retention_mark kept[HF_RETENTION_MARKS]; /* oldest first */
    size_t kept_count;
    /* The newest mark that is no longer kept. */
    struct hf_retention_mark expired;
    uint64_t compacted_changes; /* `changes` of the last mark compacted to */
};

/*
 * Note the present state of the history, and return the revision to compact to
 * now, or 0. Call this every few seconds. `needed` is the revision up to which
 * the slowest watch has come, and `keys` the number of keys in etcd, as far as
 * it is known.
 */
uint64_t hf_retention_step(struct hf_retention *retention,
                           struct hf_retention_mark now, uint64_t needed,
                           uint64_t keys);

#endif
