/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The checks of the service: everything that stops it, or soon may. Only the
 * arbiter judges these conditions. lockctl doctor and the status page show the
 * results from /health, and the alerts those from the metric holdfast_check.
 *
 * The checks that need files, certificates or sockets are in
 * arbiter/daemon/checks.c. A new check also needs a test that uses
 * tests/monitoring/checks.bash.
 */
#ifndef ARBITER_NODE_CHECKS_H
#define ARBITER_NODE_CHECKS_H

#include "api/health.h"
#include "arbiter/node/state.h"

/* Run all checks, without a request to a store. If health_can_grant fails, at
 * least one result is critical. A check whose subject cannot be seen at
 * present has no entry, nor has a check of etcd on SQLite. The caller frees
 * `health` with hf_health_clear, also after an error. Error: NOMEM. */
enum hf_err checks_run(const struct arbiter_node *node,
                       struct hf_health *health);

#endif
