/* SPDX-License-Identifier: Apache-2.0 */
/* The index of jobs, and its loader; see core/job/job_index.h. */
#include "core/job/job_index.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/words.h"
#include "core/op.h"

#define PATH_HOLDS HF_PATH_ROOT "hold/"
#define PATH_SHARES HF_PATH_ROOT "share/"
/* The pauses let an arbiter serve its clients between two pages, and collect
 * the changes of many commits for one step. */
#define PAGE_PAUSE hf_duration_ms(1)
#define WATCH_PAUSE hf_duration_ms(20)
#define WAIT_PAUSE hf_duration_ms(5)

/* After LOAD and LOAD_CRON, an arbiter stays in WATCH. A tool goes through the
 * others. */
enum {
    LOAD,
    LOAD_CRON,
    WATCH,
    CHECK_LEASES,
    READ_SHARE,
    CHECK_SHARE,
    READ_ENDED_SHARES
};
enum { READ_JOBS, READ_HOLDS };
enum { PAGE = 256, CRON_PAGE = 16 };

/* ---- the entries --------------------------------------------------------- */

size_t hf_job_index_seek(const struct hf_job_index *index, const char *key)
{
    return hf_array_seek(index->entries, index->count,
                         offsetof(struct hf_job_entry, key), key);
}

bool hf_job_entry_is_held(const struct hf_job_entry *entry)
{
    return entry->holder_lease &&
           memcmp(entry->run_id, entry->holder_run_id, HF_GRANT_ID_SIZE) == 0;
}

struct hf_due hf_job_entry_due(const struct hf_core *core,
                               const struct hf_job_entry *entry)
{
    int64_t known_ms =
        hf_time_since(core->now, entry->due_seen_at).ns / 1000000;
    int64_t seen_ms = core->wall.ns / 1000000 - known_ms;
    struct hf_due due = entry->facts.due;

    if (due.every_ms && known_ms > due.every_ms) {
        due.since_ms = MIN(due.since_ms, seen_ms);
        due.ok_ms = MIN(due.ok_ms, seen_ms);
    }
    return due;
}

enum hf_err hf_job_entry_decode(const struct hf_job_entry *entry,
                                struct hf_job *job)
{
    struct hf_record record = {.value = hf_bytes_of(entry->record),
                               .changed = entry->changed};
    char path[HF_PATH_SIZE];

    hf_path_of(path, "job", entry->key);
    record.key = hf_bytes_of(path);
    return hf_job_decode(&record, job);
}

void hf_job_index_clear(struct hf_job_index *index)
{
    for (size_t i = 0; i < index->count; i++)
        free(index->entries[i]);
    free(index->entries);
    index->entries = NULL;
    index->count = index->capacity = 0;
    index->is_loaded = false;
    hf_cron_index_clear(&index->cron);
}

/* Copy what follows `prefix` in the record's path. Returns false if the path
 * has another prefix. */
static bool key_of(const struct hf_record *record, const char *prefix,
                   char key[HF_KEY_SIZE])
{
    if (!hf_bytes_has_prefix(record->key, hf_bytes_of(prefix)))
        return false;
    snprintf(key, HF_KEY_SIZE, "%.*s", (int)(record->key.size - strlen(prefix)),
             record->key.data + strlen(prefix));
    return true;
}

/* Return the entry of `key`, or NULL. *at is where it is, or belongs. */
static struct hf_job_entry *find(const struct hf_job_index *index,
                                 const char *key, size_t *at)
{
    *at = hf_job_index_seek(index, key);
    if (*at == index->count || strcmp(index->entries[*at]->key, key) != 0)
        return NULL;
    return index->entries[*at];
}

struct hf_job_entry *hf_job_index_find(const struct hf_job_index *index,
                                       const char *key)
{
    size_t at;

    return find(index, key, &at);
}

/* Make an entry without a holder. `text` is the encoding of `job`, or empty if
 * the caller has none. This strips `job` of what the entry does not keep.
 * Returns NULL if out of memory. */
static struct hf_job_entry *new_entry(struct hf_job *job, struct hf_bytes text)
{
    const struct hf_holder *last = &job->last.who;
    const struct hf_job_start *unfinished = &job->unfinished;
    char hosts[2 * (HF_HOST_SIZE + HF_IDENTITY_SIZE) + 1];
    char programs[2 * HF_PROGRAM_SIZE + 1];
    bool has_output = job->output[0] || job->success_output[0];
    struct hf_job_facts facts = hf_job_facts_of(job);
    struct hf_value record = {.text = NULL};
    struct hf_job_entry *entry;

    snprintf(hosts, sizeof(hosts), "%s\n%s\n%s\n%s\n", last->host,
             last->identity, unfinished->host, unfinished->identity);
    snprintf(programs, sizeof(programs), "%s\n%s\n", last->program,
             unfinished->program);
    if (!text.size || has_output || facts.is_damaged) {
        hf_job_drop_output(job);
        if (hf_job_encode(job, &record))
            return NULL;
        text = hf_bytes_of(record.text);
    }
    entry = calloc(1, sizeof(*entry) + strlen(job->last.key) + strlen(hosts) +
                          strlen(programs) + text.size + 4);
    if (entry) {
        char *room = entry->key;

        (void)hf_pack_text(&room, job->last.key);
        entry->hosts = hf_pack_text(&room, hosts);
        entry->programs = hf_pack_text(&room, programs);
        entry->record = memcpy(room, text.data, text.size);
        entry->facts = facts;
        entry->has_output = has_output;
        memcpy(entry->run_id, unfinished->run.id, HF_GRANT_ID_SIZE);
    }
    hf_value_clear(&record);
    return entry;
}

/* Add or replace the entry for `job`, with `text` as for new_entry. Returns
 * false if out of memory. */
static bool put_entry(struct hf_core *core, struct hf_job *job,
                      struct hf_bytes text, uint64_t changed)
{
    struct hf_job_index *index = &core->jobs;
    struct hf_job_entry *entry, *old;
    size_t at;

    if (!HF_ARRAY_RESERVE(index->entries, index->count, index->capacity))
        return false;
    entry = new_entry(job, text);
    if (!entry)
        return false;
    entry->changed = changed;
    entry->due_seen_at = core->now;
    entry->listed_at = core->now;
    entry->changed_ms = core->wall.ns / 1000000;
    old = find(index, entry->key, &at);
    if (old) {
        memcpy(entry->holder_run_id, old->holder_run_id, HF_GRANT_ID_SIZE);
        entry->holder_lease = old->holder_lease;
        if (old->facts.due.ok_ms == job->due.ok_ms &&
            old->facts.due.since_ms == job->due.since_ms)
            entry->due_seen_at = old->due_seen_at;
        if (old->facts.listed_ms)
            entry->listed_at = old->listed_at;
        free(old);
    } else {
        memmove(&index->entries[at + 1], &index->entries[at],
                (index->count++ - at) * sizeof(*index->entries));
    }
    index->entries[at] = entry;
    return true;
}

/* Add or replace the entry for a job's record. Returns false if out of memory.
 */
static bool put_job(struct hf_core *core, const struct hf_record *record)
{
    struct hf_job job;

    if (hf_job_cache_decode(hf_memo_records(core), record, &job) ==
        HF_ERR_NOMEM)
        return false;
    /* Holdfast has not written a record whose path has no valid key. */
    return !job.last.key[0] ||
           put_entry(core, &job, record->value, record->changed);
}

/* Apply a change if it is that of a job. Returns false if out of memory. */
static bool change_job(struct hf_core *core, const struct hf_change *change)
{
    struct hf_job_index *index = &core->jobs;
    const struct hf_job_entry *entry;
    char key[HF_KEY_SIZE];
    size_t at;

    if (!key_of(&change->record, HF_PATH_JOBS, key))
        return true;
    entry = find(index, key, &at);
    /* A page or a release may have been ahead of the watch. */
    if (entry && entry->changed >= change->revision)
        return true;
    if (!change->is_delete)
        return put_job(core, &change->record);
    if (entry) {
        free(index->entries[at]);
        memmove(&index->entries[at], &index->entries[at + 1],
                (--index->count - at) * sizeof(*index->entries));
    }
    return true;
}

/* Apply a change if it is that of a job's hold. Returns false if out of memory.
 */
static bool change_hold(struct hf_core *core, const struct hf_change *change)
{
    struct hf_job_entry *entry = NULL;
    char key[HF_KEY_SIZE];
    struct hf_holder who;
    enum hf_err err;
    size_t at;

    if (key_of(&change->record, PATH_HOLDS, key))
        entry = find(&core->jobs, key, &at);
    if (!entry)
        return true;
    entry->holder_lease = 0;
    entry->changed_ms = core->wall.ns / 1000000;
    if (change->is_delete)
        return true;
    err = hf_holder_cache_decode(hf_memo_records(core), change->record.value,
                                 &who, NULL);
    if (!err) {
        memcpy(entry->holder_run_id, who.run.id, HF_GRANT_ID_SIZE);
        entry->holder_lease = change->record.lease;
    }
    return err != HF_ERR_NOMEM;
}

bool hf_job_index_add_crontabs(struct hf_core *core,
                               const struct hf_cron_list *list)
{
    const struct hf_cron_record record = {.list = *list};

    for (size_t i = 0; i < list->job_count; i++) {
        const char *key = list->jobs[i].key;
        struct hf_job job = {.version = HF_RECORD_VERSION};
        struct hf_job_facts *facts;

        memcpy(job.last.key, key, sizeof(job.last.key));
        if (!hf_job_index_find(&core->jobs, key) &&
            !put_entry(core, &job, hf_bytes_of(""), 0))
            return false;
        facts = &core->jobs.entries[hf_job_index_seek(&core->jobs, key)]->facts;
        facts->listed_ms = facts->due.is_forgotten ? facts->due.since_ms
                                                   : list->jobs[i].since_ms;
    }
    return hf_cron_index_put(&core->jobs.cron, HF_PATH_CRON, &record) != NULL;
}

/* ---- grants and releases ------------------------------------------------- */

/* Return whether the index follows the store and the epoch that are now in use.
 * In others, the same revision may belong to a different record. */
static bool is_following(const struct hf_core *core)
{
    const struct hf_job_index *index = &core->jobs;

    return core->options.in_arbiter && index->is_loaded && index->loader &&
           core->seal.known && !core->seal.sealed &&
           index->epoch == core->seal.epoch &&
           !memcmp(&index->identity, &core->seal.identity,
                   sizeof(index->identity));
}

bool hf_job_index_recall(struct hf_op *op, const char *key)
{
    const struct hf_job_entry *entry = hf_job_index_find(&op->core->jobs, key);
    struct hf_record record = {.key = hf_bytes_of(op->paths.job)};

    if (!is_following(op->core) || (entry && entry->has_output))
        return false;
    if (entry) {
        record.value = hf_bytes_of(entry->record);
        record.changed = entry->changed;
    }
    /* Without room the record is not put, so no condition would check that it
     * is really absent. */
    if (hf_job_remember(op, entry ? &record : NULL) || hf_job_has_no_room(op)) {
        hf_job_forget(op);
        return false;
    }
    op->job.is_cached = true;
    return true;
}

void hf_job_index_put_written(struct hf_op *op, const char *key,
                              struct hf_job *job)
{
    struct hf_core *core = op->core;
    const struct hf_job_entry *entry = hf_job_index_find(&core->jobs, key);
    uint64_t revision = op->txn.send.store.revision;

    /* If the watch is further, it may have deleted the record again. */
    if (!is_following(core) || revision <= core->jobs.revision ||
        (entry && entry->changed >= revision))
        return;
    snprintf(job->last.key, sizeof(job->last.key), "%s", key);
    /* If memory runs out, the watch still brings the change. */
    (void)put_entry(core, job, hf_bytes_of(op->job.value.text), revision);
}

/* ---- shared runs --------------------------------------------------------- */

/* Describe a share as lost at `revision`. The key is left empty if the share is
 * not that of a job. Returns false if out of memory. */
static bool describe_share(const struct hf_core *core,
                           const struct hf_record *share, uint64_t revision,
                           struct hf_lost_share *to)
{
    struct hf_hold_info info;
    struct hf_error ignored;
    enum hf_err err = hf_record_info(share, &info, &ignored);

    *to = (struct hf_lost_share){.revision = revision,
                                 .identity = core->jobs.identity};
    if (!err && info.who.run.started_ms) {
        memcpy(to->key, info.key, sizeof(to->key));
        to->start = hf_job_start_of(&info.who);
    }
    return err != HF_ERR_NOMEM;
}

/* An arbiter writes a loss to the store. A tool only reads its store, and so
 * changes the entry. Returns false if out of memory. */
static bool lose_share(struct hf_core *core, const struct hf_lost_share *lost)
{
    size_t at;
    const struct hf_job_entry *entry = find(&core->jobs, lost->key, &at);
    struct hf_job job;

    if (!entry || entry->facts.is_damaged)
        return true;
    if (core->options.in_arbiter)
        return hf_lost_share_record(core, lost);
    if (hf_job_entry_decode(entry, &job))
        return false;
    if (!hf_lost_share_apply(lost, &job, entry->changed))
        return true;
    memcpy(job.last.key, lost->key, sizeof(job.last.key));
    return put_entry(core, &job, hf_bytes_of(""), entry->changed);
}

/* Apply a change if a share has ended with its lease. Returns false if out of
 * memory. */
static bool change_share(struct hf_core *core, const struct hf_change *change)
{
    /* A store without a server may remove a share long after its run has died,
     * so there the loss is dated by the grant. */
    uint64_t revision =
        core->options.in_arbiter ? change->revision : change->record.changed;
    struct hf_lost_share lost;

    if (!change->by_lease ||
        !hf_bytes_has_prefix(change->record.key, hf_bytes_of(PATH_SHARES)))
        return true;
    return describe_share(core, &change->record, revision, &lost) &&
           lose_share(core, &lost);
}

/* ---- the loader ---------------------------------------------------------- */

static void end_loader(struct hf_op *op)
{
    op->core->jobs.loader = NULL;
    hf_op_end(op);
}

static void set_no_memory(struct hf_job_index *index)
{
    hf_job_index_clear(index);
    (void)hf_error_set(&index->error, HF_ERR_NOMEM,
                       "out of memory for the list of jobs");
}

static void pause_before(struct hf_op *op, int state, struct hf_duration pause)
{
    op->state = state;
    hf_op_wake_at(op, hf_time_add(op->core->now, pause));
}

/* Jobs and holds are read in one transaction. Otherwise a run that ended
 * between the two reads would seem to be lost. */
static void read_page(struct hf_op *op)
{
    hf_op_prefixes(op, op->u.job_loader.after);
    hf_txn_begin(&op->txn);
    hf_txn_range(&op->txn, HF_THEN, HF_PATH_JOBS, op->paths.job, PAGE);
    hf_txn_range(&op->txn, HF_THEN, PATH_HOLDS, op->paths.hold, PAGE);
    hf_op_send(op, &op->txn.send);
}

static void read_cron_page(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    hf_txn_range(&op->txn, HF_THEN, HF_PATH_CRON, op->u.job_loader.after,
                 CRON_PAGE);
    hf_op_send(op, &op->txn.send);
}

/* Returns false if out of memory. */
static bool take_cron_page(struct hf_op *op)
{
    const struct hf_action_result *lists = hf_txn_list_of(&op->txn, 0);
    struct hf_job_index *index = &op->core->jobs;

    for (size_t i = 0; i < lists->record_count; i++) {
        const struct hf_change put = {.record = lists->records[i]};

        if (!hf_cron_index_apply(&index->cron, &put, op->core->now))
            return false;
    }
    index->is_loaded =
        !hf_range_goes_on(lists, op->u.job_loader.after, HF_KEY_SIZE);
    index->loaded_revision = op->txn.send.store.revision;
    pause_before(op, index->is_loaded ? WATCH : LOAD_CRON, PAGE_PAUSE);
    return true;
}

static void watch(struct hf_op *op)
{
    struct hf_store_request *store = &op->txn.send.store;

    hf_store_request_clear(store);
    store->kind = HF_STORE_WATCH;
    store->prefix = hf_bytes_of(HF_PATH_ROOT);
    store->after = op->core->jobs.revision;
    /* A JOB_LIST may be waiting for a revision that has no change of ours. */
    store->until = store->after + 1;
    hf_send(op->core, op, &op->txn.send);
}

/* Read the changes of shares since the revision `after`, or end if that is the
 * latest. */
static void read_ended_shares(struct hf_op *op, uint64_t after)
{
    struct hf_store_request *store = &op->txn.send.store;
    struct hf_job_index *index = &op->core->jobs;

    if (after >= index->revision) {
        index->is_loaded = true;
        end_loader(op);
        return;
    }
    hf_store_request_clear(store);
    store->kind = HF_STORE_WATCH;
    store->prefix = hf_bytes_of(PATH_SHARES);
    store->after = after;
    store->until = index->revision;
    op->state = READ_ENDED_SHARES;
    hf_op_send(op, &op->txn.send);
}

static bool take_ended_shares(struct hf_op *op)
{
    const struct hf_store_request *store = &op->txn.send.store;

    for (size_t i = 0; i < store->change_count; i++) {
        if (!change_share(op->core, &store->changes[i]))
            return false;
    }
    read_ended_shares(op, store->outcome == HF_OUTCOME_REFUSED
                              ? MAX(store->compacted, store->after + 1)
                              : store->revision);
    return true;
}

static void read_next_share(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    hf_txn_range(&op->txn, HF_THEN, PATH_SHARES, op->u.job_loader.share_path,
                 1);
    op->state = READ_SHARE;
    hf_op_send(op, &op->txn.send);
}

static bool take_share(struct hf_op *op)
{
    const struct hf_action_result *found = hf_txn_list_of(&op->txn, 0);
    const struct hf_record *share = found->records;

    /* Holdfast writes no path that is too long to continue from. */
    if (!found->record_count || share->key.size >= HF_PATH_SIZE) {
        read_ended_shares(op, 0);
        return true;
    }
    if (!describe_share(op->core, share, share->changed,
                        &op->u.job_loader.share))
        return false;
    snprintf(op->u.job_loader.share_path, HF_PATH_SIZE, "%.*s",
             (int)share->key.size, share->key.data);
    op->state = CHECK_SHARE;
    (void)hf_op_lease_request(op, HF_STORE_LEASE_SHOW, share->lease);
    hf_op_send(op, &op->txn.send);
    return true;
}

static bool take_lease_of_share(struct hf_op *op)
{
    if (hf_lease_is_dead(&op->txn.send.store) &&
        !lose_share(op->core, &op->u.job_loader.share))
        return false;
    read_next_share(op);
    return true;
}

/* Ask for the lease of the next job that is held, or go on to the shares. */
static void check_next_lease(struct hf_op *op)
{
    struct hf_job_index *index = &op->core->jobs;
    size_t *next = &op->u.job_loader.next;

    while (*next < index->count && !hf_job_entry_is_held(index->entries[*next]))
        (*next)++;
    if (*next == index->count) {
        read_next_share(op);
        return;
    }
    op->state = CHECK_LEASES;
    (void)hf_op_lease_request(op, HF_STORE_LEASE_SHOW,
                              index->entries[*next]->holder_lease);
    hf_op_send(op, &op->txn.send);
}

static void take_lease(struct hf_op *op)
{
    size_t at = op->u.job_loader.next++;

    if (hf_lease_is_dead(&op->txn.send.store))
        op->core->jobs.entries[at]->holder_lease = 0;
    check_next_lease(op);
}

/* Add the jobs of a page, as far as its holds reach. Returns false if out of
 * memory. */
static bool take_page(struct hf_op *op)
{
    const struct hf_action_result *jobs = hf_txn_list_of(&op->txn, READ_JOBS);
    const struct hf_action_result *holds = hf_txn_list_of(&op->txn, READ_HOLDS);
    struct hf_job_index *index = &op->core->jobs;
    char *after = op->u.job_loader.after;
    char holds_end[HF_KEY_SIZE] = "";
    size_t taken;

    /* Later pages are newer, but to apply a change twice does no harm. */
    if (!after[0])
        index->revision = op->txn.send.store.revision;
    if (holds->count > holds->record_count)
        (void)key_of(&holds->records[holds->record_count - 1], PATH_HOLDS,
                     holds_end);
    for (taken = 0; taken < jobs->record_count; taken++) {
        (void)key_of(&jobs->records[taken], HF_PATH_JOBS, after);
        if (holds_end[0] && strcmp(after, holds_end) > 0) {
            memcpy(after, holds_end, HF_KEY_SIZE);
            break;
        }
        if (!put_job(op->core, &jobs->records[taken]))
            return false;
    }
    for (size_t i = 0; i < holds->record_count; i++) {
        const struct hf_change put = {.record = holds->records[i]};

        if (!change_hold(op->core, &put))
            return false;
    }
    if (taken < jobs->record_count || jobs->count > jobs->record_count) {
        pause_before(op, LOAD, PAGE_PAUSE);
    } else if (op->core->options.in_arbiter) {
        after[0] = '\0';
        pause_before(op, LOAD_CRON, PAGE_PAUSE);
    } else {
        check_next_lease(op);
    }
    return true;
}

/* Jobs come first, because the first grant of a job creates the entry to which
 * its hold belongs. Returns false if out of memory. */
static bool take_changes(struct hf_op *op)
{
    const struct hf_store_request *store = &op->txn.send.store;

    for (size_t i = 0; i < store->change_count; i++) {
        if (!change_job(op->core, &store->changes[i]) ||
            !hf_cron_index_apply(&op->core->jobs.cron, &store->changes[i],
                                 op->core->now))
            return false;
    }
    for (size_t i = 0; i < store->change_count; i++) {
        if (!change_hold(op->core, &store->changes[i]) ||
            !change_share(op->core, &store->changes[i]))
            return false;
    }
    op->core->jobs.revision = store->revision;
    pause_before(op, WATCH, WATCH_PAUSE);
    return true;
}

/* Use the store's answer, and go on. Returns false if out of memory. */
static bool take_answer(struct hf_op *op)
{
    switch (op->state) {
    case LOAD:
        return take_page(op);
    case LOAD_CRON:
        return take_cron_page(op);
    case WATCH:
        return take_changes(op);
    case CHECK_LEASES:
        take_lease(op);
        return true;
    case READ_SHARE:
        return take_share(op);
    case CHECK_SHARE:
        return take_lease_of_share(op);
    default:
        return take_ended_shares(op);
    }
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_job_index *index = &op->core->jobs;
    enum hf_outcome outcome = send->store.outcome;

    if (outcome == HF_OUTCOME_FAILED || outcome == HF_OUTCOME_UNKNOWN) {
        index->error = send->store.error;
        end_loader(op);
    } else if (outcome == HF_OUTCOME_REFUSED && op->state <= WATCH) {
        /* The store no longer has the changes that we need. */
        hf_job_index_clear(index);
        op->u.job_loader.after[0] = '\0';
        pause_before(op, LOAD, WATCH_PAUSE);
    } else if (!take_answer(op)) {
        set_no_memory(index);
        end_loader(op);
    }
}

static void go_on(struct hf_op *op)
{
    if (op->state == WATCH)
        watch(op);
    else if (op->state == LOAD_CRON)
        read_cron_page(op);
    else
        read_page(op);
}

void hf_job_index_open(struct hf_core *core,
                       const struct hf_store_identity *identity)
{
    static const struct hf_op_kind loader = {
        .name = "JOB_INDEX",
        .size = sizeof(((struct hf_op *)0)->u.job_loader),
        .answer = answer,
        .timer = go_on,
    };
    struct hf_job_index *index = &core->jobs;
    bool is_outdated =
        !core->options.in_arbiter || index->epoch != core->seal.epoch ||
        memcmp(&index->identity, identity, sizeof(*identity)) != 0;

    if (index->loader && !is_outdated)
        return;
    if (index->loader)
        end_loader(index->loader);
    if (is_outdated || !index->is_loaded) {
        hf_job_index_clear(index);
        memcpy(index->cron.hash_key, core->options.session_key_at,
               sizeof(index->cron.hash_key));
    }
    index->identity = *identity;
    index->epoch = core->seal.epoch;
    index->error.code = HF_ERR_OK;
    index->loader = hf_op_new(core, &loader, NULL);
    if (!index->loader) {
        set_no_memory(index);
        return;
    }
    index->loader->state = index->is_loaded ? WATCH : LOAD;
    go_on(index->loader);
}

static bool has_revision(const struct hf_core *core, uint64_t revision)
{
    const struct hf_job_index *index = &core->jobs;

    if (!core->options.in_arbiter)
        return index->is_loaded;
    return index->is_loaded && index->revision >= revision &&
           index->revision >= index->loaded_revision;
}

struct hf_index_wait hf_index_wait_for_answer(const struct hf_op *op)
{
    return (struct hf_index_wait){
        .revision = op->txn.send.store.revision,
        .give_up_at =
            hf_time_add(op->core->now, op->core->options.answer_limit),
    };
}

bool hf_job_index_require(struct hf_op *op, const struct hf_index_wait *wait)
{
    const struct hf_core *core = op->core;

    if (has_revision(core, wait->revision))
        return true;
    if (core->jobs.error.code)
        hf_op_fail_with(op, &core->jobs.error);
    else if (hf_time_reached(wait->give_up_at, core->now))
        hf_op_fail(op, HF_ERR_UNAVAILABLE,
                   "the jobs are still being read from the store; try again");
    else
        hf_op_wake_at(op, hf_time_add(core->now, WAIT_PAUSE));
    return false;
}

const char *hf_core_next_watched_job(const struct hf_core *core, size_t *at,
                                     struct hf_job_times *times)
{
    while (*at < core->jobs.count) {
        const struct hf_job_entry *entry = core->jobs.entries[(*at)++];

        if (entry->facts.listed_ms || entry->facts.due.every_ms) {
            *times = entry->facts.times;
            return entry->key;
        }
    }
    return NULL;
}
