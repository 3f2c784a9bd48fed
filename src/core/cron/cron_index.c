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
    HF_FIELD(struct hf_cron_record, returned_ms, I64, OPTIONAL),
    HF_FIELD(struct hf_cron_record, issued_ms, I64, OPTIONAL),
    HF_FIELD_AS("ephemeral", struct hf_cron_record, is_ephemeral, BOOL,
                OPTIONAL),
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
        if (job->zone[0] && !hf_zone_parse(job->zone, &zone))
            return "the zone of a job is not valid";
        if ((uint64_t)(job->delay_ms | job->since_ms | job->command_since_ms) >>
                48 ||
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
    /* An expiry pass must still be able to add silent_ms. */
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
        (uint64_t)(to->seen_ms | to->silent_ms | to->returned_ms) >> 48)
        return HF_ERR_DAMAGED;
    return HF_ERR_OK;
}

/* ---- the index ----------------------------------------------------------- */

static uint64_t id_of(const struct hf_cron_index *index, const char *key)
{
    return hf_siphash(index->hash_key, key, strlen(key));
}

struct hf_crontab_entry *hf_cron_index_lines(const struct hf_cron_index *index,
                                             const char *key)
{
    return index->count ? hf_table_find(&index->chains, id_of(index, key))
                        : NULL;
}

/* The place of a line in one of its two chains. */
struct link {
    struct hf_table *firsts;
    uint64_t id;
    struct hf_crontab_entry **previous;
    struct hf_crontab_entry **next;
};

static struct link link_of(struct hf_cron_index *index,
                           struct hf_crontab_entry *line, bool of_twins)
{
    if (of_twins)
        return (struct link){&index->twins, line->work_digest,
                             &line->previous_twin, &line->next_twin};
    return (struct link){&index->chains, id_of(index, line->key),
                         &line->previous, &line->next};
}

static bool link_line(struct hf_cron_index *index,
                      struct hf_crontab_entry *line, bool of_twins)
{
    struct link link = link_of(index, line, of_twins);

    *link.next = hf_table_find(link.firsts, link.id);
    if (!hf_table_add(link.firsts, link.id, line))
        return false;
    if (*link.next)
        *link_of(index, *link.next, of_twins).previous = line;
    return true;
}

static void unlink_line(struct hf_cron_index *index,
                        struct hf_crontab_entry *line, bool of_twins)
{
    struct link link = link_of(index, line, of_twins);

    if (*link.next)
        *link_of(index, *link.next, of_twins).previous = *link.previous;
    if (*link.previous) {
        *link_of(index, *link.previous, of_twins).next = *link.next;
        return;
    }
    /* After a removal, the table has room without growing. */
    (void)hf_table_remove(link.firsts, link.id);
    if (*link.next)
        (void)hf_table_add(link.firsts, link.id, *link.next);
}

size_t hf_cron_index_seek(const struct hf_cron_index *index, const char *path)
{
    return hf_array_seek(index->crontabs, index->count,
                         offsetof(struct hf_crontab, path), path);
}

const struct hf_crontab *hf_cron_index_find(const struct hf_cron_index *index,
                                            const char *path)
{
    size_t at = hf_cron_index_seek(index, path);

    if (at == index->count || strcmp(index->crontabs[at]->path, path) != 0)
        return NULL;
    return index->crontabs[at];
}

/* Return a hash of "local/IDENTITY/MACHINE", or 0 if the key begins otherwise.
 */
static uint64_t own_keys_id(const struct hf_cron_index *index, const char *key)
{
    size_t owner_size = hf_key_owner_size(key);
    size_t size = strlen(HF_KEY_LOCAL) + owner_size + 1;

    if (!owner_size)
        return 0;
    size += strcspn(key + size, "/");
    return hf_siphash(index->hash_key, key, size) | 1;
}

const struct hf_crontab *
hf_cron_index_ephemeral_owner(const struct hf_cron_index *index,
                              const char *key)
{
    uint64_t id = index->ephemeral.count ? own_keys_id(index, key) : 0;

    return id ? hf_table_find(&index->ephemeral, id) : NULL;
}

/* Returns false if out of memory. */
static bool add_ephemeral(struct hf_cron_index *index,
                          struct hf_crontab *crontab)
{
    const struct hf_cron_record *record = &crontab->record;
    char key[2 * HF_KEY_SIZE] = HF_KEY_LOCAL;
    const struct hf_crontab *other;

    if (!record->is_ephemeral ||
        !hf_key_template_for(key, HF_KEY_SIZE, record->identity))
        return true;
    memcpy(strstr(key, "{machine}"), record->list.machine, HF_KEY_HASH_SIZE);
    crontab->own_keys_id = own_keys_id(index, key);
    other = hf_table_find(&index->ephemeral, crontab->own_keys_id);
    return (other && other->record.seen_ms > record->seen_ms) ||
           hf_table_add(&index->ephemeral, crontab->own_keys_id, crontab);
}

static void free_crontab(struct hf_cron_index *index,
                         struct hf_crontab *crontab)
{
    for (size_t i = 0; i < crontab->count; i++) {
        unlink_line(index, &crontab->lines[i], false);
        if (crontab->lines[i].work_digest)
            unlink_line(index, &crontab->lines[i], true);
    }
    if (crontab->own_keys_id &&
        hf_table_find(&index->ephemeral, crontab->own_keys_id) == crontab)
        (void)hf_table_remove(&index->ephemeral, crontab->own_keys_id);
    free(crontab);
}

static void remove_crontab(struct hf_cron_index *index, const char *path)
{
    size_t at = hf_cron_index_seek(index, path);

    if (!hf_cron_index_find(index, path))
        return;
    free_crontab(index, index->crontabs[at]);
    index->count--;
    memmove(&index->crontabs[at], &index->crontabs[at + 1],
            (index->count - at) * sizeof(*index->crontabs));
}

static size_t count_zones(const struct hf_cron_list *list)
{
    size_t count = 0;

    for (size_t i = 0; i < list->job_count; i++)
        count += list->jobs[i].zone[0] != '\0';
    return count;
}

static size_t size_of_crontab(const struct hf_cron_list *list)
{
    size_t size =
        sizeof(struct hf_crontab) + count_zones(list) * sizeof(struct hf_zone);

    for (size_t i = 0; i < list->job_count; i++)
        size += sizeof(struct hf_crontab_entry) + strlen(list->jobs[i].key) +
                strlen(list->jobs[i].class_name) +
                strlen(list->jobs[i].schedule) + 3;
    return size;
}

/* Add the jobs that the sender may lock. Returns false if out of memory. */
static bool add_lines(struct hf_cron_index *index, struct hf_crontab *crontab,
                      const struct hf_cron_list *list)
{
    struct hf_zone *zones = (void *)&crontab->lines[list->job_count];
    char *room = (char *)&zones[count_zones(list)];

    for (size_t i = 0; i < list->job_count; i++) {
        const struct hf_cron_job *job = &list->jobs[i];
        struct hf_crontab_entry *line = &crontab->lines[crontab->count];

        if (!job->since_ms)
            continue;
        *line = (struct hf_crontab_entry){
            .list = crontab,
            .digest = hf_cron_job_digest(job, list->user),
            .delay_ms = job->delay_ms,
            .period_ms = job->period_ms,
            .since_ms = job->since_ms,
            .command_digest = job->command_digest,
            .work_digest = job->work_digest,
            .command_since_ms = job->command_since_ms,
            .until_success = job->until_success,
            .has_interval = job->has_interval,
        };
        line->zone = job->zone[0] && hf_zone_parse(job->zone, zones)
                         ? zones++
                         : &crontab->zone;
        line->key = hf_pack_text(&room, job->key);
        line->class_name = hf_pack_text(&room, job->class_name);
        line->schedule = hf_pack_text(&room, job->schedule);
        if (!link_line(index, line, false))
            return false;
        if (!crontab->own_key && hf_key_owner_size(line->key))
            crontab->own_key = line->key;
        crontab->count++;
        if (line->work_digest && !link_line(index, line, true)) {
            line->work_digest = 0;
            return false;
        }
    }
    return true;
}

static bool is_same_host(const struct hf_crontab *a, const struct hf_crontab *b)
{
    return !strncmp(a->path, b->path, strlen(HF_PATH_CRON) + HF_KEY_HASH_SIZE);
}

/* Set heard_ms and returned_ms in all lists of the host that has the list at
 * position `at`. */
static void update_heard(struct hf_cron_index *index, size_t at)
{
    struct hf_crontab **lists = index->crontabs;
    int64_t heard_ms = 0, returned_ms = 0;
    size_t end;

    while (at && is_same_host(lists[at - 1], lists[at]))
        at--;
    for (end = at; end < index->count && is_same_host(lists[end], lists[at]);
         end++) {
        heard_ms = MAX(heard_ms, lists[end]->record.seen_ms);
        returned_ms = MAX(returned_ms, lists[end]->record.returned_ms);
    }
    for (; at < end; at++) {
        lists[at]->heard_ms = heard_ms;
        lists[at]->returned_ms = returned_ms;
    }
}

/* A server has no certificate, so only its name shows that it was rebuilt. */
static void mark_predecessors(struct hf_cron_index *index,
                              struct hf_crontab *list)
{
    for (size_t i = 0; !list->record.issued_ms && i < index->count; i++) {
        struct hf_crontab *other = index->crontabs[i];

        if (other->record.issued_ms || is_same_host(other, list) ||
            strcmp(other->record.list.host, list->record.list.host) != 0 ||
            strcmp(other->record.identity, list->record.identity) != 0)
            continue;
        if (other->record.seen_ms < list->record.seen_ms)
            other->has_successor = true;
        else
            list->has_successor = true;
    }
}

struct hf_crontab *hf_cron_index_put(struct hf_cron_index *index,
                                     const char *path,
                                     const struct hf_cron_record *record)
{
    size_t at = hf_cron_index_seek(index, path);
    struct hf_crontab *crontab;

    remove_crontab(index, path);
    if (!HF_ARRAY_RESERVE(index->crontabs, index->count, index->capacity))
        return NULL;
    crontab = calloc(1, size_of_crontab(&record->list));
    if (!crontab)
        return NULL;
    snprintf(crontab->path, sizeof(crontab->path), "%s", path);
    crontab->record = *record;
    crontab->record.list.jobs = NULL;
    (void)hf_zone_parse(record->list.zone, &crontab->zone);
    if (!add_lines(index, crontab, &record->list) ||
        !add_ephemeral(index, crontab)) {
        free_crontab(index, crontab);
        return NULL;
    }
    memmove(&index->crontabs[at + 1], &index->crontabs[at],
            (index->count++ - at) * sizeof(*index->crontabs));
    index->crontabs[at] = crontab;
    update_heard(index, at);
    mark_predecessors(index, crontab);
    return crontab;
}

bool hf_cron_index_apply(struct hf_cron_index *index,
                         const struct hf_change *change, struct hf_time now)
{
    const struct hf_bytes key = change->record.key;
    struct hf_cron_record record = {.seen_ms = 0};
    struct hf_crontab *crontab = NULL;
    char path[HF_CRON_PATH_SIZE];
    enum hf_err err;

    if (!hf_bytes_has_prefix(key, hf_bytes_of(HF_PATH_CRON)))
        return true;
    snprintf(path, sizeof(path), "%.*s", (int)key.size, key.data);
    remove_crontab(index, path);
    if (change->is_delete)
        return true;
    err = hf_cron_decode(change->record.value, &record);
    if (!err)
        crontab = hf_cron_index_put(index, path, &record);
    free(record.list.jobs);
    if (!crontab)
        return err == HF_ERR_DAMAGED;
    crontab->changed = change->record.changed;
    crontab->changed_at = now;
    return true;
}

bool hf_cron_index_has_own_jobs(const struct hf_cron_index *index,
                                const struct hf_crontab *list)
{
    const struct hf_crontab_entry *line;

    if (!list->own_key)
        return false;
    line = hf_cron_index_lines(index, list->own_key);
    while (line && line->list->record.silent_ms)
        line = line->next;
    return !line || !list->record.silent_ms;
}

void hf_cron_index_take_host(const struct hf_cron_index *index, size_t *at,
                             struct hf_cron_host *to)
{
    const struct hf_crontab *first = index->crontabs[*at];
    const char *problem = "";
    uint64_t more = 0;

    *to = (struct hf_cron_host){.seen_ms = first->heard_ms, .is_silent = true};
    memcpy(to->id, first->path + strlen(HF_PATH_CRON), sizeof(to->id) - 1);
    memcpy(to->identity, first->record.identity, sizeof(to->identity));
    memcpy(to->host, first->record.list.host, sizeof(to->host));
    for (; *at < index->count && is_same_host(index->crontabs[*at], first);
         (*at)++) {
        const struct hf_cron_record *record = &index->crontabs[*at]->record;

        to->has_own_jobs |=
            hf_cron_index_has_own_jobs(index, index->crontabs[*at]);
        if (record->silent_ms)
            continue;
        to->is_silent = false;
        to->unwatched += record->list.unwatched;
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
        free(index->crontabs[i]);
    free(index->crontabs);
    index->crontabs = NULL;
    index->count = index->capacity = 0;
    hf_table_clear(&index->chains);
    hf_table_clear(&index->twins);
    hf_table_clear(&index->ephemeral);
}
