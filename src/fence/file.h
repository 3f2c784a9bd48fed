/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fence of a file. A file is replaced in one step, or appended to, only if
 * the token is not lower than the mark, which is kept in the same directory. It
 * cannot protect files that other programs write directly. Used by lockfence
 * file.
 *
 * The steps, under an exclusive flock(2) of the mark: check the token, make the
 * new contents durable, raise the mark and make it durable, rename, make the
 * directory durable. So whenever the process or the power dies, the file is
 * either the old or the new one, and the mark is never behind it. The next
 * writer first repairs what it finds half done (an interrupted append, a
 * leftover name).
 *
 * docs/internals/file-fence.md has the format and the reasons.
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
#include "fence/rule.h"

/*
 * file_stage.c: new contents that nobody can see yet. They are in an unnamed
 * file in the same directory, which disappears when this process ends. It is
 * called .NAME.fence.new for a moment before it replaces the file.
 *
 * Some file systems have no unnamed files (overlay before Linux 6.6). There the
 * file is called .NAME.fence.new-HEX and is locked while its writer runs, so
 * that the next writer can recognize leftovers. Internal to the file fence.
 */

struct hf_fence_stage {
    int fd;                  /* -1: nothing is staged */
    uint64_t size;           /* bytes */
    bool is_named;           /* the file system has no unnamed files */
    char name[NAME_MAX + 1]; /* "": it has no name now */
};

/* Errors: NOSPACE, DENIED, UNAVAILABLE, USAGE (name too long). */
enum hf_err hf_fence_stage_open(struct hf_fence_stage *stage,
                                const struct hf_fence_path *location,
                                struct hf_sys *sys, struct hf_error *error);

/* Read `input` to its end. Errors: REJECTED (it cannot be read), NOSPACE,
 * UNAVAILABLE, NOMEM. */
enum hf_err hf_fence_stage_fill(struct hf_fence_stage *stage,
                                const struct hf_fence_path *location,
                                struct hf_sys *sys, int input,
                                struct hf_error *error);

/*
 * Replace the file with the new contents, with one rename(2). The caller holds
 * the lock on the mark and has called hf_fence_stage_sweep. Returns 0 or
 * -errno.
 */
int hf_fence_stage_show(struct hf_fence_stage *stage,
                        const struct hf_fence_path *location,
                        struct hf_sys *sys);

/* Discard the new contents, if there are any. */
void hf_fence_stage_clear(struct hf_fence_stage *stage,
                          const struct hf_fence_path *location,
                          struct hf_sys *sys);

/*
 * Remove what killed writers have left next to the file. The caller holds the
 * lock on the mark. What cannot be removed does no harm.
 */
void hf_fence_stage_sweep(const struct hf_fence_stage *stage,
                          const struct hf_fence_path *location,
                          struct hf_sys *sys);

/* Set the default mode of a new file. Returns 0 or -errno. */
int hf_fence_stage_set_mode(const struct hf_fence_stage *stage,
                            struct hf_sys *sys);

/*
 * A file to be written, and its new contents. All members are private to
 * file.c. About 10 KiB, in the caller's memory.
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
void hf_fence_file_clear(struct hf_fence_file *file);

/*
 * Would the claim be accepted now? Writes nothing and does not wait. Errors:
 * those of hf_fence_check, DAMAGED, DENIED, UNAVAILABLE.
 */
enum hf_err hf_fence_file_precheck(struct hf_fence_file *file,
                                   const struct hf_fence_claim *claim,
                                   struct hf_error *error);

/*
 * Read the new contents from `input` to its end. Nobody can see them yet.
 * `size` is the expected number of bytes, or negative for any. Blocks while
 * `input` does. Errors: REJECTED (`input` fails or has another size), NOSPACE,
 * DENIED, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_fence_file_stage(struct hf_fence_file *file, int input,
                                int64_t size, struct hf_error *error);

/*
 * Check the claim for good, and replace the file with the staged contents, or
 * append them. Waits up to a minute for another writer. Errors: those of
 * hf_fence_check, DAMAGED, NOSPACE, DENIED, UNFENCED, UNAVAILABLE, NOMEM: the
 * file was not changed, but the mark may have been raised. UNSETTLED: the file
 * was changed, but a power failure may undo that.
 */
enum hf_err hf_fence_file_commit(struct hf_fence_file *file,
                                 const struct hf_fence_claim *claim,
                                 bool appends, struct hf_error *error);

/*
 * Open the file for reading; the caller closes *fd. An exclusive holder first
 * claims the file: the mark is raised and made durable under its lock, so no
 * lower token can write afterwards, and an interrupted append is undone. That
 * does not count as the write of a strict grant. A shared holder's token is
 * only checked. A claim->token of 0, or a token of another key, just reads.
 *
 * Errors: REJECTED (the file does not exist; it is claimed all the same),
 * STALE, OTHER_GRANT, OTHER_KEY, DAMAGED, NOSPACE, and those of
 * hf_fence_file_open.
 */
enum hf_err hf_fence_file_read(struct hf_sys *sys, const char *path,
                               const struct hf_fence_claim *claim, int *fd,
                               struct hf_error *error);

/* What `lockfence file status` shows. */
struct hf_fence_file_status {
    char path[PATH_MAX]; /* the file itself, with symlinks resolved */
    bool exists;
    bool has_mark;
    struct hf_fence_file_mark mark;
    bool is_other; /* the file is not the one that the fence wrote */
    bool is_cut;   /* an append was interrupted; the next write repairs it */
};

/* Errors: those of hf_fence_file_precheck, and USAGE and UNFENCED as for
 * hf_fence_file_open. */
enum hf_err hf_fence_file_look(struct hf_sys *sys, const char *path,
                               struct hf_fence_file_status *status,
                               struct hf_error *error);

#endif
