/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the commands of lockaudit share: their options, their output buffer, and
 * their access to the history. main.c has the table of commands.
 */
#ifndef HF_LOCKAUDIT_H
#define HF_LOCKAUDIT_H

#include "api/request.h"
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
    struct hf_opt_pairs labels;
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
    bool is_from_policy;
    struct hf_audit_sinks policy; /* what the arbiter has last said */
    bool is_json;
    struct hf_buf out; /* main prints this, unless the command fails */
    int status;        /* the exit status, unless the command fails */
    struct hf_duration sink_retry_after; /* see hf_sink_options */
};

/*
 * Open the sink that the user has named. Errors: USAGE if no sink is named, and
 * those of hf_sink_open.
 */
enum hf_err lockaudit_open_sink(struct lockaudit *audit, bool read_only,
                                struct hf_sink **sink, struct hf_error *error);
/* Print audit->out now, and empty it. Errors: NOMEM, UNAVAILABLE. */
enum hf_err lockaudit_flush(struct lockaudit *audit, struct hf_error *error);

/*
 * The commands. Each puts its output into audit->out, and may set
 * audit->status. If a command returns an error, main prints the error instead
 * of the output.
 */

/* Show who held a key at a time, or during a period. */
enum hf_err lockaudit_who(struct lockaudit *audit, struct hf_error *error);
/* Add the new rows of a sink to an archive. */
enum hf_err lockaudit_archive(struct lockaudit *audit, struct hf_error *error);
/* Check that an archive has not been changed. */
enum hf_err lockaudit_verify(struct lockaudit *audit, struct hf_error *error);
/* Copy an archive into a sink. */
enum hf_err lockaudit_import(struct lockaudit *audit, struct hf_error *error);
/* Copy the store's changes into a sink as they happen. */
enum hf_err lockaudit_tail(struct lockaudit *audit, struct hf_error *error);
/* Check that no holds overlap and that tokens rise. */
enum hf_err lockaudit_check(struct lockaudit *audit, struct hf_error *error);
/* Print the rows of the history. */
enum hf_err lockaudit_export(struct lockaudit *audit, struct hf_error *error);

#endif
