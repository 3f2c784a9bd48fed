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

#include "core/op.h"

#define ABSENCE hf_duration_ms(15 * HF_PERIOD_MINUTE)
#define SILENT_LIST_KEPT_MS HF_PERIOD_DAY
#define PAUSE hf_duration_ms(10000)
/* A shorter outage, such as an election, cannot make a host seem silent. */
#define OUTAGE hf_duration_ms(HF_PERIOD_MINUTE)
/* A delayed run asks at least once a minute. */
#define CATCH_UP_MS (2 * HF_PERIOD_MINUTE)

enum { READ_MISSING_JOB, READ_ORPHANED_JOB, WRITE_JOB, READ_LIST, WRITE_LIST };

static int64_t now_ms(const struct hf_core *core)
{
    return core->wall.ns / 1000000;
}

void hf_cron_note_answer(struct hf_core *core, bool is_serving)
{
    struct hf_cron_expiry *expiry = &core->cron_expiry;

    if (!expiry->outage_at.ns ||
        hf_time_reached(expiry->outage_at, core->now)) {
        expiry->resumed_at = core->now;
        expiry->resumed_ms = now_ms(core);
    }
    if (is_serving)
        expiry->outage_at = hf_time_add(core->now, OUTAGE);
}

int64_t hf_cron_just_resumed_ms(const struct hf_core *core)
{
    int64_t resumed_ms = core->cron_expiry.resumed_ms;

    return llabs(now_ms(core) - resumed_ms) < CATCH_UP_MS ? resumed_ms : 0;
}

static bool is_long_ago(const struct hf_core *core, struct hf_time at)
{
    at = hf_time_max(at, core->cron_expiry.resumed_at);
    return hf_time_reached(hf_time_add(at, ABSENCE), core->now);
}

static bool has_expired(const struct hf_core *core,
                        const struct hf_crontab *list)
{
    return list->record.silent_ms && is_long_ago(core, list->changed_at) &&
           list->record.silent_ms + SILENT_LIST_KEPT_MS <= now_ms(core);
}

/* Whether the job runs for one host only, and all lists that have it have
 * expired. */
static bool is_orphaned(const struct hf_core *core,
                        const struct hf_job_entry *job)
{
    const struct hf_crontab_entry *line;

    if (!job || !job->facts.listed_ms ||
        !hf_key_is_of_other(job->key, "nobody"))
        return false;
    line = hf_cron_index_lines(&core->jobs.cron, job->key);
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

static void read_job(struct hf_op *op, const struct hf_job_entry *job,
                     int state)
{
    snprintf(op->u.cron_expiry.key, HF_KEY_SIZE, "%s", job->key);
    op->u.cron_expiry.revision = job->changed;
    op->state = state;
    hf_job_send_read(op, job->key);
}

static void send_for_list(struct hf_op *op, const struct hf_crontab *list)
{
    const char *path = op->u.cron_expiry.path;

    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, path, list->changed);
    op->u.cron_expiry.revision = list->changed;
    op->state = list->record.silent_ms ? WRITE_LIST : READ_LIST;
    if (list->record.silent_ms)
        hf_txn_delete(&op->txn, HF_THEN, path);
    else
        (void)hf_txn_get(&op->txn, HF_THEN, path);
    hf_op_send(op, &op->txn.send);
}

/* Retire the next orphaned job of the current list, or else change that list.
 */
static void expire_list(struct hf_op *op, const struct hf_crontab *list)
{
    while (op->u.cron_expiry.next < list->count) {
        const struct hf_job_entry *job = hf_job_index_find(
            &op->core->jobs, list->lines[op->u.cron_expiry.next++].key);

        if (is_orphaned(op->core, job)) {
            read_job(op, job, READ_ORPHANED_JOB);
            return;
        }
    }
    send_for_list(op, list);
}

static bool needs_expiry(const struct hf_core *core,
                         const struct hf_crontab *list)
{
    return list->record.silent_ms ? has_expired(core, list)
                                  : is_long_ago(core, list->changed_at);
}

static void expire_next_list(struct hf_op *op)
{
    const struct hf_cron_index *index = &op->core->jobs.cron;
    char *path = op->u.cron_expiry.path;

    for (size_t at = hf_cron_index_seek(index, path); at < index->count; at++) {
        const struct hf_crontab *list = index->crontabs[at];

        if (strcmp(list->path, path) != 0 && needs_expiry(op->core, list)) {
            memcpy(path, list->path, HF_CRON_PATH_SIZE);
            op->u.cron_expiry.next = 0;
            expire_list(op, list);
            return;
        }
    }
    hf_op_end(op);
}

static void expire_next_job(struct hf_op *op)
{
    const struct hf_job_index *index = &op->core->jobs;
    const char *key = op->u.cron_expiry.key;

    for (size_t at = hf_job_index_seek(index, key); at < index->count; at++) {
        const struct hf_job_entry *job = index->entries[at];

        if ((is_removed(op->core, job) || job->is_newly_overdue) &&
            strcmp(job->key, key) != 0) {
            read_job(op, job, READ_MISSING_JOB);
            return;
        }
    }
    expire_next_list(op);
}

/* Go on after the change of a job. The path is "" until the lists have their
 * turn. */
static void go_on(struct hf_op *op)
{
    const char *path = op->u.cron_expiry.path;
    const struct hf_crontab *list =
        hf_cron_index_find(&op->core->jobs.cron, path);

    if (!path[0])
        expire_next_job(op);
    else if (list && needs_expiry(op->core, list))
        expire_list(op, list);
    else
        expire_next_list(op);
}

/* ---- making a change ----------------------------------------------------- */

static void change_job(struct hf_op *op)
{
    const struct hf_job_entry *entry =
        hf_job_index_find(&op->core->jobs, op->u.cron_expiry.key);
    struct hf_job job;

    if (!entry || hf_job_remember(op, hf_txn_record(&op->txn, 0)) ||
        op->job.revision != op->u.cron_expiry.revision) {
        hf_op_end(op);
        return;
    }
    hf_job_get(op, &job);
    if (op->state == READ_MISSING_JOB) {
        job.is_removed |= is_removed(op->core, entry);
        job.was_overdue |= entry->is_newly_overdue;
    } else {
        hf_job_retire(&job, hf_job_entry_is_held(entry), now_ms(op->core));
    }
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
        go_on(op);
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
