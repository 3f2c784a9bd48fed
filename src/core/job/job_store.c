/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the record of a job; see core/job/job_store.h. */
#include "core/job/job_store.h"

#include <stdlib.h>
#include <string.h>

#include "api/fields.h"
#include "core/op.h"

#define NEW_OUTCOME "new_outcome"
#define FIELD(name, member, kind)                                              \
    HF_FIELD_AS(name, struct hf_job, member, kind, OPTIONAL)
#define START(prefix, member)                                                  \
    HF_JOB_START_FIELDS(prefix, struct hf_job, member.),                       \
        FIELD(prefix "run_id", member.run.id, HEX),                            \
        FIELD(prefix "owner", member.run.owner, DECIMAL)

static const struct hf_field fields[] = {
    FIELD("version", version, U32),
    FIELD("written_ms", written_ms, I64),

    START("unfinished_", unfinished),
    FIELD("granted_ms", granted_ms, I64),
    FIELD("warn_after_ms", unfinished.run.warn_after_ms, I64),
    FIELD("healthy_ms", healthy_ms, I64),
    START("counted_", counted),
    START("before_", counted_before),
    FIELD("success_started_ms", success_started_ms, I64),

    FIELD("token", last.token, DECIMAL),
    FIELD("revision", last.created, U64),
    FIELD("grant", last.who.grant, HEX),
    FIELD("epoch", last.who.epoch, U32),
    HF_FIELD_NAMES_AS("mode", struct hf_job, last.who.mode, OPTIONAL,
                      hf_mode_names),
    FIELD("class_name", last.who.class_name, TEXT),
    FIELD("identity", last.who.identity, TEXT),
    FIELD("host", last.who.host, TEXT),
    FIELD("pid", last.who.pid, U32),
    FIELD("uid", last.who.uid, U32),
    FIELD("program", last.who.program, TEXT),
    FIELD("note", last.who.note, TEXT),
    FIELD("started_ms", last.who.run.started_ms, I64),
    FIELD("ended_ms", ended_ms, I64),
    FIELD("last_started_ms", last_started_ms, I64),
    FIELD("since_wall_ms", last.who.since_wall_ms, I64),
    HF_FIELD_NAMES_AS("outcome", struct hf_job, last.result.ending, OPTIONAL,
                      hf_ending_names),
    FIELD("status", last.result.status, U32),
    FIELD("held_ms", last.age_ms, I64),
    FIELD("ran_ms", last.result.ran_ms, I64),
    FIELD("waited_ms", last.result.waited_ms, I64),
    FIELD("failed_program", last.result.failed_program, TEXT),
    FIELD(NEW_OUTCOME, has_new_outcome, BOOL),
    FIELD("failures", failures, U32),
    FIELD("failing_since_ms", failing_since_ms, I64),
    FIELD("recovered_ms", recovery.at_ms, I64),
    FIELD("failed_cause", recovery.cause.text, TEXT),
    FIELD("failed_host", recovery.host, TEXT),

    FIELD("success_ms", run_times.success_ms, I64),
    FIELD("recent_0_ms", run_times.recent_ms[0], I64),
    FIELD("recent_1_ms", run_times.recent_ms[1], I64),
    FIELD("recent_2_ms", run_times.recent_ms[2], I64),
    FIELD("longest_0_ms", run_times.longest_ms[0], I64),
    FIELD("longest_1_ms", run_times.longest_ms[1], I64),
    FIELD("longest_2_ms", run_times.longest_ms[2], I64),
    FIELD("misses_counted_ms", misses.counted_ms, I64),
    FIELD("misses", misses.on_that_day, U32),
    FIELD("misses_before", misses.on_day_before, U32),
    FIELD("missed_ms", misses.last_ms, I64),
    FIELD("missed_busy", misses.was_busy, BOOL),

    FIELD("every_ms", due.every_ms, I64),
    FIELD("since_ms", due.since_ms, I64),
    FIELD("ok_ms", due.ok_ms, I64),
    FIELD("tried_ms", due.tried_ms, I64),
    FIELD("forgotten", due.is_forgotten, BOOL),
    FIELD("expected_by", expected_by, TEXT),
    FIELD("listed_ms", listed_ms, I64),
    FIELD("removed", is_removed, BOOL),
    FIELD("hosts_left", have_hosts_left, BOOL),
    FIELD("overdue", was_overdue, BOOL),
    FIELD("output", output, TEXT),
    FIELD("output_ms", output_ms, I64),
    FIELD("success_output", success_output, TEXT),
    HF_FIELD_IGNORE_OTHERS,
};

/* Treat times that are negative, or 2^48 or more, as damage, so that later sums
 * cannot overflow. */
static bool is_valid(const struct hf_job *job)
{
    int64_t times = job->written_ms | job->listed_ms | job->success_started_ms |
                    job->ended_ms | job->last.who.since_wall_ms |
                    job->unfinished.run.started_ms | job->due.tried_ms |
                    job->counted.run.started_ms | job->counted.run.period_ms |
                    job->due.every_ms | job->due.since_ms | job->due.ok_ms |
                    job->granted_ms | job->last_started_ms |
                    job->misses.last_ms | job->output_ms;

    for (size_t i = 0; i < 3; i++)
        times |= job->run_times.recent_ms[i] | job->run_times.longest_ms[i];
    return job->version == HF_RECORD_VERSION && (uint64_t)times >> 48 == 0 &&
           hf_result_is_valid(&job->last.result);
}

/* Get the key from the path of a job's record. Returns false if it has none. */
static bool read_key(struct hf_bytes path, char key[HF_KEY_SIZE])
{
    const size_t skip = strlen(HF_PATH_JOBS);

    if (!hf_bytes_has_prefix(path, hf_bytes_of(HF_PATH_JOBS)) ||
        path.size - skip >= HF_KEY_SIZE)
        return false;
    memcpy(key, path.data + skip, path.size - skip);
    key[path.size - skip] = '\0';
    return strlen(key) == path.size - skip && !hf_key_check(key, NULL);
}

/* Decode a record's JSON into `job`, which is zero. */
static enum hf_err decode_value(struct hf_field_cache *cache,
                                struct hf_bytes value, struct hf_job *job)
{
    enum hf_err err;

    if (hf_field_cache_get(cache, fields, value.data, value.size, job))
        return HF_ERR_OK;
    err = hf_field_decode(fields, value.data, value.size, job, NULL);
    if (!err)
        hf_field_cache_put(cache, fields, value.data, value.size, job);
    return err;
}

enum hf_err hf_job_decode(const struct hf_record *record, struct hf_job *job)
{
    return hf_job_cache_decode(NULL, record, job);
}

enum hf_err hf_job_cache_decode(struct hf_field_cache *cache,
                                const struct hf_record *record,
                                struct hf_job *job)
{
    char key[HF_KEY_SIZE] = "";
    enum hf_err err;

    memset(job, 0, sizeof(*job));
    if (!hf_bytes_is_equal(record->key, hf_bytes_of(HF_PATH_UNRECORDED)) &&
        !read_key(record->key, key))
        return HF_ERR_DAMAGED;
    err = decode_value(cache, record->value, job);
    if (err != HF_ERR_NOMEM && (err || !is_valid(job)))
        err = HF_ERR_DAMAGED;
    if (err)
        memset(job, 0, sizeof(*job));
    memcpy(job->last.key, key, sizeof(key));
    job->last.kind = job->last.who.mode == HF_SHARED ? HF_SHARE : HF_HOLD;
    /* The write that records an outcome cannot know its own revision. */
    if (job->has_new_outcome && !job->last.created)
        job->last.created = record->changed;
    return err;
}

bool hf_job_may_have_new_outcome(const struct hf_record *record)
{
    return record->value.size && memmem(record->value.data, record->value.size,
                                        NEW_OUTCOME, strlen(NEW_OUTCOME));
}

void hf_job_forget(struct hf_op *op)
{
    free(op->job.stored);
    op->job = (struct hf_stored_job){.value = op->job.value};
}

enum hf_err hf_job_remember(struct hf_op *op, const struct hf_record *record)
{
    struct hf_stored_job *state = &op->job;
    enum hf_err err = HF_ERR_OK;

    hf_job_forget(op);
    state->stored = record ? malloc(sizeof(*state->stored)) : NULL;
    if (record)
        err = state->stored ? hf_job_cache_decode(hf_memo_records(op->core),
                                                  record, state->stored)
                            : HF_ERR_NOMEM;
    if (err) {
        free(state->stored);
        state->stored = NULL;
    }
    state->is_read = err != HF_ERR_NOMEM;
    state->is_damaged = err == HF_ERR_DAMAGED;
    state->revision = record && state->is_read ? record->changed : 0;
    return state->is_read ? HF_ERR_OK : HF_ERR_NOMEM;
}

void hf_job_get(const struct hf_op *op, struct hf_job *job)
{
    if (op->job.stored)
        *job = *op->job.stored;
    else
        memset(job, 0, sizeof(*job));
    job->has_new_outcome = false;
}

bool hf_job_has_no_room(const struct hf_op *op)
{
    return op->request && op->request->is_at_job_limit && op->job.is_read &&
           !op->job.revision;
}

void hf_job_fail_for_room(struct hf_op *op)
{
    hf_op_fail(
        op, HF_ERR_QUOTA,
        "%s has reached its limit of jobs that are expected, failed or within "
        "their periods; retire some with lockctl forget, or raise the "
        "arbiter's --identity-records",
        op->request->caller.identity);
}

void hf_job_guard(struct hf_op *op)
{
    if (op->job.revision)
        hf_txn_if_unchanged(&op->txn, op->paths.job, op->job.revision);
    else
        hf_txn_if_absent(&op->txn, op->paths.job);
}

enum hf_err hf_job_encode(const struct hf_job *job, struct hf_value *to)
{
    return hf_value_encode(fields, job, HF_JOB_RECORD_SIZE - 1, to)
               ? HF_ERR_NOMEM
               : HF_ERR_OK;
}

enum hf_err hf_job_put(struct hf_op *op, const char *path, struct hf_job *job)
{
    struct hf_value *value = &op->job.value;

    job->version = HF_RECORD_VERSION;
    job->written_ms = op->core->wall.ns / 1000000;
    if (hf_job_encode(job, value)) {
        /* A record always fits without the output, which must stop no run. */
        hf_job_drop_output(job);
        if (hf_job_encode(job, value))
            return HF_ERR_NOMEM;
    }
    hf_field_cache_put(hf_memo_records(op->core), fields, value->text,
                       value->size, job);
    hf_txn_put(&op->txn, HF_THEN, path, value->text, value->size, 0);
    return HF_ERR_OK;
}

void hf_job_send_read(struct hf_op *op, const char *key)
{
    hf_op_paths(op, key, NULL, NULL);
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.job);
    hf_op_send(op, &op->txn.send);
}

void hf_job_send_write(struct hf_op *op, struct hf_job *job)
{
    hf_txn_begin(&op->txn);
    /* A move rewrites the epoch record, and takes the job's record away. */
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->core->seal.revision);
    hf_job_guard(op);
    if (hf_job_put(op, op->paths.job, job))
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
    else
        hf_op_send(op, &op->txn.send);
}

void hf_stored_job_clear(struct hf_stored_job *state)
{
    free(state->stored);
    hf_value_clear(&state->value);
}
