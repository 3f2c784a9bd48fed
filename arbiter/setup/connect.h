/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the set-up commands to the arbiter that runs on this machine. */
#ifndef ARBITER_SETUP_CONNECT_H
#define ARBITER_SETUP_CONNECT_H

#include "arbiter/config/config.h"
#include "base/sys.h"
#include "client/transport.h"

/* Open a transport to the arbiter's Unix socket, as given in the settings. The
 * caller closes *transport. Errors: UNAVAILABLE (the socket does not exist),
 * USAGE, NOMEM. */
enum hf_err arbiter_connect(const struct arbiter_options *options,
                            struct hf_sys *sys, struct hf_transport **transport,
                            struct hf_error *error);

#endif
