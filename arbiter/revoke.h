/* SPDX-License-Identifier: Apache-2.0 */
/* arbiter revoke HOST: asks the running arbiter, on its Unix socket. */
#ifndef ARBITER_REVOKE_H
#define ARBITER_REVOKE_H

#include "arbiter/config.h"

/* `host` may also be "cert:NAME" or "spiffe://ID". Prints what was done, or
 * would be, and what that identity holds.
 * Errors: USAGE, CONFIG, DENIED, UNAVAILABLE, NOMEM. */
enum hf_err arbiter_revoke(const struct arbiter_options *options,
                           const char *host, struct hf_error *error);

#endif
