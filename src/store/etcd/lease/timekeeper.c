/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Expiry, adoption and hand-over of leases. The handle that wrote the lease
 * record last is the timekeeper of the lease. It keeps the revision of that
 * write and a timer, and it expires the lease when that timer runs out. If the
 * timekeeper dies, another handle adopts the lease by writing the record. Two
 * kinds of lease have no timekeeper, and any handle may expire them. The first
 * is a lease that is never renewed. The second is a lease into whose record a
 * closing handle has written the remaining time (the hand-over). The comments
 * below refer to the numbered rules in docs/internals/etcd-store.md. If any of
 * rules 1 to 5 is left out, two clients can hold the same key.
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
/*
 * The most calls in which a closing handle writes the remaining times of its
 * leases (the hand-over). More would delay the renewals at the other arbiters.
 */
enum { HAND_OVER_PAGES_MAX = 50 };

#define RETRY_AFTER hf_duration_ms(1000)
/*
 * Limits for hf_etcd_timers_are_stuck. The timers count as stuck if a call that
 * expires or adopts leases has had no answer for HANGS_AFTER. They also count
 * as stuck for FAILURE_LASTS after such a call has failed. FAILURE_LASTS is
 * longer than RETRY_AFTER, so that the timers still count as stuck between one
 * failed try and the next.
 */
#define HANGS_AFTER hf_duration_ms(5000)
#define FAILURE_LASTS hf_duration_ms(1500)
/*
 * Every handle runs a timer for a fixed-term lease. The handle that granted the
 * lease ends it first. The other handles wait this much longer, so that etcd
 * usually gets only one revocation.
 */
#define FIXED_STAGGER hf_duration_ms(500)

/* ---- the record ---------------------------------------------------------- */

struct record {
    uint32_t version;
    int64_t ttl_ms;
    /* The name of the timekeeper. It is 0 for a lease that is never renewed,
     * for which every handle runs a timer. */
    uint64_t keeper;
    /* The time that was left at the hand-over, or 0. See build_hand_over. */
    int64_t left_ms;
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
    lease->own_revision = 0;
    lease->has_lapsed = lease->has_remainder = false;
}

/* ---- timers -------------------------------------------------------------- */

void hf_etcd_set_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease,
                       struct hf_time at)
{
    hf_timers_set(&etcd->timers[lease->is_fixed], &lease->timer, at);
}

/*
 * Return the end of a duration that begins at `start`. The duration is
 * lengthened by 1 %, because the client's clock may run slower than ours.
 */
static struct hf_time end_of(struct hf_time start, int64_t span_ms)
{
    struct hf_duration duration = hf_duration_ms(span_ms);

    duration.ns += duration.ns / 100;
    return hf_time_add(start, duration);
}

/*
 * Read the clock afresh instead of using etcd->now. The process may have been
 * paused after it set etcd->now, and the client may have sent its renewal
 * during that pause. A TTL counted from etcd->now would then end before the
 * time up to which the client relies on the lease.
 */
void hf_etcd_restart_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease)
{
    hf_etcd_set_timer(etcd, lease,
                      end_of(etcd->sys->steady(etcd->sys), lease->ttl_ms));
}

static void check_later(struct hf_etcd *etcd, struct hf_etcd_lease *lease)
{
    hf_etcd_set_timer(etcd, lease, hf_time_add(etcd->now, RETRY_AFTER));
}

/*
 * Rule 1: a handle becomes the timekeeper only through the answer to its own
 * write, never through a read.
 */
void hf_etcd_lease_written(struct hf_etcd *etcd, struct hf_etcd_lease *lease,
                           const struct hf_task *task)
{
    /* Answers may arrive in another order than the commits were made. Ignore
     * this one if a newer record is known. */
    if (task->revision < lease->changed)
        return;
    set_record(lease, task->revision, NULL);
    lease->own_revision = lease->is_fixed ? 0 : task->revision;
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
    /* Ignore a record that cannot be decoded. Without the TTL from the record,
     * this handle cannot tell when the lease ends, so this handle must not
     * expire the lease. */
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
    /* A fixed-term lease is never renewed. So if its timer is already running,
     * the `left_ms` of the record may move the timer to an earlier time, but
     * not to a later time. */
    ends_by =
        lease->is_fixed && lease->timer.place ? lease->timer.at : HF_TIME_NEVER;
    lease->ttl_ms = record.ttl_ms;
    hf_etcd_set_timer(etcd, lease, HF_TIME_NEVER);
    lease->is_fixed = !record.keeper;
    if (lease->is_fixed || record.left_ms)
        set_record(lease, changed, NULL);
    else
        set_record(lease, changed, hf_etcd_peer(etcd, record.keeper));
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
                        lease->is_own ? hf_duration_ms(0) : FIXED_STAGGER));
    else
        /* Check again later. If there is no living timekeeper by then, this
         * handle adopts the lease. */
        check_later(etcd, lease);
    return lease;
}

void hf_etcd_lease_absent(struct hf_etcd *etcd, hf_lease_id id,
                          uint64_t revision)
{
    const struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, id);

    if (lease && lease->changed <= revision && !lease->is_record_changing &&
        !hf_etcd_is_private(lease))
        hf_etcd_lease_drop(etcd, id);
}

int64_t hf_etcd_longest_ttl_ms(const struct hf_etcd *etcd)
{
    const struct hf_etcd_lease *lease;
    int64_t longest = 0;
    size_t at = 0;

    while ((lease = hf_table_next(&etcd->leases, &at))) {
        /* A lease whose record is being created counts too, because that
         * transaction may already be committed. */
        if (!lease->is_fixed &&
            (lease->is_record_changing || !hf_etcd_is_private(lease)) &&
            lease->ttl_ms > longest)
            longest = lease->ttl_ms;
    }
    return longest;
}

/* ---- expiry and adoption ------------------------------------------------- */

/*
 * Handle a lease whose timer has fired. Returns true if the caller must send an
 * operation that expires or adopts the lease.
 */
static bool handle_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease)
{
    if (lease->is_record_changing) {
        check_later(etcd, lease);
        return false;
    }
    if (hf_etcd_is_private(lease)) {
        hf_etcd_lease_recycle(etcd, lease);
        return false;
    }
    if (!lease->changed) {
        /*
         * The transaction that was to create the lease record had an unknown
         * outcome, and no record has been seen since. So forget the lease. If
         * the record exists after all, the watch or the periodic scan of etcd
         * (sweep.h) will report it.
         */
        hf_etcd_lease_drop(etcd, lease->id);
        return false;
    }
    /* The record of a fixed-term lease need not be deleted first, because no
     * renewal can race with the end of the lease. One revocation deletes the
     * record and the keys, in one revision. */
    if (lease->is_fixed) {
        lease->has_lapsed = true;
        check_later(etcd, lease); /* try again if the revocation fails */
        hf_etcd_revoke_send(etcd, lease->id, NULL);
        return false;
    }
    if (lease->own_revision || lease->has_remainder) {
        /* Rule 4: stop being the timekeeper before deleting the lease record. A
         * renewal that arrives from now on has to write the record. Either that
         * write comes first and makes the delete fail, or the delete comes
         * first and the renewal is refused. */
        lease->has_lapsed = true;
        lease->own_revision = 0;
    } else if (lease->keeper && !lease->keeper->is_dead) {
        return false;
    }
    /* The lease must now be expired or adopted, and the caller sends the
     * transaction for that. Set the timer again, so that the attempt is
     * repeated if that transaction fails. If it succeeds, hf_etcd_timers_answer
     * drops the lease or restarts its timer. While etcd is full, an adoption is
     * put off, because it needs a put. */
    check_later(etcd, lease);
    return lease->has_lapsed || !etcd->has_alarm;
}

/*
 * Rules 4 and 5: build the operation that deletes the lease record (expiry) or
 * writes it (adoption). It does so only if the record still has the revision
 * that this handle knows. Otherwise somebody has written or deleted the record
 * in the meantime, and the operation reads the record instead, so that this
 * handle learns its current state.
 */
static Hf__Op *build_expiry_or_adoption(struct hf_build *build,
                                        const struct hf_etcd_lease *lease)
{
    ProtobufCBinaryData key = hf_build_lease_key(build, "lease/", lease->id);
    Hf__TxnRequest *txn = hf_build_txn(build, 1, 2, 1);

    hf_build_if(build, txn, key, HF__COMPARE_TARGET__COMPARE_MOD,
                HF__COMPARE_RESULT__COMPARE_EQUAL, lease->changed);
    /* The key ended/ID tells the other handles to revoke the backing lease, in
     * case this handle dies before it has done so. */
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

/*
 * Take the next timer that has fired, or return NULL. Renewable and fixed-term
 * leases take turns, so that a large number of one kind cannot delay the other
 * kind.
 */
static struct hf_timer *take_fired_timer(struct hf_etcd *etcd)
{
    bool is_fixed = etcd->is_turn_of_fixed;

    etcd->is_turn_of_fixed = !is_fixed;
    if (!hf_time_reached(hf_timers_next(&etcd->timers[is_fixed]), etcd->now))
        is_fixed = !is_fixed;
    return hf_timers_pop_due(&etcd->timers[is_fixed], etcd->now, UINT64_MAX);
}

/*
 * Only one transaction of expiries and adoptions is in flight at a time, so
 * that renewals never wait behind many expiries. Handling a timer late is safe:
 * the lease only lasts longer.
 */
struct hf_time hf_etcd_timers_tick(struct hf_etcd *etcd)
{
    struct hf_timer *timer;
    struct hf_build build;
    struct hf_task *task;
    Hf__TxnRequest *txn;

    if (etcd->is_leaving || etcd->has_timers_in_flight ||
        etcd->revokes > HF_ETCD_REVOKES_MAX)
        return HF_TIME_NEVER;
    if (!hf_time_reached(next_timer(etcd), etcd->now))
        return next_timer(etcd);
    txn = hf_build_guarded(etcd, &build, HF_ETCD_PAGE_OPS_MAX);
    task = hf_task_new(etcd, HF_TASK_TIMERS, "");
    if (task)
        task->uses = calloc(HF_ETCD_PAGE_OPS_MAX, sizeof(*task->uses));
    if (!txn || !task || !task->uses) {
        hf_task_free(task);
        return hf_time_add(etcd->now, RETRY_AFTER);
    }
    while (task->use_count < HF_ETCD_PAGE_OPS_MAX &&
           etcd->revokes <= HF_ETCD_REVOKES_MAX &&
           (timer = take_fired_timer(etcd))) {
        struct hf_etcd_lease *lease = (struct hf_etcd_lease *)timer;

        if (!handle_timer(etcd, lease))
            continue;
        txn->success[txn->n_success++] =
            build_expiry_or_adoption(&build, lease);
        task->uses[task->use_count++] = (struct hf_etcd_use){
            .lease = lease->id,
            .kind = lease->has_lapsed ? HF_USE_EXPIRE : HF_USE_ADOPT};
    }
    etcd->has_timers_in_flight = task->use_count > 0;
    etcd->timers_sent_at = etcd->now;
    if (etcd->has_timers_in_flight)
        hf_task_send_txn(etcd, task, txn);
    else
        hf_task_free(task);
    return next_timer(etcd);
}

bool hf_etcd_timers_are_stuck(const struct hf_etcd *etcd)
{
    return !hf_time_reached(etcd->timers_fail_until, etcd->now) ||
           (etcd->has_timers_in_flight &&
            hf_time_reached(hf_time_add(etcd->timers_sent_at, HANGS_AFTER),
                            etcd->now));
}

void hf_etcd_timers_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = hf_task_guarded_answer(etcd, task);

    etcd->has_timers_in_flight = false;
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
            /* This handle has deleted the lease record. Only now is it safe to
             * delete the keys. */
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
 * Returns whether to write the remaining time of the lease into its record
 * before this handle closes. If the time is not written, another handle adopts
 * the lease and restarts its timer with the full TTL. If the arbiters kept
 * restarting in turn, a dead holder could then keep its key for ever.
 *
 * A lease that was renewed here less than half a TTL ago is skipped even so.
 * Its client is probably alive and will renew the lease at another arbiter, so
 * the write would be wasted. If that client is dead after all, the handle that
 * adopts the lease never sees a renewal. So that handle does not skip the lease
 * when it closes in its turn.
 *
 * The leases of another timekeeper are handed over too, if the latest query has
 * shown no heartbeat of that timekeeper. A new handle needs about two seconds
 * to declare a timekeeper dead. So if every handle closed sooner than that, no
 * handle would ever adopt those leases.
 */
static bool is_worth_handing_over(const struct hf_etcd *etcd,
                                  const struct hf_etcd_lease *lease)
{
    struct hf_time overdue_at =
        hf_time_add(lease->renewed_at, hf_duration_ms(lease->ttl_ms / 2));

    if (!lease->changed || lease->is_record_changing || lease->disturbed ||
        hf_etcd_is_private(lease))
        return false;
    if (lease->has_lapsed || lease->is_fixed || lease->has_remainder)
        return true;
    if (lease->keeper)
        return lease->keeper->missed > 0;
    return lease->own_revision &&
           (!lease->renewed_at.ns || hf_time_reached(overdue_at, etcd->now));
}

/*
 * Rule 7: stop being the timekeeper, and build the operation that writes the
 * remaining time into the lease record, provided that the record still has the
 * known revision.
 */
static Hf__Op *build_hand_over(struct hf_build *build,
                               struct hf_etcd_lease *lease)
{
    struct hf_duration left = hf_time_since(lease->timer.at, build->etcd->now);
    Hf__TxnRequest *txn = hf_build_txn(build, 1, 1, 0);
    int64_t left_ms = 1; /* 0 would mean that there was no hand-over */

    /* Subtract the 1 % that end_of has added, because each handle that reads
     * the record adds it again. */
    left.ns -= left.ns / 101;
    /* If another handle has granted a fixed-term lease, this handle's timer was
     * set to the TTL plus FIXED_STAGGER. So the time left may exceed the TTL.
     * Do not write more than the TTL into the record. */
    if (left.ns > hf_duration_ms(lease->ttl_ms).ns)
        left = hf_duration_ms(lease->ttl_ms);
    /* Another handle is the timekeeper, and may just have renewed the lease. So
     * the full TTL counts, as for an adoption (rule 5). */
    if (lease->keeper)
        left = hf_duration_ms(lease->ttl_ms);
    lease->own_revision = 0;
    hf_build_if(build, txn, hf_build_lease_key(build, "lease/", lease->id),
                HF__COMPARE_TARGET__COMPARE_MOD,
                HF__COMPARE_RESULT__COMPARE_EQUAL, lease->changed);
    if (!lease->has_lapsed && left.ns > 0)
        left_ms = hf_duration_to_ms_up(left);
    txn->success[txn->n_success++] = put_record(build, lease, left_ms);
    return hf_build_txn_op(build, txn);
}

/*
 * Send one transaction of the hand-over, for up to HF_ETCD_PAGE_OPS_MAX leases
 * from the position *at in the table of leases. Returns false if no further
 * transaction is needed, or if memory ran out.
 */
static bool hand_over_page(struct hf_etcd *etcd, size_t *at)
{
    struct hf_build build;
    Hf__TxnRequest *txn = hf_build_guarded(etcd, &build, HF_ETCD_PAGE_OPS_MAX);
    struct hf_task *task =
        txn ? hf_task_new(etcd, HF_TASK_HAND_OVER, "") : NULL;
    struct hf_etcd_lease *lease;
    size_t count = 0;

    while (task && count < HF_ETCD_PAGE_OPS_MAX &&
           (lease = hf_table_next(&etcd->leases, at))) {
        if (is_worth_handing_over(etcd, lease)) {
            txn->success[txn->n_success++] = build_hand_over(&build, lease);
            count++;
        }
    }
    if (!count) {
        hf_task_free(task);
        return false;
    }
    etcd->hand_overs++;
    hf_task_send_txn(etcd, task, txn);
    return count == HF_ETCD_PAGE_OPS_MAX;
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
