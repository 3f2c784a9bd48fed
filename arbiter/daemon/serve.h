/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The arbiter daemon. It opens the stores and the sockets, runs the event loop
 * around one struct arbiter_node, and handles signals.
 */
#ifndef ARBITER_DAEMON_SERVE_H
#define ARBITER_DAEMON_SERVE_H

#include "arbiter/config/config.h"

/* Serve clients until SIGTERM or SIGINT arrives. Returns the exit status. */
int arbiter_serve(const struct arbiter_options *options);

#endif
