/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The location of a file after symlinks are resolved: its directory, its name
 * there, and whether a mark next to it can guard it. Internal to the file
 * fence.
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
    int folder;          /* descriptor; -1: none */
    const char *name;    /* in the directory; points into `path` */
    bool exists;
    struct stat stat; /* if it exists, as of the last look */
};

/*
 * Find the file. It may not exist yet, but a dangling symlink is refused.
 * Errors: USAGE (not the path of a file), UNFENCED (dangling symlink), DENIED,
 * UNAVAILABLE, NOMEM. Call hf_fence_path_clear in any case.
 */
enum hf_err hf_fence_path_find(struct hf_fence_path *location,
                               struct hf_sys *sys, const char *path,
                               struct hf_error *error);
void hf_fence_path_clear(struct hf_fence_path *location, struct hf_sys *sys);

/*
 * Check the file as it is now. Errors: UNFENCED (not a regular file, hard
 * links, a mount point), UNAVAILABLE.
 */
enum hf_err hf_fence_path_look(struct hf_fence_path *location,
                               struct hf_sys *sys, struct hf_error *error);

/* May this process write the file? DENIED: no, or it is write-protected for
 * everyone. */
enum hf_err hf_fence_path_may_write(const struct hf_fence_path *location,
                                    struct hf_error *error);

/* Do locks and renames work reliably on this file system? UNFENCED: no, or
 * unknown; the message then ends with `advice`. */
enum hf_err hf_fence_path_is_local(const struct hf_fence_path *location,
                                   struct hf_sys *sys, const char *advice,
                                   struct hf_error *error);

/*
 * Set the error of a failed system call: NOSPACE, DENIED, NOMEM or UNAVAILABLE.
 * Appends the text for `errnum`, which is positive.
 */
enum hf_err hf_fence_io_error(struct hf_error *error, int errnum,
                              const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/*
 * Give `to` the owner, mode and extended attributes (including ACLs and labels)
 * of the file at `location` (file_attr.c). Errors: DENIED, UNAVAILABLE,
 * NOSPACE, with a message that says which attribute could not be kept; NOMEM.
 */
enum hf_err hf_fence_attr_copy(const struct hf_fence_path *location,
                               struct hf_sys *sys, int to,
                               struct hf_error *error);

#endif
