/* SPDX-License-Identifier: Apache-2.0 */
/* A proxy that repeats requests: while fleet.replays is above 0, some requests
 * of hosts arrive once more, up to a minute later and at any arbiter. The proxy
 * drops the answer to the copy. */
#ifndef TESTS_SIM_FLEET_PROXY_H
#define TESTS_SIM_FLEET_PROXY_H

#include "base/buf.h"
#include "tests/sim/fleet/world.h"

/* A client on this machine sends this HTTP request. */
void proxy_see(struct machine *client, const struct hf_buf *request);

#endif
