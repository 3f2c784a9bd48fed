/* SPDX-License-Identifier: Apache-2.0 */
/* Retries and hedges a request across several addresses; see base/retry.h. */
#include "base/retry.h"

enum { BACKOFF_FIRST_MS = 50, BACKOFF_MOST_MS = 2000 };

/* The longest pause that a service can ask for. */
#define RETRY_AFTER_MAX hf_duration_ms(4000)
/* How many attempts at least must fit into the timeout of a request. */
enum { ATTEMPTS_MIN = 3, RENEWAL_ATTEMPTS_MIN = 8 };

int64_t hf_random_below(int64_t limit, uint64_t *random)
{
    /* This is a linear congruential generator, so only its high bits are
     * used. */
    *random = *random * UINT64_C(6364136223846793005) + 1;
    return (int64_t)(*random >> 33) % limit;
}

struct hf_duration hf_retry_backoff(size_t rounds, uint64_t *random)
{
    int64_t ms = BACKOFF_FIRST_MS;

    while (--rounds && ms < BACKOFF_MOST_MS)
        ms *= 2;
    if (ms > BACKOFF_MOST_MS)
        ms = BACKOFF_MOST_MS;
    return hf_duration_ms(ms - hf_random_below(ms / 2, random));
}

void hf_retry_begin(struct hf_retry *retry, struct hf_endpoints *endpoints,
                    const struct hf_retry_plan *plan, struct hf_time now)
{
    *retry = (struct hf_retry){
        .endpoints = endpoints,
        .plan = *plan,
        .first = endpoints->current,
        .began_at = now,
        .failed_at = HF_TIME_NEVER,
        .silent_since = HF_TIME_NEVER,
        .send_at = now,
        .give_up_at = hf_time_add(hf_time_add(now, plan->wait), plan->timeout),
    };
}

static bool has_open_attempt(const struct hf_retry *retry, size_t address)
{
    for (size_t i = 0; i < HF_RETRY_SLOTS; i++) {
        if (retry->attempts[i].is_open && retry->attempts[i].address == address)
            return true;
    }
    return false;
}

/* Return how many addresses have an open attempt. */
static int64_t count_silent(const struct hf_retry *retry)
{
    int64_t count = 0;

    for (size_t address = 0; address < retry->endpoints->count; address++)
        count += has_open_attempt(retry, address);
    return count;
}

/*
 * Return a free slot, or else the slot of the oldest attempt. An open attempt
 * in slot 0 is never replaced, because the first attempt may be merely slow and
 * may still be answered.
 */
static size_t pick_slot(const struct hf_retry *retry)
{
    size_t oldest = 1;

    for (size_t i = 0; i < HF_RETRY_SLOTS; i++) {
        const struct hf_attempt *attempt = &retry->attempts[i];

        if (!attempt->is_open)
            return i;
        if (i && attempt->sent_at.ns < retry->attempts[oldest].sent_at.ns)
            oldest = i;
    }
    return oldest;
}

/* Return the longest delay between attempts that lets the request reach every
 * address before it times out. */
static struct hf_duration longest_delay(const struct hf_retry *retry)
{
    size_t attempts =
        retry->plan.is_renewal ? RENEWAL_ATTEMPTS_MIN : ATTEMPTS_MIN;

    if (attempts < retry->endpoints->count)
        attempts = retry->endpoints->count;
    return (struct hf_duration){retry->plan.timeout.ns / (int64_t)attempts};
}

/*
 * Return when to send another attempt if the attempt that was just sent stays
 * unanswered.
 */
static struct hf_time hedge_at(const struct hf_retry *retry, struct hf_time now)
{
    const struct hf_retry_plan *plan = &retry->plan;
    struct hf_duration delay = plan->hedge_after;
    struct hf_duration share = {plan->timeout.ns / HF_RETRY_SLOTS};

    if (delay.ns == HF_DURATION_FOREVER.ns ||
        (plan->is_one_round && retry->sent >= retry->endpoints->count))
        return HF_TIME_NEVER;
    delay.ns -=
        delay.ns / 1000 * hf_random_below(250, &retry->endpoints->random);
    delay.ns *= count_silent(retry);
    delay = hf_duration_min(delay, longest_delay(retry));
    if (retry->sent >= retry->endpoints->count)
        delay = hf_duration_max(delay, share);
    if (retry->sent > 1)
        return hf_time_add(now, delay);
    return hf_time_add(hf_time_add(now, plan->poll), delay);
}

enum hf_retry_action hf_retry_next(struct hf_retry *retry, struct hf_time now,
                                   size_t *slot)
{
    if (hf_time_reached(retry->give_up_at, now))
        return HF_RETRY_GIVE_UP;
    if (!hf_time_reached(retry->send_at, now))
        return HF_RETRY_WAIT;
    *slot = pick_slot(retry);
    retry->attempts[*slot] = (struct hf_attempt){
        .is_open = true,
        .address = (retry->first + retry->sent) % retry->endpoints->count,
        .sent_at = now,
    };
    retry->sent++;
    retry->postpone_until = hf_time_add(now, longest_delay(retry));
    retry->silent_since = now;
    retry->send_at = hedge_at(retry, now);
    return HF_RETRY_SEND;
}

struct hf_time hf_retry_wake_at(const struct hf_retry *retry)
{
    return hf_time_min(retry->send_at, retry->give_up_at);
}

void hf_retry_progressed(struct hf_retry *retry, struct hf_time at)
{
    struct hf_time later;

    if (count_silent(retry) > 1 || at.ns <= retry->silent_since.ns)
        return;
    later = hf_time_add(retry->send_at, hf_time_since(at, retry->silent_since));
    later = hf_time_min(later, retry->postpone_until);
    retry->send_at = hf_time_max(retry->send_at, later);
    retry->silent_since = at;
}

void hf_retry_failed(struct hf_retry *retry, size_t slot,
                     struct hf_duration retry_after, struct hf_time now)
{
    struct hf_endpoints *endpoints = retry->endpoints;
    struct hf_duration pause;
    struct hf_time last;

    retry->attempts[slot].is_open = false;
    retry->silent_since = HF_TIME_NEVER;
    retry->failed_at = hf_time_min(retry->failed_at, now);
    retry_after = hf_duration_min(retry_after, RETRY_AFTER_MAX);
    retry->quiet_until =
        hf_time_max(retry->quiet_until, hf_time_add(now, retry_after));
    if (retry->sent % endpoints->count) {
        retry->send_at = now;
        return;
    }
    if (count_silent(retry) > 0) {
        /* The address that has failed no longer counts as silent. */
        retry->send_at = hf_time_min(retry->send_at, hedge_at(retry, now));
        return;
    }
    last = hf_time_max(hf_time_add(retry->failed_at, retry->plan.retry_for),
                       hf_time_add(retry->began_at, retry->plan.wait));
    if (retry->plan.is_one_round || hf_time_reached(last, now)) {
        retry->give_up_at = now;
        return;
    }
    pause =
        hf_retry_backoff(retry->sent / endpoints->count, &endpoints->random);
    retry->send_at = hf_time_min(hf_time_add(retry->quiet_until, pause), last);
}

void hf_retry_answered(struct hf_retry *retry, size_t slot, struct hf_time now)
{
    struct hf_endpoints *endpoints = retry->endpoints;
    const struct hf_attempt *attempt = &retry->attempts[slot];

    endpoints->current = attempt->address % endpoints->count;
    endpoints->answered_at = now;
}
