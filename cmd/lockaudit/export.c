/* SPDX-License-Identifier: Apache-2.0 */
/* lockaudit export [PREFIX]: prints the recorded changes of locks as JSON
 * lines. */
#include <stdlib.h>
#include <string.h>

#include "base/words.h"
#include "cmd/lockaudit/lockaudit.h"
#include "cmd/lockaudit/question.h"

enum { PAGE_ROWS = 8192, FLUSH_BYTES = 65536 };

struct export
{
    struct hf_source source; /* must be the first member */
    struct lockaudit *audit;
    struct hf_sink_query query;
};

static enum hf_err print_row(struct lockaudit *audit,
                             const struct hf_audit_row *row,
                             struct hf_error *error)
{
    audit->out.failed = hf_audit_row_write(row, &audit->out);
    if (audit->out.failed || audit->out.size >= FLUSH_BYTES)
        return lockaudit_flush(audit, error);
    return HF_ERR_OK;
}

static enum hf_err take_row(struct hf_source *source,
                            const struct hf_audit_row *row,
                            struct hf_error *error)
{
    const struct export *export = (struct export *)source;
    const char *prefix = export->query.prefix;

    if (row->time_ms < export->query.from_ms ||
        (prefix && row->key[0] && !hf_begins_with(row->key, prefix)))
        return HF_ERR_OK;
    return print_row(export->audit, row, error);
}

static enum hf_err export_sink(struct lockaudit *audit,
                               struct hf_sink_query *query,
                               struct hf_error *error)
{
    struct hf_audit_row *rows = calloc(PAGE_ROWS, sizeof(*rows));
    struct hf_sink *sink = NULL;
    size_t count = PAGE_ROWS;
    enum hf_err err;

    if (!rows)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    err = lockaudit_open_sink(audit, true, &sink, error);
    while (!err && count == PAGE_ROWS) {
        err = sink->ops->read(sink, query, rows, PAGE_ROWS, &count, error);
        for (size_t i = 0; !err && i < count; i++) {
            query->after = rows[i].at;
            err = print_row(audit, &rows[i], error);
        }
    }
    hf_sink_close(sink);
    free(rows);
    return err;
}

enum hf_err lockaudit_export(struct lockaudit *audit, struct hf_error *error)
{
    struct export export = {.source.take = take_row,
                            .audit = audit,
                            .query.prefix = audit->opts.operands[0]};
    struct hf_time_range since = {.first_ms = 0};

    if (audit->since && hf_time_range_parse(audit->now_ms, "--since",
                                            audit->since, &since, error))
        return error->code;
    export.query.from_ms = since.first_ms;
    return audit->sink ? export_sink(audit, &export.query, error)
                       : question_read(audit, NULL, &export.source, error);
}
