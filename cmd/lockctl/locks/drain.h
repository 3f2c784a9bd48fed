/* SPDX-License-Identifier: Apache-2.0 */
/* Waits until the jobs below a frozen prefix have ended, for `freeze --wait`.
 */
#ifndef LOCKCTL_DRAIN_H
#define LOCKCTL_DRAIN_H

#include "cmd/lockctl/context/lockctl.h"

/*
 * Returns when no job below `prefix` holds its key. Services, workers and the
 * job that has started us do not count. An outage is waited out. The store must
 * be open. Errors: BUSY at `until_ms`, in ms since 1970; those of lockctl_call.
 */
enum hf_err drain_await(struct lockctl *ctl, const char *prefix,
                        int64_t until_ms, struct hf_error *error);

#endif
