/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A run: one attempt of one job to use a key. It may wait, it may hold the key,
 * and it ends. It is one row of the table `runs` (audit/history.h), and refers
 * to no other row. lockaudit(1), "Tables", describes the columns. Pure.
 */
#ifndef HF_API_RUN_H
#define HF_API_RUN_H

#include "api/row.h"

enum hf_run_state {
    HF_RUN_WAITING,
    HF_RUN_RUNNING,
    HF_RUN_SUCCEEDED,
    HF_RUN_FAILED,
    HF_RUN_UNKNOWN,   /* it has ended, and nobody has said how */
    HF_RUN_GAVE_UP,   /* it has waited, and never got the key */
    HF_RUN_TAKEN_BACK /* its client never learned of the grant */
};

enum hf_run_step { HF_RUN_QUEUED, HF_RUN_GRANTED, HF_RUN_ENDED, HF_RUN_STEPS };

/* Where and when a step took place, as in struct hf_audit_row. All zero: the
 * history has not seen that step. */
struct hf_run_stamp {
    uint32_t epoch;
    uint32_t index;
    uint64_t revision;
    int64_t time_ms;
    int64_t seen_ms;
    int64_t earliest_ms;
};

/* Times are ms since 1970. */
struct hf_run {
    char key[HF_KEY_SIZE];
    uint64_t token; /* 0: it never had the key, or see hf_run_is_anonymous */
    char cluster[HF_CLUSTER_NAME_SIZE];
    char lineage[HF_AUDIT_LINEAGE_SIZE];
    /* who.since_wall_ms is the start of the hold; without one, of the wait. */
    struct hf_holder who;
    int64_t until_ms; /* it had ended by then; INT64_MAX: it goes on */
    int64_t sure_ms;  /* it did not end before then */
    /* A cause as in struct hf_audit_row; "not-started"; "unknown" (in a gap);
     * "damaged" (the row is); or "" while it goes on. */
    char ended_by[16];
    struct hf_result result;
    struct hf_force_words force;
    struct hf_run_stamp steps[HF_RUN_STEPS];
    bool was_handed_over; /* by the holder before it */
    /* The store has reported the end. Otherwise the end follows from a gap or a
     * later grant, and its stamp is of that. */
    bool is_end_reported;
    bool is_final; /* no later change can tell more about its end */

    /* hf_run_derive sets these from the others. */
    int state;        /* enum hf_run_state */
    int64_t first_ms; /* the earliest time about which the run says something */
};

/* The members of a run as JSON, and the columns of the table. */
extern const struct hf_field hf_run_fields[];

/* Set `state` and `first_ms`. */
void hf_run_derive(struct hf_run *run);
/* Is it a hold of which only the time is known, and not the holder? */
bool hf_run_is_anonymous(const struct hf_run *run);
/* The position of a step; its epoch is 0 if the history has not seen it. */
struct hf_audit_position hf_run_position(const struct hf_run *run,
                                         enum hf_run_step step);
/* Fill all of `row` with the change by which the store has reported this step.
 * False: it has reported none. */
bool hf_run_change(const struct hf_run *run, enum hf_run_step step,
                   struct hf_audit_row *row);

#endif
