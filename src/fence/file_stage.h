/* SPDX-License-Identifier: Apache-2.0 */
/*
 * New contents that nobody can see yet. They are in an unnamed file in the same
 * directory, which disappears when this process ends. It is called
 * .NAME.fence.new for a moment before it replaces the file.
 *
 * Some file systems have no unnamed files (overlay before Linux 6.6). There the
 * file is called .NAME.fence.new-HEX and is locked while its writer runs, so
 * that the next writer can recognize leftovers. Internal to the file fence.
 */
#ifndef HF_FENCE_FILE_STAGE_H
#define HF_FENCE_FILE_STAGE_H

#include "base/err.h"
#include "base/sys.h"
#include "fence/file_path.h"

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

#endif
