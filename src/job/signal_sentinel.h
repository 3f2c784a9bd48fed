/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The signal sentinel is a process in lockrun's process group that does nothing
 * but record the signals that it receives. Such a signal was sent to the whole
 * group, as by `kill %1` or timeout(1). If the command is still in that group,
 * it has received the signal too, and lockrun must not forward the signal. The
 * kernel itself does not tell lockrun whether a signal was sent to the group.
 *
 * Used by cmd/lockrun/job.c, and by `lockfence pg run`, which also forwards
 * signals to a command.
 */
#ifndef HF_JOB_SIGNAL_SENTINEL_H
#define HF_JOB_SIGNAL_SENTINEL_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/sys.h"
#include "job/received_signals.h"

struct sentinel {
    struct received *received; /* NULL if no sentinel is running */
    pid_t pid;
};

/*
 * Starts the sentinel. The caller must have blocked all signals. The sentinel
 * is a child that ordinary calls of waitid(2) ignore, and the kernel kills it
 * when the caller exits. If resources are lacking, no sentinel is started and
 * no error is reported.
 */
void sentinel_start(struct sentinel *sentinel, struct hf_sys *sys);
/* Kills and reaps the sentinel, if one is running. */
void sentinel_stop(struct sentinel *sentinel);
/*
 * Resumes the sentinel, in case SIGSTOP has stopped it. A signal would stay
 * pending for a stopped sentinel, and so would hide all later signals of that
 * number. Call this a moment before sentinel_received_signal.
 */
void sentinel_resume(const struct sentinel *sentinel);
/*
 * Whether `sender` has sent signal `number` to the process group since `since`.
 * A signal that the sentinel has recorded is reported only once. While the
 * signal is still pending for the sentinel, every call returns true, whoever
 * sent the signal.
 */
bool sentinel_received_signal(struct sentinel *sentinel, int number,
                              pid_t sender, struct hf_time since);

#endif
