/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the records that Holdfast keeps in etcd; see records.h. */
#include "tests/sim/fleet/records.h"

#include <stdio.h>
#include <stdlib.h>

enum { STORE_ID_DIGITS = 32 };

const char *record_find(const Hf__KeyValue *record, const char *name)
{
    char label[32];
    size_t length = (size_t)snprintf(label, sizeof(label), "\"%s\":", name);
    const char *found =
        memmem(record->value.data, record->value.len, label, length);

    return found ? found + length : NULL;
}

static const char *member(const Hf__KeyValue *record, const char *name)
{
    const char *value = record_find(record, name);

    hf_assert(value);
    return value;
}

long record_number(const Hf__KeyValue *record, const char *name)
{
    return strtol(member(record, name), NULL, 10);
}

const char *record_text(const Hf__KeyValue *record, const char *name)
{
    return member(record, name) + strlen("\"");
}

bool record_has_text(const Hf__KeyValue *record, const char *name,
                     const char *text)
{
    const char *value = record_text(record, name);

    return strncmp(value, text, strlen(text)) == 0 &&
           value[strlen(text)] == '"';
}

void record_session(const Hf__KeyValue *holder, char to[HF_KEY_SIZE])
{
    const char *id = record_text(holder, "session");
    const char *end = rawmemchr(id, '"');

    snprintf(to, HF_KEY_SIZE, "%.*s", (int)(end - id), id);
}

bool record_is_sealed(const Hf__KeyValue *epoch)
{
    const char *value = record_find(epoch, "sealed");

    return value && strncmp(value, "true", strlen("true")) == 0;
}

long records_open_epoch(const struct etcd_data *data, int64_t revision)
{
    const Hf__KeyValue *epoch = etcd_data_get(data, RECORD_EPOCH, revision);
    const Hf__KeyValue *store = etcd_data_get(data, RECORD_STORE, revision);

    if (!epoch || !store || record_is_sealed(epoch) ||
        record_number(epoch, "epoch") < record_number(store, "epoch_min") ||
        memcmp(record_text(epoch, "store_id"), record_text(store, "id"),
               STORE_ID_DIGITS) != 0)
        return 0;
    return record_number(epoch, "epoch");
}
