/* SPDX-License-Identifier: Apache-2.0 */
/* Holds signals back before they are forwarded; see held_signals.h. */
#include "job/held_signals.h"

#include "base/err.h"

#define HELD_FOR hf_span_ms(50)
/* How long before the due time a helper may have received the same signal. */
#define SAME_SIGNAL_WITHIN hf_span_ms(1000)

bool held_signals_has(const struct held_signals *held, int number)
{
    hf_assert(number > 0 && number < NSIG);
    return held->by_number[number].copies > 0;
}

bool held_signals_merge(struct held_signals *held,
                        const struct arrived *arrived)
{
    struct held_signal *entry = &held->by_number[arrived->number];

    if (!held_signals_has(held, arrived->number) || arrived->reached_group ||
        entry->arrived.sender != arrived->sender)
        return false;
    /* Programs may count real-time signals, so we count their repeats. */
    if (arrived->number >= SIGRTMIN)
        entry->copies++;
    return true;
}

void held_signals_add(struct held_signals *held, const struct arrived *arrived,
                      struct hf_time now)
{
    struct hf_time due_at = hf_time_add(now, HELD_FOR);

    hf_assert(!held_signals_has(held, arrived->number));
    held->by_number[arrived->number] = (struct held_signal){
        .arrived = *arrived,
        .copies = 1,
        .due_at = due_at,
        .same_since = hf_time_sub(due_at, SAME_SIGNAL_WITHIN),
    };
}

/* Returns the number of the signal that is due first, or 0 if none is held. */
static int first_due(const struct held_signals *held)
{
    struct hf_time earliest = HF_TIME_NEVER;
    int first = 0;

    for (int number = 1; number < NSIG; number++) {
        const struct held_signal *entry = &held->by_number[number];

        if (entry->copies > 0 && entry->due_at.ns < earliest.ns) {
            earliest = entry->due_at;
            first = number;
        }
    }
    return first;
}

struct hf_time held_signals_due_at(const struct held_signals *held)
{
    int first = first_due(held);

    return first ? held->by_number[first].due_at : HF_TIME_NEVER;
}

bool held_signals_take(struct held_signals *held, struct hf_time until,
                       struct held_signal *taken)
{
    int first = first_due(held);

    if (!first || !hf_time_reached(held->by_number[first].due_at, until))
        return false;
    *taken = held->by_number[first];
    held->by_number[first].copies = 0;
    return true;
}
