/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements --slots N, which lets up to N jobs run at once; see slots.h. A job
 * runs while it holds one of N keys, which are called *slots*. Jobs that find
 * no free slot queue for a further key, the *turn*. The job that holds the turn
 * polls the slots, and is the next to take one. With --one-per-host, each host
 * has its own turn too, which a job must get first. This file chooses which of
 * these keys to request next.
 */
#include "cmd/lockrun/slots.h"

#include <ctype.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "client/call.h"
#include "cmd/lockrun/busy.h"
#include "cmd/lockrun/limits.h"
#include "cmd/lockrun/naming.h"
#include "cmd/lockrun/nested.h"
#include "cmd/lockrun/run.h"
#include "cmd/lockrun/run_event.h"

/*
 * The polling interval is POLL_MS plus POLL_MS_PER_SLOT for each slot. It grows
 * with the number of slots, because each poll reads the lease of every holder.
 */
enum { POLL_MS = 200, POLL_MS_PER_SLOT = 4 };
enum { TURN_TTL_MS = 10000 };

enum hf_err slots_init(struct slots *slots,
                       const struct lockrun_options *options,
                       const struct hf_class *rules, const char *key,
                       struct hf_error *error)
{
    size_t size = strlen(key);

    if (size >= sizeof(slots->key))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "a key with slots has at most %d bytes; use a shorter --key",
            SLOTS_KEY_SIZE - 1);
    memcpy(slots->key, key, size + 1);
    naming_host(slots->host);
    slots->count = limits_slots(options, rules);
    slots->is_one_per_host = options->is_one_per_host || rules->one_per_host;
    return HF_ERR_OK;
}

enum hf_err slots_list(const struct slots *slots, struct hf_sys *sys,
                       struct hf_transport *transport, struct hf_request *list,
                       struct hf_error *error)
{
    size_t kept = 0;
    enum hf_err err;

    *list = (struct hf_request){.kind = HF_REQUEST_LIST,
                                .in.list.limit = HF_STORE_LIST_MAX,
                                .in.list.all = true};
    snprintf(list->key, sizeof(list->key), "%s" HF_KEY_SLOT, slots->key);
    err = hf_call(sys, transport, list, error);
    if (!err && list->out.records.more)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "cannot read all slots of %.200s; see lockctl ls",
                            slots->key);
    for (size_t i = 0; i < list->out.records.info_count; i++) {
        if (hf_key_slot_of(list->out.records.infos[i].key, slots->key))
            list->out.records.infos[kept++] = list->out.records.infos[i];
    }
    list->out.records.info_count = kept;
    return err;
}

const struct hf_hold_info *slots_holder(const struct hf_request *list,
                                        unsigned slot)
{
    for (size_t i = 0; i < list->out.records.info_count; i++) {
        if (hf_key_slot(list->out.records.infos[i].key) == slot &&
            !busy_is_stale(&list->out.records.infos[i]))
            return &list->out.records.infos[i];
    }
    return NULL;
}

/* ---- turns --------------------------------------------------------------- */

static enum hf_session_event next_turn_event(struct run *run,
                                             const struct turn *turn)
{
    run_read_clocks(run);
    return hf_session_next(turn->session, run->now, run->wall);
}

static void end_turn(struct run *run, struct turn *turn)
{
    if (!turn->session)
        return;
    run_read_clocks(run);
    hf_session_release(turn->session, run->now, run->wall);
    while (next_turn_event(run, turn) != HF_SESSION_RELEASED) {
        struct pollfd ready = {.fd = hf_session_fd(turn->session),
                               .events = POLLIN};

        hf_sys_poll(run->sys, &ready, 1, hf_session_wake_at(turn->session));
    }
    hf_session_free(turn->session, run->now, run->wall);
    turn->transport->ops->close(turn->transport);
    *turn = (struct turn){.session = NULL};
    run_read_clocks(run);
}

void slots_end_turns(struct run *run)
{
    end_turn(run, &run->slots.turns[TURN_OF_ALL]);
    end_turn(run, &run->slots.turns[TURN_OF_HOST]);
}

static void renew_turns(struct run *run)
{
    for (size_t i = 0; i < TURN_COUNT; i++) {
        const struct turn *turn = &run->slots.turns[i];

        while (turn->session &&
               next_turn_event(run, turn) != HF_SESSION_NO_EVENT)
            continue;
        if (!turn->session || !hf_session_is_lost(turn->session))
            continue;
        run_event(run, EVENT_PLACE_LOST);
        say(&run->say,
            "%s: lost the place in the queue (%s): queueing again at the end",
            run->slots.key, hf_session_error(turn->session)->text);
        slots_end_turns(run);
    }
}

static bool needs_turn_of_host(const struct slots *slots)
{
    return slots->is_one_per_host && !slots->turns[TURN_OF_HOST].session;
}

int slots_fd(const struct slots *slots, enum turn_kind kind)
{
    return slots->turns[kind].session
               ? hf_session_fd(slots->turns[kind].session)
               : -1;
}

struct hf_time slots_wake_at(const struct slots *slots)
{
    struct hf_time at = slots->is_choosing ? slots->poll_at : HF_TIME_NEVER;

    for (size_t i = 0; i < TURN_COUNT; i++) {
        if (slots->turns[i].session)
            at = hf_time_min(at, hf_session_wake_at(slots->turns[i].session));
    }
    return at;
}

/* ---- choosing ------------------------------------------------------------ */

static bool may_wait(const struct run *run)
{
    return !hf_time_reached(run->slots.until, run->now);
}

/*
 * Returns the TTL for the lease of a turn (the key that the first job in the
 * queue for a slot holds), or 0 to use the job's TTL. If the holder of the turn
 * dies, the whole queue is blocked, and an arbiter (a lock server) notices the
 * death only when the lease expires. So with an arbiter a turn gets a short
 * TTL.
 */
static int64_t ttl_of_turn(const struct run *run)
{
    int64_t ttl_ms =
        MIN(MAX(TURN_TTL_MS, run->rules.ttl_min_ms), run->rules.ttl_max_ms);

    return hf_supports(run->transport, HF_FEATURE_MANY_HOSTS) ? ttl_ms : 0;
}

/* Requests run->key, which is the key of `turn`, or of a slot if `turn` is
 * NULL. Only a request for a turn waits in a queue. */
static void send_request(struct run *run, struct turn *turn,
                         const char *why_busy)
{
    struct hf_session_want want = {.digest = run->rules.digest};

    memcpy(want.key, run->key, sizeof(want.key));
    if (turn)
        want.ttl_ms = ttl_of_turn(run);
    if (turn && may_wait(run))
        want.wait_ms =
            hf_span_to_ms_up(hf_time_since(run->slots.until, run->now));
    run->slots.is_choosing = false;
    run->slots.asked_turn = turn;
    run->slots.why_busy = why_busy;
    hf_session_acquire(run->session, &want, run->now, run->wall);
}

static void request_slot(struct run *run, unsigned slot, const char *why_busy)
{
    snprintf(run->key, sizeof(run->key), "%s" HF_KEY_SLOT "%u", run->slots.key,
             slot);
    run->slots.tried[slot] = true;
    send_request(run, NULL, why_busy);
}

static void request_turn_of_all(struct run *run)
{
    snprintf(run->key, sizeof(run->key), "%s" HF_KEY_SLOT_QUEUE,
             run->slots.key);
    send_request(run, &run->slots.turns[TURN_OF_ALL], "others wait for a slot");
}

static void request_turn_of_host(struct run *run)
{
    char host[HF_HOST_SIZE];

    memcpy(host, run->slots.host, sizeof(host));
    for (char *at = host; *at; at++) {
        if (!isalnum((unsigned char)*at) && *at != '.' && *at != '-')
            *at = '_';
    }
    snprintf(run->key, sizeof(run->key), "%s" HF_KEY_SLOT_QUEUE "@%s",
             run->slots.key, host);
    send_request(run, &run->slots.turns[TURN_OF_HOST],
                 "another job on this host wants a slot");
}

static void schedule_next_poll(struct run *run)
{
    struct slots *slots = &run->slots;
    struct hf_span pause =
        hf_span_ms(POLL_MS + POLL_MS_PER_SLOT * slots->count);

    memset(slots->tried, 0, sizeof(slots->tried));
    slots->poll_at = hf_time_min(slots->until, hf_time_add(run->now, pause));
}

static void wait_for_slot(struct run *run, const struct hf_hold_info *holder)
{
    if (holder)
        memcpy(run->key, holder->key, sizeof(run->key));
    if (!run->has_begun_waiting) {
        say_step(&run->say, "waiting for a slot of %s", run->slots.key);
        run_event_busy(run, EVENT_WAITING, holder);
    }
    run->has_begun_waiting = true;
    schedule_next_poll(run);
}

/*
 * Called when a slot looks free. Returns whether we must first request the
 * turn, that is, join the queue for a slot. If we already hold the turn, we
 * need not. Otherwise we must queue if another job holds the turn or waits for
 * it, so that we do not overtake that job, and also if we cannot find out
 * whether there is such a job. We must queue as well after a request of ours
 * has failed (see `was_refused` in slots.h).
 */
static bool must_queue(struct run *run)
{
    struct hf_request show = {.kind = HF_REQUEST_SHOW, .in.list.limit = 1};
    bool is_taken;

    if (run->slots.turns[TURN_OF_ALL].session)
        return false;
    if (run->slots.was_refused)
        return true;
    snprintf(show.key, sizeof(show.key), "%s" HF_KEY_SLOT_QUEUE,
             run->slots.key);
    is_taken = hf_call(run->sys, run->transport, &show, NULL) ||
               show.out.records.info_count > 0;
    hf_request_clear(&show);
    run_read_clocks(run);
    return is_taken;
}

/*
 * Returns the record of a slot that this host holds. Returns NULL if there is
 * none, or if the run is not limited to one slot per host. A record with a
 * valid lease is preferred. A record whose lease appears to have expired counts
 * too, because its holder may still renew the lease.
 */
static const struct hf_hold_info *
find_slot_of_this_host(const struct slots *slots, const struct hf_request *list)
{
    const struct hf_hold_info *found = NULL;

    for (size_t i = 0;
         slots->is_one_per_host && i < list->out.records.info_count; i++) {
        const struct hf_hold_info *info = &list->out.records.infos[i];

        if (info->kind == HF_WAITER || info->is_foreign ||
            strcmp(info->who.host, slots->host) != 0)
            continue;
        if (!busy_is_stale(info))
            return info;
        if (hf_key_slot(info->key) <= slots->count)
            found = info;
    }
    return found;
}

/*
 * Returns the number of a slot that looks free and that we have not tried yet,
 * or 0.
 *
 * With --one-per-host, `own` is the record of a slot that another job of this
 * host has taken; otherwise, or if there is no such slot, `own` is NULL. If
 * `own` is set, we may request only that same slot, and only once its hold
 * looks expired. If we took a different slot, the other job could still renew
 * its lease, and the host would have two slots. Taking the same slot ends the
 * old hold.
 */
static unsigned find_free_slot(const struct slots *slots,
                               const struct hf_request *list,
                               const struct hf_hold_info *own)
{
    for (unsigned slot = 1; slot <= slots->count; slot++) {
        if (!slots->tried[slot] && !slots_holder(list, slot) &&
            (!own || slot == hf_key_slot(own->key)))
            return slot;
    }
    return 0;
}

/*
 * Decides from the list of slots whether to request a slot, request a turn, or
 * poll again later. When the time to wait is over, we request a slot even if it
 * looks taken, so that the store makes the final decision and names the holder.
 */
static void choose_next_request(struct run *run, const struct hf_request *list)
{
    struct slots *slots = &run->slots;
    const struct hf_hold_info *own = find_slot_of_this_host(slots, list);
    unsigned slot = find_free_slot(slots, list, own);

    /*
     * With --one-per-host, we cannot take any slot while we lack the turn of
     * this host, or while another job of this host has a slot. If we kept the
     * turn that all hosts share (TURN_OF_ALL) during that time, the jobs of
     * other hosts would be stuck behind us even if slots were free. So release
     * that turn, if we hold it.
     */
    if (needs_turn_of_host(slots) || (own && !slot))
        end_turn(run, &slots->turns[TURN_OF_ALL]);
    if (needs_turn_of_host(slots))
        request_turn_of_host(run);
    else if (slot && !must_queue(run))
        request_slot(run, slot, NULL);
    else if (!slot && !may_wait(run) && own)
        request_slot(run, hf_key_slot(own->key),
                     "this host has a slot already");
    else if (!slot && !may_wait(run))
        request_slot(run, 1, "all slots are taken");
    else if (!slot && (own || slots->turns[TURN_OF_ALL].session))
        wait_for_slot(run, own ? own : slots_holder(list, 1));
    else
        request_turn_of_all(run);
}

/*
 * Whether to keep waiting after this error; if so, schedules the next poll.
 * Like a waiter for an ordinary key, we wait through an outage, an overload or
 * a freeze for as long as our time lasts.
 */
static bool waits_after_error(struct run *run, const struct hf_error *error)
{
    if ((!hf_err_is_outage(error->code) && error->code != HF_ERR_OVERLOADED &&
         error->code != HF_ERR_FROZEN) ||
        !may_wait(run))
        return false;
    schedule_next_poll(run);
    return true;
}

bool slots_may_retry(struct run *run)
{
    run->slots.was_refused = true;
    return run->slots.count &&
           waits_after_error(run, hf_session_error(run->session));
}

int slots_tick(struct run *run)
{
    const struct hf_hold_info *outer;
    struct hf_request list;
    struct hf_error error;
    enum hf_err err;
    int status = 0;

    renew_turns(run);
    if (!run->slots.is_choosing ||
        !hf_time_reached(run->slots.poll_at, run->now))
        return 0;
    err = slots_list(&run->slots, run->sys, run->transport, &list, &error);
    run_read_clocks(run);
    /* Check whether we run inside a job that already holds one of these slots.
     * We must not wait then: if the job in each slot waited for a further slot,
     * none of the jobs would ever end. */
    outer = run->has_begun_waiting ? NULL : nested_among(&list);
    if (err) {
        status = waits_after_error(run, &error) ? 0 : run_fail(run, &error);
    } else if (outer) {
        memcpy(run->key, outer->key, sizeof(run->key));
        status = nested_end(run, outer);
    } else {
        choose_next_request(run, &list);
    }
    hf_request_clear(&list);
    return status;
}

int slots_granted(struct run *run, bool *is_held)
{
    struct slots *slots = &run->slots;
    struct hf_error error;

    if (slots->asked_turn) {
        /* We got a turn. Its lease needs the present connection and session,
         * because a connection serves only one session. So move both into the
         * struct turn, and open new ones for our next request. */
        *slots->asked_turn = (struct turn){run->transport, run->session};
        run->transport = NULL;
        run->session = NULL;
        memset(slots->tried, 0, sizeof(slots->tried));
        if (hf_open(run->sys, &run->store, &run->transport, &error))
            return run_fail(run, &error);
        return run_open_session(run);
    }
    /*
     * We got a slot. Normally we keep it, but with --one-per-host we must
     * release it in two cases.
     *
     * First, we have lost the turn of this host while our request was under
     * way. Another job of this host may then have got the turn, and taken a
     * slot too.
     *
     * Second, the slot's number exceeds our own --slots. When our time to wait
     * is over, we request the slot that another job of this host holds, and
     * expect a refusal that names the holder. That job may have run with a
     * larger --slots, and may have released the slot just before our request.
     */
    renew_turns(run);
    *is_held =
        !needs_turn_of_host(slots) && hf_key_slot(run->key) <= slots->count;
    if (*is_held)
        return 0;
    hf_session_release(run->session, run->now, run->wall);
    run_wait_for_session_end(run);
    return run_open_session(run);
}
