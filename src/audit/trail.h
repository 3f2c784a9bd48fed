/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The trail of an arbiter, in a SQLite file: a sink that also knows for how
 * long each row matters, and how each run ended. docs/internals/trail.md has
 * the design. All calls block. Errors: as in audit/sink.h.
 */
#ifndef HF_AUDIT_TRAIL_H
#define HF_AUDIT_TRAIL_H

#include "audit/sink.h"

/* Open it to write, and create it if need be. The sink has no `read`. `path`
 * must outlive it. */
enum hf_err hf_trail_open(const char *path, struct hf_sink **sink,
                          struct hf_error *error);
/* Delete some rows if there are any from before `from_ms`, or if they take more
 * than `bytes_max`. *bytes: what they took before. */
enum hf_err hf_trail_trim(struct hf_sink *sink, int64_t from_ms,
                          uint64_t bytes_max, uint64_t *bytes,
                          struct hf_error *error);
/* Read one page into the answer of a TRAIL, which the caller clears. It may run
 * beside the writer, in another thread. */
enum hf_err hf_trail_read(const char *path, struct hf_request *request,
                          struct hf_error *error);

#endif
