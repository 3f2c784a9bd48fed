/* SPDX-License-Identifier: Apache-2.0 */
/*
 * JOB_LIST: count the jobs that match, and describe a page of them.
 *
 * The operation asks the store for its revision, and waits until the index of
 * jobs (core/job/job_index.h) has got that far. So the answer includes every
 * run that ended before the request, at whichever arbiter.
 */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/words.h"
#include "core/access/access.h"
#include "core/cron/cron_expiry.h"
#include "core/job/job_describe.h"
#include "core/op.h"

enum { READ_EPOCH, READ_UNRECORDED };
/* A step ends after this much work, about a millisecond, so that no renewal
 * waits. The unit is that of struct hf_job_status. */
enum { STEP_COST = 8192, DESCRIBE_COST = 64 };

#define STEP_PAUSE hf_duration_ms(1)

/* Set the states to list. Returns false if the request names an unknown one. */
static bool read_states(struct hf_op *op)
{
    const char *list = op->request->in.jobs.states;
    size_t understood = 0;

    for (int state = 0; state < HF_JOB_STATES; state++) {
        bool is_named =
            hf_word_index(list, ",", hf_job_state_names[state]) >= 0;

        op->u.job_list.lists[state] =
            *list ? is_named : state != HF_JOB_RETIRED;
        if (is_named)
            understood += strlen(hf_job_state_names[state]) + 1;
    }
    return understood >= strlen(list);
}

static void start(struct hf_op *op)
{
    if (!read_states(op)) {
        hf_op_fail(op, HF_ERR_USAGE, "the states of jobs are %s",
                   hf_job_all_states);
        return;
    }
    if ((op->request->exact_key && !op->request->caller.is_reader &&
         !hf_access_allows_read(op)) ||
        !hf_seal_require_known(op))
        return;
    op->request->out.jobs.is_sealed =
        op->core->options.in_arbiter && op->core->seal.sealed;
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, HF_STORE_EPOCH_KEY);
    (void)hf_txn_get(&op->txn, HF_THEN, HF_PATH_UNRECORDED);
    hf_op_send(op, &op->txn.send);
}

/* The jobs of a host include its own that have never run. */
static bool is_of_host(const struct hf_job_entry *entry, const char *host)
{
    char identity[sizeof("cert:") + HF_IDENTITY_SIZE];

    snprintf(identity, sizeof(identity), "cert:%s", host);
    return hf_word_index(entry->hosts, "\n", host) >= 0 ||
           hf_word_index(entry->hosts, "\n", identity) >= 0 ||
           (hf_key_is_of_other(entry->key, "nobody") &&
            !hf_key_is_of_other(entry->key, identity));
}

static bool matches(const struct hf_op *op, const struct hf_job_entry *entry)
{
    const struct hf_request *request = op->request;
    const struct hf_job_query *in = &request->in.jobs;

    if (request->exact_key && !hf_key_matches(entry->key, request->key, true))
        return false;
    if (in->host[0] && !is_of_host(entry, in->host))
        return false;
    return !in->search[0] || strcasestr(entry->key, in->search) ||
           strcasestr(entry->hosts, in->search) ||
           strcasestr(entry->programs, in->search);
}

/* With a filter, the count would let a client guess a key letter by letter. */
static bool counts_hidden_problems(const struct hf_request *request)
{
    const struct hf_job_query *in = &request->in.jobs;

    return !request->key[0] && !in->search[0] && !in->host[0] && !in->after[0];
}

static void describe_access(const struct hf_op *op, struct hf_job_info *info)
{
    const char *key = info->last.key;
    const struct hf_class *reserver =
        hf_access_reserver(op->core->classes, NULL, key);
    const struct hf_class *class =
        hf_access_find_class(op->core, info->last.who.class_name);

    info->is_hidden = reserver && hf_core_is_hidden(op->core->classes, key);
    info->is_output_hidden = info->is_hidden || (class && class->allow[0]);
    if (class && !hf_access_shows_class(op, class))
        info->has_output = false;
    if (reserver && !info->owning_class[0])
        memcpy(info->owning_class, reserver->name, sizeof(info->owning_class));
    if (reserver && !hf_access_shows(op, key)) {
        info->has_output = false;
        info->last.who.note[0] = '\0';
    }
}

/* Add a job to the answer. Returns false if out of memory. */
static bool add_job(struct hf_op *op, const struct hf_job_entry *entry,
                    const struct hf_job_situation *situation)
{
    const struct hf_core_options *options = &op->core->options;
    struct hf_jobs_out *out = &op->request->out.jobs;
    struct hf_job_info *info;
    struct hf_job job;

    if (hf_job_entry_decode(entry, &job) == HF_ERR_NOMEM ||
        !HF_ARRAY_RESERVE(out->items, out->count, op->u.job_list.capacity))
        return false;
    info = &out->items[out->count++];
    hf_job_describe(&job, situation, info);
    info->has_output = entry->has_output && info->state == HF_JOB_FAILED;
    if (options->in_arbiter)
        describe_access(op, info);
    if (options->map)
        memcpy(info->cluster, options->map->name, sizeof(info->cluster));
    return true;
}

static struct hf_job_situation situation_of(const struct hf_op *op,
                                            const struct hf_job_entry *entry)
{
    const struct hf_core *core = op->core;
    struct hf_job_situation situation = {
        .key = entry->key,
        .facts = entry->facts,
        .is_held = hf_job_entry_is_held(entry),
        .lines = hf_cron_index_lines(&core->jobs.cron, entry->key),
        .freeze = hf_freeze_find(core, entry->key),
        .freezes = &core->seal.freezes,
        .past_freezes = &core->seal.past_freezes,
        .ephemeral_owner =
            hf_cron_index_ephemeral_owner(&core->jobs.cron, entry->key),
        .changed_ms = entry->changed_ms,
        .now_ms = op->request->out.jobs.now_ms,
        .outage_ms = hf_cron_recent_outage_ms(core),
    };

    situation.facts.due = hf_job_entry_due(core, entry);
    return situation;
}

/* Return whether the query asks for the job, whatever its state. */
static bool has_news(const struct hf_job_query *in,
                     const struct hf_job_facts *facts,
                     const struct hf_job_status *status)
{
    return (in->recovered_since_ms &&
            MAX(facts->recovered_ms, status->resumed_ms) >=
                in->recovered_since_ms) ||
           (in->missed_since_ms &&
            facts->misses_counted_ms >= in->missed_since_ms);
}

/* Count a job, and list it if it belongs on the page. Adds the work to *cost.
 * Returns false if out of memory. */
static bool examine(struct hf_op *op, struct hf_job_entry *entry, size_t *cost)
{
    const struct hf_job_query *in = &op->request->in.jobs;
    struct hf_jobs_out *out = &op->request->out.jobs;
    struct hf_job_situation situation;
    struct hf_job_status status;
    bool is_match = strcmp(entry->key, in->after) != 0 && matches(op, entry);
    bool is_shown = is_match && hf_access_shows_job(op, entry->key);

    if (!is_match || (!is_shown && !counts_hidden_problems(op->request))) {
        (*cost)++;
        return true;
    }
    situation = situation_of(op, entry);
    status = hf_job_status_of(&situation);
    *cost += status.cost;
    if (!is_shown) {
        out->hidden_problems += hf_job_is_problem(status.state);
        return true;
    }
    if (status.is_overdue && !entry->facts.was_overdue &&
        !entry->is_newly_overdue) {
        entry->is_newly_overdue = true;
        op->core->cron_expiry.next_at = op->core->now;
    }
    if (in->is_poll)
        entry->is_orphaned = hf_cron_is_orphaned(op->core, entry);
    if (situation.lines)
        entry->listed_at = op->core->now;
    if (!in->after[0])
        out->totals[status.state]++;
    if (!op->u.job_list.lists[status.state] &&
        !has_news(in, &entry->facts, &status))
        return true;
    out->more = out->count == (in->limit ? in->limit : HF_JOBS_PAGE);
    if (out->more)
        return true;
    *cost += DESCRIBE_COST;
    return add_job(op, entry, &situation);
}

/* An arbiter's own poll also counts the hosts. */
static void count_hosts(struct hf_op *op)
{
    const struct hf_cron_index *lists = &op->core->jobs.cron;
    struct hf_jobs_out *out = &op->request->out.jobs;

    for (size_t at = 0; at < lists->count;) {
        struct hf_cron_host host;

        hf_cron_index_take_host(lists, &at, &host);
        out->silent_hosts += host.is_silent;
        out->silent_hosts_with_jobs += host.is_silent && host.has_own_jobs;
        out->failing_hosts += host.problem[0] != '\0';
    }
}

/* Examine the jobs from the cursor on, for one step. */
static void scan(struct hf_op *op)
{
    const struct hf_job_index *index = &op->core->jobs;
    const struct hf_request *request = op->request;
    struct hf_jobs_out *out = &op->request->out.jobs;
    char *cursor = op->u.job_list.cursor;
    size_t first = hf_job_index_seek(index, cursor);
    size_t cost = 0;

    out->now_ms = op->core->wall.ns / 1000000;
    for (size_t at = first; at < index->count; at++) {
        struct hf_job_entry *entry = index->entries[at];

        /* Only a first page goes on when it is full, to count the rest. */
        if (!hf_begins_with(entry->key, request->key) ||
            (out->more && request->in.jobs.after[0]))
            break;
        if (cost >= STEP_COST) {
            snprintf(cursor, HF_KEY_SIZE, "%s", entry->key);
            hf_op_wake_at(op, hf_time_add(op->core->now, STEP_PAUSE));
            return;
        }
        if (!examine(op, entry, &cost)) {
            hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the list");
            return;
        }
    }
    if (request->in.jobs.is_poll)
        count_hosts(op);
    if (op->core->options.in_arbiter && !out->is_sealed)
        hf_cron_expire(op->core);
    hf_op_finish(op, HF_ANSWER_DONE);
}

/* A store that is full answers the poll, but takes no list from a host. */
static bool is_serving(const struct hf_core *core)
{
    const struct hf_store_status *status = core->options.traits.status;

    return !core->seal.sealed && !(status && status->no_grants[0]);
}

static void scan_when_current(struct hf_op *op)
{
    const struct hf_cron_list *crontabs = op->request->in.jobs.crontabs;

    if (!hf_job_index_require(op, &op->u.job_list.wait))
        return;
    if (op->core->options.in_arbiter)
        hf_cron_note_answer(op->core, op->request->in.jobs.is_poll &&
                                          is_serving(op->core));
    if (crontabs && !op->core->jobs.cron.count &&
        !hf_job_index_add_crontabs(op->core, crontabs))
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the crontabs");
    else
        scan(op);
}

static bool has_unrecorded_runs(const struct hf_op *op)
{
    const struct hf_record *record = hf_txn_record(&op->txn, READ_UNRECORDED);
    struct hf_job job;

    return record &&
           (hf_job_decode(record, &job) ||
            job.written_ms + HF_PERIOD_DAY > op->core->wall.ns / 1000000);
}

static bool is_moving(const struct hf_core *core)
{
    struct hf_error ignored;

    return core->options.map &&
           (!hf_map_is_empty(&core->seal.map.next) ||
            hf_map_check(core->options.map, &core->seal.map, &ignored));
}

static bool is_seal_outdated(const struct hf_op *op)
{
    const struct hf_seal *seal = &op->core->seal;

    return !hf_seal_agrees(op->core, hf_txn_record(&op->txn, READ_EPOCH)) ||
           memcmp(&seal->identity, &op->txn.send.store.identity,
                  sizeof(seal->identity)) != 0;
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_core *core = op->core;
    struct hf_request *request = op->request;
    const char *after = request->in.jobs.after;

    if (!hf_op_is_committed(op))
        return;
    if (is_seal_outdated(op) && !op->u.job_list.has_reread_seal) {
        op->u.job_list.has_reread_seal = true;
        hf_seal_forget(core);
        start(op);
        return;
    }
    request->out.jobs.has_unrecorded = has_unrecorded_runs(op);
    request->out.jobs.is_moving = is_moving(core);
    memcpy(op->u.job_list.cursor,
           strcmp(after, request->key) > 0 ? after : request->key, HF_KEY_SIZE);
    op->u.job_list.wait = hf_index_wait_for_answer(op);
    /* A tool reads its store once, for the first page. */
    if (core->options.in_arbiter || !after[0] || !core->jobs.is_loaded)
        hf_job_index_open(core, &send->store.identity);
    scan_when_current(op);
}

const struct hf_op_kind hf_op_job_list = {
    .name = "JOB_LIST",
    .size = sizeof(((struct hf_op *)0)->u.job_list),
    .start = start,
    .answer = answer,
    .timer = scan_when_current,
    .gone = hf_op_end,
};
