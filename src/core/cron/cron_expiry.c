/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The expiry of lists and jobs; see core/cron/cron_expiry.h. It changes one
 * record at a time, and only if that record is still as the index had it. So
 * the passes of several arbiters may overlap, and after any failure the next
 * expiry pass goes on.
 */
#include "core/cron/cron_expiry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/words.h"
#include "core/op.h"

#define ABSENCE hf_duration_ms(15 * HF_PERIOD_MINUTE)
#define SILENT_LIST_KEPT_MS HF_PERIOD_DAY
#define PAUSE hf_duration_ms(10000)
#define OUTAGE hf_duration_ms(HF_OUTAGE_MS)

enum { READ_JOB, WRITE_JOB, READ_LIST, WRITE_LIST };

static int64_t now_ms(const struct hf_core *core)
{
    return core->wall.ns / 1000000;
}

void hf_cron_note_answer(struct hf_core *core, bool is_serving)
{
    struct hf_cron_expiry *expiry = &core->cron_expiry;

    if (!expiry->served_ms)
        expiry->served_ms = now_ms(core);
    if (!expiry->outage_at.ns ||
        hf_time_reached(expiry->outage_at, core->now)) {
        expiry->resumed_at = core->now;
        expiry->resumed_ms = now_ms(core);
        expiry->began_ms = expiry->served_ms;
    }
    if (is_serving) {
        expiry->outage_at = hf_time_add(core->now, OUTAGE);
        expiry->served_ms = now_ms(core);
    }
}

int64_t hf_cron_recent_outage_ms(const struct hf_core *core)
{
    const struct hf_cron_expiry *expiry = &core->cron_expiry;

    return llabs(now_ms(core) - expiry->resumed_ms) < HF_DELAYED_RUN_MS
               ? expiry->began_ms
               : 0;
}

bool hf_cron_may_be_left_behind(const struct hf_core *core, int64_t since_ms,
                                int64_t ttl_ms)
{
    const struct hf_cron_expiry *expiry = &core->cron_expiry;

    /* The poll that ends the outage is still to come. */
    if (!expiry->outage_at.ns || hf_time_reached(expiry->outage_at, core->now))
        return true;
    return since_ms < expiry->resumed_ms &&
           llabs(now_ms(core) - expiry->resumed_ms) < ttl_ms + HF_OUTAGE_MS;
}

static bool is_long_ago(const struct hf_core *core, struct hf_time at)
{
    at = hf_time_max(at, core->cron_expiry.resumed_at);
    return hf_time_reached(hf_time_add(at, ABSENCE), core->now);
}

/* Return whether a revocation covers what `identity` had at `at_ms`. */
static bool is_revoked(const struct hf_core *core, const char *identity,
                       int64_t at_ms, struct hf_revocation *revocation)
{
    const struct hf_core_classes *policy = core->classes;

    return policy->find_revocation &&
           policy->find_revocation(policy->revocations, identity, revocation) &&
           at_ms <= revocation->at_ms;
}

static bool has_expired(const struct hf_core *core,
                        const struct hf_crontab *list)
{
    const struct hf_cron_record *record = &list->record;
    bool is_absent = is_long_ago(core, list->changed_at);
    bool is_gone = is_absent || record->silent_ms;
    struct hf_revocation revocation;

    /* A replacement may be the same machine, which then goes on with its lists.
     */
    if (record->issued_ms &&
        is_revoked(core, record->identity, record->issued_ms, &revocation))
        return !revocation.is_replacement || is_gone;
    if (record->is_ephemeral)
        return is_gone;
    if (!is_absent || !record->silent_ms)
        return false;
    /* Two servers may have one name, so this one was first shown as silent. */
    if (list->has_successor && list->heard_ms < record->silent_ms)
        return true;
    return record->silent_ms + SILENT_LIST_KEPT_MS <= now_ms(core) &&
           !(record->issued_ms &&
             hf_cron_index_has_own_jobs(&core->jobs.cron, list));
}

/* Whether the owner of the key was revoked after all that the job has done. */
static bool has_revoked_owner(const struct hf_core *core,
                              const struct hf_job_entry *job)
{
    const struct hf_job_facts *facts = &job->facts;
    int64_t at_ms = MAX(facts->active_ms, facts->listed_ms);
    struct hf_revocation revocation;
    char owner[HF_KEY_SIZE];

    if (facts->due.every_ms)
        at_ms = MAX(at_ms, facts->due.since_ms);
    snprintf(owner, sizeof(owner), "%.*s", (int)hf_key_owner_size(job->key),
             job->key + strlen(HF_KEY_LOCAL));
    return is_revoked(core, owner, at_ms, &revocation) &&
           !revocation.is_replacement;
}

static bool has_owner_left(const struct hf_core *core,
                           const struct hf_job_entry *job)
{
    const struct hf_crontab *list =
        hf_cron_index_ephemeral_owner(&core->jobs.cron, job->key);

    return list && has_expired(core, list) && !hf_job_entry_is_held(job);
}

static bool is_retired(const struct hf_job_entry *job)
{
    const struct hf_job_facts *facts = &job->facts;

    return facts->due.is_forgotten && !facts->listed_ms &&
           !facts->has_failures &&
           (!facts->is_unfinished || hf_job_entry_is_held(job));
}

bool hf_cron_is_orphaned(const struct hf_core *core,
                         const struct hf_job_entry *job)
{
    bool is_own = hf_key_owner_size(job->key);
    const struct hf_crontab_entry *line;

    if (is_own ? is_retired(job)
               : !job->facts.listed_ms || job->facts.is_removed)
        return false;
    line = hf_cron_index_lines(&core->jobs.cron, job->key);
    if (!line)
        return is_own &&
               (has_revoked_owner(core, job) || has_owner_left(core, job));
    while (line && has_expired(core, line->list))
        line = line->next;
    return !line;
}

static bool is_removed(const struct hf_core *core,
                       const struct hf_job_entry *job)
{
    return job->facts.listed_ms && !job->facts.is_removed &&
           is_long_ago(core, job->listed_at) &&
           !hf_cron_index_lines(&core->jobs.cron, job->key);
}

/* ---- finding the next change --------------------------------------------- */

static void send_for_list(struct hf_op *op, const struct hf_crontab *list)
{
    char *path = op->u.cron_expiry.path;

    memcpy(path, list->path, HF_CRON_PATH_SIZE);
    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, path, list->changed);
    op->u.cron_expiry.revision = list->changed;
    op->state = has_expired(op->core, list) ? WRITE_LIST : READ_LIST;
    if (op->state == WRITE_LIST)
        hf_txn_delete(&op->txn, HF_THEN, path);
    else
        (void)hf_txn_get(&op->txn, HF_THEN, path);
    hf_op_send(op, &op->txn.send);
}

static bool has_own_orphans(const struct hf_core *core,
                            const struct hf_crontab *list)
{
    const struct hf_job_index *index = &core->jobs;

    for (size_t at = hf_job_index_seek(index, HF_KEY_LOCAL); at < index->count;
         at++) {
        const struct hf_job_entry *job = index->entries[at];

        if (!hf_begins_with(job->key, HF_KEY_LOCAL))
            break;
        if (hf_cron_index_ephemeral_owner(&index->cron, job->key) == list &&
            hf_cron_is_orphaned(core, job))
            return true;
    }
    return false;
}

/* Without the list, nothing would show that those jobs are orphaned. */
static bool has_orphans(const struct hf_core *core,
                        const struct hf_crontab *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct hf_job_entry *job =
            hf_job_index_find(&core->jobs, list->lines[i].key);

        if (job && hf_cron_is_orphaned(core, job))
            return true;
    }
    return list->record.is_ephemeral && has_own_orphans(core, list);
}

static bool needs_expiry(const struct hf_core *core,
                         const struct hf_crontab *list)
{
    if (has_expired(core, list))
        return !has_orphans(core, list);
    return !list->record.silent_ms && is_long_ago(core, list->changed_at);
}

static void expire_next_list(struct hf_op *op)
{
    const struct hf_cron_index *index = &op->core->jobs.cron;
    const char *path = op->u.cron_expiry.path;

    for (size_t at = hf_cron_index_seek(index, path); at < index->count; at++) {
        const struct hf_crontab *list = index->crontabs[at];

        if (strcmp(list->path, path) != 0 && needs_expiry(op->core, list)) {
            send_for_list(op, list);
            return;
        }
    }
    hf_op_end(op);
}

static void expire_next_job(struct hf_op *op)
{
    const struct hf_job_index *index = &op->core->jobs;
    char *key = op->u.cron_expiry.key;

    for (size_t at = hf_job_index_seek(index, key); at < index->count; at++) {
        const struct hf_job_entry *job = index->entries[at];

        if ((is_removed(op->core, job) || job->is_newly_overdue ||
             job->is_orphaned) &&
            strcmp(job->key, key) != 0) {
            snprintf(key, HF_KEY_SIZE, "%s", job->key);
            op->u.cron_expiry.revision = job->changed;
            op->state = READ_JOB;
            hf_job_send_read(op, job->key);
            return;
        }
    }
    expire_next_list(op);
}

/* ---- making a change ----------------------------------------------------- */

static void change_job(struct hf_op *op)
{
    const struct hf_job_entry *entry =
        hf_job_index_find(&op->core->jobs, op->u.cron_expiry.key);
    struct hf_job job;
    bool is_orphaned;

    if (!entry || hf_job_remember(op, hf_txn_record(&op->txn, 0)) ||
        op->job.revision != op->u.cron_expiry.revision) {
        hf_op_end(op);
        return;
    }
    hf_job_get(op, &job);
    is_orphaned = hf_cron_is_orphaned(op->core, entry);
    job.is_removed |= is_orphaned || is_removed(op->core, entry);
    job.have_hosts_left |= is_orphaned;
    job.was_overdue |= entry->is_newly_overdue;
    if (is_orphaned && hf_key_owner_size(entry->key))
        hf_job_retire(&job, hf_job_entry_is_held(entry), now_ms(op->core));
    op->state = WRITE_JOB;
    hf_job_send_write(op, &job);
}

static void mark_silent(struct hf_op *op)
{
    const struct hf_record *found = hf_txn_record(&op->txn, 0);
    const char *path = op->u.cron_expiry.path;
    struct hf_cron_record record = {.seen_ms = 0};
    struct hf_value *value = &op->job.value;
    enum hf_err err =
        found ? hf_cron_decode(found->value, &record) : HF_ERR_DAMAGED;

    record.silent_ms = now_ms(op->core);
    if (!err)
        err = hf_cron_encode(&record, value);
    free(record.list.jobs);
    if (err) {
        expire_next_list(op);
        return;
    }
    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, path, op->u.cron_expiry.revision);
    hf_txn_put(&op->txn, HF_THEN, path, value->text, value->size, 0);
    op->state = WRITE_LIST;
    hf_op_send(op, &op->txn.send);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    op->core->cron_expiry.next_at = hf_time_add(op->core->now, PAUSE);
    if (send->store.outcome != HF_OUTCOME_COMMITTED || !op->txn.branch.held ||
        !op->core->jobs.is_loaded)
        hf_op_end(op);
    else if (op->state == WRITE_JOB)
        expire_next_job(op);
    else if (op->state == WRITE_LIST)
        expire_next_list(op);
    else if (op->state == READ_LIST)
        mark_silent(op);
    else
        change_job(op);
}

void hf_cron_expire(struct hf_core *core)
{
    static const struct hf_op_kind expiry = {
        .name = "CRON_REVIEW",
        .size = sizeof(((struct hf_op *)0)->u.cron_expiry),
        .answer = answer,
    };
    struct hf_op *op;

    if (core->cron_expiry.next_at.ns &&
        !hf_time_reached(core->cron_expiry.next_at, core->now))
        return;
    core->cron_expiry.next_at = hf_time_add(core->now, PAUSE);
    op = hf_op_new(core, &expiry, NULL);
    if (op)
        expire_next_job(op);
}
