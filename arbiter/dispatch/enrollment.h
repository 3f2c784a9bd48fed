/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The arbiter's part in the requests JOIN_TOKEN_* and HOST_*. This module
 * prepares the input of such a request. The lock service then updates the
 * records of join tokens and hosts (src/core/access/op_enrollment.c). After
 * that, this module signs a certificate if the request needs one. This module
 * is private to arbiter/dispatch. See docs/internals/enrollment.md.
 */
#ifndef ARBITER_DISPATCH_ENROLLMENT_H
#define ARBITER_DISPATCH_ENROLLMENT_H

#include "arbiter/dispatch/pending.h"

/* Is this one of the requests that this module handles? */
bool enrollment_handles(const struct hf_request *request);
/* Check and complete the input of an admitted request, and submit it to the
 * lock service. If the lock service is not needed, or the input is invalid,
 * this answers the request and frees `pending`. */
void enrollment_begin(struct dispatcher *dispatcher,
                      struct pending_request *pending);
/* Call this with each answer. If the lock service has recorded an enrollment
 * that replaces earlier ones, this has the policy revoke their certificates,
 * and returns true. The request is then answered a second time. */
bool enrollment_continue(struct dispatcher *dispatcher,
                         struct pending_request *pending);
/* Complete the lock service's answer, for example with a signed certificate. If
 * that fails, the answer becomes FAILED. */
void enrollment_finish(const struct dispatcher *dispatcher,
                       struct hf_request *request);

#endif
