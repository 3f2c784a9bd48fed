/* SPDX-License-Identifier: Apache-2.0 */
/* What `who` and `timeline` share: the spans of their operand, and words. */
#ifndef LOCKAUDIT_QUESTION_H
#define LOCKAUDIT_QUESTION_H

#include "audit/spans.h"
#include "base/json.h"
#include "cmd/lockaudit/lockaudit.h"

struct question {
    struct hf_source source;
    struct hf_spans spans;
};

/* Read the value of an option. Error: USAGE, also if it is in the future. */
enum hf_err question_time(const struct lockaudit *audit, const char *option,
                          const char *text, struct hf_time_range *range,
                          struct hf_error *error);
/* Set spans.window before, and clear `spans` afterwards, also after an error.
 * Errors: those of lockaudit_read and hf_spans_finish. */
enum hf_err question_run(struct lockaudit *audit, struct question *question,
                         struct hf_error *error);
/* Add key, from, until, holds, waits and gaps to the open object. */
void question_json(const struct question *question, struct hf_json *json);

/* Safe for a terminal. */
struct words {
    char text[512];
};

struct words words_of(const char *format, ...)
    __attribute__((format(printf, 1, 2)));
/* "alice's backup (pid 7 on db1)" */
struct words words_of_holder(const struct hf_audit_span *span);
/* "released, exit 3" */
struct words words_of_end(const struct hf_audit_span *span);
/* "the history has a gap between ... and ..." */
struct words words_of_gap(const struct hf_audit_span *gap);

#endif
