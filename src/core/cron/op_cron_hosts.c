/* SPDX-License-Identifier: Apache-2.0 */
/* CRON_HOSTS: describe a page of the hosts that have sent lists of jobs. */
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/words.h"
#include "core/op.h"

/* So many hosts always fit into an arbiter's answer. */
enum { PAGE = 250 };

static void start(struct hf_op *op)
{
    if (!op->core->options.in_arbiter) {
        hf_op_finish(op, HF_ANSWER_DONE);
    } else if (hf_seal_require_known(op)) {
        hf_txn_begin(&op->txn);
        (void)hf_txn_get(&op->txn, HF_THEN, HF_STORE_EPOCH_KEY);
        hf_op_send(op, &op->txn.send);
    }
}

static void add_classes(const struct hf_crontab *list, struct hf_cron_host *to)
{
    for (size_t i = 0; i < list->count; i++) {
        const char *name = list->lines[i].class_name;
        size_t size = strlen(to->classes);

        if (hf_word_index(to->classes, " ", name) < 0 &&
            size + 1 + strlen(name) < sizeof(to->classes))
            snprintf(to->classes + size, sizeof(to->classes) - size, "%s%s",
                     size ? " " : "", name);
    }
}

static void list_when_current(struct hf_op *op)
{
    const struct hf_cron_index *index = &op->core->jobs.cron;
    const struct hf_cron_hosts_in *in = &op->request->in.cron_hosts;
    struct hf_cron_hosts_out *out = &op->request->out.cron_hosts;
    char path[HF_CRON_PATH_SIZE];
    size_t capacity = 0, at;

    if (!hf_job_index_require(op, &op->u.cron_hosts))
        return;
    /* "0" follows "/", so this path is behind all lists of that host. */
    snprintf(path, sizeof(path), HF_PATH_CRON "%s0", in->after);
    at = hf_cron_index_seek(index, path);
    while (at < index->count && out->count < PAGE) {
        struct hf_cron_host host;
        size_t first = at;

        hf_cron_index_take_host(index, &at, &host);
        if (in->only_troubled && !host.is_silent && !host.problem[0] &&
            !(in->with_unwatched && host.unwatched))
            continue;
        for (size_t i = first; op->request->caller.sees_all && i < at; i++)
            add_classes(index->crontabs[i], &host);
        if (!HF_ARRAY_RESERVE(out->items, out->count, capacity)) {
            hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the list");
            return;
        }
        out->items[out->count++] = host;
    }
    out->more = at < index->count;
    hf_op_finish(op, HF_ANSWER_DONE);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    if (!hf_op_is_committed(op))
        return;
    op->u.cron_hosts = hf_index_wait_for_answer(op);
    hf_job_index_open(op->core, &send->store.identity);
    list_when_current(op);
}

const struct hf_op_kind hf_op_cron_hosts = {
    .name = "CRON_HOSTS",
    .size = sizeof(((struct hf_op *)0)->u.cron_hosts),
    .start = start,
    .answer = answer,
    .timer = list_when_current,
    .gone = hf_op_end,
};
