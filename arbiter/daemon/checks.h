/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of the service that need files, certificates or sockets. The
 * others are in arbiter/node/checks.c. */
#ifndef ARBITER_DAEMON_CHECKS_H
#define ARBITER_DAEMON_CHECKS_H

#include "arbiter/platform/platform.h"

/* The daemon's implementation of run_checks in struct arbiter_platform_ops. */
void daemon_run_checks(struct arbiter_platform *platform,
                       struct hf_health *health);

#endif
