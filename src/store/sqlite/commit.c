/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps of a commit in embedded mode. The process may be killed between any
 * two of them. "The order of a commit" in docs/internals/sqlite-store.md
 * explains why that is safe.
 *
 * In embedded mode many processes share the database, and take the store lock
 * to use it. Several things outside the database must follow each commit: the
 * commit record, the session files, the key caches and the liveness locks.
 */
#include "store/sqlite/commit.h"

#include "store/sqlite/answer.h"
#include "store/sqlite/files.h"
#include "store/sqlite/key_cache.h"
#include "store/sqlite/lease.h"
#include "store/sqlite/session.h"
#include "store/sqlite/store_lock.h"
#include "store/sqlite/superblock.h"
#include "store/sqlite/wake.h"

/*
 * Announce the changes of the open transaction: in the commit record, in the
 * session files of the affected leases, and to watchers. This must happen
 * before the commit, because holders renew their leases without reading the
 * database, and learn of changes to their keys only from these announcements.
 */
static void announce(struct hf_sqlite *sq)
{
    uint64_t revision = sq->db.meta.revision;
    const struct hf_db_change *change;

    sq->commit.highest = revision;
    sq->commit.committing = 1;
    for (change = sq->db.changes; change; change = change->next) {
        if (hf_is_epoch_key(change->key))
            sq->commit.epoch_changed = revision;
    }
    hf_sqlite_write_commit_record(sq);
    for (change = sq->db.changes; change; change = change->next) {
        hf_lease_id leases[] = {change->old_lease, change->new_lease};

        for (size_t i = 0; i < 2; i++) {
            if (leases[i] && !hf_sqlite_own_lease(sq, leases[i]))
                hf_sqlite_session_announce(sq, leases[i], revision);
        }
    }
    /* After a recovery, the database may lack our keys, and this commit may be
     * the one that stores them again (hf_sqlite_reclaim). Do not update the key
     * caches in that case, because the update also moves our liveness lock to
     * the new revision. Other processes would conclude that our keys are in the
     * database and could end the grace period, although the commit may still
     * fail. */
    if (sq->reclaimed == sq->recovery)
        hf_sqlite_cache_update(sq);
    hf_sqlite_wake(sq);
}

/*
 * Handle a failed commit. `announce` may already have written the changes to
 * our key caches, and noted in the commit record that a commit is in progress.
 * Read the database again and, if it is unchanged, undo both. The revision of
 * the failed commit is never used again.
 */
static void handle_failed_commit(struct hf_sqlite *sq, bool was_begun)
{
    struct hf_db *db = &sq->db;
    struct hf_error error = db->error;
    bool is_damaged = db->is_damaged;
    bool is_unchanged;

    sq->cached = 0;
    hf_db_clear_error(db);
    is_unchanged = hf_db_begin(db) && hf_db_read_meta(db) && db->has_tables &&
                   db->meta.revision == sq->commit.revision;
    if (is_unchanged) {
        /* If the purpose of the failed commit was to write our keys back after
         * a recovery, do not update the key caches from the database. The
         * database lacks our keys, so the caches are the only record of
         * them. */
        if (sq->reclaimed == sq->recovery)
            hf_sqlite_cache_update(sq);
        hf_sqlite_record_commit(sq);
    } else {
        hf_db_disconnect(db);
    }
    db->error = error;
    db->is_damaged = is_damaged;
    db->is_unknown = was_begun && !is_unchanged;
    if (db->is_unknown)
        hf_error_wrap(&db->error, "the result of the commit is unknown");
}

bool hf_sqlite_commit(struct hf_sqlite *sq)
{
    struct hf_db *db = &sq->db;
    bool was_begun, is_recorded;

    if (!hf_db_ok(db))
        return false;
    if (db->changes)
        announce(sq);
    was_begun = hf_db_ok(db);
    if (!hf_db_commit(db))
        handle_failed_commit(sq, was_begun);
    if (!hf_db_ok(db) || !hf_sqlite_check_in_place(sq, true)) {
        for (struct hf_sqlite_lease *own = sq->leases; own; own = own->next)
            own->has_keys |= own->cache.size != 0;
        return false;
    }
    /* The commit counts even if the commit record cannot be written. But the
     * record then still shows the previous revision. If somebody restored a
     * copy of the database from before this commit, the copy would look
     * current, and the leases that have just ended would be back. So if the
     * write fails, the loop below only marks their session files as ended and
     * does not delete them. The files then prove that those leases are over. */
    is_recorded = hf_sqlite_record_commit(sq);
    hf_db_clear_error(db);
    for (const struct hf_db_change *change = db->changes; change;
         change = change->next) {
        for (struct hf_sqlite_lease *own = sq->leases; own; own = own->next) {
            if (own->id == change->old_lease || own->id == change->new_lease)
                own->may_reclaim = own->has_keys = own->cache.size != 0;
        }
        /* Handle each ended lease only once, at its last key. The keys of one
         * lease are adjacent in the list. */
        if (change->kind != HF_DB_LEASE_ENDED ||
            (change->next && change->next->old_lease == change->old_lease))
            continue;
        hf_sqlite_session_end(sq, change->old_lease);
        if (is_recorded)
            hf_sqlite_session_unlink(sq, change->old_lease);
    }
    return true;
}

/*
 * The journal is synced too, because an older state of it would roll the commit
 * back after a power cut. So is the directory, because the database may be new.
 */
void hf_sqlite_sync(struct hf_sqlite *sq)
{
    const int fds[] = {sq->db_file.fd, sq->journal_fd, sq->folder_fd};
    int got = 0;

    if (sq->is_in_new_folder)
        hf_db_notify(&sq->db,
                     "%s is in a new directory, as with PrivateTmp, so earlier "
                     "runs of this period are not known; set HOLDFAST_STORE to "
                     "a file that lasts",
                     sq->db.path);
    sq->is_in_new_folder = false;
    for (size_t i = 0; !got && i < sizeof(fds) / sizeof(fds[0]); i++)
        got = sq->sys->fsync(sq->sys, fds[i]);
    sq->db.is_unknown =
        !hf_sqlite_check_call(&sq->db, got, "sync", sq->db.path);
}
