/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One HTTP request to whichever arbiter answers it: the policy of base/retry.h,
 * carried out with a client of client/http.h. No answer, the status 503, and a
 * proxy's own errors are failures. See docs/internals/failover.md.
 */
#ifndef HF_CLIENT_FAILOVER_H
#define HF_CLIENT_FAILOVER_H

#include "client/http.h"

/* How long to wait for an answer if no lease says so. It is enough for a TLS
 * handshake and an answer of 10 s each. */
#define HF_FAILOVER_TIMEOUT hf_span_ms(25000)
/* When a request that only reads also goes to the next address. */
#define HF_FAILOVER_HEDGE hf_span_ms(1000)

/* The caller sets the first four and zeroes the rest. It must not move. */
struct hf_failover {
    struct hf_http_client *http;
    struct hf_http_request request; /* may change between two steps */
    struct hf_retry_plan plan;
    bool at_most_once; /* not again if it may have been carried out */

    /* The result: an answer, valid until the next begin or clear; or NULL. */
    const struct hf_http_call *answer;
    struct hf_time sent_at; /* of the attempt that was answered */
    /* Attempts that were sent, and may still take effect. hf_failover_clear
     * adds those that it cancels; nothing resets it. */
    unsigned int stray_copies;
    bool is_unsettled; /* with at_most_once: it may have been done */
    bool is_timed_out; /* the timeout of `plan` has passed */

    bool is_probing;
    bool has_reauthenticated; /* once for each request; see take_call */
    struct hf_retry retry;
    struct hf_http_call calls[HF_RETRY_SLOTS];
    struct hf_error causes[HF_ADDRESSES_MAX]; /* the last of each address */
};

/* Also begins it anew. Nothing is sent before the first step. */
void hf_failover_begin(struct hf_failover *failover, struct hf_time now);
/* Call this after each `run` of the client, and at hf_retry_wake_at. True: it
 * is over. */
bool hf_failover_step(struct hf_failover *failover, struct hf_time now);
/* Why there is no answer, or none yet: each address with its cause. The code is
 * UNAVAILABLE only if no arbiter has chosen to refuse. */
enum hf_err hf_failover_error(const struct hf_failover *failover,
                              struct hf_error *error);
/* Cancel all attempts, and free the answer. */
void hf_failover_clear(struct hf_failover *failover);

#endif
