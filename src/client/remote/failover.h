/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends one HTTP request to whichever arbiter answers it. base/retry.h decides
 * when and where each attempt is sent, and a client from client/remote/http.h
 * sends it. An attempt has failed, and may be retried, in three cases: it gets
 * no answer, it gets an error that a proxy has generated, or it gets a status
 * above 500. The exception is the 503 of a sealed store (one that may have lost
 * data), which is a final answer. A 401, and a refusal that is marked as
 * foreign, are failures until a majority of the addresses has sent one. See
 * docs/internals/failover.md.
 */
#ifndef HF_CLIENT_FAILOVER_H
#define HF_CLIENT_FAILOVER_H

#include "client/remote/http.h"

/* How long to wait for an answer, unless a lease sets the limit. This allows
 * 10 s for a TLS handshake and 10 s for the answer, with 5 s to spare. */
#define HF_FAILOVER_TIMEOUT hf_duration_ms(25000)
/* If a read-only request has no answer after this time, it is also sent to the
 * next address (a hedged request). */
#define HF_FAILOVER_HEDGE hf_duration_ms(1000)

/* What to tell a host that reaches none of the arbiters that it knows. */
#define HF_REPLACED_ADVICE                                                     \
    "if all servers were replaced, run lockctl host enroll with a new join "   \
    "token"

/* The state of one request. The caller sets the first four members and zeroes
 * the rest. The struct must not be moved while it is in use. */
struct hf_failover {
    struct hf_http_client *http;
    struct hf_http_request request; /* the caller may change it between steps */
    struct hf_retry_plan plan;
    /* Never repeat the request if an attempt may have been carried out. */
    bool at_most_once;

    /* The result: the call that was answered, or NULL. It is valid until the
     * next hf_failover_begin or hf_failover_clear. */
    const struct hf_http_call *answer;
    struct hf_time sent_at; /* when the answered attempt was sent */
    /* The number of attempts that were sent without a definite result, and so
     * may still take effect. hf_failover_clear adds the attempts that it
     * cancels. The count is never reset. */
    unsigned int unanswered_copies;
    /* An at_most_once request has failed, but may have been carried out. */
    bool is_unsettled;
    bool is_timed_out; /* the timeout in `plan` has passed */

    bool is_probing;
    /* The request has been repeated after a 401, which is done only once. */
    bool has_reauthenticated;
    /* The addresses that have sent a 401, or a refusal marked as foreign. */
    bool has_refused[HF_ADDRESSES_MAX];
    unsigned int list_version; /* of the addresses in `has_refused` */
    struct hf_retry retry;
    struct hf_http_call calls[HF_RETRY_SLOTS];
    /* The last error of each address. A connection error does not replace an
     * earlier refusal. */
    struct hf_error causes[HF_ADDRESSES_MAX];
};

/* Start the request, or restart it. Nothing is sent until the first
 * hf_failover_step. */
void hf_failover_begin(struct hf_failover *failover, struct hf_time now);
/* Handle finished attempts, and send new attempts that are due. Call this after
 * each `run` of the HTTP client, and at hf_retry_wake_at. Returns true when the
 * request has been answered or has finally failed. */
bool hf_failover_step(struct hf_failover *failover, struct hf_time now);
/* Count `answer` as a failed attempt, because no arbiter can have sent it. The
 * request goes on with the next hf_failover_step, so `at_most_once` must not be
 * set. */
void hf_failover_reject(struct hf_failover *failover,
                        const struct hf_error *why, struct hf_time now);
/*
 * Set `error` to the reason why the request has no answer (yet), and return its
 * code. The message lists the cause for each address that was tried. The code
 * is UNAVAILABLE if all those addresses were merely unavailable. If an attempt
 * has failed with another code, such as OVERLOADED when an arbiter or a proxy
 * refuses the request, the result is the first such code in the order of the
 * addresses. A refusal that has not found its majority comes last.
 */
enum hf_err hf_failover_error(const struct hf_failover *failover,
                              struct hf_error *error);
/* Cancel all attempts, and free the answer. */
void hf_failover_clear(struct hf_failover *failover);

#endif
