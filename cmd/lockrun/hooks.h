/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts the hooks --on-busy, --on-doubt and --on-failure, and
 * reports their failures; hook.h describes how a hook runs. Each function that
 * starts a hook does nothing if its option was not given. lockrun waits for
 * hooks only after it has released the key.
 */
#ifndef LOCKRUN_HOOKS_H
#define LOCKRUN_HOOKS_H

#include <stdbool.h>

#include "api/request.h"
#include "cmd/lockrun/hook.h"

struct run;

enum hook_kind { HOOK_BUSY, HOOK_DOUBT, HOOK_FAILURE, HOOK_COUNT };

/*
 * Starts --on-busy, when the key is taken and lockrun is about to exit with
 * `status`. `holder` is the holder of the key, or NULL. `reason` is the message
 * for people.
 */
void hooks_busy(struct run *run, const struct hf_hold_info *holder,
                const char *reason, int status);
/* Starts --on-doubt, when the lease could not be renewed. Does nothing while
 * the previous --on-doubt is still running. */
void hooks_doubt(struct run *run, const char *reason);
/* Starts --on-failure, after the run has failed and the key is no longer
 * held. The hook finds run->cause in LOCK_CAUSE. */
void hooks_failure(struct run *run, const char *reason, int status);

/* Whether a hook is still running. */
bool hooks_are_running(const struct run *run);
/* Checks for hooks that have ended, without blocking, and reports those that
 * failed. */
void hooks_poll(struct run *run);
/*
 * Waits until all hooks have ended, and returns 0. If a signal arrives that
 * would end lockrun, returns that signal instead; the hooks then continue
 * without lockrun.
 */
int hooks_finish(struct run *run);

#endif
