/* SPDX-License-Identifier: Apache-2.0 */
/* The keys of the model with all their versions. Only for tests/sim/etcd. */
#ifndef TESTS_SIM_ETCD_HISTORY_H
#define TESTS_SIM_ETCD_HISTORY_H

#include "tests/sim/etcd/data.h"

/* One put or delete of a key. */
struct etcd_change {
    bool is_delete;
    Hf__KeyValue kv;           /* of a delete: only the key and mod_revision */
    struct etcd_change *older; /* of the same key */
};

struct etcd_lease {
    int64_t id;
    int64_t ttl_s;
    int64_t renewed_ms;
};

struct etcd_data {
    int64_t now_ms;
    int64_t revision;
    int64_t compacted; /* reads below this revision are refused; -1: none */
    bool has_alarm;
    /* The newest change of each key that has ever existed, in the order of
     * keys. */
    struct etcd_change **keys;
    size_t key_count;
    size_t key_room;
    /* All changes, oldest first. Compaction hides them, but frees none. */
    struct etcd_change **log;
    size_t log_count;
    size_t log_room;
    struct etcd_lease *leases;
    size_t lease_count;
    size_t lease_room;
};

/* The index of the first key that is not below `key`. */
size_t history_find(const struct etcd_data *data, ProtobufCBinaryData key);
/* Is `key` in the range that etcd means by `from` and `end`? */
bool history_in_range(ProtobufCBinaryData key, ProtobufCBinaryData from,
                      ProtobufCBinaryData end);
/* The key with this index as it was at `revision`; NULL if it did not exist. */
Hf__KeyValue *history_at(const struct etcd_data *data, size_t index,
                         int64_t revision);
/* Append a copy of the change to the log, and to the versions of its key. */
void history_append(struct etcd_data *data, bool is_delete,
                    const Hf__KeyValue *kv);
/* Zeroed memory. Ends the program if there is none. */
void *history_alloc(size_t size);

#endif
