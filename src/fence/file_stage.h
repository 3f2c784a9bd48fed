/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stages the new contents of a fenced file: keeps them in a temporary file in
 * the same directory until they replace the file. Internal to the file fence.
 *
 * The temporary file has no name (O_TMPFILE), so it disappears if this process
 * dies. It is called .NAME.fence.new only for a moment before the rename.
 *
 * Some file systems have no unnamed files (overlay before Linux 6.6). There the
 * temporary file is called .NAME.fence.new-HEX. Its writer keeps it locked, so
 * that the next writer can recognize the files of dead writers.
 */
#ifndef HF_FENCE_FILE_STAGE_H
#define HF_FENCE_FILE_STAGE_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "fence/file_path.h"

struct hf_fence_stage {
    int fd;                  /* the temporary file; negative if there is none */
    uint64_t size;           /* bytes */
    bool is_named;           /* the file system has no unnamed files */
    char name[NAME_MAX + 1]; /* "" while the temporary file has no name */
};

/* Create the temporary file. Errors: NOSPACE, DENIED, UNAVAILABLE, NOMEM. */
enum hf_err hf_fence_stage_open(struct hf_fence_stage *stage,
                                const struct hf_fence_path *location,
                                struct hf_sys *sys, struct hf_error *error);

/*
 * Copy `input`, to its end, into the temporary file. Errors: REJECTED (`input`
 * cannot be read), NOSPACE, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_fence_stage_fill(struct hf_fence_stage *stage,
                                const struct hf_fence_path *location,
                                struct hf_sys *sys, int input,
                                struct hf_error *error);

/*
 * Replace the file with the new contents, with one rename(2). The caller has
 * locked .NAME.fence (hf_fence_mark_lock) and has called hf_fence_stage_sweep.
 * Returns 0 or -errno.
 */
int hf_fence_stage_publish(struct hf_fence_stage *stage,
                           const struct hf_fence_path *location,
                           struct hf_sys *sys);

/* Close and remove the temporary file, if there is one. */
void hf_fence_stage_clear(struct hf_fence_stage *stage,
                          const struct hf_fence_path *location,
                          struct hf_sys *sys);

/*
 * Remove the temporary files that killed writers have left next to the file.
 * The caller has locked .NAME.fence (hf_fence_mark_lock). Errors are ignored.
 */
void hf_fence_stage_sweep(const struct hf_fence_stage *stage,
                          const struct hf_fence_path *location,
                          struct hf_sys *sys);

/*
 * Give the temporary file the mode that the umask allows for a new file. Used
 * when there is no old file to copy the mode from. Returns 0 or -errno.
 */
int hf_fence_stage_set_mode(const struct hf_fence_stage *stage,
                            struct hf_sys *sys);

#endif
