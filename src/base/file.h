/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whole reads and writes, and files that appear complete or not at all. All
 * functions block, restart on EINTR, and return 0 or an errno. A `path` is
 * relative to the descriptor `dir`, which may be AT_FDCWD.
 */
#ifndef HF_BASE_FILE_H
#define HF_BASE_FILE_H

#include <fcntl.h>
#include <limits.h>

#include "base/buf.h"

/* Write all `size` bytes to `fd`. */
int hf_write_all(int fd, const void *data, size_t size);

/*
 * Append the rest of `fd` to `to`. Returns EFBIG if `to` has reached its limit
 * before the end of the file.
 */
int hf_read_all(int fd, struct hf_buf *to);

/* Like hf_read_all, for the file at `path`. */
int hf_file_read(int dir, const char *path, struct hf_buf *to);

enum {
    HF_FILE_DURABLE = 1,  /* sync the file and its folder */
    HF_FILE_EXCLUSIVE = 2 /* fail with EEXIST if the file exists */
};

/*
 * Write a file atomically, with the `flags` above. The umask applies to `mode`.
 * Returns ENOMEM if an append to `content` has failed.
 */
int hf_file_write(int dir, const char *path, const struct hf_buf *content,
                  mode_t mode, int flags);

/*
 * An atomic write in steps: call hf_file_begin, write to `fd`, and then call
 * hf_file_commit or hf_file_abort.
 */
struct hf_temp_file {
    int fd;
    int dir;
    const char *path; /* not owned by this struct */
    /* PATH.part-XXXXXX; a crash leaves this file behind. */
    char temp_path[PATH_MAX];
};

/*
 * Create the temporary file for `path`, which is relative to the directory
 * `dir` and must stay valid until the write ends. Returns 0 or an errno value.
 */
int hf_file_begin(struct hf_temp_file *file, int dir, const char *path,
                  mode_t mode);

/* Give the temporary file its final name. This closes `fd`, also on failure. */
int hf_file_commit(struct hf_temp_file *file, int flags);

/* Close and delete the temporary file. */
void hf_file_abort(struct hf_temp_file *file);

/*
 * Sync the directory that contains `path`, so that its entry survives a crash.
 */
int hf_sync_parent(int dir, const char *path);

#endif
