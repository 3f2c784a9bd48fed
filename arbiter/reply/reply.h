/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends the answers to API requests, and error answers. Each answer is counted
 * for the metrics, and is logged with --verbose. Both functions end the HTTP
 * exchange, so the caller must not use `exchange` afterwards.
 */
#ifndef ARBITER_REPLY_REPLY_H
#define ARBITER_REPLY_REPLY_H

#include "arbiter/policy/policy.h"
#include "arbiter/reply/counters.h"

/* To initialize this struct, set the two pointers and zero the counters. */
struct replier {
    const struct arbiter_context *context;
    const struct policy *policy;
    struct counters counters;
};

/* Send the answer that `request` contains. If `status` is 0, the HTTP status is
 * derived from the answer. */
void reply_answer(struct replier *replier, struct hf_exchange *exchange,
                  int status, const struct hf_request *request);
/* Answer with an error. If `status` is 0, the HTTP status is derived from the
 * error's code. */
void reply_error(struct replier *replier, struct hf_exchange *exchange,
                 int status, const struct hf_error *error);

#endif
