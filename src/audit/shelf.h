/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The numbered files of an archive, in a folder or under a prefix in S3. A file
 * appears whole or not at all, and is never replaced. All calls block. Errors:
 * those of audit/sink.h, and CONFIG and REJECTED from S3.
 */
#ifndef HF_AUDIT_SHELF_H
#define HF_AUDIT_SHELF_H

#include "audit/sink.h"

struct hf_shelf;

struct hf_shelf_ops {
    /* Raise *highest to the highest number that a file has. */
    enum hf_err (*scan)(struct hf_shelf *shelf, uint64_t *highest,
                        struct hf_error *error);
    /* Read a file, up to the limit of `to`. DAMAGED: it is missing. */
    enum hf_err (*get)(struct hf_shelf *shelf, uint64_t number,
                       struct hf_buf *to, struct hf_error *error);
    /* Store a file durably. BUSY: the number is taken. */
    enum hf_err (*create)(struct hf_shelf *shelf, uint64_t number,
                          const struct hf_buf *file, struct hf_error *error);
    void (*close)(struct hf_shelf *shelf);
};

struct hf_shelf {
    const struct hf_shelf_ops *ops;
    struct hf_sys *sys;
};

/* options->url is a path, or "s3://BUCKET/PREFIX". */
enum hf_err hf_shelf_folder_open(const struct hf_sink_options *options,
                                 struct hf_shelf **shelf,
                                 struct hf_error *error);
enum hf_err hf_shelf_s3_open(const struct hf_sink_options *options,
                             struct hf_shelf **shelf, struct hf_error *error);

struct hf_shelf_name {
    char text[32];
};

/* "0000000001.jsonl.zst" */
struct hf_shelf_name hf_shelf_name(uint64_t number);
/* Raise *highest to the number of the file with this name, if it has one. */
void hf_shelf_count(const char *name, size_t size, uint64_t *highest);
/* Append what `fd` has from its start, up to the limit of `to`. */
enum hf_err hf_shelf_load(struct hf_sys *sys, int fd, struct hf_buf *to,
                          struct hf_error *error);

#endif
