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
#include "cmd/lockrun/messages/say.h"
#include "cmd/lockrun/options/options.h"
#include "cmd/lockrun/process/environment.h"
#include "cmd/lockrun/process/hook.h"

enum hook_kind { HOOK_BUSY, HOOK_DOUBT, HOOK_FAILURE, HOOK_COUNT };

/* The caller sets all members. The pointers are borrowed. */
struct hooks {
    const struct lockrun_options *options;
    struct hf_sys *sys;
    const struct say *say;
    struct signals *signals;
    const char *key;                 /* read when a hook starts */
    struct hook running[HOOK_COUNT]; /* Initialise each `fd` to -1. */
};

/*
 * Starts --on-busy, when the key is taken and lockrun is about to exit with
 * `status`. `holder` is the holder of the key, or NULL. `reason` is the message
 * for people.
 */
void hooks_busy(struct hooks *hooks, const struct hf_hold_info *holder,
                const char *reason, int status);
/* Starts --on-doubt, when the lease could not be renewed. Does nothing while
 * the previous --on-doubt is still running. `words` describes the hold.
 * Returns the pid of the new process, or 0 if none was started. */
pid_t hooks_doubt(struct hooks *hooks, struct environment_values *words,
                  const char *reason);
/* Starts the hook of --on-failure for `event`, whose name it sets. */
void hooks_failure(struct hooks *hooks, struct environment_event *event);

/* Whether a hook is still running. */
bool hooks_are_running(const struct hooks *hooks);
/* Checks for hooks that have ended, without blocking, and reports those that
 * failed. */
void hooks_poll(struct hooks *hooks);
/*
 * Waits until all hooks have ended, and returns 0. If a signal arrives that
 * would end lockrun, returns that signal instead; the hooks then continue
 * without lockrun. `late_signal` is such a signal that has already arrived, or
 * 0.
 */
int hooks_finish(struct hooks *hooks, int late_signal);

#endif
