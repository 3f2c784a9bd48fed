/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The context that all commands of lockctl share: the parsed options, the
 * system interface, the open store and the output buffer. A command is a
 * function that takes this context and returns the exit status. It appends its
 * output to `out`, which is written to standard output when the command
 * returns.
 *
 * commands.def lists the commands. They reach the store through call.h, and
 * print messages through output.h.
 */
#ifndef LOCKCTL_CONTEXT_LOCKCTL_H
#define LOCKCTL_CONTEXT_LOCKCTL_H

#include <stdbool.h>

#include "api/key.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/sys.h"
#include "cli/opts.h"
#include "client/transport.h"
#include "cmd/lockctl/options/options.h"

struct lockctl {
    struct hf_sys sys;
    struct lockctl_options options;
    struct hf_opts opts; /* command and operands */
    struct hf_transport *transport;
    struct hf_request request; /* see lockctl_request */
    struct hf_buf out;
    /* The value of --since, in milliseconds before the start of the command;
     * one day by default. */
    int64_t since_ms;
    /* A command sets this if its lists are useful without the clusters that are
     * down. Otherwise such a list fails. */
    bool accepts_partial;
    /* The clusters that are down, and that the output therefore lacks. They
     * make the command fail at its end, unless it clears this because it has
     * found what it was looking for. */
    char missing[HF_MAP_LIST_SIZE];
    /* Runs one command line and returns its exit status. argv[0] is skipped.
     * `preset` has default options that the command line may override, or is
     * NULL. */
    int (*run_line)(int argc, char **argv,
                    const struct lockctl_options *preset);
    bool is_in_shell; /* `lockctl shell` runs this command. */
    bool is_quiet; /* Do not print notes about the store on standard error. */
};

/* The functions of all commands; commands.def says what each does. */
#define LOCKCTL_COMMAND(id, function, ...) int function(struct lockctl *ctl);
#include "cmd/lockctl/options/commands.def"
#undef LOCKCTL_COMMAND

#endif
