/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks the holds under one lease; see holds.h. */
#include "client/session/holds.h"

#include <string.h>

#include "base/duration.h"

enum { SLOW_RENEWALS_MAX = 5 };

void hf_holds_add(struct hf_holds *holds, struct hf_own_hold *hold,
                  const struct hf_request *granted,
                  const struct hf_lease *lease, struct hf_time now)
{
    *hold = (struct hf_own_hold){
        .ref.mode = granted->in.acquire.mode,
        .ref.token = granted->out.acquire.token,
        .state = HF_HOLD_UNCONFIRMED,
        .next = holds->first,
    };
    memcpy(hold->ref.key, granted->key, sizeof(hold->ref.key));
    memcpy(hold->ref.grant, granted->out.acquire.grant, HF_GRANT_ID_SIZE);
    holds->first = hold;
    if (!hf_lease_needs_renewal(lease, now))
        hold->state = HF_HOLD_CONFIRMED;
}

void hf_holds_remove(struct hf_holds *holds, const struct hf_own_hold *hold)
{
    struct hf_own_hold **at = &holds->first;

    while (*at && *at != hold)
        at = &(*at)->next;
    if (*at)
        *at = hold->next;
}

static bool are_all_gone(const struct hf_holds *holds)
{
    for (const struct hf_own_hold *hold = holds->first; hold;
         hold = hold->next) {
        if (hold->state != HF_HOLD_GONE)
            return false;
    }
    return true;
}

void hf_holds_list(struct hf_holds *holds, struct hf_request *renewal,
                   struct hf_hold_ref *room)
{
    /* A hold that is gone makes a renewal expensive, so it is left out. But an
     * empty list could end the whole session (rule L8). */
    bool lists_gone = are_all_gone(holds);
    size_t count = 0;

    for (struct hf_own_hold *hold = holds->first; hold; hold = hold->next) {
        hold->listed = NULL;
        if (hold->state != HF_HOLD_GONE || lists_gone) {
            hold->listed = &room[count];
            room[count++] = hold->ref;
        }
    }
    renewal->in.renew.holds = count ? room : NULL;
    renewal->in.renew.hold_count = count;
}

static void check_hold(struct hf_own_hold *hold, const struct hf_lease *lease,
                       struct hf_time now)
{
    if (!hold->listed->is_held)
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

bool hf_holds_renewed(struct hf_holds *holds, const struct hf_request *renewal,
                      struct hf_lease *lease, struct hf_time now)
{
    bool must_notify = hf_lease_renewed(
        lease, renewal->sent_at, hf_span_ms(renewal->out.renew.ttl_ms), now);

    for (struct hf_own_hold *hold = holds->first; hold; hold = hold->next) {
        if (hold->listed)
            check_hold(hold, lease, now);
    }
    return must_notify;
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
