/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives each attempt of --retry the standard input and output that the first
 * one had. Otherwise a later attempt could succeed with half of its input, or
 * leave its result behind the remains of an earlier one.
 */
#ifndef LOCKRUN_REWIND_H
#define LOCKRUN_REWIND_H

#include <sys/types.h>

#include "base/err.h"

/* The offsets before the first attempt; -1 if that is no file to rewind. */
struct rewind {
    off_t input;
    off_t output;
};

/*
 * Notes the offsets. If the input is a pipe, this waits up to `wait_ms` for its
 * writer to close it, and replaces it by a file in memory. Errors: USAGE (the
 * pipe stays open), UNAVAILABLE.
 */
enum hf_err rewind_prepare(struct rewind *rewind, int wait_ms,
                           struct hf_error *error);

/* Goes back to those offsets, and drops what was written since. Returns 0 or an
 * errno. */
int rewind_apply(const struct rewind *rewind);

#endif
