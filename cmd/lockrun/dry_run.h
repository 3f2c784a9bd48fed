/* SPDX-License-Identifier: Apache-2.0 */
/* Implements --dry-run, which shows what a run would do and changes nothing. */
#ifndef LOCKRUN_DRY_RUN_H
#define LOCKRUN_DRY_RUN_H

#include "base/buf.h"
#include "base/err.h"
#include "base/sys.h"
#include "cmd/lockrun/options/options.h"

/*
 * Appends to `out` the class, the key, the limits and the command of the run,
 * and who holds the key now. Returns 0, or the exit status of the error that
 * would keep the job from starting, with a message in `error`.
 */
int dry_run(struct hf_sys *sys, const struct lockrun_options *options,
            struct hf_buf *out, struct hf_error *error);

#endif
