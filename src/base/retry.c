/* SPDX-License-Identifier: Apache-2.0 */
/* Retries and hedges a request across several addresses; see base/retry.h. */
#include "base/retry.h"

enum { BACKOFF_FIRST_MS = 50, BACKOFF_MOST_MS = 2000 };

/* An answer is slow if it takes longer than this on an open connection. */
#define SLOW_ANSWER hf_span_ms(1000)
/* The least time between two fan-outs. It limits the load that they add when
 * the whole service is slow. */
#define FAN_OUT_EVERY hf_span_ms(15000)
/* Once this many addresses are silent, the remaining ones are tried at short
 * intervals. With growing delays, the request would time out before that. */
enum { SILENT_MANY = 3 };
#define REMAINING_EVERY hf_span_ms(500)

/* Return a number from 0 to `limit` - 1, and advance *random. */
static int64_t random_below(int64_t limit, uint64_t *random)
{
    /* This is a linear congruential generator, so only its high bits are
     * used. */
    *random = *random * UINT64_C(6364136223846793005) + 1;
    return (int64_t)(*random >> 33) % limit;
}

struct hf_span hf_retry_backoff(size_t rounds, uint64_t *random)
{
    int64_t ms = BACKOFF_FIRST_MS;

    while (--rounds && ms < BACKOFF_MOST_MS)
        ms *= 2;
    if (ms > BACKOFF_MOST_MS)
        ms = BACKOFF_MOST_MS;
    return hf_span_ms(ms - random_below(ms / 2, random));
}

/* An urgent request has its own schedule of hedges, and a long poll is slow on
 * purpose. So neither fans out. */
static bool may_fan_out(const struct hf_endpoints *endpoints,
                        const struct hf_retry_plan *plan, struct hf_time now)
{
    if (plan->is_urgent || plan->poll.ns ||
        plan->hedge_after.ns == HF_SPAN_FOREVER.ns)
        return false;
    return endpoints->response_time.ns > SLOW_ANSWER.ns &&
           endpoints->count > 1 && hf_time_reached(endpoints->fan_out_at, now);
}

void hf_retry_begin(struct hf_retry *retry, struct hf_endpoints *endpoints,
                    const struct hf_retry_plan *plan, struct hf_time now)
{
    *retry = (struct hf_retry){
        .endpoints = endpoints,
        .plan = *plan,
        .first = endpoints->current,
        .fans_out = may_fan_out(endpoints, plan, now),
        .began_at = now,
        .failed_at = HF_TIME_NEVER,
        .silent_since = HF_TIME_NEVER,
        .send_at = now,
        .give_up_at = hf_time_add(hf_time_add(now, plan->wait), plan->timeout),
    };
    if (retry->fans_out)
        endpoints->fan_out_at = hf_time_add(now, FAN_OUT_EVERY);
}

/* Return whether the request fans out, and has not done so completely. */
static bool is_fan_out_pending(const struct hf_retry *retry)
{
    return retry->fans_out && retry->sent < retry->endpoints->count &&
           retry->sent < HF_RETRY_SLOTS;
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

/* Return the plan's delay for each silent address, less up to a quarter. */
static struct hf_span hedge_delay(const struct hf_retry *retry)
{
    struct hf_span delay = retry->plan.hedge_after;

    if (retry->plan.is_urgent || delay.ns == HF_SPAN_FOREVER.ns)
        return delay;
    if (count_silent(retry) >= SILENT_MANY &&
        retry->sent < retry->endpoints->count)
        return REMAINING_EVERY;
    delay.ns -= delay.ns / 1000 * random_below(250, &retry->endpoints->random);
    delay.ns *= count_silent(retry);
    return delay;
}

/*
 * Return what becomes of the usual `delay` in a fan-out. The wait for the last
 * answer counts toward it, but this attempt must prove to be slow too. The
 * other hedges follow the first one at once.
 */
static struct hf_span fan_out_delay(const struct hf_retry *retry,
                                    struct hf_span delay)
{
    if (count_silent(retry) > 1)
        return hf_span_ms(0);
    delay.ns -= retry->endpoints->response_time.ns;
    return hf_span_max(delay, SLOW_ANSWER);
}

/*
 * Return when to send another attempt if the attempt that was just sent stays
 * unanswered.
 */
static struct hf_time hedge_at(const struct hf_retry *retry, struct hf_time now)
{
    const struct hf_retry_plan *plan = &retry->plan;
    struct hf_span delay = hedge_delay(retry);
    struct hf_span share = {plan->timeout.ns / HF_RETRY_SLOTS};
    struct hf_span half = {plan->timeout.ns / 2};
    struct hf_span usual = {2 * retry->endpoints->latency.ns};

    if (is_fan_out_pending(retry))
        return hf_time_add(now, fan_out_delay(retry, delay));
    if (retry->sent >= retry->endpoints->count)
        delay = hf_span_max(delay, share);
    if (retry->sent > 1)
        return hf_time_add(now, delay);
    /* Wait for at least twice the recent latency, up to half the timeout, so
     * that a service that is merely slow does not get every request twice. */
    delay = hf_span_max(delay, hf_span_min(usual, half));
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
    if (retry->plan.is_urgent || count_silent(retry) > 1 ||
        at.ns <= retry->silent_since.ns)
        return;
    retry->send_at =
        hf_time_add(retry->send_at, hf_time_since(at, retry->silent_since));
    retry->silent_since = at;
}

void hf_retry_failed(struct hf_retry *retry, size_t slot,
                     struct hf_span retry_after, struct hf_time now)
{
    struct hf_endpoints *endpoints = retry->endpoints;
    struct hf_span pause;
    struct hf_time last;

    retry->attempts[slot].is_open = false;
    retry->silent_since = HF_TIME_NEVER;
    retry->failed_at = hf_time_min(retry->failed_at, now);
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
    if (hf_time_reached(last, now)) {
        retry->give_up_at = now;
        return;
    }
    pause =
        hf_retry_backoff(retry->sent / endpoints->count, &endpoints->random);
    retry->send_at = hf_time_min(hf_time_add(retry->quiet_until, pause), last);
}

void hf_retry_answered(struct hf_retry *retry, size_t slot,
                       struct hf_span response_time, struct hf_time now)
{
    struct hf_endpoints *endpoints = retry->endpoints;
    const struct hf_attempt *attempt = &retry->attempts[slot];

    endpoints->current = attempt->address % endpoints->count;
    endpoints->answered_at = now;
    if (retry->plan.poll.ns)
        return;
    endpoints->latency = hf_time_since(now, attempt->sent_at);
    endpoints->response_time = response_time;
    /* The answer came before the fan-out, so leave that to the next request. */
    if (is_fan_out_pending(retry))
        endpoints->fan_out_at = now;
}
