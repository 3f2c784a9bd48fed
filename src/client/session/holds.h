/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The holder's view of the holds under one lease (lease.h): when a grant may be
 * used, what a renewal lists, and what its answer means for each hold. These
 * are the rules S5, S8 and L8 of docs/protocol.md. This module does no I/O, and
 * allocates nothing.
 */
#ifndef HF_CLIENT_HOLDS_H
#define HF_CLIENT_HOLDS_H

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
    /* Its entry in the last renewal, or NULL. */
    const struct hf_hold_ref *listed;
    struct hf_own_hold *next;
};

/* A list of holds. All zeros is an empty list. */
struct hf_holds {
    struct hf_own_hold *first;
};

/* Fill `hold` from an ACQUIRE that was granted under `lease`, and add it. It
 * must be in no list, and must stay valid until it is removed. */
void hf_holds_add(struct hf_holds *holds, struct hf_own_hold *hold,
                  const struct hf_request *granted,
                  const struct hf_lease *lease, struct hf_time now);
/* Remove the hold if it is in the list. A renewal may be in flight. */
void hf_holds_remove(struct hf_holds *holds, const struct hf_own_hold *hold);

/* List the holds in a RENEW that is about to be sent. `room` must have an
 * element for each hold, and must stay valid until the answer is handled. */
void hf_holds_list(struct hf_holds *holds, struct hf_request *renewal,
                   struct hf_hold_ref *room);
/* Update the lease and the listed holds after that RENEW has succeeded. Returns
 * the result of hf_lease_renewed. */
bool hf_holds_renewed(struct hf_holds *holds, const struct hf_request *renewal,
                      struct hf_lease *lease, struct hf_time now);

/* Return true, and set `error` to OVERLOADED, after the fifth slow renewal. The
 * caller must then give up; otherwise it would keep renewing, and holding the
 * key, without ever starting the work. */
bool hf_hold_is_too_slow(const struct hf_own_hold *hold,
                         const struct hf_lease *lease, struct hf_error *error);

#endif
