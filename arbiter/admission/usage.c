/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the sessions and records that each identity has in the store; see
 * usage.h. Each counted item is a struct charge.
 */
#include "arbiter/admission/usage.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/job/job.h"

enum {
    /* The TTL that we assume for a session that has not been renewed at this
     * arbiter yet. */
    UNKNOWN_TTL_MS = 60000,
    /* The store can estimate how many keys are attached to a lease
     * (count_keys). That estimate lags behind a change by at most this time. */
    LAG_MS = 1000,
    /* For LAG_MS after a change, the store's count of the keys on a lease may
     * be too high by this many holds. */
    LAG_HOLDS = 16,
    /* How long a session or record that should have expired still counts
     * against its identity, if the store cannot tell whether it still exists.
     * See recheck_overdue. */
    NO_COUNTS_MS = 30000,
    /* How many jobs of a list one request examines to find one to evict. */
    EVICTION_TRIES = 256
};

/* One item that is charged to an identity: a session with its holds, or a
 * single other record. */
struct charge {
    /* Fires at the time when the item is expected to expire in the store. The
     * timer must be the first member. */
    struct hf_timer timer;
    uint64_t id;
    struct usage_account *account;
    /* The shard whose store has the item's lease, or NULL if the item is
     * counted only for a fixed time. */
    const struct shard *shard;
    /* The item is known to exist until this time, either from its TTL or
     * because the store has counted its keys. */
    struct hf_time exists_until;
    uint64_t amounts[USAGES];
    /* The time from which the store's count of keys is reliable. This is LAG_MS
     * after this arbiter last changed the session's holds. */
    struct hf_time settled_at;
    struct usage_job *job; /* allocated if the item is the record of a job */
};

/* What this arbiter has seen of a job. The core checks the job's record again
 * before it evicts it. */
struct usage_job {
    TAILQ_ENTRY(usage_job) entry;
    struct usage_jobs *list; /* NULL while the job must not be evicted */
    struct charge *charge;
    const struct shard *shard;
    struct hf_time period_ends_at;
    bool is_expected; /* by EXPECT or CRON_SYNC */
    bool is_being_evicted;
    char key[];
};

static void set_amount(struct charge *charge, enum usage_kind kind,
                       uint64_t amount)
{
    if (!charge)
        return;
    charge->account->used[kind] += amount - charge->amounts[kind];
    charge->amounts[kind] = amount;
}

/* Move the job to the end of `list`, or take it off its list if that is NULL.
 */
static void move_job(struct usage_job *job, struct usage_jobs *list)
{
    if (job->list)
        TAILQ_REMOVE(job->list, job, entry);
    job->list = list;
    if (!list)
        return;
    if (TAILQ_EMPTY(list))
        TAILQ_INIT(list);
    TAILQ_INSERT_TAIL(list, job, entry);
}

static void drop_charge(struct usage *usage, struct charge *charge)
{
    if (!charge)
        return;
    for (int i = 0; i < USAGES; i++)
        set_amount(charge, (enum usage_kind)i, 0);
    hf_timers_set(&usage->timers, &charge->timer, HF_TIME_NEVER);
    if (charge->job)
        move_job(charge->job, NULL);
    free(charge->job);
    free(hf_table_remove(&usage->charges, charge->id));
}

/* Return how many keys the store has attached to this lease: the holds and
 * waiters of the session, and possibly the session's own record. Returns -1 if
 * the store cannot tell. */
static int64_t count_keys(const struct usage *usage, hf_lease_id lease)
{
    int64_t least = 0;

    for (size_t i = 0; i < usage->shards->count; i++) {
        const struct hf_store_traits *traits =
            shard_traits(&usage->shards->at[i]);
        int64_t count = traits->count_keys
                            ? traits->count_keys(traits->context, lease)
                            : -1;

        if (count > 0)
            return count;
        least = MIN(least, count);
    }
    return least;
}

/*
 * The item of `charge` should have expired by `now`. Ask its store whether the
 * item's lease still has keys. Returns true if the item must still count
 * against its identity.
 *
 * An etcd store cannot answer that question while its cluster is unreachable,
 * nor while it reads all keys again after the outage. Leases often end late at
 * exactly those times, so without an answer we assume that the item still
 * exists. We assume so for at most NO_COUNTS_MS, because an identity's limit
 * covers all clusters together. Without this bound, the items in an unreachable
 * cluster could keep the identity at its limit for the whole outage, and so
 * block its requests to the healthy clusters.
 */
static bool recheck_overdue(struct charge *charge, struct hf_time now)
{
    const struct hf_store_traits *traits =
        charge->shard ? shard_traits(charge->shard) : NULL;
    int64_t keys;

    if (!traits || !traits->count_keys)
        return false;
    keys =
        traits->count_keys(traits->context, charge->id - charge->account->id);
    if (keys < 0)
        return !hf_time_reached(
            hf_time_add(charge->exists_until, hf_duration_ms(NO_COUNTS_MS)),
            now);
    if (keys == 0)
        return false;
    charge->exists_until = now;
    return true;
}

/* If `charge` is a session, correct its number of holds with the store's
 * count. */
static void recount_holds(const struct usage *usage, struct charge *charge)
{
    int64_t keys, holds;

    if (!charge || !charge->amounts[USAGE_SESSIONS])
        return;
    keys = count_keys(usage, charge->id - charge->account->id);
    holds = (int64_t)charge->amounts[USAGE_RECORDS];
    if (keys >= 0 && hf_time_reached(charge->settled_at, usage->context->now))
        holds = MAX(keys - 1, MIN(holds, keys));
    set_amount(charge, USAGE_RECORDS, (uint64_t)MAX(holds, keys - LAG_HOLDS));
}

void usage_expire(struct usage *usage)
{
    struct hf_timer *timer;

    while ((timer = hf_timers_pop_due(&usage->timers, usage->context->now,
                                      UINT64_MAX))) {
        struct charge *charge = (struct charge *)timer;

        if (!recheck_overdue(charge, usage->context->now)) {
            drop_charge(usage, charge);
            continue;
        }
        recount_holds(usage, charge);
        hf_timers_set(&usage->timers, timer,
                      hf_time_add(usage->context->now, hf_duration_ms(LAG_MS)));
    }
}

void usage_clear(struct usage *usage)
{
    struct charge *charge;

    for (size_t at = 0; (charge = hf_table_next(&usage->charges, &at)); at--)
        drop_charge(usage, charge);
    hf_table_clear(&usage->charges);
    hf_timers_clear(&usage->timers);
}

/* Find or create the charge `id`, and let it expire `ms` from now. Returns NULL
 * if out of memory. */
static struct charge *extend_charge(struct usage *usage,
                                    struct usage_account *account, uint64_t id,
                                    struct hf_time now, int64_t ms)
{
    struct charge *charge = hf_table_find(&usage->charges, id);

    if (!charge) {
        charge = calloc(1, sizeof(*charge));
        if (!charge ||
            hf_timers_reserve(&usage->timers, usage->charges.count + 1) ||
            !hf_table_add(&usage->charges, id, charge)) {
            free(charge);
            return NULL;
        }
        charge->id = id;
        charge->account = account;
    }
    charge->exists_until = hf_time_add(now, hf_duration_ms(ms));
    hf_timers_set(&usage->timers, &charge->timer, charge->exists_until);
    return charge;
}

/* Return the id of the charge for the record of a job. A job that
 * several identities run has one record, which is charged to the first. */
static uint64_t job_id(const struct usage *usage, const char *key)
{
    return hf_siphash(usage->context->hash_key, key, strlen(key));
}

static struct charge *find_job(const struct usage *usage, const char *key)
{
    return hf_table_find(&usage->charges, job_id(usage, key));
}

static bool may_write_job(const struct hf_request *request)
{
    switch (request->kind) {
    case HF_REQUEST_ACQUIRE:
        return request->in.acquire.run.started_ms != 0;
    case HF_REQUEST_RELEASE:
        return request->in.hold.result.ending != HF_ENDING_UNKNOWN;
    case HF_REQUEST_FORGET:
        return !request->in.forget.dry_run;
    case HF_REQUEST_NOT_STARTED:
    case HF_REQUEST_EXPECT:
        return true;
    default:
        return false;
    }
}

/* Return the oldest job of the list whose period is over, or NULL. The jobs
 * that are passed over go to the end, so that the next search looks at others.
 */
static struct usage_job *find_evictable(struct usage_jobs *list,
                                        struct hf_time now)
{
    for (int i = 0; i < EVICTION_TRIES && !TAILQ_EMPTY(list); i++) {
        struct usage_job *job = TAILQ_FIRST(list);

        if (hf_time_reached(job->period_ends_at, now))
            return job;
        move_job(job, list);
    }
    return NULL;
}

static bool has_room_for_list(const struct usage *usage,
                              const struct usage_account *account,
                              const struct hf_cron_list *list)
{
    uint64_t added = 0;

    for (size_t i = 0; i < list->job_count; i++)
        added += !find_job(usage, list->jobs[i].key);
    return !added ||
           account->used[USAGE_JOBS] + added <= usage->limits[USAGE_JOBS].most;
}

/* Find or create the charge for a job. Returns NULL if out of
 * memory. */
static struct usage_job *
charge_job(struct usage *usage, struct usage_account *account, const char *key)
{
    struct charge *charge = extend_charge(usage, account, job_id(usage, key),
                                          usage->context->now, HF_JOB_KEPT_MS);
    size_t size = strlen(key) + 1;

    set_amount(charge, USAGE_JOBS, 1);
    if (!charge || charge->job)
        return charge ? charge->job : NULL;
    charge->job = calloc(1, sizeof(*charge->job) + size);
    if (!charge->job)
        return NULL;
    charge->job->charge = charge;
    charge->job->period_ends_at = usage->context->now;
    memcpy(charge->job->key, key, size);
    return charge->job;
}

/* A list is charged before it is stored, because a CRON_SYNC that fails may
 * have created records too. */
static void charge_list(struct usage *usage, struct usage_account *account,
                        struct hf_request *request)
{
    const struct hf_cron_list *list = &request->in.cron;

    request->is_at_job_limit = !has_room_for_list(usage, account, list);
    for (size_t i = 0; !request->is_at_job_limit && i < list->job_count; i++) {
        struct usage_job *job = charge_job(usage, account, list->jobs[i].key);

        if (job) {
            job->is_expected = true;
            move_job(job, NULL);
        }
    }
}

const struct shard *usage_make_room(struct usage *usage,
                                    struct usage_account *account,
                                    struct hf_request *request,
                                    char key[HF_KEY_SIZE])
{
    uint64_t most = usage->limits[USAGE_JOBS].most;
    struct usage_job *job;

    if (request->kind == HF_REQUEST_CRON_SYNC && !request->caller.sees_all)
        charge_list(usage, account, request);
    if (account->used[USAGE_JOBS] < most || !may_write_job(request) ||
        find_job(usage, request->key))
        return NULL;
    job = find_evictable(&account->evictable_jobs, usage->context->now);
    /* The request does not wait for the eviction. The core refuses that if the
     * job has changed at another arbiter, so the excess needs a bound too. */
    request->is_at_job_limit =
        !job || account->used[USAGE_JOBS] > most + most / 2;
    if (!job)
        return NULL;
    memcpy(key, job->key, strlen(job->key) + 1);
    move_job(job, NULL);
    job->is_being_evicted = true;
    return job->shard;
}

void usage_end_eviction(struct usage *usage, const struct hf_request *request)
{
    struct charge *charge = find_job(usage, request->key);

    if (!charge || !charge->job || !charge->job->is_being_evicted)
        return;
    charge->job->is_being_evicted = false;
    if (request->answer == HF_ANSWER_DONE)
        drop_charge(usage, charge);
    else if (request->answer == HF_ANSWER_FAILED)
        move_job(charge->job, &charge->account->evictable_jobs);
}

static void update_job(struct usage *usage, struct usage_account *account,
                       const struct shard *shard,
                       const struct hf_request *request)
{
    struct usage_job *job = charge_job(usage, account, request->key);
    const struct hf_job_run *run = &request->in.acquire.run;
    enum hf_request_kind kind = request->kind;
    bool is_settled = kind == HF_REQUEST_FORGET ||
                      (kind == HF_REQUEST_RELEASE &&
                       !hf_result_has_failed(&request->in.hold.result));

    if (!job)
        return;
    job->shard = shard;
    job->is_being_evicted = false;
    /* A run that does not start gives the record its earlier period back. */
    if (kind == HF_REQUEST_ACQUIRE && run->period_ms)
        job->period_ends_at = hf_time_max(
            job->period_ends_at,
            hf_time_add(usage->context->now,
                        hf_duration_ms(hf_job_period_end_ms(run) -
                                       usage->context->wall.ns / 1000000)));
    if (kind == HF_REQUEST_EXPECT || kind == HF_REQUEST_FORGET)
        job->is_expected = kind == HF_REQUEST_EXPECT &&
                           request->in.acquire.every_ms != HF_EXPECT_OFF;
    move_job(job, is_settled && !job->is_expected
                      ? &job->charge->account->evictable_jobs
                      : NULL);
    /* The record of a failed or lost run never expires, so it must go on
     * counting. */
    if (!is_settled && !job->is_expected)
        hf_timers_set(&usage->timers, &job->charge->timer, HF_TIME_NEVER);
}

/* A release without an outcome creates no record, but it ends a recorded run.
 */
static bool has_written_job(const struct usage *usage,
                            const struct hf_request *request)
{
    if ((request->answer != HF_ANSWER_DONE &&
         request->answer != HF_ANSWER_GRANTED) ||
        request->is_at_job_limit)
        return false;
    return may_write_job(request) || (request->kind == HF_REQUEST_RELEASE &&
                                      find_job(usage, request->key));
}

void usage_update_exempt(struct usage *usage, const struct shard *shard,
                         const struct hf_request *request)
{
    struct charge *charge;

    if (!has_written_job(usage, request))
        return;
    charge = find_job(usage, request->key);
    if (charge)
        update_job(usage, charge->account, shard, request);
}

bool usage_session_is_full(const struct usage *usage,
                           const struct usage_account *account,
                           hf_lease_id lease)
{
    struct charge *session =
        hf_table_find(&usage->charges, account->id + lease);

    recount_holds(usage, session);
    return count_keys(usage, lease) > HF_SESSION_HOLDS_MAX ||
           (session && session->amounts[USAGE_RECORDS] >= HF_SESSION_HOLDS_MAX);
}

const struct identity_limit *usage_check(const struct usage *usage,
                                         const struct usage_account *account,
                                         const struct hf_request *request)
{
    enum hf_request_kind kind = request->kind;
    bool is_full[USAGES];

    for (int i = 0; i < USAGES; i++)
        is_full[i] = account->used[i] >= usage->limits[i].most;
    if (is_full[USAGE_SESSIONS] &&
        (kind == HF_REQUEST_SESSION_OPEN ||
         (kind == HF_REQUEST_ACQUIRE && !request->session.id[0])))
        return &usage->limits[USAGE_SESSIONS];
    if (is_full[USAGE_RECORDS] &&
        (kind == HF_REQUEST_ACQUIRE || kind == HF_REQUEST_FORCE))
        return &usage->limits[USAGE_RECORDS];
    return NULL;
}

static void add_holds(struct charge *session, int change, struct hf_time now)
{
    if (!session || (change < 0 && !session->amounts[USAGE_RECORDS]))
        return;
    set_amount(session, USAGE_RECORDS,
               session->amounts[USAGE_RECORDS] + (uint64_t)change);
    session->settled_at = hf_time_add(now, hf_duration_ms(LAG_MS));
}

/*
 * Charge a record that has a lease of its own, as a WITHDRAW puts. Each such
 * record gets a new lease, even if its key is the same as before. So each
 * record is a separate charge. The charge is dropped after `ms`, or later if
 * the store still has the record then.
 */
static void add_fixed_lease(struct usage *usage, struct usage_account *account,
                            const struct shard *shard, hf_lease_id lease,
                            int64_t ms)
{
    struct charge *charge;

    if (!lease)
        return;
    charge = extend_charge(usage, account, account->id + lease,
                           usage->context->now, ms);
    if (!charge)
        return;
    charge->shard = shard;
    set_amount(charge, USAGE_WITHDRAWALS, 1);
}

void usage_update(struct usage *usage, struct usage_account *account,
                  const struct shard *shard, const struct hf_request *request)
{
    struct hf_time now = usage->context->now;
    uint64_t id = account->id + request->session.lease;
    struct charge *session = hf_table_find(&usage->charges, id);

    if (request->answer != HF_ANSWER_DONE &&
        request->answer != HF_ANSWER_GRANTED)
        return;
    if (has_written_job(usage, request))
        update_job(usage, account, shard, request);
    switch (request->kind) {
    case HF_REQUEST_SESSION_OPEN:
        session =
            extend_charge(usage, account, id, now, request->out.open.ttl_ms);
        break;
    case HF_REQUEST_RENEW:
        session =
            extend_charge(usage, account, id, now, request->out.renew.ttl_ms);
        break;
    case HF_REQUEST_ACQUIRE:
        if (!session)
            session = extend_charge(usage, account, id, now, UNKNOWN_TTL_MS);
        add_holds(session, !request->out.acquire.is_repeat, now);
        break;
    case HF_REQUEST_RELEASE:
        add_holds(session, -1, now);
        return;
    case HF_REQUEST_SESSION_CLOSE:
        drop_charge(usage, session);
        return;
    case HF_REQUEST_WITHDRAW:
        add_fixed_lease(usage, account, shard, request->fixed_lease,
                        HF_WITHDRAWN_MS);
        return;
    case HF_REQUEST_FORCE:
        set_amount(extend_charge(usage, account, ~usage->timers.turns, now,
                                 HF_FORCE_OPEN_MS),
                   USAGE_RECORDS, 1);
        return;
    default:
        return;
    }
    if (!session)
        return;
    session->shard = shard;
    set_amount(session, USAGE_SESSIONS, 1);
    recount_holds(usage, session);
}
