/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A file that a daemon replaces as a whole or appends to, so that the file
 * survives a crash or a power failure. The write runs in the background,
 * because a slow disk must not delay the caller's event loop.
 *
 * The functions are in a table, so that the simulator can supply a file that
 * lives in memory. Call all functions of a file from the same thread. A result
 * of type int is 0 or an errno.
 */
#ifndef HF_BASE_DURABLE_FILE_H
#define HF_BASE_DURABLE_FILE_H

#include <stdbool.h>

#include "base/buf.h"

struct hf_durable_file;

struct hf_durable_file_ops {
    /* Append the file's content to `to`. This blocks. Returns ENOENT if there
     * is no file yet. */
    int (*read)(struct hf_durable_file *file, struct hf_buf *to);
    /* Start to replace the file with a copy of `content`. The previous write
     * must have finished. Errors are reported by `finish_write`. */
    void (*start_write)(struct hf_durable_file *file,
                        const struct hf_buf *content);
    /* Like `start_write`, but append to the file, which must exist. After an
     * error or a crash, the file may end with a part of `content`. */
    void (*start_append)(struct hf_durable_file *file,
                         const struct hf_buf *content);
    /* Return the result of the last write that was started. If that write is
     * still running, wait for it if `blocks` is set, and otherwise return
     * EINPROGRESS. */
    int (*finish_write)(struct hf_durable_file *file, bool blocks);
    /* Wait for a write that is running, and free the object. */
    void (*close)(struct hf_durable_file *file);
};

/* The first member of the struct of every implementation. */
struct hf_durable_file {
    const struct hf_durable_file_ops *ops;
    const char *path; /* for messages; valid until `close` */
};

/*
 * Open the file at `path`, which need not exist. A write goes to PATH.new
 * first. With `is_exclusive`, PATH.lock stays locked until the file is closed.
 * Returns 0; EWOULDBLOCK if another process has that lock; or another errno.
 */
int hf_durable_file_open(const char *path, bool is_exclusive,
                         struct hf_durable_file **file);

#endif
