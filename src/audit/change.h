/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One change in a history of locks, as the checker (check.h) needs it. A change
 * comes from a JSON line or from a row of an audit trail. lockaudit(1),
 * "Format", describes the lines; `lockctl watch --json` prints them.
 */
#ifndef HF_AUDIT_CHANGE_H
#define HF_AUDIT_CHANGE_H

#include <stddef.h>
#include <stdint.h>

#include "api/key.h"
#include "api/request.h"
#include "api/row.h"
#include "base/err.h"

/* What a change means for the holds of its key. */
enum hf_audit_effect {
    HF_AUDIT_NOTHING, /* no effect, as when a waiter joins the queue */
    HF_AUDIT_BEGIN,
    HF_AUDIT_REPLACE, /* a hold begins, and ends the exclusive one before it */
    HF_AUDIT_END,
    HF_AUDIT_WRITE, /* a fence has accepted the token */
    HF_AUDIT_START, /* the history starts here, or starts again */
    HF_AUDIT_GAP    /* changes of any key are missing here */
};

struct hf_audit_change {
    char change[32]; /* "granted" and so on */
    enum hf_audit_effect effect;
    char key[HF_KEY_BYTES_MAX + 1];
    char cluster[HF_CLUSTER_NAME_SIZE]; /* "" without a shard map */
    uint64_t at_revision;
    uint64_t token;
    uint8_t grant[HF_GRANT_ID_SIZE];
    enum hf_mode mode;
    /* Microseconds, on one clock for the whole history, or 0 if unknown. */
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
/* Convert a row of an audit trail. Error: USAGE, as above. */
enum hf_err hf_audit_change_of(const struct hf_audit_row *row,
                               struct hf_audit_change *change,
                               struct hf_error *error);

#endif
