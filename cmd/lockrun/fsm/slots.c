/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the slot that a run requests next; see slots.h. */
#include "cmd/lockrun/fsm/slots.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/fnv.h"
#include "cmd/lockrun/options/limits.h"

/*
 * A pause takes between half of its limit and all of it. The limit doubles from
 * the first value to the second, because every waiter polls the store.
 */
enum { PAUSE_FIRST_MS = 200, PAUSE_MOST_MS = 2000 };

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

static void request_slot(struct slots *slots, unsigned slot,
                         const char *why_busy)
{
    snprintf(slots->chosen_key, sizeof(slots->chosen_key),
             "%s" HF_KEY_SLOT "%u", slots->key, slot);
    slots->tried[slot] = true;
    slots->why_busy = why_busy;
}

static void schedule_next_poll(struct slots *slots, struct hf_time now)
{
    struct hf_duration pause;
    int64_t half_ms;

    slots->pause_max_ms =
        MIN(MAX(2 * slots->pause_max_ms, PAUSE_FIRST_MS), PAUSE_MOST_MS);
    slots->random = hf_fnv(HF_FNV_START, &slots->random, sizeof(slots->random));
    half_ms = slots->pause_max_ms / 2;
    pause =
        hf_duration_ms(half_ms + (int64_t)(slots->random % (uint64_t)half_ms));
    memset(slots->tried, 0, sizeof(slots->tried));
    slots->poll_at = hf_time_min(slots->until, hf_time_add(now, pause));
}

static void wait_for_slot(struct slots *slots,
                          const struct hf_hold_info *holder, struct hf_time now)
{
    slots->blocker.key[0] = '\0';
    if (holder) {
        slots->blocker = *holder;
        memcpy(slots->chosen_key, holder->key, sizeof(slots->chosen_key));
    }
    schedule_next_poll(slots, now);
}

bool slots_choose(struct slots *slots, const struct hf_request *list,
                  struct hf_time now)
{
    for (unsigned slot = 1; slot <= slots->count; slot++) {
        if (!slots->tried[slot] && !slots_holder(list, slot)) {
            request_slot(slots, slot, NULL);
            return true;
        }
    }
    if (hf_time_reached(slots->until, now)) {
        request_slot(slots, 1, "all slots are taken");
        return true;
    }
    wait_for_slot(slots, slots_holder(list, 1), now);
    return false;
}

bool slots_wait_after_error(struct slots *slots, enum hf_err err,
                            struct hf_time now)
{
    if ((!hf_err_is_outage(err) && err != HF_ERR_OVERLOADED &&
         err != HF_ERR_SEALED && err != HF_ERR_FROZEN) ||
        hf_time_reached(slots->until, now))
        return false;
    schedule_next_poll(slots, now);
    return true;
}
