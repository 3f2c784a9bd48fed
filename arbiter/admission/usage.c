/* SPDX-License-Identifier: Apache-2.0 */
#include "arbiter/admission/usage.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum {
    UNKNOWN_TTL_MS = 60000, /* of a session that was not renewed here yet */
    LAG_MS = 1000,          /* by then the store has counted a change */
    LAG_HOLDS = 16          /* until then it may count so many too many */
};
#define RESULT_MS (INT64_C(64) * 86400000) /* see core/last_run.h */

/* A session with its holds, or one other record. */
struct charge {
    struct hf_timer timer; /* first; when it is gone from the store */
    uint64_t id;
    struct usage_account *account;
    uint64_t amounts[USAGES];
    struct hf_time settled_at; /* LAG_MS after its last change here */
};

static void set_amount(struct charge *charge, enum usage_kind kind,
                       uint64_t amount)
{
    if (!charge)
        return;
    charge->account->used[kind] += amount - charge->amounts[kind];
    charge->amounts[kind] = amount;
}

static void drop(struct usage *usage, struct charge *charge)
{
    if (!charge)
        return;
    for (int i = 0; i < USAGES; i++)
        set_amount(charge, (enum usage_kind)i, 0);
    hf_timers_set(&usage->timers, &charge->timer, HF_TIME_NEVER);
    free(hf_table_remove(&usage->charges, charge->id));
}

/* The holds and waiters of a session, and perhaps its own record. -1: not
 * known. */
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

/* False: it has no lease, or the store does not know of that. */
static bool recount(const struct usage *usage, struct charge *charge)
{
    int64_t keys, holds;

    if (!charge)
        return false;
    keys = count_keys(usage, charge->id - charge->account->id);
    if (!charge->amounts[USAGE_SESSIONS])
        return keys > 0;
    holds = (int64_t)charge->amounts[USAGE_RECORDS];
    if (keys >= 0 && hf_time_reached(charge->settled_at, usage->context->now))
        holds = MAX(keys - 1, MIN(holds, keys));
    set_amount(charge, USAGE_RECORDS, (uint64_t)MAX(holds, keys - LAG_HOLDS));
    return keys > 0;
}

void usage_expire(struct usage *usage)
{
    struct hf_timer *timer;

    while ((timer = hf_timers_ring(&usage->timers, usage->context->now,
                                   UINT64_MAX))) {
        if (recount(usage, (struct charge *)timer))
            hf_timers_set(&usage->timers, timer,
                          hf_time_add(usage->context->now, hf_span_ms(LAG_MS)));
        else
            drop(usage, (struct charge *)timer);
    }
}

void usage_clear(struct usage *usage)
{
    struct charge *charge;

    for (size_t at = 0; (charge = hf_table_next(&usage->charges, &at)); at--)
        drop(usage, charge);
    hf_table_clear(&usage->charges);
    hf_timers_clear(&usage->timers);
}

/* Find or add it, and let it last for `ms` from now. */
static struct charge *extend(struct usage *usage, struct usage_account *account,
                             uint64_t id, struct hf_time now, int64_t ms)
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
    hf_timers_set(&usage->timers, &charge->timer,
                  hf_time_add(now, hf_span_ms(ms)));
    return charge;
}

/* To write the record of the same key again adds nothing. */
static uint64_t record_id(const struct usage *usage,
                          const struct usage_account *account,
                          const struct hf_request *request)
{
    return hf_siphash(usage->context->hash_key, request->key,
                      strlen(request->key)) +
           account->id + request->kind;
}

/* What a request adds to the records that have no lease. */
static uint64_t result_weight(const struct hf_request *request)
{
    return request->kind == HF_REQUEST_NOT_STARTED ||
           (request->kind == HF_REQUEST_RELEASE &&
            request->in.hold.result.ending);
}

bool usage_session_is_full(const struct usage *usage,
                           const struct usage_account *account,
                           hf_lease_id lease)
{
    struct charge *session =
        hf_table_find(&usage->charges, account->id + lease);

    (void)recount(usage, session);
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
        (kind == HF_REQUEST_ACQUIRE || kind == HF_REQUEST_FORCE ||
         kind == HF_REQUEST_WITHDRAW))
        return &usage->limits[USAGE_RECORDS];
    if (!is_full[USAGE_RESULTS] || !result_weight(request) ||
        hf_table_find(&usage->charges, record_id(usage, account, request)))
        return NULL;
    return &usage->limits[USAGE_RESULTS];
}

static void add_holds(struct charge *session, int change, struct hf_time now)
{
    if (!session || (change < 0 && !session->amounts[USAGE_RECORDS]))
        return;
    set_amount(session, USAGE_RECORDS,
               session->amounts[USAGE_RECORDS] + (uint64_t)change);
    session->settled_at = hf_time_add(now, hf_span_ms(LAG_MS));
}

/* Such a record has a new lease, even if its key has had one before. It counts
 * until the store has ended it, which may be later than `ms` from now. */
static void add_fixed_lease(struct usage *usage, struct usage_account *account,
                            hf_lease_id lease, int64_t ms)
{
    if (lease)
        set_amount(extend(usage, account, account->id + lease,
                          usage->context->now, ms),
                   USAGE_RECORDS, 1);
}

void usage_note(struct usage *usage, struct usage_account *account,
                const struct hf_request *request)
{
    struct hf_time now = usage->context->now;
    uint64_t id = account->id + request->session.lease;
    struct charge *session = hf_table_find(&usage->charges, id);

    if (request->answer != HF_ANSWER_DONE &&
        request->answer != HF_ANSWER_GRANTED)
        return;
    if (result_weight(request))
        set_amount(extend(usage, account, record_id(usage, account, request),
                          now, RESULT_MS),
                   USAGE_RESULTS, result_weight(request));
    switch (request->kind) {
    case HF_REQUEST_SESSION_OPEN:
        session = extend(usage, account, id, now, request->out.open.ttl_ms);
        break;
    case HF_REQUEST_RENEW:
        session = extend(usage, account, id, now, request->out.renew.ttl_ms);
        break;
    case HF_REQUEST_ACQUIRE:
        if (!session)
            session = extend(usage, account, id, now, UNKNOWN_TTL_MS);
        add_holds(session, !request->out.acquire.is_repeat, now);
        add_fixed_lease(usage, account, request->fixed_lease,
                        request->out.acquire.hold_min_ms);
        break;
    case HF_REQUEST_RELEASE:
        add_holds(session, -1, now);
        return;
    case HF_REQUEST_SESSION_CLOSE:
        drop(usage, session);
        return;
    case HF_REQUEST_WITHDRAW:
        add_fixed_lease(usage, account, request->fixed_lease, HF_WITHDRAWN_MS);
        return;
    case HF_REQUEST_FORCE:
        set_amount(
            extend(usage, account, ~usage->timers.turns, now, HF_FORCE_OPEN_MS),
            USAGE_RECORDS, 1);
        return;
    default:
        return;
    }
    set_amount(session, USAGE_SESSIONS, 1);
    (void)recount(usage, session);
}
