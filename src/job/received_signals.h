/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A record of the signals that one of lockrun's helper processes (guardian.h,
 * signal_sentinel.h) has received, kept in memory that the helper shares with
 * lockrun. lockrun uses the record to find out whether a signal was sent to
 * lockrun alone or to other processes too.
 */
#ifndef HF_JOB_RECEIVED_SIGNALS_H
#define HF_JOB_RECEIVED_SIGNALS_H

#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/time.h"

/* For each signal number: the process that sent the signal last, and when, in
 * nanoseconds of the steady clock of struct hf_sys. */
struct received {
    _Atomic pid_t from[NSIG];
    _Atomic int64_t at[NSIG];
    /* The value of `at` for which received_take last returned true. The helper
     * process does not use this member. */
    int64_t taken_at[NSIG];
};

/* Records a signal. Called by the helper process that received it, which keeps
 * all signals blocked. */
void received_note(struct received *received, int number, pid_t sender,
                   struct hf_time now);
/*
 * Whether the helper process `pid`, which records its signals in `received`,
 * has received signal `number` from `sender` since `since`. A recorded signal
 * is reported only once, so that it does not hide a later signal that was sent
 * to lockrun alone. While the signal is still pending for the helper, every
 * call returns true, whoever sent the signal.
 */
bool received_take(struct received *received, pid_t pid, int number,
                   pid_t sender, struct hf_time since);

#endif
