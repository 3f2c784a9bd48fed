/* SPDX-License-Identifier: Apache-2.0 */
/*
 * EPOCH_SHOW and EPOCH_ADVANCE. An advance raises the epoch. It first seals the
 * store, so that nothing is granted or renewed any more. It then waits until
 * the last lease that a holder may still rely on has expired. Finally, in one
 * transaction, it writes the new epoch record and deletes all holds, shares,
 * waiters, sessions and open force requests. If the advance is interrupted, the
 * store stays sealed until the advance is repeated.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/hex.h"
#include "core/epoch/seal.h"
#include "core/op.h"

enum { START, READ, SEAL, LEASES, PAUSE, WAITING, ADVANCE };
enum { READ_EPOCH, READ_SESSIONS };
enum { RETRIES_MAX = 5 };
#define CHECK_EVERY hf_duration_ms(1000)

static bool ignores_leases(const struct hf_op *op)
{
    return op->kind == &hf_op_epoch_show &&
           op->request->in.epoch_show.skip_leases;
}

static void read_all(struct hf_op *op)
{
    hf_op_prefixes(op, "");
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.epoch);
    if (!ignores_leases(op) && !op->core->options.traits.shows_all_leases)
        hf_txn_range(&op->txn, HF_THEN, op->paths.session, op->u.epoch.after,
                     HF_STORE_LIST_MAX);
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

static void show_start(struct hf_op *op)
{
    /* This works on a sealed store too. On a new local store, reading the epoch
     * creates its record. */
    if (hf_seal_require_known(op))
        read_all(op);
}

static void advance_start(struct hf_op *op)
{
    if (op->state == START)
        read_all(op);
}

/*
 * Decode the epoch record that was read, and describe it in the answer. If it
 * is damaged, fails the operation and returns false.
 */
static bool describe_epoch(struct hf_op *op)
{
    struct hf_epoch_info *info = &op->request->out.epoch;
    const struct hf_record *found = hf_txn_record(&op->txn, READ_EPOCH);
    struct hf_epoch_record *record = &op->u.epoch.record;
    const struct hf_store_identity *identity = &op->txn.send.store.identity;
    bool keeps_epoch = op->core->options.traits.keeps_epoch;
    struct hf_error error;

    /* Drop the cached epoch if the record has changed. An arbiter sends
     * EPOCH_SHOW every few seconds, so its cache is never much older than
     * that. */
    if (op->core->options.in_arbiter && found &&
        found->changed != op->core->seal.revision)
        hf_seal_forget(op->core);
    if (!found) {
        info->sealed = !keeps_epoch;
        return true;
    }
    if (hf_record_decode_epoch(found->value, record, &error)) {
        hf_op_fail_with(op, &error);
        return false;
    }
    op->u.epoch.revision = found->changed;
    info->exists = true;
    info->epoch = record->epoch;
    /* These are the same conditions as in check_record() in seal.c. */
    info->sealed = record->sealed ||
                   (!keeps_epoch && (record->epoch < identity->epoch_min ||
                                     memcmp(record->store_id, identity->id,
                                            sizeof(identity->id)) != 0));
    info->at_wall_ms = record->at_wall_ms;
    info->revision = found->changed;
    info->restored_epoch = record->restored_epoch;
    info->restored_after = record->restored_after;
    hf_hex(record->store_id, sizeof(record->store_id), info->store_id);
    memcpy(info->name, record->name, sizeof(info->name));
    memcpy(info->by, record->by, sizeof(info->by));
    memcpy(info->why, record->why, sizeof(info->why));
    return true;
}

/*
 * Return the epoch that an advance would choose: higher than the current epoch,
 * higher than the value that the operator gave with --above, and at least the
 * store's epoch_min. epoch_min is the lowest epoch that is safe to use. The
 * store raises epoch_min whenever its revisions might repeat, as after a
 * restore.
 */
static uint32_t next_epoch(const struct hf_op *op)
{
    uint32_t least = op->u.epoch.identity.epoch_min;
    uint32_t past = op->u.epoch.record.epoch;

    if (op->kind == &hf_op_epoch_advance &&
        op->request->in.advance.above > past)
        past = op->request->in.advance.above;
    if (past > HF_EPOCH_MAX)
        past = HF_EPOCH_MAX;
    return past + 1 > least ? past + 1 : least;
}

/*
 * Put the next epoch into the answer. If an advance cannot choose one safely,
 * fail the operation and return false.
 */
static bool choose_next_epoch(struct hf_op *op)
{
    struct hf_epoch_info *info = &op->request->out.epoch;
    const struct hf_advance_in *in = &op->request->in.advance;
    const struct hf_store_checks *checks = op->core->options.traits.checks;

    info->next = next_epoch(op);
    if (checks)
        info->checks = *checks;
    if (op->kind == &hf_op_epoch_show)
        return true;
    if (info->next > HF_EPOCH_MAX) {
        hf_op_fail(op, HF_ERR_USAGE,
                   "there is no epoch above %u; nothing was changed",
                   (unsigned)HF_EPOCH_MAX);
        return false;
    }
    if (checks && checks->failed[0] && !checks->last_seen_here &&
        !checks->last_seen_sealer && !in->above && !in->unwitnessed) {
        hf_op_fail(
            op, HF_ERR_SEALED,
            "no arbiter or witness knows which epochs were used before the "
            "data was lost, "
            "so epoch %u may repeat one; nothing was changed. Use an arbiter "
            "that has its state file, or --above=EPOCH, or --unwitnessed",
            (unsigned)info->next);
        return false;
    }
    return true;
}

/*
 * If the store has lost data, jobs may still be running under leases that the
 * store no longer knows. Return how much longer such a lease can last.
 *
 * The store estimates this from reports of the arbiters, each of which reports
 * the longest TTL that it remembers. If some arbiter has not reported yet, the
 * estimate may be too short. So then also allow for the longest TTL that any
 * lock class permits or has permitted.
 */
static int64_t lost_leases_ms(const struct hf_core *core)
{
    const struct hf_time *end = core->options.traits.lost_leases_end;
    const struct hf_store_checks *checks = core->options.traits.checks;
    int64_t allowed_ms = core->classes->ttl_max_ms;
    struct hf_time until = end ? *end : core->now;

    if (checks && checks->unheard)
        until = hf_time_max(
            until, hf_time_add(checks->sealed_at,
                               hf_duration_ms(allowed_ms + allowed_ms / 100)));
    return hf_time_reached(until, core->now)
               ? 0
               : hf_time_since(until, core->now).ns / 1000000 + 1;
}

static void next_lease(struct hf_op *op);

/*
 * Collect the leases of the page of sessions that was read, and start asking
 * how long each still lasts.
 */
static void gather_leases(struct hf_op *op)
{
    const struct hf_record all = {.lease = HF_LEASE_ALL};
    struct hf_action_result page = {.records = &all, .record_count = 1};

    if (!op->core->options.traits.shows_all_leases)
        page = *hf_txn_list_of(&op->txn, READ_SESSIONS);
    if (!op->u.epoch.after[0])
        op->u.epoch.longest_ms = 0;
    if (!hf_range_goes_on(&page, op->u.epoch.after, HF_PATH_SIZE))
        op->u.epoch.after[0] = '\0';
    free(op->u.epoch.leases);
    op->u.epoch.leases = calloc(page.record_count + 1, sizeof(hf_lease_id));
    if (!op->u.epoch.leases) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory");
        return;
    }
    op->u.epoch.count = page.record_count;
    op->u.epoch.next = 0;
    for (size_t i = 0; i < page.record_count; i++)
        op->u.epoch.leases[i] = page.records[i].lease;
    next_lease(op);
}

static void wait_or_advance(struct hf_op *op);

static void next_lease(struct hf_op *op)
{
    struct hf_store_request *store = &op->txn.send.store;

    if (op->u.epoch.next == op->u.epoch.count && op->u.epoch.after[0]) {
        /* Pause between two pages, so that other clients can use the store. */
        op->state = PAUSE;
        hf_op_wake_at(op, hf_time_add(op->core->now, hf_duration_ms(1)));
        return;
    }
    if (op->u.epoch.next == op->u.epoch.count) {
        op->request->out.epoch.longest_lease_ms =
            MAX(op->u.epoch.longest_ms, lost_leases_ms(op->core));
        op->u.epoch.leases_end =
            hf_time_add(op->core->now, hf_duration_ms(op->u.epoch.longest_ms));
        if (op->kind == &hf_op_epoch_show) {
            hf_op_finish(op, HF_ANSWER_DONE);
        } else {
            wait_or_advance(op);
        }
        return;
    }
    hf_store_request_clear(store);
    store->kind = HF_STORE_LEASE_SHOW;
    store->lease = op->u.epoch.leases[op->u.epoch.next];
    store->may_lag = op->kind == &hf_op_epoch_show;
    op->state = LEASES;
    hf_op_send(op, &op->txn.send);
}

/* Encode the epoch record for the next put. */
static bool encode(struct hf_op *op)
{
    struct hf_epoch_record *record = &op->u.epoch.record;
    const struct hf_advance_in *asked = &op->request->in.advance;

    record->version = HF_RECORD_VERSION;
    record->at_wall_ms = op->core->wall.ns / 1000000;
    if (!record->epoch)
        memcpy(record->name, asked->name, sizeof(record->name));
    memcpy(record->by, asked->by, sizeof(record->by));
    memcpy(record->why, asked->why, sizeof(record->why));
    if (!hf_record_encode_epoch(record, &op->u.epoch.value))
        return true;
    hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the epoch record");
    return false;
}

static void put_epoch(struct hf_op *op, int state)
{
    hf_txn_begin(&op->txn);
    /* Require the same store identity too, because revisions can repeat in
     * another store or after a restore. */
    op->txn.send.store.expect = op->u.epoch.identity;
    if (op->u.epoch.revision)
        hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->u.epoch.revision);
    else
        hf_txn_if_absent(&op->txn, op->paths.epoch);
    hf_txn_put(&op->txn, HF_THEN, op->paths.epoch, op->u.epoch.value.text,
               op->u.epoch.value.size, 0);
    op->txn.send.store.epoch = op->u.epoch.record.epoch;
    op->state = state;
}

static void seal(struct hf_op *op)
{
    op->u.epoch.record.sealed = true;
    if (!encode(op))
        return;
    put_epoch(op, SEAL);
    hf_seal_forget(op->core);
    hf_op_send(op, &op->txn.send);
}

/*
 * Return whether the store has lost data. That is the case if the recorded
 * epoch is below the store's epoch_min (the lowest epoch that is safe to use),
 * or if no epoch is recorded although an arbiter remembers that this store had
 * one.
 */
static bool has_lost_data(const struct hf_op *op)
{
    const struct hf_store_checks *checks = op->core->options.traits.checks;
    uint32_t epoch = op->u.epoch.record.epoch;

    if (epoch)
        return epoch < op->u.epoch.identity.epoch_min;
    return checks && checks->failed[0] &&
           (checks->last_seen_here || checks->last_seen_sealer);
}

/*
 * Send the transaction that writes the new epoch and deletes all locks and
 * sessions.
 */
static void advance(struct hf_op *op)
{
    struct hf_epoch_record *record = &op->u.epoch.record;

    if (has_lost_data(op)) {
        record->restored_epoch = next_epoch(op);
        record->restored_after = op->u.epoch.revision;
    }
    record->sealed = false;
    record->epoch = next_epoch(op);
    memcpy(record->store_id, op->u.epoch.identity.id, sizeof(record->store_id));
    if (!encode(op))
        return;
    put_epoch(op, ADVANCE);
    hf_txn_delete_prefix(&op->txn, HF_THEN, op->paths.hold);
    hf_txn_delete_prefix(&op->txn, HF_THEN, op->paths.shares);
    hf_txn_delete_prefix(&op->txn, HF_THEN, op->paths.waits);
    hf_txn_delete_prefix(&op->txn, HF_THEN, op->paths.session);
    hf_txn_delete_prefix(&op->txn, HF_THEN, HF_PATH_ROOT "request/");
    hf_seal_forget(op->core);
    hf_op_send(op, &op->txn.send);
}

/*
 * Advance if all leases have ended, or if the operator has asked not to wait.
 * Otherwise check again within a second.
 *
 * The wait also covers leases that the store has lost, and the estimate for
 * those (lost_leases_ms) can rise or fall when another arbiter reports its
 * longest TTL. So the end of the wait is computed anew at each check.
 */
static void wait_or_advance(struct hf_op *op)
{
    struct hf_time now = op->core->now;
    struct hf_time until =
        hf_time_max(op->u.epoch.leases_end,
                    hf_time_add(now, hf_duration_ms(lost_leases_ms(op->core))));

    if (op->request->in.advance.now || hf_time_reached(until, now)) {
        advance(op);
        return;
    }
    op->state = WAITING;
    hf_op_wake_at(op, hf_time_min(until, hf_time_add(now, CHECK_EVERY)));
}

/*
 * Return whether this advance creates the first epoch record of an etcd
 * cluster. `seen` is the revision of the epoch record that the operator was
 * shown. It must be 0, which means that the operator saw no record either.
 */
static bool may_create(const struct hf_op *op, uint64_t seen)
{
    return !op->request->out.epoch.exists && !seen &&
           !op->core->options.traits.keeps_epoch;
}

static void was_read(struct hf_op *op)
{
    struct hf_request *request = op->request;
    uint64_t seen = request->in.advance.revision;

    op->u.epoch.identity = op->txn.send.store.identity;
    if (op->u.epoch.is_ours)
        /*
         * An advance normally requires that the epoch record still has the
         * revision that the operator was shown. But this operation has
         * rewritten the record itself, to seal the store. So require the
         * revision of that write instead.
         */
        seen = op->u.epoch.revision;
    if (!describe_epoch(op) || !choose_next_epoch(op))
        return;
    request->out.epoch.store_revision = op->txn.send.store.revision;
    if (ignores_leases(op)) {
        hf_op_finish(op, HF_ANSWER_DONE);
        return;
    }
    if (op->kind == &hf_op_epoch_advance && !may_create(op, seen) &&
        (!request->out.epoch.exists || request->out.epoch.revision != seen)) {
        hf_op_fail(op, HF_ERR_NOT_HELD,
                   "somebody else has changed the epoch record (the epoch is "
                   "%u now); nothing was changed: check it and run this again",
                   (unsigned)request->out.epoch.epoch);
        return;
    }
    /* Seal first. The remaining time of the leases is meaningful only when they
     * can no longer be renewed. */
    if (op->kind == &hf_op_epoch_advance && !op->u.epoch.record.sealed)
        seal(op);
    else
        gather_leases(op);
}

static void was_written(struct hf_op *op)
{
    struct hf_request *request = op->request;

    if (!op->txn.branch.held) {
        hf_op_fail(op, HF_ERR_NOT_HELD,
                   "somebody else has changed the epoch record; this advance "
                   "changed nothing: check it and run this again");
        return;
    }
    op->u.epoch.revision = op->txn.send.store.revision;
    if (op->state == SEAL) {
        op->u.epoch.is_ours = true;
        read_all(op);
        return;
    }
    request->out.epoch.epoch = op->u.epoch.record.epoch;
    request->out.epoch.at_wall_ms = op->u.epoch.record.at_wall_ms;
    memcpy(request->out.epoch.by, request->in.advance.by, HF_HOST_SIZE);
    memcpy(request->out.epoch.why, request->in.advance.why, HF_NOTE_SIZE);
    request->out.epoch.sealed = false;
    request->out.epoch.checks.failed[0] = '\0';
    request->out.epoch.next = request->out.epoch.epoch + 1;
    memcpy(request->out.epoch.name, op->u.epoch.record.name,
           sizeof(request->out.epoch.name));
    request->out.epoch.revision = op->u.epoch.revision;
    request->out.epoch.store_revision = op->u.epoch.revision;
    hf_op_finish(op, HF_ANSWER_DONE);
}

/*
 * Handle the answer about one lease. REFUSED means that the lease is gone, so
 * nobody relies on it. If the request has failed or its outcome is unknown, ask
 * again, because a holder may still rely on the lease.
 */
static void handle_lease_answer(struct hf_op *op,
                                const struct hf_store_request *store)
{
    switch (store->outcome) {
    case HF_OUTCOME_COMMITTED:
        if (store->proof != HF_PROOF_DEAD &&
            store->remaining_ms > op->u.epoch.longest_ms)
            op->u.epoch.longest_ms = store->remaining_ms;
        break;
    case HF_OUTCOME_REFUSED:
        break;
    case HF_OUTCOME_UNKNOWN:
    case HF_OUTCOME_FAILED:
        if (++op->u.epoch.retries > RETRIES_MAX) {
            hf_op_fail_with(op, &store->error);
            return;
        }
        next_lease(op);
        return;
    }
    op->u.epoch.next++;
    next_lease(op);
}

static void epoch_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_store_request *store = &send->store;

    if (op->state == LEASES) {
        handle_lease_answer(op, store);
        return;
    }
    switch (store->outcome) {
    case HF_OUTCOME_COMMITTED:
        if (op->state == READ)
            was_read(op);
        else
            was_written(op);
        return;
    case HF_OUTCOME_REFUSED:
    case HF_OUTCOME_UNKNOWN:
        if (op->request->kind == HF_REQUEST_EPOCH_SHOW)
            hf_op_fail(op, HF_ERR_UNAVAILABLE,
                       "the store did not answer in time");
        else
            hf_op_fail(
                op, HF_ERR_UNAVAILABLE,
                "cannot tell whether the epoch record was written: check "
                "with lockctl epoch show");
        return;
    case HF_OUTCOME_FAILED:
        hf_op_fail_with(op, &store->error);
        return;
    }
}

static void epoch_timer(struct hf_op *op)
{
    if (op->state == WAITING)
        wait_or_advance(op);
    else if (op->state == PAUSE)
        read_all(op);
}

const struct hf_op_kind hf_op_epoch_show = {
    .name = "EPOCH_SHOW",
    .size = sizeof(((struct hf_op *)0)->u.epoch),
    .start = show_start,
    .answer = epoch_answer,
    .timer = epoch_timer,
    .gone = hf_op_end,
};

const struct hf_op_kind hf_op_epoch_advance = {
    .name = "EPOCH_ADVANCE",
    .size = sizeof(((struct hf_op *)0)->u.epoch),
    .start = advance_start,
    .answer = epoch_answer,
    .timer = epoch_timer,
    /* If the client goes, just stop. A write that was already sent may still
     * commit. */
    .gone = hf_op_end,
};
