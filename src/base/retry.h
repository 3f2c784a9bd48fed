/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when and where to send a request to a service with several addresses,
 * and when to give up. The module does no I/O: the caller passes the time, and
 * does the sending. The section "Failover" of docs/protocol.md has the numbers.
 *
 * - A request begins at the address that answered last.
 * - After a failure the next address is tried at once. When all have failed,
 *   the next round follows after a back-off with jitter.
 * - A slow attempt stays open while the next attempt begins (a hedged request),
 *   and the first answer counts. So no timeout has to tell a slow server from a
 *   dead one.
 * - The more addresses are silent, the likelier it is that the service is busy.
 *   So the delay before a hedge grows with their number, and has jitter. But
 *   every address gets an attempt before the request times out.
 * - The delay before the first hedge begins again when the attempt makes
 *   progress. So a client does not take its own slowness, or the sum of several
 *   short waits, for silence.
 */
#ifndef HF_BASE_RETRY_H
#define HF_BASE_RETRY_H

#include <stddef.h>

#include "base/time.h"

/* How many attempts of one request can be open at a time. */
enum { HF_RETRY_SLOTS = 8 };

/*
 * The state that all requests to one service share. Set the first two members,
 * and zero the rest.
 */
struct hf_endpoints {
    /* The number of addresses; at least 1. It may change during a request. */
    size_t count;
    uint64_t random; /* any seed, for the jitter */
    size_t current;  /* the address that answered last */
    struct hf_time answered_at;
};

struct hf_retry_plan {
    /*
     * Give up when `wait` + `timeout` has passed since the request began.
     * `timeout` must be finite.
     */
    struct hf_duration timeout;
    /*
     * For this long after the first failure, keep beginning new rounds. A round
     * is one attempt at each address. If this and `wait` are both 0, no new
     * round begins once all attempts have failed.
     */
    struct hf_duration retry_for;
    /* If an attempt has had no answer for this long, begin another attempt in
     * parallel. The delay is shorter if `timeout` requires that.
     * HF_DURATION_FOREVER allows only one attempt at a time. */
    struct hf_duration hedge_after;
    /* Try each address only once, whatever becomes of the attempts. */
    bool is_one_round;
    /* Fit more attempts into `timeout`, because a lock depends on it. */
    bool is_renewal;
    /* Keep trying for at least this long, whatever happens. */
    struct hf_duration wait;
    /* For a long poll: how long a healthy service may delay its answer. */
    struct hf_duration poll;
};

/* The state of one request. Callers may read it, but must not change it. */
struct hf_retry {
    struct hf_endpoints *endpoints;
    struct hf_retry_plan plan;
    struct hf_attempt {
        bool is_open;
        size_t address;
        struct hf_time sent_at;
    } attempts[HF_RETRY_SLOTS];
    size_t first; /* the address of the first attempt */
    size_t sent;  /* the number of attempts so far */
    struct hf_time began_at;
    struct hf_time failed_at; /* the time of the first failure */
    /* The service has asked us not to begin a new round before this time. */
    struct hf_time quiet_until;
    /* Since when the delay before the next hedge has been running, or
     * HF_TIME_NEVER if `send_at` is due to a failure. */
    struct hf_time silent_since;
    /* Progress does not move `send_at` beyond this time. */
    struct hf_time postpone_until;
    struct hf_time send_at;
    struct hf_time give_up_at;
};

enum hf_retry_action {
    HF_RETRY_WAIT, /* Wait for an answer, or until hf_retry_wake_at. */
    /* Cancel any earlier attempt in the slot, and send to
     * attempts[slot].address. */
    HF_RETRY_SEND,
    HF_RETRY_GIVE_UP /* Cancel all attempts. */
};

/* Begin a request. `endpoints` must outlive it; `plan` is copied. */
void hf_retry_begin(struct hf_retry *retry, struct hf_endpoints *endpoints,
                    const struct hf_retry_plan *plan, struct hf_time now);

/* Return what to do now. For HF_RETRY_SEND, set *slot to the new attempt. */
enum hf_retry_action hf_retry_next(struct hf_retry *retry, struct hf_time now,
                                   size_t *slot);

/* Return when to call hf_retry_next again if no answer arrives. */
struct hf_time hf_retry_wake_at(const struct hf_retry *retry);

/*
 * Report that an open attempt made progress at the time `at`. That postpones
 * the first hedge. A repeated report has no effect.
 */
void hf_retry_progressed(struct hf_retry *retry, struct hf_time at);

/*
 * Report that the attempt in `slot` has failed. `retry_after` is the pause that
 * the service has asked for, or 0.
 */
void hf_retry_failed(struct hf_retry *retry, size_t slot,
                     struct hf_duration retry_after, struct hf_time now);

/*
 * Report that the attempt in `slot` was answered, which ends the request. The
 * caller cancels the other attempts.
 */
void hf_retry_answered(struct hf_retry *retry, size_t slot, struct hf_time now);

/*
 * Return the pause after `rounds` (1 or more) failed rounds. It doubles from 50
 * ms up to 2 s, and a random part of up to half is subtracted. Advances
 * *random.
 */
struct hf_duration hf_retry_backoff(size_t rounds, uint64_t *random);

/* Return a number from 0 to `limit` - 1, and advance *random. */
int64_t hf_random_below(int64_t limit, uint64_t *random);

#endif
