/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies the changes of one store, or of one cluster of several, into a sink.
 * docs/internals/audit-tail.md explains why each arrives once.
 */
#ifndef HF_LOCKAUDIT_FOLLOW_H
#define HF_LOCKAUDIT_FOLLOW_H

#include "audit/sink.h"
#include "client/transport.h"

/* What all clusters share. */
struct follow_ends {
    struct hf_sys *sys;
    struct hf_transport *transport;
    struct hf_sink *sink;
    bool has_sink_failed;      /* then all must forget their cursor */
    const char *name;          /* of the bookmark */
    struct hf_audit_row *rows; /* room for HF_SINK_APPEND_MAX */
    size_t count;
};

/* All zero: ask the sink. */
struct follow_cursor {
    struct hf_audit_position last; /* of the last row */
    uint32_t epoch;                /* of the next one, at least */
    uint64_t after;  /* all changes up to this revision are copied, */
    uint32_t skip;   /* and this many of the next revision */
    const char *gap; /* the cause of one that has no row yet */
    uint64_t target; /* the store's revision at `target_at`; 0: none */
    struct hf_time target_at;
    int64_t target_ms;   /* the same time on the wall clock */
    int64_t earliest_ms; /* the next change was not before this; or 0 */
    struct hf_time checkpoint_at; /* not before */
    struct hf_time bookmark_at;   /* not before; 0: none was set */
    uint64_t bookmark;
};

/* Set the first three members, and zero the others. */
struct follow {
    struct follow_ends *ends;
    char cluster[HF_CLUSTER_NAME_SIZE];
    struct hf_time whole_at; /* the sink has everything up to this time */
    struct follow_cursor cursor;
    uint64_t rows; /* written so far */
    uint64_t gaps;
};

/*
 * Copy one batch. Blocks. *is_done: `whole_at` has moved; otherwise call again
 * at once. Errors: those of the store and the sink; it may be called again.
 */
enum hf_err follow_step(struct follow *follow, bool *is_done,
                        struct hf_error *error);
/* Tell an arbiter which changes are still needed, or that none are. */
enum hf_err follow_bookmark(struct follow *follow, bool remove,
                            struct hf_error *error);

#endif
