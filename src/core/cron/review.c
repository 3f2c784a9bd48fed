/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The review of lists and jobs; see core/cron/review.h. It changes one record
 * at a time, and only if that record is still as the index had it. So the
 * reviews of several arbiters may overlap, and after any failure the next
 * review goes on.
 */
#include "core/cron/review.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/op.h"

#define ABSENCE hf_duration_ms(15 * HF_PERIOD_MINUTE)
#define SILENT_LIST_KEPT_MS HF_PERIOD_DAY
#define PAUSE hf_duration_ms(10000)

enum { READ_REMOVED_JOB, READ_ORPHANED_JOB, WRITE_JOB, READ_LIST, WRITE_LIST };

static int64_t now_ms(const struct hf_core *core)
{
    return core->wall.ns / 1000000;
}

static bool is_long_ago(const struct hf_core *core, struct hf_time at)
{
    return hf_time_reached(hf_time_add(at, ABSENCE), core->now);
}

static bool has_expired(const struct hf_core *core,
                        const struct hf_cron_entry *list)
{
    return list->record.silent_ms && is_long_ago(core, list->changed_at) &&
           list->record.silent_ms + SILENT_LIST_KEPT_MS <= now_ms(core);
}

/* Whether the job runs for one host only, and all lists that have it have
 * expired. */
static bool is_orphaned(const struct hf_core *core,
                        const struct hf_job_entry *job)
{
    const struct hf_cron_listing *listing;

    if (!job || !job->facts.listed_ms ||
        !hf_key_is_of_other(job->key, "nobody"))
        return false;
    listing = hf_cron_index_listings(&core->jobs.cron, job->key);
    while (listing && has_expired(core, listing->list))
        listing = listing->next;
    return !listing;
}

static bool is_removed(const struct hf_core *core,
                       const struct hf_job_entry *job)
{
    return job->facts.listed_ms && !job->facts.is_removed &&
           is_long_ago(core, job->listed_at) &&
           !hf_cron_index_listings(&core->jobs.cron, job->key);
}

/* ---- finding the next change --------------------------------------------- */

static void read_job(struct hf_op *op, const struct hf_job_entry *job,
                     int state)
{
    snprintf(op->u.cron_review.key, HF_KEY_SIZE, "%s", job->key);
    op->u.cron_review.revision = job->changed;
    op->state = state;
    hf_job_send_read(op, job->key);
}

static void send_for_list(struct hf_op *op, const struct hf_cron_entry *list)
{
    const char *path = op->u.cron_review.path;

    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, path, list->changed);
    op->u.cron_review.revision = list->changed;
    op->state = list->record.silent_ms ? WRITE_LIST : READ_LIST;
    if (list->record.silent_ms)
        hf_txn_delete(&op->txn, HF_THEN, path);
    else
        (void)hf_txn_get(&op->txn, HF_THEN, path);
    hf_op_send(op, &op->txn.send);
}

/* Retire the next orphaned job of the current list, or else change that list.
 */
static void review_list(struct hf_op *op, const struct hf_cron_entry *list)
{
    while (op->u.cron_review.next < list->count) {
        const struct hf_job_entry *job = hf_job_index_find(
            &op->core->jobs, list->listings[op->u.cron_review.next++].key);

        if (is_orphaned(op->core, job)) {
            read_job(op, job, READ_ORPHANED_JOB);
            return;
        }
    }
    send_for_list(op, list);
}

static bool needs_review(const struct hf_core *core,
                         const struct hf_cron_entry *list)
{
    return list->record.silent_ms ? has_expired(core, list)
                                  : is_long_ago(core, list->changed_at);
}

static void review_next_list(struct hf_op *op)
{
    const struct hf_cron_index *index = &op->core->jobs.cron;
    char *path = op->u.cron_review.path;

    for (size_t at = hf_cron_index_seek(index, path); at < index->count; at++) {
        const struct hf_cron_entry *list = index->entries[at];

        if (strcmp(list->path, path) != 0 && needs_review(op->core, list)) {
            memcpy(path, list->path, HF_CRON_PATH_SIZE);
            op->u.cron_review.next = 0;
            review_list(op, list);
            return;
        }
    }
    hf_op_end(op);
}

static void review_next_job(struct hf_op *op)
{
    const struct hf_job_index *index = &op->core->jobs;
    const char *key = op->u.cron_review.key;

    for (size_t at = hf_job_index_seek(index, key); at < index->count; at++) {
        const struct hf_job_entry *job = index->entries[at];

        if (is_removed(op->core, job) && strcmp(job->key, key) != 0) {
            read_job(op, job, READ_REMOVED_JOB);
            return;
        }
    }
    review_next_list(op);
}

/* Go on after the change of a job. The path is "" until the lists have their
 * turn. */
static void go_on(struct hf_op *op)
{
    const char *path = op->u.cron_review.path;
    const struct hf_cron_entry *list =
        hf_cron_index_find(&op->core->jobs.cron, path);

    if (!path[0])
        review_next_job(op);
    else if (list && needs_review(op->core, list))
        review_list(op, list);
    else
        review_next_list(op);
}

/* ---- making a change ----------------------------------------------------- */

static void change_job(struct hf_op *op)
{
    const struct hf_job_entry *entry =
        hf_job_index_find(&op->core->jobs, op->u.cron_review.key);
    struct hf_job job;

    if (!entry || hf_job_remember(op, hf_txn_record(&op->txn, 0)) ||
        op->job.revision != op->u.cron_review.revision) {
        hf_op_end(op);
        return;
    }
    hf_job_get(op, &job);
    if (op->state == READ_REMOVED_JOB)
        job.is_removed = true;
    else
        hf_job_retire(&job, hf_job_entry_is_held(entry), now_ms(op->core));
    op->state = WRITE_JOB;
    hf_job_send_write(op, &job);
}

static void mark_silent(struct hf_op *op)
{
    const struct hf_record *found = hf_txn_record(&op->txn, 0);
    const char *path = op->u.cron_review.path;
    struct hf_cron_record record = {.seen_ms = 0};
    struct hf_value *value = &op->job.value;
    enum hf_err err =
        found ? hf_cron_decode(found->value, &record) : HF_ERR_DAMAGED;

    record.silent_ms = now_ms(op->core);
    if (!err)
        err = hf_cron_encode(&record, value);
    free(record.list.jobs);
    if (err) {
        review_next_list(op);
        return;
    }
    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, path, op->u.cron_review.revision);
    hf_txn_put(&op->txn, HF_THEN, path, value->text, value->size, 0);
    op->state = WRITE_LIST;
    hf_op_send(op, &op->txn.send);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    op->core->cron_review_at = hf_time_add(op->core->now, PAUSE);
    if (send->store.outcome != HF_OUTCOME_COMMITTED || !op->txn.branch.held ||
        !op->core->jobs.is_loaded)
        hf_op_end(op);
    else if (op->state == WRITE_JOB)
        go_on(op);
    else if (op->state == WRITE_LIST)
        review_next_list(op);
    else if (op->state == READ_LIST)
        mark_silent(op);
    else
        change_job(op);
}

void hf_cron_review(struct hf_core *core, struct hf_duration served_for)
{
    static const struct hf_op_kind review = {
        .name = "CRON_REVIEW",
        .size = sizeof(((struct hf_op *)0)->u.cron_review),
        .answer = answer,
    };
    struct hf_op *op;

    if (served_for.ns < ABSENCE.ns ||
        (core->cron_review_at.ns &&
         !hf_time_reached(core->cron_review_at, core->now)))
        return;
    core->cron_review_at = hf_time_add(core->now, PAUSE);
    op = hf_op_new(core, &review, NULL);
    if (op)
        review_next_job(op);
}
