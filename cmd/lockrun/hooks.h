/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the hooks --on-busy, --on-doubt, --on-lost and --on-failure, and reports
 * their failures. run.h describes how a hook runs. lockrun waits for them only
 * after it has released the key.
 */
#ifndef LOCKRUN_HOOKS_H
#define LOCKRUN_HOOKS_H

#include "cmd/lockrun/run.h"

/* The key is not available and lockrun is about to exit with `status`. `holder`
 * has the key, or is NULL; `reason` is the message for people. */
void hooks_busy(struct run *run, const struct hf_hold_info *holder,
                const char *reason, int status);
/* The lease could not be renewed. Does nothing while the previous --on-doubt is
 * running. */
void hooks_doubt(struct run *run, const char *reason);
/* lockrun has ended the job, or could not end all of it. */
void hooks_lost(struct run *run, const char *reason, int status);
/* The run has failed, and the key is no longer held. */
void hooks_failure(struct run *run, const char *reason, int status);

/* Whether a hook is still running. */
bool hooks_run(const struct run *run);
/* Reports hooks that have failed. */
void hooks_look(struct run *run);
/* Waits until all hooks have ended, or until a signal arrives that would end
 * lockrun; the hooks then continue without it. Returns that signal, or 0. */
int hooks_finish(struct run *run);

#endif
