/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When and where a request is sent to a service with several addresses, and
 * when to give up. Pure: the caller passes the time, and does the sending.
 *
 * - A request begins at the address that answered last.
 * - After a failure the next address is tried at once. When all have failed,
 *   the next round follows after a back-off with jitter.
 * - A slow attempt stays open while the next one begins (a hedged request). The
 *   first answer counts. So no time limit has to tell slow from dead.
 */
#ifndef HF_BASE_RETRY_H
#define HF_BASE_RETRY_H

#include <stddef.h>

#include "base/time.h"

/* How many attempts of a request can be open. */
enum { HF_RETRY_SLOTS = 8 };

/* What the requests to one service share. Set the first two, zero the rest. */
struct hf_endpoints {
    size_t count;    /* of addresses; at least 1 */
    uint64_t random; /* any seed, for the jitter */
    size_t current;  /* the address that answered last */
    struct hf_time answered_at;
    struct hf_span latency; /* of the last answer that was due at once */
};

struct hf_retry_plan {
    /* Give up this long after the start, or after `wait`. Finite. */
    struct hf_span timeout;
    /* Begin new rounds for this long after the first failure. 0: try each
     * address once. */
    struct hf_span retry_for;
    /* Begin another attempt after this much silence; later if the service is
     * known to be slow. HF_SPAN_FOREVER: one attempt at a time. */
    struct hf_span hedge_after;
    struct hf_span wait; /* do not give up for this long, whatever happens */
    struct hf_span poll; /* a healthy service may hold its answer this long */
};

/* One request. Callers only read it. */
struct hf_retry {
    struct hf_endpoints *endpoints;
    struct hf_retry_plan plan;
    struct hf_attempt {
        bool is_open;
        size_t address;
        struct hf_time sent_at;
    } attempts[HF_RETRY_SLOTS];
    size_t first; /* address */
    size_t sent;  /* attempts so far */
    struct hf_time began_at;
    struct hf_time failed_at;   /* first */
    struct hf_time quiet_until; /* no new round before, as the service asked */
    struct hf_time send_at;
    struct hf_time give_up_at;
};

enum hf_retry_action {
    HF_RETRY_WAIT, /* for an answer, or until hf_retry_wake_at */
    /* Cancel what the slot had, and send to attempts[slot].address. */
    HF_RETRY_SEND,
    HF_RETRY_GIVE_UP /* cancel all attempts */
};

/* `endpoints` must outlive the request. */
void hf_retry_begin(struct hf_retry *retry, struct hf_endpoints *endpoints,
                    const struct hf_retry_plan *plan, struct hf_time now);
enum hf_retry_action hf_retry_next(struct hf_retry *retry, struct hf_time now,
                                   size_t *slot);
struct hf_time hf_retry_wake_at(const struct hf_retry *retry);
/* `retry_after` is the pause that the service has asked for, or 0. */
void hf_retry_failed(struct hf_retry *retry, size_t slot,
                     struct hf_span retry_after, struct hf_time now);
/* The request is over. The caller cancels the other attempts. */
void hf_retry_answered(struct hf_retry *retry, size_t slot, struct hf_time now);

/* The pause after `rounds` (1 or more) rounds of failures. It doubles from
 * 50 ms to 2 s, less up to a half by chance. Advances *random. */
struct hf_span hf_retry_backoff(size_t rounds, uint64_t *random);

#endif
