/* SPDX-License-Identifier: Apache-2.0 */
/* What all modules of a running arbiter share: its platform, its settings, and
 * the time of the current step. Only arbiter/node changes a context. */
#ifndef ARBITER_PLATFORM_CONTEXT_H
#define ARBITER_PLATFORM_CONTEXT_H

#include "arbiter/platform/platform.h"
#include "base/siphash.h"

struct arbiter_options;

struct arbiter_context {
    struct arbiter_platform *platform;
    const struct arbiter_options *options;
    bool is_on_etcd;  /* otherwise the arbiter has a database of its own */
    bool is_draining; /* it is about to stop */
    /* A secret for hashing what clients choose, so that no client can find a
     * collision. */
    uint8_t hash_key[HF_SIPHASH_KEY_SIZE];
    struct hf_time now;
    struct hf_wall wall;
};

/* Write one line of the log. Never log the id of a session or a grant: whoever
 * knows an id could use it. */
void context_log(const struct arbiter_context *context,
                 enum arbiter_priority priority, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Fill `to` with random bytes. Error: UNAVAILABLE. */
enum hf_err context_random(const struct arbiter_context *context, void *to,
                           size_t size, struct hf_error *error);

#endif
