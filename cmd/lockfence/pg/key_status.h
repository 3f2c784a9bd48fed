/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queries the lock store about one key: with which token it is held, and which
 * tokens were issued. Read-only.
 *
 * The answer cannot protect a write, because it may be outdated as soon as it
 * arrives.
 */
#ifndef LOCKFENCE_PG_KEY_STATUS_H
#define LOCKFENCE_PG_KEY_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "api/request.h"
#include "base/err.h"
#include "base/sys.h"

struct key_status {
    bool is_held;
    /* The holder's token. With several shared holders, the highest token. */
    uint64_t token;
    uint64_t issued; /* no token above this one was ever issued */
};

/*
 * Open the lock store, query it about `key`, and close it again. `store` is the
 * value of --store or LOCK_STORE, or NULL for HOLDFAST_STORE or the user's own
 * store. Errors: UNAVAILABLE, SEALED, DENIED and others, as reported by the
 * store.
 */
enum hf_err key_status_read(struct hf_sys *sys, const char *store,
                            const char *key, struct key_status *answer,
                            struct hf_error *error);

#endif
