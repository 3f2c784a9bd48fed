/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The usage lines and exit statuses of the arbiter. Its options are in
 * options.def.
 */
#include "arbiter/options.h"

#include "arbiter/config/config.h"

#define OPT(member, kind, ...)                                                 \
    HF_OPT(struct arbiter_options, member, kind, __VA_ARGS__)

static const struct hf_opt rows[] = {
#include "arbiter/options.def"
    HF_OPT_END,
};

static const char *const usages[] = {
    "[OPTION]...",
    "--check [OPTION]...",
    "enroll HOST [OPTION]...",
    "bootstrap NAME HOST HOST HOST [HOST HOST] [--dry-run]",
    "join FILE [--dry-run]",
    "add HOST [--dry-run]",
    "remove HOST [--dry-run]",
    "export FOLDER [--dry-run]",
    NULL};

static const enum hf_err errors[] = {HF_ERR_USAGE, HF_ERR_UNAVAILABLE,
                                     HF_ERR_DENIED, HF_ERR_CONFIG, HF_ERR_OK};

static const struct hf_exit exits[] = {
    {75, "another arbiter uses the same database"}, {0, NULL}};

const struct hf_tool arbiter_tool = {
    .name = "arbiter",
    .version = PACKAGE_VERSION,
    .summary = "Serve locks to many machines, or set up servers and hosts.",
    .intro = "Without a command, the arbiter runs as the lock server. enroll "
             "makes the credentials of a client host. bootstrap prepares a "
             "cluster of three or five servers, "
             "and join sets up one of those servers. add prints the join file "
             "for one more server, and remove takes a server out. export saves "
             "the policy.",
    .manual = "arbiter(8)",
    .usages = usages,
    .options = rows,
    .errors = errors,
    .exits = exits,
};
