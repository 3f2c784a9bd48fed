/* SPDX-License-Identifier: Apache-2.0 */
/* The lists of hosts; see core/cron/cron_index.h. */
#include "core/cron/cron_index.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/fields.h"
#include "base/array.h"
#include "base/fnv.h"
#include "base/utf8.h"
#include "base/words.h"

/* ---- records ------------------------------------------------------------- */

static const struct hf_field fields[] = {
    HF_FIELD(struct hf_cron_record, identity, TEXT, ALWAYS),
    HF_FIELD(struct hf_cron_record, seen_ms, I64, ALWAYS),
    HF_FIELD(struct hf_cron_record, silent_ms, I64, OPTIONAL),
    HF_CRON_LIST_FIELDS(struct hf_cron_record, list.),
    HF_FIELD_IGNORE_OTHERS,
};

const char *hf_cron_list_mistake(const struct hf_cron_list *list)
{
    struct hf_zone zone;

    if (list->part >= list->parts || list->parts > HF_CRON_PARTS_MAX)
        return "part must be less than parts, which is at most 15";
    if (list->job_count > HF_CRON_LIST_JOBS_MAX)
        return "a list has at most 100 jobs";
    if (!hf_zone_parse(list->zone, &zone))
        return "zone must be like \"0+60 30103260+120\"";
    for (size_t i = 0; i < list->job_count; i++) {
        const struct hf_cron_job *job = &list->jobs[i];

        if (hf_key_check(job->key, NULL))
            return "a job has no valid key";
        if (job->schedule[0] && !hf_schedule_digest(job->schedule))
            return "a schedule is not valid";
        if ((uint64_t)(job->delay_ms | job->since_ms) >> 48 ||
            (job->period_ms && !hf_period_is_valid(job->period_ms)))
            return "delay_ms, listed_ms or period_ms is out of range";
    }
    return NULL;
}

uint64_t hf_cron_job_digest(const struct hf_cron_job *job, const char *user)
{
    const uint64_t parts[] = {hf_schedule_digest(job->schedule),
                              (uint64_t)job->period_ms, job->until_success};

    return hf_fnv(hf_fnv(HF_FNV_START, parts, sizeof(parts)), user,
                  strlen(user));
}

enum hf_err hf_cron_encode(const struct hf_cron_record *record,
                           struct hf_value *to)
{
    /* A review must still be able to add silent_ms. */
    size_t reserve = record->silent_ms ? 0 : 64;

    return hf_value_encode(fields, record, HF_STORE_VALUE_BYTES_MAX - reserve,
                           to);
}

enum hf_err hf_cron_decode(struct hf_bytes value, struct hf_cron_record *to)
{
    enum hf_err err = hf_field_decode(fields, value.data, value.size, to, NULL);

    if (err == HF_ERR_NOMEM)
        return err;
    if (err || hf_cron_list_mistake(&to->list) ||
        (uint64_t)(to->seen_ms | to->silent_ms) >> 48)
        return HF_ERR_DAMAGED;
    return HF_ERR_OK;
}

/* ---- the index ----------------------------------------------------------- */

static uint64_t id_of(const struct hf_cron_index *index, const char *key)
{
    return hf_siphash(index->hash_key, key, strlen(key));
}

struct hf_cron_listing *
hf_cron_index_listings(const struct hf_cron_index *index, const char *key)
{
    return index->count ? hf_table_find(&index->chains, id_of(index, key))
                        : NULL;
}

static bool link_listing(struct hf_cron_index *index,
                         struct hf_cron_listing *listing)
{
    uint64_t id = id_of(index, listing->key);

    listing->next = hf_table_find(&index->chains, id);
    if (!hf_table_add(&index->chains, id, listing))
        return false;
    if (listing->next)
        listing->next->previous = listing;
    return true;
}

static void unlink_listing(struct hf_cron_index *index,
                           const struct hf_cron_listing *listing)
{
    uint64_t id = id_of(index, listing->key);

    if (listing->next)
        listing->next->previous = listing->previous;
    if (listing->previous) {
        listing->previous->next = listing->next;
        return;
    }
    /* After a removal, the table has room without growing. */
    (void)hf_table_remove(&index->chains, id);
    if (listing->next)
        (void)hf_table_add(&index->chains, id, listing->next);
}

size_t hf_cron_index_seek(const struct hf_cron_index *index, const char *path)
{
    return hf_array_seek(index->entries, index->count,
                         offsetof(struct hf_cron_entry, path), path);
}

const struct hf_cron_entry *
hf_cron_index_find(const struct hf_cron_index *index, const char *path)
{
    size_t at = hf_cron_index_seek(index, path);

    if (at == index->count || strcmp(index->entries[at]->path, path) != 0)
        return NULL;
    return index->entries[at];
}

static void free_entry(struct hf_cron_index *index, struct hf_cron_entry *entry)
{
    for (size_t i = 0; i < entry->count; i++)
        unlink_listing(index, &entry->listings[i]);
    free(entry);
}

static void remove_entry(struct hf_cron_index *index, const char *path)
{
    size_t at = hf_cron_index_seek(index, path);

    if (!hf_cron_index_find(index, path))
        return;
    free_entry(index, index->entries[at]);
    index->count--;
    memmove(&index->entries[at], &index->entries[at + 1],
            (index->count - at) * sizeof(*index->entries));
}

static size_t size_of_entry(const struct hf_cron_list *list)
{
    size_t size = sizeof(struct hf_cron_entry);

    for (size_t i = 0; i < list->job_count; i++)
        size += sizeof(struct hf_cron_listing) + strlen(list->jobs[i].key) +
                strlen(list->jobs[i].schedule) + 2;
    return size;
}

/* Add the jobs that the sender may lock. Returns false if out of memory. */
static bool add_listings(struct hf_cron_index *index,
                         struct hf_cron_entry *entry,
                         const struct hf_cron_list *list)
{
    char *room = (char *)&entry->listings[list->job_count];

    for (size_t i = 0; i < list->job_count; i++) {
        const struct hf_cron_job *job = &list->jobs[i];
        struct hf_cron_listing *listing = &entry->listings[entry->count];

        if (!job->since_ms)
            continue;
        *listing = (struct hf_cron_listing){
            .list = entry,
            .digest = hf_cron_job_digest(job, list->user),
            .delay_ms = job->delay_ms,
            .period_ms = job->period_ms,
            .since_ms = job->since_ms,
            .until_success = job->until_success,
            .has_interval = job->has_interval,
        };
        listing->key = hf_pack_text(&room, job->key);
        listing->schedule = hf_pack_text(&room, job->schedule);
        if (!link_listing(index, listing))
            return false;
        entry->count++;
    }
    return true;
}

struct hf_cron_entry *hf_cron_index_put(struct hf_cron_index *index,
                                        const char *path,
                                        const struct hf_cron_record *record)
{
    size_t at = hf_cron_index_seek(index, path);
    struct hf_cron_entry *entry;

    remove_entry(index, path);
    if (!HF_ARRAY_RESERVE(index->entries, index->count, index->capacity))
        return NULL;
    entry = calloc(1, size_of_entry(&record->list));
    if (!entry)
        return NULL;
    snprintf(entry->path, sizeof(entry->path), "%s", path);
    entry->record = *record;
    entry->record.list.jobs = NULL;
    (void)hf_zone_parse(record->list.zone, &entry->zone);
    if (!add_listings(index, entry, &record->list)) {
        free_entry(index, entry);
        return NULL;
    }
    memmove(&index->entries[at + 1], &index->entries[at],
            (index->count++ - at) * sizeof(*index->entries));
    index->entries[at] = entry;
    return entry;
}

bool hf_cron_index_apply(struct hf_cron_index *index,
                         const struct hf_change *change, struct hf_time now)
{
    const struct hf_bytes key = change->record.key;
    struct hf_cron_record record = {.seen_ms = 0};
    struct hf_cron_entry *entry = NULL;
    char path[HF_CRON_PATH_SIZE];
    enum hf_err err;

    if (!hf_bytes_has_prefix(key, hf_bytes_of(HF_PATH_CRON)))
        return true;
    snprintf(path, sizeof(path), "%.*s", (int)key.size, key.data);
    remove_entry(index, path);
    if (change->is_delete)
        return true;
    err = hf_cron_decode(change->record.value, &record);
    if (!err)
        entry = hf_cron_index_put(index, path, &record);
    free(record.list.jobs);
    if (!entry)
        return err == HF_ERR_DAMAGED;
    entry->changed = change->record.changed;
    entry->changed_at = now;
    return true;
}

void hf_cron_index_take_host(const struct hf_cron_index *index, size_t *at,
                             struct hf_cron_host *to)
{
    const struct hf_cron_entry *first = index->entries[*at];
    const size_t host_size = strlen(HF_PATH_CRON) + sizeof(to->id);
    const char *problem = "";
    uint64_t more = 0;

    *to = (struct hf_cron_host){.is_silent = true};
    memcpy(to->id, first->path + strlen(HF_PATH_CRON), sizeof(to->id) - 1);
    memcpy(to->identity, first->record.identity, sizeof(to->identity));
    memcpy(to->host, first->record.list.host, sizeof(to->host));
    for (; *at < index->count &&
           strncmp(index->entries[*at]->path, first->path, host_size) == 0;
         (*at)++) {
        const struct hf_cron_record *record = &index->entries[*at]->record;

        to->seen_ms = MAX(to->seen_ms, record->seen_ms);
        if (record->silent_ms)
            continue;
        to->is_silent = false;
        more += record->list.more_problems;
        if (!problem[0])
            problem = record->list.problem;
        else if (record->list.problem[0])
            more++;
    }
    if (more)
        snprintf(to->problem, sizeof(to->problem),
                 "%" PRIu64 " problems, such as %.160s", more + 1, problem);
    else
        snprintf(to->problem, sizeof(to->problem), "%s", problem);
    hf_utf8_replace_invalid(to->problem);
}

void hf_cron_index_clear(struct hf_cron_index *index)
{
    for (size_t i = 0; i < index->count; i++)
        free(index->entries[i]);
    free(index->entries);
    index->entries = NULL;
    index->count = index->capacity = 0;
    hf_table_clear(&index->chains);
}
