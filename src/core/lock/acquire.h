/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The ACQUIRE operation, which gets a hold on a key. op_acquire.c tries to get
 * the key and resolves unknown outcomes. It uses wait.h to wait in the queue,
 * acquire_job.h for the record of a job, and acquire_busy.h to answer BUSY.
 * Private to the core.
 *
 * In these files "we" and "our" refer to the client of the operation. To
 * "settle" is to find out for certain whether a write with an unknown outcome
 * was committed.
 *
 * The grant id identifies the request; if the client sends the request again,
 * each copy has the same grant id.
 */
#ifndef HF_CORE_ACQUIRE_H
#define HF_CORE_ACQUIRE_H

#include "core/op.h"

/*
 * The state says which store request is in progress, and so which function
 * handles the answer.
 */
enum hf_acquire_state {
    /* No store request is in progress. The operation may be waiting for the
     * epoch to be read, or for a timer. */
    HF_ACQUIRE_START,
    /* Read the key's records before trying to put the hold. With any store, we
     * read first if a quota applies, or if an operator has frozen the key. On
     * etcd, where a failed try costs a commit, we also read first if we have
     * tried before or if the store's cache does not show the key as free. */
    HF_ACQUIRE_READ,
    /* Read only the job's record, where we would otherwise try at once. */
    HF_ACQUIRE_READ_JOB,
    HF_ACQUIRE_TRY, /* Put the hold if the key is free. */
    /* Put our row into the queue. While the client then sleeps between polls,
     * it has no operation, only a struct hf_waiter; see op_wait.c. */
    HF_ACQUIRE_ENQUEUE,
    /* Take the key if it is our turn, and otherwise read the queue. */
    HF_ACQUIRE_POLL,
    HF_ACQUIRE_LEAVE, /* Delete our row from the queue. */
    /* After an unknown outcome: make a late commit impossible, and read what
     * has happened. */
    HF_ACQUIRE_SETTLE,
    /* An earlier copy of this request got the key in another session. Take over
     * that session. */
    HF_ACQUIRE_ADOPT,
    /* The key was granted after the client had gone. Release it. */
    HF_ACQUIRE_ORPHAN
};

/*
 * What the reads of hf_acquire_add_reads have found. A record that does not
 * exist is NULL. The pointers lead into the store's answer, so they are valid
 * until the next transaction begins.
 */
struct hf_acquire_seen {
    const struct hf_record *epoch;
    const struct hf_record *session;
    const struct hf_record *hold;
    const struct hf_record *share; /* our own shared hold */
    const struct hf_record *wait;  /* our own row in the queue */
    const struct hf_action_result *shares;
    const struct hf_action_result *waits;
};

/*
 * Change the state. Asserts that the table in op_acquire.c allows this
 * transition.
 */
void hf_acquire_set_state(struct hf_op *op, enum hf_acquire_state to);

/*
 * Return whether the queue of our key is so long that we should avoid reading
 * it; see hf_op_is_crowded.
 */
bool hf_acquire_is_crowded(const struct hf_op *op);

/*
 * Add reads of the epoch, our session and the key's records to one branch of
 * the transaction (HF_THEN or HF_OTHERWISE).
 */
void hf_acquire_add_reads(struct hf_op *op, enum hf_side side);

/*
 * Fill `seen` with the results of those reads, and remember the job's record.
 * The outcome of the transaction must be COMMITTED.
 */
void hf_acquire_get_reads(struct hf_op *op, struct hf_acquire_seen *seen);

/* Add the conditions that the epoch and session records are unchanged. */
void hf_acquire_guard(struct hf_op *op);

/*
 * Add the condition that the client has not cancelled this request with a
 * WITHDRAW (op_withdraw.c). The condition is needed in every transaction that
 * puts a request's first record, whether that record is a hold or a row in the
 * queue. Does nothing outside an arbiter.
 */
void hf_acquire_unless_withdrawn(struct hf_op *op);

/*
 * For a shared request, add the condition that our share does not exist yet.
 * Every transaction in which we try to get the share needs this condition.
 * Another copy of the request may have got the share already, in another
 * session, and its job may be running. Putting the share again would move it
 * from that job's lease to ours.
 */
void hf_acquire_unless_share_exists(struct hf_op *op);

/* Add a put of the session record, unless the session has one already. */
void hf_acquire_put_session(struct hf_op *op, enum hf_side side);

/*
 * Encode our holder record with the current time. Also encode our session
 * record, unless that is encoded already. Each call counts as one of the
 * request's `possible_writes`. op->request must not be NULL. If out of memory,
 * fails the operation and returns false.
 */
bool hf_acquire_encode(struct hf_op *op);

/* Return the path of the hold or share that we want to get. */
const char *hf_acquire_hold_path(const struct hf_op *op);

/*
 * Send the next store request, chosen by what is known so far: read, try, join
 * the queue, poll, or leave the queue. May end the operation instead.
 */
void hf_acquire_next_step(struct hf_op *op);

/*
 * Like hf_acquire_next_step, but count a retry, and fail the operation after
 * too many.
 */
void hf_acquire_retry(struct hf_op *op);

/*
 * If the reads show that the epoch record or the session record has changed,
 * retry or answer LOST, and return true. Otherwise do nothing and return false.
 */
bool hf_acquire_handle_stale(struct hf_op *op,
                             const struct hf_acquire_seen *seen);

/*
 * If the reads found a hold with our grant id and our session, return its
 * revision. Otherwise return 0.
 */
uint64_t hf_acquire_granted_at(const struct hf_op *op,
                               const struct hf_acquire_seen *seen);

/*
 * The key was granted at `revision`: answer GRANTED with the token. If the
 * client has gone, the key is released again, unless we run in an arbiter. An
 * arbiter keeps the hold until its session ends, because the client may have
 * learned of the grant from another arbiter.
 */
void hf_acquire_granted(struct hf_op *op, uint64_t revision);

/* Answer LOST, because the session has ended, and end the operation. */
void hf_acquire_lost(struct hf_op *op);

/*
 * The outcome of a write is unknown: send the transaction that settles it.
 * Fails the operation after too many retries.
 */
void hf_acquire_settle(struct hf_op *op);

/*
 * Handle the store's outcome FAILED while we have no row in the queue. After a
 * loss of data, the store refuses new records for a time (its grace period). If
 * the store is in that period and the client may still wait, the operation
 * tries again later. Otherwise the operation fails.
 */
void hf_acquire_failed(struct hf_op *op, const struct hf_store_request *store);

/*
 * Handle the store's outcomes REFUSED and UNKNOWN, and return true. For any
 * other outcome do nothing and return false.
 */
bool hf_acquire_handle_refusal(struct hf_op *op,
                               const struct hf_store_request *store);

/* Return whether the key has a hold with our grant id, in whichever session. */
bool hf_acquire_sees_own_grant(const struct hf_op *op,
                               const struct hf_acquire_seen *seen);

/*
 * A client may repeat a request whose answer it did not get. If the key already
 * has a hold with our grant id, answer with that hold, and adopt its session if
 * that differs from ours. Returns false if there is no such hold.
 */
bool hf_acquire_take_earlier_grant(struct hf_op *op,
                                   const struct hf_acquire_seen *seen);

#endif
