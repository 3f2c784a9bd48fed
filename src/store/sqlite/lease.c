/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Leases in embedded mode, in which many processes share the database; see
 * lease.h. The keys of a lease are in the database, but its expiry is in a
 * small file of its own, the session file. So granting and renewing a lease
 * cost no commit, and usually do not need the store lock.
 *
 * A recovery is the repair of the store after a loss of data or a reboot. After
 * a recovery, each process writes the keys of its leases back to the database
 * from its own copy of them. A grace period may follow, in which no new lock is
 * granted.
 */
#include "store/sqlite/lease.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/sqlite/answer.h"
#include "store/sqlite/commit.h"
#include "store/sqlite/files.h"
#include "store/sqlite/key_cache.h"
#include "store/sqlite/liveness_lock.h"
#include "store/sqlite/record.h"
#include "store/sqlite/session.h"
#include "store/sqlite/store_lock.h"
#include "store/sqlite/superblock.h"
#include "store/sqlite/txn.h"

static struct hf_time from_now(struct hf_sqlite *sq, int64_t ttl_ms)
{
    return hf_time_add(sq->sys->steady(sq->sys), hf_duration_ms(ttl_ms));
}

struct hf_sqlite_lease *hf_sqlite_own_lease(struct hf_sqlite *sq,
                                            hf_lease_id id)
{
    struct hf_sqlite_lease *own = sq->leases;

    while (own && own->id != id)
        own = own->next;
    return own;
}

void hf_sqlite_forget_lease(struct hf_sqlite *sq, struct hf_sqlite_lease *own)
{
    struct hf_sqlite_lease **link = &sq->leases;

    while (*link != own)
        link = &(*link)->next;
    *link = own->next;
    hf_sqlite_close_fd(sq->sys, &own->fd);
    hf_buf_clear(&own->cache);
    free(own->cgroup);
    free(own->path);
    free(own);
    if (!sq->leases)
        hf_sqlite_liveness_unlock(sq);
}

/*
 * For a lease of ours that no longer has keys: returns whether the lease itself
 * was removed, rather than just its keys deleted.
 */
static bool was_ended(struct hf_sqlite *sq, const struct hf_sqlite_lease *own)
{
    static const char sql[] =
        "SELECT 1 FROM history WHERE lease = ? AND kind = ?";
    struct hf_sqlite_session session;

    (void)hf_sqlite_session_read(sq->sys, own->fd, &session);
    /* Also search the history, because our session file may have been deleted
     * before it could be marked as ended. */
    return session.changed == HF_SQLITE_ENDED ||
           hf_db_number(&sq->db, HF_QUERY(&sq->db, sql, HF_INT(own->id),
                                          HF_INT(HF_DB_LEASE_ENDED)));
}

int64_t hf_sqlite_lease_ttl_ms(struct hf_db *db, hf_lease_id id)
{
    struct hf_sqlite *sq = (struct hf_sqlite *)db;
    const struct hf_sqlite_lease *own = hf_sqlite_own_lease(sq, id);
    int64_t ttl_ms = hf_db_stored_ttl_ms(db, id);

    if (!own)
        return ttl_ms;
    return !ttl_ms && own->has_keys && was_ended(sq, own) ? 0 : own->ttl_ms;
}

/* ---- without the store lock ---- */

/*
 * Prepare the store for a grant. Taking the store lock once performs any
 * recovery that is needed. The superblock records an upper bound for all TTLs.
 * If `ttl_ms` exceeds that bound, raise the bound. It rises in large steps,
 * because each write of the superblock is synced.
 */
static bool prepare_grant(struct hf_sqlite *sq, int64_t ttl_ms)
{
    if (hf_sqlite_lock(sq) && ttl_ms > sq->super.ttl_max_ms) {
        static const int64_t steps_ms[] = {600000, 3600000, HF_DB_TTL_MAX_MS};
        struct hf_sqlite_superblock super = sq->super;

        for (size_t i = 0; super.ttl_max_ms < ttl_ms; i++)
            super.ttl_max_ms = steps_ms[i];
        hf_sqlite_write_superblock(sq, super);
        hf_sqlite_write_commit_record(sq);
    }
    hf_sqlite_unlock(sq);
    return hf_db_ok(&sq->db);
}

static bool add_lease(struct hf_sqlite *sq, struct hf_store_request *request)
{
    struct hf_sqlite_lease *own = malloc(sizeof(*own));

    if (!own)
        return hf_db_check(&sq->db, SQLITE_NOMEM);
    *own = (struct hf_sqlite_lease){.next = sq->leases,
                                    .ttl_ms = request->ttl_ms,
                                    .expires = from_now(sq, request->ttl_ms),
                                    .fd = -1};
    /* After a recovery, a handle must run hf_sqlite_reclaim before it may renew
     * without the store lock. That function stores the keys of our leases in
     * the database again. If we have no leases yet, it has nothing to store and
     * needs no store lock, so run it now. */
    if (!sq->leases && sq->reclaimed != sq->recovery)
        hf_sqlite_reclaim(sq);
    sq->leases = own;
    hf_db_new_lease(&sq->db, &own->id);
    if (asprintf(&own->path, "%s/%s", sq->run,
                 hf_sqlite_run_name('s', own->id).text) < 0) {
        own->path = NULL;
        hf_db_check(&sq->db, SQLITE_NOMEM);
    }
    if (!hf_sqlite_session_create(sq, own)) {
        hf_sqlite_forget_lease(sq, own);
        return false;
    }
    request->lease = own->id;
    request->state_path = own->path;
    request->state_fd = own->fd;
    return true;
}

static void grant_lease(struct hf_sqlite *sq, struct hf_store_request *request)
{
    if (sq->is_attached && request->ttl_ms <= sq->super.ttl_max_ms &&
        add_lease(sq, request))
        return;
    /* Try again after taking the store lock, which repairs the store. For
     * example, the session directory may have been removed. */
    hf_db_clear_error(&sq->db);
    if (prepare_grant(sq, request->ttl_ms))
        add_lease(sq, request);
}

static void set_phase(struct hf_sqlite *sq,
                      const struct hf_store_request *request,
                      struct hf_sqlite_lease *own)
{
    bool has_cgroup = request->cgroup && request->phase == HF_PHASE_STARTED;

    if (request->phase != HF_PHASE_LEFT) {
        free(own->cgroup);
        own->cgroup = has_cgroup ? strdup(request->cgroup) : NULL;
    }
    if (has_cgroup && !own->cgroup)
        hf_db_check(&sq->db, SQLITE_NOMEM);
    own->phase = request->phase;
    own->left = request->left;
    hf_sqlite_session_phase(sq, own);
}

/*
 * Update the timestamps of the store's files once an hour, so that cleaners
 * such as systemd-tmpfiles do not remove them.
 */
static void touch_files(struct hf_sqlite *sq)
{
    if (sq->written_s > sq->sys->wall(sq->sys).ns / 1000000000 - 3600)
        return;
    (void)utimensat(sq->folder_fd, hf_sqlite_name(&sq->paths, ".mark"), NULL,
                    AT_SYMLINK_NOFOLLOW);
    (void)futimens(sq->db_file.fd, NULL);
    (void)futimens(sq->journal_fd, NULL);
    (void)futimens(sq->commit_file.fd, NULL);
}

/*
 * Renew a lease of ours without the store lock. Returns false if the lock is
 * needed.
 *
 * At the same moment another process may be checking whether the lease has
 * expired, in order to take its keys. That process reads the clock first, and
 * then the expiry in the session file. We write the new expiry first, then read
 * the clock, and succeed only if the old expiry has not been reached. So if we
 * succeed, the new expiry was in the file before the old one was reached. A
 * process that finds the clock past the old expiry therefore sees the new one,
 * and leaves our keys alone.
 *
 * The new expiry is computed before we look for a recovery. If one begins after
 * that, our lease therefore ends within its grace period.
 */
static bool renew_unlocked(struct hf_sqlite *sq,
                           struct hf_store_request *request,
                           struct hf_sqlite_lease *own)
{
    struct hf_time until = own->has_keys ? own->expires : HF_TIME_NEVER;
    struct hf_time expires = from_now(sq, own->ttl_ms);

    if (hf_time_reached(until, from_now(sq, 0)) ||
        !hf_sqlite_is_undisturbed(sq) || !hf_db_is_expected(&sq->db, request) ||
        !hf_sqlite_cache_is_valid(sq, own) ||
        !hf_sqlite_session_renew(sq, own->fd, own->ttl_ms, expires) ||
        hf_time_reached(until, from_now(sq, 0)))
        return false;
    own->expires = expires;
    request->ttl_ms = own->ttl_ms;
    sq->has_renewed = true;
    touch_files(sq);
    return true;
}

void hf_sqlite_extend_leases(struct hf_sqlite *sq)
{
    struct hf_store_request request = {.kind = HF_STORE_LEASE_RENEW};

    for (struct hf_sqlite_lease *own = sq->leases; own; own = own->next)
        (void)renew_unlocked(sq, &request, own);
    /* The caller's next read must not be answered from the cache, because it
     * may come long after this renewal. */
    sq->has_renewed = false;
    hf_db_clear_error(&sq->db);
}

bool hf_sqlite_lease_unlocked(struct hf_sqlite *sq,
                              struct hf_store_request *request)
{
    struct hf_sqlite_lease *own = hf_sqlite_own_lease(sq, request->lease);

    if (request->kind == HF_STORE_LEASE_SHOW)
        return false;
    if (request->kind == HF_STORE_LEASE_RENEW)
        return own && renew_unlocked(sq, request, own);
    if (request->kind == HF_STORE_LEASE_REVOKE) {
        if (!own || own->has_keys || !sq->is_attached ||
            !hf_db_is_expected(&sq->db, request))
            return false;
        /* Revoking a lease without keys does not need the store lock, because
         * no other process knows the lease. */
        hf_sqlite_session_unlink(sq, own->id);
        hf_sqlite_forget_lease(sq, own);
    } else if (!sq->is_attached || hf_db_is_expected(&sq->db, request)) {
        if (request->kind == HF_STORE_LEASE_GRANT)
            grant_lease(sq, request);
        else if (own)
            set_phase(sq, request, own);
        else
            hf_db_refuse(request, HF_REFUSED_LEASE);
    }
    return true;
}

/* ---- with the store lock ---- */

/*
 * For a lease of ours that still exists: note whether it has keys, and create
 * its session file again if the file was lost.
 */
static void restore_own_lease(struct hf_sqlite *sq, struct hf_sqlite_lease *own)
{
    bool has_keys = hf_db_stored_ttl_ms(&sq->db, own->id) != 0;
    struct hf_sqlite_session session;

    if (!hf_db_ok(&sq->db))
        return;
    own->may_reclaim = own->has_keys = has_keys;
    if (!hf_sqlite_session_is_intact(sq, own, &session)) {
        /* Other processes report changes of our keys in the session file. While
         * the file was missing we may have missed such a report, so read our
         * keys again. */
        sq->cached = 0;
        hf_sqlite_session_create(sq, own);
    }
}

static void renew_locked(struct hf_sqlite *sq,
                         const struct hf_store_request *request,
                         struct hf_sqlite_lease *own)
{
    struct hf_time expires = from_now(sq, request->ttl_ms);
    int fd;

    if (own) {
        restore_own_lease(sq, own);
        if (hf_sqlite_cache_refresh(sq) &&
            hf_sqlite_session_renew(sq, own->fd, own->ttl_ms, expires) &&
            hf_sqlite_check_in_place(sq, true))
            own->expires = expires;
        touch_files(sq);
        return;
    }
    /* The lease belongs to another handle. If its session file is missing,
     * there is nothing to write: the TTL then counts from the moment when a
     * process wants the keys of the lease (see add_placeholder). */
    fd = hf_sqlite_session_open(sq, request->lease, HF_SQLITE_IF_THERE);
    if (fd >= 0)
        hf_sqlite_session_renew(sq, fd, request->ttl_ms, expires);
    hf_sqlite_close_fd(sq->sys, &fd);
}

static void show_lease(struct hf_sqlite *sq, struct hf_store_request *request)
{
    struct hf_sqlite_evidence found;

    hf_sqlite_session_examine_lease(sq, request->lease, &found);
    request->remaining_ms =
        found.expires.ns ? hf_duration_to_ms_up(
                               hf_time_since(found.expires, from_now(sq, 0)))
                         : request->ttl_ms;
    /* After a reboot, report a lease without a session file as dead. A
     * read-only handle still sees such leases, because it cannot remove
     * them. */
    request->proof = !found.exists && hf_sqlite_was_rebooted(sq) ? HF_PROOF_DEAD
                                                                 : found.proof;
    if (found.is_valid) {
        request->phase = (enum hf_lease_phase)found.session.job.phase;
        request->left.wall_ms = found.session.job.left_wall_ms;
        request->left.status = (int32_t)found.session.job.left_status;
    }
}

void hf_sqlite_lease_locked(struct hf_sqlite *sq,
                            struct hf_store_request *request)
{
    struct hf_sqlite_lease *own = hf_sqlite_own_lease(sq, request->lease);
    int64_t ttl_ms = hf_sqlite_lease_ttl_ms(&sq->db, request->lease);

    if (ttl_ms)
        request->ttl_ms = ttl_ms;
    else
        hf_db_refuse(request, HF_REFUSED_LEASE);
    if (request->kind == HF_STORE_LEASE_REVOKE) {
        hf_db_remove_lease(&sq->db, request->lease);
        if (sq->db.changes) {
            hf_sqlite_commit(sq);
        } else if (own && hf_db_ok(&sq->db)) {
            hf_sqlite_session_end(sq, own->id);
            hf_sqlite_session_unlink(sq, own->id);
        }
        if (own && hf_db_ok(&sq->db))
            hf_sqlite_forget_lease(sq, own);
    } else if (ttl_ms && request->kind == HF_STORE_LEASE_RENEW) {
        renew_locked(sq, request, own);
    } else if (ttl_ms) {
        show_lease(sq, request);
    }
}

/*
 * Create a placeholder: a session file that stands in for another process's
 * lost session file. The time of that lease's last renewal was lost with the
 * file, so the placeholder expires a whole TTL from now.
 */
static void add_placeholder(struct hf_sqlite *sq, const struct hf_db_row *row)
{
    struct hf_sqlite_lease lease = {.id = row->record.lease,
                                    .ttl_ms = row->ttl_ms,
                                    .expires = from_now(sq, row->ttl_ms),
                                    .fd = -1,
                                    .has_keys = true,
                                    .phase = HF_PHASE_STARTED};

    hf_sqlite_session_create(sq, &lease);
    hf_sqlite_close_fd(sq->sys, &lease.fd);
}

/*
 * A condition on a prefix asks that no key has the prefix. One key that stays
 * is enough to make it fail, so the loop stops at the first key whose lease
 * cannot be removed. If the prefix is that of a queue with a thousand waiters,
 * this saves a thousand checks.
 */
hf_lease_id hf_sqlite_remove_ended(struct hf_sqlite *sq,
                                   const struct hf_condition *condition)
{
    struct hf_db *db = &sq->db;
    struct hf_sqlite_evidence found;
    struct hf_db_row row;

    while (hf_db_find(db, condition, &row) && row.record.lease &&
           !hf_sqlite_own_lease(sq, row.record.lease)) {
        hf_sqlite_session_examine_lease(sq, row.record.lease, &found);
        if (!found.expires.ns) {
            add_placeholder(sq, &row);
            break;
        }
        /* We read the clock (db->now) first and the session file second.
         * renew_unlocked relies on that order. */
        if (found.proof != HF_PROOF_DEAD &&
            !hf_time_reached(found.expires, db->now))
            break;
        if (!hf_sqlite_session_stop(sq, &found))
            return row.record.lease;
        hf_db_remove_lease(db, row.record.lease);
        if (!db->revision) /* nothing was deleted, so the index is damaged */
            hf_db_check(db, SQLITE_CORRUPT);
    }
    return 0;
}

bool hf_sqlite_reclaim(struct hf_sqlite *sq)
{
    struct hf_db *db = &sq->db;

    hf_buf_reset(&sq->epoch_cache);
    sq->liveness_is_old = true;
    for (struct hf_sqlite_lease *own = sq->leases; own; own = own->next) {
        bool reclaims = own->may_reclaim;

        if (!hf_sqlite_lease_ttl_ms(db, own->id))
            continue;
        /* Decide whether to write our copy of the lease's keys to the database.
         *
         * If the database has no keys of this lease, write the copy, provided
         * that its keys were certainly committed once (`may_reclaim`).
         *
         * If the database has some, write the copy only during a grace period.
         * A grace period means that the recovery could not rely on the session
         * files, so the keys that it restored from ours may be outdated. */
        if (hf_db_stored_ttl_ms(db, own->id))
            reclaims = db->meta.grace_until > db->now.ns;
        if (reclaims)
            hf_sqlite_reclaim_keys(sq, own);
        restore_own_lease(sq, own);
    }
    db->skips_history = false;
    if (db->changes && hf_sqlite_commit(sq))
        hf_db_begin(db);
    if (hf_sqlite_cache_update(sq))
        sq->reclaimed = sq->recovery;
    return hf_db_ok(db);
}
