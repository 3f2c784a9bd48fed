/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A crowd is the top of a minute: many new clients connect at once to arbiters
 * whose handshakes are slow, and then others keep arriving at a rate that the
 * arbiters can easily take. Each sends the first request of a job with the real
 * transport. If the clients hedge too eagerly, their handshakes keep the queues
 * growing after the burst. There are two checks:
 *
 * collapse: a client gets no answer.
 *
 * connections: the clients have opened more than two connections each, on
 * average. With a single arbiter the limit is three, because the delay before a
 * hedge grows only with the number of silent addresses.
 */
#ifndef TESTS_SIM_FLEET_CROWD_H
#define TESTS_SIM_FLEET_CROWD_H

#include "tests/sim/fleet/plan.h"

/*
 * The fault CROWD. It returns when all its clients have ended. The checks allow
 * for no other fault, so this must be the only fault of its plan.
 */
void crowd_connect(struct fault *fault);

#endif
