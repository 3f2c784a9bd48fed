/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The expiry pass writes down what hosts have stopped saying:
 *
 * - A list that was not sent for 15 minutes is *silent*.
 * - A list has *expired* if its host is revoked, or a day after it became
 *   silent. But a list with jobs of the host's own waits for the revocation, if
 *   the host has a certificate. The list of an ephemeral or replaced host
 *   expires instead of becoming silent.
 * - A job is *orphaned* if all lists that have it have expired. It is retired
 *   if it belongs to their host, and is otherwise *removed*. Then those lists
 *   are deleted.
 * - A job that has been in no list for 15 minutes is removed too.
 * - A job that was seen overdue is marked so. Just after an outage no other job
 *   is overdue, because delayed runs are still arriving.
 *
 * An arbiter counts only minutes that it has seen itself, on its steady clock,
 * and in which the store has served. So an outage or a step of the clock raises
 * no alarm. The result is in the store, so a restart ends none. Private to the
 * core.
 */
#ifndef HF_CORE_CRON_EXPIRY_H
#define HF_CORE_CRON_EXPIRY_H

#include "base/time.h"

struct hf_core;
struct hf_job_entry;

/* It begins as zeros. */
struct hf_cron_expiry {
    /* Without another poll that the store serves, an outage begins then. */
    struct hf_time outage_at;
    /* The end of the last outage, or else our start, on both clocks. */
    struct hf_time resumed_at;
    int64_t resumed_ms;
    /* The last poll that the store has served, and the last before that outage;
     * or else our start. In ms since 1970. */
    int64_t served_ms;
    int64_t began_ms;
    struct hf_time next_at; /* No pass starts before this time. */
};

/* In an arbiter: record that the store has answered a JOB_LIST. With
 * `is_serving`, that was a poll, and the store takes writes too. */
void hf_cron_note_answer(struct hf_core *core, bool is_serving);

/* If an outage has ended within the last two minutes, return when it began, in
 * ms since 1970. Otherwise return 0. */
int64_t hf_cron_recent_outage_ms(const struct hf_core *core);

/* In an arbiter: return whether a hold that began at `since_ms` may be that of
 * a run which an outage or our restart has stopped, and whose lease of `ttl_ms`
 * has not expired yet. */
bool hf_cron_may_be_left_behind(const struct hf_core *core, int64_t since_ms,
                                int64_t ttl_ms);

/* Return whether the job is orphaned, and its record does not say so yet. An
 * unlisted job of a host that was revoked, or was ephemeral, counts too. */
bool hf_cron_is_orphaned(const struct hf_core *core,
                         const struct hf_job_entry *job);

/* Start an expiry pass if one is due. The index of jobs must be current. */
void hf_cron_expire(struct hf_core *core);

#endif
