/* SPDX-License-Identifier: Apache-2.0 */
/* Reports a failed check to the parent process; see verdict.h. */
#include "tests/sim/fleet/verdict.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "tests/sim/fleet/world.h"

struct verdict *verdict;

void verdict_fail(const char *check, const char *format, ...)
{
    va_list arguments;

    snprintf(verdict->check, sizeof(verdict->check), "%s", check);
    va_start(arguments, format);
    vsnprintf(verdict->text, sizeof(verdict->text), format, arguments);
    va_end(arguments);
    verdict->simulated = world.now;
    world_log(DETAIL_STORY, "FAILED", "%s: %s", check, verdict->text);
    (void)fflush(stdout);
    _exit(1);
}
