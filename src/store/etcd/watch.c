/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches. All of them share one stream from etcd, and nearly always one watch
 * of etcd, the feed: it tells every change below the prefix, and keeps the last
 * ones. A request that begins further back gets a feed of its own.
 */
#include <stdlib.h>
#include <string.h>

#include "base/hex.h"
#include "store/etcd/state.h"

enum {
    CHANGES_MAX = 20000,  /* that a feed keeps */
    TOLD_TOGETHER = 1000, /* in one answer, or all of one revision */
    FEEDS_MAX = 8,        /* etcd sends every change once for each */
    BACKLOG_SMALL = 100,  /* revisions */
    ROOM_MIN = 64
};

#define IDLE_MAX hf_span_ms(30000)
#define LAG_MAX hf_span_ms(100)
#define TEND_EVERY hf_span_ms(1000)
#define FORGET_EVERY hf_span_ms(60000)

/* A change, with its key and value behind it. */
struct change {
    struct hf_change of;
    char bytes[];
};

struct feed {
    struct feed *next;
    int64_t id;
    uint64_t from; /* it has all changes above this revision */
    uint64_t told; /* up to this one */
    struct change **changes;
    size_t count;
    size_t room;
    size_t whole; /* how many of them are of complete answers */
    struct hf_task_list waiting;
    struct hf_time used_at;
    bool is_catching_up;
    bool is_open;           /* etcd knows of it */
    uint64_t reported_from; /* earlier reports of progress are not about it */
    /* A reader of the history needs the changes from this revision on; or 0. */
    uint64_t needed;
    bool is_paused; /* it is full of those, and nobody waits for more */
};

struct hf_feeds {
    struct feed *first;
    struct hf_task *stream;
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

static void forget_changes(struct feed *feed, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(feed->changes[i]);
    feed->count -= count;
    feed->whole = feed->whole > count ? feed->whole - count : 0;
    memmove(feed->changes, feed->changes + count,
            feed->count * sizeof(struct change *));
}

static void feed_free(struct feed *feed)
{
    struct hf_task *task;

    while ((task = hf_task_take(&feed->waiting)))
        hf_task_free(task);
    for (size_t i = 0; i < feed->count; i++)
        free(feed->changes[i]);
    free(feed->changes);
    free(feed);
}

/* Whoever waits must read the keys again. */
static void feed_refuse(struct hf_etcd *etcd, struct feed *feed,
                        uint64_t compacted)
{
    struct hf_task *task;

    while ((task = hf_task_take(&feed->waiting))) {
        if (task->request)
            task->request->compacted = compacted;
        hf_task_refuse(etcd, task, HF_REFUSED_COMPACTED);
    }
}

static bool is_crowded(const struct hf_feeds *feeds)
{
    size_t count = 0;

    for (const struct feed *feed = feeds->first; feed; feed = feed->next)
        count++;
    return count >= FEEDS_MAX;
}

static void feed_remove(struct hf_etcd *etcd, struct feed *feed)
{
    struct feed **link = &etcd->feeds->first;

    while (*link != feed)
        link = &(*link)->next;
    *link = feed->next;
    feed_free(feed);
}

/* ---- the stream ---------------------------------------------------------- */

static void send_message(struct hf_etcd *etcd, const Hf__WatchRequest *message)
{
    struct hf_rpc *call = &etcd->feeds->stream->call;

    (void)hf_etcd_pack(call, &message->base);
    hf_grpc_send(etcd->grpc, call);
}

/* To catch up, etcd reads the whole backlog while it holds the lock of its
 * store. That has to wait while renewals are slow. */
static bool must_yield(const struct hf_etcd *etcd, const struct feed *feed)
{
    return feed->is_catching_up &&
           !hf_time_reached(etcd->slow_until, etcd->now);
}

static void feed_open(struct hf_etcd *etcd, struct feed *feed)
{
    struct hf_build build = {
        .etcd = etcd, .left = 2 * HF_BUILD_OP + 2 * strlen(etcd->prefix)};
    Hf__WatchRequest message;
    Hf__WatchCreate create;
    void *memory = NULL;

    feed->is_catching_up = feed->told + BACKLOG_SMALL < etcd->revision;
    if (feed->is_paused || must_yield(etcd, feed))
        return;
    build.at = hf_etcd_alloc(&memory, build.left);
    if (!build.at)
        return;
    hf__watch_create__init(&create);
    create.key = hf_build_key(&build, "", (struct hf_bytes){0});
    create.range_end = hf_build_end(&build, create.key);
    create.start_revision = (int64_t)feed->told + 1;
    create.prev_kv = true;
    create.fragment = etcd->feeds->is_heavy;
    create.watch_id = feed->id = ++etcd->feeds->last_id;
    hf__watch_request__init(&message);
    message.is_case = HF__WATCH_REQUEST__IS_CREATE;
    message.create = &create;
    send_message(etcd, &message);
    feed->is_open = true;
    feed->reported_from = UINT64_MAX;
    hf_etcd_free(&memory);
}

static void feed_cancel(struct hf_etcd *etcd, struct feed *feed)
{
    Hf__WatchRequest message;
    Hf__WatchCancel cancel;

    if (etcd->feeds->stream && feed->is_open) {
        hf__watch_cancel__init(&cancel);
        cancel.watch_id = feed->id;
        hf__watch_request__init(&message);
        message.is_case = HF__WATCH_REQUEST__IS_CANCEL;
        message.cancel = &cancel;
        send_message(etcd, &message);
    }
    feed->is_open = false;
    feed->id = 0;
}

static void feed_close(struct hf_etcd *etcd, struct feed *feed)
{
    feed_cancel(etcd, feed);
    feed_remove(etcd, feed);
}

static void open_stream(struct hf_etcd *etcd)
{
    struct hf_feeds *feeds = etcd->feeds;

    if (!etcd->is_ready || feeds->stream)
        return;
    feeds->stream =
        hf_task_new(etcd, HF_TASK_WATCH, "/etcdserverpb.Watch/Watch", true);
    if (!feeds->stream)
        return;
    for (struct feed *feed = feeds->first; feed; feed = feed->next) {
        /* What was half told comes again. */
        while (feed->count > feed->whole)
            free(feed->changes[--feed->count]);
        feed_open(etcd, feed);
    }
    hf_task_send(etcd, feeds->stream);
}

/* ---- telling ------------------------------------------------------------- */

static bool concerns(const struct hf_store_request *request,
                     const struct change *change)
{
    const struct hf_bytes *key = &change->of.record.key;

    return change->of.revision > request->after &&
           key->size >= request->prefix.size &&
           (!request->prefix.size ||
            memcmp(key->data, request->prefix.data, request->prefix.size) == 0);
}

/* Copy a change to the memory of the answer. */
static bool copy_change(void **memory, const struct change *from,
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
static bool tell(struct hf_etcd *etcd, const struct feed *feed, size_t start,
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
        const struct change *change = feed->changes[end];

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
static void tell_all(struct hf_etcd *etcd, struct feed *feed, size_t start)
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

static bool add_change(struct feed *feed, const struct hf_change *change)
{
    const struct hf_record *record = &change->record;
    struct change *copy;

    if (feed->count == feed->room) {
        size_t room = feed->room ? 2 * feed->room : ROOM_MIN;
        struct change **changes =
            realloc(feed->changes, room * sizeof(struct change *));

        if (!changes)
            return false;
        feed->changes = changes;
        feed->room = room;
    }
    copy = malloc(sizeof(*copy) + record->key.size + record->value.size);
    if (!copy)
        return false;
    copy->of = *change;
    memcpy(copy->bytes, record->key.data, record->key.size);
    if (record->value.size)
        memcpy(copy->bytes + record->key.size, record->value.data,
               record->value.size);
    copy->of.record.key.data = copy->bytes;
    copy->of.record.value.data = copy->bytes + record->key.size;
    feed->changes[feed->count++] = copy;
    return true;
}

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

static bool take_event(struct hf_etcd *etcd, struct feed *feed,
                       const Hf__Event *event)
{
    const Hf__KeyValue *kv = event->kv;
    struct hf_change change = {.is_delete = event->is_delete};

    if (!kv || kv->key.len < strlen(etcd->prefix))
        return false;
    change.revision = (uint64_t)kv->mod_revision;
    if (change.revision <= feed->told)
        return true;
    /* Without prev_kv the former record is not known any more. */
    if (!hf_etcd_record(
            etcd, event->is_delete && event->prev_kv ? event->prev_kv : kv,
            &change.record)) {
        take_own(etcd, event);
        return true;
    }
    if (event->is_delete)
        change.by_lease = is_by_lease(etcd->feeds, &change);
    return add_change(feed, &change);
}

static void take_events(struct hf_etcd *etcd, struct feed *feed,
                        const Hf__WatchResponse *answer)
{
    size_t start = feed->whole;

    for (size_t i = 0; i < answer->n_events; i++) {
        if (!take_event(etcd, feed, answer->events[i])) {
            hf_grpc_leave(etcd->grpc, "no memory for changes", etcd->now);
            return;
        }
    }
    if (answer->fragment || !answer->n_events)
        return;
    feed->told =
        (uint64_t)answer->events[answer->n_events - 1]->kv->mod_revision;
    feed->whole = feed->count;
    feed->is_catching_up &= feed->told + BACKLOG_SMALL < etcd->revision;
    tell_all(etcd, feed, start);
    while (feed->count > CHANGES_MAX) {
        size_t half = feed->count / 2;

        while (half < feed->count && feed->changes[half]->of.revision ==
                                         feed->changes[half - 1]->of.revision)
            half++;
        /* Otherwise each of its requests would read all the rest again. */
        if (feed->needed && !feed->waiting.first &&
            feed->changes[half - 1]->of.revision >= feed->needed) {
            feed_cancel(etcd, feed);
            feed->is_paused = true;
            return;
        }
        feed->from = feed->changes[half - 1]->of.revision;
        forget_changes(feed, half);
        if (feed->needed <= feed->from)
            feed->needed = 0;
    }
}

/* The last delete that is of no use, because compaction has taken the record
 * that it deleted; or 0. */
static uint64_t last_blind_delete(const Hf__WatchResponse *answer)
{
    for (size_t i = answer->n_events; i-- > 0;) {
        const Hf__Event *event = answer->events[i];

        if (event->is_delete && event->kv && !event->prev_kv)
            return (uint64_t)event->kv->mod_revision;
    }
    return 0;
}

/* etcd has sent all changes up to this revision to all watches it knew. */
static void take_progress(struct hf_etcd *etcd, uint64_t revision)
{
    for (struct feed *feed = etcd->feeds->first; feed; feed = feed->next) {
        if (!feed->is_open || revision < feed->reported_from ||
            revision <= feed->told || feed->whole < feed->count)
            continue;
        feed->told = revision;
        feed->is_catching_up = false;
        tell_all(etcd, feed, feed->whole);
    }
}

static void take_answer(struct hf_etcd *etcd, const Hf__WatchResponse *answer)
{
    struct feed *feed = etcd->feeds->first;
    uint64_t blind = last_blind_delete(answer);
    uint64_t revision = answer->header ? (uint64_t)answer->header->revision : 0;

    if (answer->watch_id == -1 && !answer->created)
        take_progress(etcd, revision);
    while (feed && (feed->is_paused || feed->id != answer->watch_id))
        feed = feed->next;
    /* A report that was asked for before it began may still be on its way. */
    if (feed && answer->created && revision)
        feed->reported_from = revision + (etcd->feeds->asked_id &&
                                          feed->id >= etcd->feeds->asked_id);
    if (!feed || answer->created)
        return;
    if (answer->compact_revision > 0 &&
        (uint64_t)answer->compact_revision - 1 <= feed->from &&
        (uint64_t)answer->compact_revision - 1 > feed->told) {
        /* Only what it wanted to look back at is gone. */
        feed->told = (uint64_t)answer->compact_revision - 1;
        feed_open(etcd, feed);
    } else if (blind > feed->from) {
        feed_refuse(etcd, feed, blind);
        feed_close(etcd, feed);
    } else if (answer->compact_revision > 0) {
        feed_refuse(etcd, feed, (uint64_t)answer->compact_revision - 1);
        feed_remove(etcd, feed);
    } else if (answer->canceled) {
        feed->is_open = false; /* hf_etcd_watch_tend opens it again */
    } else {
        take_events(etcd, feed, answer);
    }
}

void hf_etcd_watch_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__WatchResponse *answer;
    void *memory = NULL;

    while ((answer = hf_etcd_unpack(
                &task->call, &hf__watch_response__descriptor, &memory))) {
        take_answer(etcd, answer);
        hf_etcd_free(&memory);
    }
    hf_etcd_free(&memory);
    if (task->call.end == HF_RPC_OPEN)
        return;
    etcd->feeds->is_heavy |= task->call.is_broken;
    hf_task_free(task);
    etcd->feeds->stream = NULL;
    etcd->feeds->asked_id = 0;
    for (struct feed *feed = etcd->feeds->first; feed; feed = feed->next)
        feed->is_open = false;
}

/* ---- requests ------------------------------------------------------------ */

static struct feed *feed_new(struct hf_etcd *etcd, uint64_t after,
                             uint64_t look_back)
{
    struct feed *feed = calloc(1, sizeof(*feed));

    if (!feed)
        return NULL;
    feed->from = feed->told = after < etcd->revision ? after : etcd->revision;
    feed->told -= look_back < feed->told ? look_back : feed->told;
    feed->waiting.end = &feed->waiting.first;
    feed->next = etcd->feeds->first;
    etcd->feeds->first = feed;
    if (etcd->feeds->stream)
        feed_open(etcd, feed);
    else
        open_stream(etcd);
    return feed;
}

void hf_etcd_watch_add(struct hf_etcd *etcd, struct hf_task *task)
{
    struct feed *feed;

    if (!etcd->feeds) {
        etcd->feeds = calloc(1, sizeof(*etcd->feeds));
        if (!etcd->feeds)
            goto no_memory;
    }
    feed = etcd->feeds->first;
    while (feed && (feed->from > task->request->after ||
                    (feed->is_paused && !task->request->until)))
        feed = feed->next;
    if (!feed && is_crowded(etcd->feeds)) {
        hf_task_fail(
            etcd, task,
            &(struct hf_rpc){
                .end = HF_RPC_UNSENT,
                .why = "too many clients read old changes; try again later"});
        return;
    }
    if (!feed)
        feed = feed_new(etcd, task->request->after,
                        task->request->until ? HF_ETCD_LOOK_BACK : 0);
    if (!feed)
        goto no_memory;
    feed->used_at = etcd->now;
    if (task->request->until)
        feed->needed = task->request->after + 1;
    if (tell(etcd, feed, 0, task))
        return;
    hf_task_append(&feed->waiting, task);
    if (feed->is_paused) {
        feed->is_paused = false;
        if (etcd->feeds->stream)
            feed_open(etcd, feed);
    }
    return;

no_memory:
    hf_task_fail(
        etcd, task,
        &(struct hf_rpc){.end = HF_RPC_UNSENT, .why = "no memory for a watch"});
}

/* ---- time ---------------------------------------------------------------- */

static void tend_feed(struct hf_etcd *etcd, struct feed *feed)
{
    struct hf_span idle = is_crowded(etcd->feeds) ? TEND_EVERY : IDLE_MAX;

    tell_all(etcd, feed, feed->whole); /* forget those that were cancelled */
    if (feed->waiting.first)
        feed->used_at = etcd->now;
    else if (hf_time_reached(hf_time_add(feed->used_at, idle), etcd->now)) {
        feed_close(etcd, feed);
        return;
    }
    if (must_yield(etcd, feed) && feed->count == feed->whole)
        feed_cancel(etcd, feed);
    else if (!feed->is_open && etcd->feeds->stream)
        feed_open(etcd, feed);
}

/* What other programs write raises the revision, and no watch hears of it.
 * Old versions of etcd report progress ahead of the changes. */
static struct hf_time ask_for_progress(struct hf_etcd *etcd)
{
    struct hf_feeds *feeds = etcd->feeds;
    const struct feed *feed = feeds->first;
    Hf__WatchProgress progress = HF__WATCH_PROGRESS__INIT;
    Hf__WatchRequest message = HF__WATCH_REQUEST__INIT;

    while (feed && (!feed->waiting.first || feed->told >= etcd->revision))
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
    struct hf_feeds *feeds = etcd->feeds;
    struct feed *next;

    if (!feeds || !feeds->first)
        return HF_TIME_NEVER;
    open_stream(etcd);
    if (!hf_time_reached(feeds->tend_at, etcd->now))
        return hf_time_min(feeds->tend_at, ask_for_progress(etcd));
    feeds->tend_at = hf_time_add(etcd->now, TEND_EVERY);
    if (hf_time_reached(feeds->forget_at, etcd->now)) {
        feeds->forget_at = hf_time_add(etcd->now, FORGET_EVERY);
        hf_table_clear(&feeds->ended_before);
        feeds->ended_before = feeds->ended;
        feeds->ended = (struct hf_table){.rows = NULL};
    }
    for (struct feed *feed = feeds->first; feed; feed = next) {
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
    while (etcd->feeds->first)
        feed_remove(etcd, etcd->feeds->first);
    hf_table_clear(&etcd->feeds->ended);
    hf_table_clear(&etcd->feeds->ended_before);
    free(etcd->feeds);
}
