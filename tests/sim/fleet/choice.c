/* SPDX-License-Identifier: Apache-2.0 */
/* Random choices that the command line can pin; see choice.h. */
#include "tests/sim/fleet/choice.h"

#include <string.h>

#include "tests/sim/fleet/aim.h"
#include "tests/sim/fleet/cron_plan.h"
#include "tests/sim/fleet/plan.h"
#include "tests/sim/fleet/server.h"

static const struct {
    const char *prefix;    /* "NAME=" */
    const char *spellings; /* The values as text, separated by ", ". */
    const int64_t *values;
    int64_t count;
} choices[CHOICES] = {
#define CHOICE(NAME, ...)                                                      \
    {#NAME "=", #__VA_ARGS__, (const int64_t[]){__VA_ARGS__},                  \
     sizeof((int64_t[]){__VA_ARGS__}) / sizeof(int64_t)},
#include "tests/sim/fleet/choice.def"
#undef CHOICE
};

static const int64_t *pinned[CHOICES];

int64_t choose(struct hf_sim_random *random, enum choice choice)
{
    int64_t index = between(random, 0, choices[choice].count - 1);

    return pinned[choice] ? *pinned[choice] : choices[choice].values[index];
}

static const int64_t *value_spelled(enum choice choice, const char *text)
{
    const char *spelling = choices[choice].spellings;

    for (int64_t i = 0; i < choices[choice].count; i++) {
        size_t length = strcspn(spelling, ",");

        if (strlen(text) == length && memcmp(text, spelling, length) == 0)
            return &choices[choice].values[i];
        spelling += length + strspn(spelling + length, ", ");
    }
    return NULL;
}

bool choice_pin(const char *text)
{
    for (enum choice choice = 0; choice < CHOICES; choice++) {
        size_t length = strlen(choices[choice].prefix);

        if (strncmp(text, choices[choice].prefix, length) == 0) {
            pinned[choice] = value_spelled(choice, text + length);
            return pinned[choice] != NULL;
        }
    }
    return false;
}
