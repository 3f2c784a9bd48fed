/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The archive is an append-only sink (see sink.h). It is a hash chain of files,
 * called segments, in a folder or in S3. A row is appended only if it comes
 * after the last row that the archive has from the same store; other rows are
 * ignored. Reading verifies the hashes of whatever it reads. See
 * docs/internals/archive.md.
 */
#ifndef HF_AUDIT_ARCHIVE_H
#define HF_AUDIT_ARCHIVE_H

#include "audit/segment.h"
#include "audit/sink.h"

/*
 * Open an archive as a sink. options->url is a path, or "s3://BUCKET/PREFIX".
 */
enum hf_err hf_sink_archive_open(const struct hf_sink_options *options,
                                 struct hf_sink **sink, struct hf_error *error);

/* What a verification has found to be intact. */
struct hf_archive_proof {
    uint64_t first;  /* the number of the oldest segment that has not expired */
    int64_t from_ms; /* the time of its earliest row, if it is intact */
    uint64_t segments; /* the intact segments, counted from the first */
    uint64_t rows;
    char head[HF_SEGMENT_HASH_SIZE]; /* the hash of the last intact segment */
};

/*
 * Verify every byte of an archive. If `head` is not NULL, one of the segments
 * must have that hash. *proof is set even after an error. Errors: DAMAGED, with
 * the name of the first file that is wrong, and those of blob/blob.h.
 */
enum hf_err hf_archive_verify(const struct hf_sink_options *options,
                              const char *head, struct hf_archive_proof *proof,
                              struct hf_error *error);
/*
 * Verify the last two segments of an archive that has just been opened. Unlike
 * hf_archive_verify, this accepts an empty archive.
 */
enum hf_err hf_archive_check(struct hf_sink *archive, struct hf_error *error);

#endif
