/* SPDX-License-Identifier: Apache-2.0 */
#include "client/fail_open.h"

enum hf_failure hf_failure_of(enum hf_err code)
{
    /* No default, so that the compiler asks about each new error. */
    switch (code) {
    case HF_ERR_UNAVAILABLE:
        return HF_FAILURE_NOBODY_DECIDES;
    /* The class is gone, or no longer for us. And a freeze should outlast the
     * arbiter. */
    case HF_ERR_CONFIG:
    case HF_ERR_DENIED:
    case HF_ERR_FROZEN:
        return HF_FAILURE_NO_FOR_GOOD;
    case HF_ERR_SEALED:
    case HF_ERR_SUSPENDED:
    case HF_ERR_OVERLOADED:
    case HF_ERR_QUOTA:
    case HF_ERR_OUTDATED:
    case HF_ERR_NOSPACE:
    case HF_ERR_NOMEM:
    case HF_ERR_DAMAGED:
    case HF_ERR_INTERNAL:
    case HF_ERR_USAGE:
    case HF_ERR_BUSY:
    case HF_ERR_LOST:
    case HF_ERR_NOT_HELD:
    /* No arbiter gives the rest. */
    case HF_ERR_OK:
    case HF_ERR_REJECTED:
    case HF_ERR_STALE:
    case HF_ERR_OTHER_GRANT:
    case HF_ERR_REPEATED:
    case HF_ERR_NO_TOKEN:
    case HF_ERR_UNFENCED:
    case HF_ERR_OTHER_KEY:
    case HF_ERR_UNSETTLED:
    case HF_ERR_COUNT:
        break;
    }
    return HF_FAILURE_NO;
}

static enum hf_failure failure_of(const struct hf_session *session)
{
    return hf_failure_of(hf_session_error(session)->code);
}

/* A holder that we have seen goes on running, since its class is open. */
bool hf_fail_open_may_start(const struct hf_session *session,
                            bool has_seen_holder)
{
    return failure_of(session) == HF_FAILURE_NOBODY_DECIDES && !has_seen_holder;
}

bool hf_fail_open_is_withdrawn(const struct hf_session *session)
{
    return failure_of(session) == HF_FAILURE_NO_FOR_GOOD;
}

bool hf_fail_open_may_go_on(const struct hf_session *session)
{
    return hf_session_in_doubt(session) &&
           failure_of(session) == HF_FAILURE_NOBODY_DECIDES;
}
