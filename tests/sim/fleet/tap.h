/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A tap lies between the lock service of an arbiter and its store. It does what
 * the store contract allows, but a real store seldom does: it delays single
 * requests and answers while others pass, and gives wrong hints about costs.
 * It also passes each answer to the checks of answer.h. Only the plans of
 * contention.h have taps.
 */
#ifndef TESTS_SIM_FLEET_TAP_H
#define TESTS_SIM_FLEET_TAP_H

#include "store/store.h"
#include "tests/sim/fleet/world.h"

/* The longest delay, unless the taps are suspended. */
#define TAP_DELAY_MAX (300 * MS)

/* Wrap the store of the current task's arbiter. The result owns `inner`. */
struct hf_store *tap_wrap(struct hf_store *inner, struct machine *machine);

/*
 * Wait until some operation is between two of its steps, or until the time
 * `until`, and then suspend the taps. Rare steps are chosen about as often as
 * common ones. While the taps are suspended, whatever they are delaying stays
 * delayed, and everything else passes at once.
 */
void taps_suspend_at_a_step(int64_t until);
/* Return whether the taps are suspended. They are so at the start. */
bool taps_are_suspended(void);
/* Deliver the delayed answers, but not the delayed requests. */
void taps_deliver_answers(void);
/* End the suspension, if there is one. */
void taps_resume(void);

#endif
