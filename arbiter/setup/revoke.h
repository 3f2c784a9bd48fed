/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command "arbiter revoke HOST", which makes the arbiters refuse all
 * certificates that a host has been issued so far.
 */
#ifndef ARBITER_SETUP_REVOKE_H
#define ARBITER_SETUP_REVOKE_H

#include "arbiter/config/config.h"

/*
 * Ask the running arbiter, over its Unix socket, to revoke the certificates of
 * `host`, which may also be "cert:NAME" or "spiffe://ID". Prints what was done
 * (or would be, in a dry run), and how many locks that identity holds. Errors:
 * USAGE, CONFIG, DENIED, UNAVAILABLE, NOMEM.
 */
enum hf_err arbiter_revoke(const struct arbiter_options *options,
                           const char *host, struct hf_error *error);

#endif
