/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the answer to an ACQUIRE whose client does not get the key, or has to
 * wait for it. "We" are that client. Each waiter has one record, called its
 * row, in the key's queue in the store.
 */
#include "core/lock/acquire_busy.h"

#include <stdlib.h>
#include <sys/param.h>

#include "core/access/access.h"
#include "core/admin/freeze.h"
#include "core/age.h"
#include "core/lock/acquire.h"
#include "core/query/list.h"
#include "core/trace.h"

/*
 * Return our position in the queue, where 1 is next. If we have no row, return
 * the position that we would get. If our row is behind the rows that were read,
 * return the length of the queue.
 */
static uint64_t position_of(const struct hf_op *op,
                            const struct hf_acquire_seen *seen)
{
    struct hf_bytes mine = hf_bytes_of(op->paths.wait);

    if (!seen->wait)
        return seen->waits->count + 1;
    for (size_t i = 0; i < seen->waits->record_count; i++) {
        if (hf_bytes_is_equal(seen->waits->records[i].key, mine))
            return i + 1;
    }
    return seen->waits->count;
}

void hf_acquire_report_blocker(struct hf_op *op,
                               const struct hf_acquire_seen *seen)
{
    struct hf_request *request = op->request;
    const struct hf_record *who = seen->hold;
    struct hf_error ignored;

    if (!request)
        return;
    if (!who && seen->shares->record_count > 0)
        who = &seen->shares->records[0];
    if (!who && seen->waits->record_count > 0)
        who = &seen->waits->records[0];
    /* Report our position and the number of waiters, unless we are just leaving
     * a long queue. hf_wait_leave does not read such a queue, so the answer
     * then keeps the numbers from an earlier read. */
    if (op->state != HF_ACQUIRE_LEAVE || seen->waits->record_count ||
        !seen->waits->count) {
        request->out.acquire.blockers.waiting = seen->waits->count;
        request->out.acquire.position = position_of(op, seen);
    }
    free(request->out.acquire.blockers.infos);
    request->out.acquire.blockers.info_count = 0;
    request->out.acquire.blockers.infos =
        who ? calloc(1, sizeof(*request->out.acquire.blockers.infos)) : NULL;
    if (request->out.acquire.blockers.infos &&
        !hf_record_info(who, request->out.acquire.blockers.infos, &ignored)) {
        hf_since_age(op->core, request->out.acquire.blockers.infos);
        request->out.acquire.blockers.info_count = 1;
        hf_access_mark_foreign(op, &request->out.acquire.blockers);
    }
}

const char *hf_acquire_why_busy(const struct hf_acquire_seen *seen)
{
    if (seen->hold)
        return "somebody holds it";
    if (seen->shares->count > 0)
        return "others share it";
    if (seen->waits->count > 0)
        return "others wait for it";
    return "it was taken until just now";
}

/* Return whether the reported holder may be a run that an outage has stopped.
 * It is a run of the same line, so we take its TTL to be ours. */
static bool may_be_left_behind(const struct hf_op *op)
{
    const struct hf_request *request = op->request;
    const struct hf_records *blockers = &request->out.acquire.blockers;
    const struct hf_class *class =
        hf_access_find_class(op->core, request->class_name);

    return op->core->options.in_arbiter && class && blockers->info_count &&
           hf_cron_may_be_left_behind(
               op->core, blockers->infos->who.since_wall_ms,
               MAX(request->in.acquire.ttl_ms, class->ttl_default_ms));
}

void hf_acquire_busy(struct hf_op *op, const struct hf_acquire_seen *seen)
{
    struct hf_error error;

    if (op->request && hf_freeze_check(op, &error)) {
        op->request->session = op->u.acquire.session;
        hf_op_fail_with(op, &error);
        return;
    }
    hf_trace(op, "busy: %s", hf_acquire_why_busy(seen));
    if (op->request) {
        op->request->session = op->u.acquire.session;
        hf_acquire_report_blocker(op, seen);
        if (!op->request->out.acquire.blockers.info_count && seen->hold &&
            hf_record_check_version(seen->hold, &error)) {
            hf_op_fail_with(op, &error);
            return;
        }
        op->request->may_pass = may_be_left_behind(op);
        hf_list_count_refusal(op);
        hf_op_reply(op, HF_ANSWER_BUSY);
    }
    hf_op_end(op);
}
