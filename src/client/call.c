/* SPDX-License-Identifier: Apache-2.0 */
/* Blocking requests, and the paging of long lists; see call.h. */
#include "client/call.h"

#include <poll.h>
#include <string.h>

#include "api/page.h"

/* This is longer than any store takes to answer. The SQLite store waits up to
 * 10 s for other processes, and an etcd cluster as long for a new leader. */
#define ANSWER_LIMIT hf_duration_ms(30000)

void hf_call_begin(struct hf_sys *sys, struct hf_transport *transport,
                   struct hf_request *request)
{
    transport->ops->submit(transport, request, sys->steady(sys),
                           sys->wall(sys));
}

static bool await_answer(struct hf_sys *sys, struct hf_transport *transport,
                         const struct hf_call_sleeper *sleeper,
                         const struct hf_request *request, struct hf_time until)
{
    const struct hf_transport_ops *ops = transport->ops;

    for (;;) {
        struct hf_time now = sys->steady(sys);
        struct hf_request *answered = ops->next(transport, now, sys->wall(sys));
        struct pollfd watched = {.fd = ops->fd(transport), .events = POLLIN};
        struct hf_time at;

        if (answered == request)
            return true;
        if (answered)
            continue;
        if (hf_time_reached(until, now))
            return false;
        at = hf_time_min(until, ops->wake_at(transport));
        if (!sleeper)
            hf_sys_poll(sys, &watched, 1, at);
        else if (!sleeper->sleep(sleeper->context, watched.fd, at))
            return false;
    }
}

bool hf_call_wait(struct hf_sys *sys, struct hf_transport *transport,
                  const struct hf_request *request, struct hf_time until)
{
    return await_answer(sys, transport, NULL, request, until);
}

void hf_call_cancel(struct hf_sys *sys, struct hf_transport *transport,
                    struct hf_request *request)
{
    transport->ops->cancel(transport, request, sys->steady(sys),
                           sys->wall(sys));
}

static enum hf_err call_once(struct hf_sys *sys, struct hf_transport *transport,
                             const struct hf_call_sleeper *sleeper,
                             struct hf_request *request, struct hf_error *error)
{
    struct hf_time until;

    hf_call_begin(sys, transport, request);
    until = hf_time_add(sys->steady(sys), ANSWER_LIMIT);
    if (!await_answer(sys, transport, sleeper, request, until)) {
        hf_call_cancel(sys, transport, request);
        if (!hf_time_reached(until, sys->steady(sys)))
            return hf_error_set(
                error, HF_ERR_UNAVAILABLE,
                "interrupted before the lock store had answered");
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the lock store did not answer within 30 s");
    }
    if (request->answer != HF_ANSWER_FAILED)
        return HF_ERR_OK;
    if (error)
        *error = request->error;
    return request->error.code;
}

/* Fetch the remaining pages of a LIST, and merge them into its answer. */
static enum hf_err follow_pages(struct hf_sys *sys,
                                struct hf_transport *transport,
                                const struct hf_call_sleeper *sleeper,
                                struct hf_request *list, struct hf_error *error)
{
    struct hf_records *all = &list->out.records;
    enum hf_err err = HF_ERR_OK;

    while (!err && all->more && all->next[0]) {
        struct hf_request page = *list;

        memset(&page.out, 0, sizeof(page.out));
        memcpy(page.in.list.after, all->next, HF_CURSOR_SIZE);
        page.in.list.limit = HF_CALL_FURTHER_PAGE;
        err = call_once(sys, transport, sleeper, &page, error);
        if (!err && !hf_request_merge(list, &page))
            err =
                hf_error_set(error, HF_ERR_NOMEM,
                             "out of memory for the list; use a longer prefix");
        all->more = err || page.out.records.more;
        memcpy(all->next, page.out.records.next, HF_CURSOR_SIZE);
        hf_request_clear(&page);
    }
    hf_page_sort(all);
    hf_page_count(all);
    return err;
}

/*
 * Handle a SHOW of a key that has too many records for one answer: fetch them
 * with a paged LIST, and drop the records of other keys with the same prefix.
 */
static enum hf_err show_by_pages(struct hf_sys *sys,
                                 struct hf_transport *transport,
                                 const struct hf_call_sleeper *sleeper,
                                 struct hf_request *show,
                                 struct hf_error *error)
{
    struct hf_records *all = &show->out.records;
    size_t count = 0;
    enum hf_err err;

    hf_request_clear(show);
    show->kind = HF_REQUEST_LIST;
    show->in.list =
        (struct hf_list_in){.limit = HF_STORE_LIST_MAX, .all = true};
    err = hf_call_with(sys, transport, sleeper, show, error);
    show->kind = HF_REQUEST_SHOW;
    show->in.list.limit = 0;
    for (size_t i = 0; i < all->info_count; i++) {
        if (strcmp(all->infos[i].key, show->key) == 0)
            all->infos[count++] = all->infos[i];
    }
    all->info_count = count;
    hf_page_count(all);
    return err;
}

enum hf_err hf_call_with(struct hf_sys *sys, struct hf_transport *transport,
                         const struct hf_call_sleeper *sleeper,
                         struct hf_request *request, struct hf_error *error)
{
    enum hf_err err = call_once(sys, transport, sleeper, request, error);

    if (!err && request->kind == HF_REQUEST_LIST && request->in.list.all &&
        request->out.records.more)
        return follow_pages(sys, transport, sleeper, request, error);
    if (!err && request->kind == HF_REQUEST_SHOW && !request->in.list.limit &&
        request->out.records.more)
        return show_by_pages(sys, transport, sleeper, request, error);
    return err;
}

enum hf_err hf_call(struct hf_sys *sys, struct hf_transport *transport,
                    struct hf_request *request, struct hf_error *error)
{
    return hf_call_with(sys, transport, NULL, request, error);
}

uint32_t hf_call_page_size(const struct hf_transport *transport)
{
    return hf_supports(transport, HF_FEATURE_PAGED_WATCH) ? 1000 : 0;
}

void hf_call_next_page(struct hf_request *watch)
{
    if (!watch->out.watch.more ||
        watch->out.watch.revision != watch->in.watch.after)
        watch->in.watch.skip = 0;
    watch->in.watch.after = watch->out.watch.missed ? watch->out.watch.compacted
                                                    : watch->out.watch.revision;
    for (size_t i = 0; i < watch->out.watch.event_count; i++)
        watch->in.watch.skip +=
            watch->out.watch.events[i].revision > watch->in.watch.after;
}
