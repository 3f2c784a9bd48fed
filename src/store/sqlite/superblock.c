/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reading and writing the superblock and the commit record; see superblock.h.
 * recover.c decides what to do if they disagree.
 *
 * Both are small files that reveal whether the database has lost commits. The
 * superblock is synced to disk. It has the epoch and the bound, a number that
 * no issued revision exceeds. The commit record has the last revision, and is
 * not synced. Revisions are derived from the wall clock (hf_db_clock), so they
 * can be compared with times.
 */
#include "store/sqlite/superblock.h"

#include <sys/param.h>

#include "store/sqlite/embedded.h"
#include "store/sqlite/files.h"

/*
 * Each magic number is six ASCII letters followed by the version of the format.
 */
#define SUPERBLOCK_MAGIC UINT64_C(0x48464d41524b0001)
#define COMMIT_MAGIC UINT64_C(0x4846484541440001)
/*
 * The checksum of a superblock or a commit record. It covers all members before
 * `sum`, which is the last one.
 */
#define CHECKSUM(it)                                                           \
    hf_db_checksum(&(it), sizeof(it) - sizeof((it).sum), (it).magic)

/*
 * Each copy of the superblock is in a page of its own, so that a torn write
 * cannot damage the other copy.
 */
enum { COPIES = 2, COPY_BYTES = 4096 };

static int open_superblock(struct hf_sqlite *sq, enum hf_sqlite_how how)
{
    return hf_sqlite_open_file(sq, sq->folder_fd,
                               hf_sqlite_name(&sq->paths, ".mark"), how, NULL);
}

bool hf_sqlite_read_superblock(struct hf_sqlite *sq)
{
    struct hf_sqlite_superblock copy;
    uint8_t bytes[COPY_BYTES + sizeof(copy)] = {0};
    int fd = open_superblock(sq, HF_SQLITE_IF_THERE);
    ssize_t got =
        fd < 0 ? 0 : sq->sys->pread(sq->sys, fd, bytes, sizeof(bytes), 0);

    hf_sqlite_close_fd(sq->sys, &fd);
    /* An empty file counts as missing: it was created but never written. */
    sq->super_state = HF_SQLITE_MISSING;
    for (size_t i = 0; got > 0 && i < COPIES; i++) {
        memcpy(&copy, bytes + i * COPY_BYTES, sizeof(copy));
        /* After a power cut a new superblock may be all zeros or cut short.
         * That counts as damaged, not as an unrelated file. */
        if (i == 0)
            sq->super_state = copy.magic && copy.magic != SUPERBLOCK_MAGIC
                                  ? HF_SQLITE_FOREIGN
                                  : HF_SQLITE_DAMAGED;
        if (copy.magic == SUPERBLOCK_MAGIC && copy.sum == CHECKSUM(copy) &&
            (sq->super_state != HF_SQLITE_VALID ||
             copy.sequence > sq->super.sequence)) {
            sq->super = copy;
            sq->super_state = HF_SQLITE_VALID;
        }
    }
    return hf_sqlite_check_call(&sq->db, got, "read the superblock of",
                                sq->db.path);
}

/*
 * The file has two copies of the superblock. Overwrite the one that is not
 * current. Unlike a rename, this needs no free space, and it works in a sticky
 * directory, where a group member may not replace another member's file. If a
 * power cut tears the write, the old copy is still valid, and no revision has
 * been issued that depends on the new copy.
 */
static int write_copy(struct hf_sys *sys, int fd,
                      struct hf_sqlite_superblock *super)
{
    off_t at = (off_t)(++super->sequence % COPIES) * COPY_BYTES;
    ssize_t put;

    super->magic = SUPERBLOCK_MAGIC;
    super->sum = CHECKSUM(*super);
    put = sys->pwrite(sys, fd, super, sizeof(*super), at);
    return put < 0 ? (int)put : sys->fsync(sys, fd);
}

bool hf_sqlite_write_superblock(struct hf_sqlite *sq,
                                struct hf_sqlite_superblock super)
{
    bool is_new = sq->super_state != HF_SQLITE_VALID;
    int fd = open_superblock(sq, HF_SQLITE_OR_CREATE);
    struct hf_sys *sys = sq->sys;
    int got;

    if (fd < 0)
        return false;
    super.sequence = is_new ? 1 : sq->super.sequence;
    got = write_copy(sys, fd, &super);
    if (!got && is_new)
        got = write_copy(sys, fd, &super);
    if (!got && is_new)
        got = sys->fsync(sys, sq->folder_fd);
    /* If the first superblock could not be written, empty the file. A partly
     * written file would look as if an earlier superblock had been lost. */
    if (got && sq->super_state == HF_SQLITE_MISSING)
        (void)sys->truncate(sys, fd, 0);
    sys->close(sys, fd);
    if (!got) {
        sq->super = super;
        sq->super_state = HF_SQLITE_VALID;
        sq->commit.sequence = super.sequence;
        sq->commit.epoch_min = super.epoch_min;
    }
    return hf_sqlite_check_call(&sq->db, got, "write the superblock of",
                                sq->db.path);
}

/*
 * The bound is normally an hour ahead of the clock, so that the superblock has
 * to be written only once an hour. If revisions have already run about that far
 * ahead of the clock, the bound is only a minute ahead of `next`. A recovery
 * from lost data may continue with revisions at the bound, so a larger margin
 * would let many recoveries in a row use up the revisions.
 */
uint64_t hf_sqlite_bound(struct hf_sqlite *sq, uint64_t next)
{
    uint64_t hour = hf_db_clock(&sq->db) + (UINT64_C(3600) << 14);

    return MAX(hour, next + (UINT64_C(60) << 14));
}

/*
 * Return the revision to use for the next change, normally `revision`. First
 * write the superblock if that revision is above its bound, or if the
 * transaction starts a new epoch.
 *
 * The bound in the superblock keeps revisions rising even if the clock is
 * wrong. A new epoch is written to the superblock before its transaction, so
 * that the epoch stays known if the database is lost later.
 */
uint64_t hf_sqlite_reserve(struct hf_db *db, uint64_t revision)
{
    struct hf_sqlite *sq = (struct hf_sqlite *)db;
    struct hf_sqlite_superblock super = sq->super;
    uint64_t since_ns = (uint64_t)db->now.ns - (uint64_t)super.jumped_at;
    bool raises = db->epoch > super.epoch_min;

    /* A recovery may have made revisions jump ahead of the clock. The caller
     * then proposes just the last revision plus 1. If the store's files were
     * copied now and restored later, counting up from the copy would repeat the
     * revisions that were issued in between.
     *
     * So make revisions depend on the time since the jump: they rise by at
     * least one every 2^17 ns. That is about half the speed of the clock, so
     * the clock catches up eventually. */
    if (super.jumped_to && db->now.ns >= super.jumped_at)
        revision = MAX(revision, super.jumped_to + (since_ns >> 17));
    if (revision <= super.bound && !raises)
        return revision;
    super.epoch_min = MAX(super.epoch_min, db->epoch);
    if (revision > super.bound)
        super.bound = hf_sqlite_bound(sq, revision);
    if (revision <= hf_db_clock(db))
        super.jumped_to = 0;
    if (hf_sqlite_write_superblock(sq, super) || raises ||
        db->issued >= sq->super.bound)
        return revision;
    /* The superblock could not be written, probably because the disk is full.
     * Use the revisions that are left below the old bound. */
    hf_db_clear_error(db);
    return db->issued + 1;
}

/* ---- the commit record ---- */

bool hf_sqlite_read_commit_record(struct hf_sqlite *sq)
{
    struct hf_sqlite_commit_record record = {.magic = 0};
    int fd = sq->commit_file.fd;
    ssize_t got =
        fd < 0 ? 0 : sq->sys->pread(sq->sys, fd, &record, sizeof(record), 0);

    sq->has_commit_record =
        hf_sqlite_check_call(&sq->db, got, "read", sq->commit_path) &&
        record.magic == COMMIT_MAGIC && record.sum == CHECKSUM(record);
    if (sq->has_commit_record)
        sq->commit = record;
    return sq->has_commit_record;
}

bool hf_sqlite_write_commit_record(struct hf_sqlite *sq)
{
    ssize_t put;

    if (!hf_db_ok(&sq->db))
        return false;
    sq->commit.magic = COMMIT_MAGIC;
    sq->commit.sum = CHECKSUM(sq->commit);
    put = sq->sys->pwrite(sq->sys, sq->commit_file.fd, &sq->commit,
                          sizeof(sq->commit), 0);
    sq->has_commit_record |= put >= 0;
    return hf_sqlite_check_call(&sq->db, put, "write", sq->commit_path);
}

bool hf_sqlite_record_commit(struct hf_sqlite *sq)
{
    const struct hf_db_meta *meta = &sq->db.committed;

    sq->commit.committing = 0;
    sq->commit.file_id = sq->file_id;
    sq->commit.revision = meta->revision;
    sq->commit.leases = meta->leases;
    sq->commit.grace_until = meta->grace_until;
    sq->commit.grace_from = meta->grace_from;
    return hf_sqlite_write_commit_record(sq);
}

bool hf_sqlite_records_agree(const struct hf_sqlite *sq)
{
    const struct hf_sqlite_superblock *super = &sq->super;
    const struct hf_sqlite_commit_record *commit = &sq->commit;

    return sq->super_state == HF_SQLITE_VALID && sq->has_commit_record &&
           super->sequence == commit->sequence &&
           super->epoch_min == commit->epoch_min &&
           hf_sqlite_is_same(super->id, commit->id) &&
           hf_sqlite_is_same(super->generation, commit->generation) &&
           hf_sqlite_is_same(super->boot, sq->boot) &&
           hf_sqlite_is_same(commit->boot, sq->boot);
}
