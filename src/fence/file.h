/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fence of a file, used by `lockfence file`. A file is replaced atomically,
 * or appended to, only if the writer's token is not lower than the mark. The
 * mark is kept in a second file in the same directory. The fence cannot protect
 * files that other programs write directly.
 *
 * A write that replaces the file takes these steps under an exclusive flock(2)
 * of the mark: check the token, fsync the new contents, raise and fsync the
 * mark, rename the new contents over the file, and fsync the directory. So
 * after a crash or power failure the file has either its old or its new
 * contents, and the mark is at least the token that wrote them. The next write
 * removes the temporary files of an interrupted writer. The next append or
 * claim (see hf_fence_file_read) undoes a partial append.
 */
#ifndef HF_FENCE_FILE_H
#define HF_FENCE_FILE_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/sys.h"
#include "fence/file_mark.h"
#include "fence/file_path.h"
#include "fence/file_stage.h"
#include "fence/rule.h"

/*
 * A file to be written, and its new contents. The caller allocates the struct
 * (about 10 KiB), but only file.c uses its members.
 */
struct hf_fence_file {
    struct hf_sys *sys;
    struct hf_fence_path location;
    struct hf_fence_stage stage;
};

/*
 * Find the file that `path` leads to, and check that it can be fenced: its
 * type, hard links, file system and permissions. `force` accepts any file
 * system. Errors: USAGE, UNFENCED, DENIED, UNAVAILABLE, NOMEM. Call
 * hf_fence_file_clear in any case.
 */
enum hf_err hf_fence_file_open(struct hf_fence_file *file, struct hf_sys *sys,
                               const char *path, bool force,
                               struct hf_error *error);
/* Close the file, and discard new contents that were not committed. */
void hf_fence_file_clear(struct hf_fence_file *file);

/*
 * Check whether the holder's token would be accepted now, so that a stale
 * writer fails before its input is read. Writes nothing and does not wait.
 * Errors: those of hf_fence_check, DAMAGED, DENIED, UNAVAILABLE.
 */
enum hf_err hf_fence_file_precheck(struct hf_fence_file *file,
                                   const struct hf_fence_holder *holder,
                                   struct hf_error *error);

/*
 * Read the new contents from `input`, to its end, into a temporary file. `size`
 * is the expected number of bytes, or negative to accept any size. Blocks while
 * `input` does. Errors: REJECTED (`input` fails or has another size), NOSPACE,
 * DENIED, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_fence_file_stage(struct hf_fence_file *file, int input,
                                int64_t size, struct hf_error *error);

/*
 * Lock the mark, check the token, and replace the file with the contents that
 * hf_fence_file_stage has read, or append them. Waits up to a minute for
 * another writer.
 *
 * Errors: those of hf_fence_check, DAMAGED, NOSPACE, DENIED, UNFENCED,
 * UNAVAILABLE and NOMEM mean that the file was not changed, although the mark
 * may have been raised. UNSETTLED means that the file was changed, but that a
 * power failure or the next writer may undo the change.
 */
enum hf_err hf_fence_file_commit(struct hf_fence_file *file,
                                 const struct hf_fence_holder *holder,
                                 bool appends, struct hf_error *error);

/*
 * Open the file for reading; the caller closes *fd.
 *
 * An exclusive holder first claims the file: an interrupted append is undone,
 * and the mark is raised durably, so that no lower token can write afterwards.
 * With holder->strict, each token may write only once; a claim does not count
 * as that write. The token of a shared holder is only checked. With a token of
 * 0, or a token for another key than the mark's, the file is opened without any
 * check.
 *
 * Errors: REJECTED (the file does not exist; it is claimed all the same),
 * STALE, OTHER_SESSION, OTHER_KEY, DAMAGED, NOSPACE, and those of
 * hf_fence_file_open.
 */
enum hf_err hf_fence_file_read(struct hf_sys *sys, const char *path,
                               const struct hf_fence_holder *holder, int *fd,
                               struct hf_error *error);

/* What `lockfence file status` shows. */
struct hf_fence_file_status {
    char path[PATH_MAX]; /* the file itself, with symlinks resolved */
    bool exists;
    bool has_mark;
    struct hf_fence_file_mark mark;
    bool is_other; /* the file is not the one that the fence wrote */
    bool is_cut;   /* an append was interrupted */
};

/*
 * Read the state of a file and of its mark, without locking or changing either.
 * Errors: DAMAGED, DENIED, UNAVAILABLE, and USAGE and UNFENCED as for
 * hf_fence_file_open.
 */
enum hf_err hf_fence_file_read_status(struct hf_sys *sys, const char *path,
                                      struct hf_fence_file_status *status,
                                      struct hf_error *error);

#endif
