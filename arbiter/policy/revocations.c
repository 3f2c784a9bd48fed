/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The revocations in memory, in the file and in the store; see revocations.h.
 * The file and the records have the same format: one line of JSON for each
 * revocation.
 */
#include "arbiter/policy/revocations.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "arbiter/policy/document.h"
#include "base/hash_table.h"
#include "base/siphash.h"
#include "core/record.h"

#define LOG_PATH HF_PATH_ROOT "revocations/"
/* The longest lifetime of a host's certificate, and a month for clocks that
 * disagree. The host's record cannot give a shorter time, because the store
 * need not have a record of every certificate. */
#define KEEP_OWN_CA_MS (INT64_C(86400000) * (HF_HOST_DAYS_MAX + 30))
#define SAVE_RETRY_AFTER hf_duration_ms(60000)

enum {
    LOG_PATH_SIZE = 64,
    /* No line is added to a record of this size. Together with PAGE_RECORDS,
     * this limits how long one answer of the store occupies the event loop. */
    RECORD_FULL_BYTES = 8192,
    PAGE_RECORDS = 128,
    FILE_BYTES_MAX = 1 << 30,
    /* How many revocations are examined for their end when one is added. */
    SWEPT = 4
};

/* A record of the log. It is freed after its last entry has left it. */
struct record {
    char path[LOG_PATH_SIZE];
    size_t references;
    struct record *next_obsolete;
};

/* A struct hf_revocation without the unused room of its strings. */
struct entry {
    int64_t at_ms;
    char *by;
    struct record *record; /* where the log has this revocation, or NULL */
    struct entry *next_queued;
    bool is_queued;
    bool is_replacement;
    bool is_own_ca;
    char identity[];
};

struct revocations {
    const struct arbiter_context *context;
    struct hf_table entries; /* by id_of their identity */
    size_t swept;            /* the position in `entries` of forget_ended */
    bool has_news;

    /* All entries without a record, and some that have since got one. */
    struct entry *queued;
    struct record *obsolete;       /* the records that no entry needs */
    char last_path[LOG_PATH_SIZE]; /* the last record that was read, or "" */
    char written_paths[REVOCATIONS_WRITE_ACTIONS_MAX][LOG_PATH_SIZE];
    struct hf_buf written;

    struct hf_buf unsaved; /* the lines that the file lacks */
    /* This arbiter has written the file, and no write has failed since. */
    bool can_append;
    bool is_saving;
    bool has_failed;
    struct hf_time retry_at;
};

static const struct hf_field fields[] = {
    HF_FIELD(struct hf_revocation, identity, TEXT, ALWAYS),
    HF_FIELD(struct hf_revocation, by, TEXT, ALWAYS),
    HF_FIELD(struct hf_revocation, at_ms, I64, ALWAYS),
    HF_FIELD(struct hf_revocation, is_replacement, BOOL, OPTIONAL),
    HF_FIELD(struct hf_revocation, is_own_ca, BOOL, OPTIONAL),
    HF_FIELD_END,
};

/* ---- the table ----------------------------------------------------------- */

static uint64_t id_of(const struct revocations *set, const char *identity)
{
    char lower[HF_IDENTITY_SIZE] = "";
    size_t size = strnlen(identity, sizeof(lower));

    for (size_t i = 0; i < size; i++)
        lower[i] = (char)tolower((unsigned char)identity[i]);
    return hf_siphash(set->context->hash_key, lower, size);
}

static struct hf_revocation revocation_of(const struct entry *entry)
{
    struct hf_revocation revocation = {.at_ms = entry->at_ms,
                                       .is_replacement = entry->is_replacement,
                                       .is_own_ca = entry->is_own_ca};

    snprintf(revocation.identity, HF_IDENTITY_SIZE, "%s", entry->identity);
    snprintf(revocation.by, HF_IDENTITY_SIZE, "%s", entry->by);
    return revocation;
}

static void add_line(const struct entry *entry, struct hf_buf *to)
{
    struct hf_revocation revocation = revocation_of(entry);

    (void)hf_field_encode(fields, &revocation, to);
    (void)hf_buf_add_str(to, "\n");
}

static void release_record(struct revocations *set, struct record *record)
{
    if (!record || --record->references)
        return;
    record->next_obsolete = set->obsolete;
    set->obsolete = record;
}

/* Take a record out of the list of obsolete records, and free it. */
static void free_obsolete(struct record **link)
{
    struct record *record = *link;

    *link = record->next_obsolete;
    free(record);
}

/* Note which record has the entry. With NULL, the entry has to be stored. */
static void set_record(struct revocations *set, struct entry *entry,
                       struct record *record)
{
    release_record(set, entry->record);
    entry->record = record;
    if (record) {
        record->references++;
    } else if (!entry->is_queued) {
        entry->is_queued = true;
        entry->next_queued = set->queued;
        set->queued = entry;
    }
}

static void free_entry(struct revocations *set, struct entry *entry)
{
    release_record(set, entry->record);
    free(entry->by);
    free(entry);
}

bool revocation_has_ended(const struct hf_revocation *revocation,
                          int64_t now_ms)
{
    return revocation->is_own_ca && now_ms > KEEP_OWN_CA_MS &&
           revocation->at_ms < now_ms - KEEP_OWN_CA_MS;
}

/* Examine the next few entries, and remove those that had ended at `now_ms`. */
static void forget_ended(struct revocations *set, int64_t now_ms)
{
    for (int i = 0; i < SWEPT; i++) {
        struct entry *entry = hf_table_next(&set->entries, &set->swept);
        struct hf_revocation revocation;

        if (!entry) {
            set->swept = 0;
            continue;
        }
        revocation = revocation_of(entry);
        if (entry->is_queued || !revocation_has_ended(&revocation, now_ms))
            continue;
        (void)hf_table_remove(&set->entries, id_of(set, entry->identity));
        free_entry(set, entry);
        set->swept--;
    }
}

/* Add an entry that covers no certificate yet. Returns NULL if out of memory.
 */
static struct entry *new_entry(struct revocations *set, const char *identity)
{
    struct entry *entry = calloc(1, sizeof(*entry) + strlen(identity) + 1);

    if (!entry || !hf_table_add(&set->entries, id_of(set, identity), entry)) {
        free(entry);
        return NULL;
    }
    memcpy(entry->identity, identity, strlen(identity));
    entry->is_own_ca = true;
    return entry;
}

/* Like revocations_add. `record` is where the revocation was read, or NULL. */
static enum hf_err merge(struct revocations *set,
                         const struct hf_revocation *revocation,
                         struct record *record, struct hf_error *error)
{
    struct entry *entry =
        hf_table_find(&set->entries, id_of(set, revocation->identity));
    char *by;

    /* The key of the hash is secret, and each start chooses another. */
    if (entry && strcasecmp(entry->identity, revocation->identity) != 0)
        return hf_error_set(
            error, HF_ERR_NOMEM,
            "two revoked identities have the same hash; restart the arbiter");
    if (entry && entry->at_ms == revocation->at_ms && record)
        set_record(set, entry, record);
    if (entry && entry->at_ms >= revocation->at_ms)
        return HF_ERR_OK;
    by = strdup(revocation->by);
    if (by && !entry)
        entry = new_entry(set, revocation->identity);
    if (!by || !entry) {
        free(by);
        return hf_error_set(error, HF_ERR_NOMEM,
                            "out of memory for the revocations");
    }
    free(entry->by);
    entry->by = by;
    entry->at_ms = revocation->at_ms;
    entry->is_replacement = revocation->is_replacement;
    entry->is_own_ca &= revocation->is_own_ca;
    set_record(set, entry, record);
    add_line(entry, &set->unsaved);
    set->has_news = true;
    /* Our clock alone is not trusted with this: if it jumped ahead for a
     * moment, the revocations would be gone for good. */
    forget_ended(set, MIN(revocation->at_ms, set->context->wall.ns / 1000000));
    return HF_ERR_OK;
}

static enum hf_err merge_lines(struct revocations *set, struct hf_bytes text,
                               struct record *record, struct hf_error *error)
{
    while (text.size) {
        const char *end = memchr(text.data, '\n', text.size);
        size_t size = end ? (size_t)(end - text.data) + 1 : text.size;
        struct hf_revocation revocation;

        if (hf_field_decode(fields, text.data, size, &revocation, error) ||
            merge(set, &revocation, record, error)) {
            if (error->code == HF_ERR_USAGE)
                error->code = HF_ERR_DAMAGED;
            return error->code;
        }
        text.data += size;
        text.size -= size;
    }
    return HF_ERR_OK;
}

struct revocations *revocations_new(const struct arbiter_context *context)
{
    struct revocations *set = calloc(1, sizeof(*set));

    if (!set)
        return NULL;
    set->context = context;
    hf_buf_init(&set->written, HF_STORE_VALUE_BYTES_MAX);
    hf_buf_init(&set->unsaved, FILE_BYTES_MAX);
    return set;
}

void revocations_free(struct revocations *set)
{
    struct entry *entry;

    if (!set)
        return;
    for (size_t at = 0; (entry = hf_table_next(&set->entries, &at));)
        free_entry(set, entry);
    while (set->obsolete)
        free_obsolete(&set->obsolete);
    hf_table_clear(&set->entries);
    hf_buf_clear(&set->written);
    hf_buf_clear(&set->unsaved);
    free(set);
}

enum hf_err revocations_add(struct revocations *set,
                            const struct hf_revocation *revocation,
                            struct hf_error *error)
{
    return merge(set, revocation, NULL, error);
}

bool revocations_find(const struct revocations *set, const char *identity,
                      struct hf_revocation *to)
{
    const struct entry *entry =
        hf_table_find(&set->entries, id_of(set, identity));

    if (!entry || strcasecmp(entry->identity, identity) != 0)
        return false;
    *to = revocation_of(entry);
    return true;
}

size_t revocations_count(const struct revocations *set)
{
    return set->entries.count;
}

bool revocations_take_news(struct revocations *set)
{
    bool has_news = set->has_news;

    set->has_news = false;
    return has_news;
}

/* ---- the file ------------------------------------------------------------ */

enum hf_err revocations_load(struct revocations *set,
                             struct hf_durable_file *file,
                             struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(FILE_BYTES_MAX);
    int errnum = file ? file->ops->read(file, &text) : ENOENT;
    struct hf_bytes lines = {text.data, text.size};
    enum hf_err err = HF_ERR_OK;

    /* A crash during an append can leave an incomplete last line. */
    while (lines.size && lines.data[lines.size - 1] != '\n')
        lines.size--;
    if (errnum && errnum != ENOENT && errnum != ENOTDIR)
        err = hf_error_set_errno(error, HF_ERR_CONFIG, errnum, "cannot read %s",
                                 file->path);
    else if (!errnum && merge_lines(set, lines, NULL, error))
        err = hf_error_wrap(error,
                            "%s is damaged or too new; you can remove it if "
                            "the store has lost no data",
                            file->path);
    hf_buf_clear(&text);
    return err;
}

static void finish_save(struct revocations *set, struct hf_durable_file *file,
                        bool blocks)
{
    int errnum = file->ops->finish_write(file, blocks);

    if (errnum == EINPROGRESS)
        return;
    /* After a failed append, replace the file at once. Replacing takes time, so
     * if that has failed, wait before the next attempt. */
    if (errnum && !set->can_append) {
        set->retry_at = hf_time_add(set->context->now, SAVE_RETRY_AFTER);
        context_log(set->context, ARBITER_WARNING,
                    "cannot write %s: %s; a restore of the store may bring "
                    "back revoked hosts",
                    file->path, strerror(errnum));
    }
    set->is_saving = false;
    set->has_failed = errnum != 0;
    set->can_append = errnum == 0;
}

static void clear_unsaved(struct revocations *set)
{
    hf_buf_clear(&set->unsaved);
    hf_buf_init(&set->unsaved, FILE_BYTES_MAX);
}

/* The first write after a start replaces the file, which removes outdated and
 * incomplete lines. */
static void start_save(struct revocations *set, struct hf_durable_file *file)
{
    const struct entry *entry;

    if (set->can_append) {
        file->ops->start_append(file, &set->unsaved);
    } else {
        clear_unsaved(set);
        for (size_t at = 0; (entry = hf_table_next(&set->entries, &at));)
            add_line(entry, &set->unsaved);
        file->ops->start_write(file, &set->unsaved);
    }
    clear_unsaved(set);
    set->is_saving = true;
}

void revocations_save(struct revocations *set, struct hf_durable_file *file,
                      bool blocks)
{
    if (!file) {
        clear_unsaved(set);
        return;
    }
    for (;;) {
        if (set->is_saving)
            finish_save(set, file, blocks);
        if (set->is_saving ||
            !hf_time_reached(set->retry_at, set->context->now))
            return;
        if (!set->unsaved.size && !set->unsaved.failed && !set->has_failed)
            return;
        start_save(set, file);
    }
}

/* ---- the log in the store ------------------------------------------------ */

void revocations_prepare_read(
    struct revocations *set, struct hf_action actions[REVOCATIONS_READ_ACTIONS])
{
    actions[0] = (struct hf_action){
        .kind = HF_DO_GET,
        .key = hf_bytes_of(set->last_path[0] ? set->last_path : LOG_PATH)};
    actions[1] = (struct hf_action){.kind = HF_DO_RANGE,
                                    .key = hf_bytes_of(LOG_PATH),
                                    .value = hf_bytes_of(set->last_path),
                                    .limit = PAGE_RECORDS};
}

/* Forget what the log has, so that it is read again from its beginning. */
static void forget_log(struct revocations *set)
{
    struct entry *entry;

    for (size_t at = 0; (entry = hf_table_next(&set->entries, &at));)
        set_record(set, entry, NULL);
    while (set->obsolete)
        free_obsolete(&set->obsolete);
    set->last_path[0] = '\0';
}

static enum hf_err merge_record(struct revocations *set,
                                const struct hf_record *found,
                                struct hf_error *error)
{
    struct record *record;
    enum hf_err err;

    if (found->key.size >= LOG_PATH_SIZE ||
        memchr(found->key.data, '\0', found->key.size))
        return hf_error_set(error, HF_ERR_DAMAGED, "its name is invalid");
    record = calloc(1, sizeof(*record));
    if (!record)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    memcpy(record->path, found->key.data, found->key.size);
    memcpy(set->last_path, record->path, LOG_PATH_SIZE);
    record->references = 1;
    err = merge_lines(set, found->value, record, error);
    release_record(set, record);
    /* A record that was read only in part must not be taken for obsolete. */
    if (err)
        forget_log(set);
    return err;
}

enum hf_err revocations_handle_read(struct revocations *set,
                                    const struct hf_action_result *results,
                                    bool *has_more, struct hf_error *error)
{
    const struct hf_action_result *page = &results[1];

    /* If the last record that we know is gone, the store may have been
     * restored, and may lack any of the others. */
    if (set->last_path[0] && !results[0].record_count) {
        forget_log(set);
        *has_more = true;
        return HF_ERR_OK;
    }
    for (size_t i = 0; i < page->record_count; i++) {
        const struct hf_record *found = &page->records[i];

        if (merge_record(set, found, error))
            return hf_error_wrap(
                error, "the record %.*s is damaged or too new; see arbiter(8)",
                (int)found->key.size, found->key.data);
    }
    *has_more = page->count > page->record_count;
    return HF_ERR_OK;
}

bool revocations_has_unstored(struct revocations *set)
{
    while (set->queued && set->queued->record) {
        set->queued->is_queued = false;
        set->queued = set->queued->next_queued;
    }
    return set->queued != NULL;
}

/*
 * Name the record that follows the last one. The name has a sequence number,
 * and a hash of the record and of its predecessor's name. The numbers repeat
 * after a restore, but equal names still imply equal logs up to there.
 */
static void name_next_record(const struct revocations *set,
                             char to[LOG_PATH_SIZE])
{
    static const uint8_t key[HF_SIPHASH_KEY_SIZE] = {0};
    const char *last = set->last_path;
    uint64_t number = *last ? strtoul(last + strlen(LOG_PATH), NULL, 16) : 0;

    snprintf(to, LOG_PATH_SIZE, LOG_PATH "%016" PRIx64 "-%016" PRIx64,
             number + 1,
             hf_siphash(key, last, strlen(last)) ^
                 hf_siphash(key, set->written.data, set->written.size));
}

size_t revocations_prepare_write(
    struct revocations *set,
    struct hf_action actions[REVOCATIONS_WRITE_ACTIONS_MAX],
    struct hf_policy_out *changes)
{
    const struct entry *entry = set->queued;
    struct record **obsolete = &set->obsolete;
    size_t count = 1;

    hf_buf_reset(&set->written);
    for (; entry && set->written.size < RECORD_FULL_BYTES;
         entry = entry->next_queued) {
        struct hf_revocation revocation;

        if (entry->record)
            continue;
        revocation = revocation_of(entry);
        add_line(entry, &set->written);
        if (set->written.failed ||
            !policy_describe_revocation(&revocation, changes))
            return 0;
    }
    name_next_record(set, set->written_paths[0]);
    actions[0] =
        (struct hf_action){.kind = HF_DO_PUT,
                           .key = hf_bytes_of(set->written_paths[0]),
                           .value = {set->written.data, set->written.size}};
    /* An obsolete record may be deleted only when the revocations that replace
     * it are stored, so not while more are queued. If the write fails, the
     * record stays until an arbiter has read it again. */
    while (!entry && *obsolete && count < REVOCATIONS_WRITE_ACTIONS_MAX) {
        char *path = set->written_paths[count];

        /* All arbiters would read the whole log again without this record. */
        if (strcmp((*obsolete)->path, set->last_path) == 0) {
            obsolete = &(*obsolete)->next_obsolete;
            continue;
        }
        memcpy(path, (*obsolete)->path, LOG_PATH_SIZE);
        free_obsolete(obsolete);
        actions[count++] =
            (struct hf_action){.kind = HF_DO_DELETE, .key = hf_bytes_of(path)};
    }
    return count;
}
