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
    if (number <= 0 || number >= RECEIVED_SIGNALS)
        return;
    received->at[number] = now.ns;
    received->from[number] = sender;
}

bool received_has(const struct received *received, pid_t pid, int number,
                  pid_t sender, struct hf_time since)
{
    hf_assert(number > 0 && number < RECEIVED_SIGNALS);
    /* The helper may not have been scheduled since the signal was sent. The
     * signal is then still pending, and not yet recorded. */
    if (pid && proc_is_pending(pid, number))
        return true;
    return received->from[number] == sender && received->at[number] >= since.ns;
}
