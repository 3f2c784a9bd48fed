/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A process in the process group of lockrun that only notes its signals. What
 * it gets was sent to the whole group (`kill %1`, timeout(1)), so the command
 * has got it as well; the kernel tells lockrun no difference. Used by job.c,
 * and by lockfence pg run, which stands before a command in the same way.
 */
#ifndef HF_JOB_SIGNAL_SENTINEL_H
#define HF_JOB_SIGNAL_SENTINEL_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/sys.h"
#include "job/received_signals.h"

struct sentinel {
    struct received *received; /* NULL: there is no sentinel */
    pid_t pid;
    int64_t
        told[RECEIVED_SIGNALS]; /* the time of what sentinel_got has reported */
};

/*
 * Starts it; all signals must be blocked. Then sentinel->pid is a child that
 * waitid(2) does not report, and that does not count as one; the kernel kills
 * it when lockrun exits. Without resources there is no sentinel.
 */
void sentinel_start(struct sentinel *sentinel, struct hf_sys *sys);
void sentinel_stop(struct sentinel *sentinel);
/* Whether `sender` has sent signal `number` to the group since `since`. Reports
 * each signal once. */
bool sentinel_got(struct sentinel *sentinel, int number, pid_t sender,
                  struct hf_time since);

#endif
