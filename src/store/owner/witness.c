/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Two small files tell whether the database is the one that was used last.
 *
 *   PATH.lock  Never written. A process that has the store open holds a lock on
 *              it, which dies with the process.
 *   PATH.note  Written after each commit, without a sync: it must survive the
 *              death of the process, not a power cut.
 *
 * A copy has the same contents, but its files have other inode numbers or
 * change times, which nobody can set. So the note has those of PATH.lock, which
 * never change, and those of the database, which change with each checkpoint.
 * The latter tell if somebody replaced only the database.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "store/owner/state.h"

static const char note_magic[8] = "HFNOTE1";

static void stamp_of(const struct stat *about, struct hf_owner_stamp *stamp)
{
    stamp->inode = about->st_ino;
    stamp->changed_s = about->st_ctim.tv_sec;
    stamp->changed_ns = about->st_ctim.tv_nsec;
}

static bool is_same(const struct hf_owner_stamp *a,
                    const struct hf_owner_stamp *b)
{
    return a->inode == b->inode && a->changed_s == b->changed_s &&
           a->changed_ns == b->changed_ns;
}

/* Returns 0 or -errno. */
static int read_stamps(struct hf_owner *owner, struct hf_owner_stamp *lock,
                       struct hf_owner_stamp *database)
{
    struct hf_sys *sys = owner->sys;
    struct stat about;
    int got = sys->fstat(sys, owner->lock_fd, &about);

    if (got)
        return got;
    stamp_of(&about, lock);
    got = sys->lstat(sys, AT_FDCWD, owner->path, &about);
    if (!got)
        stamp_of(&about, database);
    return got;
}

/* ---- the note ---- */

/* FNV-1a, against torn and foreign files. */
static uint64_t sum_of(const struct hf_owner_note *note)
{
    const uint8_t *bytes = (const uint8_t *)note;
    uint64_t sum = UINT64_C(0xcbf29ce484222325);

    for (size_t i = 0; i < offsetof(struct hf_owner_note, sum); i++)
        sum = (sum ^ bytes[i]) * UINT64_C(0x100000001b3);
    return sum;
}

static int write_note(struct hf_owner *owner)
{
    struct hf_sys *sys = owner->sys;
    ssize_t got;

    owner->note.sum = sum_of(&owner->note);
    got =
        sys->pwrite(sys, owner->note_fd, &owner->note, sizeof(owner->note), 0);
    return got < 0 ? (int)got : 0;
}

/* Returns 0 or -errno. */
static int read_note(struct hf_owner *owner)
{
    struct hf_sys *sys = owner->sys;
    struct hf_owner_note *note = &owner->note;
    ssize_t got = sys->pread(sys, owner->note_fd, note, sizeof(*note), 0);

    owner->has_note = got == (ssize_t)sizeof(*note) &&
                      !memcmp(note->magic, note_magic, sizeof(note_magic)) &&
                      note->sum == sum_of(note);
    if (!owner->has_note)
        *note = (struct hf_owner_note){0};
    return got < 0 ? (int)got : 0;
}

static void fill_note(struct hf_owner *owner)
{
    struct hf_owner_note *note = &owner->note;

    memcpy(note->id, owner->saved.identity.id, sizeof(note->id));
    note->epoch_min = owner->saved.identity.epoch_min;
    note->revision = owner->saved.revision;
}

void hf_owner_note(struct hf_owner *owner)
{
    fill_note(owner);
    /* If this fails, the note knows less, which does no harm. */
    (void)write_note(owner);
}

bool hf_owner_note_settled(struct hf_owner *owner, bool is_settled)
{
    struct hf_owner_note *note = &owner->note;
    struct hf_sys *sys = owner->sys;

    note->is_settled =
        is_settled && !read_stamps(owner, &note->lock, &note->database);
    if (write_note(owner))
        return false;
    /* A note from before must not survive a power cut that the new contents of
     * the database survive. */
    return is_settled || !sys->fsync(sys, owner->note_fd);
}

enum hf_err hf_owner_note_begin(struct hf_owner *owner, struct hf_error *error)
{
    struct hf_owner_note *note = &owner->note;
    struct hf_sys *sys = owner->sys;
    int got = read_stamps(owner, &note->lock, &note->database);

    memcpy(note->magic, note_magic, sizeof(note_magic));
    note->pid = getpid();
    note->is_settled = true;
    fill_note(owner);
    if (!got)
        got = write_note(owner);
    if (!got)
        got = sys->fsync(sys, owner->note_fd);
    return got ? hf_owner_refuse(owner, -got, ".note", error) : HF_ERR_OK;
}

enum hf_err hf_owner_compare(struct hf_owner *owner, bool *is_in_place,
                             struct hf_error *error)
{
    const struct hf_owner_note *note = &owner->note;
    struct hf_owner_stamp database;
    struct hf_owner_stamp lock;
    int got = read_stamps(owner, &lock, &database);

    if (got)
        return hf_owner_refuse(owner, -got, "", error);
    if (!note->is_settled) { /* killed while it was written */
        database.changed_s = note->database.changed_s;
        database.changed_ns = note->database.changed_ns;
    }
    *is_in_place = owner->has_note && is_same(&lock, &note->lock) &&
                   is_same(&database, &note->database);
    return HF_ERR_OK;
}

/* ---- the place ---- */

/* Locks of other file systems may not hold, see fs.def. */
static bool is_local(uint64_t type)
{
    enum { LOCAL = 1, REMOTE = 0 };

#define HF_FS(name, magic, verdict)                                            \
    if (type == UINT64_C(magic))                                               \
        return verdict;
#include "base/filesystems.def"
#undef HF_FS
    return false;
}

enum hf_err hf_owner_refuse(struct hf_owner *owner, int errnum,
                            const char *name, struct hf_error *error)
{
    enum hf_err code = HF_ERR_UNAVAILABLE;

    if (errnum == EACCES || errnum == EPERM)
        code = HF_ERR_DENIED;
    else if (errnum == ENOSPC || errnum == EDQUOT)
        code = HF_ERR_NOSPACE;
    return hf_error_set_errno(error, code, errnum, "cannot open %s%s",
                              owner->path, name);
}

static enum hf_err open_beside(struct hf_owner *owner, const char *name,
                               int *fd, struct hf_error *error)
{
    struct hf_sys *sys = owner->sys;
    char path[PATH_MAX];

    snprintf(path, sizeof(path), "%s%s", owner->path, name);
    *fd = sys->open(sys, AT_FDCWD, path, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
    return *fd < 0 ? hf_owner_refuse(owner, -*fd, name, error) : HF_ERR_OK;
}

static enum hf_err open_folder(struct hf_owner *owner, struct hf_error *error)
{
    struct hf_sys *sys = owner->sys;
    char folder[PATH_MAX];
    uint64_t type;
    int got;

    snprintf(folder, sizeof(folder), "%s", owner->path);
    strrchr(folder, '/')[1] = '\0';
    owner->folder_fd =
        sys->open(sys, AT_FDCWD, folder, O_RDONLY | O_DIRECTORY, 0);
    if (owner->folder_fd < 0)
        return hf_owner_refuse(owner, -owner->folder_fd, "", error);
    got = sys->fs_type(sys, owner->folder_fd, &type);
    if (got)
        return hf_owner_refuse(owner, -got, "", error);
    if (!is_local(type))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "%s is not on a local file system, where locks are "
                            "reliable: an arbiter needs a disk of its own",
                            owner->path);
    return HF_ERR_OK;
}

enum hf_err hf_owner_lock(struct hf_owner *owner, struct hf_error *error)
{
    struct hf_sys *sys = owner->sys;
    enum hf_err err = open_folder(owner, error);
    int read;
    int got;

    if (!err)
        err = open_beside(owner, ".lock", &owner->lock_fd, error);
    if (!err)
        err = open_beside(owner, ".note", &owner->note_fd, error);
    if (err)
        return err;
    got = sys->try_lock(sys, owner->lock_fd, HF_LOCK_EXCLUSIVE);
    read = read_note(owner);
    if (got == -EWOULDBLOCK)
        return hf_error_set(error, HF_ERR_BUSY,
                            "%s is in use by another arbiter, process %lld",
                            owner->path, (long long)owner->note.pid);
    if (got)
        return hf_owner_refuse(owner, -got, ".lock", error);
    return read ? hf_owner_refuse(owner, -read, ".note", error) : HF_ERR_OK;
}
