/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the environment of the job or of a hook (the command of --on-busy,
 * --on-doubt or --on-failure). It is the environment of lockrun's caller,
 * except that the LOCK_* variables of this run replace any that were there. A
 * hook gets further LOCK_* variables that say what happened. For the job,
 * process/socket_activation.h later replaces lockrun's pid in LISTEN_PID and
 * WATCHDOG_PID with the command's pid.
 */
#ifndef LOCKRUN_ENVIRONMENT_H
#define LOCKRUN_ENVIRONMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "api/request.h"
#include "base/buf.h"
#include "base/err.h"

/* The event for which a hook is run. */
struct environment_event {
    const char *name;   /* "busy", "doubt", "failure" */
    const char *reason; /* a message for people */
    /* lockrun's exit status, or a negative number while the job is still
     * running. */
    int status;
    /* For a failure: one word that says why the run failed. Otherwise NULL. */
    const char *cause;
    /* For a failure: the token that the job had, or 0 if it got no key. */
    uint64_t job_token;
    /* For a failure: the end of the job's output, or "". Otherwise NULL. */
    const char *output;
    /* For a failure: the program, as lockctl names it, or "". Otherwise NULL.
     */
    const char *program;
    const char *line; /* For a failure with -c: the line. Otherwise NULL. */
    uint32_t lockrun; /* lockrun's pid, or 0 to leave LOCK_PID unset */
    const struct hf_hold_info *holder; /* the holder of the key, or NULL */
    const char *since; /* when the holder got the key, in RFC 3339 format */
};

/* The values of the LOCK_* variables. */
struct environment_values {
    /* The fencing token, or 0 if no key is held. With 0, only `key`,
     * `class_name` and `event` are used. */
    uint64_t token;
    const char *key;
    const char *class_name;
    const char *session;
    bool is_shared;
    const char *state; /* the path of the state file, or NULL */
    /* The store's address or absolute path, or NULL unless --store or
     * HOLDFAST_STORE named the store. */
    const char *store;
    /* The event for a hook, or NULL for the environment of the job. */
    const struct environment_event *event;
};

struct environment {
    char **list; /* for execve(2) */
    /*
     * The number of bytes that our LOCK_* variables add. These bytes count
     * toward the kernel's size limit for arguments and environment.
     */
    size_t added;
    /* The strings of the LOCK_* entries. All other entries of `list` point into
     * the caller's environment. */
    struct hf_buf text;
};

/*
 * Builds an environment from the NULL-terminated list `given` and from `words`.
 * The strings of `given` are borrowed, and must outlive the result. Errors:
 * NOMEM.
 */
enum hf_err environment_make(struct environment *environment,
                             char *const *given,
                             const struct environment_values *words,
                             struct hf_error *error);
/* Frees what environment_make has allocated. */
void environment_clear(struct environment *environment);

#endif
