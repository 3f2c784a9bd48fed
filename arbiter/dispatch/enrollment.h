/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the arbiter does for the requests JOIN_TOKEN_* and HOST_*, before and
 * after the lock service has changed their records (src/core/op_enrollment.c).
 * Only for arbiter/dispatch. See docs/internals/enrollment.md.
 */
#ifndef ARBITER_DISPATCH_ENROLLMENT_H
#define ARBITER_DISPATCH_ENROLLMENT_H

#include "arbiter/dispatch/pending.h"

bool enrollment_concerns(const struct hf_request *request);
/* Complete the input of an admitted request and submit it, or answer and free
 * it. */
void enrollment_begin(struct dispatcher *dispatcher,
                      struct pending_request *pending);
/* Complete the answer of the lock service, or turn it into an error. */
void enrollment_finish(const struct dispatcher *dispatcher,
                       struct hf_request *request);

#endif
