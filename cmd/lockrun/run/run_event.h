/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the --json events about a run and its lease; job_messages.h has those
 * about processes. The members have the same names as in lockctl's --json.
 * Without --json these functions do nothing.
 */
#ifndef LOCKRUN_RUN_EVENT_H
#define LOCKRUN_RUN_EVENT_H

#include "api/request.h"
#include "base/time.h"
#include "cmd/lockrun/messages/event.h"

struct run;

/* Writes an event that has only the common members. */
void run_event(const struct run *run, enum event_kind kind);
/* Writes EVENT_WAITING or EVENT_BUSY, with the holder of the key unless
 * `holder` is NULL. */
void run_event_busy(const struct run *run, enum event_kind kind,
                    const struct hf_hold_info *holder);
/* Writes EVENT_GRANTED, with the token and the lease. */
void run_event_granted(const struct run *run);
/* Writes EVENT_STARTED, with the command's pid and program. */
void run_event_started(const struct run *run);
/* Writes an event with a member "reason": EVENT_DOUBT, EVENT_LOST or
 * EVENT_UNLOCKED. */
void run_event_reason(const struct run *run, enum event_kind kind,
                      const char *reason);
/* Writes EVENT_STOPPING; `left` is the time until SIGKILL. */
void run_event_stopping(const struct run *run, const char *reason,
                        struct hf_duration left);
/* Writes EVENT_ENDED, the last event of a run, with lockrun's exit status. */
void run_event_ended(const struct run *run, int status);

#endif
