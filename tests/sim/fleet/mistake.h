/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Mistakes that people make with one server, and the replacement of servers.
 * Each function implements one kind of fault in fault.def, and runs in the task
 * of that fault. These faults take turns, because Holdfast promises to tolerate
 * only one misconfigured server at a time.
 */
#ifndef TESTS_SIM_FLEET_MISTAKE_H
#define TESTS_SIM_FLEET_MISTAKE_H

#include "tests/sim/fleet/plan.h"

/* Run an arbiter with a wrong setting, with or without its state files. */
void mistake_odd_arbiter(struct fault *fault);
/*
 * Run a member of etcd as a cluster of its own, which is empty or was restored
 * from a snapshot. Does nothing if the clusters have only one member.
 */
void mistake_odd_member(struct fault *fault);
/*
 * Remove an arbiter and a member of etcd. Later add an arbiter with a new name
 * and an empty disk, and a member with a new id, at the same addresses.
 */
void mistake_replace_server(struct fault *fault);

#endif
