/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Estimates the number of distinct keys in each namespace; see cardinality.h.
 */
#include "arbiter/reply/cardinality.h"

#include <string.h>

#include "base/siphash.h"

static int64_t hour_of(struct hf_time now)
{
    return now.ns / hf_duration_ms(3600000).ns;
}

/* The hash key is not secret. A client that chooses colliding keys can only
 * distort a count. */
static uint32_t hash_of(const char *text)
{
    static const uint8_t key[HF_SIPHASH_KEY_SIZE];

    return (uint32_t)hf_siphash(key, text, strlen(text));
}

static uint64_t keys_in(const struct cardinality_row *row, int64_t hour)
{
    if (hour != row->hour)
        return hour == row->hour - 1 ? row->before : 0;
    if (row->count < CARDINALITY_HASHES)
        return row->count;
    return ((uint64_t)(CARDINALITY_HASHES - 1) << 32) /
           row->hashes[CARDINALITY_HASHES - 1];
}

uint64_t cardinality_keys(const struct cardinality_row *row, struct hf_time now)
{
    uint64_t current = keys_in(row, hour_of(now));
    uint64_t last = keys_in(row, hour_of(now) - 1);

    return current > last ? current : last;
}

static struct cardinality_row *row_of(struct cardinality *cardinality,
                                      const char *name, struct hf_time now)
{
    struct cardinality_row *rows = cardinality->rows;
    uint32_t hash = hash_of(name);
    size_t least = 0;

    for (size_t i = 0; i < CARDINALITY_ROWS; i++)
        if (cardinality->names[i] == hash && strcmp(rows[i].name, name) == 0)
            return &rows[i];
    /*
     * Give the new namespace the row of the table that has the fewest keys. If
     * several rows tie, the first one found is taken. The search starts at a
     * position that depends on the name, so that new namespaces do not keep
     * evicting each other from the same row.
     */
    for (size_t i = 0; i < CARDINALITY_ROWS; i++) {
        size_t at = (hash + i) % CARDINALITY_ROWS;

        if (i == 0 || cardinality_keys(&rows[at], now) <
                          cardinality_keys(&rows[least], now))
            least = at;
    }
    cardinality->names[least] = hash;
    memset(&rows[least], 0, sizeof(rows[least]));
    memcpy(rows[least].name, name, strlen(name) + 1);
    return &rows[least];
}

void cardinality_add(struct cardinality *cardinality, const char *name,
                     const char *key, struct hf_time now)
{
    struct cardinality_row *row = row_of(cardinality, name, now);
    uint32_t hash = hash_of(key);
    size_t at;

    if (row->hour != hour_of(now)) {
        row->before = keys_in(row, hour_of(now) - 1);
        row->hour = hour_of(now);
        row->count = 0;
    }
    at = row->count;
    while (at && row->hashes[at - 1] > hash)
        at--;
    if (at == CARDINALITY_HASHES || (at && row->hashes[at - 1] == hash))
        return;
    row->count += row->count < CARDINALITY_HASHES;
    memmove(row->hashes + at + 1, row->hashes + at,
            (row->count - at - 1) * sizeof(hash));
    row->hashes[at] = hash;
}
