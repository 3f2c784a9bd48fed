/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the operator does in a plan of contention.h. Each intervention happens
 * while some operations are suspended between two of their steps (tap.h).
 *
 * The arbiters have several ways to detect a loss of data, and an ordinary
 * restore triggers most of them. So some interventions leave just one trace.
 * The check "undetected" fails if an arbiter that can know of a loss reports
 * the store as open.
 */
#ifndef TESTS_SIM_FLEET_INTERVENTION_H
#define TESTS_SIM_FLEET_INTERVENTION_H

#include "tests/sim/fleet/world.h"

/* Keep intervening in the current task, for as long as `goes_on` is true. */
void interventions_run(struct hf_sim_random *random, bool (*goes_on)(void));

#endif
