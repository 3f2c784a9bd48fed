/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements --slots N, which lets up to N jobs run at once; see slots.h. A job
 * runs while it holds one of N keys, which are called *slots*. Jobs that find
 * no free slot queue for a further key, the *turn*. The job that holds the turn
 * polls the slots, and is the next to take one. With --one-per-host, each host
 * has its own turn too, which a job must get first. This file chooses which of
 * these keys to request next.
 */
#include "cmd/lockrun/fsm/slots.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "cmd/lockrun/options/limits.h"

/*
 * The polling interval is POLL_MS plus POLL_MS_PER_SLOT for each slot. It grows
 * with the number of slots, because each poll reads the lease of every holder.
 */
enum { POLL_MS = 200, POLL_MS_PER_SLOT = 4 };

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
    slots->count = limits_slots(options, rules);
    slots->is_one_per_host = options->is_one_per_host || rules->one_per_host;
    return HF_ERR_OK;
}

void slots_list_request(const struct slots *slots, struct hf_request *list)
{
    *list = (struct hf_request){.kind = HF_REQUEST_LIST,
                                .in.list.limit = HF_STORE_LIST_MAX,
                                .in.list.all = true};
    snprintf(list->key, sizeof(list->key), "%s" HF_KEY_SLOT, slots->key);
}

enum hf_err slots_filter_list(const struct slots *slots,
                              struct hf_request *list, struct hf_error *error)
{
    size_t kept = 0;

    if (list->out.records.more)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "cannot read all slots of %.200s; see lockctl ls",
                            slots->key);
    for (size_t i = 0; i < list->out.records.info_count; i++) {
        if (hf_key_slot_of(list->out.records.infos[i].key, slots->key))
            list->out.records.infos[kept++] = list->out.records.infos[i];
    }
    list->out.records.info_count = kept;
    return HF_ERR_OK;
}

void slots_queue_request(const struct slots *slots, struct hf_request *show)
{
    *show = (struct hf_request){.kind = HF_REQUEST_SHOW, .in.list.limit = 1};
    snprintf(show->key, sizeof(show->key), "%s" HF_KEY_SLOT_QUEUE, slots->key);
}

bool hold_is_stale(const struct hf_hold_info *info)
{
    return info->proof == HF_PROOF_DEAD || !info->lease_known ||
           info->lease_remaining_ms < 0;
}

const struct hf_hold_info *slots_holder(const struct hf_request *list,
                                        unsigned slot)
{
    for (size_t i = 0; i < list->out.records.info_count; i++) {
        if (hf_key_slot(list->out.records.infos[i].key) == slot &&
            !hold_is_stale(&list->out.records.infos[i]))
            return &list->out.records.infos[i];
    }
    return NULL;
}

static bool needs_turn_of_host(const struct slots *slots,
                               const struct turns *turns)
{
    return slots->is_one_per_host && !turns_has(turns, TURN_OF_HOST);
}

static void request_slot(struct slots *slots, unsigned slot,
                         const char *why_busy)
{
    snprintf(slots->chosen_key, sizeof(slots->chosen_key),
             "%s" HF_KEY_SLOT "%u", slots->key, slot);
    slots->tried[slot] = true;
    slots->choice = SLOTS_REQUEST_SLOT;
    slots->why_busy = why_busy;
}

static void request_turn_of_all(struct slots *slots)
{
    snprintf(slots->chosen_key, sizeof(slots->chosen_key),
             "%s" HF_KEY_SLOT_QUEUE, slots->key);
    slots->choice = SLOTS_REQUEST_TURN;
    slots->asked_turn = TURN_OF_ALL;
    slots->why_busy = "others wait for a slot";
}

static void request_turn_of_host(struct slots *slots)
{
    char host[HF_HOST_SIZE];

    memcpy(host, slots->host, sizeof(host));
    for (char *at = host; *at; at++) {
        if (!isalnum((unsigned char)*at) && *at != '.' && *at != '-')
            *at = '_';
    }
    snprintf(slots->chosen_key, sizeof(slots->chosen_key),
             "%s" HF_KEY_SLOT_QUEUE "@%s", slots->key, host);
    slots->choice = SLOTS_REQUEST_TURN;
    slots->asked_turn = TURN_OF_HOST;
    slots->why_busy = "another job on this host wants a slot";
}

static void schedule_next_poll(struct slots *slots, struct hf_time now)
{
    struct hf_span pause =
        hf_span_ms(POLL_MS + POLL_MS_PER_SLOT * slots->count);

    memset(slots->tried, 0, sizeof(slots->tried));
    slots->poll_at = hf_time_min(slots->until, hf_time_add(now, pause));
}

static void wait_for_slot(struct slots *slots,
                          const struct hf_hold_info *holder, struct hf_time now)
{
    slots->choice = SLOTS_POLL_AGAIN;
    slots->blocker.key[0] = '\0';
    if (holder) {
        slots->blocker = *holder;
        memcpy(slots->chosen_key, holder->key, sizeof(slots->chosen_key));
    }
    schedule_next_poll(slots, now);
}

/*
 * Called when a slot looks free. Decides whether we must first request the
 * turn, that is, join the queue for a slot. If we already hold the turn, we
 * need not. Otherwise we must queue if another job holds the turn or waits for
 * it, so that we do not overtake that job, and also if we cannot find out
 * whether there is such a job. We must queue as well after a request of ours
 * has failed (see `was_refused` in slots.h).
 */
static void approach_free_slot(struct slots *slots, const struct turns *turns,
                               unsigned slot)
{
    slots->free_slot = slot;
    if (turns_has(turns, TURN_OF_ALL))
        request_slot(slots, slot, NULL);
    else if (slots->was_refused)
        request_turn_of_all(slots);
    else
        slots->choice = SLOTS_SHOW_QUEUE;
}

void slots_choose_by_queue(struct slots *slots, bool is_empty)
{
    if (is_empty)
        request_slot(slots, slots->free_slot, NULL);
    else
        request_turn_of_all(slots);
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
        if (!hold_is_stale(info))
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

void slots_choose(struct slots *slots, struct turns *turns,
                  const struct hf_request *list, struct hf_time now)
{
    const struct hf_hold_info *own = find_slot_of_this_host(slots, list);
    unsigned slot = find_free_slot(slots, list, own);
    bool may_wait = !hf_time_reached(slots->until, now);

    /*
     * With --one-per-host, we cannot take any slot while we lack the turn of
     * this host, or while another job of this host has a slot. If we kept the
     * turn that all hosts share (TURN_OF_ALL) during that time, the jobs of
     * other hosts would be stuck behind us even if slots were free. So release
     * that turn, if we hold it.
     */
    if (needs_turn_of_host(slots, turns) || (own && !slot))
        turns_end(turns, TURN_OF_ALL);
    if (needs_turn_of_host(slots, turns))
        request_turn_of_host(slots);
    else if (slot)
        approach_free_slot(slots, turns, slot);
    else if (!may_wait && own)
        request_slot(slots, hf_key_slot(own->key),
                     "this host has a slot already");
    else if (!may_wait)
        request_slot(slots, 1, "all slots are taken");
    else if (own || turns_has(turns, TURN_OF_ALL))
        wait_for_slot(slots, own ? own : slots_holder(list, 1), now);
    else
        request_turn_of_all(slots);
}

bool slots_wait_after_error(struct slots *slots, enum hf_err err,
                            struct hf_time now)
{
    if ((!hf_err_is_outage(err) && err != HF_ERR_OVERLOADED &&
         err != HF_ERR_FROZEN) ||
        hf_time_reached(slots->until, now))
        return false;
    schedule_next_poll(slots, now);
    return true;
}

bool slots_may_keep(const struct slots *slots, const struct turns *turns)
{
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
    return !needs_turn_of_host(slots, turns) &&
           hf_key_slot(slots->chosen_key) <= slots->count;
}
