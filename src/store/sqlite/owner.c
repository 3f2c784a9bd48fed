/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The functions of store.h in owner mode, in which one server process, the
 * arbiter, owns the database. Leases are timed in memory, and all requests that
 * arrive in one turn of the event loop share one commit. After a loss of data
 * there is a grace period, in which no new lock is granted, because jobs that
 * the database has forgotten may still be running.
 */
#include "store/sqlite/owner.h"

#include <stdlib.h>
#include <sys/param.h>

#include "store/check.h"
#include "store/sqlite/answer.h"
#include "store/sqlite/owner_files.h"
#include "store/sqlite/record.h"
#include "store/sqlite/txn.h"

enum {
    /* How often the store asks to be called, so that it can notice when the
     * process has stalled. */
    TICK_MS = 250,
    STALL_MS = 1000,
    /* Between two renewals, a lease is extended at most this many times because
     * the process has stalled. Otherwise a disk that is always slow could keep
     * a dead holder's keys for ever. */
    EXTENSIONS_MAX = 3
};

/* ---- leases ---- */

static struct hf_owner_lease *find_lease(struct hf_owner *owner, hf_lease_id id)
{
    struct hf_owner_lease *lease = hf_table_find(&owner->leases, id);

    return lease && !lease->is_ending ? lease : NULL;
}

static void extend_lease(struct hf_owner *owner, struct hf_owner_lease *lease)
{
    lease->expires = hf_time_add(owner->turn, hf_duration_ms(lease->ttl_ms));
    hf_timers_set(&owner->expiries, &lease->expiry, lease->expires);
}

void hf_owner_add_lease(struct hf_owner *owner, hf_lease_id id, int64_t ttl_ms)
{
    struct hf_owner_lease *lease = calloc(1, sizeof(*lease));

    if (!lease ||
        hf_timers_reserve(&owner->expiries, owner->leases.count + 1) ||
        !hf_table_add(&owner->leases, id, lease)) {
        free(lease);
        hf_db_check(&owner->db, SQLITE_NOMEM);
        return;
    }
    lease->id = id;
    lease->ttl_ms = ttl_ms;
    extend_lease(owner, lease);
}

static void end_lease(struct hf_owner *owner, struct hf_owner_lease *lease)
{
    hf_db_remove_lease(&owner->db, lease->id);
    lease->is_ending = true;
    lease->next_ending = owner->ending;
    owner->ending = lease;
}

/*
 * Free the leases that the transaction has ended. If the transaction has
 * failed, keep them and restart their timers instead.
 */
static void settle_leases(struct hf_owner *owner, bool is_committed)
{
    while (owner->ending) {
        struct hf_owner_lease *lease = owner->ending;

        owner->ending = lease->next_ending;
        lease->is_ending = false;
        hf_timers_set(&owner->expiries, &lease->expiry,
                      is_committed ? HF_TIME_NEVER : lease->expires);
        if (is_committed)
            free(hf_table_remove(&owner->leases, lease->id));
    }
}

/*
 * Called at the start of `submit` and `next`. If the process has just started
 * or has stalled, give the leases their full TTL again, because their renewals
 * may be waiting unread in sockets.
 */
static void begin_turn(struct hf_owner *owner, struct hf_time now)
{
    int64_t gap_ms = owner->turn.ns
                         ? hf_duration_to_ms_up(hf_time_since(now, owner->turn))
                         : INT64_MAX;
    struct hf_owner_lease *lease;

    owner->turn = now;
    if (gap_ms <= 2 * TICK_MS)
        return;
    for (size_t at = 0; (lease = hf_table_next(&owner->leases, &at));) {
        if (gap_ms > MIN(lease->ttl_ms / 2, STALL_MS) &&
            lease->extensions < EXTENSIONS_MAX) {
            extend_lease(owner, lease);
            lease->extensions++;
        }
    }
}

/*
 * Execute one request. Only TXN and LEASE_REVOKE need an open transaction. This
 * mode ignores LEASE_PHASE, a client's report of which processes it has
 * running.
 */
static void execute_request(struct hf_owner *owner,
                            struct hf_store_request *request)
{
    struct hf_owner_lease *lease = find_lease(owner, request->lease);

    if (!hf_db_is_expected(&owner->db, request) ||
        request->kind == HF_STORE_LEASE_PHASE)
        return;
    if (request->kind == HF_STORE_TXN) {
        hf_db_txn(&owner->db, request);
    } else if (request->kind == HF_STORE_LEASE_GRANT) {
        if (hf_db_new_lease(&owner->db, &request->lease))
            hf_owner_add_lease(owner, request->lease, request->ttl_ms);
    } else if (!lease) {
        hf_db_refuse(request, HF_REFUSED_LEASE);
    } else if (request->kind == HF_STORE_LEASE_REVOKE) {
        end_lease(owner, lease);
    } else {
        if (request->kind == HF_STORE_LEASE_RENEW) {
            extend_lease(owner, lease);
            lease->extensions = 0;
        }
        request->ttl_ms = lease->ttl_ms;
        request->remaining_ms =
            hf_time_since(lease->expires, owner->turn).ns / 1000000;
    }
}

/* ---- commits ---- */

/*
 * Return when to check next for expired leases and for the end of the grace
 * period.
 */
static struct hf_time sweep_at(const struct hf_owner *owner)
{
    struct hf_time at = hf_timers_next(&owner->expiries);

    return owner->db.meta.grace_until || at.ns < owner->next_sweep.ns
               ? owner->next_sweep
               : at;
}

/*
 * Remove the expired leases, and end the grace period if it is over. This runs
 * at most once in TICK_MS, even if its commit fails.
 */
static void sweep(struct hf_owner *owner)
{
    struct hf_db *db = &owner->db;
    struct hf_timer *timer;

    owner->next_sweep = hf_time_add(owner->turn, hf_duration_ms(TICK_MS));
    if (db->meta.grace_until &&
        (db->meta.grace_until <= db->now.ns || hf_owner_is_resumed(owner)))
        db->meta.grace_until = 0;
    while (
        (timer = hf_timers_pop_due(&owner->expiries, owner->turn, UINT64_MAX)))
        end_lease(owner, (struct hf_owner_lease *)timer);
}

static void find_due_watches(struct hf_db *db)
{
    for (struct hf_store_request *watch = db->watches.first; watch;
         watch = watch->link) {
        for (const struct hf_db_change *change = db->changes;
             change && watch->tag == HF_DB_WATCH_IDLE; change = change->next) {
            if (hf_bytes_has_prefix(change->key, watch->prefix))
                watch->tag = HF_DB_WATCH_DUE;
        }
    }
}

/*
 * Execute a list of requests in one SQLite transaction, so that either all or
 * none take effect. Sets the `tag` of each request to whether it has written
 * something.
 */
static bool try_commit(struct hf_owner *owner, struct hf_store_request *request)
{
    struct hf_db *db = &owner->db;

    hf_db_clear_error(db);
    hf_db_begin(db);
    if (hf_time_reached(sweep_at(owner), owner->turn))
        sweep(owner);
    for (; request && hf_db_ok(db); request = request->link) {
        struct hf_store_request *next = request->link;
        uint64_t before = db->meta.revision;

        hf_db_start(db, request);
        execute_request(owner, request);
        hf_db_finish(db, request);
        request->tag = db->meta.revision != before;
        request->link = next;
    }
    find_due_watches(db);
    settle_leases(owner, hf_owner_commit(owner));
    hf_db_rollback(db);
    return hf_db_ok(db);
}

/*
 * Execute and commit a list of requests. If the disk is full, checkpoint the
 * write-ahead log, which frees some space, and try once more.
 */
static bool commit_requests(struct hf_owner *owner,
                            struct hf_store_request *first)
{
    struct hf_db *db = &owner->db;

    if (try_commit(owner, first) || db->is_unknown ||
        db->error.code != HF_ERR_NOSPACE)
        return hf_db_ok(db);
    hf_owner_reserve(owner, true);
    return try_commit(owner, first);
}

/*
 * Execute all queued requests in one commit. If that fails, execute each
 * request alone, so that it can fail only for reasons of its own. A write whose
 * commit may have taken effect is not repeated; its outcome is UNKNOWN.
 */
static void run_queue(struct hf_owner *owner)
{
    struct hf_db *db = &owner->db;
    bool is_committed = commit_requests(owner, owner->queue.first);
    bool is_unknown = db->is_unknown;
    struct hf_error error = db->error;
    struct hf_store_request *request;

    while ((request = hf_db_remove(&owner->queue, owner->queue.first))) {
        if (is_unknown && request->tag) {
            db->error = error;
            db->is_unknown = true;
            hf_db_finish(db, request);
        } else if (!is_committed && !commit_requests(owner, request)) {
            hf_db_finish(db, request);
        }
        hf_db_append(&db->ready, request);
    }
    hf_db_clear_error(db);
    hf_db_check_watches(db, HF_DB_WATCH_IDLE);
    owner->has_new_watch = false;
}

/* ---- the functions of store.h and of the mode ---- */

static void owner_submit(struct hf_store *store,
                         struct hf_store_request *request, struct hf_time now)
{
    struct hf_owner *owner = (struct hf_owner *)store;
    struct hf_db *db = &owner->db;
    struct hf_db_list *list = &db->ready;

    begin_turn(owner, now);
    hf_db_start(db, request);
    if (hf_store_request_check(request, &db->error)) {
        hf_db_finish(db, request);
    } else if (request->kind == HF_STORE_TXN ||
               request->kind == HF_STORE_LEASE_REVOKE) {
        list = &owner->queue;
    } else if (request->kind == HF_STORE_WATCH) {
        list = &db->watches;
        owner->has_new_watch = true;
    } else {
        execute_request(owner, request);
        hf_db_finish(db, request);
    }
    hf_db_append(list, request);
}

static void owner_cancel(struct hf_store *store,
                         struct hf_store_request *request)
{
    if (!hf_db_remove(&((struct hf_owner *)store)->queue, request))
        hf_db_cancel(store, request);
}

static struct hf_store_request *owner_next(struct hf_store *store,
                                           struct hf_time now)
{
    struct hf_owner *owner = (struct hf_owner *)store;

    begin_turn(owner, now);
    if (owner->queue.first || owner->has_new_watch ||
        hf_time_reached(sweep_at(owner), now))
        run_queue(owner);
    return hf_db_remove(&owner->db.ready, owner->db.ready.first);
}

static int owner_fd(struct hf_store *store)
{
    (void)store;
    return -1;
}

static struct hf_time owner_wake_at(struct hf_store *store)
{
    const struct hf_owner *owner = (struct hf_owner *)store;
    struct hf_time tick = hf_time_add(owner->turn, hf_duration_ms(TICK_MS));

    if (owner->db.ready.first || owner->queue.first || owner->has_new_watch)
        return (struct hf_time){INT64_MIN};
    return hf_time_min(sweep_at(owner),
                       owner->leases.count ? tick : HF_TIME_NEVER);
}

static void owner_close(struct hf_store *store)
{
    struct hf_owner *owner = (struct hf_owner *)store;
    void *lease;

    hf_db_disconnect(&owner->db);
    hf_timers_clear(&owner->expiries);
    for (size_t at = 0; (lease = hf_table_next(&owner->leases, &at));)
        free(lease);
    hf_table_clear(&owner->leases);
    hf_sqlite_close_fd(owner->db.sys, &owner->lock_fd);
    hf_sqlite_close_fd(owner->db.sys, &owner->folder_fd);
    hf_sqlite_paths_clear(&owner->paths);
    free(owner);
}

static int64_t lease_ttl_ms(struct hf_db *db, hf_lease_id id)
{
    const struct hf_owner_lease *lease = find_lease((struct hf_owner *)db, id);

    return lease ? lease->ttl_ms : 0;
}

/*
 * During a grace period, allow a new key only if it has no lease. Such keys
 * grant no lock, and the arbiter must write some of them in order to start.
 */
static bool admits(struct hf_db *db, const struct hf_action *put)
{
    (void)db;
    return !put->lease;
}

static void identify(struct hf_db *db, struct hf_store_request *request)
{
    request->revision = db->meta.revision;
    memcpy(request->identity.id, db->meta.id, sizeof(db->meta.id));
    request->identity.epoch_min = (uint32_t)db->meta.epoch_min;
}

uint64_t hf_owner_commits(const struct hf_store *store)
{
    return ((const struct hf_owner *)store)->commits;
}

enum hf_err hf_owner_open(struct hf_sys *sys,
                          const struct hf_owner_options *options,
                          struct hf_store **store, struct hf_error *error)
{
    static const struct hf_store_ops ops = {.submit = owner_submit,
                                            .cancel = owner_cancel,
                                            .next = owner_next,
                                            .fd = owner_fd,
                                            .wake_at = owner_wake_at,
                                            .close = owner_close};
    static const struct hf_db_mode mode = {.history_max = 100000,
                                           .lease_ttl_ms = lease_ttl_ms,
                                           .admits = admits,
                                           .identify = identify};
    struct hf_owner *owner = calloc(1, sizeof(*owner));
    struct hf_db *db;

    if (!owner)
        return hf_error_set(error, HF_ERR_NOMEM, "no memory for a store");
    db = &owner->db;
    *db = (struct hf_db){.store.ops = &ops, .mode = &mode, .sys = sys};
    db->store.traits = (struct hf_store_traits){
        .cheap_conflict = true, .keeps_epoch = true, .status = &owner->status};
    owner->folder_fd = owner->lock_fd = -1;
    if (hf_sqlite_paths_find(db, &owner->paths, options->path) &&
        hf_owner_attach(owner, options)) {
        *store = &db->store;
        return HF_ERR_OK;
    }
    hf_error_set(error, db->is_busy ? HF_ERR_BUSY : db->error.code, "%s%s",
                 db->error.text,
                 db->is_damaged ? ": put a copy in its place, or move it away"
                                : "");
    owner_close(&db->store);
    return error->code;
}
