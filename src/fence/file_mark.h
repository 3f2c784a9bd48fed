/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The mark of a file (the highest accepted token) is stored in .NAME.fence in
 * the same directory. Writers also lock that file. It has two slots of 1024
 * bytes, which are written alternately. Each slot is one line with a checksum
 * and a JSON object, and the slot with the higher `turn` is the current mark.
 * So if a power failure interrupts a write, the previous mark is still intact.
 *
 * Internal to the file fence.
 */
#ifndef HF_FENCE_FILE_MARK_H
#define HF_FENCE_FILE_MARK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/sys.h"
#include "fence/file_path.h"
#include "fence/rule.h"

enum { HF_FENCE_MARK_NAME_MAX = 255 };

/* The contents of the mark. */
struct hf_fence_file_mark {
    uint32_t version; /* of the format; always 1 */
    uint64_t turn;    /* how often the mark has been written */
    struct hf_fence_mark mark;
    /* The holder has raised the mark when it read the file (a *claim*), but has
     * not written the file yet. */
    bool is_unwritten;
    /* The inode of the file as lockfence last wrote it or, before any write, as
     * it was first claimed. */
    uint64_t inode;
    /*
     * While an append is in progress, `is_appending` is set, and the two
     * numbers are the size of the file before and after the append.
     */
    bool is_appending;
    uint64_t append_from;
    uint64_t append_to;
    int64_t wall_ms; /* Unix time of the last write; only displayed */
};

/*
 * Build the name ".NAME.fence" plus `suffix`, which is "" for the mark itself.
 * Error: USAGE, if the name is too long or `location` is itself a mark.
 */
enum hf_err hf_fence_mark_name(const struct hf_fence_path *location,
                               const char *suffix,
                               char name[HF_FENCE_MARK_NAME_MAX + 1],
                               struct hf_error *error);

/*
 * Read the mark without locking it. `turn` is 0 if there is no mark. Errors:
 * DAMAGED, UNFENCED (a link or special file has the mark's name), DENIED,
 * UNAVAILABLE.
 */
enum hf_err hf_fence_mark_peek(const struct hf_fence_path *location,
                               struct hf_sys *sys,
                               struct hf_fence_file_mark *mark,
                               struct hf_error *error);

/*
 * Lock the mark for writing and read it; create it if it does not exist. The
 * caller closes *fd, which releases the lock. Waits up to a minute, and then
 * fails with UNAVAILABLE and a message that names the process with the lock.
 * Other errors: those of hf_fence_mark_peek, and NOSPACE.
 */
enum hf_err hf_fence_mark_lock(const struct hf_fence_path *location,
                               struct hf_sys *sys, int *fd,
                               struct hf_fence_file_mark *mark,
                               struct hf_error *error);

/*
 * Increment mark->turn, write the mark to `fd` (from hf_fence_mark_lock), and
 * fsync it. After an error *mark is unchanged. Errors: NOSPACE, UNAVAILABLE.
 */
enum hf_err hf_fence_mark_write(const struct hf_fence_path *location,
                                struct hf_sys *sys, int fd,
                                struct hf_fence_file_mark *mark,
                                struct hf_error *error);

#endif
