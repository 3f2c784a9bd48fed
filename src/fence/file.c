/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces, appends to and claims a fenced file; see file.h.
 *
 * The mark is kept in a second file, which writers also lock. New contents are
 * first *staged*, that is, written to a temporary file.
 */
#include "fence/file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "fence/file_attr.h"

enum { CHUNK_BYTES = 256 * 1024 };

/* ---- preparing a write -------------------------------------------------- */

enum hf_err hf_fence_file_open(struct hf_fence_file *file, struct hf_sys *sys,
                               const char *path, bool force,
                               struct hf_error *error)
{
    char name[HF_FENCE_MARK_NAME_MAX + 1];
    enum hf_err err;

    file->sys = sys;
    file->stage = (struct hf_fence_stage){.fd = -1};
    err = hf_fence_path_find(&file->location, sys, path, error);
    if (!err)
        err = hf_fence_mark_name(&file->location, "", name, error);
    if (!err && !force)
        err = hf_fence_path_check_local(&file->location, sys,
                                        "--force writes anyway", error);
    if (!err)
        err = hf_fence_path_check_writable(&file->location, error);
    return err;
}

void hf_fence_file_clear(struct hf_fence_file *file)
{
    hf_fence_stage_clear(&file->stage, &file->location, file->sys);
    hf_fence_path_clear(&file->location, file->sys);
}

/*
 * Like hf_fence_check, with one exception. Strict mode allows one write per
 * token, and so normally refuses a token that equals the mark. But if the
 * holder has raised the mark only by reading the file, the holder may still
 * make its one write.
 */
static enum hf_err check_token(const struct hf_fence_file_mark *mark,
                               const struct hf_fence_holder *holder,
                               const char *path, struct hf_error *error)
{
    struct hf_fence_holder effective = *holder;

    effective.strict = holder->strict && !mark->is_unwritten;
    return hf_fence_check(&mark->mark, &effective, path, error);
}

enum hf_err hf_fence_file_precheck(struct hf_fence_file *file,
                                   const struct hf_fence_holder *holder,
                                   struct hf_error *error)
{
    struct hf_fence_file_mark mark;
    enum hf_err err =
        hf_fence_mark_peek(&file->location, file->sys, &mark, error);

    if (!err)
        err = check_token(&mark, holder, file->location.path, error);
    return err;
}

enum hf_err hf_fence_file_stage(struct hf_fence_file *file, int input,
                                int64_t size, struct hf_error *error)
{
    struct hf_fence_stage *stage = &file->stage;
    enum hf_err err =
        hf_fence_stage_open(stage, &file->location, file->sys, error);

    if (!err)
        err = hf_fence_stage_fill(stage, &file->location, file->sys, input,
                                  error);
    if (!err && size >= 0 && stage->size != (uint64_t)size)
        err = hf_error_set(error, HF_ERR_REJECTED,
                           "the input has %" PRIu64 " bytes instead of %" PRId64
                           ", so %s was not changed",
                           stage->size, size, file->location.path);
    return err;
}

/* ---- replacing ---------------------------------------------------------- */

/* The state of a write or claim while it has the mark locked. */
struct writing {
    struct hf_fence_file *file;
    int fd; /* the mark, open and locked */
    struct hf_fence_file_mark mark;
};

/*
 * Lock the mark and check the token. Any earlier check was made without the
 * lock, so only this check is decisive: no other writer can raise the mark
 * until end_writing unlocks it. Then check the file again, because the file may
 * have changed since it was opened. Call end_writing in any case.
 */
static enum hf_err begin_writing(struct writing *writing,
                                 struct hf_fence_file *file,
                                 const struct hf_fence_holder *holder,
                                 struct hf_error *error)
{
    struct hf_fence_path *location = &file->location;
    enum hf_err err;

    writing->file = file;
    writing->fd = -1;
    err = hf_fence_mark_lock(location, file->sys, &writing->fd, &writing->mark,
                             error);
    if (!err)
        err = check_token(&writing->mark, holder, location->path, error);
    if (!err)
        err = hf_fence_path_refresh(location, file->sys, error);
    if (!err)
        err = hf_fence_path_check_writable(location, error);
    if (!err)
        hf_fence_stage_sweep(&file->stage, location, file->sys);
    return err;
}

/*
 * Unlock the mark. If no mark has ever been written to the mark file, as after
 * a first write that failed, remove that empty file.
 */
static void end_writing(struct writing *writing)
{
    struct hf_sys *sys = writing->file->sys;
    const struct hf_fence_path *location = &writing->file->location;
    char name[HF_FENCE_MARK_NAME_MAX + 1];

    if (writing->fd < 0)
        return;
    if (writing->mark.turn == 0 &&
        !hf_fence_mark_name(location, "", name, NULL))
        sys->unlink(sys, location->folder, name);
    sys->close(sys, writing->fd);
}

static enum hf_err write_mark(struct writing *writing, struct hf_error *error)
{
    return hf_fence_mark_write(&writing->file->location, writing->file->sys,
                               writing->fd, &writing->mark, error);
}

/*
 * Give the staged contents the attributes of the old file, and fsync them. They
 * are not visible under the file's name yet.
 */
static enum hf_err sync_staged_contents(struct hf_fence_file *file,
                                        uint64_t *inode, struct hf_error *error)
{
    struct hf_sys *sys = file->sys;
    struct stat stat;
    int result = 0;

    if (file->location.exists) {
        enum hf_err err =
            hf_fence_attr_copy(&file->location, sys, file->stage.fd, error);

        if (err)
            return err;
    } else {
        result = hf_fence_stage_set_mode(&file->stage, sys);
    }
    if (result >= 0)
        result = sys->fsync(sys, file->stage.fd);
    if (result >= 0)
        result = sys->fstat(sys, file->stage.fd, &stat);
    if (result < 0)
        return hf_fence_io_error(
            error, -result,
            "cannot write a temporary file next to %s, which was not changed",
            file->location.path);
    *inode = stat.st_ino;
    return HF_ERR_OK;
}

static enum hf_err rename_into_place(struct writing *writing,
                                     struct hf_error *error)
{
    struct hf_fence_file *file = writing->file;
    struct hf_sys *sys = file->sys;
    int result = hf_fence_stage_publish(&file->stage, &file->location, sys);

    if (result < 0)
        return hf_fence_io_error(error, -result, "cannot replace %s",
                                 file->location.path);
    result = sys->fsync(sys, file->location.folder);
    if (result < 0)
        return hf_error_set_errno(
            error, HF_ERR_UNSETTLED, -result,
            "%s was replaced, but the change may be lost in a power failure",
            file->location.path);
    return HF_ERR_OK;
}

static enum hf_err replace(struct writing *writing,
                           const struct hf_fence_holder *holder,
                           struct hf_error *error)
{
    uint64_t inode = 0;
    enum hf_err err = sync_staged_contents(writing->file, &inode, error);

    if (err)
        return err;
    hf_fence_raise(&writing->mark.mark, holder);
    writing->mark.is_unwritten = false;
    writing->mark.inode = inode;
    writing->mark.is_appending = false;
    writing->mark.append_from = writing->mark.append_to = 0;
    err = write_mark(writing, error);
    if (!err)
        err = rename_into_place(writing, error);
    return err;
}

/* ---- appending ---------------------------------------------------------- */

/*
 * Undo an interrupted append, by truncating the file to its earlier size. If
 * the file is larger than that append would have made it, somebody has since
 * bypassed the fence, and the file is left alone.
 */
static enum hf_err undo_interrupted_append(struct writing *writing, int fd,
                                           struct stat *stat,
                                           struct hf_error *error)
{
    struct hf_sys *sys = writing->file->sys;
    struct hf_fence_file_mark *mark = &writing->mark;
    int result;

    if (!mark->is_appending || mark->inode != stat->st_ino ||
        (uint64_t)stat->st_size <= mark->append_from ||
        (uint64_t)stat->st_size > mark->append_to)
        return HF_ERR_OK;
    result = sys->truncate(sys, fd, (off_t)mark->append_from);
    if (result < 0)
        return hf_fence_io_error(error, -result,
                                 "cannot undo an interrupted append to %s",
                                 writing->file->location.path);
    stat->st_size = (off_t)mark->append_from;
    return HF_ERR_OK;
}

/* Copy the staged contents to `fd` at offset `from`. Returns 0 or -errno. */
static int append_staged_contents(struct hf_fence_file *file, int fd,
                                  off_t from)
{
    char *chunk = malloc(CHUNK_BYTES);
    struct hf_sys *sys = file->sys;
    off_t done = 0;
    int result = chunk ? 0 : -ENOMEM;

    while (result >= 0 && (uint64_t)done < file->stage.size) {
        ssize_t size =
            sys->pread(sys, file->stage.fd, chunk, CHUNK_BYTES, done);

        if (size == 0)
            size = -EIO;
        if (size > 0)
            size = sys->pwrite(sys, fd, chunk, (size_t)size, from + done);
        result = size < 0 ? (int)size : 0;
        done += size;
    }
    free(chunk);
    return result < 0 ? result : sys->fsync(sys, fd);
}

/*
 * Append the staged contents to `fd`. Before that, record the old size of the
 * file in the mark file, so that an interrupted append can be undone.
 */
static enum hf_err append_to_fd(struct writing *writing, int fd,
                                const struct hf_fence_holder *holder,
                                struct hf_error *error)
{
    struct hf_fence_file *file = writing->file;
    struct hf_fence_file_mark *mark = &writing->mark;
    struct hf_sys *sys = file->sys;
    struct stat stat;
    int result = sys->fstat(sys, fd, &stat);
    enum hf_err err;

    if (result < 0)
        return hf_fence_io_error(error, -result, "%s", file->location.path);
    err = undo_interrupted_append(writing, fd, &stat, error);
    if (err)
        return err;
    hf_fence_raise(&mark->mark, holder);
    mark->is_unwritten = false;
    mark->inode = stat.st_ino;
    mark->is_appending = true;
    mark->append_from = (uint64_t)stat.st_size;
    mark->append_to = mark->append_from + file->stage.size;
    err = write_mark(writing, error);
    if (err)
        return err;
    result = append_staged_contents(file, fd, stat.st_size);
    if (result < 0)
        err = hf_fence_io_error(error, -result, "cannot append to %s",
                                file->location.path);
    mark->is_appending = false;
    mark->append_from = mark->append_to = 0;
    /*
     * Write the mark a second time, to record that the append is complete. If
     * we die before that, the next writer undoes the append.
     */
    if (!err)
        err = write_mark(writing, error);
    if (!err)
        return HF_ERR_OK;
    result = sys->truncate(sys, fd, stat.st_size);
    if (result < 0)
        return hf_error_set_errno(
            error, HF_ERR_UNSETTLED, -result,
            "cannot append to %s, and cannot remove the part that was "
            "appended; the next writer will do that",
            file->location.path);
    write_mark(writing, NULL);
    return err;
}

static enum hf_err append(struct writing *writing,
                          const struct hf_fence_holder *holder,
                          struct hf_error *error)
{
    struct hf_fence_file *file = writing->file;
    struct hf_sys *sys = file->sys;
    enum hf_err err;
    int fd;

    fd = sys->open(sys, file->location.folder, file->location.name,
                   O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);
    if (fd < 0)
        return hf_fence_io_error(error, -fd, "cannot write %s",
                                 file->location.path);
    err = append_to_fd(writing, fd, holder, error);
    sys->close(sys, fd);
    return err;
}

enum hf_err hf_fence_file_commit(struct hf_fence_file *file,
                                 const struct hf_fence_holder *holder,
                                 bool appends, struct hf_error *error)
{
    struct writing writing;
    enum hf_err err = begin_writing(&writing, file, holder, error);

    if (!err && appends && file->location.exists)
        err = append(&writing, holder, error);
    else if (!err)
        err = replace(&writing, holder, error);
    end_writing(&writing);
    return err;
}

/* ---- claiming and reading ----------------------------------------------- */

/*
 * Undo an interrupted append before the holder reads. If this were left to the
 * next append, the holder would read bytes that are removed later.
 */
static enum hf_err undo_append_before_reading(struct writing *writing,
                                              struct hf_error *error)
{
    struct hf_fence_path *location = &writing->file->location;
    struct hf_sys *sys = writing->file->sys;
    int fd = sys->open(sys, location->folder, location->name,
                       O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);
    enum hf_err err;
    int result;

    if (fd < 0)
        return hf_fence_io_error(error, -fd, "cannot write %s", location->path);
    err = undo_interrupted_append(writing, fd, &location->stat, error);
    result = err ? 0 : sys->fsync(sys, fd);
    sys->close(sys, fd);
    if (result < 0)
        return hf_fence_io_error(error, -result,
                                 "cannot undo an interrupted append to %s",
                                 location->path);
    return err;
}

static enum hf_err raise_mark(struct writing *writing,
                              const struct hf_fence_holder *holder,
                              struct hf_error *error)
{
    const struct hf_fence_path *location = &writing->file->location;
    struct hf_fence_file_mark *mark = &writing->mark;
    bool is_raised = holder->token > mark->mark.token;

    if (!is_raised && !mark->is_appending)
        return HF_ERR_OK;
    if (mark->is_appending && location->exists) {
        enum hf_err err = undo_append_before_reading(writing, error);

        if (err)
            return err;
    }
    if (mark->turn == 0 && location->exists)
        mark->inode = location->stat.st_ino;
    if (is_raised)
        mark->is_unwritten = true;
    hf_fence_raise(&mark->mark, holder);
    mark->is_appending = false;
    mark->append_from = mark->append_to = 0;
    return write_mark(writing, error);
}

static enum hf_err claim_file(struct hf_fence_file *file,
                              const struct hf_fence_holder *holder,
                              struct hf_error *error)
{
    struct writing writing;
    enum hf_err err = begin_writing(&writing, file, holder, error);

    if (!err)
        err = raise_mark(&writing, holder, error);
    end_writing(&writing);
    return err;
}

/*
 * Check the token of a reader, and claim the file: raise the mark to that
 * token. Nothing is checked or claimed if the reader has no token, or if its
 * token is for another key than the mark's. A shared holder's token is only
 * checked.
 */
static enum hf_err admit_reader(struct hf_fence_file *file,
                                const struct hf_fence_holder *holder,
                                struct hf_error *error)
{
    struct hf_fence_file_mark mark;
    enum hf_err err;

    if (!holder->token)
        return HF_ERR_OK;
    err = hf_fence_mark_peek(&file->location, file->sys, &mark, error);
    /*
     * A job that holds another lock key may read the file without a check,
     * because tokens of different keys cannot be compared.
     */
    if (err || hf_fence_decide(&mark.mark, holder) == HF_FENCE_OTHER_KEY)
        return err;
    err = check_token(&mark, holder, file->location.path, error);
    if (err || holder->shared)
        return err;
    err = hf_fence_path_check_local(&file->location, file->sys,
                                    "read it without LOCK_TOKEN", error);
    if (!err)
        err = hf_fence_path_check_writable(&file->location, error);
    if (!err)
        err = claim_file(file, holder, error);
    if (err == HF_ERR_DENIED)
        hf_error_wrap(error, "a reader with a token claims the file, which "
                             "needs the right to write it (unset LOCK_TOKEN "
                             "to read only)");
    return err;
}

enum hf_err hf_fence_file_read(struct hf_sys *sys, const char *path,
                               const struct hf_fence_holder *holder, int *fd,
                               struct hf_error *error)
{
    struct hf_fence_file file = {.sys = sys, .stage = {.fd = -1}};
    const struct hf_fence_path *location = &file.location;
    enum hf_err err = hf_fence_path_find(&file.location, sys, path, error);

    if (!err)
        err = admit_reader(&file, holder, error);
    if (!err) {
        *fd = sys->open(sys, location->folder, location->name,
                        O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);
        if (*fd == -ENOENT)
            err = hf_error_set(error, HF_ERR_REJECTED, "%s: no such file",
                               location->path);
        else if (*fd < 0)
            err = hf_fence_io_error(error, -*fd, "cannot read %s",
                                    location->path);
    }
    hf_fence_file_clear(&file);
    return err;
}

/* ---- status ------------------------------------------------------------- */

enum hf_err hf_fence_file_read_status(struct hf_sys *sys, const char *path,
                                      struct hf_fence_file_status *status,
                                      struct hf_error *error)
{
    struct hf_fence_path location;
    enum hf_err err = hf_fence_path_find(&location, sys, path, error);

    if (!err)
        err = hf_fence_mark_peek(&location, sys, &status->mark, error);
    if (!err) {
        const struct hf_fence_file_mark *mark = &status->mark;

        memcpy(status->path, location.path, sizeof(status->path));
        status->exists = location.exists;
        status->has_mark = mark->turn > 0;
        status->is_other =
            status->has_mark &&
            mark->inode != (location.exists ? location.stat.st_ino : 0);
        status->is_cut = mark->is_appending && !status->is_other;
    }
    hf_fence_path_clear(&location, sys);
    return err;
}
