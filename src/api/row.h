/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One row of an audit trail: a change to a key, or a fact about the trail. As a
 * JSON line it uses the names of `lockctl watch --json`, so audit/change.c
 * reads it too. lockaudit(1), "Rows", describes the members. Pure.
 */
#ifndef HF_API_ROW_H
#define HF_API_ROW_H

#include "api/request.h"
#include "base/field.h"

enum { HF_AUDIT_LINE_MAX = 16384 }; /* bytes of a row as JSON, with newline */

/* The clocks of two machines may differ by this much without a remark. */
enum { HF_AUDIT_SKEW_MS = 1000 };

/* The index of a row that is about the trail itself is at least this, so that
 * it comes behind all changes of its revision. */
enum { HF_AUDIT_INDEX_BEHIND = 1000000000 };

/* Members that do not apply are zero or empty. */
struct hf_audit_row {
    struct hf_audit_position at;
    char cluster[HF_CLUSTER_NAME_SIZE];
    /*
     * One of hf_event_names, or, without a key: "watching" (the trail begins),
     * "missed" (changes before this row are lost), "epoch" (a new epoch: no
     * earlier hold of this lineage exists any more), "checkpoint" (nothing has
     * happened since the row before), "clock" (it has jumped between
     * earliest_ms and time_ms).
     */
    char change[32];
    /* Why a hold or wait ended: "released", "expired", "handed-on", "forced",
     * "epoch", "taken-back". Of "missed": "compacted", "skipped", "restored",
     * "deleted", "crowded-out" or "damaged". */
    char cause[16];
    char key[HF_KEY_SIZE];
    /* Wall clock, in ms since 1970: when it happened, and when it was read. If
     * the store cannot tell the first, it equals the second. */
    int64_t time_ms;
    int64_t seen_ms;
    /* If time_ms may be late: it did not happen before this. 0: not known. */
    int64_t earliest_ms;
    int64_t step_ms; /* of "clock": how far it was set ahead; negative: back */
    uint64_t token;  /* of holds and shares */
    /* Without version, epoch, pid_namespace, since_steady_ms and kept_token. */
    struct hf_holder who;
    struct hf_force_words force;
    struct hf_result result; /* as in struct hf_event */
};

/* The members of a line except `time`, and the columns of a table. */
extern const struct hf_field hf_audit_row_fields[];

/* Below, equal to or above 0, like strcmp. */
int hf_audit_position_compare(const struct hf_audit_position *a,
                              const struct hf_audit_position *b);
/* Fill all of `row`. Of its position, only the revision is set. */
void hf_audit_row_of(const struct hf_event *event, int64_t seen_ms,
                     struct hf_audit_row *row);
/*
 * For each change that an arbiter reads, in order: put the time of its row
 * between *earliest_ms, a time before it or 0, and seen_ms; then move that on.
 * So all times are of one clock. Not for the embedded store, where the record
 * of a dead holder outlasts later changes.
 */
void hf_audit_row_narrow(int64_t *earliest_ms, struct hf_audit_row *row);
/* Does it begin a hold or a wait? */
bool hf_audit_row_begins(const struct hf_audit_row *row);
/* Is time_ms only when somebody noticed the change? */
bool hf_audit_row_is_late(const struct hf_audit_row *row);
/* A time that had surely come when the store made the change, or 0. */
int64_t hf_audit_row_reach(const struct hf_audit_row *row);
/* Append one line with its newline. Errors: those of hf_field_encode. */
enum hf_err hf_audit_row_write(const struct hf_audit_row *row,
                               struct hf_buf *to);
/* Read one line. Unknown members are ignored. Errors: USAGE, NOMEM. */
enum hf_err hf_audit_row_read(const char *line, size_t size,
                              struct hf_audit_row *row, struct hf_error *error);

#endif
