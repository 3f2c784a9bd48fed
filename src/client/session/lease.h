/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The holder's view of its lease: when to renew it, and when the job must get
 * SIGTERM and SIGKILL. A lease is "in doubt" while its last renewal has failed
 * or is overdue; it is still valid until its deadline. This module does no I/O.
 * session.c sends the requests, and reports their outcomes here.
 */
#ifndef HF_CLIENT_LEASE_H
#define HF_CLIENT_LEASE_H

#include <stdbool.h>

#include "client/session/deadline.h"

/* What must happen to the job. The verdict only moves from RUN to TERM to KILL,
 * never back. */
enum hf_verdict { HF_VERDICT_RUN, HF_VERDICT_TERM, HF_VERDICT_KILL };

/* Other modules may read the members, but only the functions below change
 * them. */
struct hf_lease {
    struct hf_deadline deadline;
    /* When the next renewal is due. It is HF_TIME_NEVER while a renewal is in
     * flight, and after the hold is lost or revoked. */
    struct hf_time renew_at;
    struct hf_time was_due; /* when the most recent renewal was due */
    /* How late the renewal was that last saved the lease, that is, for which
     * hf_lease_renewed returned true. If that renewal succeeded only after
     * SIGTERM was due, this is the time from `was_due` to its success;
     * otherwise it is 0. hf_session_stall returns this. */
    struct hf_duration stall;
    struct hf_time kill_due; /* when to kill; set with the verdict TERM */
    enum hf_verdict verdict;
    bool in_doubt; /* the last renewal has failed or is overdue */
    bool is_gone;  /* the store has reported that the hold is gone */
};

/* Start tracking a lease whose request was sent at `sent_at`. A negative
 * `grace` selects the default. */
void hf_lease_begin(struct hf_lease *lease, struct hf_time sent_at,
                    struct hf_duration ttl, struct hf_duration grace);
/* Return whether a renewal is already due. If so, the lease must be renewed
 * before a job is started. */
bool hf_lease_needs_renewal(const struct hf_lease *lease, struct hf_time now);
/* Return when the next renewal is due, if it must follow a successful one
 * `within` this time. Retries of a failed renewal keep their own schedule. */
struct hf_time hf_lease_renew_within(const struct hf_lease *lease,
                                     struct hf_duration within);
/* Report that the renewal in flight is taking too long. Returns true if the
 * lease was not in doubt before. */
bool hf_lease_overdue(struct hf_lease *lease);

/* Report that a renewal has been sent. Report its outcome with one of the next
 * five functions. */
void hf_lease_sent(struct hf_lease *lease);
/* Report that the renewal was cancelled. It becomes due again. */
void hf_lease_cancelled(struct hf_lease *lease);
/* Report that the renewal sent at `sent_at` has succeeded. Returns true if the
 * renewal has saved a lease that was in danger: the lease was in doubt, or
 * SIGTERM was already due. Always returns false once the verdict is no longer
 * RUN. */
bool hf_lease_renewed(struct hf_lease *lease, struct hf_time sent_at,
                      struct hf_duration ttl, struct hf_time now);
/* Report that the renewal has failed, and schedule a retry. Returns true if the
 * lease was not in doubt before. */
bool hf_lease_failed(struct hf_lease *lease, struct hf_time now);
/* Report that the hold is gone. Returns true if this has changed the verdict to
 * KILL. */
bool hf_lease_lose(struct hf_lease *lease);
/* Report that an operator has revoked the hold. The key stays ours until the
 * deadline, so the job gets its grace period. Returns true if this has changed
 * the verdict to TERM. */
bool hf_lease_revoke(struct hf_lease *lease, struct hf_time now);

/* Compare `now` with the deadline, and update the verdict. Call this while a
 * job runs. Returns true if the verdict has changed. */
bool hf_lease_check_deadline(struct hf_lease *lease, struct hf_time now);
/* Return when the verdict will change next unless a renewal succeeds, or
 * HF_TIME_NEVER if it is already KILL. */
struct hf_time hf_lease_next_deadline(const struct hf_lease *lease);
/* Return until when a renewal that is sent now may block the calling process.
 * `has_job` says whether a job is running under the lease. */
struct hf_time hf_lease_block_until(const struct hf_lease *lease, bool has_job,
                                    struct hf_time now);

#endif
