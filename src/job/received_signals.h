/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The signals that another process has got, in memory that it shares with us.
 * Tells whether a signal to lockrun was meant for lockrun alone.
 */
#ifndef HF_JOB_RECEIVED_SIGNALS_H
#define HF_JOB_RECEIVED_SIGNALS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/time.h"

/* All but the real-time signals. */
enum { RECEIVED_SIGNALS = 32 };

/* For each signal the last process that sent it, and when. */
struct received {
    _Atomic pid_t from[RECEIVED_SIGNALS];
    _Atomic int64_t at[RECEIVED_SIGNALS];
};

/* For the process that got the signal; it blocks all of them. */
void received_note(struct received *received, int number, pid_t sender,
                   struct hf_time now);
/* Whether process `pid`, which notes its signals in `received`, has got this
 * one from `sender` since `since`. */
bool received_has(const struct received *received, pid_t pid, int number,
                  pid_t sender, struct hf_time since);

#endif
