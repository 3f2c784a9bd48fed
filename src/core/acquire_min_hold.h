/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks and creates minimum holds for an ACQUIRE. A minimum hold is a record
 * that keeps a key taken for some time after its grant, even if the key is
 * released (core/min_hold.h). "We" are the client of the operation, as in
 * acquire.h. Private to the core.
 */
#ifndef HF_CORE_ACQUIRE_MIN_HOLD_H
#define HF_CORE_ACQUIRE_MIN_HOLD_H

#include "core/acquire.h"

/*
 * Part of hf_acquire_get_reads: examine the minimum hold that was read. Sets
 * seen->is_duplicate if it shows that another client has just run the same job.
 *
 * The minimum hold may be a duplicate window, a weaker kind that blocks only
 * some requests. If it is a window that does not block us, set seen->min_hold
 * to NULL, so that the window does not count as a blocker. The window's
 * revision is saved, because our grant will require the window to be unchanged.
 */
void hf_acquire_check_window(struct hf_op *op, struct hf_acquire_seen *seen);

/*
 * Call this before a transaction that may grant the key. Returns true if we
 * need no lease for a minimum hold, or have one. Otherwise requests the lease,
 * enters the state LEASE and returns false.
 */
bool hf_acquire_need_lease(struct hf_op *op);

/*
 * Handle the outcome COMMITTED in the state LEASE. Returns true if the lease is
 * ready, and false if this function has sent a second store request, which
 * marks the lease as started (see hf_op_start_fixed_lease).
 */
bool hf_acquire_take_lease(struct hf_op *op);

/*
 * If we have a lease for a minimum hold, add the put of that minimum hold to
 * the granting transaction.
 */
void hf_acquire_put_min_hold(struct hf_op *op);

/*
 * Call this with each answer of the store. If the transaction contained the put
 * of our minimum hold, and that put certainly did not take effect, this revokes
 * the unused lease.
 */
void hf_acquire_check_lease(struct hf_op *op);

#endif
