/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The holder's view of the hold under its lease (lease.h): when a grant may be
 * used, and what the answer to a renewal means for it. These are the rules S5
 * and S8 of docs/protocol.md. This module does no I/O, and allocates nothing.
 */
#ifndef HF_CLIENT_HOLD_H
#define HF_CLIENT_HOLD_H

#include "api/request.h"
#include "client/session/lease.h"

enum hf_hold_state {
    /* The grant may have expired on its way. Renew before the work starts. */
    HF_HOLD_UNCONFIRMED,
    /* The key may be used for as long as the lease's verdict allows. */
    HF_HOLD_CONFIRMED,
    /* A renewal has reported that the hold does not exist. This is final. */
    HF_HOLD_GONE
};

/* Other modules may read the members, but only the functions below change
 * them. */
struct hf_own_hold {
    struct hf_hold_ref ref;
    enum hf_hold_state state;
    /* The renewals that could not confirm the hold, because the next renewal
     * was already due when their answer arrived. */
    unsigned slow_renewals;
};

/* Fill `hold` from an ACQUIRE that was granted under `lease`. */
void hf_hold_granted(struct hf_own_hold *hold, const struct hf_request *granted,
                     const struct hf_lease *lease, struct hf_time now);
/* Update the hold after a successful renewal, which `lease` must already
 * reflect. `is_held` says whether the renewal has found the hold. */
void hf_hold_renewed(struct hf_own_hold *hold, bool is_held,
                     const struct hf_lease *lease, struct hf_time now);

/* Return true, and set `error` to OVERLOADED, after the fifth slow renewal. The
 * caller must then give up; otherwise it would keep renewing, and holding the
 * key, without ever starting the work. */
bool hf_hold_is_too_slow(const struct hf_own_hold *hold,
                         const struct hf_lease *lease, struct hf_error *error);

#endif
