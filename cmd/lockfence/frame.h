/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What lockfence and its helper share: parsing the command line, reporting
 * errors, exiting, and reading the writer's claim from options and environment.
 */
#ifndef LOCKFENCE_FRAME_H
#define LOCKFENCE_FRAME_H

#include <stdbool.h>

#include "base/buf.h"
#include "cli/opts.h"
#include "fence/rule.h"

/*
 * options.c: the command line of lockfence: one struct that all option tables
 * in this directory fill, and one list of commands (commands.def). lockfence
 * and its helper parse the same command line with the same tables.
 */

struct lockfence_options {
    /* claim.def: the writer */
    const char *token;
    const char *grant;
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
        struct hf_opt_span margin;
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
        struct hf_opt_word style; /* as enum hf_s3_style */
        bool adopt;
        const char *guard;
        const char *type;
        struct hf_opt_pairs headers;
        struct hf_opt_word stamp; /* gzip, zstd */
        const char *stamp_line;
    } s3;

    struct {
        const char *dsn;
        const char *writer;
        bool published;
        struct hf_opt_word isolation; /* as enum hf_pg_isolation */
        const char *file;
        const char *command;
        const char *copy;
        const char *copy_options;
        struct hf_opt_number tries;
        bool no_check;
        const char *below;
    } pg;

    /* --store: the lock store, for commands that query it */
    const char *store;
};

enum lockfence_command {
#define LOCKFENCE_COMMAND(id, program, function, ...) LOCKFENCE_##id,
#include "cmd/lockfence/commands.def"
#undef LOCKFENCE_COMMAND
};

/* The tool description for hf_opts_*. */
extern const struct hf_tool lockfence_tool;

/* One run of a command: its options and operands, and where it reports an
 * error. */
struct lockfence_run {
    struct hf_sys *sys;
    char **argv; /* as given to main */
    const struct lockfence_options *options;
    char **operands; /* NULL-terminated */
    int operand_count;
    struct hf_error *error;
    struct hf_buf *out; /* for frame_print */
    /* A command that answers with its exit status (held: 0, 1, 2) stores it
     * here and returns OK. */
    int *answer;
};

/* Parse the command line, run the command, and print its error. Returns the
 * exit status. */
int frame_main(int argc, char **argv,
               enum hf_err (*run_command)(enum lockfence_command command,
                                          const struct lockfence_run *run));

/* The lock store to query: that of --store, or of the job that this process
 * belongs to. NULL: neither is known. */
const char *frame_store(const struct lockfence_options *options);

/* The claim of this process, from its options and LOCK_*. Errors: as for
 * hf_fence_claim_make. */
enum hf_err frame_claim(const struct lockfence_options *options,
                        struct hf_fence_claim *claim, struct hf_error *error);

/* The same for a reader, which needs no token: then claim->token is 0. */
enum hf_err frame_reader(const struct lockfence_options *options,
                         struct hf_fence_claim *claim, struct hf_error *error);

/* The value of --key or LOCK_KEY; "" if neither is set. Errors: USAGE. */
enum hf_err frame_key(const struct lockfence_run *run, char key[HF_KEY_SIZE]);

/* Write run->out to standard output, and empty it. Errors: UNAVAILABLE, and
 * those of the buffer. */
enum hf_err frame_print(const struct lockfence_run *run);

/* Print "lockfence: TEXT" and a newline on standard error, with control
 * characters escaped. */
void frame_say(const char *text);

/* command_NAME for every command. Each is linked into the program that
 * commands.def names. They print their output themselves, and return an error
 * if the write is refused. */
#define LOCKFENCE_COMMAND(id, program, function, ...)                          \
    enum hf_err command_##function(const struct lockfence_run *run);
#include "cmd/lockfence/commands.def"
#undef LOCKFENCE_COMMAND

#endif
