/* SPDX-License-Identifier: Apache-2.0 */
/* The last step of a request: its answer is counted, logged and sent. After
 * either function the exchange must not be used any more. */
#ifndef ARBITER_REPLY_REPLY_H
#define ARBITER_REPLY_REPLY_H

#include "arbiter/policy/policy.h"
#include "arbiter/reply/counters.h"

/* Set the two pointers, and zero the counters. */
struct replier {
    const struct arbiter_context *context;
    const struct policy *policy;
    struct counters counters;
};

/* Send the answer that `request` contains. A `status` of 0 stands for the usual
 * status of that answer. */
void reply_answer(struct replier *replier, struct hf_exchange *exchange,
                  int status, const struct hf_request *request);
/* Answer with an error. A `status` of 0 stands for the status of that error. */
void reply_error(struct replier *replier, struct hf_exchange *exchange,
                 int status, const struct hf_error *error);

#endif
