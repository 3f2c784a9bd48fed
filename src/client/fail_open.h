/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When may a job of a class with `quorum_loss: open` run without a lock? Only
 * while nobody can decide. Pure; lockrun and the simulator both ask here.
 */
#ifndef HF_CLIENT_FAIL_OPEN_H
#define HF_CLIENT_FAIL_OPEN_H

#include "client/session.h"

/* What an error means for such a class. Each refusal that an arbiter has chosen
 * is a "no"; only the absence of an answer from a quorum opens the class. */
enum hf_failure {
    HF_FAILURE_NOBODY_DECIDES,
    HF_FAILURE_NO,
    HF_FAILURE_NO_FOR_GOOD /* and the host forgets that the class is open */
};
enum hf_failure hf_failure_of(enum hf_err code);

/* The session has failed before it had the key. May the job of an open class
 * start all the same? `has_seen_holder`: the session was told of somebody who
 * holds the key or waits for it. */
bool hf_fail_open_may_start(const struct hf_session *session,
                            bool has_seen_holder);
/* After that failure: must the host forget that the class is open? */
bool hf_fail_open_is_withdrawn(const struct hf_session *session);
/* May a running job of an open class go on beyond its deadline? */
bool hf_fail_open_may_go_on(const struct hf_session *session);

#endif
