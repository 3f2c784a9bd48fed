/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Composes the "why" sentence of `lockctl show`, which says why a key is stuck,
 * or that it is not. This module only formats the facts that the caller passes
 * in.
 */
#ifndef LOCKCTL_LOCKS_WHY_H
#define LOCKCTL_LOCKS_WHY_H

#include <stdbool.h>

#include "api/request.h"
#include "base/buf.h"

struct why {
    /* The records of one key, as HF_REQUEST_SHOW returns them. */
    const struct hf_hold_info *infos;
    size_t info_count;
    uint64_t waiting; /* all waiters, even if `infos` is incomplete */
    struct hf_wall wall;
    bool has_arbiter; /* Then only a lease ever shows that a job is alive. */
    bool is_sealed;
    /* The pid of the exclusive holder's lockrun if that process is stopped,
     * otherwise 0. */
    uint32_t stopped_pid;
    /* The pid of that lockrun if it is gone, so that nobody renews the lease;
     * otherwise 0. */
    uint32_t gone_pid;
    /* If nobody holds or waits for this key: the number of held keys that the
     * user may have meant instead, and one of those keys. */
    size_t alike_count;
    const char *alike_key;
};

/* Appends the sentence, without a newline. Errors: those of appending to
 * `to`. */
enum hf_err why_print(const struct why *why, struct hf_buf *to);

#endif
