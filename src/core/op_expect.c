/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks the jobs that must succeed regularly; see docs/internals/overdue.md.
 * EXPECT registers such a job with its period, or reports one of its runs.
 * FORGET retires the job, so that it is no longer expected. EXPECT_LIST lists
 * the jobs. No grant depends on these records:
 *
 *   expect/KEY       how often the job must succeed, and when it last did
 *   expector/BY/KEY  empty; counts the jobs that one identity has added
 *   forgot/N         a retired job; N is one of 256 hash values of the key
 *
 * Some requests could hide that a job is overdue: a FORGET, a change of the
 * period, or a success from a client that is not known to run the job. Such a
 * request also writes an action record (core/action.h), so that the history
 * says who sent it.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/fields.h"
#include "core/action.h"
#include "core/last_run.h"
#include "core/op.h"
#include "core/policy.h"
#include "core/seal.h"

#define EXPECTED HF_PATH_ROOT "expect/"
#define FORGOTTEN HF_PATH_ROOT "forgot/"

enum { START, READ, WRITE };
enum { READ_JOB, COUNT_ALL, COUNT_OWN, READ_HOLD, READ_RAN, READ_RAN_BEFORE };
enum { JOBS_MAX = 1000, OWN_JOBS_MAX = 250, RETRIES_MAX = 6 };
/*
 * The allowed clock skew. If a job's last success lies further in the future
 * than this, the job is reported as overdue.
 */
enum { SKEW_MS = 60000 };

/*
 * Decode a job's record, and compute whether the job is overdue. A record that
 * cannot be parsed gets a period of 0, and so is overdue. Returns false if out
 * of memory.
 */
static bool decode(const struct hf_op *op, const struct hf_record *record,
                   struct hf_expectation *job)
{
    struct hf_due *due = &job->due;
    size_t skip = strlen(EXPECTED);
    enum hf_err err = hf_field_decode(hf_expectation_fields, record->value.data,
                                      record->value.size, job, NULL);

    /* Treat times of 2^48 or more as damage, so that later sums cannot
     * overflow. */
    if (err || (uint64_t)(due->since_ms | due->ok_ms | due->every_ms) >> 48) {
        memset(job, 0, sizeof(*job));
        snprintf(job->key, sizeof(job->key), "%.*s",
                 (int)(record->key.size - skip), record->key.data + skip);
    }
    /* The alias stands for the job's key without revealing that key. It is a
     * keyed hash of the record's path. Session ids and grant ids contain hashes
     * with the same secret, but an alias does not help to forge those, because
     * their input is never a path. */
    job->alias = hf_siphash(op->core->options.session_key_at, record->key.data,
                            record->key.size);
    due->age_ms =
        op->core->wall.ns / 1000000 - (due->ok_ms ? due->ok_ms : due->since_ms);
    due->is_overdue = !due->is_forgotten &&
                      (due->age_ms > due->every_ms || due->age_ms < -SKEW_MS);
    return err != HF_ERR_NOMEM;
}

/*
 * Put the jobs that the first `count` reads have found into the answer, except
 * those that the client may not see. Returns false if out of memory.
 */
static bool add_jobs_to_answer(struct hf_op *op, size_t count)
{
    struct hf_expectations *out = &op->request->out.expected;
    size_t room = 1;

    for (size_t i = 0; i < count; i++)
        room += hf_txn_list_of(&op->txn, i)->record_count;
    free(out->items);
    *out = (struct hf_expectations){.items = calloc(room, sizeof(*out->items))};
    for (size_t i = 0; out->items && i < count; i++) {
        const struct hf_action_result *list = hf_txn_list_of(&op->txn, i);

        out->more |= list->count > list->record_count;
        for (size_t j = 0; j < list->record_count; j++) {
            struct hf_expectation *job = &out->items[out->count];

            if (!decode(op, &list->records[j], job))
                return false;
            if (!hf_key_check(job->key, NULL) &&
                strstr(job->key, op->request->key) == job->key &&
                hf_policy_shows(op, job->key))
                out->count++;
        }
    }
    return out->items != NULL;
}

static const char *own_path(struct hf_op *op, const char *by, const char *key)
{
    snprintf(op->u.expect.own, HF_PATH_SIZE, HF_PATH_ROOT "expector/%.16s/%s",
             by, key);
    return op->u.expect.own;
}

static void hash_sender(const struct hf_op *op, char by[HF_KEY_HASH_SIZE])
{
    const char *identity =
        op->core->options.in_arbiter ? op->request->caller.identity : "";

    hf_key_hash(identity, strlen(identity), by);
}

static void read_runs(struct hf_op *op)
{
    const char *key = op->request->key;

    hf_path_of(op->u.expect.hold, "hold", key);
    hf_last_run_path(op->u.expect.ran[0], op->core->wall, HF_PERIOD_CURRENT,
                     key);
    hf_last_run_path(op->u.expect.ran[1], op->core->wall, HF_PERIOD_PREVIOUS,
                     key);
    (void)hf_txn_get(&op->txn, HF_THEN, op->u.expect.hold);
    (void)hf_txn_get(&op->txn, HF_THEN, op->u.expect.ran[0]);
    (void)hf_txn_get(&op->txn, HF_THEN, op->u.expect.ran[1]);
}

/*
 * Return whether the store shows that the sender runs the job: the sender holds
 * the key, ran the job last, or sent the first EXPECT for it. Always true
 * outside an arbiter.
 */
static bool runs_job(const struct hf_op *op)
{
    const struct hf_request *request = op->request;
    const struct hf_expectations *known = &request->out.expected;
    char by[HF_KEY_HASH_SIZE];

    hash_sender(op, by);
    if (!op->core->options.in_arbiter ||
        (known->count && strcmp(known->items->by, by) == 0))
        return true;
    for (size_t i = READ_HOLD; i <= READ_RAN_BEFORE; i++) {
        const struct hf_record *record = hf_txn_record(&op->txn, i);
        struct hf_hold_info info;
        enum hf_err err;

        if (!record)
            continue;
        if (i == READ_HOLD)
            err = hf_record_info(record, &info, NULL);
        else
            err = hf_last_run_info(NULL, record, &info);
        if (!err && strcmp(info.who.identity, request->caller.identity) == 0)
            return true;
    }
    return false;
}

/*
 * Return whether the sender may retire the job with FORGET. It may in three
 * cases: hf_policy_may_retire_any is true, the sender runs the job, or the key
 * is below local/IDENTITY/, where IDENTITY is the sender's own identity.
 *
 * The code for the third case only tests whether the key is below the
 * local/IDENTITY/ of any identity. (That is what hf_key_is_of_other returns for
 * the dummy name "nobody".) This is enough, because hf_policy_allows_forget has
 * already refused the request if the key belongs to an identity other than the
 * sender's.
 */
static bool may_forget(const struct hf_op *op)
{
    return hf_policy_may_retire_any(op) || runs_job(op) ||
           hf_key_is_of_other(op->request->key, "nobody");
}

/*
 * If this request must appear in the history, encode its action record.
 * `before` is the job's record before the change. Errors: NOMEM.
 */
static enum hf_err encode_action(struct hf_op *op, const struct hf_due *before)
{
    const struct hf_acquire_in *in = &op->request->in.acquire;
    struct hf_value *action = &op->u.expect.action;
    char why[HF_NOTE_SIZE];

    hf_value_clear(action);
    if (op->request->kind == HF_REQUEST_FORGET)
        return hf_action_encode(op, HF_EVENT_FORGOTTEN, "", action);
    if (before->every_ms && before->every_ms != in->every_ms)
        snprintf(why, sizeof(why),
                 "every %" PRId64 " s instead of %" PRId64 " s",
                 in->every_ms / 1000, before->every_ms / 1000);
    else if (in->has_succeeded && !runs_job(op))
        snprintf(why, sizeof(why),
                 "a success that the last run does not confirm");
    else
        return HF_ERR_OK;
    return hf_action_encode(op, HF_EVENT_EXPECTED, why, action);
}

static void start(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    char by[HF_KEY_HASH_SIZE];
    bool has_epoch;

    if (request->kind == HF_REQUEST_EXPECT &&
        (request->in.acquire.every_ms < 1000 ||
         request->in.acquire.every_ms > HF_EXPECT_MAX_MS)) {
        hf_op_fail(op, HF_ERR_USAGE, "every_ms must be from 1 s to 400 days");
        return;
    }
    if (request->kind == HF_REQUEST_FORGET && !hf_policy_allows_forget(op))
        return;
    if (request->kind == HF_REQUEST_EXPECT_LIST)
        has_epoch = hf_seal_require_known(op);
    else
        has_epoch = hf_seal_require_open(op);
    if (!has_epoch)
        return;
    hf_path_of(op->u.expect.path, "expect", request->key);
    hf_txn_begin(&op->txn);
    if (request->kind == HF_REQUEST_EXPECT_LIST) {
        hf_txn_range(&op->txn, HF_THEN, op->u.expect.path, "",
                     HF_STORE_LIST_MAX);
        hf_txn_range(&op->txn, HF_THEN, FORGOTTEN, "", HF_STORE_LIST_MAX);
    } else {
        hash_sender(op, by);
        (void)hf_txn_get(&op->txn, HF_THEN, op->u.expect.path);
        hf_txn_count(&op->txn, HF_THEN, EXPECTED);
        hf_txn_count(&op->txn, HF_THEN, own_path(op, by, ""));
        if (op->core->options.in_arbiter)
            read_runs(op);
    }
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

/*
 * Write `job`, provided that its record still has the revision `changed`, or,
 * if `changed` is 0, that the record is still absent.
 */
static void write_job(struct hf_op *op, const struct hf_expectation *job,
                      uint64_t changed)
{
    struct hf_value *value = &op->u.expect.value;
    const char *path = op->u.expect.path;
    char hash[HF_KEY_HASH_SIZE];

    if (hf_value_encode(hf_expectation_fields, job, HF_RECORD_SIZE, value)) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
        return;
    }
    hf_txn_begin(&op->txn);
    if (changed)
        hf_txn_if_unchanged(&op->txn, path, changed);
    else
        hf_txn_if_absent(&op->txn, path);
    if (job->due.is_forgotten) {
        hf_txn_delete(&op->txn, HF_THEN, path);
        hf_txn_delete(&op->txn, HF_THEN, own_path(op, job->by, job->key));
        hf_key_hash(job->key, strlen(job->key), hash);
        snprintf(op->u.expect.forgotten, sizeof(op->u.expect.forgotten),
                 FORGOTTEN "%.2s", hash + 14);
        path = op->u.expect.forgotten;
    } else if (!changed) {
        hf_txn_put(&op->txn, HF_THEN, own_path(op, job->by, job->key), "", 0,
                   0);
    }
    hf_txn_put(&op->txn, HF_THEN, path, value->text, value->size, 0);
    if (op->u.expect.action.text)
        hf_txn_put(&op->txn, HF_THEN, HF_PATH_ACTION, op->u.expect.action.text,
                   op->u.expect.action.size, 0);
    op->state = WRITE;
    hf_op_send(op, &op->txn.send);
}

/*
 * Decide what the request changes, after the read. Returns true if there is
 * nothing to write. Otherwise the write has been sent, or the operation has
 * failed.
 */
static bool apply_request(struct hf_op *op)
{
    const struct hf_record *found = hf_txn_record(&op->txn, READ_JOB);
    const struct hf_request *request = op->request;
    const struct hf_acquire_in *in = &request->in.acquire;
    int64_t now_ms = op->core->wall.ns / 1000000;
    struct hf_expectation job = {.due.since_ms = now_ms};

    hash_sender(op, job.by);
    if (request->out.expected.count)
        job = *request->out.expected.items;
    memcpy(job.key, request->key, sizeof(job.key));
    if (request->kind == HF_REQUEST_FORGET && !may_forget(op)) {
        hf_op_fail(op, HF_ERR_DENIED,
                   "%s did not have the last run of this job; retire it from "
                   "the host that had, or ask an operator",
                   request->caller.identity);
        return false;
    }
    if (encode_action(op, &job.due)) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
        return false;
    }
    if (request->kind == HF_REQUEST_FORGET) {
        if (request->in.forget.dry_run)
            return true;
        job.due = (struct hf_due){.since_ms = now_ms,
                                  .is_forgotten = true,
                                  .token = request->in.forget.token};
    } else if (!found && (in->has_succeeded || in->was_refused)) {
        /* The report of a run must not add the job again, because that would
         * undo a FORGET. */
        hf_op_fail(op, HF_ERR_USAGE,
                   "the job is not expected; it may have been retired");
        return false;
    } else if (!found &&
               (hf_txn_list_of(&op->txn, COUNT_ALL)->count >= JOBS_MAX ||
                (op->core->options.in_arbiter &&
                 hf_txn_list_of(&op->txn, COUNT_OWN)->count >= OWN_JOBS_MAX))) {
        hf_op_fail(op, HF_ERR_DENIED,
                   "at most %d jobs can be expected, and %d by one identity; "
                   "retire some with lockctl forget",
                   JOBS_MAX, OWN_JOBS_MAX);
        return false;
    } else if (job.due.every_ms == in->every_ms && !in->has_succeeded &&
               (!in->was_refused || MAX(job.due.ok_ms, job.due.tried_ms) >
                                        now_ms - in->every_ms / 2)) {
        /*
         * There is nothing to write: the period is unchanged, and the request
         * reports no success. The request may report a refusal, that is, a run
         * that did not get its key. To save writes, a refusal is recorded only
         * if half a period has passed since the last recorded success or
         * refusal.
         */
        return true;
    } else {
        job.due =
            (struct hf_due){.every_ms = in->every_ms,
                            .since_ms = job.due.since_ms,
                            .ok_ms = in->has_succeeded ? now_ms : job.due.ok_ms,
                            .tried_ms = in->was_refused ? now_ms : 0};
    }
    write_job(op, &job, found ? found->changed : 0);
    return false;
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    bool lists = op->request->kind == HF_REQUEST_EXPECT_LIST;

    if (send->store.outcome == HF_OUTCOME_REFUSED) {
        hf_op_fail(op, HF_ERR_UNAVAILABLE, "the store refused the request");
    } else if (send->store.outcome != HF_OUTCOME_COMMITTED) {
        hf_op_fail_with(op, &send->store.error);
    } else if (op->state == WRITE && !op->txn.branch.held) {
        if (op->u.expect.retries++ < RETRIES_MAX)
            start(op);
        else
            hf_op_fail(op, HF_ERR_UNAVAILABLE, "the record kept changing");
    } else if (op->state == READ && !add_jobs_to_answer(op, lists ? 2 : 1)) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the list");
    } else if (op->state == WRITE || lists || apply_request(op)) {
        /* A cluster that is sealed (waiting for an operator to raise its epoch)
         * may have lost records, so mark the list as incomplete. */
        op->request->out.expected.more |=
            op->core->options.in_arbiter && op->core->seal.sealed;
        hf_op_finish(op, HF_ANSWER_DONE);
    }
}

const struct hf_op_kind hf_op_expect = {
    .name = "EXPECT",
    .size = sizeof(((struct hf_op *)0)->u.expect),
    .start = start,
    .answer = answer,
    .gone = hf_op_end,
};
