/* SPDX-License-Identifier: Apache-2.0 */
/* The arbiter's own CA, for the hosts that enroll and renew by themselves. */
#ifndef ARBITER_DAEMON_OWN_CA_H
#define ARBITER_DAEMON_OWN_CA_H

#include "arbiter/platform/platform.h"

/* For the platform of a struct daemon. */
extern const struct arbiter_ca_ops daemon_ca_ops;

#endif
