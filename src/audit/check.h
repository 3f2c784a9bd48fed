/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Judges a history of locks in one pass. It shares no rule with the core, which
 * it checks, and does no I/O. It keeps one row for each key and each open hold;
 * a change costs two lookups in balanced trees.
 */
#ifndef HF_AUDIT_CHECK_H
#define HF_AUDIT_CHECK_H

#include <stddef.h>
#include <stdint.h>

#include "api/key.h"
#include "api/request.h"
#include "api/row.h"
#include "base/err.h"

/*
 * change.c: one line of a history of locks. lockaudit(1), "Format", describes
 * the lines; `lockctl watch --json` prints them.
 */

/* What a change means for the holds of its key. */
enum hf_audit_effect {
    HF_AUDIT_NOTHING, /* waiters come and go, for example */
    HF_AUDIT_BEGIN,
    HF_AUDIT_REPLACE, /* a hold begins, and an exclusive one ends with that */
    HF_AUDIT_END,
    HF_AUDIT_WRITE, /* a fence has accepted the token */
    HF_AUDIT_START, /* the record starts here, or starts again */
    HF_AUDIT_GAP    /* changes of any key are missing here */
};

struct hf_audit_change {
    char change[32]; /* "granted" and so on */
    enum hf_audit_effect effect;
    char key[HF_KEY_BYTES_MAX + 1];
    uint64_t at_revision;
    uint64_t token;
    uint8_t grant[HF_GRANT_ID_SIZE];
    enum hf_mode mode;
    /* Microseconds on one clock for the whole history; 0: not known. */
    uint64_t seen_us;          /* the change had happened by then */
    uint64_t trusted_until_us; /* the holder relied on the hold until then */
};

/*
 * Read one line. Unknown members are ignored, but an unknown kind of change is
 * an error, because it might begin a hold. Errors: USAGE, NOMEM.
 */
enum hf_err hf_audit_change_read(const char *line, size_t size,
                                 struct hf_audit_change *change,
                                 struct hf_error *error);
/* The same for a row of an audit trail. */
enum hf_err hf_audit_change_of(const struct hf_audit_row *row,
                               struct hf_audit_change *change,
                               struct hf_error *error);

/* Start with all members zero; end with hf_audit_check_clear. */
struct hf_audit_check {
    uint64_t changes; /* counts of what was judged so far */
    uint64_t holds;
    uint64_t keys;
    uint64_t gaps;
    void *tree; /* private */
};

struct hf_audit_finding {
    /* NULL: all is well. Otherwise "order", "overlap", "token", "deadline" or
     * "fence", in static storage. */
    const char *rule;
    char text[160]; /* a sentence, without the key */
};

/*
 * Judge the next change. The changes of a key must come in the order of their
 * revisions, and within a revision ends before beginnings. After a violation,
 * further findings may only be its consequences. Error: NOMEM.
 */
enum hf_err hf_audit_check_step(struct hf_audit_check *check,
                                const struct hf_audit_change *change,
                                struct hf_audit_finding *finding);
void hf_audit_check_clear(struct hf_audit_check *check);

#endif
