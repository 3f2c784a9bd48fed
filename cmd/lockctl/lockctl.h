/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What lockctl's commands share: the parsed options, the system interface, the
 * open store, and the text that goes to standard output if all goes well. Each
 * command has a file of its own and returns the exit status.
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

struct lockctl_options {
    const char *store;
    const char *cluster;
    const char *classes;
    const char *token;
    const char *session;
    const char *key;
    const char *digits;
    struct hf_opt_number pid;
    /* acquire passes these to lockrun, which checks them. */
    const char *wait;
    const char *class_name;
    const char *ttl;
    const char *note;
    const char *slots;
    bool is_one_per_host;
    bool is_shared;
    const char *name; /* of a host, or a pattern */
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
    bool is_once;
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
    int64_t since_ms; /* how long ago --since was at the start; or a day */
    bool is_quiet;    /* do not print the store's notices */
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

/* Table of options, commands and exit statuses (options.c). */
extern const struct hf_tool lockctl_tool;

/* ---- call.c ----------------------------------------------------------------
 */

/* Open the store. With read_only nothing is created or changed. If the store
 * had to be repaired, a note goes to standard error. */
enum hf_err lockctl_open(struct lockctl *ctl, bool read_only,
                         struct hf_error *error);
/* Close the store, if it is open. */
void lockctl_close(struct lockctl *ctl);
/* The request that the command is about; once only. lockctl_run clears it,
 * however the command ends. */
struct hf_request *lockctl_request(struct lockctl *ctl,
                                   enum hf_request_kind kind);
/* hf_call (client/call.h). Notes about repairs go to standard error. */
enum hf_err lockctl_call(struct lockctl *ctl, struct hf_request *request,
                         struct hf_error *error);
/* Address the request to the cluster of --cluster. lockctl_call does that
 * itself. */
void lockctl_address(const struct lockctl *ctl, struct hf_request *request);
/* Begin the output as a JSON object, with the member "store". */
void lockctl_begin_json(struct lockctl *ctl, struct hf_json *json);
/* Read the shard map of a cluster; "" is the first one (move.c). */
enum hf_err lockctl_map(struct lockctl *ctl, const char *cluster,
                        struct hf_map_info *info, struct hf_error *error);

/* ---- complete.c -----------------------------------------------------------
 */

/* Append the keys in use, or the classes, that start with `prefix`, one per
 * line, for completion. Keys in local/default/ are listed by name alone. Opens
 * and closes the store; errors are silent. */
void lockctl_offer(struct lockctl *ctl, enum hf_opt_offer offer,
                   const char *prefix, struct hf_buf *to);

/* ---- main.c ---------------------------------------------------------------
 */

/* Run one command line. argv[0] is skipped. `preset` has default options that
 * the command line may override, or is NULL. Returns the exit status. */
int lockctl_run(int argc, char **argv, const struct lockctl_options *preset);

/* Print "lockctl: MESSAGE" to standard error. Returns the exit status. */
int lockctl_fail(const struct hf_error *error);
/* The same for a new error. */
int lockctl_failf(enum hf_err code, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Print another such line, which is not an error. */
void lockctl_note(const char *format, ...)
    __attribute__((format(printf, 1, 2)));
/* Print `out` (the plan) and the question to standard error, and read a line
 * into `to`, without its newline; "" at the end of input. Returns `to`. */
const char *lockctl_ask(struct lockctl *ctl, const char *question, char *to,
                        int size);
/* Write `out` to standard output, and empty it. If that fails, print an error
 * and return false. */
bool lockctl_flush(struct lockctl *ctl);

/* ---- locks/freeze.c; the store must be open ------------------------------ */

/* If the key is frozen, append until when, by whom and why, as the start of a
 * sentence, and return true. The text is not escaped. Errors are silent. */
bool freeze_explain(struct lockctl *ctl, const char *key, struct hf_buf *to);
/* Errors: USAGE if a cluster lacks a freeze of another; those of lockctl_call.
 */
enum hf_err freeze_check_clusters(struct lockctl *ctl, struct hf_error *error);

/*
 * operand.c: operands that name keys. A name without a slash is in
 * local/default/. A path that starts with a slash, as in a crontab, means the
 * key that the command at this path gets from `lockrun` without --key. With an
 * arbiter that is the key of this user on this host; it is asked, which may
 * fail as lockctl_call does.
 */

/* KEY: one key. Errors: USAGE. */
enum hf_err operand_key(struct lockctl *ctl, const char *operand,
                        char key[HF_KEY_SIZE], struct hf_error *error);
/* PREFIX: the start of keys. What no key can start with is an error, because an
 * empty list would look as if nothing were held. Errors: USAGE. */
enum hf_err operand_prefix(struct lockctl *ctl, const char *operand,
                           char prefix[HF_KEY_SIZE], struct hf_error *error);
/* KEY|PREFIX: a prefix if it is empty or ends with a slash, otherwise a key.
 * Errors: USAGE. */
enum hf_err operand_keys(struct lockctl *ctl, const char *operand,
                         char key[HF_KEY_SIZE], bool *is_whole,
                         struct hf_error *error);

#endif
