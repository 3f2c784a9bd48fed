/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encodes and decodes a segment, which is one file of an archive (archive.h).
 * It has a header, in a frame that zstd(1) skips, and then rows as compressed
 * JSON lines. docs/internals/archive.md has the format. Does no I/O.
 */
#ifndef HF_AUDIT_SEGMENT_H
#define HF_AUDIT_SEGMENT_H

#include "audit/sink.h"

enum {
    HF_SEGMENT_HASH_SIZE = 65, /* SHA-256 in hex, with a NUL */
    HF_SEGMENT_HEADER_BYTES = 768,
    HF_SEGMENT_BYTES_MAX = HF_SINK_APPEND_MAX * HF_AUDIT_LINE_MAX
};

/* The header of a segment. */
struct hf_segment {
    uint32_t version;
    uint64_t number;                     /* counts from 1 */
    char previous[HF_SEGMENT_HASH_SIZE]; /* the previous `hash`, or "" */
    char data[HF_SEGMENT_HASH_SIZE];     /* the hash of the compressed rows */
    char hash[HF_SEGMENT_HASH_SIZE];     /* the hash of the header */
    uint32_t rows;
    /*
     * The position of the last row. All rows of a segment have the same epoch
     * and the same lineage (the id of the store that they come from).
     */
    struct hf_audit_position last;
    int64_t from_ms;  /* the lowest time_ms of the rows */
    int64_t until_ms; /* the highest time_ms of the rows */
};

/*
 * Encode a segment into the empty buffer `file`. The caller sets `number`,
 * `previous` and `rows` (at least 1) in *segment; this sets the other members.
 * Errors: NOMEM, INTERNAL.
 */
enum hf_err hf_segment_write(struct hf_segment *segment,
                             const struct hf_audit_row *rows,
                             struct hf_buf *file, struct hf_error *error);

/* Verify and decode the header at the start of `file`. Error: DAMAGED. */
enum hf_err hf_segment_read_header(const struct hf_buf *file,
                                   struct hf_segment *segment,
                                   struct hf_error *error);

/*
 * Verify and decompress the rows that follow the header. The caller frees
 * *lines, a string that ends with a newline. Errors: DAMAGED, NOMEM.
 */
enum hf_err hf_segment_read_lines(const struct hf_buf *file,
                                  const struct hf_segment *segment,
                                  char **lines, struct hf_error *error);

#endif
