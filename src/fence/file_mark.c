/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads, locks and writes the file .NAME.fence; see file_mark.h. That file has
 * the mark of the file NAME. The mark is written alternately to two *slots* of
 * fixed size, so that one intact copy survives a power failure.
 */
#include "fence/file_mark.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/field.h"
#include "base/proc.h"

/*
 * A slot has room for the longest key and session id together with all other
 * members of the JSON object. The page size is a multiple of the slot size, so
 * a slot never spans two pages.
 */
enum { SLOT_SIZE = 1024, SLOTS = 2, SUM_SIZE = 16 };
/*
 * A slot is the line "# SUM JSON". Some programs, such as logrotate, read all
 * files of a directory; the "#" makes them skip the line as a comment.
 */
enum { SUM_AT = 2, JSON_AT = SUM_AT + SUM_SIZE + 1 };
enum { LOCK_LIMIT_MS = 60000 };
/* How many times to try if the mark file is removed between open and lock. */
enum { TRIES = 16 };

static const struct hf_field fields[] = {
    HF_FIELD(struct hf_fence_file_mark, version, U32, ALWAYS),
    HF_FIELD(struct hf_fence_file_mark, turn, U64, ALWAYS),
    HF_FIELD_AS("token", struct hf_fence_file_mark, mark.token, DECIMAL,
                ALWAYS),
    HF_FIELD_AS("grant", struct hf_fence_file_mark, mark.session, TEXT,
                OPTIONAL),
    HF_FIELD_AS("key", struct hf_fence_file_mark, mark.key, TEXT, OPTIONAL),
    HF_FIELD(struct hf_fence_file_mark, is_unwritten, BOOL, OPTIONAL),
    HF_FIELD(struct hf_fence_file_mark, inode, DECIMAL, OPTIONAL),
    HF_FIELD(struct hf_fence_file_mark, is_appending, BOOL, OPTIONAL),
    HF_FIELD(struct hf_fence_file_mark, append_from, U64, OPTIONAL),
    HF_FIELD(struct hf_fence_file_mark, append_to, U64, OPTIONAL),
    HF_FIELD(struct hf_fence_file_mark, wall_ms, I64, ALWAYS),
    HF_FIELD_END,
};

enum hf_err hf_fence_mark_name(const struct hf_fence_path *location,
                               const char *suffix,
                               char name[HF_FENCE_MARK_NAME_MAX + 1],
                               struct hf_error *error)
{
    size_t size = strlen(location->name);
    int length = snprintf(name, HF_FENCE_MARK_NAME_MAX + 1, ".%s.fence%s",
                          location->name, suffix);

    if (location->name[0] == '.' && size > 7 &&
        strcmp(location->name + size - 6, ".fence") == 0)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "%s has the name of a mark, which guards another file",
            location->path);
    if (length > HF_FENCE_MARK_NAME_MAX)
        return hf_error_set(error, HF_ERR_USAGE,
                            "%s: the name is too long to add a mark next to it",
                            location->path);
    return HF_ERR_OK;
}

static enum hf_err report_damaged(const struct hf_fence_path *location,
                                  struct hf_error *error)
{
    return hf_error_set(
        error, HF_ERR_DAMAGED,
        "the mark of %s (.%s.fence in the same directory) is damaged: stop all "
        "writers, check that the file is correct, and remove the mark",
        location->path, location->name);
}

/* ---- one slot ----------------------------------------------------------- */

/*
 * Return whether the slot is unused. An unused slot may begin with "#", and
 * otherwise has only blanks, newlines and NUL bytes (strchr also matches NUL).
 * Any mixture of these is accepted, because an interrupted first write can
 * leave one.
 */
static bool is_empty(const char bytes[SLOT_SIZE])
{
    size_t i = bytes[0] == '#';

    while (i < SLOT_SIZE && strchr(" \n", bytes[i]))
        i++;
    return i == SLOT_SIZE;
}

static void make_empty(char bytes[SLOT_SIZE])
{
    memset(bytes, ' ', SLOT_SIZE);
    bytes[0] = '#';
    bytes[SLOT_SIZE - 1] = '\n';
}

/* Return whether the members of the mark have valid values. A correct checksum
 * does not prove that lockfence wrote them, because anyone who may write the
 * fenced file may also write its mark. */
static bool is_plausible(const struct hf_fence_file_mark *mark)
{
    return mark->version == 1 && mark->turn > 0 &&
           mark->mark.token <= INT64_MAX &&
           hf_fence_session_is_valid(mark->mark.session) &&
           (!mark->mark.key[0] || !hf_key_check(mark->mark.key, NULL));
}

static bool decode(const char bytes[SLOT_SIZE], struct hf_fence_file_mark *mark)
{
    size_t size = SLOT_SIZE;
    char sum[SUM_SIZE + 1];

    while (size > 0 && (bytes[size - 1] == ' ' || bytes[size - 1] == '\n'))
        size--;
    if (size <= JSON_AT || memcmp(bytes, "# ", SUM_AT) != 0 ||
        bytes[JSON_AT - 1] != ' ')
        return false;
    hf_key_hash(bytes + JSON_AT, size - JSON_AT, sum);
    if (memcmp(sum, bytes + SUM_AT, SUM_SIZE) != 0)
        return false;
    return !hf_field_decode(fields, bytes + JSON_AT, size - JSON_AT, mark,
                            NULL) &&
           is_plausible(mark);
}

static enum hf_err encode(const struct hf_fence_file_mark *mark,
                          char bytes[SLOT_SIZE])
{
    struct hf_buf json = HF_BUF_INIT(SLOT_SIZE - JSON_AT - 1);
    char sum[SUM_SIZE + 1];
    enum hf_err err;

    err = hf_field_encode(fields, mark, &json);
    if (!err) {
        hf_key_hash(json.data, json.size, sum);
        make_empty(bytes);
        memcpy(bytes + SUM_AT, sum, SUM_SIZE);
        memcpy(bytes + JSON_AT, json.data, json.size);
    }
    hf_buf_clear(&json);
    return err;
}

/* ---- the file ----------------------------------------------------------- */

static enum hf_err read_slots(const struct hf_fence_path *location,
                              struct hf_sys *sys, int fd,
                              struct hf_fence_file_mark *mark,
                              struct hf_error *error)
{
    char bytes[SLOTS * SLOT_SIZE] = {0};
    ssize_t size = sys->pread(sys, fd, bytes, sizeof(bytes), 0);
    bool has_corrupt_slot = false;

    *mark = (struct hf_fence_file_mark){.version = 1};
    if (size < 0)
        return hf_fence_io_error(error, (int)-size,
                                 "cannot read the mark of %s", location->path);
    for (int i = 0; i < SLOTS; i++) {
        const char *at = bytes + i * SLOT_SIZE;
        struct hf_fence_file_mark found = {.version = 0};

        if (is_empty(at))
            continue;
        /*
         * `turn` counts the writes of the mark. Even turns belong in the first
         * slot, and odd turns in the second. Treat a mark in the wrong slot as
         * corrupt: if it were the current mark, the next write would go to the
         * same slot, and a power failure could then leave no intact copy.
         */
        if (!decode(at, &found) || found.turn % SLOTS != (uint64_t)i)
            has_corrupt_slot = true;
        else if (found.turn > mark->turn)
            *mark = found;
    }
    return has_corrupt_slot && mark->turn == 0 ? report_damaged(location, error)
                                               : HF_ERR_OK;
}

/*
 * Open the mark file. Returns a descriptor or -errno; -EBADF means that it is
 * not a regular file, or has hard links.
 */
static int open_mark(const struct hf_fence_path *location, struct hf_sys *sys,
                     const char *name, int flags)
{
    struct stat stat;
    /* With O_NONBLOCK, a FIFO of that name cannot block the open. */
    int fd = sys->open(sys, location->folder, name,
                       flags | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);
    int result;

    if (fd < 0)
        return fd == -ELOOP || fd == -EISDIR ? -EBADF : fd;
    result = sys->fstat(sys, fd, &stat);
    if (result == 0 && (!S_ISREG(stat.st_mode) || stat.st_nlink > 1))
        result = -EBADF;
    if (result == 0)
        return fd;
    sys->close(sys, fd);
    return result;
}

static enum hf_err cannot_open(const struct hf_fence_path *location,
                               const char *name, int errnum,
                               struct hf_error *error)
{
    if (errnum == EBADF)
        return hf_error_set(
            error, HF_ERR_UNFENCED,
            "%s: %s in the same directory is not a mark (it is a link, a "
            "directory or another special file): find out who created it",
            location->path, name);
    return hf_fence_io_error(error, errnum, "cannot open the mark of %s (%s)",
                             location->path, name);
}

enum hf_err hf_fence_mark_peek(const struct hf_fence_path *location,
                               struct hf_sys *sys,
                               struct hf_fence_file_mark *mark,
                               struct hf_error *error)
{
    char name[HF_FENCE_MARK_NAME_MAX + 1];
    enum hf_err err = hf_fence_mark_name(location, "", name, error);
    int fd;

    *mark = (struct hf_fence_file_mark){.version = 1};
    if (err)
        return err;
    fd = open_mark(location, sys, name, O_RDONLY);
    if (fd == -ENOENT)
        return HF_ERR_OK;
    if (fd < 0)
        return cannot_open(location, name, -fd, error);
    err = read_slots(location, sys, fd, mark, error);
    sys->close(sys, fd);
    return err;
}

/*
 * Everyone who may write the file must be able to lock its mark, so give a new
 * mark the group and mode of the file. (If the file is new too, both get the
 * defaults.) Errors are ignored: at worst, other users later get a permission
 * error.
 */
static void copy_permissions_to_mark(const struct hf_fence_path *location,
                                     struct hf_sys *sys, int fd)
{
    mode_t others = S_IRGRP | S_IWGRP | S_IROTH | S_IWOTH;

    if (!location->exists)
        return;
    if (geteuid() == 0)
        sys->fchown(sys, fd, location->stat.st_uid, location->stat.st_gid);
    else
        sys->fchown(sys, fd, (uid_t)-1, location->stat.st_gid);
    sys->fchmod(sys, fd, S_IRUSR | S_IWUSR | (location->stat.st_mode & others));
}

static int open_or_create(const struct hf_fence_path *location,
                          struct hf_sys *sys, const char *name)
{
    int fd = open_mark(location, sys, name, O_RDWR);

    if (fd != -ENOENT)
        return fd;
    fd = sys->open(sys, location->folder, name, O_RDWR | O_CREAT | O_EXCL,
                   location->exists ? S_IRUSR | S_IWUSR : 0666);
    if (fd == -EEXIST)
        return open_mark(location, sys, name, O_RDWR);
    if (fd >= 0)
        copy_permissions_to_mark(location, sys, fd);
    return fd;
}

/* Return 1 if `name` still refers to the open file `fd`, 0 if it does not, or
 * -errno. */
static int still_has_name(const struct hf_fence_path *location,
                          struct hf_sys *sys, const char *name, int fd)
{
    struct stat here;
    struct stat there;
    int result = sys->fstat(sys, fd, &here);

    if (result == 0)
        result = sys->lstat(sys, location->folder, name, &there);
    if (result < 0)
        return result == -ENOENT ? 0 : result;
    return here.st_ino == there.st_ino && here.st_dev == there.st_dev;
}

static enum hf_err report_lock_timeout(const struct hf_fence_path *location,
                                       struct hf_sys *sys, const char *name,
                                       struct hf_error *error)
{
    char who[32] = "another process";
    struct stat stat;
    long owner = 0;

    if (sys->lstat(sys, location->folder, name, &stat) == 0)
        owner = hf_proc_flock_holder(&stat);
    if (owner > 0)
        snprintf(who, sizeof(who), "process %ld", owner);
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "%s has kept the mark of %s (%s) locked for a minute; "
                        "if it is stopped, resume or kill it",
                        who, location->path, name);
}

enum hf_err hf_fence_mark_lock(const struct hf_fence_path *location,
                               struct hf_sys *sys, int *fd_out,
                               struct hf_fence_file_mark *mark,
                               struct hf_error *error)
{
    char name[HF_FENCE_MARK_NAME_MAX + 1];
    enum hf_err err = hf_fence_mark_name(location, "", name, error);
    int result = -ENOENT;

    for (int i = 0; !err && i < TRIES; i++) {
        int fd = open_or_create(location, sys, name);

        if (fd == -ENOENT)
            continue;
        if (fd < 0)
            return cannot_open(location, name, -fd, error);
        result = sys->lock(sys, fd, HF_LOCK_EXCLUSIVE,
                           hf_duration_ms(LOCK_LIMIT_MS));
        if (result == 0)
            result = still_has_name(location, sys, name, fd);
        if (result == 1) {
            err = read_slots(location, sys, fd, mark, error);
            if (err)
                sys->close(sys, fd);
            else
                *fd_out = fd;
            return err;
        }
        sys->close(sys, fd);
        if (result < 0)
            break;
    }
    if (err)
        return err;
    if (result == -ETIMEDOUT)
        return report_lock_timeout(location, sys, name, error);
    return hf_fence_io_error(error, result < 0 ? -result : EBUSY,
                             "cannot lock the mark of %s", location->path);
}

enum hf_err hf_fence_mark_write(const struct hf_fence_path *location,
                                struct hf_sys *sys, int fd,
                                struct hf_fence_file_mark *mark,
                                struct hf_error *error)
{
    struct hf_fence_file_mark next = *mark;
    char bytes[SLOTS * SLOT_SIZE];
    bool is_first = mark->turn == 0;
    char *slot = is_first ? bytes + SLOT_SIZE : bytes;
    enum hf_err err;
    ssize_t result;
    off_t offset;

    next.turn++;
    next.wall_ms = sys->wall(sys).ns / 1000000;
    err = encode(&next, slot);
    if (err)
        return hf_error_set(error, err, "cannot encode the mark of %s",
                            location->path);
    /*
     * The first write (turn 1) goes to the second slot. Write an empty first
     * slot along with it.
     */
    if (is_first)
        make_empty(bytes);
    offset = is_first ? 0 : (off_t)(next.turn % SLOTS) * SLOT_SIZE;
    result =
        sys->pwrite(sys, fd, bytes, (size_t)(slot - bytes) + SLOT_SIZE, offset);
    if (result >= 0)
        result = sys->fsync(sys, fd);
    /* The directory entry of a new mark must be durable too. */
    if (result >= 0 && is_first)
        result = sys->fsync(sys, location->folder);
    if (result < 0)
        return hf_fence_io_error(error, (int)-result,
                                 "cannot write the mark of %s", location->path);
    *mark = next;
    return HF_ERR_OK;
}
