/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs `lockctl jobs` and `lockaudit who` on a simulated machine. The code that
 * reads and evaluates the history is the product's own; tools.c replaces only
 * the command line, the output and the sockets. The functions block the current
 * task until the tool has finished.
 */
#ifndef TESTS_SIM_FLEET_TOOLS_H
#define TESTS_SIM_FLEET_TOOLS_H

#include <jansson.h>

#include "audit/who.h"
#include "cmd/lockctl/context/lockctl.h"
#include "tests/sim/fleet/fleet.h"

/* The host on which a tool runs, and the arbiters that it asks. */
struct tool_place {
    const struct host *host;
    /* The only arbiter that the tool knows, or NULL if it knows all of them. */
    const struct server *only;
};

/* A process of lockctl. It must not move. */
struct tool {
    struct lockctl ctl; /* Must be the first member. */
    struct tool_place place;
};

/* Connect the tool for the current task. On a server it uses the socket. */
void tool_open(struct tool *tool, struct tool_place place);
void tool_close(struct tool *tool);

struct jobs_result {
    int status;
    json_t *output; /* The output of --json, or NULL. The caller releases it. */
    bool says_incomplete;
};

/*
 * Run `lockctl jobs --json KEY`, with --check if `is_check` is set. Only one
 * task may use this function, because it keeps its state in static variables.
 */
struct jobs_result tools_jobs(struct tool_place place, const char *key,
                              bool is_check);
/*
 * Run `lockaudit who KEY` for the interval spans->window, and add the holders
 * to `spans`, which the caller clears. If the tool fails, the answer is "not
 * known".
 */
enum hf_who_answer tools_who(struct tool_place place, const char *key,
                             struct hf_spans *spans);
/*
 * Ask the trail for the last runs of `key`, as `lockctl show` and the page do.
 * If that fails, the answer has no runs. The caller clears `request`.
 */
void tools_last_runs(struct tool_place place, const char *key,
                     struct hf_request *request);

#endif
