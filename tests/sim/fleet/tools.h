/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl jobs` and `lockaudit who` on a simulated machine. The code that
 * reads and judges the history is the real one. tools.c stands in for the
 * command line, the output, and the sockets. All functions are for the current
 * task.
 */
#ifndef TESTS_SIM_FLEET_TOOLS_H
#define TESTS_SIM_FLEET_TOOLS_H

#include <jansson.h>

#include "audit/who.h"
#include "tests/sim/fleet/fleet.h"

/* Where a tool runs, and whom it asks. */
struct tool_place {
    const struct host *host;
    const struct server *only; /* NULL: it knows all arbiters */
};

struct jobs_result {
    int status;
    json_t *output; /* of --json, or NULL; the caller releases it */
    bool says_incomplete;
};

/* `lockctl jobs --json KEY`, perhaps with --check. Only one task may use it. */
struct jobs_result tools_jobs(struct tool_place place, const char *key,
                              bool is_check);
/* `lockaudit who KEY` for spans->window. An error is "not known". The caller
 * clears the spans. */
enum hf_who_answer tools_who(struct tool_place place, const char *key,
                             struct hf_spans *spans);

#endif
