/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of lockaudit, one file each. main.c has their table. */
#ifndef HF_LOCKAUDIT_H
#define HF_LOCKAUDIT_H

#include "audit/source.h"
#include "audit/spans.h"
#include "base/json.h"
#include "cli/opts.h"
#include "cli/table.h"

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
    const char *store; /* NULL: the default */
    const char *sink;  /* --sink, or else HOLDFAST_AUDIT, or NULL */
    struct {
        bool is_once;
        const char *metrics;
        const char *name;
    } tail;
    bool is_json;
    struct hf_buf out; /* main prints it, unless the command has failed */
    int status;        /* to exit with, unless the command has failed */
};

/* Errors: USAGE if no sink is named, and those of hf_sink_open. */
enum hf_err lockaudit_open_sink(struct lockaudit *audit, bool read_only,
                                struct hf_sink **sink, struct hf_error *error);
/* Open the store and the sink, and read about `operand`: a key, the path of a
 * command, a prefix with a final slash, or NULL. Errors: see hf_source_read. */
enum hf_err lockaudit_read(struct lockaudit *audit, const char *operand,
                           struct hf_source *source, struct hf_error *error);
/* Print `out` now, and empty it. Errors: NOMEM, UNAVAILABLE. */
enum hf_err lockaudit_flush(struct lockaudit *audit, struct hf_error *error);

enum hf_err lockaudit_who(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_timeline(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_archive(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_verify(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_import(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_tail(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_check(struct lockaudit *audit, struct hf_error *error);
enum hf_err lockaudit_export(struct lockaudit *audit, struct hf_error *error);

/* question.c: what `who` and `timeline` share: the spans of their operand, and
 * words. */

struct question {
    struct hf_source source;
    struct hf_spans spans;
};

/* Set spans.window before, and clear `spans` afterwards, also after an error.
 * Errors: those of lockaudit_read. */
enum hf_err question_run(struct lockaudit *audit, struct question *question,
                         struct hf_error *error);
/* Add key, from, until, holds, waits and gaps to the open object. */
void question_json(const struct question *question, struct hf_json *json);

/* These phrases are safe for a terminal. */
struct phrase words_escape(struct phrase raw);
#define words_of(...) words_escape(phrase_of(__VA_ARGS__))
/* "alice's backup (pid 7 on db1)" */
struct phrase words_of_holder(const struct hf_audit_span *span);
/* "released, exit 3" */
struct phrase words_of_end(const struct hf_audit_span *span);
/* "the history has a gap between ... and ..." */
struct phrase words_of_gap(const struct hf_audit_span *gap);

#endif
