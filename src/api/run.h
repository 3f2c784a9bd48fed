/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A run is one attempt of one job to use a key. It may wait, it may hold the
 * key, and it ends. These are its three *steps*. The trail stores each run as
 * one self-contained row of the table `runs` (audit/history.h). lockaudit(1),
 * "Tables", describes the columns.
 */
#ifndef HF_API_RUN_H
#define HF_API_RUN_H

#include "api/row.h"

enum hf_run_state {
    HF_RUN_WAITING,
    HF_RUN_RUNNING,
    HF_RUN_SUCCEEDED,
    HF_RUN_FAILED,
    HF_RUN_UNKNOWN, /* The run has ended, but how is not known. */
    HF_RUN_GAVE_UP, /* The run has waited, and never got the key. */
    /* The key was granted, but the client never learned of it. */
    HF_RUN_TAKEN_BACK
};

enum hf_run_step { HF_RUN_QUEUED, HF_RUN_GRANTED, HF_RUN_ENDED, HF_RUN_STEPS };

/*
 * The position and the times of one step of a run, as in struct hf_audit_row.
 * All members are zero if the history has not seen that step.
 */
struct hf_run_stamp {
    uint32_t epoch;
    uint32_t index;
    uint64_t revision;
    int64_t time_ms;
    int64_t seen_ms;
    int64_t earliest_ms;
};

/* A run. All points in time are in ms since 1970. */
struct hf_run {
    char key[HF_KEY_SIZE];
    /* The fencing token. It is 0 if the run never had the key, or if its holder
     * is not known (hf_run_is_anonymous). */
    uint64_t token;
    char cluster[HF_CLUSTER_NAME_SIZE];
    char lineage[HF_AUDIT_LINEAGE_SIZE];
    /* who.since_wall_ms is the start of the hold or, if the run had no hold, of
     * the wait. */
    struct hf_holder who;
    /* The latest time at which the run can have ended; INT64_MAX while it
     * continues. */
    int64_t until_ms;
    int64_t sure_ms; /* The earliest time at which the run can have ended. */
    enum hf_why ended_by; /* HF_WHY_NONE while the run continues */
    struct hf_result result;
    struct hf_force_summary force;
    struct hf_run_stamp steps[HF_RUN_STEPS];
    /* The run got the key directly from the previous holder's release. */
    bool was_handed_over;
    /*
     * The store has reported the end of the run. If this is false for a run
     * that has ended, the end was inferred, either from a period that is
     * missing from the history or from a later grant of the key.
     * steps[HF_RUN_ENDED] then describes that period or that grant.
     */
    bool is_end_reported;
    bool is_final; /* No later change can add anything about the run's end. */

    /* hf_run_derive computes the last two members from the others. */
    int state;        /* enum hf_run_state */
    int64_t first_ms; /* the earliest of the run's times */
};

/* The members of a run as JSON, which are also the columns of the table. */
extern const struct hf_field hf_run_fields[];

/* Compute `state` and `first_ms` from the other members. If operators have
 * revoked a run that has ended, also set `ended_by` to HF_WHY_FORCED. */
void hf_run_derive(struct hf_run *run);

/*
 * Return whether the history knows when this run held the key, but not who the
 * holder was.
 */
bool hf_run_is_anonymous(const struct hf_run *run);

/*
 * Return whether this step was read from the store so late that its time cannot
 * be confirmed; see hf_audit_row_is_unconfirmed.
 */
bool hf_run_is_unconfirmed(const struct hf_run *run, enum hf_run_step step);

/*
 * Return the position of a step in the trail. Its epoch is 0 if the history has
 * not seen the step.
 */
struct hf_audit_position hf_run_position(const struct hf_run *run,
                                         enum hf_run_step step);

/*
 * Reconstruct the row of the trail that reported this step of the run. Returns
 * false if the store never reported the step.
 */
bool hf_run_change(const struct hf_run *run, enum hf_run_step step,
                   struct hf_audit_row *row);

#endif
