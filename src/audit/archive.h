/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The sink that only grows: a chain of segments in a folder or in S3. It
 * ignores rows that are not behind the last one of their lineage. Reading
 * checks the hashes of what it reads. See docs/internals/archive.md.
 */
#ifndef HF_AUDIT_ARCHIVE_H
#define HF_AUDIT_ARCHIVE_H

#include "audit/segment.h"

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

#endif
