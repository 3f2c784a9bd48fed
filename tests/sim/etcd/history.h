/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The storage of the model of etcd: all keys with all their versions. Private
 * to tests/sim/etcd.
 */
#ifndef TESTS_SIM_ETCD_HISTORY_H
#define TESTS_SIM_ETCD_HISTORY_H

#include "tests/sim/etcd/data.h"

/* One put or delete of a key. */
struct etcd_change {
    bool is_delete;
    Hf__KeyValue kv; /* For a delete, only `key` and `mod_revision` are set. */
    /* The previous change of the same key, or NULL. */
    struct etcd_change *older;
};

struct etcd_lease {
    int64_t id;
    int64_t ttl_s;
    int64_t renewed_ms;
};

struct etcd_data {
    int64_t now_ms;
    int64_t revision;
    /* Reads below this revision are refused. -1 before the first compaction. */
    int64_t compacted;
    bool has_alarm;
    /* The newest change of each key that has ever existed, in the order of
     * keys. */
    struct etcd_change **keys;
    size_t key_count;
    size_t key_room;
    /*
     * All changes, oldest first. Compaction does not remove any from this
     * array.
     */
    struct etcd_change **log;
    size_t log_count;
    size_t log_room;
    struct etcd_lease *leases;
    size_t lease_count;
    size_t lease_room;
};

/* Return the index in data->keys of the first key that is not below `key`. */
size_t history_find(const struct etcd_data *data, ProtobufCBinaryData key);
/*
 * Return whether `key` is in the range that an etcd request describes with the
 * key `from` and the range_end `end`.
 */
bool history_in_range(ProtobufCBinaryData key, ProtobufCBinaryData from,
                      ProtobufCBinaryData end);
/*
 * Return the version that data->keys[index] had at `revision`, or NULL if the
 * key did not exist then.
 */
Hf__KeyValue *history_at(const struct etcd_data *data, size_t index,
                         int64_t revision);
/* Append a copy of the change to the log, and to the versions of its key. */
void history_append(struct etcd_data *data, bool is_delete,
                    const Hf__KeyValue *kv);
/* Allocate zeroed memory. Aborts the process if memory is exhausted. */
void *history_alloc(size_t size);

#endif
