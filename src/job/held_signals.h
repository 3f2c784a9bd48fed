/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds signals back for 50 ms before they are forwarded to a command.
 *
 * A signal to lockrun or `lockfence pg run` may have been sent to the command
 * as well, and the command must not get it twice. A helper process reveals such
 * a signal by receiving it too (signal_sentinel.h, guardian.h). But a sender
 * that signals processes one by one may reach the helper a moment later, so the
 * caller must wait before it asks the helper.
 */
#ifndef HF_JOB_HELD_SIGNALS_H
#define HF_JOB_HELD_SIGNALS_H

#include <signal.h>
#include <stdbool.h>

#include "base/time.h"
#include "job/signals.h"

struct held_signal {
    struct arrived arrived;
    /* How often to forward the signal; 0 if the entry is unused. This exceeds 1
     * only for real-time signals, whose copies the kernel queues instead of
     * merging them. */
    unsigned int copies;
    struct hf_time due_at; /* when to forward the signal */
    /* If a helper has received this signal from the same sender since this
     * time, both signals count as one. */
    struct hf_time same_since;
};

/* At most one signal of each number. An all-zero struct holds no signal. */
struct held_signals {
    struct held_signal by_number[NSIG];
};

/* Whether signal `number` is held. */
bool held_signals_has(const struct held_signals *held, int number);
/*
 * If `arrived` repeats a held signal of the same sender, merges the two and
 * returns true. timeout(1) causes such a repeat: it signals its child first,
 * and then the whole process group.
 */
bool held_signals_merge(struct held_signals *held,
                        const struct arrived *arrived);
/* Holds a signal that has arrived at `now`. No signal of that number may be
 * held already. */
void held_signals_add(struct held_signals *held, const struct arrived *arrived,
                      struct hf_time now);
/* Returns when the next signal is due, or HF_TIME_NEVER if none is held. */
struct hf_time held_signals_due_at(const struct held_signals *held);
/*
 * Moves the signal that arrived first into *taken, if that signal is due by
 * `until`. Returns false otherwise. With HF_TIME_NEVER, every signal is due.
 */
bool held_signals_take(struct held_signals *held, struct hf_time until,
                       struct held_signal *taken);

#endif
