/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon: opens the stores and the sockets, runs the event loop around one
 * struct arbiter_node, and obeys signals. */
#ifndef ARBITER_DAEMON_SERVE_H
#define ARBITER_DAEMON_SERVE_H

#include "arbiter/config/config.h"

/* Serve until a signal ends it. Returns the exit status. */
int arbiter_serve(const struct arbiter_options *options);

#endif
