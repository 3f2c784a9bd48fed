/* SPDX-License-Identifier: Apache-2.0 */
#include "client/fail_open.h"

static bool can_nobody_decide(const struct hf_session *session)
{
    return hf_session_error(session)->code == HF_ERR_UNAVAILABLE;
}

/* A holder that we have seen goes on running, since its class is open. */
bool hf_fail_open_may_start(const struct hf_session *session,
                            bool has_seen_holder)
{
    return can_nobody_decide(session) && !has_seen_holder;
}

/* The class is gone, or no longer for us. And a freeze should outlast the
 * arbiter. */
bool hf_fail_open_is_withdrawn(const struct hf_session *session)
{
    enum hf_err err = hf_session_error(session)->code;

    return err == HF_ERR_CONFIG || err == HF_ERR_DENIED || err == HF_ERR_FROZEN;
}

bool hf_fail_open_may_go_on(const struct hf_session *session)
{
    return hf_session_in_doubt(session) && can_nobody_decide(session);
}
