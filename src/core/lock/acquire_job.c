/* SPDX-License-Identifier: Apache-2.0 */
/* The part of ACQUIRE that concerns jobs; see core/lock/acquire_job.h. */
#include "core/lock/acquire_job.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "core/access/access.h"
#include "core/query/list.h"
#include "core/trace.h"

/* Return what is wrong with the run that the client describes, or NULL. */
static const char *find_mistake(const struct hf_request *request)
{
    const struct hf_acquire_in *asked = &request->in.acquire;
    const struct hf_job_run *run = &asked->run;
    int64_t late_ms = run->may_repeat ? HF_CRON_CATCH_UP_MS : 0;

    if ((uint64_t)(run->started_ms | asked->clock_ms) >> 48)
        return "started_ms and clock_ms are times in ms since 1970";
    if (run->scheduled_ms < 0 || run->scheduled_ms > run->started_ms)
        return "scheduled_ms must not be later than started_ms";
    if (run->warn_after_ms < HF_WARN_OFF ||
        run->warn_after_ms > HF_WAIT_MOST_MS)
        return "warn_after_ms must be -1, or at most 365 days";
    if (!run->period_ms && (run->period_start_ms || run->may_repeat))
        return "period_start_ms and may_repeat need period_ms";
    if (!run->period_ms)
        return NULL;
    if (!hf_period_is_valid(run->period_ms))
        return "period_ms must be whole seconds that divide a day, 7 days, or "
               "31 days for a month";
    if (!run->started_ms || !asked->clock_ms)
        return "period_ms needs started_ms and clock_ms";
    if (run->period_start_ms > run->started_ms ||
        run->period_start_ms <=
            run->started_ms - late_ms - hf_period_longest_ms(run->period_ms))
        return "period_start_ms must begin the period that contains started_ms";
    if (asked->mode == HF_SHARED || hf_key_slot(request->key))
        return "a shared hold or a slot cannot have a period";
    return NULL;
}

/* A start in the future would use up a period that has not begun, and one in
 * the past would be skipped in silence. */
static bool has_tolerable_clock(struct hf_op *op)
{
    const struct hf_acquire_in *asked = &op->request->in.acquire;
    int64_t now_ms = op->core->wall.ns / 1000000;
    int64_t ahead_ms = asked->clock_ms - now_ms;

    if (asked->run.started_ms - now_ms > HF_CLOCK_TOLERANCE_MS)
        ahead_ms = asked->run.started_ms - now_ms;
    if (llabs(ahead_ms) <= HF_CLOCK_TOLERANCE_MS)
        return true;
    hf_op_fail(
        op, HF_ERR_CLOCK,
        "this host's clock is %s %s the %s's, so the job's period is not "
        "known; correct the wrong clock",
        hf_duration_print(hf_duration_ms(llabs(ahead_ms) / 1000 * 1000)).text,
        ahead_ms > 0 ? "ahead of" : "behind",
        op->core->options.in_arbiter ? "arbiter" : "store");
    return false;
}

/*
 * Hash the client's identity, with one of the client's random ids as the key.
 * Anybody can read the result in a record, but cannot learn the id from it. The
 * store's secret is not used, because a job's record can move to another store.
 * Different values of `label` give independent hashes.
 */
static uint64_t hash_identity(const struct hf_op *op,
                              const uint8_t id[HF_SIPHASH_KEY_SIZE], char label)
{
    const char *identity = op->request->caller.identity;
    char text[1 + HF_IDENTITY_SIZE] = {label};
    size_t size = strlen(identity);

    memcpy(text + 1, identity, size);
    return hf_siphash(id, text, 1 + size);
}

/*
 * Return the value that identifies the owner in a record. Anybody can read
 * records, so in an arbiter it is a keyed hash of the owner id and the
 * identity, or 0 if the client has sent no owner id. Without an arbiter there
 * is only one machine, and the user is the owner.
 */
static uint64_t hash_owner(const struct hf_op *op)
{
    const uint8_t *owner_id = op->request->in.acquire.owner_id;

    if (!op->core->options.in_arbiter)
        return UINT64_C(1) + op->request->caller.uid;
    if (hf_is_zero(owner_id, HF_OWNER_ID_SIZE))
        return 0;
    return 1 | hash_identity(op, owner_id, 'O');
}

/* Tie the id of a run to the client's identity, as the grant id is, so that
 * nobody else can pose as a retry of this run. */
static void hash_run_id(const struct hf_op *op, uint8_t id[HF_GRANT_ID_SIZE])
{
    const uint64_t halves[] = {hash_identity(op, id, 'R'),
                               hash_identity(op, id, 'S')};

    memcpy(id, halves, sizeof(halves));
}

bool hf_acquire_prepare_run(struct hf_op *op)
{
    struct hf_acquire_in *asked = &op->request->in.acquire;
    struct hf_job_run *run = &asked->holder.run;
    const char *mistake = find_mistake(op->request);
    const struct hf_class *class;

    if (mistake) {
        hf_op_fail(op, HF_ERR_USAGE, "%s", mistake);
        return false;
    }
    memset(run, 0, sizeof(*run));
    if (!asked->run.started_ms)
        return true;
    *run = asked->run;
    class = hf_access_find_class(op->core, op->request->class_name);
    if (class && !run->warn_after_ms)
        run->warn_after_ms = class->warn_after_ms;
    run->owner = run->may_repeat ? hash_owner(op) : 0;
    if (hf_is_zero(run->id, sizeof(run->id)))
        memcpy(run->id, asked->grant, sizeof(run->id));
    if (op->core->options.in_arbiter)
        hash_run_id(op, run->id);
    return !run->period_ms || has_tolerable_clock(op);
}

bool hf_acquire_is_job(const struct hf_op *op)
{
    return op->request && op->request->in.acquire.holder.run.started_ms;
}

/* Get the job's record without the starts that both clocks put in the future.
 */
static void get_job(const struct hf_op *op, struct hf_job *job)
{
    const struct hf_acquire_in *asked = &op->request->in.acquire;
    int64_t waited_ms =
        asked->wait_ms -
        hf_time_since(op->u.acquire.until, op->core->now).ns / 1000000;

    hf_job_get(op, job);
    if (!asked->run.period_ms)
        return;
    hf_job_drop_future_starts(
        job, MAX(asked->clock_ms + waited_ms, op->core->wall.ns / 1000000));
}

/* A delayed run may have slept through the seal of a restore, and a restored
 * store may have forgotten the run of another host. An epoch that a wrong clock
 * has dated in the future would refuse all delayed runs until then. */
static bool is_older_than_epoch(const struct hf_op *op)
{
    int64_t scheduled_ms = op->request->in.acquire.run.scheduled_ms;
    int64_t began_ms = op->core->seal.began_ms;

    return scheduled_ms && scheduled_ms < began_ms &&
           began_ms <= op->core->wall.ns / 1000000 + HF_CLOCK_TOLERANCE_MS;
}

/* People are told that the freeze has skipped the time, and may make up for it.
 * So a run that an outage has kept from meeting the freeze must not come too.
 */
static bool was_skipped_by_freeze(const struct hf_op *op)
{
    const struct hf_seal *seal = &op->core->seal;
    const char *key = op->request->key;
    int64_t scheduled_ms = op->request->in.acquire.run.scheduled_ms;
    struct hf_freeze_span attempts;

    if (!scheduled_ms)
        return false;
    attempts = hf_job_attempts_at(
        hf_job_chosen_line(hf_cron_index_lines(&op->core->jobs.cron, key)),
        scheduled_ms);
    return hf_freezes_skip(&seal->freezes, key, attempts) ||
           hf_freezes_skip(&seal->past_freezes, key, attempts);
}

bool hf_acquire_job_refuses(const struct hf_op *op)
{
    const struct hf_job_run *run;
    struct hf_job_start earlier;
    struct hf_job job;

    if (!hf_acquire_is_job(op))
        return false;
    run = &op->request->in.acquire.holder.run;
    if (!run->period_ms && !run->scheduled_ms)
        return false;
    get_job(op, &job);
    return op->job.is_damaged || hf_job_has_no_room(op) ||
           hf_job_is_duplicate(&job, run, &earlier) ||
           is_older_than_epoch(op) || was_skipped_by_freeze(op);
}

static void refuse_delayed_run(struct hf_op *op)
{
    if (is_older_than_epoch(op))
        hf_op_fail(op, HF_ERR_SEALED,
                   "the store was restored or its epoch advanced after %s was "
                   "due, so it may have run; if it has not, use lockctl run",
                   op->request->key);
    else
        hf_op_fail(op, HF_ERR_FROZEN, "%s was frozen when it was due",
                   op->request->key);
}

void hf_acquire_refuse_run(struct hf_op *op)
{
    struct hf_request *request = op->request;
    struct hf_acquire_out *out = &request->out.acquire;
    struct hf_job job;

    request->session = op->u.acquire.session;
    if (op->job.is_damaged) {
        hf_op_fail(op, HF_ERR_DAMAGED,
                   "the record of the job %s cannot be read, so it may have "
                   "run in this period; lockctl forget replaces the record",
                   request->key);
        return;
    }
    if (hf_job_has_no_room(op)) {
        hf_job_fail_for_room(op);
        return;
    }
    get_job(op, &job);
    if (!hf_job_is_duplicate(&job, &request->in.acquire.holder.run,
                             &out->earlier)) {
        refuse_delayed_run(op);
        return;
    }
    hf_trace(
        op,
        "busy: the job has had its run in this period, so this is a duplicate");
    free(out->blockers.infos);
    memset(&out->blockers, 0, sizeof(out->blockers));
    out->position = 0;
    out->is_duplicate = true;
    out->is_other_job =
        hf_job_is_other(&out->earlier, &request->in.acquire.holder);
    hf_list_count_refusal(op);
    hf_op_finish(op, HF_ANSWER_BUSY);
}

bool hf_acquire_put_job(struct hf_op *op)
{
    const struct hf_holder *who = &op->request->in.acquire.holder;
    struct hf_job job;

    hf_assert(!hf_acquire_job_refuses(op));
    hf_value_clear(&op->job.value);
    if (!hf_job_grant_puts_record(who, op->job.revision != 0) ||
        hf_job_has_no_room(op))
        return true;
    get_job(op, &job);
    hf_misses_count(
        &job, hf_cron_index_lines(&op->core->jobs.cron, op->request->key), who);
    hf_job_grant(&job, who);
    op->request->out.acquire.failures = job.failures;
    hf_job_guard(op);
    op->txn.send.store.is_durable = hf_job_needs_sync(&who->run);
    if (!hf_job_put(op, op->paths.job, &job))
        return true;
    hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record of the job");
    return false;
}
