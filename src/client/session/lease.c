/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks the renewals and the deadline of a lease; see lease.h. */
#include "client/session/lease.h"

/* If we wake up at least this long after a deadline, we assume that the process
 * was stalled. */
#define LATE hf_duration_ms(20)
/* The bounds for how long a renewal may block. The minimum applies even when
 * SIGTERM is due sooner. The minimum is below 100 ms because the guardian sends
 * SIGTERM itself when that signal is 100 ms overdue. The maximum is short
 * because this process handles no signals while a renewal blocks. */
#define BLOCK_MIN hf_duration_ms(50)
#define BLOCK_MAX hf_duration_ms(1000)

void hf_lease_begin(struct hf_lease *lease, struct hf_time sent_at,
                    struct hf_duration ttl, struct hf_duration grace)
{
    if (grace.ns < 0)
        grace = hf_deadline_default_grace(ttl);
    *lease = (struct hf_lease){
        .deadline = {.sent_at = sent_at, .ttl = ttl, .grace = grace},
        .kill_due = HF_TIME_NEVER,
    };
    lease->renew_at = hf_deadline_renew_at(&lease->deadline);
}

bool hf_lease_needs_renewal(const struct hf_lease *lease, struct hf_time now)
{
    return hf_time_reached(hf_deadline_renew_at(&lease->deadline), now);
}

struct hf_time hf_lease_renew_within(const struct hf_lease *lease,
                                     struct hf_duration within)
{
    if (lease->in_doubt || lease->renew_at.ns == INT64_MAX)
        return lease->renew_at;
    return hf_time_min(lease->renew_at,
                       hf_time_add(lease->deadline.sent_at, within));
}

bool hf_lease_overdue(struct hf_lease *lease)
{
    bool is_first = !lease->in_doubt;

    lease->in_doubt = true;
    return is_first;
}

void hf_lease_sent(struct hf_lease *lease)
{
    lease->was_due = lease->renew_at;
    lease->renew_at = HF_TIME_NEVER;
}

void hf_lease_cancelled(struct hf_lease *lease)
{
    lease->renew_at = hf_deadline_renew_at(&lease->deadline);
}

bool hf_lease_renewed(struct hf_lease *lease, struct hf_time sent_at,
                      struct hf_duration ttl, struct hf_time now)
{
    bool is_late = hf_time_reached(hf_deadline_term_at(&lease->deadline), now);
    bool must_notify =
        (lease->in_doubt || is_late) && lease->verdict == HF_VERDICT_RUN;

    lease->deadline.sent_at = sent_at;
    lease->deadline.ttl = ttl;
    lease->renew_at = hf_deadline_renew_at(&lease->deadline);
    lease->in_doubt = false;
    if (must_notify)
        lease->stall =
            is_late ? hf_time_since(now, lease->was_due) : hf_duration_ms(0);
    return must_notify;
}

bool hf_lease_failed(struct hf_lease *lease, struct hf_time now)
{
    lease->renew_at = hf_deadline_retry_at(&lease->deadline, now);
    return hf_lease_overdue(lease);
}

bool hf_lease_lose(struct hf_lease *lease)
{
    bool must_notify = lease->verdict != HF_VERDICT_KILL;

    lease->is_gone = true;
    lease->renew_at = HF_TIME_NEVER;
    lease->verdict = HF_VERDICT_KILL;
    return must_notify;
}

bool hf_lease_revoke(struct hf_lease *lease, struct hf_time now)
{
    lease->in_doubt = true;
    if (lease->verdict != HF_VERDICT_RUN)
        return false;
    lease->verdict = HF_VERDICT_TERM;
    lease->kill_due = hf_time_add(now, lease->deadline.grace);
    return true;
}

/* Return when to kill the job. A renewal that succeeds after SIGTERM does not
 * extend the grace period. */
static struct hf_time kill_at(const struct hf_lease *lease)
{
    return hf_time_min(lease->kill_due, hf_deadline_kill_at(&lease->deadline));
}

struct hf_time hf_lease_next_deadline(const struct hf_lease *lease)
{
    if (lease->verdict == HF_VERDICT_RUN)
        return hf_deadline_term_at(&lease->deadline);
    return lease->verdict == HF_VERDICT_TERM ? kill_at(lease) : HF_TIME_NEVER;
}

bool hf_lease_check_deadline(struct hf_lease *lease, struct hf_time now)
{
    if (lease->verdict == HF_VERDICT_KILL)
        return false;
    if (hf_time_reached(kill_at(lease), now)) {
        lease->verdict = HF_VERDICT_KILL;
        return true;
    }
    if (lease->verdict == HF_VERDICT_TERM ||
        !hf_time_reached(hf_lease_next_deadline(lease), now))
        return false;
    lease->verdict = HF_VERDICT_TERM;
    lease->kill_due = kill_at(lease);
    return true;
}

/*
 * With a SQLite store, a renewal blocks while other processes use the database,
 * and we cannot supervise the job meanwhile. So a renewal must not block for
 * long, nor past the next deadline. If that deadline has already passed we
 * still try to renew, because it is possible that no other process has taken
 * the key.
 */
struct hf_time hf_lease_block_until(const struct hf_lease *lease, bool has_job,
                                    struct hf_time now)
{
    struct hf_time least = hf_time_add(now, BLOCK_MIN);
    struct hf_time next =
        has_job ? hf_lease_next_deadline(lease) : HF_TIME_NEVER;
    struct hf_time until = hf_time_add(now, BLOCK_MAX);

    if (hf_time_reached(hf_time_add(next, LATE), now)) {
        until = hf_deadline_retry_at(&lease->deadline, now);
        next = hf_deadline_kill_at(&lease->deadline);
        if (hf_time_reached(next, now))
            return until;
    }
    return hf_time_min(until, next.ns > least.ns ? next : least);
}
