/* SPDX-License-Identifier: Apache-2.0 */
/* Composes the sentence in which `lockctl show` says why a key is stuck; see
 * why.h. */
#include "cmd/lockctl/locks/why.h"

#include <inttypes.h>

#include "cli/phrase.h"
#include "cmd/lockctl/print/hold.h"

/* Summary of the records of one key. */
struct sum {
    const struct hf_hold_info *holder; /* the exclusive holder, or NULL */
    /* The first waiter that can still get the key, or NULL. */
    const struct hf_hold_info *first;
    size_t shared;
    size_t shared_live;
    /*
     * The longest remaining lease of any shared holder in the state HOLD_LEASE.
     * Such a holder has a valid lease, but we do not know whether its job is
     * alive.
     */
    int64_t longest_ms;
};

static void add_share(const struct hf_hold_info *info, struct sum *sum)
{
    enum hold_state state = hold_state_of(info);

    sum->shared++;
    if (state == HOLD_LIVE || state == HOLD_LEFT)
        sum->shared_live++;
    else if (state == HOLD_LEASE && info->lease_remaining_ms > sum->longest_ms)
        sum->longest_ms = info->lease_remaining_ms;
}

static struct sum sum_up(const struct why *why)
{
    struct sum sum = {.holder = NULL};

    for (size_t i = 0; i < why->info_count; i++) {
        const struct hf_hold_info *info = &why->infos[i];

        switch (info->kind) {
        case HF_HOLD:
            sum.holder = info;
            break;
        case HF_SHARE:
            add_share(info, &sum);
            break;
        case HF_WAITER:
            if (!sum.first && hold_is_valid(hold_state_of(info)))
                sum.first = info;
            break;
        }
    }
    return sum;
}

static void say_waiting(const struct why *why, struct hf_buf *to)
{
    if (why->waiting > 0)
        (void)hf_buf_printf(to, "; %" PRIu64 " waiting", why->waiting);
}

/* Appends who gets the key next, for the case that the key's holders are dead
 * or their leases have expired. */
static void say_next(const struct why *why, const struct sum *sum,
                     struct hf_buf *to)
{
    if (why->is_sealed)
        (void)hf_buf_add_str(to, "nobody gets the key while the store is "
                                 "sealed");
    else if (sum->first && why->waiting == 1)
        (void)hf_buf_add_str(to, "the waiting job gets the key within a "
                                 "second");
    else if (sum->first)
        (void)hf_buf_printf(to,
                            "the first live one of %" PRIu64 " waiting jobs "
                            "gets the key within a second",
                            why->waiting);
    else
        (void)hf_buf_add_str(to, "the next job that asks gets the key");
}

static void say_free(const struct why *why, const struct sum *sum,
                     struct hf_buf *to)
{
    if (why->waiting == 0) {
        (void)hf_buf_add_str(to, "free: nobody holds it or waits for it");
        if (why->alike_count == 1)
            (void)hf_buf_printf(to, ", but %s is held", why->alike_key);
        else if (why->alike_count > 1)
            (void)hf_buf_printf(to,
                                ", but %zu keys with the same name are held",
                                why->alike_count);
        return;
    }
    (void)hf_buf_printf(to,
                        "nobody holds it, %" PRIu64 " waiting: ", why->waiting);
    if (sum->first && !why->is_sealed)
        (void)hf_buf_printf(to, "%s gets it within a second",
                            why->waiting == 1 ? "that job" : "the first");
    else if (sum->first)
        (void)hf_buf_add_str(to, "nobody gets it while the store is sealed");
    else
        (void)hf_buf_printf(to, "%s gone, so the next job that asks gets it",
                            why->waiting == 1 ? "that job is" : "all are");
}

static void say_live(const struct why *why, const struct sum *sum,
                     struct hf_buf *to)
{
    struct phrase age = age_print(sum->holder->age_ms);

    if (hold_state_of(sum->holder) == HOLD_LEFT)
        (void)hf_buf_printf(to,
                            "its command ended at %s with status %d, but "
                            "processes that it started are still running; "
                            "held for %s",
                            time_print(sum->holder->left.wall_ms).text,
                            (int)sum->holder->left.status, age.text);
    else
        (void)hf_buf_printf(to, "held by a live job for %s", age.text);
    if (why->stopped_pid)
        (void)hf_buf_printf(to,
                            ", but pid %" PRIu32
                            ", which renews its lease, is stopped (kill -CONT "
                            "%" PRIu32 ")",
                            why->stopped_pid, why->stopped_pid);
    if (why->gone_pid)
        (void)hf_buf_printf(
            to, ", but pid %" PRIu32 ", which renewed its lease, is gone",
            why->gone_pid);
    say_waiting(why, to);
}

static void say_held(const struct why *why, const struct sum *sum,
                     struct hf_buf *to)
{
    const struct hf_hold_info *holder = sum->holder;

    if (holder->revoked && hold_is_valid(hold_state_of(holder))) {
        (void)hf_buf_printf(to,
                            "revoked by two operators: free when its job has "
                            "stopped, or when the lease expires in %s",
                            lease_left(holder).text);
        say_waiting(why, to);
        return;
    }
    /* A holder renews after a third of its lease. */
    if (why->has_arbiter && hold_state_of(holder) == HOLD_LEASE &&
        holder->lease_remaining_ms >= holder->lease_ttl_ms / 2) {
        (void)hf_buf_printf(to,
                            "held for %s; free when its holder ends, or stops "
                            "renewing the lease",
                            age_print(holder->age_ms).text);
        say_waiting(why, to);
        return;
    }
    switch (hold_state_of(holder)) {
    case HOLD_LIVE:
    case HOLD_LEFT:
        say_live(why, sum, to);
        return;
    case HOLD_DEAD:
        (void)hf_buf_add_str(to,
                             "the kernel reports that its holder is dead: ");
        say_next(why, sum, to);
        return;
    case HOLD_LEASE:
        (void)hf_buf_printf(to,
                            "held, but it is unknown whether the job is still "
                            "running: free when the lease expires in %s, "
                            "unless it is renewed",
                            lease_left(holder).text);
        say_waiting(why, to);
        return;
    case HOLD_LAPSED:
    case HOLD_FREE:
        break;
    }
    if (holder->lease_known)
        (void)hf_buf_printf(
            to, "its lease expired %s ago%s: ",
            age_print(-holder->lease_remaining_ms).text,
            holder->proof == HF_PROOF_LIVES
                ? ", although the job is still alive (stopped, or short of CPU)"
                : "");
    else
        (void)hf_buf_add_str(to, "its lease no longer exists: ");
    say_next(why, sum, to);
}

static void say_shared(const struct why *why, const struct sum *sum,
                       struct hf_buf *to)
{
    (void)hf_buf_printf(to, "shared by %zu job%s", sum->shared,
                        sum->shared == 1 ? "" : "s");
    if (sum->shared_live) {
        (void)hf_buf_printf(to,
                            ", %zu of them live: free for an exclusive job "
                            "when they have ended",
                            sum->shared_live);
        say_waiting(why, to);
    } else if (sum->longest_ms) {
        (void)hf_buf_printf(to,
                            ", but it is unknown whether they are still "
                            "running: free when the last lease expires in %s, "
                            "unless it is renewed",
                            age_print(sum->longest_ms).text);
        say_waiting(why, to);
    } else {
        (void)hf_buf_add_str(to, ", all dead or expired: ");
        say_next(why, sum, to);
    }
}

enum hf_err why_print(const struct why *why, struct hf_buf *to)
{
    struct sum sum = sum_up(why);

    if (why->is_sealed)
        (void)hf_buf_add_str(to, "the store is sealed, so nothing is granted "
                                 "or renewed (see lockctl epoch show); ");
    if (sum.holder)
        say_held(why, &sum, to);
    else if (sum.shared)
        say_shared(why, &sum, to);
    else
        say_free(why, &sum, to);
    return to->failed;
}
