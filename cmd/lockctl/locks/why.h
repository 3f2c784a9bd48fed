/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The "why" sentence of `lockctl show`: why a key is stuck, or that it is not.
 * Pure: it uses only what the service answered.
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
    bool is_sealed;
    /* PID of the exclusive holder's lockrun if it is stopped, or 0. */
    uint32_t stopped_pid;
    /* The same if it is gone, so that nobody renews the lease. */
    uint32_t gone_pid;
    /* If this key has no records: the number of held keys that end with the
     * same name, and one of them. */
    size_t alike_count;
    const char *alike_key;
};

/* Append the sentence, without a newline. Errors: those of the buffer. */
enum hf_err why_print(const struct why *why, struct hf_buf *to);

#endif
