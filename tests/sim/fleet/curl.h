/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated shell script that uses the HTTP API with curl: it acquires a key,
 * renews its session, and releases the key. After a grant or a renewal, the
 * script relies on the lock for 99 % of the TTL, counted from when it sent the
 * request. If a request gets no answer or a 5xx status, the next request goes
 * to the next arbiter.
 */
#ifndef TESTS_SIM_FLEET_CURL_H
#define TESTS_SIM_FLEET_CURL_H

#include "tests/sim/fleet/checker.h"

/*
 * Acquire the key of `run`, run its job and release the key, all in the current
 * task (task.h). Returns true if the client has left nothing behind in the
 * store.
 */
bool curl(struct run *run);

#endif
