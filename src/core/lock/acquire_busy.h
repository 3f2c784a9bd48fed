/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells the client of an ACQUIRE what keeps it from getting the key. "We" are
 * the client of the operation, as in acquire.h. Private to the core.
 */
#ifndef HF_CORE_ACQUIRE_BUSY_H
#define HF_CORE_ACQUIRE_BUSY_H

#include "core/lock/acquire.h"

/*
 * Write the record that blocks us, the number of waiters and our position into
 * the request's answer. The submitter may read these while the request still
 * waits.
 */
void hf_acquire_report_blocker(struct hf_op *op,
                               const struct hf_acquire_seen *seen);

/* Return a static phrase for the trace that says why we cannot get the key. */
const char *hf_acquire_why_busy(const struct hf_acquire_seen *seen);

/*
 * Answer BUSY and end the operation. The answer is an error instead of BUSY if
 * an operator has frozen the key, or if a newer version of Holdfast wrote the
 * record of the hold.
 */
void hf_acquire_busy(struct hf_op *op, const struct hf_acquire_seen *seen);

#endif
