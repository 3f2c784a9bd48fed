/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lists that hosts send with CRON_SYNC: their records, and their copies in
 * the index of jobs (core/job/job_index.h). A *line* is one job in one list.
 * Private to the core.
 */
#ifndef HF_CORE_CRON_INDEX_H
#define HF_CORE_CRON_INDEX_H

#include "base/hash_table.h"
#include "base/siphash.h"
#include "core/record.h"

/* A list is at cron/HOST-ID/UID/PART, so the lists of a host are neighbours. */
#define HF_PATH_CRON HF_PATH_ROOT "cron/"
enum { HF_CRON_PATH_SIZE = 64 };

/* The record of a list. Times are in ms since 1970, by the service's clock. */
struct hf_cron_record {
    struct hf_cron_list list;
    char identity[HF_IDENTITY_SIZE];
    int64_t seen_ms;     /* when the host last sent it */
    int64_t silent_ms;   /* when an expiry pass found the host silent, or 0 */
    int64_t returned_ms; /* when the host last ended such a silence, or 0 */
    /* These are as in struct hf_caller. */
    int64_t issued_ms;
    bool is_ephemeral;
};

struct hf_crontab_entry {
    /* The lines of one key form a chain, in no particular order. */
    struct hf_crontab_entry *previous;
    struct hf_crontab_entry *next;
    /* So do those with one work_digest, unless that is 0. */
    struct hf_crontab_entry *previous_twin;
    struct hf_crontab_entry *next_twin;
    const struct hf_crontab *list;
    const char *key;
    const char *class_name;
    const char *schedule;
    const struct hf_zone *zone; /* of the schedule; periods have the list's */
    uint64_t digest;            /* see hf_cron_job_digest */
    /* These are as in struct hf_cron_job. */
    int64_t delay_ms;
    int64_t period_ms;
    int64_t since_ms;
    uint64_t command_digest;
    uint64_t work_digest;
    int64_t command_since_ms;
    bool until_success;
    bool has_interval;
    /* The last argument and result of hf_schedule_next, because every poll asks
     * the same until the job runs. */
    int64_t cached_after_ms;
    int64_t cached_next_ms;
};

/* One list. The strings and zones of its lines are in the same allocation. */
struct hf_crontab {
    char path[HF_CRON_PATH_SIZE];
    struct hf_cron_record record; /* without its jobs */
    struct hf_zone zone;
    uint64_t changed;          /* the revision of the record's last change */
    struct hf_time changed_at; /* when the index got that change */
    int64_t heard_ms;          /* the latest seen_ms of its host's lists */
    int64_t returned_ms;       /* and their latest returned_ms */
    const char *own_key; /* its first key below local/IDENTITY/, or NULL */
    /* For an ephemeral host: a hash of how the keys of its own jobs begin. */
    uint64_t own_keys_id;
    /* It has no certificate, and another machine has since sent a list with its
     * identity and host name. */
    bool has_successor;
    size_t count;
    struct hf_crontab_entry lines[];
};

static inline bool hf_cron_line_is_silent(const struct hf_crontab_entry *line)
{
    return line->list->record.silent_ms != 0;
}

/* Return the offset from UTC, in minutes, that the line has at `now_ms`. */
static inline int64_t hf_cron_line_offset(const struct hf_crontab_entry *line,
                                          int64_t now_ms)
{
    return hf_zone_span_at(line->zone, now_ms)->offset;
}

/* An index of zeros is empty. */
struct hf_cron_index {
    struct hf_crontab **crontabs; /* ordered by path */
    size_t count;
    size_t capacity;
    struct hf_table chains; /* the first line, by a hash of the key */
    /* The last list of each ephemeral host, by its `own_keys_id`. */
    struct hf_table ephemeral;
    struct hf_table twins; /* the first line, by its work_digest */
    uint8_t hash_key[HF_SIPHASH_KEY_SIZE]; /* may change while it is empty */
};

/* Return what is wrong with a list, or NULL. */
const char *hf_cron_list_mistake(const struct hf_cron_list *list);

/* Return a number that differs if two lines disagree about the schedule, the
 * period or the user. */
uint64_t hf_cron_job_digest(const struct hf_cron_job *job, const char *user);

/* Encode a record, replacing *to. Errors: NOMEM, USAGE (it is too long). */
enum hf_err hf_cron_encode(const struct hf_cron_record *record,
                           struct hf_value *to);

/* Decode a record. The caller frees to->list.jobs, also after an error. Errors:
 * NOMEM, DAMAGED. */
enum hf_err hf_cron_decode(struct hf_bytes value, struct hf_cron_record *to);

/* Add or replace the list at `path`, which must have no mistake. Returns its
 * entry, or NULL if out of memory. */
struct hf_crontab *hf_cron_index_put(struct hf_cron_index *index,
                                     const char *path,
                                     const struct hf_cron_record *record);

/* Apply a change if it is that of a list. A damaged list counts as deleted
 * until its host replaces it. Returns false if out of memory. */
bool hf_cron_index_apply(struct hf_cron_index *index,
                         const struct hf_change *change, struct hf_time now);

/* Return the position of the first entry whose path is not less than `path`. */
size_t hf_cron_index_seek(const struct hf_cron_index *index, const char *path);

/* Return the list at `path`, or NULL. */
const struct hf_crontab *hf_cron_index_find(const struct hf_cron_index *index,
                                            const char *path);

/* Return the first line of `key`, or NULL. It is valid until the index
 * changes. */
struct hf_crontab_entry *hf_cron_index_lines(const struct hf_cron_index *index,
                                             const char *key);

/* If `key` is that of an ephemeral host's own job, listed or not, return the
 * last list of that host. Otherwise return NULL. */
const struct hf_crontab *
hf_cron_index_ephemeral_owner(const struct hf_cron_index *index,
                              const char *key);

/* Return whether the list has jobs that run only for its host. Those of a host
 * that was renamed count only in its new list. */
bool hf_cron_index_has_own_jobs(const struct hf_cron_index *index,
                                const struct hf_crontab *list);

/* Describe the host whose first list is at position *at, and move *at to the
 * next host. */
void hf_cron_index_take_host(const struct hf_cron_index *index, size_t *at,
                             struct hf_cron_host *to);

/* Free all entries. */
void hf_cron_index_clear(struct hf_cron_index *index);

#endif
