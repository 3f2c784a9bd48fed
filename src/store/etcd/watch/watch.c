/* SPDX-License-Identifier: Apache-2.0 */
/*
 * WATCH requests are answered from feeds. A feed is one watch on etcd with a
 * buffer of its latest changes (feed.h). All feeds share one gRPC stream.
 *
 * Nearly always there is only one feed, the live feed. It receives every change
 * below the store's prefix, and also passes the changes to cache.c. The live
 * feed is never paused and never has a long backlog to read: after an
 * interruption, a new live feed begins near the newest revision. A request that
 * begins further back gets a separate feed, until that feed has caught up.
 *
 * Two kinds of internal key matter here. The store record, PREFIX/store,
 * identifies the store. A lease record, PREFIX/lease/ID, is deleted when one of
 * our leases ends.
 */
#include "store/etcd/watch/watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/hex.h"
#include "store/etcd/pb.h"
#include "store/etcd/seal/cluster.h"
#include "store/etcd/task.h"
#include "store/etcd/txn/txn_read.h"
#include "store/etcd/watch/cache.h"
#include "store/etcd/watch/feed.h"

enum {
    CHANGES_MAX = 20000, /* the most changes that a feed buffers */
    /* The most changes in one answer. The changes of one revision are never
     * split, so an answer can have more. */
    ANSWER_CHANGES_MAX = 1000,
    /* Feeds are limited because etcd sends every change once for each feed. */
    FEEDS_MAX = 8,
    /* A feed that is more than this many revisions behind counts as catching
     * up. */
    BACKLOG_SMALL = 100
};

#define IDLE_MAX hf_duration_ms(30000)
#define LAG_MAX hf_duration_ms(100)
#define MAINTAIN_EVERY hf_duration_ms(1000)
#define FORGET_EVERY hf_duration_ms(60000)

struct hf_feeds {
    struct hf_feed *first;
    struct hf_feed *live; /* the live feed, which is in the list, or NULL */
    /* The revision that the previous live feed had reached. */
    uint64_t previous_live_end;
    struct hf_time live_at; /* the earliest time to open another live feed */
    struct hf_task *stream;
    struct hf_time stream_at; /* the earliest time to open another stream */
    /* Allow etcd to split long responses into fragments. This is set only after
     * a response was too long, because it is slow: etcd computes the size of a
     * fragment again after each event that it adds, which takes minutes for
     * 200,000 events. */
    bool allows_fragments;
    int64_t last_id;
    /* When to request a progress notification, or 0 if no feed lags. */
    struct hf_time ask_at;
    /* Watches with this id or a higher one were created after the first request
     * for a progress notification on this stream. They may receive a
     * notification that does not apply to them (see take_answer). 0 if there
     * has been no such request. */
    int64_t asked_id;
    struct hf_time maintain_at;
    /* The revisions at which lease records were deleted, by lease id. `ended`
     * has those of the current minute, and `ended_before` those of the minute
     * before. */
    struct hf_table ended;
    struct hf_table ended_before;
    struct hf_time forget_at;
};

/* ---- feeds --------------------------------------------------------------- */

static void feed_free(struct hf_feed *feed)
{
    struct hf_task *task;

    while ((task = hf_task_take(&feed->waiting)))
        hf_task_free(task);
    for (size_t i = 0; i < feed->count; i++)
        free(feed->changes[i]);
    free(feed->changes);
    hf_table_clear(&feed->puts);
    free(feed);
}

/*
 * Remove all waiting requests from the feed. `compacted` is the newest revision
 * whose changes can no longer be read from etcd. A request that asks for
 * changes at or below that revision is refused, and its caller must read the
 * current keys instead. The other requests start again, and get another feed. A
 * `compacted` of 0 means that etcd may have lost data, and all requests are
 * then refused.
 */
static void feed_refuse(struct hf_etcd *etcd, struct hf_feed *feed,
                        uint64_t compacted)
{
    struct hf_task *task;

    while ((task = hf_task_take(&feed->waiting))) {
        if (!task->request ||
            (compacted && task->request->after >= compacted)) {
            task->since = etcd->now;
            hf_task_retry(etcd, task);
        } else {
            task->request->compacted = compacted;
            hf_task_refuse(etcd, task, HF_REFUSED_COMPACTED);
        }
    }
}

static bool has_max_feeds(const struct hf_feeds *feeds)
{
    size_t count = 0;

    for (const struct hf_feed *feed = feeds->first; feed; feed = feed->next)
        count++;
    return count >= FEEDS_MAX;
}

/*
 * Note that etcd sends this feed no more changes. If it was the live feed, the
 * cache becomes invalid.
 */
static void feed_stop(struct hf_etcd *etcd, struct hf_feed *feed)
{
    hf_feed_rewind(etcd, feed);
    if (feed == etcd->feeds->live) {
        etcd->feeds->live = NULL;
        etcd->feeds->previous_live_end = feed->ready_up_to;
        hf_etcd_cache_reset(etcd);
    }
}

/* ---- the stream ---------------------------------------------------------- */

static void send_message(struct hf_etcd *etcd, const Hf__WatchRequest *message)
{
    struct hf_rpc *call = &etcd->feeds->stream->call;

    (void)hf_rpc_pack(call, &message->base);
    hf_grpc_send(etcd->grpc, call);
}

/*
 * Returns whether the feed must pause because it is catching up while lease
 * renewals are slow. To send a watch its old changes, etcd reads all of them
 * while it holds the lock of its key-value store. That would delay the renewals
 * further.
 */
static bool must_pause(const struct hf_etcd *etcd, const struct hf_feed *feed)
{
    return feed->is_catching_up &&
           !hf_time_reached(etcd->slow_until, etcd->now);
}

static void feed_open(struct hf_etcd *etcd, struct hf_feed *feed)
{
    struct hf_build build = {
        .etcd = etcd, .left = 2 * HF_BUILD_OP + 2 * strlen(etcd->prefix)};
    Hf__WatchRequest message;
    Hf__WatchCreate create;
    void *memory = NULL;

    feed->is_catching_up = feed != etcd->feeds->live &&
                           feed->ready_up_to + BACKLOG_SMALL < etcd->revision;
    if (feed->is_paused || must_pause(etcd, feed))
        return;
    build.at = hf_etcd_alloc(&memory, build.left);
    if (!build.at)
        return;
    hf__watch_create__init(&create);
    create.key = hf_build_key(&build, "", (struct hf_bytes){0});
    create.range_end = hf_build_end(&build, create.key);
    create.start_revision = (int64_t)feed->ready_up_to + 1;
    create.fragment = etcd->feeds->allows_fragments;
    create.watch_id = feed->id = ++etcd->feeds->last_id;
    hf__watch_request__init(&message);
    message.is_case = HF__WATCH_REQUEST__IS_CREATE;
    message.create = &create;
    send_message(etcd, &message);
    feed->reported_from = UINT64_MAX;
    hf_etcd_free(&memory);
}

/* A watch must also be cancelled after etcd has reported it as compacted. Until
 * then etcd sends no progress notification on the whole stream. */
static void cancel_watch(struct hf_etcd *etcd, const struct hf_feed *feed)
{
    Hf__WatchRequest message;
    Hf__WatchCancel cancel;

    if (feed->id) {
        hf__watch_cancel__init(&cancel);
        cancel.watch_id = feed->id;
        hf__watch_request__init(&message);
        message.is_case = HF__WATCH_REQUEST__IS_CANCEL;
        message.cancel = &cancel;
        send_message(etcd, &message);
    }
}

static void feed_cancel(struct hf_etcd *etcd, struct hf_feed *feed)
{
    cancel_watch(etcd, feed);
    feed_stop(etcd, feed);
}

static void feed_close(struct hf_etcd *etcd, struct hf_feed *feed)
{
    struct hf_feed **link = &etcd->feeds->first;

    feed_cancel(etcd, feed);
    while (*link != feed)
        link = &(*link)->next;
    *link = feed->next;
    feed_free(feed);
}

static void open_stream(struct hf_etcd *etcd)
{
    struct hf_feeds *feeds = etcd->feeds;

    if (!etcd->is_ready || feeds->stream ||
        !hf_time_reached(feeds->stream_at, etcd->now))
        return;
    feeds->stream =
        hf_task_new(etcd, HF_TASK_WATCH, "/etcdserverpb.Watch/Watch");
    if (!feeds->stream)
        return;
    feeds->stream->call.is_stream = true;
    for (struct hf_feed *feed = feeds->first; feed; feed = feed->next)
        feed_open(etcd, feed);
    hf_task_send(etcd, feeds->stream);
}

/* ---- answering requests -------------------------------------------------- */

static bool matches_request(const struct hf_store_request *request,
                            const struct hf_feed_change *change)
{
    return change->of.revision > request->after &&
           hf_bytes_has_prefix(change->of.record.key, request->prefix);
}

/*
 * Copy a change into the arena of an answer. Returns false if memory ran out.
 */
static bool copy_change(void **memory, const struct hf_feed_change *from,
                        struct hf_change *to)
{
    const struct hf_record *record = &from->of.record;
    char *bytes = hf_etcd_alloc(memory, record->key.size + record->value.size);

    if (!bytes)
        return false;
    *to = from->of;
    memcpy(bytes, from->bytes, record->key.size + record->value.size);
    to->record.key.data = bytes;
    to->record.value.data = bytes + record->key.size;
    return true;
}

/*
 * Answer the request if the feed has matching changes from the index `start`
 * on, or has reached the revision `until` of the request. Returns whether the
 * request was answered.
 */
static bool try_answer(struct hf_etcd *etcd, const struct hf_feed *feed,
                       size_t start, struct hf_task *task)
{
    struct hf_store_request *request = task->request;
    struct hf_change *changes;
    size_t count = 0;
    size_t end = feed->ready_count;

    while (start < end) {
        /* Find the first change after request->after by binary search. */
        size_t middle = start + (end - start) / 2;

        if (feed->changes[middle]->of.revision > request->after)
            end = middle;
        else
            start = middle + 1;
    }
    for (; end < feed->ready_count; end++) {
        const struct hf_feed_change *change = feed->changes[end];

        if (count >= ANSWER_CHANGES_MAX &&
            change->of.revision != feed->changes[end - 1]->of.revision)
            break;
        count += matches_request(request, change);
    }
    if (!count && request->until && feed->ready_up_to >= request->until) {
        task->revision = feed->ready_up_to;
        hf_task_complete(etcd, task);
        return true;
    }
    if (!count)
        return false;
    changes = hf_etcd_alloc(&task->memory, count * sizeof(*changes));
    count = 0;
    for (size_t i = start; changes && i < end; i++) {
        if (matches_request(request, feed->changes[i]) &&
            !copy_change(&task->memory, feed->changes[i], &changes[count++]))
            changes = NULL;
    }
    if (!changes) {
        hf_task_fail(etcd, task,
                     &(struct hf_rpc){.end = HF_RPC_UNSENT,
                                      .why = "no memory for changes"});
        return true;
    }
    hf_task_complete(etcd, task);
    request->changes = changes;
    request->change_count = count;
    request->revision = changes[count - 1].revision;
    return true;
}

/*
 * Answer the waiting requests that match the changes from the index `start` on,
 * and free those that were cancelled.
 */
static void answer_waiting(struct hf_etcd *etcd, struct hf_feed *feed,
                           size_t start)
{
    struct hf_task_list left = {.end = &left.first};
    struct hf_task *task;

    while ((task = hf_task_take(&feed->waiting))) {
        if (!task->request)
            hf_task_free(task);
        else if (!try_answer(etcd, feed, start, task))
            hf_task_append(&left, task);
    }
    while ((task = hf_task_take(&left)))
        hf_task_append(&feed->waiting, task);
}

/* ---- events -------------------------------------------------------------- */

/*
 * Returns whether a key was deleted because its lease ended. etcd does not say
 * why a key was deleted. But a lease ends when its lease record is deleted, and
 * its keys are deleted afterwards. So if the lease record was already gone, the
 * key was deleted with its lease.
 */
static bool is_by_lease(const struct hf_feeds *feeds,
                        const struct hf_change *change)
{
    hf_lease_id lease = change->record.lease;
    uintptr_t ended = (uintptr_t)hf_table_find(&feeds->ended, lease);

    if (!ended)
        ended = (uintptr_t)hf_table_find(&feeds->ended_before, lease);
    return lease && ended && ended < change->revision;
}

/*
 * Handle an event for one of the store's internal keys. Only the deletion of a
 * lease record and a put of the store record matter here.
 */
static void take_internal_event(struct hf_etcd *etcd, const Hf__Event *event)
{
    size_t skip = strlen(etcd->prefix);
    const Hf__KeyValue *kv = event->kv;
    const char *name = (const char *)kv->key.data + skip;
    size_t size = kv->key.len - skip;
    hf_lease_id lease;

    if (event->is_delete && size == 22 && memcmp(name, "lease/", 6) == 0 &&
        hf_hex_u64(name + 6, &lease))
        (void)hf_table_add(&etcd->feeds->ended, lease,
                           (void *)(uintptr_t)kv->mod_revision);
    /* Check the cluster again only if this store record is newer than the known
     * one. A feed that reads the history also meets older versions. */
    if (!event->is_delete && size == 5 && memcmp(name, "store", 5) == 0 &&
        (uint64_t)kv->mod_revision > etcd->identity_revision)
        (void)hf_etcd_check_identity(etcd, kv);
}

static bool take_event(struct hf_etcd *etcd, struct hf_feed *feed,
                       const Hf__Event *event)
{
    const Hf__KeyValue *kv = event->kv;
    struct hf_change change = {.is_delete = event->is_delete};

    if (!kv || kv->key.len < strlen(etcd->prefix))
        return false;
    change.revision = (uint64_t)kv->mod_revision;
    if (change.revision <= feed->received_up_to)
        return true;
    if (feed == etcd->feeds->live && change.revision > feed->from) {
        etcd->changes++;
        hf_etcd_cache_take(etcd, event);
    }
    if (hf_etcd_record(etcd, kv, &change.record))
        return hf_feed_add(etcd, feed, &change);
    take_internal_event(etcd, event);
    return true;
}

/* While the feed has too many changes, drop the older half of them. */
static void trim_feed(struct hf_etcd *etcd, struct hf_feed *feed)
{
    while (feed->ready_count > CHANGES_MAX) {
        size_t half = feed->ready_count / 2;
        uint64_t last = feed->changes[half - 1]->of.revision;

        while (half < feed->ready_count &&
               feed->changes[half]->of.revision == last)
            half++;
        /* A client may be reading the history with a series of requests
         * (`needed` in feed.h), more slowly than etcd sends it. If that client
         * has not yet read the changes that would be dropped, and no request is
         * waiting for newer ones, keep them and pause the feed. Otherwise the
         * client's next request would need a new watch, on which etcd would
         * send all the later changes again. */
        if (feed->needed && !feed->waiting.first && last >= feed->needed) {
            feed_cancel(etcd, feed);
            feed->is_paused = true;
            return;
        }
        if (last > feed->from)
            feed->from = last;
        hf_feed_forget(etcd, feed, half);
        if (feed->needed <= feed->from)
            feed->needed = 0;
    }
}

/*
 * Make newly received changes available, and answer the requests that wait for
 * them. A delete can be reported only together with the record that it removed,
 * which may first have to be read from etcd (see feed.h). So feed->ready_up_to
 * advances only to the revision before the first delete that still lacks its
 * record.
 */
static void advance_feed(struct hf_etcd *etcd, struct hf_feed *feed)
{
    size_t start = feed->ready_count;

    for (; feed->known < feed->complete &&
           !feed->changes[feed->known]->lacks_record;
         feed->known++) {
        struct hf_change *change = &feed->changes[feed->known]->of;

        change->by_lease =
            change->is_delete && is_by_lease(etcd->feeds, change);
    }
    feed->ready_up_to = feed->known < feed->complete
                            ? feed->changes[feed->known]->of.revision - 1
                            : feed->received_up_to;
    while (feed->ready_count < feed->known &&
           feed->changes[feed->ready_count]->of.revision <= feed->ready_up_to)
        feed->ready_count++;
    hf_feed_look_up(etcd, feed);
    answer_waiting(etcd, feed, start);
    trim_feed(etcd, feed);
}

static void take_events(struct hf_etcd *etcd, struct hf_feed *feed,
                        const Hf__WatchResponse *answer)
{
    uint64_t last;

    for (size_t i = 0; i < answer->n_events; i++) {
        if (!take_event(etcd, feed, answer->events[i])) {
            feed_cancel(etcd, feed); /* hf_etcd_watch_tick reopens it */
            return;
        }
    }
    if (!answer->n_events)
        return;
    /* Do not wait for the last fragment, because only complete revisions can be
     * trimmed. The next fragment may continue the last revision of this one. */
    last = (uint64_t)answer->events[answer->n_events - 1]->kv->mod_revision;
    feed->received_up_to =
        MAX(feed->received_up_to, answer->fragment ? last - 1 : last);
    while (feed->complete < feed->count &&
           feed->changes[feed->complete]->of.revision <= feed->received_up_to)
        feed->complete++;
    feed->is_catching_up &=
        feed->received_up_to + BACKLOG_SMALL < etcd->revision;
    advance_feed(etcd, feed);
}

static struct hf_feed *feed_with(const struct hf_etcd *etcd, int64_t id)
{
    struct hf_feed *feed = id ? etcd->feeds->first : NULL;

    while (feed && feed->id != id)
        feed = feed->next;
    return feed;
}

void hf_etcd_lookup_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_feed *feed = feed_with(etcd, (int64_t)task->lease);
    uint64_t compacted = 0;

    if (feed && hf_feed_lookup_answer(etcd, feed, task, &compacted)) {
        advance_feed(etcd, feed);
    } else if (compacted) {
        feed_refuse(etcd, feed, compacted);
        feed_close(etcd, feed);
    } else if (feed) {
        feed_cancel(etcd, feed);
    }
    hf_task_free(task);
}

/*
 * Handle a progress notification: etcd has sent all changes up to `revision` to
 * all watches that existed at that time.
 */
static void take_progress(struct hf_etcd *etcd, uint64_t revision)
{
    for (struct hf_feed *feed = etcd->feeds->first; feed; feed = feed->next) {
        if (!feed->id || revision < feed->reported_from ||
            revision <= feed->received_up_to || feed->complete < feed->count)
            continue;
        feed->received_up_to = revision;
        feed->is_catching_up = false;
        advance_feed(etcd, feed);
    }
}

static void take_answer(struct hf_etcd *etcd, const Hf__WatchResponse *answer)
{
    struct hf_feeds *feeds = etcd->feeds;
    struct hf_feed *feed = feed_with(etcd, answer->watch_id);
    uint64_t revision = answer->header ? (uint64_t)answer->header->revision : 0;
    uint64_t compacted = answer->compact_revision > 0
                             ? (uint64_t)answer->compact_revision - 1
                             : 0;

    if (answer->watch_id == -1 && !answer->created)
        take_progress(etcd, revision);
    if (!feed)
        return;
    if (compacted > feed->received_up_to && compacted <= feed->from) {
        /* The watch began up to HF_ETCD_LOOK_BACK revisions earlier than any
         * request needs, and etcd has compacted only revisions in that extra
         * range. So reopen the watch just after the compacted revisions. */
        cancel_watch(etcd, feed);
        hf_table_clear(&feed->puts);
        feed->ready_up_to = compacted;
        hf_feed_rewind(etcd, feed);
        feed_open(etcd, feed);
    } else if (answer->compact_revision > 0) {
        feed_refuse(etcd, feed, compacted);
        feed_close(etcd, feed);
    } else if (answer->canceled) {
        feed_stop(etcd, feed); /* hf_etcd_watch_tick reopens it */
    } else if (!answer->created) {
        take_events(etcd, feed, answer);
    } else if (revision) {
        /* The watch has been created, at etcd's revision `revision`. Decide
         * from which revision on this feed may believe progress notifications.
         *
         * A notification says that etcd has sent all changes up to some
         * revision, but only to the watches that existed at that time. If we
         * requested one before we opened this watch, it may still arrive, and
         * must not be applied to this feed. So in that case accept only
         * notifications above `revision`. Otherwise accept a notification at
         * `revision` too. */
        feed->reported_from =
            revision + (feeds->asked_id && feed->id >= feeds->asked_id);
    }
}

void hf_etcd_watch_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__WatchResponse *answer;
    void *memory = NULL;
    bool is_refused = false;

    while ((answer = hf_etcd_unpack(
                &task->call, &hf__watch_response__descriptor, &memory))) {
        is_refused |= answer->created && answer->canceled;
        take_answer(etcd, answer);
        hf_etcd_free(&memory);
    }
    hf_etcd_free(&memory);
    if (task->call.end == HF_RPC_OPEN && !is_refused)
        return;
    /* If etcd has refused a new watch, replace the stream. A stream keeps the
     * login token with which it was opened, and that token may have expired. */
    if (is_refused) {
        hf_grpc_cancel(etcd->grpc, &task->call);
        etcd->feeds->stream_at = hf_time_add(etcd->now, MAINTAIN_EVERY);
    }
    etcd->feeds->stream = NULL;
    etcd->feeds->asked_id = 0;
    for (struct hf_feed *feed = etcd->feeds->first; feed; feed = feed->next)
        feed_stop(etcd, feed);
    if (task->call.is_broken) {
        etcd->feeds->allows_fragments = true;
        /* The stream has probably failed because a response was too long. Make
         * the next live feed begin at the newest revision. If it began earlier,
         * as it normally does (see start_live), it would get the same changes
         * again. */
        etcd->feeds->previous_live_end = UINT64_MAX;
    }
    hf_task_free(task);
}

/* ---- requests ------------------------------------------------------------ */

/*
 * Create a feed for the changes above the revision `after`, without opening its
 * watch. Returns NULL if memory ran out.
 *
 * The feed may begin earlier than `after`, because is_by_lease needs to know of
 * earlier deletions of lease records. `known` is the revision up to which those
 * deletions are already known, or UINT64_MAX if they are not needed. If `known`
 * is below `after`, the feed begins at `known`, but at most HF_ETCD_LOOK_BACK
 * revisions before `after`.
 */
static struct hf_feed *feed_new(struct hf_etcd *etcd, uint64_t after,
                                uint64_t known)
{
    struct hf_feed *feed = calloc(1, sizeof(*feed));

    if (!feed)
        return NULL;
    feed->from = feed->ready_up_to =
        after < etcd->revision ? after : etcd->revision;
    if (known < feed->from)
        feed->ready_up_to -= MIN(feed->from - known, HF_ETCD_LOOK_BACK);
    feed->received_up_to = feed->ready_up_to;
    feed->used_at = etcd->now;
    feed->waiting.end = &feed->waiting.first;
    feed->next = etcd->feeds->first;
    etcd->feeds->first = feed;
    return feed;
}

static void feed_start(struct hf_etcd *etcd, struct hf_feed *feed)
{
    feed->is_paused = false;
    if (etcd->feeds->stream)
        feed_open(etcd, feed);
    else
        open_stream(etcd);
}

/*
 * Create the live feed if there is none and it is time to try again. Returns
 * false if there is no memory for etcd->feeds.
 */
static bool start_live(struct hf_etcd *etcd)
{
    struct hf_feeds *feeds =
        etcd->feeds ? etcd->feeds : calloc(1, sizeof(*feeds));

    etcd->feeds = feeds;
    if (!feeds || feeds->live || !hf_time_reached(feeds->live_at, etcd->now))
        return feeds != NULL;
    feeds->live_at = hf_time_add(etcd->now, MAINTAIN_EVERY);
    /* The live feed answers requests from the newest revision on, but its watch
     * normally begins up to HF_ETCD_LOOK_BACK revisions earlier. There are two
     * reasons. First, a lease record may have been deleted since the previous
     * live feed stopped, and is_by_lease must know of that. Second, a watch for
     * only new changes would begin at a revision that etcd has not reached yet.
     * While such a watch exists, etcd sends no progress notification on the
     * whole stream. */
    feeds->live = feed_new(etcd, etcd->revision,
                           feeds->first ? feeds->previous_live_end : 0);
    if (!feeds->live)
        return true;
    feed_start(etcd, feeds->live);
    hf_etcd_cache_reset(etcd);
    /* Start the periodic scan of all keys (lease/sweep.h) now, to fill the
     * cache with the keys that existed before this feed. */
    etcd->sweep.keys_at = etcd->now;
    return true;
}

/* Return a feed that begins early enough for the request, or NULL. */
static struct hf_feed *feed_for(const struct hf_feeds *feeds,
                                const struct hf_store_request *request)
{
    struct hf_feed *feed = feeds->first;

    if (feeds->live && feeds->live->from <= request->after)
        return feeds->live;
    while (feed && (feed->from > request->after ||
                    (feed->is_paused && !request->until)))
        feed = feed->next;
    return feed;
}

void hf_etcd_watch_add(struct hf_etcd *etcd, struct hf_task *task)
{
    const struct hf_store_request *request = task->request;
    struct hf_rpc failure = {.end = HF_RPC_UNSENT,
                             .why = "no memory for a watch"};
    bool has_feeds = start_live(etcd);
    struct hf_feed *feed = has_feeds ? feed_for(etcd->feeds, request) : NULL;

    if (has_feeds && !feed && has_max_feeds(etcd->feeds)) {
        snprintf(failure.why, sizeof(failure.why),
                 "too many clients read old changes; try again later");
    } else if (has_feeds && !feed) {
        feed = feed_new(etcd, request->after, request->until ? 0 : UINT64_MAX);
        if (feed)
            feed_start(etcd, feed);
    }
    if (!feed) {
        hf_task_fail(etcd, task, &failure);
        return;
    }
    feed->used_at = etcd->now;
    if (request->until && feed != etcd->feeds->live)
        feed->needed = request->after + 1;
    if (try_answer(etcd, feed, 0, task))
        return;
    hf_task_append(&feed->waiting, task);
    if (feed->is_paused)
        feed_start(etcd, feed);
}

/* ---- time ---------------------------------------------------------------- */

static void maintain_feed(struct hf_etcd *etcd, struct hf_feed *feed)
{
    struct hf_duration idle =
        has_max_feeds(etcd->feeds) ? MAINTAIN_EVERY : IDLE_MAX;
    struct hf_feed *live = etcd->feeds->live;
    struct hf_task *task;

    /* This call only frees the requests that were cancelled. */
    answer_waiting(etcd, feed, feed->ready_count);
    while (live && feed != live && feed->ready_up_to >= live->from &&
           (task = hf_task_take(&feed->waiting))) {
        if (!try_answer(etcd, live, 0, task))
            hf_task_append(&live->waiting, task);
    }
    if (feed->waiting.first || feed == live)
        feed->used_at = etcd->now;
    else if (hf_time_reached(hf_time_add(feed->used_at, idle), etcd->now)) {
        feed_close(etcd, feed);
        return;
    }
    if (must_pause(etcd, feed) && feed->count == feed->complete)
        feed_cancel(etcd, feed);
    else if (feed->id)
        /* Retry lookups that could not be sent for lack of memory. */
        hf_feed_look_up(etcd, feed);
    else if (etcd->feeds->stream)
        feed_open(etcd, feed);
}

/*
 * Request a progress notification if a feed with waiting requests lags behind
 * the newest revision, and return when to check again. Writes outside our
 * prefix raise etcd's revision, but cause no event for our watches. A feed then
 * seems to lag although it has missed nothing. The notification tells it that
 * there are no further changes up to the new revision.
 *
 * With `allow_unsafe`, no notification is requested, because the unsafe
 * versions of etcd that this option admits may report progress before they have
 * sent the changes.
 */
static struct hf_time ask_for_progress(struct hf_etcd *etcd)
{
    struct hf_feeds *feeds = etcd->feeds;
    const struct hf_feed *feed = feeds->first;
    Hf__WatchProgress progress = HF__WATCH_PROGRESS__INIT;
    Hf__WatchRequest message = HF__WATCH_REQUEST__INIT;

    while (feed &&
           (!feed->waiting.first || feed->received_up_to >= etcd->revision))
        feed = feed->next;
    if (!feed || !feeds->stream || etcd->allow_unsafe) {
        feeds->ask_at.ns = 0;
        return HF_TIME_NEVER;
    }
    if (!hf_time_reached(feeds->ask_at, etcd->now))
        return feeds->ask_at;
    if (feeds->ask_at.ns) {
        message.is_case = HF__WATCH_REQUEST__IS_PROGRESS;
        message.progress = &progress;
        send_message(etcd, &message);
        if (!feeds->asked_id)
            feeds->asked_id = feeds->last_id + 1;
    }
    feeds->ask_at = hf_time_add(etcd->now, LAG_MAX);
    return feeds->ask_at;
}

struct hf_time hf_etcd_watch_tick(struct hf_etcd *etcd)
{
    struct hf_feeds *feeds = start_live(etcd) ? etcd->feeds : NULL;
    struct hf_feed *next;

    if (!feeds)
        return hf_time_add(etcd->now, MAINTAIN_EVERY);
    open_stream(etcd);
    if (!feeds->live)
        feeds->maintain_at = hf_time_min(feeds->maintain_at, feeds->live_at);
    if (!hf_time_reached(feeds->maintain_at, etcd->now))
        return hf_time_min(feeds->maintain_at, ask_for_progress(etcd));
    feeds->maintain_at = hf_time_add(etcd->now, MAINTAIN_EVERY);
    if (hf_time_reached(feeds->forget_at, etcd->now)) {
        feeds->forget_at = hf_time_add(etcd->now, FORGET_EVERY);
        hf_table_clear(&feeds->ended_before);
        feeds->ended_before = feeds->ended;
        feeds->ended = (struct hf_table){.rows = NULL};
    }
    for (struct hf_feed *feed = feeds->first; feed; feed = next) {
        next = feed->next;
        maintain_feed(etcd, feed);
    }
    return hf_time_min(feeds->maintain_at, ask_for_progress(etcd));
}

bool hf_etcd_watch_is_behind(const struct hf_etcd *etcd)
{
    return etcd->feeds && etcd->feeds->first && !etcd->feeds->stream;
}

uint64_t hf_etcd_watch_slowest(const struct hf_etcd *etcd)
{
    const struct hf_feed *feed = etcd->feeds ? etcd->feeds->first : NULL;
    uint64_t revision = UINT64_MAX;

    for (; feed; feed = feed->next)
        revision = MIN(revision, feed->ready_up_to);
    return revision;
}

void hf_etcd_watch_refuse_all(struct hf_etcd *etcd)
{
    while (etcd->feeds && etcd->feeds->first) {
        feed_refuse(etcd, etcd->feeds->first, 0);
        feed_close(etcd, etcd->feeds->first);
    }
}

void hf_etcd_watch_free(struct hf_etcd *etcd)
{
    if (!etcd->feeds)
        return;
    for (struct hf_feed *feed = etcd->feeds->first, *next; feed; feed = next) {
        next = feed->next;
        feed_free(feed);
    }
    hf_table_clear(&etcd->feeds->ended);
    hf_table_clear(&etcd->feeds->ended_before);
    free(etcd->feeds);
}
