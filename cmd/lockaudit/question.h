/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the history of the key or prefix that a command's operand names. For
 * both forms of `lockaudit who` (one moment, or a period), this module also
 * finds the spans (audit/spans.h).
 */
#ifndef LOCKAUDIT_QUESTION_H
#define LOCKAUDIT_QUESTION_H

#include "cmd/lockaudit/lockaudit.h"

struct question {
    struct hf_source source;
    struct hf_spans spans;
};

/*
 * Read the spans of the command's first operand. Set question->spans.window
 * before the call, and clear question->spans afterwards, even after an error.
 * Errors: those of question_read.
 */
enum hf_err question_run(struct lockaudit *audit, struct question *question,
                         struct hf_error *error);

/* Add the members key, from, until, holds, waits and gaps to an open object. */
void question_json(const struct question *question, struct hf_json *json);

/*
 * Read the history of `operand` into `source`. This opens and closes the store,
 * and also the sink if the user has named one. `operand` is a key, the path of
 * a command, a prefix that ends with a slash, or NULL for all keys. Errors:
 * those of hf_source_read.
 */
enum hf_err question_read(struct lockaudit *audit, const char *operand,
                          struct hf_source *source, struct hf_error *error);

#endif
