/* SPDX-License-Identifier: Apache-2.0 */
/* Counts refused requests for each key and hour; see api/refusals.h. */
#include "api/refusals.h"

#include <stdlib.h>
#include <string.h>

#include "base/siphash.h"

enum { HOUR_MS = 3600000 };

size_t hf_refusals_set_of(const char *key)
{
    static const uint8_t no_secret[HF_SIPHASH_KEY_SIZE];

    return (size_t)(hf_siphash(no_secret, key, strlen(key)) % HF_REFUSALS_SETS);
}

static uint64_t ms_of(struct hf_wall wall)
{
    return wall.ns > 0 ? (uint64_t)wall.ns / 1000000 : 0;
}

/*
 * Return the time of the row's last refusal, or 0 if the row is empty or
 * damaged.
 */
static uint64_t last_of(const struct hf_refusals_row *row)
{
    bool is_valid = row->last_ms <= INT64_MAX / 1000000 && row->key[0] &&
                    !row->key[HF_KEY_SIZE - 1] && !hf_key_check(row->key, NULL);

    return is_valid ? row->last_ms : 0;
}

static struct hf_refusals_row *row_of(struct hf_refusals_set *set,
                                      const char *key)
{
    struct hf_refusals_row *oldest = set->rows;

    for (size_t i = 0; i < HF_REFUSALS_WAYS; i++) {
        struct hf_refusals_row *row = &set->rows[i];

        if (last_of(row) && strcmp(row->key, key) == 0)
            return row;
        if (last_of(row) < last_of(oldest))
            oldest = row;
    }
    memset(oldest, 0, sizeof(*oldest));
    memcpy(oldest->key, key, strlen(key) + 1);
    return oldest;
}

void hf_refusals_add(struct hf_refusals_set *set, const char *key,
                     struct hf_wall now)
{
    struct hf_refusals_row *row = row_of(set, key);
    uint64_t hour = ms_of(now) / HOUR_MS;
    uint64_t last = row->last_ms / HOUR_MS;
    /*
     * row->hours[0] is the count for the hour of last_ms, so the counts must be
     * shifted by the number of hours that have passed since then. If the clock
     * was set back, do not shift them. last_ms then moves back, so the existing
     * counts appear to belong to earlier hours than before.
     */
    uint64_t passed = hour > last ? hour - last : 0;

    for (size_t i = HF_REFUSALS_HOURS; passed && i > 0; i--)
        row->hours[i - 1] = i > passed ? row->hours[i - 1 - passed] : 0;
    row->hours[0] += row->hours[0] < UINT32_MAX;
    row->last_ms = ms_of(now);
}

static uint32_t count_since(const struct hf_refusals_row *row, uint64_t from_ms)
{
    uint64_t hours = row->last_ms / HOUR_MS - from_ms / HOUR_MS + 1;
    uint64_t sum = 0;

    for (size_t i = 0; i < hours && i < HF_REFUSALS_HOURS; i++)
        sum += row->hours[i];
    return sum < UINT32_MAX ? (uint32_t)sum : UINT32_MAX;
}

enum hf_err hf_refusals_list(const struct hf_refusals_set *set,
                             struct hf_wall now, struct hf_request *list)
{
    uint64_t from_ms = ms_of(now) > list->in.list.refused_ms
                           ? ms_of(now) - list->in.list.refused_ms
                           : 0;

    for (size_t i = 0; i < HF_REFUSALS_WAYS; i++) {
        const struct hf_refusals_row *row = &set->rows[i];
        struct hf_hold_info *infos;

        if (last_of(row) <= from_ms ||
            strncmp(row->key, list->key, strlen(list->key)) != 0)
            continue;
        infos = realloc(list->out.records.infos,
                        (list->out.records.info_count + 1) * sizeof(*infos));
        if (!infos)
            return HF_ERR_NOMEM;
        list->out.records.infos = infos;
        infos[list->out.records.info_count] = (struct hf_hold_info){
            .kind = HF_WAITER,
            .refused = count_since(row, from_ms),
            .who.since_wall_ms = (int64_t)row->last_ms,
        };
        memcpy(infos[list->out.records.info_count++].key, row->key,
               HF_KEY_SIZE);
    }
    return HF_ERR_OK;
}
