/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The job's environment: the caller's, unchanged, but with the LOCK_* of this
 * lease in place of any that were there. (socket_activation.c then adapts the
 * variables that name lockrun's pid.) A hook's environment also says what
 * happened.
 */
#ifndef LOCKRUN_ENVIRONMENT_H
#define LOCKRUN_ENVIRONMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "api/request.h"
#include "base/buf.h"
#include "base/err.h"

/* Only for hooks. */
struct environment_event {
    const char *name;   /* "busy", "doubt", "lost", "failure" */
    const char *reason; /* a message for people */
    int status;         /* lockrun's exit status; negative: still running */
    uint32_t lockrun;   /* lockrun's pid; 0: not passed */
    const struct hf_hold_info *holder; /* the holder of the key, or NULL */
    const char *since; /* since when it holds the key: RFC 3339 */
};

struct environment_words {
    uint64_t token; /* 0: no key is held, so there is no session and no state */
    const char *key;
    const char *class_name;
    const char *session;
    bool is_shared;
    const char *state; /* path of the state file; NULL: none */
    const char *store; /* absolute; NULL: the default one of the user */
    const struct environment_event *event; /* NULL: this is for the job */
};

struct environment {
    char **list; /* for execve(2) */
    /* Bytes that the LOCK_* take of the kernel's limit for arguments and
     * environment. */
    size_t added;
    struct hf_buf text; /* the LOCK_* entries; the others are borrowed */
};

/* `given` is borrowed and must outlive it. Errors: NOMEM. */
enum hf_err environment_make(struct environment *environment,
                             char *const *given,
                             const struct environment_words *words,
                             struct hf_error *error);
void environment_clear(struct environment *environment);

#endif
