/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks a history of locks for violations of safety, in one pass, for
 * `lockaudit check`. It deliberately shares no code with src/core, whose
 * decisions it checks, and it does no I/O. It keeps one entry for each key and
 * each open hold; a change costs a few lookups in balanced trees.
 */
#ifndef HF_AUDIT_CHECK_H
#define HF_AUDIT_CHECK_H

#include <stdint.h>

#include "audit/change.h"
#include "base/err.h"

/* Start with all members zero, and call hf_audit_check_clear at the end. */
struct hf_audit_check {
    uint64_t changes; /* these four count what has been checked so far */
    uint64_t holds;
    uint64_t keys;
    uint64_t gaps;
    void *tree; /* private */
    /* Private: the clusters that have had changes. One name may be "". */
    char clusters[HF_CLUSTERS_MAX + 1][HF_CLUSTER_NAME_SIZE];
    size_t cluster_count;
};

struct hf_audit_finding {
    /*
     * The rule that was violated: "order", "overlap", "token", "deadline" or
     * "fence", in static storage. NULL if the change violates no rule.
     */
    const char *rule;
    char text[160]; /* a sentence, without the key */
};

/*
 * Check the next change, and fill in *finding. The changes of a key must come
 * in the order of their revisions, and within one revision the ends of holds
 * must come before the beginnings. After a violation, further findings may be
 * mere consequences of that violation. Error: NOMEM.
 */
enum hf_err hf_audit_check_step(struct hf_audit_check *check,
                                const struct hf_audit_change *change,
                                struct hf_audit_finding *finding);
/* Free the memory of the check, and zero it. */
void hf_audit_check_clear(struct hf_audit_check *check);

#endif
