/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The handle that wrote the record of a lease last is its timekeeper: it has
 * the revision of that write and a timer, and it alone ends the lease. The
 * rules have the numbers of docs/internals/etcd-store.md. If one is left out,
 * two clients can hold a key.
 */
#include "store/etcd/lease/timekeeper.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/field.h"
#include "store/etcd/lease/heartbeat.h"
#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/sweep.h"
#include "store/etcd/pb.h"
#include "store/etcd/seal/last_seen.h"
#include "store/etcd/state.h"
#include "store/etcd/task.h"
#include "store/etcd/txn/txn_read.h"
#include "store/etcd/txn/txn_use.h"

enum { RECORD_VERSION = 2, RECORD_SIZE = 128 };
/* More would delay the renewals at the other arbiters. */
enum { HAND_OVER_PAGES_MAX = 50 };

#define RETRY_AFTER hf_span_ms(1000)
/* A write that has taken this long hangs; one that has failed counts for longer
 * than until its next try. */
#define HANGS_AFTER hf_span_ms(5000)
#define FAILURE_LASTS hf_span_ms(1500)
/* Every handle times a fixed lease. Those that have not granted it end it this
 * much later, so that etcd usually gets only one request. */
#define FIXED_STAGGER hf_span_ms(500)

/* ---- the record ---------------------------------------------------------- */

struct record {
    uint32_t version;
    int64_t ttl_ms;
    uint64_t keeper; /* 0: the lease is fixed, and everybody keeps its time */
    int64_t left_ms; /* unless 0: see hand_over */
};

static const struct hf_field fields[] = {
    HF_FIELD(struct record, version, U32, ALWAYS),
    HF_FIELD(struct record, ttl_ms, I64, ALWAYS),
    HF_FIELD(struct record, keeper, DECIMAL, ALWAYS),
    HF_FIELD(struct record, left_ms, I64, OPTIONAL),
    HF_FIELD_END,
};

static Hf__Op *put_record(struct hf_build *build,
                          const struct hf_etcd_lease *lease, int64_t left_ms)
{
    char *value = hf_build_take(build, RECORD_SIZE);
    int size =
        snprintf(value, RECORD_SIZE,
                 "{\"version\":%d,\"ttl_ms\":%lld,\"keeper\":\"%llu\"",
                 RECORD_VERSION, (long long)lease->ttl_ms,
                 lease->is_fixed ? 0 : (unsigned long long)build->etcd->name);

    if (left_ms)
        size += snprintf(value + size, RECORD_SIZE - (size_t)size,
                         ",\"left_ms\":%lld", (long long)left_ms);
    value[size++] = '}';
    return hf_build_put(build, hf_build_lease_key(build, "lease/", lease->id),
                        (ProtobufCBinaryData){(size_t)size, (uint8_t *)value},
                        lease->id);
}

Hf__Op *hf_build_lease_put(struct hf_build *build,
                           const struct hf_etcd_lease *lease)
{
    return put_record(build, lease, 0);
}

static void set_record(struct hf_etcd_lease *lease, uint64_t changed,
                       struct hf_etcd_peer *keeper)
{
    if (lease->keeper)
        lease->keeper->leases--;
    if (keeper)
        keeper->leases++;
    lease->keeper = keeper;
    lease->changed = changed;
    lease->kept = 0;
    lease->has_lapsed = lease->has_remainder = false;
}

/* ---- timers -------------------------------------------------------------- */

void hf_etcd_set_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease,
                       struct hf_time at)
{
    hf_timers_set(&etcd->timers[lease->is_fixed], &lease->timer, at);
}

/* A hundredth more than the span, because two clocks differ in their rates. */
static struct hf_time end_of(struct hf_time start, int64_t span_ms)
{
    struct hf_span span = hf_span_ms(span_ms);

    span.ns += span.ns / 100;
    return hf_time_add(start, span);
}

/* Not from etcd->now: the process may have been paused between reading the
 * clock and reading the socket. */
void hf_etcd_restart_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease)
{
    hf_etcd_set_timer(etcd, lease,
                      end_of(etcd->sys->steady(etcd->sys), lease->ttl_ms));
}

static void look_later(struct hf_etcd *etcd, struct hf_etcd_lease *lease)
{
    hf_etcd_set_timer(etcd, lease, hf_time_add(etcd->now, RETRY_AFTER));
}

/* Rule 1: only the answer to its own write makes a handle the timekeeper. */
void hf_etcd_lease_written(struct hf_etcd *etcd, struct hf_etcd_lease *lease,
                           const struct hf_task *task)
{
    /* Answers may come in another order than that of the commits. */
    if (task->revision < lease->changed)
        return;
    set_record(lease, task->revision, NULL);
    lease->kept = lease->is_fixed ? 0 : task->revision;
    lease->version = ++etcd->versions;
    hf_etcd_restart_timer(etcd, lease);
}

struct hf_etcd_lease *hf_etcd_lease_seen(struct hf_etcd *etcd,
                                         const Hf__KeyValue *kv)
{
    uint64_t changed = (uint64_t)kv->mod_revision;
    struct hf_etcd_lease *lease;
    struct record record;
    struct hf_time ends_by;
    hf_lease_id id;

    if (!hf_etcd_id_of(etcd, kv, "lease/", &id))
        return NULL;
    lease = hf_etcd_lease_find(etcd, id);
    if (lease && (changed <= lease->changed || hf_etcd_is_private(lease)))
        return lease;
    /* A record that cannot be read never lapses, and is not ours to judge. */
    if (hf_field_decode(fields, (const char *)kv->value.data, kv->value.len,
                        &record, NULL) ||
        record.version != RECORD_VERSION || record.ttl_ms <= 0 ||
        record.ttl_ms > INT32_MAX || record.left_ms < 0 ||
        record.left_ms > INT32_MAX)
        return NULL;
    if (!lease)
        lease = hf_etcd_lease_add(etcd, id);
    if (!lease)
        return NULL;
    /* Nobody renews a fixed lease, so a count that began earlier stays true. */
    ends_by =
        lease->is_fixed && lease->timer.place ? lease->timer.at : HF_TIME_NEVER;
    lease->ttl_ms = record.ttl_ms;
    hf_etcd_set_timer(etcd, lease, HF_TIME_NEVER);
    lease->is_fixed = !record.keeper;
    set_record(lease, changed,
               lease->is_fixed || record.left_ms
                   ? NULL
                   : hf_etcd_peer(etcd, record.keeper));
    lease->has_remainder = record.left_ms != 0;
    if (!lease->is_fixed)
        hf_etcd_last_seen_ttl(etcd, lease->ttl_ms);

    if (lease->has_remainder)
        hf_etcd_set_timer(
            etcd, lease,
            hf_time_min(ends_by,
                        end_of(etcd->sys->steady(etcd->sys), record.left_ms)));
    else if (lease->is_fixed)
        hf_etcd_set_timer(
            etcd, lease,
            hf_time_add(end_of(etcd->sys->steady(etcd->sys), lease->ttl_ms),
                        lease->is_own ? hf_span_ms(0) : FIXED_STAGGER));
    else
        look_later(etcd, lease); /* by then it should have a timekeeper */
    return lease;
}

void hf_etcd_lease_absent(struct hf_etcd *etcd, hf_lease_id id,
                          uint64_t revision)
{
    const struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, id);

    if (lease && lease->changed <= revision && !lease->is_moving &&
        !hf_etcd_is_private(lease))
        hf_etcd_lease_drop(etcd, id);
}

int64_t hf_etcd_longest_ttl_ms(const struct hf_etcd *etcd)
{
    const struct hf_etcd_lease *lease;
    int64_t longest = 0;
    size_t at = 0;

    while ((lease = hf_table_next(&etcd->leases, &at))) {
        /* A first grant may be committed, but not answered yet. */
        if (!lease->is_fixed &&
            (lease->is_moving || !hf_etcd_is_private(lease)) &&
            lease->ttl_ms > longest)
            longest = lease->ttl_ms;
    }
    return longest;
}

/* ---- expiry and adoption ------------------------------------------------- */

/* Its timer has run out. True: etcd has to end it, or we adopt it. */
static bool take_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease)
{
    if (lease->is_moving) {
        look_later(etcd, lease);
        return false;
    }
    if (hf_etcd_is_private(lease)) {
        hf_etcd_lease_recycle(etcd, lease);
        return false;
    }
    if (!lease->changed) { /* if it has a record after all, we will see that */
        hf_etcd_lease_drop(etcd, lease->id);
        return false;
    }
    /* No renewal can race with the end of a fixed lease. So its record need not
     * be deleted first, and goes with its keys in one revision. */
    if (lease->is_fixed) {
        lease->has_lapsed = true;
        look_later(etcd, lease); /* in case that fails */
        hf_etcd_revoke_send(etcd, lease->id, NULL);
        return false;
    }
    if (lease->kept || lease->has_remainder) {
        /* Rule 4: first stop being its timekeeper. */
        lease->has_lapsed = true;
        lease->kept = 0;
    } else if (lease->keeper && !lease->keeper->is_dead) {
        return false;
    }
    look_later(etcd, lease); /* unless the answer says otherwise */
    return lease->has_lapsed || !etcd->has_alarm;
}

/* Rules 4 and 5: delete or write the record if it still has that revision. */
static Hf__Op *end_or_adopt(struct hf_build *build,
                            const struct hf_etcd_lease *lease)
{
    ProtobufCBinaryData key = hf_build_lease_key(build, "lease/", lease->id);
    Hf__TxnRequest *txn = hf_build_txn(build, 1, 2, 1);

    hf_build_if(build, txn, key, HF__COMPARE_TARGET__COMPARE_MOD,
                HF__COMPARE_RESULT__COMPARE_EQUAL, lease->changed);
    /* Tells the other handles, in case we die before we have revoked it. */
    if (lease->has_lapsed && !build->etcd->has_alarm)
        txn->success[txn->n_success++] =
            hf_build_put(build, hf_build_lease_key(build, "ended/", lease->id),
                         (ProtobufCBinaryData){0, NULL}, lease->id);
    txn->success[txn->n_success++] = lease->has_lapsed
                                         ? hf_build_delete(build, key)
                                         : hf_build_lease_put(build, lease);
    txn->failure[txn->n_failure++] = hf_build_range(build, key);
    return hf_build_txn_op(build, txn);
}

static struct hf_time next_timer(const struct hf_etcd *etcd)
{
    return hf_time_min(hf_timers_next(&etcd->timers[0]),
                       hf_timers_next(&etcd->timers[1]));
}

/* Sessions and fixed leases take turns, so that very many of one kind do not
 * hold up the other. */
static struct hf_timer *ring(struct hf_etcd *etcd)
{
    bool is_fixed = etcd->is_turn_of_fixed;

    etcd->is_turn_of_fixed = !is_fixed;
    if (!hf_time_reached(hf_timers_next(&etcd->timers[is_fixed]), etcd->now))
        is_fixed = !is_fixed;
    return hf_timers_pop_due(&etcd->timers[is_fixed], etcd->now, UINT64_MAX);
}

/* One page at a time, so that renewals never wait behind much of this. A timer
 * that is looked at late does no harm. */
struct hf_time hf_etcd_timers_tend(struct hf_etcd *etcd)
{
    struct hf_timer *timer;
    struct hf_build build;
    struct hf_task *task;
    Hf__TxnRequest *txn;

    if (etcd->is_leaving || etcd->has_timers_out ||
        etcd->revokes > HF_ETCD_REVOKES_MAX)
        return HF_TIME_NEVER;
    if (!hf_time_reached(next_timer(etcd), etcd->now))
        return next_timer(etcd);
    txn = hf_build_guarded(etcd, &build, HF_ETCD_TOGETHER_MAX);
    task = hf_task_new(etcd, HF_TASK_TIMERS, "");
    if (task)
        task->uses = calloc(HF_ETCD_TOGETHER_MAX, sizeof(*task->uses));
    if (!txn || !task || !task->uses) {
        hf_task_free(task);
        return hf_time_add(etcd->now, RETRY_AFTER);
    }
    while (task->use_count < HF_ETCD_TOGETHER_MAX &&
           etcd->revokes <= HF_ETCD_REVOKES_MAX && (timer = ring(etcd))) {
        struct hf_etcd_lease *lease = (struct hf_etcd_lease *)timer;

        if (!take_timer(etcd, lease))
            continue;
        txn->success[txn->n_success++] = end_or_adopt(&build, lease);
        task->uses[task->use_count++] = (struct hf_etcd_use){
            .lease = lease->id,
            .kind = lease->has_lapsed ? HF_USE_EXPIRE : HF_USE_ADOPT};
    }
    etcd->has_timers_out = task->use_count > 0;
    etcd->timers_sent_at = etcd->now;
    if (etcd->has_timers_out)
        hf_task_send_txn(etcd, task, txn);
    else
        hf_task_free(task);
    return next_timer(etcd);
}

bool hf_etcd_timers_are_stuck(const struct hf_etcd *etcd)
{
    return !hf_time_reached(etcd->timers_fail_until, etcd->now) ||
           (etcd->has_timers_out &&
            hf_time_reached(hf_time_add(etcd->timers_sent_at, HANGS_AFTER),
                            etcd->now));
}

void hf_etcd_timers_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = hf_task_guarded_answer(etcd, task);

    etcd->has_timers_out = false;
    if (!answer)
        etcd->timers_fail_until = hf_time_add(etcd->now, FAILURE_LASTS);
    for (size_t i = 0; i < task->use_count; i++) {
        const struct hf_etcd_use *use = &task->uses[i];
        struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, use->lease);
        const Hf__TxnResponse *child = hf_etcd_txn_at(answer, i);
        const Hf__RangeResponse *now =
            child ? hf_etcd_range_at(child, 0) : NULL;

        if (!child) {
            hf_etcd_sweep_soon(etcd);
        } else if (use->kind == HF_USE_EXPIRE && child->succeeded) {
            /* The record is gone, by us: only now may the keys go. */
            hf_etcd_lease_drop(etcd, use->lease);
            hf_etcd_revoke_send(etcd, use->lease, NULL);
        } else if (child->succeeded && lease) {
            hf_etcd_lease_written(etcd, lease, task);
        } else if (now &&
                   (!now->n_kvs || !hf_etcd_lease_seen(etcd, now->kvs[0]))) {
            hf_etcd_lease_absent(etcd, use->lease, task->revision);
        }
    }
    hf_task_free(task);
}

/* ---- leaving ------------------------------------------------------------- */

/*
 * Adoption restarts a timer. So if arbiters restart in turn, a dead holder
 * would keep its key for ever. A lease whose client has just renewed it will be
 * renewed elsewhere, or be handed over by its next timekeeper; that spares etcd
 * a write for each live lease.
 */
static bool is_worth_handing_over(const struct hf_etcd *etcd,
                                  const struct hf_etcd_lease *lease)
{
    struct hf_time overdue_at =
        hf_time_add(lease->renewed_at, hf_span_ms(lease->ttl_ms / 2));

    if (!lease->changed || lease->is_moving || lease->disturbed ||
        hf_etcd_is_private(lease))
        return false;
    if (lease->has_lapsed || lease->is_fixed || lease->has_remainder)
        return true;
    return lease->kept &&
           (!lease->renewed_at.ns || hf_time_reached(overdue_at, etcd->now));
}

/* Rule 7: first stop being its timekeeper, then write what is left, if the
 * record still has that revision. */
static Hf__Op *hand_over(struct hf_build *build, struct hf_etcd_lease *lease)
{
    struct hf_span left = hf_time_since(lease->timer.at, build->etcd->now);
    Hf__TxnRequest *txn = hf_build_txn(build, 1, 1, 0);

    /* Without the hundredth of end_of, which each reader adds again. */
    left.ns -= left.ns / 101;
    /* The timer of a fixed lease may include FIXED_STAGGER. */
    if (left.ns > hf_span_ms(lease->ttl_ms).ns)
        left = hf_span_ms(lease->ttl_ms);
    lease->kept = 0;
    hf_build_if(build, txn, hf_build_lease_key(build, "lease/", lease->id),
                HF__COMPARE_TARGET__COMPARE_MOD,
                HF__COMPARE_RESULT__COMPARE_EQUAL, lease->changed);
    txn->success[txn->n_success++] = put_record(
        build, lease,
        lease->has_lapsed || left.ns <= 0 ? 1 : hf_span_to_ms_up(left));
    return hf_build_txn_op(build, txn);
}

/* From position *at of the table on. False: that was the last page. */
static bool hand_over_page(struct hf_etcd *etcd, size_t *at)
{
    struct hf_build build;
    Hf__TxnRequest *txn = hf_build_guarded(etcd, &build, HF_ETCD_TOGETHER_MAX);
    struct hf_task *task =
        txn ? hf_task_new(etcd, HF_TASK_HAND_OVER, "") : NULL;
    struct hf_etcd_lease *lease;
    size_t count = 0;

    while (task && count < HF_ETCD_TOGETHER_MAX &&
           (lease = hf_table_next(&etcd->leases, at))) {
        if (is_worth_handing_over(etcd, lease)) {
            txn->success[txn->n_success++] = hand_over(&build, lease);
            count++;
        }
    }
    if (!count) {
        hf_task_free(task);
        return false;
    }
    etcd->hand_overs++;
    hf_task_send_txn(etcd, task, txn);
    return count == HF_ETCD_TOGETHER_MAX;
}

bool hf_etcd_hand_over(void *context)
{
    struct hf_etcd *etcd = context;
    size_t at = 0;

    if (!etcd->is_leaving && etcd->is_ready && !etcd->has_alarm) {
        etcd->is_leaving = true;
        while (hand_over_page(etcd, &at) &&
               etcd->hand_overs < HAND_OVER_PAGES_MAX)
            continue;
    }
    return !etcd->hand_overs;
}

void hf_etcd_hand_over_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    etcd->hand_overs--;
    hf_task_free(task);
}
