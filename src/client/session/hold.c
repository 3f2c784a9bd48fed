/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks the hold under a lease; see hold.h. */
#include "client/session/hold.h"

#include <string.h>

#include "base/duration.h"

enum { SLOW_RENEWALS_MAX = 5 };

void hf_hold_granted(struct hf_own_hold *hold, const struct hf_request *granted,
                     const struct hf_lease *lease, struct hf_time now)
{
    *hold = (struct hf_own_hold){
        .ref.mode = granted->in.acquire.mode,
        .ref.token = granted->out.acquire.token,
        .state = HF_HOLD_UNCONFIRMED,
    };
    memcpy(hold->ref.key, granted->key, sizeof(hold->ref.key));
    memcpy(hold->ref.grant, granted->out.acquire.grant, HF_GRANT_ID_SIZE);
    if (!hf_lease_needs_renewal(lease, now))
        hold->state = HF_HOLD_CONFIRMED;
}

void hf_hold_renewed(struct hf_own_hold *hold, bool is_held,
                     const struct hf_lease *lease, struct hf_time now)
{
    if (!is_held)
        hold->state = HF_HOLD_GONE;
    if (hold->state != HF_HOLD_UNCONFIRMED)
        return;
    /* The process may have been stalled during this renewal too, so check the
     * age of the lease again. */
    if (hf_lease_needs_renewal(lease, now))
        hold->slow_renewals++;
    else
        hold->state = HF_HOLD_CONFIRMED;
}

bool hf_hold_is_too_slow(const struct hf_own_hold *hold,
                         const struct hf_lease *lease, struct hf_error *error)
{
    if (hold->slow_renewals < SLOW_RENEWALS_MAX)
        return false;
    (void)hf_error_set(error, HF_ERR_OVERLOADED,
                       "answers of the arbiter take more than a third of the "
                       "TTL (%s); use a longer TTL",
                       hf_duration_print(lease->deadline.ttl).text);
    return true;
}
