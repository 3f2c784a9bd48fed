/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when a job may run without a lock. That is allowed only for an "open"
 * class, one with `quorum_loss: open`, and only while no arbiter with a quorum
 * answers. The module does no I/O, and lockrun and the simulator both use it.
 */
#ifndef HF_CLIENT_FAIL_OPEN_H
#define HF_CLIENT_FAIL_OPEN_H

#include "client/session/session.h"

/* What an error means for a job of an open class. The job may run without a
 * lock only after HF_FAILURE_OUTAGE, which means that no arbiter with a quorum
 * has answered. A deliberate refusal by an arbiter is always one of the other
 * two values. */
enum hf_failure {
    HF_FAILURE_OUTAGE,
    HF_FAILURE_REFUSED,
    /* A refusal after which the host must delete its cached rules of the class,
     * so that the job does not run without a lock in a later outage. */
    HF_FAILURE_REFUSED_PERMANENTLY
};
/* Classify an error code. */
enum hf_failure hf_failure_of(enum hf_err code);

/*
 * Call this if the session has failed before it got the key. Returns whether
 * the job of a class with `quorum_loss: open` may start anyway.
 * `has_seen_holder` says whether the session has learned of another client that
 * holds the key or waits for it.
 */
bool hf_fail_open_may_start(const struct hf_session *session,
                            bool has_seen_holder);
/* Call this after the session has failed. Returns whether the host must delete
 * its cached rules of the class (see client/remote/remote_rules.h). Once those
 * rules are deleted, every job of the class needs a lock to start. */
bool hf_fail_open_is_withdrawn(const struct hf_session *session);
/* Return whether the running job of a class with `quorum_loss: open` may
 * continue past the deadline of its lease. It may if the last renewal has
 * failed or is overdue because of an outage. */
bool hf_fail_open_may_go_on(const struct hf_session *session);

#endif
