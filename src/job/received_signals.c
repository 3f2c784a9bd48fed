/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Records the signals that a helper process receives; see received_signals.h.
 */
#include "job/received_signals.h"

#include "base/err.h"
#include "job/proc.h"

void received_note(struct received *received, int number, pid_t sender,
                   struct hf_time now)
{
    if (number <= 0 || number >= NSIG)
        return;
    received->at[number] = now.ns;
    received->from[number] = sender;
}

bool received_take(struct received *received, pid_t pid, int number,
                   pid_t sender, struct hf_time since)
{
    bool is_pending, is_new;
    int64_t at;

    hf_assert(number > 0 && number < NSIG);
    /* The helper may not have been scheduled since the signal was sent. The
     * signal is then still pending, and not yet recorded. */
    is_pending = pid && proc_is_pending(pid, number);
    at = received->at[number];
    is_new = received->from[number] == sender && at >= since.ns &&
             at != received->taken_at[number];
    if (is_new)
        received->taken_at[number] = at;
    return is_new || is_pending;
}
