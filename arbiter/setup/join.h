/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command "arbiter join", which configures etcd and the arbiter on this
 * server from a join file (see bootstrap.h and docs/operations.md).
 */
#ifndef ARBITER_SETUP_JOIN_H
#define ARBITER_SETUP_JOIN_H

#include <stdbool.h>

#include "base/err.h"

/* Configure this machine from the join file at `path`, and start its systemd
 * units. All checks are made before anything is changed, and no file that an
 * operator may have edited is replaced. If the cluster is running, success
 * means that this server votes and serves. Errors: CONFIG, DENIED, UNAVAILABLE,
 * NOMEM. */
enum hf_err arbiter_join(const char *path, bool is_dry_run,
                         struct hf_error *error);

#endif
