/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the files that implement ACQUIRE: op_acquire.c (getting the
 * key, settling unknown outcomes), acquire_busy.c, acquire_min_hold.c and
 * op_wait.c (the queue).
 * Private to the core.
 */
#ifndef HF_CORE_ACQUIRE_H
#define HF_CORE_ACQUIRE_H

#include "core/op.h"

enum hf_acquire_state {
    HF_ACQUIRE_START,   /* no request sent; waits for the epoch or a timer */
    HF_ACQUIRE_READ,    /* read first, if a failed try would cost a commit */
    HF_ACQUIRE_LEASE,   /* get the lease for the minimum hold */
    HF_ACQUIRE_TRY,     /* put the hold if the key is free */
    HF_ACQUIRE_ENQUEUE, /* put our row into the queue; then, while we only wait,
                           there is no operation, see op_wait.c */
    HF_ACQUIRE_LOOK,    /* take the key if it is our turn, otherwise read */
    HF_ACQUIRE_LEAVE,   /* delete our row from the queue */
    HF_ACQUIRE_SETTLE,  /* make a late grant impossible, and read */
    HF_ACQUIRE_ADOPT,   /* take over the session of an earlier copy */
    HF_ACQUIRE_ORPHAN   /* granted after the client has gone: release it */
};

/* The results of the reads, in the order in which they are sent. */
struct hf_acquire_seen {
    const struct hf_record *epoch;
    const struct hf_record *session;
    const struct hf_record *hold;
    const struct hf_record *min_hold; /* one that keeps us out */
    const struct hf_record *share;    /* our own */
    const struct hf_record *wait;     /* our own */
    const struct hf_action_result *shares;
    const struct hf_action_result *waits;
    bool is_duplicate; /* see hf_min_hold_is_duplicate */
};

/* Change the state. A move that the table in op_acquire.c lacks is a bug. */
void hf_acquire_move(struct hf_op *op, enum hf_acquire_state to);
/* Do so many clients of this service wait for the key that the store should not
 * have to sort its queue for yet another? */
bool hf_acquire_is_crowded(const struct hf_op *op);
/* Add the reads to one side of the transaction; get their results after
 * COMMITTED. */
void hf_acquire_reads(struct hf_op *op, enum hf_side side);
void hf_acquire_see(struct hf_op *op, struct hf_acquire_seen *seen);
/* Add the conditions that the epoch and session records are unchanged. */
void hf_acquire_guard(struct hf_op *op);
/* A condition for whatever puts the first record of a grant; see op_withdraw.c.
 */
void hf_acquire_unless_withdrawn(struct hf_op *op);
/* A condition for every grant. A copy of the request may have got the share
 * already; putting it again would take it off the lease of a running job. */
void hf_acquire_spare_share(struct hf_op *op);
/* Also put the session record, if it does not exist yet. */
void hf_acquire_put_session(struct hf_op *op, enum hf_side side);
/* Encode our holder record with the current time, and our session record if we
 * do not have it yet. The client must still be there. False: the operation has
 * failed and ended. */
bool hf_acquire_encode(struct hf_op *op);
/* Path of the hold or share that we want to get. */
const char *hf_acquire_mine(const struct hf_op *op);

/* Start the next round; what it does depends on what is known. */
void hf_acquire_go(struct hf_op *op);
/* The same, but fail after too many rounds. */
void hf_acquire_retry(struct hf_op *op);
/* If the epoch or session record has changed, handle that and return true. */
bool hf_acquire_stale(struct hf_op *op, const struct hf_acquire_seen *seen);
/* The revision of our grant, if the reads found it; otherwise 0. */
uint64_t hf_acquire_granted_at(const struct hf_op *op,
                               const struct hf_acquire_seen *seen);
void hf_acquire_granted(struct hf_op *op, uint64_t revision);
/* Put the holder that blocks us and our place into the request. Its owner may
 * read them even while it waits. */
void hf_acquire_tell_who(struct hf_op *op, const struct hf_acquire_seen *seen);
/* What keeps us from getting the key? */
const char *hf_acquire_why_busy(const struct hf_acquire_seen *seen);
void hf_acquire_busy(struct hf_op *op, const struct hf_acquire_seen *seen);
void hf_acquire_lost(struct hf_op *op);
void hf_acquire_settle(struct hf_op *op);
/* Handle the answer FAILED, while we have no row in the queue. */
void hf_acquire_failed(struct hf_op *op, const struct hf_store_request *store);
/* Handle the answers REFUSED and UNKNOWN. False for any other. */
bool hf_acquire_refused(struct hf_op *op, const struct hf_store_request *store);

/* ---- acquire_min_hold.c ---- */

/* For hf_acquire_see: if the minimum hold that was read is a duplicate window
 * that we may pass, take it out of `seen`, and remember its revision. */
void hf_acquire_see_min_hold(struct hf_op *op, struct hf_acquire_seen *seen);
/* Call this before a transaction that may grant the key. False: the lease for
 * our minimum hold has been requested, in the state LEASE. */
bool hf_acquire_need_lease(struct hf_op *op);
/* Take the answer COMMITTED in that state. False: another one will follow. */
bool hf_acquire_take_lease(struct hf_op *op);
/* Add our minimum hold to that transaction, if there is one. */
void hf_acquire_put_min_hold(struct hf_op *op);
/* Call this with each answer. It revokes a lease that was sent in vain. */
void hf_acquire_check_lease(struct hf_op *op);

/* ---- op_wait.c ---- */
void hf_wait_enqueue(struct hf_op *op);
void hf_wait_enqueued(struct hf_op *op);
void hf_wait_look(struct hf_op *op);
void hf_wait_looked(struct hf_op *op);
void hf_wait_stay(struct hf_op *op);
void hf_wait_leave(struct hf_op *op);
void hf_wait_left(struct hf_op *op);

#endif
