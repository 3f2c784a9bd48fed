/* SPDX-License-Identifier: Apache-2.0 */
/* The rules for running a job without a lock; see fail_open.h. */
#include "client/session/fail_open.h"

enum hf_failure hf_failure_of(enum hf_err code)
{
    /* The switch has no default, so that the compiler warns when a new error
     * code is not classified. */
    switch (code) {
    case HF_ERR_UNAVAILABLE:
        return HF_FAILURE_OUTAGE;
    /* The class no longer exists, we may no longer use it, or an operator has
     * frozen the key (stopped all grants of it). These refusals must stay in
     * effect even if the arbiters then become unreachable. */
    case HF_ERR_CONFIG:
    case HF_ERR_DENIED:
    case HF_ERR_FROZEN:
        return HF_FAILURE_REFUSED_PERMANENTLY;
    case HF_ERR_SEALED:
    case HF_ERR_SUSPENDED:
    case HF_ERR_OVERLOADED:
    case HF_ERR_QUOTA:
    case HF_ERR_OUTDATED:
    case HF_ERR_CLOCK:
    case HF_ERR_NOSPACE:
    case HF_ERR_NOMEM:
    case HF_ERR_DAMAGED:
    case HF_ERR_INTERNAL:
    case HF_ERR_USAGE:
    case HF_ERR_BUSY:
    case HF_ERR_LOST:
    case HF_ERR_NOT_HELD:
    /* An arbiter never returns the remaining codes. */
    case HF_ERR_OK:
    case HF_ERR_UNVERIFIED:
    case HF_ERR_REJECTED:
    case HF_ERR_STALE:
    case HF_ERR_OTHER_SESSION:
    case HF_ERR_REPEATED:
    case HF_ERR_NO_TOKEN:
    case HF_ERR_UNFENCED:
    case HF_ERR_OTHER_KEY:
    case HF_ERR_UNSETTLED:
    case HF_ERR_COUNT:
        break;
    }
    return HF_FAILURE_REFUSED;
}

static enum hf_failure failure_of(const struct hf_session *session)
{
    return hf_failure_of(hf_session_error(session)->code);
}

/* Do not start without the lock if we have seen another holder. That holder's
 * job may also continue without a lock during the outage, so the two jobs would
 * probably overlap. */
bool hf_fail_open_may_start(const struct hf_session *session,
                            bool has_seen_holder)
{
    return failure_of(session) == HF_FAILURE_OUTAGE && !has_seen_holder;
}

bool hf_fail_open_is_withdrawn(const struct hf_session *session)
{
    return failure_of(session) == HF_FAILURE_REFUSED_PERMANENTLY;
}

bool hf_fail_open_may_go_on(const struct hf_session *session)
{
    return hf_session_in_doubt(session) &&
           failure_of(session) == HF_FAILURE_OUTAGE;
}
