/* SPDX-License-Identifier: Apache-2.0 */
/* The Watch stream of the model of etcd; see data.h. */
#include <stdlib.h>

#include "tests/sim/etcd/history.h"

/* By default, etcd splits an answer into fragments of about this many bytes. */
enum { FRAGMENT_SIZE = 2 << 20 };

struct watcher {
    struct watcher *next;
    /* A copy of the request that created the watcher. */
    Hf__WatchRequest *request;
    /* The first revision whose events have not been sent. */
    int64_t next_revision;
    /*
     * The watch starts at a past revision, and its past events have not been
     * sent yet.
     */
    bool is_catching_up;
    /*
     * A compaction has ended the watch. The watcher stays in its stream until
     * the client cancels it.
     */
    bool is_compacted;
};

struct etcd_watch_stream {
    struct watcher *first;
};

struct etcd_watch_stream *etcd_watch_stream_new(void)
{
    return history_alloc(sizeof(struct etcd_watch_stream));
}

static void remove_watcher(struct watcher **link)
{
    struct watcher *watcher = *link;

    *link = watcher->next;
    hf__watch_request__free_unpacked(watcher->request, NULL);
    free(watcher);
}

void etcd_watch_stream_free(struct etcd_watch_stream *stream)
{
    while (stream && stream->first)
        remove_watcher(&stream->first);
    free(stream);
}

static void send_answer(Hf__WatchResponse *answer, const Hf__Header *member,
                        int64_t id, struct hf_buf *to)
{
    Hf__Header header = *member;

    answer->header = &header;
    answer->watch_id = id;
    etcd_frame(&answer->base, to);
    answer->header = NULL;
}

/* Return the index of the first change in the log at or after `revision`. */
static size_t find_in_log(const struct etcd_data *data, int64_t revision)
{
    size_t at = data->log_count;

    while (at && data->log[at - 1]->kv.mod_revision >= revision)
        at--;
    return at;
}

static void send_events(struct watcher *watcher, const struct etcd_data *data,
                        const Hf__Header *member, struct hf_buf *to)
{
    const Hf__WatchCreate *create = watcher->request->create;
    size_t first = find_in_log(data, watcher->next_revision);
    size_t end = find_in_log(data, member->revision + 1);
    Hf__WatchResponse answer = HF__WATCH_RESPONSE__INIT;
    Hf__Event *events = history_alloc((end - first) * sizeof(*events));
    size_t size = 0;

    answer.events = history_alloc((end - first) * sizeof(*answer.events));
    for (size_t i = first; i < end; i++) {
        Hf__Event *event = &events[i - first];

        if (!history_in_range(data->log[i]->kv.key, create->key,
                              create->range_end))
            continue;
        if (size >= FRAGMENT_SIZE) {
            answer.fragment = true;
            send_answer(&answer, member, create->watch_id, to);
            answer.fragment = false;
            answer.n_events = size = 0;
        }
        hf__event__init(event);
        event->is_delete = data->log[i]->is_delete;
        event->kv = &data->log[i]->kv;
        answer.events[answer.n_events++] = event;
        if (create->fragment)
            size += hf__event__get_packed_size(event);
    }
    if (answer.n_events)
        send_answer(&answer, member, create->watch_id, to);
    free(answer.events);
    free(events);
    watcher->next_revision = member->revision + 1;
}

/*
 * Cancel the watch because of a compaction. As in etcd, the revision in the
 * header of this answer is 0.
 */
static void report_compaction(struct watcher *watcher,
                              const struct etcd_data *data, Hf__Header member,
                              struct hf_buf *to)
{
    Hf__WatchResponse answer = HF__WATCH_RESPONSE__INIT;

    member.revision = 0;
    answer.canceled = true;
    answer.compact_revision = data->compacted;
    send_answer(&answer, &member, watcher->request->create->watch_id, to);
    watcher->is_compacted = true;
}

void etcd_watch_stream_send(struct etcd_watch_stream *stream,
                            const struct etcd_data *data,
                            const Hf__Header *member, struct hf_buf *answers)
{
    for (struct watcher *one = stream->first; one; one = one->next) {
        if (one->is_catching_up && one->next_revision < data->compacted)
            report_compaction(one, data, *member, answers);
        one->is_catching_up = false;
        if (!one->is_compacted && one->next_revision <= member->revision)
            send_events(one, data, member, answers);
    }
}

static void create_watcher(struct etcd_watch_stream *stream,
                           const Hf__Header *member,
                           const Hf__WatchRequest *request, struct hf_buf *to)
{
    struct watcher *watcher = history_alloc(sizeof(*watcher));
    uint8_t *bytes = history_alloc(hf__watch_request__get_packed_size(request));
    Hf__WatchResponse answer = HF__WATCH_RESPONSE__INIT;
    int64_t start = request->create->start_revision;

    watcher->request = hf__watch_request__unpack(
        NULL, hf__watch_request__pack(request, bytes), bytes);
    free(bytes);
    watcher->next_revision = start ? start : member->revision + 1;
    watcher->is_catching_up = watcher->next_revision <= member->revision;
    watcher->next = stream->first;
    stream->first = watcher;
    answer.created = true;
    send_answer(&answer, member, request->create->watch_id, to);
}

static void cancel_watcher(struct etcd_watch_stream *stream,
                           const Hf__Header *member, int64_t id,
                           struct hf_buf *to)
{
    Hf__WatchResponse answer = HF__WATCH_RESPONSE__INIT;
    struct watcher **link = &stream->first;

    while (*link && (*link)->request->create->watch_id != id)
        link = &(*link)->next;
    if (!*link)
        return;
    remove_watcher(link);
    answer.canceled = true;
    send_answer(&answer, member, id, to);
}

/*
 * Answer a progress request. etcd does not answer while any watch of the stream
 * starts at a future revision, or has been ended by a compaction.
 */
static void report_progress(const struct etcd_watch_stream *stream,
                            const Hf__Header *member, struct hf_buf *to)
{
    Hf__WatchResponse answer = HF__WATCH_RESPONSE__INIT;

    for (const struct watcher *one = stream->first; one; one = one->next) {
        if (one->is_compacted ||
            one->request->create->start_revision > member->revision)
            return;
    }
    if (stream->first)
        send_answer(&answer, member, -1, to);
}

void etcd_watch_stream_take(struct etcd_watch_stream *stream,
                            const struct etcd_data *data,
                            const Hf__Header *member,
                            const Hf__WatchRequest *request,
                            struct hf_buf *answers)
{
    if (request->is_case == HF__WATCH_REQUEST__IS_CREATE)
        create_watcher(stream, member, request, answers);
    else if (request->is_case == HF__WATCH_REQUEST__IS_CANCEL)
        cancel_watcher(stream, member, request->cancel->watch_id, answers);
    etcd_watch_stream_send(stream, data, member, answers);
    if (request->is_case == HF__WATCH_REQUEST__IS_PROGRESS)
        report_progress(stream, member, answers);
}
