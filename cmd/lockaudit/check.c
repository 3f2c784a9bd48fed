/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockaudit check [FILE]: checks a lock history against the rules of safety,
 * and prints the first violation. For example, an exclusive hold must not
 * overlap another hold of its key, and fencing tokens must rise.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "audit/check.h"
#include "base/json.h"
#include "cli/time_range.h"
#include "cmd/lockaudit/lockaudit.h"
#include "cmd/lockaudit/question.h"

/* The limit for a line: four times the largest record of a store. */
enum { LINE_BYTES_MAX = 16384 };

struct walk {
    struct hf_source source;
    /*
     * The times of the first and last change. Both stay 0 if the changes come
     * from a file.
     */
    int64_t first_ms;
    int64_t last_ms;
    struct hf_audit_check check;
    uint64_t line;
    struct hf_audit_change change;
    struct hf_audit_finding finding;
};

static enum hf_err walk_file(struct walk *walk, FILE *file,
                             struct hf_error *error)
{
    char line[LINE_BYTES_MAX];

    while (!walk->finding.rule && fgets(line, sizeof(line), file)) {
        walk->line++;
        if (!strchr(line, '\n') && !feof(file))
            return hf_error_set(error, HF_ERR_USAGE,
                                "line %" PRIu64 ": too long, or not text",
                                walk->line);
        if (hf_audit_change_read(line, strlen(line), &walk->change, error))
            return hf_error_wrap(error, "line %" PRIu64, walk->line);
        if (hf_audit_check_step(&walk->check, &walk->change, &walk->finding))
            return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    }
    if (ferror(file))
        return hf_error_set_errno(error, HF_ERR_USAGE, errno, "cannot read it");
    if (!walk->line)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "it is empty; lockctl watch --json records a history");
    return HF_ERR_OK;
}

static enum hf_err take_row(struct hf_source *source,
                            const struct hf_audit_row *row,
                            struct hf_error *error)
{
    struct walk *walk = (struct walk *)source;

    if (walk->finding.rule)
        return HF_ERR_OK;
    walk->line++;
    if (row->key[0])
        walk->last_ms = row->time_ms;
    if (!walk->first_ms)
        walk->first_ms = walk->last_ms;
    if (hf_audit_change_of(row, &walk->change, error))
        return hf_error_wrap(error, "revision %" PRIu64, row->at.revision);
    if (hf_audit_check_step(&walk->check, &walk->change, &walk->finding))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    return HF_ERR_OK;
}

static enum hf_err walk_all(struct lockaudit *audit, struct walk *walk,
                            struct hf_error *error)
{
    const char *path = audit->opts.operands[0];

    if (!audit->opts.operand_count) {
        if (question_read(audit, NULL, &walk->source, error))
            return error->code;
        if (!walk->first_ms)
            return hf_error_set(
                error, HF_ERR_USAGE,
                "the history is empty; --store or --sink names another one");
        return HF_ERR_OK;
    }
    if (strcmp(path, "-") == 0)
        path = "standard input";
    else if (!freopen(path, "r", stdin))
        return hf_error_set_errno(error, HF_ERR_USAGE, errno,
                                  "cannot open %.400s", path);
    if (walk_file(walk, stdin, error))
        return hf_error_wrap(error, "%.400s", path);
    return HF_ERR_OK;
}

static void add_json(const struct walk *walk, struct hf_buf *out)
{
    struct hf_json json;

    hf_json_begin_line(&json, out);
    hf_json_u64(&json, "changes", walk->check.changes);
    hf_json_u64(&json, "holds", walk->check.holds);
    hf_json_u64(&json, "keys", walk->check.keys);
    hf_json_u64(&json, "gaps", walk->check.gaps);
    if (walk->finding.rule) {
        hf_json_object(&json, "violation");
        hf_json_u64(&json, "line", walk->line);
        hf_json_text(&json, "rule", walk->finding.rule);
        hf_json_text(&json, "key", walk->change.key);
        hf_json_text(&json, "text", walk->finding.text);
        hf_json_object_end(&json);
    } else {
        hf_json_null(&json, "violation");
    }
    (void)hf_json_end_line(&json);
}

static void add_text(const struct walk *walk, struct hf_buf *out)
{
    const struct hf_audit_check *check = &walk->check;

    if (walk->finding.rule) {
        if (walk->first_ms)
            (void)hf_buf_add_str(out, hf_local_time_print(walk->last_ms).text);
        else
            (void)hf_buf_printf(out, "line %" PRIu64, walk->line);
        (void)hf_buf_printf(out, ": %s: %s: %s\n", walk->finding.rule,
                            walk->change.key, walk->finding.text);
        return;
    }
    (void)hf_buf_printf(out,
                        "no violation: changes %" PRIu64 ", holds %" PRIu64
                        ", keys %" PRIu64 ", gaps %" PRIu64 "\n",
                        check->changes, check->holds, check->keys, check->gaps);
    if (walk->first_ms)
        (void)hf_buf_printf(out, "from %s to %s\n",
                            hf_local_time_print(walk->first_ms).text,
                            hf_local_time_print(walk->last_ms).text);
    if (check->gaps)
        (void)hf_buf_add_str(out, "what happened in a gap was not checked\n");
}

enum hf_err lockaudit_check(struct lockaudit *audit, struct hf_error *error)
{
    struct walk walk = {.source.take = take_row};
    enum hf_err err = walk_all(audit, &walk, error);

    if (!err && audit->is_json)
        add_json(&walk, &audit->out);
    else if (!err)
        add_text(&walk, &audit->out);
    audit->status = walk.finding.rule ? 1 : 0;
    hf_audit_check_clear(&walk.check);
    return err;
}
