/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the commands of lockaudit share: their options, their output buffer, and
 * their access to the history. main.c has the table of commands.
 */
#ifndef HF_LOCKAUDIT_H
#define HF_LOCKAUDIT_H

#include "audit/source.h"
#include "audit/spans.h"
#include "base/json.h"
#include "cli/opts.h"
#include "cli/table.h"

/* One invocation of lockaudit: its parsed options and its result. */
struct lockaudit {
    struct hf_opts opts;
    struct hf_sys sys;
    int64_t now_ms; /* on the wall clock, when the command began */
    const char *at;
    const char *since;
    const char *until;
    struct hf_opt_pairs marks;
    bool is_svg;
    const char *head;
    const char *cluster;
    const char *store; /* NULL means the default store */
    const char *sink;  /* --sink, or else HOLDFAST_AUDIT, or NULL */
    struct {
        bool is_once;
        const char *metrics;
        const char *name;
    } tail;
    bool is_json;
    struct hf_buf out; /* main prints this, unless the command fails */
    int status;        /* the exit status, unless the command fails */
};

/*
 * Open the sink (the copy of the audit trail) that the user has named. Errors:
 * USAGE if no sink is named, and those of hf_sink_open.
 */
enum hf_err lockaudit_open_sink(struct lockaudit *audit, bool read_only,
                                struct hf_sink **sink, struct hf_error *error);
/*
 * Open the store and the sink, read the history of `operand` into `source`, and
 * close both again. `operand` is a key, the path of a command, a prefix that
 * ends with a slash, or NULL for all keys. Errors: those of hf_source_read.
 */
enum hf_err lockaudit_read(struct lockaudit *audit, const char *operand,
                           struct hf_source *source, struct hf_error *error);
/* Print audit->out now, and empty it. Errors: NOMEM, UNAVAILABLE. */
enum hf_err lockaudit_flush(struct lockaudit *audit, struct hf_error *error);

/*
 * The commands. Each puts its output into audit->out, and may set
 * audit->status. If it returns an error, main prints that instead.
 */
enum hf_err lockaudit_who(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_archive(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_verify(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_import(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_tail(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_check(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_export(struct lockaudit *audit, struct hf_error *error);

#endif
