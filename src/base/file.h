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

int hf_write_all(int fd, const void *data, size_t size);
/* Append the rest of `fd`. EFBIG: `to` was filled to its limit, and there is
 * more. */
int hf_read_all(int fd, struct hf_buf *to);
/* The same for a file by name. */
int hf_file_read(int dir, const char *path, struct hf_buf *to);

enum {
    HF_FILE_DURABLE = 1,  /* sync the file and its folder */
    HF_FILE_EXCLUSIVE = 2 /* EEXIST instead of replacing a file */
};

/* Write a file atomically. The umask applies. ENOMEM: `content` has failed. */
int hf_file_write(int dir, const char *path, const struct hf_buf *content,
                  mode_t mode, int flags);

/* The same in steps: begin, write to `fd`, then commit or abort. */
struct hf_temp_file {
    int fd;
    int dir;
    const char *path;         /* borrowed */
    char temp_path[PATH_MAX]; /* PATH.part-XXXXXX; a crash leaves it behind */
};

int hf_file_begin(struct hf_temp_file *file, int dir, const char *path,
                  mode_t mode);
/* Releases `file`, also if it fails. */
int hf_file_commit(struct hf_temp_file *file, int flags);
void hf_file_abort(struct hf_temp_file *file);

/* Make the name `path` durable. */
int hf_sync_parent(int dir, const char *path);

#endif
