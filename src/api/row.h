/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each row of an audit trail is a change to a key, or a fact about the trail
 * itself, such as a gap. lockaudit(1), "Rows", describes the members.
 */
#ifndef HF_API_ROW_H
#define HF_API_ROW_H

#include "api/request.h"
#include "base/field.h"

/* The most bytes of a row as JSON, including the newline. */
enum { HF_AUDIT_LINE_MAX = 16384 };

/*
 * The clocks of two machines may differ by this much before one of them is
 * considered wrong.
 */
enum { HF_AUDIT_SKEW_MS = 1000 };

/*
 * An arbiter reads a change some time after the store has made it. So by its
 * own clock, the arbiter knows only an earliest and a latest time for the
 * change. The time of the change counts as *confirmed* if these two bounds are
 * at most this far apart, and as *unconfirmed* otherwise.
 */
enum { HF_AUDIT_CONFIRM_MS = 3 * HF_AUDIT_SKEW_MS };

/* The value of a row's `earliest_ms` if the time of its change is unconfirmed,
 * and no earliest time is known. */
enum { HF_AUDIT_UNBOUNDED_MS = 1 };

/*
 * Rows with the same revision are ordered by `at.index`. A row about the trail
 * itself has at least this index, so that it sorts after all changes of its
 * revision.
 */
enum { HF_AUDIT_INDEX_BEHIND = 1000000000 };

/* What a row reports. Only the names are stored and sent, not the numbers. */
enum hf_row_kind {
    /* The changes of the store, as in enum hf_event_kind. */
    HF_ROW_QUEUED,
    HF_ROW_LEFT,
    HF_ROW_WAIT_ENDED,
    HF_ROW_GRANTED,
    HF_ROW_HANDED_OVER,
    HF_ROW_RELEASED,
    HF_ROW_ENDED,
    HF_ROW_OUTDATED,
    HF_ROW_FORCE_ASKED,
    HF_ROW_REVOKED,
    HF_ROW_FORCED,
    HF_ROW_NOT_STARTED,
    HF_ROW_FROZEN,
    HF_ROW_THAWED,
    HF_ROW_POLICY,
    HF_ROW_FORGOTTEN,
    HF_ROW_EXPECTED,

    /* Facts about the trail, which have no key. */
    HF_ROW_WATCHING,   /* The trail begins. */
    HF_ROW_MISSED,     /* Changes before this row are lost. */
    HF_ROW_EPOCH,      /* A new epoch has ended all earlier holds. */
    HF_ROW_CHECKPOINT, /* Nothing has happened since the previous row. */
    /* The wall clock has jumped between earliest_ms and time_ms. */
    HF_ROW_CLOCK,

    /* A query makes the remaining kinds from the list of current holds. They
     * have no names, and cannot be stored or sent. */
    HF_ROW_HELD,   /* The hold exists now. */
    HF_ROW_DEAD,   /* The hold is listed, but its holder has died. */
    HF_ROW_PRESENT /* Every current hold has been reported. */
};
extern const char *const hf_row_kind_names[]; /* "queued", ..., "clock", NULL */

/* Why a hold or a wait has ended, or why changes are lost. */
enum hf_why {
    HF_WHY_NONE,

    /* Ends that the store reports. */
    HF_WHY_RELEASED,
    HF_WHY_EXPIRED,
    HF_WHY_HANDED_ON,
    HF_WHY_FORCED,
    HF_WHY_EPOCH,
    HF_WHY_TAKEN_BACK,

    /* Ends that only runs (api/run.h) and spans (audit/spans.h) have. */
    HF_WHY_NOT_STARTED,
    HF_WHY_UNKNOWN, /* The end lies in a gap. */
    HF_WHY_GRANTED, /* The span of a wait has ended with the grant. */

    /* The causes of HF_ROW_MISSED; see lockaudit(1), "Rows". */
    HF_WHY_COMPACTED,
    HF_WHY_SKIPPED,
    HF_WHY_RESTORED,
    HF_WHY_DELETED,
    HF_WHY_CROWDED_OUT,
    HF_WHY_DAMAGED /* This also ends a run whose row cannot be read. */
};
extern const char *const hf_why_names[]; /* "", "released", ..., NULL */

/*
 * A row of the trail. Members that do not apply to its kind of change are zero
 * or empty.
 */
struct hf_audit_row {
    struct hf_audit_position at;
    char cluster[HF_CLUSTER_NAME_SIZE];
    enum hf_row_kind kind;
    enum hf_why cause;
    char key[HF_KEY_SIZE];
    /* When the change happened, and when it was read from the store, in ms
     * since 1970. If the time of the change is not known, time_ms equals
     * seen_ms. */
    int64_t time_ms;
    int64_t seen_ms;
    /* The earliest time at which the change can have happened, or 0. It is used
     * if time_ms is not reliable (hf_audit_row_is_late,
     * hf_audit_row_is_unconfirmed). For a gap or a jump of the clock, it is the
     * start of the affected period. */
    int64_t earliest_ms;
    /* For "clock": how far the clock was set ahead; negative if it was set
     * back. */
    int64_t step_ms;
    uint64_t token; /* the token of a hold or share */
    /* The holder, without version, epoch, pid_namespace, since_steady_ms and
     * run. */
    struct hf_holder who;
    struct hf_force_summary force;
    struct hf_result result; /* how the job ended, as in struct hf_event */
};

/*
 * The members of a row's JSON line, except `time`. They are also the columns of
 * a database table of rows.
 */
extern const struct hf_field hf_audit_row_fields[];

/* Compare two positions, with a result like that of strcmp. */
int hf_audit_position_compare(const struct hf_audit_position *a,
                              const struct hf_audit_position *b);

/*
 * Return the timestamp, in ms since 1970, for a row that an arbiter writes now.
 * `offset_ms` is how far the wall clock was ahead of the monotonic clock when
 * the earlier rows were written, or 0 if that is not known. The result is
 * `wall`, unless the wall clock has stepped since. After a step, the result is
 * the time that the wall clock would show if it had not stepped.
 */
int64_t hf_audit_time_ms(int64_t offset_ms, struct hf_time now,
                         struct hf_wall wall);

/*
 * Convert an event, which was read at `seen_ms`, to a row. Of the row's
 * position only the revision is set.
 */
void hf_audit_row_of(const struct hf_event *event, int64_t seen_ms,
                     struct hf_audit_row *row);

/*
 * Correct the time of a row so that it lies between *earliest_ms and the row's
 * seen_ms, and advance *earliest_ms for the next row. An arbiter calls this for
 * each change in order. Before the first call, *earliest_ms is a time before
 * the first change, or 0. All times in the arbiter's trail then agree with its
 * own clock.
 *
 * Do not use this function for the embedded store. That store deletes a dead
 * holder's record only after later changes, so its changes are not in the order
 * of their times.
 */
void hf_audit_row_narrow(int64_t *earliest_ms, struct hf_audit_row *row);

/* Return whether the changes just before this row are not in the trail. */
bool hf_audit_row_is_gap(const struct hf_audit_row *row);

/* Return whether the row begins a hold or a wait. */
bool hf_audit_row_begins(const struct hf_audit_row *row);

/*
 * Return whether time_ms is only the time at which the change was noticed. The
 * change itself may then have happened earlier.
 */
bool hf_audit_row_is_late(const struct hf_audit_row *row);

/*
 * Return whether the arbiter read the change too late to confirm its time. By
 * the arbiter's own clock, the change happened at some time between earliest_ms
 * and seen_ms. If the changed record contains a time, time_ms is that time. It
 * comes from the clock of whichever arbiter wrote the record, so it may be
 * shown, but proves nothing.
 */
bool hf_audit_row_is_unconfirmed(const struct hf_audit_row *row);

/* Return an upper bound for the time at which the store made this change. */
int64_t hf_audit_row_latest_ms(const struct hf_audit_row *row);

/*
 * Return a lower bound for the time at which the store made this change, or 0
 * if none is known. A trail that contains this row has certainly caught up with
 * the store as far as that time.
 */
int64_t hf_audit_row_reached_ms(const struct hf_audit_row *row);

/*
 * Allow for an error of up to `error_ms`, in either direction, in all times of
 * the row. For a change, the earliest and latest times move apart, so that its
 * time becomes unconfirmed. A gap in the trail becomes longer. A "checkpoint"
 * row, which says that nothing has happened up to its time, gets an earlier
 * time. `error_ms` must be more than half of HF_AUDIT_CONFIRM_MS.
 */
void hf_audit_row_widen(struct hf_audit_row *row, int64_t error_ms);

/*
 * Append the row as one line of JSON, with its newline. Errors: those of
 * hf_field_encode.
 */
enum hf_err hf_audit_row_write(const struct hf_audit_row *row,
                               struct hf_buf *to);

/*
 * Parse one line of JSON into `row`. Unknown members are ignored, but an
 * unknown kind or cause is an error. Errors: USAGE, NOMEM.
 */
enum hf_err hf_audit_row_read(const char *line, size_t size,
                              struct hf_audit_row *row, struct hf_error *error);

#endif
