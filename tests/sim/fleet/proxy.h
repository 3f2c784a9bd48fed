/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated proxy that duplicates requests. While fleet.replays is above 0,
 * some requests of the hosts arrive a second time, up to a minute later and at
 * any arbiter. The proxy discards the answer to the duplicate.
 */
#ifndef TESTS_SIM_FLEET_PROXY_H
#define TESTS_SIM_FLEET_PROXY_H

#include "tests/sim/fleet/checker.h"

/*
 * Show the proxy a request that the current task sends. The proxy may copy it.
 */
void proxy_observe(const struct hf_buf *request);
/* Report that `run` has released its key and reported the result of its job. */
void proxy_note_finished(const struct run *run);

#endif
