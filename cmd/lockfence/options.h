/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command line of lockfence: one struct that all option tables in this
 * directory fill, and the list of commands (commands.def). lockfence and
 * lockfence-helper parse the same command line with the same tables.
 */
#ifndef LOCKFENCE_OPTIONS_H
#define LOCKFENCE_OPTIONS_H

#include <stdbool.h>

#include "cli/opts.h"

struct lockfence_options {
    /* The token, session id and key of the writer, from claim.def. */
    const char *token;
    const char *session;
    const char *key;
    bool strict;
    bool rekey;

    bool json;
    bool quiet;

    struct {
        bool append;
        bool force;
        struct hf_opt_number size;
    } file;

    struct {
        const char *mark;
    } filter;

    struct {
        struct hf_opt_duration margin;
    } held;

    struct {
        const char *read;
        const char *write;
        const char *verify;
    } pause;

    struct {
        const char *endpoint;
        const char *region;
        const char *profile;
        struct hf_opt_word style; /* an enum hf_s3_style */
        bool adopt;
        const char *guard;
        const char *type;
        struct hf_opt_pairs headers;
        struct hf_opt_word stamp; /* 0 for gzip, 1 for zstd */
        const char *stamp_line;
    } s3;

    struct {
        const char *dsn;
        const char *writer;
        bool published;
        bool dry_run;
        struct hf_opt_word isolation; /* an enum hf_pg_isolation */
        const char *file;
        const char *command;
        const char *copy;
        const char *copy_options;
        struct hf_opt_number tries;
        bool no_check;
        const char *below;
    } pg;

    /* The lock store (--store), for commands that query it. */
    const char *store;
};

enum lockfence_command {
#define LOCKFENCE_COMMAND(id, program, function, ...) LOCKFENCE_##id,
#include "cmd/lockfence/commands.def"
#undef LOCKFENCE_COMMAND
};

/* The commands and options of lockfence, for the parser in cli/opts.h. */
extern const struct hf_tool lockfence_tool;

#endif
