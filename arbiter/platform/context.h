/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state that all modules of a running arbiter share: its interface to the
 * operating system (platform.h), its settings, and the time at which the
 * current step of the event loop runs. Only arbiter/node changes a context; the
 * other modules read it.
 */
#ifndef ARBITER_PLATFORM_CONTEXT_H
#define ARBITER_PLATFORM_CONTEXT_H

#include "arbiter/platform/platform.h"
#include "base/siphash.h"

struct arbiter_options;

struct arbiter_context {
    struct arbiter_platform *platform;
    const struct arbiter_options *options;
    bool is_on_etcd;  /* false: it uses its own SQLite database */
    bool is_draining; /* the arbiter is shutting down */
    /* A random key for hashing values that clients choose. It is secret so that
     * no client can construct a hash collision. */
    uint8_t hash_key[HF_SIPHASH_KEY_SIZE];
    struct hf_time now;
    struct hf_wall wall;
};

/* Write one line to the log. Never log a session id or a grant id. Another
 * process that authenticates as the same client might be able to use such an id
 * to act on the client's locks. */
void context_log(const struct arbiter_context *context,
                 enum arbiter_priority priority, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Fill `to` with `size` random bytes. Error: UNAVAILABLE. */
enum hf_err context_random(const struct arbiter_context *context, void *to,
                           size_t size, struct hf_error *error);

#endif
