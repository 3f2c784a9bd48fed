/* SPDX-License-Identifier: Apache-2.0 */
/* A proxy that repeats requests: while fleet.replays is above 0, some requests
 * of hosts arrive once more, up to a minute later and at any arbiter. The proxy
 * drops the answer to the copy. */
#ifndef TESTS_SIM_FLEET_PROXY_H
#define TESTS_SIM_FLEET_PROXY_H

#include "tests/sim/fleet/judge.h"

/* The current task sends this request. */
void proxy_see(const struct hf_buf *request);
/* This run has released its key, and told the result of its job. */
void proxy_note_finished(const struct run *run);

#endif
