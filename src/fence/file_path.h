/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds a file that is to be fenced: resolves symlinks, opens its directory,
 * and checks that the file can be protected by a second file in that directory,
 * which records the highest accepted token. Internal to the file fence.
 */
#ifndef HF_FENCE_FILE_PATH_H
#define HF_FENCE_FILE_PATH_H

#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/sys.h"

struct hf_fence_path {
    char path[PATH_MAX]; /* absolute, without symlinks; for messages */
    int folder;          /* the open directory; negative if not open */
    const char *name;    /* the name in that directory; points into `path` */
    bool exists;
    struct stat stat; /* if it exists; set by hf_fence_path_refresh */
};

/*
 * Resolve `path`, open its directory, and check the file as
 * hf_fence_path_refresh does. The file need not exist yet. Errors: USAGE (not
 * the path of a file), UNFENCED (also for a dangling symlink), DENIED,
 * UNAVAILABLE, NOMEM. Call hf_fence_path_clear in any case.
 */
enum hf_err hf_fence_path_find(struct hf_fence_path *location,
                               struct hf_sys *sys, const char *path,
                               struct hf_error *error);
/* Close the directory. */
void hf_fence_path_clear(struct hf_fence_path *location, struct hf_sys *sys);

/*
 * Update `exists` and `stat`, and check that the file can be fenced. Errors:
 * UNFENCED (not a regular file, has hard links, or is a mount point),
 * UNAVAILABLE.
 */
enum hf_err hf_fence_path_refresh(struct hf_fence_path *location,
                                  struct hf_sys *sys, struct hf_error *error);

/*
 * Check that this process may write the file. Returns DENIED if it may not, and
 * also, even for root, if the mode has no write bit at all.
 */
enum hf_err hf_fence_path_check_writable(const struct hf_fence_path *location,
                                         struct hf_error *error);

/*
 * Check that the file system is known to be local, because only there do locks
 * and renames reliably exclude other writers. Otherwise returns UNFENCED, with
 * a message that ends with `advice` in parentheses.
 */
enum hf_err hf_fence_path_check_local(const struct hf_fence_path *location,
                                      struct hf_sys *sys, const char *advice,
                                      struct hf_error *error);

/*
 * Set and return the error for a failed system call: NOSPACE, DENIED, NOMEM or
 * UNAVAILABLE. The message ends with the text for `errnum`, a positive errno.
 */
enum hf_err hf_fence_io_error(struct hf_error *error, int errnum,
                              const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
