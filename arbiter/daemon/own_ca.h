/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the arbiter use its built-in CA while it serves requests, so that hosts
 * can enroll and renew their certificates over the network.
 */
#ifndef ARBITER_DAEMON_OWN_CA_H
#define ARBITER_DAEMON_OWN_CA_H

#include "arbiter/platform/platform.h"

/* The table of functions for platform.ca. The platform must be that of a struct
 * daemon. */
extern const struct arbiter_ca_ops daemon_ca_ops;

#endif
