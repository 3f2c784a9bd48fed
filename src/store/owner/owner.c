/* SPDX-License-Identifier: Apache-2.0 */
#include "store/owner/owner.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "store/check.h"
#include "store/owner/state.h"

enum {
    TTL_MAX_MS = 86400000,
    TICK_MS = 250 /* how often to look whether the process was stopped */
};

static struct hf_owner *owner_of(struct hf_store *store)
{
    return (struct hf_owner *)store;
}

void hf_owner_append(struct hf_owner_list *list,
                     struct hf_store_request *request)
{
    request->link = NULL;
    *list->end = request;
    list->end = &request->link;
}

static bool list_remove(struct hf_owner_list *list,
                        struct hf_store_request *request)
{
    struct hf_store_request **link = &list->first;

    while (*link && *link != request)
        link = &(*link)->link;
    if (!*link)
        return false;
    *link = request->link;
    if (!*link)
        list->end = link;
    return true;
}

/* ---- requests ---- */

static bool is_expected(const struct hf_owner *owner,
                        struct hf_store_request *request)
{
    const struct hf_store_identity *is = &owner->meta.identity;

    if (!request->expect.epoch_min ||
        (request->expect.epoch_min == is->epoch_min &&
         !memcmp(request->expect.id, is->id, sizeof(is->id))))
        return true;
    request->outcome = HF_OUTCOME_REFUSED;
    request->refusal = HF_REFUSED_IDENTITY;
    return false;
}

static bool revoke(struct hf_owner *owner, struct hf_store_request *request)
{
    struct hf_owner_lease *lease = hf_owner_lease_find(owner, request->lease);

    request->outcome = lease ? HF_OUTCOME_COMMITTED : HF_OUTCOME_REFUSED;
    request->refusal = lease ? HF_REFUSED_NOT : HF_REFUSED_LEASE;
    return !lease || hf_owner_lease_end(owner, lease);
}

static void sign(const struct hf_owner *owner, struct hf_store_request *request)
{
    if (request->outcome == HF_OUTCOME_FAILED)
        return;
    request->revision = owner->meta.revision;
    request->identity = owner->meta.identity;
}

/* Execute a request inside a transaction. False: SQLite failed. */
static bool execute(struct hf_owner *owner, struct hf_store_request *request,
                    struct hf_time now)
{
    struct hf_store_request *behind = request->link;
    uint64_t before = owner->meta.revision;
    bool is_done = true;

    hf_store_answer_reset(request); /* it may be the second attempt */
    request->link = behind;
    if (is_expected(owner, request))
        is_done = request->kind == HF_STORE_TXN
                      ? hf_owner_txn(owner, request, now)
                      : revoke(owner, request);
    request->tag = owner->meta.revision != before;
    sign(owner, request);
    return is_done;
}

/* ---- transactions ---- */

/* When the store has something to do by itself. */
static struct hf_time upkeep_at(const struct hf_owner *owner)
{
    struct hf_time at = owner->leases.lapses;

    if (owner->meta.pause_ms)
        at = hf_time_min(at, owner->paused_until);
    return hf_time_reached(owner->rests_until, at) ? at : owner->rests_until;
}

static bool keep_up(struct hf_owner *owner, struct hf_time now)
{
    if (!hf_time_reached(upkeep_at(owner), now))
        return true;
    if (hf_time_reached(owner->paused_until, now))
        owner->meta.pause_ms = 0;
    /* All leases are looked at, so do that only a few times a second. */
    owner->rests_until = hf_time_add(now, hf_span_ms(TICK_MS));
    return hf_owner_leases_lapse(owner, now);
}

/* Execute the first `count` requests in one transaction: all or none. */
static bool attempt(struct hf_owner *owner, struct hf_store_request *request,
                    size_t count, struct hf_time now)
{
    bool is_done = hf_owner_begin(owner) && keep_up(owner, now);

    for (; is_done && request && count; count--) {
        is_done = execute(owner, request, now);
        request = request->link;
    }
    is_done = is_done && hf_owner_commit(owner);
    if (!is_done)
        hf_owner_rollback(owner);
    hf_owner_leases_settle(owner, is_done);
    return is_done;
}

/* After a failure for lack of space: empty the log, which gives some. */
static bool makes_room(struct hf_owner *owner)
{
    if ((owner->rc & 0xff) != SQLITE_FULL)
        return false;
    hf_owner_make_room(owner, true);
    return true;
}

/*
 * The transaction of many requests has failed: execute this one alone, so that
 * it gets its own answer. `doubt` is not NULL if that transaction may have been
 * committed all the same; what it changed must not be executed again.
 */
static void redo(struct hf_owner *owner, struct hf_store_request *request,
                 const struct hf_error *doubt, struct hf_time now)
{
    if (doubt && request->tag) {
        hf_store_answer_reset(request);
        request->outcome = HF_OUTCOME_UNKNOWN;
        request->error = *doubt;
        return;
    }
    if (attempt(owner, request, 1, now) ||
        (makes_room(owner) && attempt(owner, request, 1, now)))
        return;
    hf_store_answer_reset(request);
    request->outcome =
        owner->is_unknown ? HF_OUTCOME_UNKNOWN : HF_OUTCOME_FAILED;
    (void)hf_owner_failure(owner, &request->error);
}

static void work(struct hf_owner *owner, struct hf_time now)
{
    struct hf_store_request *request = owner->queue.first;
    bool is_done = attempt(owner, request, SIZE_MAX, now);
    const struct hf_error *doubt = NULL;
    struct hf_error error;

    owner->queue = (struct hf_owner_list){.end = &owner->queue.first};
    if (!is_done && !makes_room(owner) && owner->is_unknown) {
        (void)hf_owner_failure(owner, &error);
        doubt = &error;
    }
    while (request) {
        struct hf_store_request *behind = request->link;

        if (!is_done)
            redo(owner, request, doubt, now);
        hf_owner_append(&owner->ready, request);
        request = behind;
    }
    hf_owner_watches_tell(owner);
}

/*
 * Every call begins here. After a start, and when the process was stopped,
 * renewals may be waiting in sockets that nobody has read yet.
 */
static void take_turn(struct hf_owner *owner, struct hf_time now)
{
    struct hf_span gap = hf_time_since(now, owner->turn);

    if (!owner->has_begun) {
        gap = HF_SPAN_FOREVER;
        owner->paused_until =
            hf_time_add(now, hf_span_ms(owner->meta.pause_ms));
        owner->has_begun = true;
    }
    owner->turn = now;
    if (gap.ns > 2 * hf_span_ms(TICK_MS).ns)
        hf_owner_leases_spare(owner, gap, now);
}

/* ---- the functions of store.h ---- */

static void owner_submit(struct hf_store *store,
                         struct hf_store_request *request, struct hf_time now)
{
    struct hf_owner *owner = owner_of(store);

    take_turn(owner, now);
    hf_store_answer_reset(request);
    if (hf_store_request_check(request, &request->error)) {
        request->outcome = HF_OUTCOME_FAILED;
    } else if (request->kind == HF_STORE_TXN ||
               request->kind == HF_STORE_LEASE_REVOKE) {
        hf_owner_append(&owner->queue, request);
        return;
    } else if (is_expected(owner, request)) {
        if (request->kind == HF_STORE_WATCH) {
            owner->has_new_watch = true;
            hf_owner_append(&owner->watches, request);
            return;
        }
        hf_owner_lease_answer(owner, request, now);
    }
    sign(owner, request);
    hf_owner_append(&owner->ready, request);
}

static void owner_cancel(struct hf_store *store,
                         struct hf_store_request *request)
{
    struct hf_owner *owner = owner_of(store);

    if (!list_remove(&owner->queue, request) &&
        !list_remove(&owner->ready, request))
        (void)list_remove(&owner->watches, request);
}

static struct hf_store_request *owner_next(struct hf_store *store,
                                           struct hf_time now)
{
    struct hf_owner *owner = owner_of(store);
    struct hf_store_request *request;

    take_turn(owner, now);
    if (owner->queue.first || owner->has_new_watch ||
        hf_time_reached(upkeep_at(owner), now))
        work(owner, now);
    request = owner->ready.first;
    if (request)
        (void)list_remove(&owner->ready, request);
    return request;
}

static int owner_fd(struct hf_store *store)
{
    (void)store;
    return -1;
}

static struct hf_time owner_wake_at(struct hf_store *store)
{
    const struct hf_owner *owner = owner_of(store);

    if (owner->ready.first || owner->queue.first || owner->has_new_watch)
        return (struct hf_time){INT64_MIN};
    if (!owner->leases.count)
        return upkeep_at(owner);
    return hf_time_min(upkeep_at(owner),
                       hf_time_add(owner->turn, hf_span_ms(TICK_MS)));
}

static void owner_close(struct hf_store *store)
{
    struct hf_owner *owner = owner_of(store);
    struct hf_sys *sys = owner->sys;

    if (owner->db) {
        /* Closing writes to the database file, unless that cannot be noted. */
        bool is_noted = owner->is_open && hf_owner_note_settled(owner, false);

        hf_owner_table_close(owner, is_noted);
        if (is_noted && hf_owner_note_settled(owner, true))
            (void)sys->fsync(sys, owner->note_fd);
    }
    hf_owner_leases_free(owner);
    for (size_t i = 0; i < 3; i++) {
        int fd = i == 0 ? owner->note_fd
                        : (i == 1 ? owner->lock_fd : owner->folder_fd);

        if (fd >= 0)
            (void)sys->close(sys, fd);
    }
    free(owner->path);
    free(owner);
}

static const struct hf_store_ops owner_ops = {
    .submit = owner_submit,
    .cancel = owner_cancel,
    .next = owner_next,
    .fd = owner_fd,
    .wake_at = owner_wake_at,
    .close = owner_close,
};

uint64_t hf_owner_commits(const struct hf_store *store)
{
    return ((const struct hf_owner *)store)->commits;
}

const char *hf_owner_notice(struct hf_store *store)
{
    struct hf_owner *owner = owner_of(store);
    bool is_told = owner->is_told;

    owner->is_told = true;
    return is_told || !owner->notice[0] ? NULL : owner->notice;
}

enum hf_err hf_owner_open(struct hf_sys *sys,
                          const struct hf_owner_options *options,
                          struct hf_store **store, struct hf_error *error)
{
    struct hf_owner *owner;
    enum hf_err err;

    if (options->path[0] != '/' || strlen(options->path) > PATH_MAX - 32 ||
        options->path[strlen(options->path) - 1] == '/')
        return hf_error_set(error, HF_ERR_USAGE,
                            "%s is not the absolute path of a file",
                            options->path);
    owner = calloc(1, sizeof(*owner));
    if (!owner)
        return hf_error_set(error, HF_ERR_NOMEM, "no memory for a store");
    owner->store.ops = &owner_ops;
    owner->store.traits =
        (struct hf_store_traits){.cheap_conflict = true, .keeps_epoch = true};
    owner->sys = sys;
    owner->ttl_max_ms = options->ttl_max_ms ? options->ttl_max_ms : TTL_MAX_MS;
    owner->folder_fd = owner->lock_fd = owner->note_fd = -1;
    owner->leases.lapses = HF_TIME_NEVER;
    owner->queue.end = &owner->queue.first;
    owner->ready.end = &owner->ready.first;
    owner->watches.end = &owner->watches.first;
    owner->path = strdup(options->path);
    err = owner->path ? hf_owner_attach(owner, error)
                      : hf_error_set(error, HF_ERR_NOMEM, "no memory");
    if (err) {
        owner_close(&owner->store);
        return err;
    }
    *store = &owner->store;
    return HF_ERR_OK;
}
