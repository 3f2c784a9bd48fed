/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the deadline by which a job must have stopped if its lease is not
 * renewed; see deadline.h.
 */
#include "client/session/deadline.h"

/* The deadline comes TTL/RATE_SHARE before the TTL runs out, to allow for
 * clocks that run at different rates. 1/128 covers an error of 7,812 ppm, and
 * even a bad quartz crystal is off by only a few hundred ppm. */
#define RATE_SHARE 128
/* A lease is renewed this many times per TTL, so there is time to retry a
 * renewal that fails. */
#define RENEWALS 3
/* The delay before a failed renewal is retried is the usual interval between
 * renewals divided by RETRIES, but at least retry_least and at most
 * retry_most. */
#define RETRIES 4

static const struct hf_duration retry_least = {INT64_C(20000000)};
static const struct hf_duration retry_most = {INT64_C(1000000000)};
static const struct hf_duration grace_most = {INT64_C(10000000000)};

static struct hf_duration retry_duration(struct hf_duration ttl)
{
    struct hf_duration duration = {ttl.ns / (RENEWALS * RETRIES)};

    if (duration.ns < retry_least.ns)
        return retry_least;
    return duration.ns > retry_most.ns ? retry_most : duration;
}

struct hf_time hf_deadline_kill_at(const struct hf_deadline *deadline)
{
    int64_t ttl = deadline->ttl.ns;

    return hf_time_add(deadline->sent_at,
                       (struct hf_duration){ttl - ttl / RATE_SHARE});
}

struct hf_time hf_deadline_term_at(const struct hf_deadline *deadline)
{
    return hf_time_sub(hf_deadline_kill_at(deadline), deadline->grace);
}

struct hf_time hf_deadline_renew_at(const struct hf_deadline *deadline)
{
    return hf_time_add(deadline->sent_at,
                       (struct hf_duration){deadline->ttl.ns / RENEWALS});
}

struct hf_time hf_deadline_retry_at(const struct hf_deadline *deadline,
                                    struct hf_time now)
{
    return hf_time_add(now, retry_duration(deadline->ttl));
}

struct hf_duration hf_deadline_default_grace(struct hf_duration ttl)
{
    struct hf_duration grace = {ttl.ns / 4};

    return grace.ns > grace_most.ns ? grace_most : grace;
}

bool hf_deadline_grace_fits(struct hf_duration ttl, struct hf_duration grace)
{
    int64_t needed = ttl.ns / RENEWALS + 2 * retry_duration(ttl).ns;

    /* The comparisons are arranged so that no operation can overflow. */
    return grace.ns >= 0 && needed <= ttl.ns - ttl.ns / RATE_SHARE &&
           grace.ns <= ttl.ns - ttl.ns / RATE_SHARE - needed;
}
