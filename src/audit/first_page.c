/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the arbiter whose trail answers a query; see first_page.h. */
#include "audit/first_page.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/run.h"
#include "client/call.h"
#include "client/remote/arbiters.h"

struct answer {
    struct hf_request page;
    int64_t clock_offset_ms;
    struct hf_transport *opened; /* NULL for the caller's transport */
};

/*
 * Send the request, and set `clock_offset_ms` as hf_trail_first_page does.
 * If the two clocks agree, the arbiter's `now_ms` lies between the times at
 * which we sent the request and received the answer. The offset is how far
 * `now_ms` lies outside of that interval.
 */
static enum hf_err ask(struct hf_sys *sys, struct hf_transport *transport,
                       struct answer *answer, struct hf_error *error)
{
    int64_t sent_ms = sys->wall(sys).ns / 1000000;
    enum hf_err err = hf_call(sys, transport, &answer->page, error);
    int64_t received_ms = sys->wall(sys).ns / 1000000;
    int64_t now_ms = MAX(answer->page.out.trail.now_ms, 0);

    if (err)
        return err;
    if (now_ms > received_ms)
        answer->clock_offset_ms = now_ms - received_ms;
    else if (now_ms < sent_ms)
        answer->clock_offset_ms = now_ms - sent_ms;
    return HF_ERR_OK;
}

static void discard(struct answer *answer)
{
    hf_request_clear(&answer->page);
    if (answer->opened)
        answer->opened->ops->close(answer->opened);
}

/* Return how much time lies in gaps, or after the end of a trail that is
 * behind. */
static int64_t missing_ms_of(const struct answer *answer)
{
    const struct hf_trail_out *out = &answer->page.out.trail;

    if (out->is_current)
        return out->missing_ms;
    return hf_add_saturated(out->missing_ms,
                            MAX(out->now_ms - out->watermark_ms, 1));
}

static bool has_right_clock(const struct answer *answer)
{
    return !answer->page.out.trail.clock_steps &&
           llabs(answer->clock_offset_ms) <= HF_AUDIT_SKEW_MS;
}

/*
 * Return whether the changes that may lie in the requested period have
 * confirmed times. In a page of single changes only the first one counts,
 * because `lockaudit tail` chooses again when it reaches an unconfirmed one.
 */
static bool has_confirmed_times(const struct answer *answer)
{
    const struct hf_trail_in *in = &answer->page.in.trail;
    const struct hf_trail_out *out = &answer->page.out.trail;

    if (!in->wants_runs)
        return !out->row_count || !hf_audit_row_is_unconfirmed(&out->rows[0]);
    for (size_t i = 0; i < out->run_count; i++) {
        for (enum hf_run_step step = 0; step < HF_RUN_STEPS; step++) {
            const struct hf_run_stamp *stamp = &out->runs[i].steps[step];

            if (hf_run_is_unconfirmed(&out->runs[i], step) &&
                stamp->seen_ms >= in->from_ms &&
                (!in->until_ms || stamp->earliest_ms <= in->until_ms))
                return false;
        }
    }
    return true;
}

static bool is_complete(const struct answer *answer)
{
    return !missing_ms_of(answer) && has_right_clock(answer) &&
           has_confirmed_times(answer);
}

/*
 * Return whether to use `next` instead of the incomplete answer `kept`. The
 * choice between two incomplete answers matters because a sink keeps gaps and
 * wrong times for good, and because every trimmed trail begins with a gap.
 */
static bool replaces(const struct answer *next, const struct answer *kept)
{
    if (missing_ms_of(next) != missing_ms_of(kept))
        return missing_ms_of(next) < missing_ms_of(kept);
    return is_complete(next) || !has_right_clock(kept);
}

/* A reader also asks for the trails of the other clusters, and asks again if
 * the clocks differ. */
static bool may_have_next_page(const struct answer *answer)
{
    const struct hf_trail_out *out = &answer->page.out.trail;

    return out->more || strchr(out->clusters, ',') || !has_right_clock(answer);
}

enum hf_err
hf_trail_first_page(struct hf_sys *sys, struct hf_transport *transport,
                    struct hf_request *page, struct hf_transport **other,
                    int64_t *clock_offset_ms, struct hf_error *error)
{
    size_t count = hf_arbiters_count(transport);
    struct answer kept = {.page = *page};
    enum hf_err err = ask(sys, transport, &kept, error);

    for (size_t i = 0; !err && count > 1 && i < count && !is_complete(&kept);
         i++) {
        struct answer next = {.page = *page};
        struct hf_error ignored;

        if (hf_arbiters_open(sys, transport, i, &next.opened, &ignored))
            continue;
        if (!ask(sys, next.opened, &next, &ignored) && replaces(&next, &kept)) {
            discard(&kept);
            kept = next;
        } else {
            discard(&next);
        }
    }
    /* The caller's transport could get the next page from another arbiter,
     * whose gaps the first page does not report. */
    if (!err && count > 1 && !kept.opened && may_have_next_page(&kept))
        err = hf_arbiters_open(sys, transport, hf_arbiters_current(transport),
                               &kept.opened, error);
    *page = kept.page;
    *other = kept.opened;
    *clock_offset_ms = kept.clock_offset_ms;
    return err;
}
