/* SPDX-License-Identifier: Apache-2.0 */
/*
 * RELEASE: release the hold that has this token. The last-change revision of
 * the hold must be that of the token, so an old token releases nothing. If
 * nobody waits, it is one transaction that only deletes. If somebody does, it
 * is a hand-off: the same transaction puts the hold of the next waiter. The
 * waiter's row is attached to its lease, so an unchanged row proves that the
 * lease exists.
 *
 * If the client says how its job ended, every try puts that as well
 * (core/last_run.h). Only a store that has no room for the record is asked
 * again without it, because a full store can still delete.
 */
#include <stdlib.h>
#include <string.h>

#include "core/last_run.h"
#include "core/min_hold.h"

enum { START, LOOK, TRY, HANDOFF, PLAIN, SHARED_HANDOFF, SWEEP, REVOKE };
enum { READ_MINE, READ_EPOCH, READ_WAITS, READ_HOLD, READ_MIN_HOLD };
enum { RETRIES_MAX = 6 };
/* With more shared holds, none is taken for the last: to check that, etcd would
 * read them all, and commit nothing else meanwhile. Waiters poll in any case.
 */
enum { SHARES_MAX = 1000 };
/* One release in eight removes up to 16 old results: more than they add. */
enum { SWEEP_EVERY = 8, SWEEP_MAX = HF_STORE_ACTIONS_MAX };

#define SWEEP_PAUSE hf_span_ms(3600 * 1000) /* after it has found none */

static const char *mine(const struct hf_op *op)
{
    return op->u.release.hold.mode == HF_SHARED ? op->paths.share
                                                : op->paths.hold;
}

static uint64_t my_revision(const struct hf_op *op)
{
    return hf_token_revision(op->u.release.hold.token);
}

static void reads(struct hf_op *op, enum hf_side side)
{
    (void)hf_txn_get(&op->txn, side, mine(op));
    (void)hf_txn_get(&op->txn, side, op->paths.epoch);
    hf_txn_list(&op->txn, side, op->paths.waits, HF_HANDOFF_MAX);
    (void)hf_txn_get(&op->txn, side, op->paths.hold);
    (void)hf_txn_get(&op->txn, side, op->paths.min_hold);
}

/* Without memory for it, the key is released all the same. */
static void note_result(struct hf_op *op, const struct hf_holder *who)
{
    struct hf_release *release = &op->u.release;
    struct hf_hold_info info = {
        .who = *who, .token = release->hold.token, .result = release->result};

    if (!info.result.ending || !hf_result_is_valid(&info.result))
        return;
    hf_memo_put_finished(op->core, release->hold.key, who->grant);
    if (op->core->options.is_shared)
        info.age_ms = op->core->wall.ns / 1000000 - who->since_wall_ms;
    hf_last_run_path(release->ran_path, op->core->wall, HF_PERIOD_CURRENT,
                     release->hold.key);
    (void)hf_last_run_encode(hf_memo_holders(op->core), &info, &release->ran);
}

/* For a release that does not read the hold: the client says who it is. */
static void note_own_result(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    struct hf_holder who = request->in.hold.holder;

    op->u.release.result = request->in.hold.result;
    if (op->core->options.is_shared ||
        !hf_result_is_valid(&request->in.hold.result))
        return;
    who.version = HF_RECORD_VERSION;
    who.mode = (int)request->in.hold.mode;
    who.uid = request->caller.uid;
    who.since_wall_ms =
        op->core->wall.ns / 1000000 - request->in.hold.result.ran_ms;
    memcpy(who.grant, request->in.hold.grant, sizeof(who.grant));
    memcpy(who.class_name, request->class_name, sizeof(who.class_name));
    note_result(op, &who);
}

/* These must be the last actions of their side. */
static void put_result(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;

    release->sweeps = release->ran.text &&
                      release->hold.grant[0] % SWEEP_EVERY == 0 &&
                      (!op->core->sweep_at.ns ||
                       hf_time_reached(op->core->sweep_at, op->core->now));
    if (release->ran.text)
        hf_txn_put(&op->txn, HF_THEN, release->ran_path, release->ran.text,
                   release->ran.size, 0);
    if (release->sweeps)
        hf_txn_range(&op->txn, HF_THEN,
                     hf_last_run_prefix(op->core->wall, HF_PERIOD_STALE), "",
                     SWEEP_MAX);
}

/* Delete what put_result has listed. False: there is nothing to do. */
static bool sweep(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;
    const struct hf_action_result *list =
        hf_txn_list_of(&op->txn, op->txn.branch.then_count - 1);
    size_t count = 0;

    if (list->record_count)
        release->stale = calloc(list->record_count, sizeof(*release->stale));
    for (size_t i = 0; release->stale && i < list->record_count; i++) {
        struct hf_bytes path = list->records[i].key;

        if (path.size < HF_PATH_SIZE)
            memcpy(release->stale[count++], path.data, path.size);
    }
    if (count == 0) {
        op->core->sweep_at = hf_time_add(op->core->now, SWEEP_PAUSE);
        return false;
    }
    hf_txn_begin(&op->txn);
    for (size_t i = 0; i < count; i++)
        hf_txn_delete(&op->txn, HF_THEN, release->stale[i]);
    op->state = SWEEP;
    hf_op_send(op, &op->txn.send);
    return true;
}

/*
 * A revision identifies a grant only within one epoch of one store. If the
 * epoch is unknown, or is not that of the token (a local store can raise it and
 * keep the holds), read the hold first. So too in a shared service, where
 * anybody can know the token: the record says whose hold it is.
 */
static void look(struct hf_op *op)
{
    const struct hf_wait_queue *queue =
        hf_queues_find(&op->core->queues, op->u.release.hold.key);

    hf_txn_begin(&op->txn);
    reads(op, HF_THEN);
    /* Only the holder may cause a long queue to be read. */
    if (!op->u.release.is_verified && hf_op_is_crowded(op, queue))
        op->txn.then[READ_WAITS].kind = HF_DO_COUNT;
    op->u.release.is_blind = false;
    op->state = LOOK;
    hf_op_send(op, &op->txn.send);
}

/* The session must learn of the release. Delete its record with its last hold,
 * unless it must outlive the holds (see was_unsure); then the end of its lease
 * deletes it. */
static void update_session(struct hf_op *op)
{
    const struct hf_release *release = &op->u.release;

    op->txn.branch.disturbs = release->lease;
    op->txn.branch.is_last = release->last &&
                             release->lease == release->session.lease &&
                             !release->session.was_unsure;
    if (release->last && release->session.id[0] &&
        !release->session.was_unsure && !release->has_no_session_record)
        hf_txn_delete(&op->txn, HF_THEN, op->paths.session);
}

/* No hand-off. With `even_if_awaited`, waiters find the free key when they
 * poll. */
static void release_alone(struct hf_op *op, bool even_if_awaited)
{
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->u.release.expect;
    hf_txn_if_unchanged(&op->txn, mine(op), my_revision(op));
    if (!even_if_awaited)
        hf_txn_if_prefix_absent(&op->txn, op->paths.waits);
    hf_txn_delete(&op->txn, HF_THEN, mine(op));
    update_session(op);
    op->txn.branch.is_weak = op->u.release.is_blind;
    if (!op->u.release.is_blind)
        reads(op, HF_OTHERWISE);
    put_result(op);
    op->state = even_if_awaited ? PLAIN : TRY;
    hf_op_send(op, &op->txn.send);
}

static void put_next_holders(struct hf_op *op)
{
    const struct hf_release *release = &op->u.release;
    size_t i;

    for (i = 0; i < release->next_count; i++) {
        const struct hf_next_holder *next_holder = &release->next_holders[i];

        hf_txn_if_unchanged(&op->txn, next_holder->path, next_holder->revision);
        hf_txn_delete(&op->txn, HF_THEN, next_holder->path);
        hf_txn_put(&op->txn, HF_THEN, next_holder->hold,
                   next_holder->value.text, next_holder->value.size,
                   next_holder->lease);
    }
}

/* Pass an exclusive hold to the next waiters. */
static void hand_off(struct hf_op *op)
{
    const struct hf_release *release = &op->u.release;
    bool overwritten =
        strcmp(release->next_holders[0].hold, op->paths.hold) == 0;

    if (hf_is_frozen(op)) {
        release_alone(op, true);
        return;
    }
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->core->seal.identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->core->seal.revision);
    hf_txn_if_unchanged(&op->txn, mine(op), my_revision(op));
    hf_min_hold_guard(op, op->u.release.window_revision);
    put_next_holders(op);
    if (!overwritten)
        hf_txn_delete(&op->txn, HF_THEN, mine(op));
    update_session(op);
    reads(op, HF_OTHERWISE);
    put_result(op);
    op->state = HANDOFF;
    hf_op_send(op, &op->txn.send);
}

/* After a shared hold was released: if it was the last one, grant the key to
 * the next waiters. */
static void pass_on_shared(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->core->seal.identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->core->seal.revision);
    hf_txn_if_absent(&op->txn, op->paths.hold);
    hf_min_hold_guard(op, op->u.release.window_revision);
    hf_txn_if_prefix_absent(&op->txn, op->paths.shares);
    put_next_holders(op);
    op->state = SHARED_HANDOFF;
    hf_op_send(op, &op->txn.send);
}

/* Do we remember the hold as that of the client's session, and does nobody seem
 * to wait? Then it need not be read. */
static bool recall(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;
    const struct hf_memo_grant *grant =
        hf_memo_grant(op->core, mine(op), release->hold.token);
    struct hf_holder who;

    if (!grant || hf_op_may_exist(op, op->paths.waits) ||
        !hf_op_may_exist(op, mine(op)) ||
        hf_holder_cache_decode(hf_memo_holders(op->core),
                               hf_bytes_of(grant->holder.text), &who, NULL) ||
        strcmp(who.session, release->session.id) != 0)
        return false;
    release->is_blind = true;
    release->has_no_session_record = !grant->has_session_record;
    note_result(op, &who);
    return true;
}

static void release_start(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;
    struct hf_request *request = op->request;

    if (op->state == HANDOFF || op->state == SHARED_HANDOFF) {
        /* Started again: the epoch is now known. */
        if (!op->core->seal.known || op->core->seal.sealed)
            release_alone(op, true);
        else if (op->state == HANDOFF)
            hand_off(op);
        else
            pass_on_shared(op);
        return;
    }
    release->hold = hf_request_hold(request);
    release->session = request->session;
    release->lease = request->session.lease;
    release->last = request->in.hold.last;
    if (!hf_policy_has_valid_key(op))
        return;
    note_own_result(op);
    hf_op_paths(op, release->hold.key,
                release->session.id[0] ? release->session.id : NULL,
                release->hold.grant);
    if (!op->core->seal.known ||
        op->core->seal.epoch != hf_token_epoch(release->hold.token) ||
        (op->core->options.is_shared && !recall(op))) {
        look(op);
        return;
    }
    release->expect = op->core->seal.identity;
    release_alone(op, false);
}

static void released(struct hf_op *op)
{
    if (op->state == HANDOFF && op->txn.branch.held)
        hf_trace(op, "released, and passed on to %zu of those who wait",
                 op->u.release.next_count);
    else
        hf_trace(op, "released");
    hf_op_finish(op, HF_ANSWER_DONE);
}

static void not_held(struct hf_op *op)
{
    struct hf_request *request = op->request;
    const struct hf_record *who = hf_txn_record(&op->txn, READ_HOLD);
    const struct hf_record *hold = hf_txn_record(&op->txn, READ_MINE);
    struct hf_error ignored;

    hf_trace(op, "nothing was changed: %s",
             !hold ? "the hold has ended"
             : hold->changed > my_revision(op)
                 ? "the token is older than the hold"
                 : "the token is not that of the hold");

    if (request && who && hf_policy_shows(op, op->u.release.hold.key)) {
        request->out.records.infos =
            calloc(1, sizeof(*request->out.records.infos));
        if (request->out.records.infos &&
            !hf_record_info(who, request->out.records.infos, &ignored)) {
            hf_since_age(op->core, request->out.records.infos);
            request->out.records.info_count = 1;
        }
    }
    hf_op_finish(op, HF_ANSWER_NOT_HELD);
}

/* The hold cannot simply be deleted. Find out why, and continue. */
static void blocked(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;
    const struct hf_record *hold = hf_txn_record(&op->txn, READ_MINE);
    const struct hf_record *min_hold = hf_txn_record(&op->txn, READ_MIN_HOLD);
    struct hf_holder window;

    if (!hold || hold->changed != my_revision(op)) {
        /* If an earlier try had an unknown outcome, it did succeed. */
        if (release->unsure)
            released(op);
        else
            not_held(op);
        return;
    }
    if (!hf_seal_agrees(op->core, hf_txn_record(&op->txn, READ_EPOCH)))
        hf_seal_forget(op->core);
    hf_queue_next_holders(op, hf_txn_list_of(&op->txn, READ_WAITS));
    /* Waiters may pass a duplicate window. During any other minimum hold the
     * key is passed to nobody, and they poll. */
    release->window_revision =
        hf_min_hold_is_window(min_hold, &window) ? min_hold->changed : 0;
    if (release->next_count == 0 || ++release->retries > RETRIES_MAX ||
        release->hold.mode == HF_SHARED ||
        (min_hold && !release->window_revision)) {
        release_alone(op, true);
        return;
    }
    op->state = HANDOFF;
    if (op->core->seal.known ? op->core->seal.sealed : !op->request)
        release_alone(op, true);
    else if (hf_seal_need(op))
        hand_off(op);
}

/* Did the client itself get this hold? That of another takes op_force.c. */
static bool may_release(const struct hf_op *op, const struct hf_holder *who)
{
    return strcmp(who->session, op->u.release.session.id) == 0 ||
           hf_policy_owns(op, who->session);
}

/* Is the hold that was read the one with our token? */
static void looked(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;
    const struct hf_record *hold = hf_txn_record(&op->txn, READ_MINE);
    struct hf_holder who;
    struct hf_error error;
    enum hf_err err = HF_ERR_NOT_HELD;

    if (hold && hold->changed == my_revision(op))
        err = hf_holder_cache_decode(hf_memo_holders(op->core), hold->value,
                                     &who, &error);
    if (err == HF_ERR_NOMEM) {
        hf_op_fail_with(op, &error);
    } else if (!err && who.epoch == hf_token_epoch(release->hold.token) &&
               may_release(op, &who)) {
        release->expect = op->txn.send.store.identity;
        release->lease = hold->lease;
        /* Say whose it was, unless the named session is to be closed next. */
        if (op->request && (!release->session.id[0] ||
                            (op->core->options.is_shared && !release->last)))
            op->request->session.lease = hold->lease;
        if (op->txn.then[READ_WAITS].kind == HF_DO_COUNT) {
            release->is_verified = true;
            look(op);
            return;
        }
        note_result(op, &who);
        /* A plain release would fail, and that may cost a commit. */
        if (hf_txn_list_of(&op->txn, READ_WAITS)->count > 0)
            blocked(op);
        else
            release_alone(op, false);
    } else if (release->unsure) {
        released(op);
    } else {
        not_held(op);
    }
}

/* The hold is deleted. If it was shared and somebody waits, pass the key on. */
static void went(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;

    if (op->state == PLAIN && release->hold.mode == HF_SHARED &&
        release->next_count > 0 && op->core->seal.known &&
        !op->core->seal.sealed && !hf_is_frozen(op) &&
        hf_count_seen(&op->core->options.traits, op->paths.shares) <=
            SHARES_MAX) {
        pass_on_shared(op);
        return;
    }
    if (!release->sweeps || !sweep(op))
        released(op);
}

/* Is the record of the result the reason why this try has not succeeded? A
 * local commit has an unknown outcome only if the disk has refused a write. */
static bool has_no_room_for_result(const struct hf_op *op,
                                   const struct hf_store_request *store)
{
    if (!op->u.release.ran.text || op->state == LOOK)
        return false;
    if (store->outcome == HF_OUTCOME_UNKNOWN)
        return op->core->options.traits.keeps_epoch ||
               store->error.code == HF_ERR_NOSPACE;
    return store->error.code != HF_ERR_UNAVAILABLE || store->remaining_ms;
}

/* A plain release would hide that the job has failed. If the lease is ended
 * instead, the history shows a run that died, which raises the same alarm. */
static void release_without_result(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;

    hf_value_clear(&release->ran);
    if (hf_result_has_failed(&release->result) && release->last &&
        release->lease && release->lease == release->session.lease) {
        op->state = REVOKE;
        hf_op_revoke_lease(op, release->lease);
        return;
    }
    release_alone(op, op->state != TRY);
}

static void release_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_release *release = &op->u.release;
    struct hf_store_request *store = &send->store;

    if (op->state == SHARED_HANDOFF || op->state == SWEEP) {
        /* Our hold is released already. If this failed, the waiters poll. */
        released(op);
        return;
    }
    if (op->state == REVOKE) {
        if (store->outcome == HF_OUTCOME_COMMITTED ||
            store->outcome == HF_OUTCOME_REFUSED)
            released(op);
        else
            hf_op_fail_with(op, &store->error);
        return;
    }
    switch (store->outcome) {
    case HF_OUTCOME_COMMITTED:
        if (op->state == LOOK)
            looked(op);
        else if (op->txn.branch.held)
            went(op);
        else if (release->is_blind)
            look(op);
        else
            blocked(op);
        return;
    case HF_OUTCOME_REFUSED:
        if (++release->retries > RETRIES_MAX) {
            hf_op_fail(op, HF_ERR_UNAVAILABLE,
                       "could not release the key: the store kept changing");
            return;
        }
        if (store->refusal == HF_REFUSED_LEASE) {
            release_alone(op, true); /* a waiter is gone */
            return;
        }
        hf_seal_forget(op->core);
        look(op);
        return;
    case HF_OUTCOME_UNKNOWN:
        /* Harmless to repeat, because it compares our own revision. */
        release->unsure = release->unsure || op->state != LOOK;
        if (++release->retries <= RETRIES_MAX) {
            if (op->state == LOOK)
                look(op);
            else if (has_no_room_for_result(op, store))
                release_without_result(op);
            else
                release_alone(op, op->state != TRY);
            return;
        }
        break;
    case HF_OUTCOME_FAILED:
        if (has_no_room_for_result(op, store)) {
            release_without_result(op);
            return;
        }
        if (op->state == HANDOFF && ++release->retries <= RETRIES_MAX) {
            release_alone(op, true);
            return;
        }
        break;
    }
    hf_op_fail_with(op, &store->error);
}

const struct hf_op_kind hf_op_release = {
    .name = "RELEASE",
    .size = sizeof(struct hf_release),
    .start = release_start,
    .answer = release_answer,
};
