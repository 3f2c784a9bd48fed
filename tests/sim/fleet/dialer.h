/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulated network between an arbiter and etcd: an implementation of
 * struct hf_dialer whose channels lead to a simulated cluster.
 */
#ifndef TESTS_SIM_FLEET_DIALER_H
#define TESTS_SIM_FLEET_DIALER_H

#include "store/etcd/grpc/dialer.h"
#include "tests/sim/fleet/cluster.h"

/*
 * Create a dialer for the current task (a simulated process, see task.h). The
 * task is woken whenever a packet arrives on a channel. The dialer's list of
 * endpoints begins with the member whose index is `first`, modulo the number of
 * members. Member 0 has no address until `lookup_time` has passed. The dialer's
 * `close` operation frees it.
 */
struct hf_dialer *dialer_new(struct machine *machine, struct cluster *cluster,
                             size_t first, int64_t lookup_time);

#endif
