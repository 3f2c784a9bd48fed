/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which hosts have a healthy path to the store, and since when? Holdfast
 * promises progress to a client that can reach one arbiter that can reach a
 * quorum, even if every other fault lasts for ever. This module knows the true
 * state of all links and processes, and says when that promise applies.
 *
 * A path that has just changed gets some seconds to settle, in which its
 * arbiter may still be looking for another member.
 */
#ifndef TESTS_SIM_FLEET_PATHS_H
#define TESTS_SIM_FLEET_PATHS_H

#include "tests/sim/fleet/fleet.h"

/* What an operator's work or a condition of the store lets the service do. */
enum licence {
    MAY_REFUSE,   /* new jobs: overload, a move */
    MAY_STOP_JOBS /* that, and stop running jobs: a seal, a full store */
};

/* Call this every 100 ms. */
void paths_sample(void);
/* Something has changed between two machines; with `b` NULL, between `a` and
 * all. */
void paths_changed(const struct machine *a, const struct machine *b);
/* Calls of these two come in pairs, which may overlap. */
void paths_grant(enum licence licence);
void paths_withdraw(enum licence licence);

/* Since when a request of the host reaches a quorum. NEVER: it does not. */
int64_t paths_reachable_since(const struct host *host);
/* Since when that is so, and the service has not had this licence. */
int64_t paths_promised_since(const struct host *host, enum licence licence);
/* Since when nothing at all has been wrong with links, servers and disks. */
int64_t paths_flawless_since(void);
/* Is some arbiter connected to all clusters, with nothing in the way of its
 * work? */
bool paths_has_working_server(void);
/* Is this one connected to all clusters? */
bool paths_is_connected(const struct server *server);

#endif
