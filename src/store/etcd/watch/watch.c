/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches. All of them share one stream from etcd, and nearly always one watch
 * of etcd, the live feed. It reports every change below the prefix, also to
 * cache.c, and keeps the last ones. It never falls behind or pauses: after an
 * interruption a new one begins near the newest revision. A request that begins
 * further back gets an older feed, until that has caught up.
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
    CHANGES_MAX = 20000,  /* that a feed keeps */
    TOLD_TOGETHER = 1000, /* in one answer, or all of one revision */
    FEEDS_MAX = 8,        /* etcd sends every change once for each */
    BACKLOG_SMALL = 100,  /* revisions */
    /* The cause of a delete is in an earlier revision (is_by_lease). So readers
     * of the history begin this many revisions early. */
    LOOK_BACK = 1000
};

#define IDLE_MAX hf_span_ms(30000)
#define LAG_MAX hf_span_ms(100)
#define TEND_EVERY hf_span_ms(1000)
#define FORGET_EVERY hf_span_ms(60000)

struct hf_feeds {
    struct hf_feed *first;
    struct hf_feed *live;   /* one of them, or NULL */
    uint64_t live_told;     /* how far the one before it has got */
    struct hf_time live_at; /* do not open another one before */
    struct hf_task *stream;
    struct hf_time stream_at; /* the same */
    /*
     * Let etcd cut long answers into pieces. It counts their bytes again after
     * each change that it adds, which takes minutes for 200,000 of them; so
     * only if an answer was too long as a whole.
     */
    bool is_heavy;
    int64_t last_id;
    struct hf_time ask_at; /* for progress; 0: no feed lags */
    int64_t asked_id;      /* last_id when that was first done, plus 1; or 0 */
    struct hf_time tend_at;
    /* The revision at which the record of a lease was deleted, by its id: those
     * of the last minute, and of the one before. */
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

/* The changes up to `compacted` are gone, or with 0 all are in doubt. Whoever
 * waits for those must read the keys again; the others get another feed. */
static void feed_refuse(struct hf_etcd *etcd, struct hf_feed *feed,
                        uint64_t compacted)
{
    struct hf_task *task;

    while ((task = hf_task_take(&feed->waiting))) {
        if (!task->request ||
            (compacted && task->request->after >= compacted)) {
            task->since = etcd->now;
            hf_task_again(etcd, task);
        } else {
            task->request->compacted = compacted;
            hf_task_refuse(etcd, task, HF_REFUSED_COMPACTED);
        }
    }
}

static bool is_crowded(const struct hf_feeds *feeds)
{
    size_t count = 0;

    for (const struct hf_feed *feed = feeds->first; feed; feed = feed->next)
        count++;
    return count >= FEEDS_MAX;
}

/* etcd sends it nothing more. */
static void feed_stop(struct hf_etcd *etcd, struct hf_feed *feed)
{
    hf_feed_rewind(etcd, feed);
    if (feed == etcd->feeds->live) {
        etcd->feeds->live = NULL;
        etcd->feeds->live_told = feed->told;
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

/* To catch up, etcd reads the whole backlog while it holds the lock of its
 * store. That has to wait while renewals are slow. */
static bool must_yield(const struct hf_etcd *etcd, const struct hf_feed *feed)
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
                           feed->told + BACKLOG_SMALL < etcd->revision;
    if (feed->is_paused || must_yield(etcd, feed))
        return;
    build.at = hf_etcd_alloc(&memory, build.left);
    if (!build.at)
        return;
    hf__watch_create__init(&create);
    create.key = hf_build_key(&build, "", (struct hf_bytes){0});
    create.range_end = hf_build_end(&build, create.key);
    create.start_revision = (int64_t)feed->told + 1;
    create.fragment = etcd->feeds->is_heavy;
    create.watch_id = feed->id = ++etcd->feeds->last_id;
    hf__watch_request__init(&message);
    message.is_case = HF__WATCH_REQUEST__IS_CREATE;
    message.create = &create;
    send_message(etcd, &message);
    feed->reported_from = UINT64_MAX;
    hf_etcd_free(&memory);
}

static void feed_cancel(struct hf_etcd *etcd, struct hf_feed *feed)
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

/* ---- telling ------------------------------------------------------------- */

static bool concerns(const struct hf_store_request *request,
                     const struct hf_feed_change *change)
{
    return change->of.revision > request->after &&
           hf_bytes_has_prefix(change->of.record.key, request->prefix);
}

/* Copy a change to the memory of the answer. */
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

/* Answer if one of the changes from `start` on concerns the request. */
static bool tell(struct hf_etcd *etcd, const struct hf_feed *feed, size_t start,
                 struct hf_task *task)
{
    struct hf_store_request *request = task->request;
    struct hf_change *changes;
    size_t count = 0;
    size_t end = feed->whole;

    while (start < end) { /* skip what the request knows */
        size_t middle = start + (end - start) / 2;

        if (feed->changes[middle]->of.revision > request->after)
            end = middle;
        else
            start = middle + 1;
    }
    for (; end < feed->whole; end++) {
        const struct hf_feed_change *change = feed->changes[end];

        if (count >= TOLD_TOGETHER &&
            change->of.revision != feed->changes[end - 1]->of.revision)
            break;
        count += concerns(request, change);
    }
    if (!count && request->until && feed->told >= request->until) {
        task->revision = feed->told;
        hf_task_refuse(etcd, task, HF_REFUSED_NOT);
        return true;
    }
    if (!count)
        return false;
    changes = hf_etcd_alloc(&task->memory, count * sizeof(*changes));
    count = 0;
    for (size_t i = start; changes && i < end; i++) {
        if (concerns(request, feed->changes[i]) &&
            !copy_change(&task->memory, feed->changes[i], &changes[count++]))
            changes = NULL;
    }
    if (!changes) {
        hf_task_fail(etcd, task,
                     &(struct hf_rpc){.end = HF_RPC_UNSENT,
                                      .why = "no memory for changes"});
        return true;
    }
    hf_task_refuse(etcd, task, HF_REFUSED_NOT);
    request->changes = changes;
    request->change_count = count;
    request->revision = changes[count - 1].revision;
    return true;
}

/* There are new changes from `start` on. */
static void tell_all(struct hf_etcd *etcd, struct hf_feed *feed, size_t start)
{
    struct hf_task_list left = {.end = &left.first};
    struct hf_task *task;

    while ((task = hf_task_take(&feed->waiting))) {
        if (!task->request)
            hf_task_free(task);
        else if (!tell(etcd, feed, start, task))
            hf_task_append(&left, task);
    }
    while ((task = hf_task_take(&left)))
        hf_task_append(&feed->waiting, task);
}

/* ---- events -------------------------------------------------------------- */

/*
 * etcd does not say why a key was deleted. But a lease ends by the deletion of
 * its record, and then all keys of the backing lease go together. So a key
 * whose lease had no record any more was deleted with its lease.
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

/* The record of a lease, or that of the store. */
static void take_own(struct hf_etcd *etcd, const Hf__Event *event)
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
    /* Whoever reads the history comes across earlier records. */
    if (!event->is_delete && size == 5 && memcmp(name, "store", 5) == 0 &&
        (uint64_t)kv->mod_revision > etcd->identity_revision)
        (void)hf_etcd_identify(etcd, kv);
}

static bool take_event(struct hf_etcd *etcd, struct hf_feed *feed,
                       const Hf__Event *event)
{
    const Hf__KeyValue *kv = event->kv;
    struct hf_change change = {.is_delete = event->is_delete};

    if (!kv || kv->key.len < strlen(etcd->prefix))
        return false;
    change.revision = (uint64_t)kv->mod_revision;
    if (change.revision <= feed->heard)
        return true;
    if (feed == etcd->feeds->live && change.revision > feed->from)
        hf_etcd_cache_take(etcd, event);
    if (hf_etcd_record(etcd, kv, &change.record))
        return hf_feed_add(etcd, feed, &change);
    take_own(etcd, event);
    return true;
}

/* Forget the older half of the changes if there are too many. */
static void trim(struct hf_etcd *etcd, struct hf_feed *feed)
{
    while (feed->whole > CHANGES_MAX) {
        size_t half = feed->whole / 2;
        uint64_t last = feed->changes[half - 1]->of.revision;

        while (half < feed->whole && feed->changes[half]->of.revision == last)
            half++;
        /* Otherwise each of its requests would read all the rest again. */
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

/* Tell the revisions in which no delete lacks its record. */
static void advance(struct hf_etcd *etcd, struct hf_feed *feed)
{
    size_t start = feed->whole;

    for (; feed->known < feed->complete &&
           !feed->changes[feed->known]->lacks_record;
         feed->known++) {
        struct hf_change *change = &feed->changes[feed->known]->of;

        change->by_lease =
            change->is_delete && is_by_lease(etcd->feeds, change);
    }
    feed->told = feed->known < feed->complete
                     ? feed->changes[feed->known]->of.revision - 1
                     : feed->heard;
    while (feed->whole < feed->known &&
           feed->changes[feed->whole]->of.revision <= feed->told)
        feed->whole++;
    hf_feed_look_up(etcd, feed);
    tell_all(etcd, feed, start);
    trim(etcd, feed);
}

static void take_events(struct hf_etcd *etcd, struct hf_feed *feed,
                        const Hf__WatchResponse *answer)
{
    for (size_t i = 0; i < answer->n_events; i++) {
        if (!take_event(etcd, feed, answer->events[i])) {
            feed_cancel(etcd, feed); /* hf_etcd_watch_tend opens it again */
            return;
        }
    }
    if (answer->fragment || !answer->n_events)
        return;
    feed->heard =
        (uint64_t)answer->events[answer->n_events - 1]->kv->mod_revision;
    feed->complete = feed->count;
    feed->is_catching_up &= feed->heard + BACKLOG_SMALL < etcd->revision;
    advance(etcd, feed);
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

    if (feed && hf_feed_found(etcd, feed, task, &compacted)) {
        advance(etcd, feed);
    } else if (compacted) {
        feed_refuse(etcd, feed, compacted);
        feed_close(etcd, feed);
    } else if (feed) {
        feed_cancel(etcd, feed);
    }
    hf_task_free(task);
}

/* etcd has sent all changes up to this revision to all watches it knew. */
static void take_progress(struct hf_etcd *etcd, uint64_t revision)
{
    for (struct hf_feed *feed = etcd->feeds->first; feed; feed = feed->next) {
        if (!feed->id || revision < feed->reported_from ||
            revision <= feed->heard || feed->complete < feed->count)
            continue;
        feed->heard = revision;
        feed->is_catching_up = false;
        advance(etcd, feed);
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
    if (compacted > feed->heard && compacted <= feed->from) {
        /* Only what it wanted to look back at is gone. */
        hf_table_clear(&feed->puts);
        feed->told = compacted;
        hf_feed_rewind(etcd, feed);
        feed_open(etcd, feed);
    } else if (answer->compact_revision > 0) {
        feed_refuse(etcd, feed, compacted);
        feed_stop(etcd, feed);
        feed_close(etcd, feed);
    } else if (answer->canceled) {
        feed_stop(etcd, feed); /* hf_etcd_watch_tend opens it again */
    } else if (!answer->created) {
        take_events(etcd, feed, answer);
    } else if (revision) {
        /* A report that was asked for before it began may be on its way. */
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
    /* A stream keeps the login that it began with, and that expires. */
    if (is_refused) {
        hf_grpc_cancel(etcd->grpc, &task->call);
        etcd->feeds->stream_at = hf_time_add(etcd->now, TEND_EVERY);
    }
    etcd->feeds->stream = NULL;
    etcd->feeds->asked_id = 0;
    for (struct hf_feed *feed = etcd->feeds->first; feed; feed = feed->next)
        feed_stop(etcd, feed);
    if (task->call.is_broken) {
        etcd->feeds->is_heavy = true;
        etcd->feeds->live_told = UINT64_MAX; /* the next one skips that */
    }
    hf_task_free(task);
}

/* ---- requests ------------------------------------------------------------ */

/* It is not open yet, and looks back as far as `known`. NULL: no memory. */
static struct hf_feed *feed_new(struct hf_etcd *etcd, uint64_t after,
                                uint64_t known)
{
    struct hf_feed *feed = calloc(1, sizeof(*feed));

    if (!feed)
        return NULL;
    feed->from = feed->told = after < etcd->revision ? after : etcd->revision;
    if (known < feed->from)
        feed->told -= MIN(feed->from - known, LOOK_BACK);
    feed->heard = feed->told;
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

/* False: no memory. */
static bool start_live(struct hf_etcd *etcd)
{
    struct hf_feeds *feeds =
        etcd->feeds ? etcd->feeds : calloc(1, sizeof(*feeds));

    etcd->feeds = feeds;
    if (!feeds || feeds->live || !hf_time_reached(feeds->live_at, etcd->now))
        return feeds != NULL;
    feeds->live_at = hf_time_add(etcd->now, TEND_EVERY);
    /* A lease may have ended in the gap. And etcd reports no progress at all
     * while one watch of the stream begins in the future. */
    feeds->live =
        feed_new(etcd, etcd->revision, feeds->first ? feeds->live_told : 0);
    if (!feeds->live)
        return true;
    feed_start(etcd, feeds->live);
    hf_etcd_cache_reset(etcd);
    etcd->sweep.keys_at = etcd->now; /* read what has happened before */
    return true;
}

/* The feed that has the changes which the request asks for, or NULL. */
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

    if (has_feeds && !feed && is_crowded(etcd->feeds)) {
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
    if (tell(etcd, feed, 0, task))
        return;
    hf_task_append(&feed->waiting, task);
    if (feed->is_paused)
        feed_start(etcd, feed);
}

/* ---- time ---------------------------------------------------------------- */

static void tend_feed(struct hf_etcd *etcd, struct hf_feed *feed)
{
    struct hf_span idle = is_crowded(etcd->feeds) ? TEND_EVERY : IDLE_MAX;
    struct hf_feed *live = etcd->feeds->live;
    struct hf_task *task;

    tell_all(etcd, feed, feed->whole); /* forget those that were cancelled */
    while (live && feed != live && feed->told >= live->from &&
           (task = hf_task_take(&feed->waiting))) {
        if (!tell(etcd, live, 0, task))
            hf_task_append(&live->waiting, task);
    }
    if (feed->waiting.first || feed == live)
        feed->used_at = etcd->now;
    else if (hf_time_reached(hf_time_add(feed->used_at, idle), etcd->now)) {
        feed_close(etcd, feed);
        return;
    }
    if (must_yield(etcd, feed) && feed->count == feed->complete)
        feed_cancel(etcd, feed);
    else if (feed->id)
        hf_feed_look_up(etcd, feed); /* if memory had run out */
    else if (etcd->feeds->stream)
        feed_open(etcd, feed);
}

/* What other programs write raises the revision, and no watch hears of it.
 * Old versions of etcd report progress ahead of the changes. */
static struct hf_time ask_for_progress(struct hf_etcd *etcd)
{
    struct hf_feeds *feeds = etcd->feeds;
    const struct hf_feed *feed = feeds->first;
    Hf__WatchProgress progress = HF__WATCH_PROGRESS__INIT;
    Hf__WatchRequest message = HF__WATCH_REQUEST__INIT;

    while (feed && (!feed->waiting.first || feed->heard >= etcd->revision))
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

struct hf_time hf_etcd_watch_tend(struct hf_etcd *etcd)
{
    struct hf_feeds *feeds = start_live(etcd) ? etcd->feeds : NULL;
    struct hf_feed *next;

    if (!feeds)
        return hf_time_add(etcd->now, TEND_EVERY);
    open_stream(etcd);
    if (!feeds->live)
        feeds->tend_at = hf_time_min(feeds->tend_at, feeds->live_at);
    if (!hf_time_reached(feeds->tend_at, etcd->now))
        return hf_time_min(feeds->tend_at, ask_for_progress(etcd));
    feeds->tend_at = hf_time_add(etcd->now, TEND_EVERY);
    if (hf_time_reached(feeds->forget_at, etcd->now)) {
        feeds->forget_at = hf_time_add(etcd->now, FORGET_EVERY);
        hf_table_clear(&feeds->ended_before);
        feeds->ended_before = feeds->ended;
        feeds->ended = (struct hf_table){.rows = NULL};
    }
    for (struct hf_feed *feed = feeds->first; feed; feed = next) {
        next = feed->next;
        tend_feed(etcd, feed);
    }
    return hf_time_min(feeds->tend_at, ask_for_progress(etcd));
}

bool hf_etcd_watch_is_behind(const struct hf_etcd *etcd)
{
    return etcd->feeds && etcd->feeds->first && !etcd->feeds->stream;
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
