/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recovery in embedded mode, in which many processes share the database; see
 * recover.h. A recovery finds out whether the database has every commit, and at
 * which revision to continue. If commits may be missing, it restores the keys
 * of running holders. It may also begin a grace period, in which no new lock is
 * granted, and raise the epoch.
 *
 * The database is compared with three other sources: the superblock, the commit
 * record and the liveness locks. The keys are restored from session files.
 */
#include "store/sqlite/recover.h"

#include <string.h>
#include <sys/param.h>

#include "store/sqlite/answer.h"
#include "store/sqlite/files.h"
#include "store/sqlite/key_cache.h"
#include "store/sqlite/liveness_lock.h"
#include "store/sqlite/record.h"
#include "store/sqlite/session.h"
#include "store/sqlite/store_lock.h"
#include "store/sqlite/superblock.h"
#include "store/sqlite/wake.h"

enum {
    /* Values for `ttl_max_ms` in a new superblock: TTL_UNKNOWN_MS if the
     * previous superblock was lost, and TTL_FIRST_MS for a new store. */
    TTL_UNKNOWN_MS = 600000,
    TTL_FIRST_MS = 60000
};

/*
 * What the superblock, the commit record and the database say, and the
 * decisions that follow from it.
 */
struct plan {
    bool super_ok;
    /* The commit record is undamaged. It may be from an earlier boot. */
    bool commit_ok;
    /* The commit record is undamaged and belongs to this boot and this store,
     * so it knows every revision that was issued. */
    bool commit_now;
    bool db_ok;
    bool is_current;   /* the database has everything that was committed */
    bool is_this_boot; /* the store was already used since the last boot */
    bool is_first;     /* the store is new: nothing existed before */
    /* The commit record cannot be relied on for the next revision. So revisions
     * jump ahead, either to the value that the wall clock gives (hf_db_clock)
     * or to the bound in the superblock. */
    bool jumps;
    bool raises_epoch; /* the epoch must be raised */
    /* The epoch must be raised because the files have a lower epoch than one
     * that was already used. */
    bool is_epoch_outdated;
    uint8_t id[16];
    uint8_t generation[16];
    uint64_t known; /* the highest revision that is known to be issued */
    uint64_t floor; /* new revisions must be above this one */
    uint64_t epoch_min;
    uint64_t live; /* the highest revision in any liveness lock */
    /* The store's directory was replaced, and its parent may have been replaced
     * too. So running holders may have liveness locks that we cannot see. */
    bool has_hidden_holders;
    /* The commit record was last used with a database in another directory, as
     * happens with a systemd unit that has PrivateTmp. */
    bool has_other_folder;
    /* The sum of the lease ids of all session files that list keys. */
    uint64_t files;
    uint64_t living; /* the same sum without leases that are proved dead */
    /* the number of leases whose keys were restored from session files */
    unsigned int reclaimed;
};

#define HOUR (UINT64_C(3600) << 14)

static uint64_t folder_of(const struct hf_sqlite *sq)
{
    return hf_db_checksum(&sq->folder.st_ino, sizeof(sq->folder.st_ino),
                          sq->folder.st_dev);
}

/*
 * Returns whether the database, the superblock and the commit record belong to
 * the same store, boot and epoch, and cover every revision and epoch that this
 * handle has seen.
 */
static bool files_agree(const struct hf_sqlite *sq)
{
    const struct hf_db_meta *meta = &sq->db.meta;

    return sq->db.has_tables && hf_sqlite_records_agree(sq) &&
           hf_sqlite_is_same(meta->id, sq->super.id) &&
           hf_sqlite_is_same(meta->boot, sq->boot) &&
           meta->epoch_min == sq->super.epoch_min &&
           sq->seen_epoch <= meta->epoch_min && sq->seen <= sq->commit.highest;
}

bool hf_sqlite_is_in_order(const struct hf_sqlite *sq)
{
    return files_agree(sq) && sq->db.meta.revision == sq->commit.revision &&
           !sq->commit.committing && sq->commit.file_id == sq->file_id;
}

/*
 * Returns whether everything agrees, except that a process was killed during a
 * commit or the ctime of the database has changed. The result is false after an
 * interrupted repair, because the function `repair` first sets file_id in the
 * commit record to 0.
 */
static bool was_only_interrupted(const struct hf_sqlite *sq)
{
    uint64_t revision = sq->db.meta.revision;

    return files_agree(sq) && sq->commit.file_id &&
           sq->super.folder_ino == sq->folder.st_ino &&
           sq->commit.folder == folder_of(sq) &&
           (revision == sq->commit.revision || revision == sq->commit.highest);
}

/* ---- what we know ---- */

/*
 * Decide the id of the store. The database, the superblock and the commit
 * record each contain an id. If two of them agree, the third file was replaced.
 */
static void find_id(struct hf_sqlite *sq, struct plan *plan)
{
    const uint8_t *super = sq->super.id;
    const uint8_t *commit = sq->commit.id;

    if (plan->super_ok && plan->commit_now &&
        !hf_sqlite_is_same(super, commit)) {
        if (plan->db_ok && hf_sqlite_is_same(commit, sq->db.meta.id))
            plan->super_ok = false;
        else
            plan->commit_now = false;
    }
    if (plan->super_ok)
        memcpy(plan->id, super, sizeof(plan->id));
    else if (plan->commit_now)
        memcpy(plan->id, commit, sizeof(plan->id));
    else if (plan->db_ok)
        memcpy(plan->id, sq->db.meta.id, sizeof(plan->id));
    else if (plan->commit_ok)
        memcpy(plan->id, commit, sizeof(plan->id));
    else
        hf_db_random(&sq->db, plan->id, sizeof(plan->id));
    if (plan->commit_now)
        memcpy(plan->generation, sq->commit.generation,
               sizeof(plan->generation));
    else
        hf_db_random(&sq->db, plan->generation, sizeof(plan->generation));
}

static void find_known(struct hf_sqlite *sq, struct plan *plan)
{
    plan->known = sq->seen;
    plan->epoch_min = 1;
    /* Ignore a liveness lock whose revision is more than a day ahead of the
     * clock. Other users may be able to fake such a lock. If we continued above
     * its revision, they could use up all revisions. */
    if (plan->live < hf_db_clock(&sq->db) + 24 * HOUR)
        plan->known = MAX(plan->known, plan->live);
    if (plan->db_ok) {
        plan->known = MAX(plan->known, sq->db.meta.revision);
        plan->epoch_min = MAX(plan->epoch_min, sq->db.meta.epoch_min);
    }
    if (plan->commit_ok) {
        plan->known = MAX(plan->known, sq->commit.highest);
        plan->epoch_min = MAX(plan->epoch_min, sq->commit.epoch_min);
    }
    if (plan->super_ok)
        plan->epoch_min = MAX(plan->epoch_min, sq->super.epoch_min);
    plan->is_epoch_outdated = sq->seen_epoch > plan->epoch_min;
    plan->epoch_min = MAX(plan->epoch_min, sq->seen_epoch);
}

/*
 * Find the highest revision that a running holder relies on, from the liveness
 * locks.
 *
 * If the store's directory was replaced, the holders' locks on it are out of
 * sight, so search their locks on the parent directory too. The superblock has
 * the inode number of the directory, and a different number shows a
 * replacement. (The new directory cannot reuse the number while a holder is
 * running, because the holder keeps the old directory open.) If the superblock
 * is unusable, assume a replacement.
 */
static void find_live(struct hf_sqlite *sq, struct plan *plan)
{
    bool has_moved =
        !plan->super_ok || sq->super.folder_ino != sq->folder.st_ino;

    plan->live = hf_sqlite_live_revision(sq, has_moved, HF_DB_REVISION_END);
    /* Other users can fake liveness locks, but it takes a search of /proc to
     * rule that out. So search only if the database is missing or from another
     * boot, or if a lock shows a higher revision than the database has. */
    if (plan->live &&
        !(plan->db_ok && hf_sqlite_is_same(sq->db.meta.boot, sq->boot) &&
          plan->live <= sq->db.meta.revision))
        plan->live = hf_sqlite_trusted_revision(sq, has_moved);
    /* Before a commit that changes our keys, we move our liveness lock to the
     * new revision. If the commit then failed, the lock may show a revision
     * that the database never reached, and the database would look like an
     * older copy. So if our lock is the highest, and is above every revision in
     * our answers (`seen`), use the highest lock below it instead. */
    if (!sq->cached && plan->live == sq->liveness && sq->liveness > sq->seen)
        plan->live = hf_sqlite_live_revision(sq, has_moved, sq->liveness);
    plan->has_hidden_holders =
        has_moved && plan->super_ok &&
        hf_sqlite_is_same(sq->super.boot, sq->boot) &&
        (!sq->super.parent_ino ||
         sq->super.parent_ino != hf_sqlite_parent_ino(sq));
    plan->has_other_folder = plan->commit_now &&
                             sq->commit.folder != folder_of(sq) &&
                             !(has_moved && plan->super_ok);
}

static void examine_store(struct hf_sqlite *sq, struct plan *plan)
{
    *plan = (struct plan){
        .super_ok = sq->super_state == HF_SQLITE_VALID,
        .commit_ok = sq->has_commit_record,
        .db_ok = sq->db.has_tables,
    };
    plan->commit_now =
        plan->commit_ok && hf_sqlite_is_same(sq->commit.boot, sq->boot) &&
        !(plan->super_ok && hf_sqlite_is_same(sq->super.id, sq->commit.id) &&
          hf_sqlite_is_same(sq->super.boot, sq->boot) &&
          !hf_sqlite_is_same(sq->super.generation, sq->commit.generation));
    find_id(sq, plan);
    find_live(sq, plan);
    find_known(sq, plan);
    plan->is_this_boot =
        plan->commit_now || sq->seen || plan->live ||
        (plan->super_ok && hf_sqlite_is_same(sq->super.boot, sq->boot)) ||
        (plan->db_ok && hf_sqlite_is_same(sq->db.meta.boot, sq->boot));
    plan->is_current =
        plan->db_ok && sq->db.meta.revision >= sq->seen &&
        sq->db.meta.revision >= plan->live && !plan->has_hidden_holders &&
        (!plan->commit_now || sq->db.meta.revision >= sq->commit.revision);
    /* The store can count as new even if some files exist. They may remain from
     * a creation that was interrupted before its last step, which writes the
     * superblock. */
    plan->is_first = sq->super_state == HF_SQLITE_MISSING && !plan->known &&
                     !plan->live && !sq->has_quarantined;
}

/*
 * Decide where revisions continue, and whether to raise the epoch. Revisions
 * normally follow the wall clock (hf_db_clock), so the two can be compared.
 *
 * The commit record of this boot knows every revision that was issued, whatever
 * happened to the database. If that record is missing, we can rely on the bound
 * in the superblock, which no issued revision exceeds. If both are missing, the
 * epoch is raised unless the clock is certainly ahead of all issued revisions.
 *
 * A jump to the bound puts revisions ahead of the clock. If a copy of the store
 * from before the jump were restored later, the copy would continue below the
 * revisions that were issued after the jump. So revisions jump to the bound
 * only if the clock may be behind the revisions already issued.
 *
 * The epoch is also raised if the database is a copy from before the epoch was
 * last raised, because one revision could otherwise name two different changes.
 * Finally, if all files were deleted and created again, the epoch is raised as
 * soon as a process that remembers a higher epoch uses the store.
 */
static void find_floor(struct hf_sqlite *sq, struct plan *plan)
{
    uint64_t clock = hf_db_clock(&sq->db);
    bool is_clock_good =
        !plan->is_first && clock > plan->known &&
        (plan->is_this_boot || sq->sys->wall_is_trusted(sq->sys));

    plan->floor = plan->known;
    plan->jumps = !(plan->commit_now && plan->super_ok &&
                    hf_sqlite_is_same(sq->super.boot, sq->boot));
    if (plan->jumps || !plan->is_current)
        plan->floor = MAX(plan->floor, clock);
    /* If commits were lost, continue above every revision that was ever
     * returned. The history up to the new revision counts as compacted, so all
     * watches end. */
    if (!plan->is_current && !plan->is_first)
        plan->floor = MAX(plan->floor, plan->known + 1);
    if (plan->jumps && plan->super_ok &&
        !(is_clock_good && !sq->super.jumped_to &&
          clock + HOUR > sq->super.bound))
        plan->floor = MAX(plan->floor, sq->super.bound);
    plan->raises_epoch = !plan->super_ok && !plan->is_first &&
                         !plan->commit_now && !is_clock_good;
    plan->is_epoch_outdated =
        plan->is_epoch_outdated ||
        (plan->db_ok && sq->db.meta.epoch_min < plan->epoch_min &&
         !(plan->commit_now && plan->is_current));
    plan->raises_epoch = plan->raises_epoch || plan->is_epoch_outdated;
    if (plan->raises_epoch)
        plan->epoch_min++;
    if (plan->epoch_min > HF_DB_EPOCH_MAX)
        hf_db_fail(&sq->db, HF_ERR_UNAVAILABLE, "%s has used up its epochs",
                   sq->db.path);
}

/* ---- making the files agree ---- */

/*
 * Write the superblock if the plan changes it. It must be on disk before any
 * revision or epoch that depends on it is issued.
 */
static void update_superblock(struct hf_sqlite *sq, const struct plan *plan)
{
    struct hf_sqlite_superblock super = {.epoch_min = plan->epoch_min,
                                         .ttl_max_ms = TTL_FIRST_MS};
    const struct hf_sqlite_superblock *old = &sq->super;

    if (plan->super_ok) {
        super.ttl_max_ms = old->ttl_max_ms;
        super.bound = old->bound;
        super.folder_ino = old->folder_ino;
        super.parent_ino = old->parent_ino;
    } else if (!plan->is_first) {
        super.ttl_max_ms = TTL_UNKNOWN_MS;
        super.parent_ino = hf_sqlite_parent_ino(sq);
    } else {
        super.folder_ino = sq->folder.st_ino;
        super.parent_ino = hf_sqlite_parent_ino(sq);
    }
    if (!plan->jumps) {
        super.jumped_to = old->jumped_to;
        super.jumped_at = old->jumped_at;
    } else if (plan->floor > hf_db_clock(&sq->db)) {
        super.jumped_to = plan->floor;
        super.jumped_at = sq->sys->steady(sq->sys).ns;
    }
    if (plan->floor >= super.bound || plan->jumps) {
        uint64_t bound = hf_sqlite_bound(sq, plan->floor + 1);

        super.bound = MAX(super.bound, bound);
    }
    memcpy(super.id, plan->id, sizeof(super.id));
    memcpy(super.boot, sq->boot, sizeof(super.boot));
    memcpy(super.generation, plan->generation, sizeof(super.generation));
    if (sq->super_state == HF_SQLITE_VALID && super.bound == old->bound &&
        super.epoch_min == old->epoch_min &&
        super.ttl_max_ms == old->ttl_max_ms &&
        hf_sqlite_is_same(super.id, old->id) &&
        hf_sqlite_is_same(super.boot, old->boot) &&
        hf_sqlite_is_same(super.generation, old->generation))
        return;
    hf_sqlite_write_superblock(sq, super);
}

/*
 * Delete a session file that is from another boot. A locked file is never
 * deleted here.
 *
 * If the commit record was lost, also delete a placeholder, the stand-in that a
 * process creates for another holder's missing session file. The holder may
 * have been renewing its lease in another session directory, so the placeholder
 * may expire while the lease is still valid. The next process that wants the
 * keys creates a new placeholder, which lasts a whole TTL again.
 */
static void unlink_stale(struct hf_sqlite *sq, hf_lease_id lease,
                         void *argument)
{
    const struct plan *plan = argument;
    struct hf_sqlite_evidence found;

    hf_sqlite_session_examine_lease(sq, lease, &found);
    if (found.exists && found.proof != HF_PROOF_LIVES &&
        (!hf_sqlite_session_is_of_this_boot(sq, &found.session) ||
         (!plan->commit_now && found.session.term.is_placeholder)))
        hf_sqlite_session_unlink(sq, lease);
}

/*
 * Restore the keys of a lease to the database, from the copy in its session
 * file. A running holder normally does this itself at its next renewal, but it
 * may be unable to reach our database. For example, a holder in a systemd unit
 * with PrivateTmp shares the session files with other jobs, but has its own
 * /var/tmp and therefore a separate database.
 */
static void reclaim_for_holder(struct hf_sqlite *sq, hf_lease_id id,
                               void *argument)
{
    int fd = hf_sqlite_session_open(sq, id, HF_SQLITE_IF_THERE);
    struct hf_sqlite_lease lease = {.id = id};
    struct hf_sqlite_evidence found;
    struct plan *plan = argument;

    hf_sqlite_session_examine(sq, fd, &found);
    if (found.is_valid && found.session.changed != HF_SQLITE_ENDED)
        lease.cache = hf_sqlite_session_read_cache(sq, fd);
    if (lease.cache.size) {
        lease.ttl_ms = found.session.term.ttl_ms;
        lease.expires = found.expires;
        plan->files += id;
        if (found.proof != HF_PROOF_DEAD) {
            plan->living += id;
            hf_sqlite_reclaim_keys(sq, &lease);
        }
        if (hf_time_reached(lease.expires, sq->db.now))
            (void)hf_sqlite_session_stop(sq, &found);
        if (hf_db_stored_ttl_ms(&sq->db, id))
            plan->reclaimed++;
        else
            /* None of the keys was restored, so the sum of lease ids in the
             * commit record will not include this lease. Mark its file as
             * ended, so that the next recovery does not count it either.
             * Otherwise find_grace_ms could find that the sums differ, and
             * conclude that a session file is missing. */
            hf_sqlite_session_end(sq, id);
    } else if (found.proof == HF_PROOF_DEAD) {
        hf_sqlite_session_end(sq, id);
    }
    hf_buf_clear(&lease.cache);
    hf_sqlite_close_fd(sq->sys, &fd);
}

/*
 * Delete a session file that is marked as ended. This is done only when the
 * repair is complete. An interrupted repair is repeated, and without the file
 * it could not tell that the holder is dead. The keys of that holder would then
 * stay for a whole TTL.
 */
static void unlink_ended(struct hf_sqlite *sq, hf_lease_id lease, void *unused)
{
    struct hf_sqlite_evidence found;

    (void)unused;
    hf_sqlite_session_examine_lease(sq, lease, &found);
    if (found.session.changed == HF_SQLITE_ENDED)
        hf_sqlite_session_unlink(sq, lease);
}

/*
 * Return the length of the grace period. That is how long running holders may
 * need to notice the loss and to store their keys in the database again.
 * Returns 0 if the recovery has already restored all keys from the session
 * files.
 */
static int64_t find_grace_ms(struct hf_sqlite *sq, const struct plan *plan)
{
    struct hf_db_meta *meta = &sq->db.meta;
    bool waits_in_full = plan->has_hidden_holders || plan->has_other_folder;
    /* Check that every lease with keys has a session file. For that, compare
     * the sum of their ids with the sum in the commit record. Counting the
     * files would not be enough, because a killed process may have left an
     * extra file, which would hide a missing one. */
    bool has_all =
        plan->files == sq->commit.leases || plan->living == sq->commit.leases;
    int64_t ttl_ms;

    if (plan->commit_now && !plan->has_hidden_holders &&
        plan->live <= sq->commit.highest && has_all)
        return 0;
    ttl_ms = hf_sqlite_trusted_ttl_ms(sq);
    if (waits_in_full && sq->super.ttl_max_ms > ttl_ms)
        ttl_ms = sq->super.ttl_max_ms;
    waits_in_full |= meta->grace_until > sq->db.now.ns && !meta->grace_from;
    meta->grace_from = waits_in_full ? 0 : plan->floor;
    return ttl_ms;
}

bool hf_sqlite_admits(struct hf_db *db, const struct hf_action *put)
{
    struct hf_sqlite *sq = (struct hf_sqlite *)db;

    (void)put;
    if (!db->meta.grace_from ||
        hf_sqlite_live_revision(sq, true, db->meta.grace_from) ||
        hf_sqlite_live_revision(sq, true, HF_DB_REVISION_END) >
            sq->commit.highest)
        return false;
    db->meta.grace_until = 0;
    return true;
}

/*
 * Delete the keys of all leases. Each lease gets a revision of its own, unless
 * `at_once` is set; all keys are then deleted in the current revision.
 */
static void remove_leases(struct hf_db *db, bool at_once)
{
    static const char sql[] =
        "SELECT * FROM record WHERE lease > 0 ORDER BY lease";
    hf_lease_id last = 0;
    struct hf_db_row row;

    while (hf_db_next(db, hf_db_query(db, sql, NULL), &row)) {
        if (!at_once && row.record.lease != last)
            db->revision = 0;
        last = row.record.lease;
        hf_db_delete(db, &row, HF_DB_LEASE_ENDED);
    }
}

static void update_database(struct hf_sqlite *sq, struct plan *plan)
{
    struct hf_db *db = &sq->db;
    struct hf_db_meta *meta = &db->meta;

    if (!plan->db_ok) {
        hf_db_create_tables(db);
        hf_db_exec(db, "PRAGMA application_id = 0x48464c44"); /* HFLD */
    }
    if (!hf_sqlite_is_same(meta->boot, sq->boot) && !plan->live)
        meta->grace_until = 0;
    /* The commit record keeps a running grace period, so that it continues if
     * the database is lost again. */
    if (plan->commit_now && sq->commit.grace_until > meta->grace_until) {
        meta->grace_until = sq->commit.grace_until;
        meta->grace_from = sq->commit.grace_from;
    }
    /* Close the FIFO through which other processes wake our watches (wake.c).
     * After a recovery, every watching process registers a FIFO again. */
    hf_sqlite_close_fifo(sq);
    db->issued = db->revision = plan->floor;
    if (!plan->is_first)
        meta->revision = plan->floor;
    if (!plan->is_current && !plan->is_first) {
        /* This database lacks commits, so its leases may have ended or changed
         * in the meantime. Delete them all, and restore the living ones from
         * their session files. */
        db->skips_history = true;
        remove_leases(db, true);
        hf_sqlite_sessions(sq, reclaim_for_holder, plan);
        hf_db_recover(db, plan->floor, find_grace_ms(sq, plan));
    } else if (hf_sqlite_was_rebooted(sq)) {
        remove_leases(db, false);
    }
    memcpy(meta->id, plan->id, sizeof(plan->id));
    memcpy(meta->boot, sq->boot, sizeof(sq->boot));
    meta->epoch_min = plan->epoch_min;
}

static void update_commit_record(struct hf_sqlite *sq, const struct plan *plan)
{
    struct hf_sqlite_commit_record *commit = &sq->commit;

    /* Give this recovery a number that no earlier commit record had. */
    commit->recovery =
        MAX(plan->commit_ok ? commit->recovery : 0, plan->floor) + 1;
    memcpy(commit->id, plan->id, sizeof(commit->id));
    memcpy(commit->boot, sq->boot, sizeof(commit->boot));
    memcpy(commit->generation, plan->generation, sizeof(commit->generation));
    commit->sequence = sq->super.sequence;
    commit->epoch_min = plan->epoch_min;
    commit->highest = MAX(sq->db.meta.revision, plan->known);
    commit->folder = folder_of(sq);
    sq->recovery = commit->recovery;
    (void)hf_sqlite_is_in_place(sq);
    hf_sqlite_record_commit(sq);
}

static void report_recovery(struct hf_sqlite *sq, const struct plan *plan)
{
    struct hf_db *db = &sq->db;
    bool is_loss = !plan->is_current && !plan->is_first &&
                   !plan->has_other_folder &&
                   (plan->db_ok || plan->is_this_boot);

    if (is_loss && !sq->has_quarantined)
        hf_db_notify(db, "%s %s", db->path,
                     plan->db_ok ? "was replaced by an older copy"
                                 : "had been deleted and was created again");
    if (is_loss || sq->has_quarantined)
        hf_db_notify(db, "recovered %u running session%s", plan->reclaimed,
                     plan->reclaimed == 1 ? "" : "s");
    if (plan->raises_epoch)
        hf_db_notify(db, "%s%s; raised the epoch to %u", db->path,
                     plan->is_epoch_outdated
                         ? " had an outdated epoch"
                         : ".mark was lost and the clock cannot be trusted",
                     (unsigned int)plan->epoch_min);
    sq->has_quarantined = false;
    sq->is_in_new_folder = plan->has_other_folder && !plan->db_ok;
}

static void repair(struct hf_sqlite *sq, struct plan *plan)
{
    struct hf_sqlite_superblock super;

    find_floor(sq, plan);
    /* A renewal normally does not look at the database. So a holder whose keys
     * were lost could go on renewing, even after the grace period has ended and
     * its keys were granted to others. To prevent that, change the counter
     * `recovery` in the commit record. Every holder then takes the store lock
     * and checks the database at its next renewal.
     *
     * Also set file_id to 0, which matches no database file. If this process
     * dies now, the next one then repeats the repair. */
    if (plan->commit_ok) {
        sq->commit.recovery++;
        sq->commit.file_id = 0;
        hf_sqlite_write_commit_record(sq);
    }
    hf_sqlite_sessions(sq, unlink_stale, plan);
    if (!plan->is_first)
        update_superblock(sq, plan);
    update_database(sq, plan);
    if (!hf_db_commit(&sq->db))
        return;
    update_commit_record(sq, plan);
    /* A new store gets its superblock last. So a partly created store has no
     * superblock, and is not mistaken for a store that has lost data.
     *
     * If the store's directory was replaced, its new inode number is also
     * recorded last. Once that number is recorded, find_live no longer searches
     * the liveness locks on the parent directory. But if this repair is
     * interrupted, the next repair still needs those locks. */
    super = sq->super;
    if (plan->is_first) {
        update_superblock(sq, plan);
    } else if (super.folder_ino != sq->folder.st_ino) {
        super.folder_ino = sq->folder.st_ino;
        super.parent_ino = hf_sqlite_parent_ino(sq);
        hf_sqlite_write_superblock(sq, super);
    }
    if (!hf_sqlite_write_commit_record(sq))
        return;
    report_recovery(sq, plan);
    if (!plan->is_current && !plan->is_first)
        hf_sqlite_sessions(sq, unlink_ended, NULL);
}

void hf_sqlite_recover(struct hf_sqlite *sq)
{
    struct plan plan;

    if (!hf_sqlite_read_superblock(sq))
        return;
    examine_store(sq, &plan);
    if (plan.is_current && was_only_interrupted(sq)) {
        /* If the interrupted commit was ours, our session files may list keys
         * that the commit did not write. So update the session files first. */
        if (sq->reclaimed != sq->recovery || hf_sqlite_cache_update(sq))
            hf_sqlite_record_commit(sq);
    } else if (plan.db_ok && !hf_sqlite_is_same(plan.id, sq->db.meta.id)) {
        hf_sqlite_quarantine(sq, "foreign", "belonged to another store");
    } else {
        repair(sq, &plan);
    }
}
