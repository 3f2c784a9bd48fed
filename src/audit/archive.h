/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The sink that only grows: a chain of segments in a folder or in S3. It
 * ignores rows that are not behind the last one of their lineage. Reading
 * checks the hashes of what it reads. See docs/internals/archive.md.
 */
#ifndef HF_AUDIT_ARCHIVE_H
#define HF_AUDIT_ARCHIVE_H

#include "audit/sink.h"

/*
 * segment.c: one file of an archive: a header in a frame that zstd(1) skips,
 * then rows as compressed JSON lines. docs/internals/archive.md has the format.
 * Pure.
 */

enum {
    HF_SEGMENT_HASH_SIZE = 65, /* SHA-256 in hex, with a NUL */
    HF_SEGMENT_HEADER_BYTES = 768,
    HF_SEGMENT_BYTES_MAX = HF_SINK_APPEND_MAX * HF_AUDIT_LINE_MAX
};

struct hf_segment {
    uint32_t version;
    uint64_t number;                     /* from 1 */
    char previous[HF_SEGMENT_HASH_SIZE]; /* `hash` of the one before, or "" */
    char data[HF_SEGMENT_HASH_SIZE];     /* of all that follows the header */
    char hash[HF_SEGMENT_HASH_SIZE];     /* of the header */
    uint32_t rows;
    struct hf_audit_position last; /* all rows have this epoch and lineage */
    int64_t from_ms;               /* the lowest and highest time_ms */
    int64_t until_ms;
};

/* Write a file into the empty buffer. The caller has set number, previous and
 * rows (at least 1); this sets the rest. Errors: NOMEM, INTERNAL. */
enum hf_err hf_segment_write(struct hf_segment *segment,
                             const struct hf_audit_row *rows,
                             struct hf_buf *file, struct hf_error *error);
/* Check and read the start of a file. Error: DAMAGED. */
enum hf_err hf_segment_read_header(const struct hf_buf *file,
                                   struct hf_segment *segment,
                                   struct hf_error *error);
/* Check the rest of it. The caller frees *lines, a string that ends with a
 * newline. Errors: DAMAGED, NOMEM. */
enum hf_err hf_segment_read_lines(const struct hf_buf *file,
                                  const struct hf_segment *segment,
                                  char **lines, struct hf_error *error);

/* options->url is a path, or "s3://BUCKET/PREFIX". */
enum hf_err hf_sink_archive_open(const struct hf_sink_options *options,
                                 struct hf_sink **sink, struct hf_error *error);

struct hf_archive_proof {
    uint64_t segments; /* that are intact, from the first on */
    uint64_t rows;
    char head[HF_SEGMENT_HASH_SIZE]; /* the hash of the last of them */
};

/*
 * Check every byte. Unless `head` is NULL, a segment must have this hash.
 * *proof is also set after an error. Errors: DAMAGED, with the name of the
 * first file that is wrong, and the others of blob/blob.h.
 */
enum hf_err hf_archive_verify(const struct hf_sink_options *options,
                              const char *head, struct hf_archive_proof *proof,
                              struct hf_error *error);
/* The same for an archive that was just opened, and that may be empty. */
enum hf_err hf_archive_check(struct hf_sink *archive, struct hf_error *error);

#endif
