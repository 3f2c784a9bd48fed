/* SPDX-License-Identifier: Apache-2.0 */
/* A plain HTTP client that does only what the README shows: it takes a key,
 * renews its session, and releases the key. It works for one TTL from each
 * request that has got a yes, and tries the next arbiter after a failure. */
#ifndef TESTS_SIM_FLEET_CURL_H
#define TESTS_SIM_FLEET_CURL_H

#include "tests/sim/fleet/judge.h"

/* Run the line in the current task. True: nothing is left in the store. */
bool curl(struct run *run);

#endif
