/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Judges a history of locks in one pass. It shares no rule with the core, which
 * it checks, and does no I/O. It keeps one row for each key and each open hold;
 * a change costs two lookups in balanced trees.
 */
#ifndef HF_AUDIT_CHECK_H
#define HF_AUDIT_CHECK_H

#include "audit/change.h"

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
