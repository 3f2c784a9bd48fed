/* SPDX-License-Identifier: Apache-2.0 */
/*
 * CRON_SYNC: store one list of a host. Then mark the record of each of its jobs
 * as listed, unless it is already; that record is what remains when the line is
 * gone.
 *
 * Every cluster stores the whole list, but marks only the jobs whose keys it
 * grants. A host repeats the request every five minutes, which completes
 * whatever a failure, a restore or a move has left undone.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/words.h"
#include "core/access/access.h"
#include "core/op.h"

enum { READ_REVISION, WRITE_LIST, READ_JOB, WRITE_JOB };
/* Hosts that were cloned with their certificate share an identity. */
enum { IDENTITY_LISTS_MAX = 4096, IDENTITY_LINES_MAX = 100000 };
enum { RETRIES_MAX = 6 };

static int64_t now_ms(const struct hf_op *op)
{
    return op->core->wall.ns / 1000000;
}

static bool is_on_socket(const struct hf_caller *caller)
{
    return hf_begins_with(caller->identity, "unix:");
}

/* The hash is keyed, so that no host can choose a name that has the paths of
 * another. On a socket each user is an identity, but all are one host. */
static void make_paths(struct hf_op *op)
{
    const struct hf_caller *caller = &op->request->caller;
    const struct hf_cron_list *list = &op->request->in.cron;
    char host[HF_CRON_PATH_SIZE + HF_IDENTITY_SIZE + HF_HOST_SIZE];
    uint64_t id;

    snprintf(host, sizeof(host), HF_PATH_CRON "%s\n%s\n%s",
             is_on_socket(caller) ? "unix" : caller->identity, list->machine,
             list->host);
    id = hf_siphash(op->core->options.session_key_at, host, strlen(host));
    for (int part = 0; part < HF_CRON_PARTS_MAX; part++)
        snprintf(op->u.cron_sync.paths[part], HF_CRON_PATH_SIZE,
                 HF_PATH_CRON "%016" PRIx64 "/%" PRIu32 "/%d", id, list->uid,
                 part);
}

static bool repeats_a_key(const struct hf_cron_list *list)
{
    for (size_t i = 0; i < list->job_count; i++) {
        for (size_t j = 0; j < i; j++) {
            if (strcmp(list->jobs[i].key, list->jobs[j].key) == 0)
                return true;
        }
    }
    return false;
}

static void start(struct hf_op *op)
{
    const struct hf_caller *caller = &op->request->caller;
    const struct hf_cron_list *list = &op->request->in.cron;
    const char *mistake = hf_cron_list_mistake(list);

    if (!op->core->options.in_arbiter) {
        hf_op_fail(op, HF_ERR_USAGE, "only an arbiter keeps lists of jobs");
    } else if (mistake) {
        hf_op_fail(op, HF_ERR_USAGE, "%s", mistake);
    } else if (repeats_a_key(list)) {
        hf_op_fail(op, HF_ERR_USAGE, "a list may have each key only once");
    } else if (is_on_socket(caller) && !caller->sees_all &&
               caller->uid != list->uid) {
        hf_op_fail(op, HF_ERR_DENIED,
                   "only root may send the list of another user");
    } else if (!hf_access_may_use_a_class(op)) {
        hf_op_fail(op, HF_ERR_DENIED, "you may not lock with any class");
    } else if (hf_seal_require_open(op)) {
        make_paths(op);
        hf_txn_begin(&op->txn);
        (void)hf_txn_get(&op->txn, HF_THEN, HF_STORE_EPOCH_KEY);
        op->state = READ_REVISION;
        hf_op_send(op, &op->txn.send);
    }
}

/* ---- the list ------------------------------------------------------------ */

static const struct hf_crontab *previous_list(const struct hf_op *op)
{
    return hf_cron_index_find(&op->core->jobs.cron,
                              op->u.cron_sync.paths[op->request->in.cron.part]);
}

static bool is_equal(const struct hf_op *op,
                     const struct hf_crontab_entry *line, uint64_t digest,
                     int64_t offset)
{
    return line->digest == digest &&
           line->since_ms <= now_ms(op) + HF_CLOCK_TOLERANCE_MS &&
           hf_zone_span_at(line->zone, now_ms(op))->offset == offset;
}

/* Return since when any host has listed the job like this. So an alarm outlasts
 * the replacement of all hosts. */
static int64_t listed_since(const struct hf_op *op,
                            const struct hf_cron_job *job, int64_t offset)
{
    uint64_t digest = hf_cron_job_digest(job, op->request->in.cron.user);
    const struct hf_crontab *previous = previous_list(op);
    const struct hf_crontab_entry *other;

    for (size_t i = 0; previous && i < previous->count; i++) {
        other = &previous->lines[i];
        if (is_equal(op, other, digest, offset) &&
            strcmp(other->key, job->key) == 0)
            return other->since_ms;
    }
    /* The oldest line decides, and a newcomer must not become that. */
    for (other = hf_cron_index_lines(&op->core->jobs.cron, job->key); other;
         other = other->next) {
        if (is_equal(op, other, digest, offset))
            return other->since_ms + 1;
    }
    return now_ms(op);
}

/* Set since_ms in each job, and the problem if one of them is refused. */
static void check_jobs(const struct hf_op *op, struct hf_cron_list *list)
{
    for (size_t i = 0; i < list->job_count; i++) {
        struct hf_cron_job *job = &list->jobs[i];
        struct hf_zone zone;
        int64_t offset;

        (void)hf_zone_parse(job->zone[0] ? job->zone : list->zone, &zone);
        offset = hf_zone_span_at(&zone, now_ms(op))->offset;
        job->since_ms = 0;
        if (hf_access_may_lock(op, job->class_name, job->key))
            job->since_ms = listed_since(op, job, offset);
        else if (list->problem[0])
            list->more_problems++;
        else
            snprintf(list->problem, sizeof(list->problem),
                     "the policy refuses a line of %s with the class %s; see "
                     "allow and reserves in lockctl class show",
                     list->user, job->class_name);
    }
    if (op->request->is_at_job_limit)
        snprintf(
            list->problem, sizeof(list->problem),
            "it has too many jobs, so new ones are not watched; retire some "
            "with lockctl forget, or raise the arbiter's --identity-records");
}

/* Return what is stored for a digest. Nobody can test a guess of a command with
 * it, and only hosts that may use the class can make it equal. */
static uint64_t hide_digest(const struct hf_op *op,
                            const struct hf_cron_job *job, uint64_t digest)
{
    char text[HF_CLASS_NAME_SIZE + 32];

    snprintf(text, sizeof(text), "line %s %" PRIx64, job->class_name, digest);
    return digest ? hf_siphash(op->core->options.session_key_at, text,
                               strlen(text)) |
                        1
                  : 0;
}

static int64_t command_since(const struct hf_op *op,
                             const struct hf_cron_job *job)
{
    const struct hf_crontab *previous = previous_list(op);

    for (size_t i = 0; previous && i < previous->count; i++) {
        const struct hf_crontab_entry *line = &previous->lines[i];

        if (line->command_digest == job->command_digest &&
            line->command_since_ms <= now_ms(op) &&
            strcmp(line->key, job->key) == 0)
            return line->command_since_ms;
    }
    return now_ms(op);
}

/* Encode the record with its digests hidden. Other clusters get the same jobs,
 * so those are copied. Errors: as for hf_cron_encode. */
static enum hf_err encode_list(const struct hf_op *op,
                               struct hf_cron_record record,
                               struct hf_value *to)
{
    size_t count = record.list.job_count;
    struct hf_cron_job *jobs = calloc(count + 1, sizeof(*jobs));
    enum hf_err err;

    if (!jobs)
        return HF_ERR_NOMEM;
    for (size_t i = 0; i < count; i++) {
        struct hf_cron_job *job = &jobs[i];

        *job = record.list.jobs[i];
        job->command_digest = hide_digest(op, job, job->command_digest);
        job->work_digest = hide_digest(op, job, job->work_digest);
        job->command_since_ms =
            job->command_digest ? command_since(op, job) : 0;
    }
    record.list.jobs = jobs;
    err = hf_cron_encode(&record, to);
    free(jobs);
    return err;
}

static bool has_room_for_list(const struct hf_op *op)
{
    const struct hf_cron_index *index = &op->core->jobs.cron;
    const struct hf_crontab *previous = previous_list(op);
    size_t lists = 1, lines = op->request->in.cron.job_count;

    if (previous && lines <= previous->count)
        return true;
    for (size_t i = 0; i < index->count; i++) {
        const struct hf_crontab *other = index->crontabs[i];

        if (other != previous &&
            strcmp(other->record.identity, op->request->caller.identity) == 0) {
            lists++;
            lines += other->count;
        }
    }
    return lists <= IDENTITY_LISTS_MAX && lines <= IDENTITY_LINES_MAX;
}

/* Add the put of the list to the transaction. Returns false if the operation
 * has failed. */
static bool put_list(struct hf_op *op)
{
    struct hf_cron_record record = {.list = op->request->in.cron,
                                    .seen_ms = now_ms(op),
                                    .issued_ms = op->request->caller.issued_ms,
                                    .is_ephemeral =
                                        op->request->caller.is_ephemeral};
    const char *path = op->u.cron_sync.paths[record.list.part];
    const struct hf_crontab *previous = previous_list(op);
    struct hf_value *value = &op->job.value;
    enum hf_err err;

    if (previous)
        record.returned_ms = previous->record.silent_ms
                                 ? record.seen_ms
                                 : previous->record.returned_ms;
    snprintf(record.identity, sizeof(record.identity), "%s",
             op->request->caller.identity);
    if (!has_room_for_list(op)) {
        hf_op_fail(op, HF_ERR_QUOTA,
                   "%s may have %d lists with %d jobs in all; enroll each host "
                   "under its own name",
                   record.identity, IDENTITY_LISTS_MAX, IDENTITY_LINES_MAX);
        return false;
    }
    check_jobs(op, &record.list);
    err = encode_list(op, record, value);
    if (err)
        hf_op_fail(op, err, "%s",
                   err == HF_ERR_NOMEM
                       ? "out of memory for the list"
                       : "the list is too long; send it in more parts");
    else
        hf_txn_put(&op->txn, HF_THEN, path, value->text, value->size, 0);
    return !err;
}

/* Only by its lists do we know when an ephemeral host has left, so that of its
 * root stays even if it is empty. */
static bool is_deleted(const struct hf_op *op)
{
    const struct hf_cron_list *list = &op->request->in.cron;

    return !list->job_count && !list->problem[0] && !list->unwatched &&
           !(op->request->caller.is_ephemeral && !list->uid && !list->part);
}

static void write_when_current(struct hf_op *op)
{
    const struct hf_cron_list *list = &op->request->in.cron;

    if (!hf_job_index_require(op, &op->u.cron_sync.wait))
        return;
    hf_txn_begin(&op->txn);
    if (is_deleted(op))
        hf_txn_delete(&op->txn, HF_THEN, op->u.cron_sync.paths[list->part]);
    else if (!put_list(op))
        return;
    for (size_t part = list->parts; part < HF_CRON_PARTS_MAX; part++) {
        if (hf_cron_index_find(&op->core->jobs.cron,
                               op->u.cron_sync.paths[part]))
            hf_txn_delete(&op->txn, HF_THEN, op->u.cron_sync.paths[part]);
    }
    op->state = WRITE_LIST;
    hf_op_send(op, &op->txn.send);
}

/* ---- the records of its jobs --------------------------------------------- */

static bool is_marked(const struct hf_op *op, struct hf_job_facts facts)
{
    return facts.listed_ms && !facts.is_removed &&
           facts.listed_ms <= now_ms(op) + HF_CLOCK_TOLERANCE_MS;
}

static bool needs_mark(const struct hf_op *op, const struct hf_cron_job *job)
{
    const struct hf_core *core = op->core;
    const struct hf_job_entry *entry = hf_job_index_find(&core->jobs, job->key);

    if (!job->since_ms ||
        (core->options.map && !hf_map_admits(&core->seal.map, job->key)))
        return false;
    return !entry || !is_marked(op, entry->facts);
}

/* Read the record of the first job from `next` on that needs a mark, or finish.
 */
static void mark_from(struct hf_op *op, size_t next)
{
    const struct hf_cron_list *list = &op->request->in.cron;

    while (next < list->job_count && !needs_mark(op, &list->jobs[next]))
        next++;
    op->u.cron_sync.next = next;
    op->state = READ_JOB;
    if (next < list->job_count)
        hf_job_send_read(op, list->jobs[next].key);
    else
        hf_op_finish(op, HF_ANSWER_DONE);
}

static void mark_job(struct hf_op *op)
{
    const char *identity = op->request->caller.identity;
    struct hf_job job;

    if (hf_job_remember(op, hf_txn_record(&op->txn, 0))) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
        return;
    }
    hf_job_get(op, &job);
    /* Replacing a damaged record would reopen the job's period. */
    if (op->job.is_damaged || hf_job_has_no_room(op) ||
        is_marked(op, hf_job_facts_of(&job))) {
        mark_from(op, op->u.cron_sync.next + 1);
        return;
    }
    if (!op->job.revision)
        hf_key_hash(identity, strlen(identity), job.expected_by);
    job.listed_ms = now_ms(op);
    job.is_removed = job.have_hosts_left = false;
    op->state = WRITE_JOB;
    hf_job_send_write(op, &job);
}

static void take_revision(struct hf_op *op)
{
    if (!hf_seal_agrees(op->core, hf_txn_record(&op->txn, 0)) &&
        op->u.cron_sync.retries++ < RETRIES_MAX) {
        hf_seal_forget(op->core);
        start(op);
        return;
    }
    op->u.cron_sync.wait = hf_index_wait_for_answer(op);
    hf_job_index_open(op->core, &op->txn.send.store.identity);
    write_when_current(op);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    (void)send;
    if (!hf_op_is_committed(op))
        return;
    if (op->state == READ_REVISION)
        take_revision(op);
    else if (op->state == WRITE_LIST)
        mark_from(op, 0);
    else if (op->state == READ_JOB)
        mark_job(op);
    else if (!op->txn.branch.held && op->u.cron_sync.retries++ < RETRIES_MAX)
        mark_from(op, op->u.cron_sync.next);
    else
        mark_from(op, op->u.cron_sync.next + 1);
}

const struct hf_op_kind hf_op_cron_sync = {
    .name = "CRON_SYNC",
    .size = sizeof(((struct hf_op *)0)->u.cron_sync),
    .start = start,
    .answer = answer,
    .timer = write_when_current,
    /* The jobs are in the client's memory. */
    .gone = hf_op_end,
};
