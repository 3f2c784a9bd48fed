/* SPDX-License-Identifier: Apache-2.0 */
/* lockaudit export [PREFIX]: prints the rows of a sink as JSON lines. */
#include <stdlib.h>

#include "cmd/lockaudit/lockaudit.h"

enum { PAGE_ROWS = 8192, FLUSH_BYTES = 65536 };

enum hf_err lockaudit_export(struct lockaudit *audit, struct hf_error *error)
{
    struct hf_sink_query query = {.prefix = audit->opts.operands[0]};
    struct hf_audit_row *rows = calloc(PAGE_ROWS, sizeof(*rows));
    struct hf_sink *sink = NULL;
    size_t count = PAGE_ROWS;
    struct hf_time_range since = {.first_ms = 0};
    enum hf_err err;

    if (!rows)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    err = audit->since ? hf_time_range_parse(audit->now_ms, "--since",
                                             audit->since, &since, error)
                       : HF_ERR_OK;
    query.from_ms = since.first_ms;
    if (!err)
        err = lockaudit_open_sink(audit, true, &sink, error);
    while (!err && count == PAGE_ROWS) {
        err = sink->ops->read(sink, &query, rows, PAGE_ROWS, &count, error);
        for (size_t i = 0; !err && i < count; i++) {
            query.after = rows[i].at;
            audit->out.failed = hf_audit_row_write(&rows[i], &audit->out);
            if (audit->out.failed || audit->out.size >= FLUSH_BYTES)
                err = lockaudit_flush(audit, error);
        }
    }
    hf_sink_close(sink);
    free(rows);
    return err;
}
