/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command "arbiter enroll HOST", which creates the settings and the
 * credentials of a host, for an operator to copy there.
 */
#ifndef ARBITER_SETUP_ENROLL_H
#define ARBITER_SETUP_ENROLL_H

#include "arbiter/config/config.h"

/*
 * Write HOST.yaml and HOST.pem into the current directory, unless they exist,
 * and register the host with the running arbiter, which revokes the earlier
 * certificates of that name. A dry run only prints. Errors: USAGE, CONFIG (also
 * if HOST.pem exists but is not this host's certificate), DENIED (HOST.pem was
 * revoked or replaced), UNAVAILABLE, and those of hf_tls_ca_prepare.
 */
enum hf_err arbiter_enroll(const struct arbiter_options *options,
                           const char *host, struct hf_error *error);

#endif
