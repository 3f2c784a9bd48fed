/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The --json events about a run and its lease; job_messages.c has those about
 * processes. Members have the same names as in lockctl's --json. Used by the
 * files of a run only.
 */
#ifndef LOCKRUN_RUN_EVENT_H
#define LOCKRUN_RUN_EVENT_H

#include "cmd/lockrun/event.h"
#include "cmd/lockrun/run.h"

/* An event without further members. */
void run_event(const struct run *run, enum event_kind kind);
/* WAITING or BUSY, with the holder of the key; `holder` may be NULL. */
void run_event_busy(const struct run *run, enum event_kind kind,
                    const struct hf_hold_info *holder);
void run_event_granted(const struct run *run);
void run_event_started(const struct run *run);
/* DOUBT, LOST. */
void run_event_reason(const struct run *run, enum event_kind kind,
                      const char *reason);
void run_event_stopping(const struct run *run, const char *reason,
                        struct hf_span left);
/* The last one. */
void run_event_ended(const struct run *run, int status);

#endif
