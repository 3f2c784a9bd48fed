/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Random choices that have a name, so that the command line can pin them. A bug
 * that needs five unlikely choices at once takes thousands of seeds to find,
 * but only a few if those choices are pinned. A choice can be pinned only to a
 * value that ordinary seeds draw too.
 */
#ifndef TESTS_SIM_FLEET_CHOICE_H
#define TESTS_SIM_FLEET_CHOICE_H

#include "tests/sim/fleet/world.h"

enum choice {
#define CHOICE(NAME, ...) CHOICE_##NAME,
#include "tests/sim/fleet/choice.def"
#undef CHOICE
    CHOICES
};

/*
 * Return the pinned value of the choice, or else a random one of its values.
 * `random` advances in both cases.
 */
int64_t choose(struct hf_sim_random *random, enum choice choice);
/*
 * Pin a choice for all later simulations. `text` is NAME=VALUE, both spelled as
 * in choice.def. Returns false if there is no such choice or value.
 */
bool choice_pin(const char *text);

#endif
