/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs one hook, which is the shell command of --on-busy, --on-doubt or
 * --on-failure. /bin/sh runs the command in a session of its own, with its
 * input from /dev/null, its output on standard error, and no other descriptor
 * open. A child of lockrun, the *supervisor*, enforces a time limit. The hook
 * and its descendants are not part of the job, hold no key, and do not affect
 * lockrun's exit status. hooks.c decides when to run a hook.
 */
#ifndef LOCKRUN_HOOK_H
#define LOCKRUN_HOOK_H

#include <sys/types.h>

#include "base/sys.h"
#include "process/signals.h"

/* The time limit for a hook and for all processes that it starts. */
#define HOOK_LIMIT hf_duration_ms(30000)

struct hook {
    /* A pipe that becomes readable when the hook has ended; -1 if no hook is
     * running. */
    int fd;
    pid_t pid; /* of the supervisor */
};

enum hook_end {
    HOOK_RUNS,
    HOOK_ENDED,  /* The hook exited; its status is as in a shell's $?. */
    HOOK_KILLED, /* the hook exceeded HOOK_LIMIT */
    /* The supervisor was killed, so the hook's status is unknown. */
    HOOK_STATUS_UNKNOWN,
    HOOK_NONE /* No hook was started, or its end was already reported. */
};

/*
 * Starts the shell command `line` with the environment `envp`, and with the
 * signal mask that lockrun was started with. Does not wait for it. Returns 0 or
 * an errno.
 */
int hook_start(struct hook *hook, const char *line, char *const *envp,
               struct hf_sys *sys, const struct signals *signals);
/* Returns the state of the hook, without blocking, and sets *status for
 * HOOK_ENDED. The end of a hook is reported only once. */
enum hook_end hook_poll(struct hook *hook, int *status);

#endif
