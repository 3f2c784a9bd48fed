/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The mark of a file: .NAME.fence in the same directory, which writers also
 * lock. It has two slots of 1024 bytes that are written in turn. Each slot is
 * one line with a checksum and a JSON object; the slot with the higher `turn`
 * is valid. So if a power failure interrupts a write, the previous mark is
 * still intact. Internal to the file fence; docs/internals/file-fence.md has
 * the format.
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
    uint32_t version; /* 1 */
    uint64_t turn;    /* 0: never written */
    struct hf_fence_mark mark;
    bool is_unwritten; /* the token has claimed the file, but not written */
    uint64_t inode;    /* of the file that the fence wrote, or first claimed */
    /* An append is in progress: the size of the file before and after. */
    bool is_appending;
    uint64_t append_from;
    uint64_t append_to;
    int64_t wall_ms; /* time of the last write, for people */
};

/* Build ".NAME.fence" plus `suffix` ("" for the mark itself). USAGE: the name
 * is too long, or `location` is itself a mark. */
enum hf_err hf_fence_mark_name(const struct hf_fence_path *location,
                               const char *suffix,
                               char name[HF_FENCE_MARK_NAME_MAX + 1],
                               struct hf_error *error);

/*
 * Read the mark without locking it. `turn` is 0 if there is no mark. Errors:
 * DAMAGED, UNFENCED (something else has its name), DENIED, UNAVAILABLE.
 */
enum hf_err hf_fence_mark_peek(const struct hf_fence_path *location,
                               struct hf_sys *sys,
                               struct hf_fence_file_mark *mark,
                               struct hf_error *error);

/*
 * Lock the mark for writing and read it; create it if it does not exist. The
 * caller closes *fd, which releases the lock. Waits up to a minute, and then
 * fails with UNAVAILABLE and the pid that has the lock. Other errors: those of
 * hf_fence_mark_peek, and NOSPACE.
 */
enum hf_err hf_fence_mark_lock(const struct hf_fence_path *location,
                               struct hf_sys *sys, int *fd,
                               struct hf_fence_file_mark *mark,
                               struct hf_error *error);

/*
 * Write the mark with the next `turn`, and make it durable. Errors: NOSPACE,
 * UNAVAILABLE.
 */
enum hf_err hf_fence_mark_write(const struct hf_fence_path *location,
                                struct hf_sys *sys, int fd,
                                struct hf_fence_file_mark *mark,
                                struct hf_error *error);

#endif
