/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The context that all commands of lockctl share: the parsed options, the
 * system interface, the open store and the output buffer. A command is a
 * function that takes this context and returns the exit status. It appends its
 * output to `out`, which is written to standard output when the command
 * returns.
 *
 * main.c implements running a command and printing; call.c implements the
 * access to the store.
 */
#ifndef LOCKCTL_LOCKCTL_H
#define LOCKCTL_LOCKCTL_H

#include <stdbool.h>

#include "api/key.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/sys.h"
#include "cli/opts.h"
#include "client/transport.h"

/* The values of the options of all commands. The help texts in options.c
 * explain them. */
struct lockctl_options {
    const char *store;
    const char *cluster;
    const char *classes;
    const char *token;
    const char *session;
    const char *key;
    const char *digits;
    struct hf_opt_number pid;
    /* `lockctl acquire` passes the following options to lockrun unparsed, and
     * lockrun checks them. */
    const char *wait;
    const char *class_name;
    const char *ttl;
    const char *note;
    const char *slots;
    bool is_one_per_host;
    bool is_shared;
    const char *name; /* a host name, or a pattern of host names */
    const char *group;
    const char *until;
    const char *snapshot;
    const char *report;
    struct hf_opt_span max_time;
    struct hf_opt_span max_age;
    const char *why;
    bool is_json;
    bool is_html;
    bool is_dry_run;
    bool is_yes;
    bool is_now;
    bool is_unwitnessed;
    bool is_batch;
    bool is_live;
    bool lists_waiters;
    bool is_all;
    bool is_rebuilt;
    struct hf_opt_number above;
    bool is_failed;
    bool is_check;
    bool counts_waiters;
    struct hf_opt_number count;
    struct hf_opt_number keys;
    struct hf_opt_span every;
    const char *since;
    struct hf_opt_word sort;
};

struct lockctl {
    struct hf_sys sys;
    struct lockctl_options options;
    struct hf_opts opts; /* command and operands */
    struct hf_transport *transport;
    struct hf_request request; /* see lockctl_request */
    struct hf_buf out;
    /* How long before the command's start the time of --since lies; one day by
     * default. */
    int64_t since_ms;
    bool is_quiet; /* Do not print notes about the store on standard error. */
};

enum lockctl_id {
#define LOCKCTL_COMMAND(id, function, ...) LOCKCTL_##id,
#include "cmd/lockctl/commands.def"
#undef LOCKCTL_COMMAND
};

/* The functions of all commands. */
#define LOCKCTL_COMMAND(id, function, ...) int function(struct lockctl *ctl);
#include "cmd/lockctl/commands.def"
#undef LOCKCTL_COMMAND

/* The tables of options, commands and exit statuses, defined in options.c. */
extern const struct hf_tool lockctl_tool;

/* ---- access to the store (call.c) ---------------------------------------- */

/*
 * Opens the store as ctl->transport. With `read_only`, a local store is neither
 * created nor changed. If the store had to be repaired, a note is printed on
 * standard error. Errors: those of hf_open; USAGE if --cluster was given and
 * the store is not an arbiter.
 */
enum hf_err lockctl_open(struct lockctl *ctl, bool read_only,
                         struct hf_error *error);
/* Closes the store, if it is open. */
void lockctl_close(struct lockctl *ctl);
/*
 * Returns ctl->request, set to `kind`, for use as the command's main request.
 * Call this at most once per command. lockctl_run frees the answer, however the
 * command ends.
 */
struct hf_request *lockctl_request(struct lockctl *ctl,
                                   enum hf_request_kind kind);
/*
 * Sends a request to the open store and waits for the answer, like hf_call
 * (client/call.h), whose errors it returns. It also applies --cluster, and
 * prints notes about repairs on standard error.
 */
enum hf_err lockctl_call(struct lockctl *ctl, struct hf_request *request,
                         struct hf_error *error);
/* Directs the request to the cluster that --cluster names, if any. This is
 * needed only for requests that do not go through lockctl_call. */
void lockctl_address(const struct lockctl *ctl, struct hf_request *request);
/* Begins the output as a JSON object, with the member "store". The store must
 * be open. */
void lockctl_begin_json(struct lockctl *ctl, struct hf_json *json);

/* ---- running a command, and printing (main.c) ---------------------------- */

/*
 * Runs one command line and returns its exit status. argv[0] is skipped.
 * `preset` has default options that the command line may override, or is NULL.
 */
int lockctl_run(int argc, char **argv, const struct lockctl_options *preset);

/* Prints "lockctl: MESSAGE" on standard error, and returns the exit status for
 * the error. */
int lockctl_fail(const struct hf_error *error);
/* Like lockctl_fail, but formats a new error with the given code. */
int lockctl_failf(enum hf_err code, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Prints "lockctl: MESSAGE" on standard error, for something that is not an
 * error. The text is not escaped. */
void lockctl_note(const char *format, ...)
    __attribute__((format(printf, 1, 2)));
/*
 * Asks the user a question. Moves the pending output, typically the plan of a
 * dangerous command, to standard error, and prints `question` after it. Then
 * reads a line into `to`, without its newline; the line is "" at the end of
 * input. Returns `to`.
 */
const char *lockctl_ask(struct lockctl *ctl, const char *question, char *to,
                        int size);
/* Writes `out` to standard output and empties it. If that fails, prints an
 * error and returns false. */
bool lockctl_flush(struct lockctl *ctl);

#endif
