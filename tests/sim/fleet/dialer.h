/* SPDX-License-Identifier: Apache-2.0 */
/* The network below an arbiter's etcd store: a struct hf_dialer that leads to a
 * simulated cluster. */
#ifndef TESTS_SIM_FLEET_DIALER_H
#define TESTS_SIM_FLEET_DIALER_H

#include "store/etcd/grpc/dialer.h"
#include "tests/sim/fleet/cluster.h"

/* For the current task, which is woken whenever a channel has something. Its
 * list of members begins with number `first`, modulo their count. */
struct hf_dialer *dialer_new(struct machine *machine, struct cluster *cluster,
                             size_t first);

#endif
