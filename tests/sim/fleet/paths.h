/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks which hosts have a healthy path to the store, and since when. A path
 * is healthy if the host can reach an arbiter that can reach a quorum of etcd.
 * Holdfast promises progress to such a host, even if faults elsewhere in the
 * fleet last forever. This module knows the true state of all links and
 * processes, and tells the checker when that promise applies.
 *
 * After a change, a path counts as healthy only when some seconds have passed,
 * because its arbiter may need that time to switch to another member of etcd.
 */
#ifndef TESTS_SIM_FLEET_PATHS_H
#define TESTS_SIM_FLEET_PATHS_H

#include "tests/sim/fleet/fleet.h"

/*
 * An allowance is an exception to the promise of progress, made during an
 * operator's action or an abnormal state of the store. The exception applies
 * even to hosts with a healthy path.
 */
enum allowance {
    /* The service may refuse new jobs, for example under overload. */
    MAY_REFUSE,
    /*
     * The service may also stop jobs that are running, for example when the
     * store is full.
     */
    MAY_STOP_JOBS
};

/* Record the current state of all links and servers. Call this every 100 ms. */
void paths_sample(void);
/*
 * Report that the link between the machines `a` and `b` has changed. If `b` is
 * NULL, the machine `a` itself or all its links have changed.
 */
void paths_changed(const struct machine *a, const struct machine *b);
/*
 * Begin and end a period with this allowance. The calls must come in pairs, and
 * the periods may overlap.
 */
void paths_begin_allowance(enum allowance allowance);
void paths_end_allowance(enum allowance allowance);

/*
 * Return the time since which `host` has had a healthy path, or NEVER if it has
 * none now.
 */
int64_t paths_reachable_since(const struct host *host);
/*
 * Return the time since which `host` has had a healthy path while `allowance`
 * was not in effect. If the host has no healthy path now, or the allowance
 * still applies, the result is a future time or NEVER.
 */
int64_t paths_promised_since(const struct host *host, enum allowance allowance);
/*
 * Return the time since which all links, servers and disks have been free of
 * faults. During a fault and shortly after it, the result is a future time or
 * NEVER.
 */
int64_t paths_fault_free_since(void);
/*
 * Return true if paths_is_connected was true for some server at the last
 * paths_sample, and the allowance MAY_STOP_JOBS is not in effect.
 */
bool paths_has_working_server(void);
/*
 * Return whether the arbiter on `server` is running, has a fast disk, and can
 * reach a quorum of every cluster.
 */
bool paths_is_connected(const struct server *server);

#endif
