/* SPDX-License-Identifier: Apache-2.0 */
/* The versioned keys of the model of etcd; see history.h and data.h. */
#include "tests/sim/etcd/history.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"

void *history_alloc(size_t size)
{
    void *memory = calloc(1, size ? size : 1);

    if (!memory)
        abort();
    return memory;
}

static int compare_keys(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
    size_t common = MIN(a.len, b.len);
    int order = common ? memcmp(a.data, b.data, common) : 0;

    return order ? order : (a.len > b.len) - (a.len < b.len);
}

size_t history_find(const struct etcd_data *data, ProtobufCBinaryData key)
{
    size_t low = 0;
    size_t high = data->key_count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (compare_keys(data->keys[middle]->kv.key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool history_in_range(ProtobufCBinaryData key, ProtobufCBinaryData from,
                      ProtobufCBinaryData end)
{
    bool has_no_end = end.len == 1 && !end.data[0];

    if (!end.len)
        return compare_keys(key, from) == 0;
    return compare_keys(key, from) >= 0 &&
           (has_no_end || compare_keys(key, end) < 0);
}

Hf__KeyValue *history_at(const struct etcd_data *data, size_t index,
                         int64_t revision)
{
    struct etcd_change *change = data->keys[index];

    while (change && change->kv.mod_revision > revision)
        change = change->older;
    return change && !change->is_delete ? &change->kv : NULL;
}

static ProtobufCBinaryData copy_bytes(ProtobufCBinaryData from, uint8_t *to)
{
    if (from.len)
        memcpy(to, from.data, from.len);
    return (ProtobufCBinaryData){from.len, to};
}

void history_append(struct etcd_data *data, bool is_delete,
                    const Hf__KeyValue *kv)
{
    struct etcd_change *change =
        history_alloc(sizeof(*change) + kv->key.len + kv->value.len);
    uint8_t *bytes = (uint8_t *)(change + 1);
    size_t at = history_find(data, kv->key);

    change->is_delete = is_delete;
    change->kv = *kv;
    change->kv.key = copy_bytes(kv->key, bytes);
    change->kv.value = copy_bytes(kv->value, bytes + kv->key.len);
    if (!HF_ARRAY_RESERVE(data->log, data->log_count, data->log_room) ||
        !HF_ARRAY_RESERVE(data->keys, data->key_count, data->key_room))
        abort();
    data->log[data->log_count++] = change;
    if (at < data->key_count &&
        !compare_keys(data->keys[at]->kv.key, kv->key)) {
        change->older = data->keys[at];
    } else {
        memmove(&data->keys[at + 1], &data->keys[at],
                (data->key_count - at) * sizeof(*data->keys));
        data->key_count++;
    }
    data->keys[at] = change;
}

struct etcd_data *etcd_data_new(void)
{
    struct etcd_data *data = history_alloc(sizeof(*data));

    data->revision = 1;
    data->compacted = -1;
    return data;
}

void etcd_data_free(struct etcd_data *data)
{
    if (!data)
        return;
    for (size_t i = 0; i < data->log_count; i++)
        free(data->log[i]);
    free(data->log);
    free(data->keys);
    free(data->leases);
    free(data);
}

struct etcd_data *etcd_data_copy(const struct etcd_data *data, int64_t bump)
{
    struct etcd_data *copy = etcd_data_new();

    for (size_t i = 0; i < data->log_count; i++)
        history_append(copy, data->log[i]->is_delete, &data->log[i]->kv);
    copy->revision = data->revision + bump;
    copy->compacted = bump ? copy->revision : data->compacted;
    copy->leases = history_alloc(data->lease_count * sizeof(*data->leases));
    for (; copy->lease_count < data->lease_count; copy->lease_count++)
        copy->leases[copy->lease_count] = data->leases[copy->lease_count];
    copy->lease_room = copy->lease_count;
    return copy;
}

int64_t etcd_data_revision(const struct etcd_data *data)
{
    return data->revision;
}

const Hf__KeyValue *etcd_data_next(const struct etcd_data *data,
                                   const char *prefix, size_t *at)
{
    ProtobufCBinaryData from = {strlen(prefix), (uint8_t *)(uintptr_t)prefix};

    if (!*at)
        *at = history_find(data, from);
    while (*at < data->key_count) {
        const struct etcd_change *change = data->keys[(*at)++];

        if (change->kv.key.len < from.len ||
            memcmp(change->kv.key.data, prefix, from.len) != 0)
            break;
        if (!change->is_delete)
            return &change->kv;
    }
    return NULL;
}

const Hf__KeyValue *etcd_data_next_put(const struct etcd_data *data, size_t *at)
{
    while (*at < data->log_count) {
        const struct etcd_change *change = data->log[data->log_count - ++*at];

        if (change->kv.mod_revision != data->revision)
            break;
        if (!change->is_delete)
            return &change->kv;
    }
    return NULL;
}

const Hf__KeyValue *etcd_data_get(const struct etcd_data *data, const char *key,
                                  int64_t revision)
{
    ProtobufCBinaryData wanted = {strlen(key), (uint8_t *)(uintptr_t)key};
    size_t index = history_find(data, wanted);

    if (index == data->key_count ||
        !history_in_range(data->keys[index]->kv.key, wanted,
                          (ProtobufCBinaryData){0}))
        return NULL;
    return history_at(data, index, revision);
}

bool etcd_data_has_had(const struct etcd_data *data, const char *prefix,
                       int64_t from, int64_t to)
{
    ProtobufCBinaryData first = {strlen(prefix), (uint8_t *)(uintptr_t)prefix};

    for (size_t i = history_find(data, first); i < data->key_count; i++) {
        const struct etcd_change *change = data->keys[i];

        if (change->kv.key.len < first.len ||
            memcmp(change->kv.key.data, prefix, first.len) != 0)
            break;
        for (; change; change = change->older) {
            if (!change->is_delete && change->kv.mod_revision <= to)
                return true;
            if (change->kv.mod_revision <= from)
                break;
        }
    }
    return false;
}

bool etcd_data_has_older_key(const struct etcd_data *data, int64_t lease,
                             int64_t revision)
{
    for (size_t i = 0; i < data->key_count; i++) {
        const Hf__KeyValue *kv = history_at(data, i, revision);

        if (kv && kv->lease == lease && kv->mod_revision < revision)
            return true;
    }
    return false;
}

void etcd_data_change(struct etcd_data *data, const char *key,
                      const char *value)
{
    const Hf__KeyValue *before = etcd_data_get(data, key, data->revision);
    Hf__KeyValue kv = HF__KEY_VALUE__INIT;

    kv.key = (ProtobufCBinaryData){strlen(key), (uint8_t *)(uintptr_t)key};
    kv.mod_revision = ++data->revision;
    if (value) {
        kv.value =
            (ProtobufCBinaryData){strlen(value), (uint8_t *)(uintptr_t)value};
        kv.create_revision = before ? before->create_revision : kv.mod_revision;
    }
    history_append(data, !value, &kv);
}

void etcd_data_set_time(struct etcd_data *data, int64_t now_ms)
{
    data->now_ms = now_ms;
}

void etcd_data_restart_leases(struct etcd_data *data, int64_t from_ms)
{
    for (size_t i = 0; i < data->lease_count; i++)
        data->leases[i].renewed_ms = from_ms;
}

void etcd_data_set_alarm(struct etcd_data *data, bool is_raised)
{
    data->has_alarm = is_raised;
}

bool etcd_data_has_alarm(const struct etcd_data *data)
{
    return data->has_alarm;
}
