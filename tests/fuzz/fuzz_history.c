/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes what lockaudit does with a history in JSON lines. Each line goes to
 * the checker, and into the spans from which timelines are drawn. An accepted
 * row must survive being written and read again.
 */
#include <stdlib.h>
#include <string.h>

#include "audit/check.h"
#include "audit/spans.h"
#include "tests/fuzz/fuzz.h"

static void add_change(struct hf_audit_check *check, const char *line)
{
    struct hf_audit_change change = {0};
    struct hf_audit_finding finding;
    struct hf_error error;

    if (hf_audit_change_read(line, strlen(line), &change, &error))
        must(fuzz_is_valid_error(&error, HF_ERR_USAGE));
    else
        must(!hf_audit_check_step(check, &change, &finding));
}

static enum hf_err add_row(struct hf_spans *spans, const char *line,
                           struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(FUZZ_BYTES_MAX);
    struct hf_audit_row row, again;

    if (hf_audit_row_read(line, strlen(line), &row, error))
        return error->code;
    must(!hf_audit_row_write(&row, &text));
    must(!hf_audit_row_read(text.data, text.size, &again, error));
    must(memcmp(&row, &again, sizeof(row)) == 0);
    hf_buf_clear(&text);
    return hf_spans_add(spans, &row, error);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size};
    struct hf_spans spans = {.window = {1, INT64_C(4000000000000)}};
    struct hf_audit_check check = {0};
    enum hf_err err = HF_ERR_OK;
    struct hf_error error;

    while (input.size) {
        char *line = fuzz_line(&input);

        add_change(&check, line);
        if (!err)
            err = add_row(&spans, line, &error);
        free(line);
    }
    if (!err)
        err = hf_spans_finish(&spans, &error);
    must(!err || fuzz_is_valid_error(&error, err));
    hf_spans_clear(&spans);
    hf_audit_check_clear(&check);
    return 0;
}
