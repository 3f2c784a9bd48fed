/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The history that questions are asked about: the rows of the sink, if one is
 * named, and then what the store has beyond them.
 */
#ifndef LOCKAUDIT_SOURCE_H
#define LOCKAUDIT_SOURCE_H

#include "cmd/lockaudit/lockaudit.h"

/* The first member of whatever `take` needs. */
struct source {
    /* Gets each row in order. An error ends the reading. */
    enum hf_err (*take)(struct source *source, const struct hf_audit_row *row,
                        struct hf_error *error);
    /* A key, the path of a command, or a prefix with a final slash; or NULL. */
    const char *operand;
    /* The last time of interest, or 0. With one, there are also the rows that
     * audit/spans.h wants, and "checkpoint" for those of other keys. */
    int64_t asked_ms;

    /* ---- set by source_read ---- */
    char key[HF_KEY_SIZE];
    bool is_whole;
};

/* Errors: those of `take`, of the sink and, without a sink, of the store. */
enum hf_err source_read(struct lockaudit *audit, struct source *source,
                        struct hf_error *error);

#endif
