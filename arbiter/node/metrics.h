/* SPDX-License-Identifier: Apache-2.0 */
/* Generates the page /metrics, in the text format of Prometheus. */
#ifndef ARBITER_NODE_METRICS_H
#define ARBITER_NODE_METRICS_H

#include "arbiter/node/exposition.h"
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct arbiter_node;

/* Append all metrics. Hidden keys are printed only with `names_all_jobs`.
 * Returns the buffer's error, if any. */
enum hf_err metrics_print(const struct arbiter_node *node, bool names_all_jobs,
                          struct hf_buf *to);

/* Append a metric that has one sample for each shard. `values` is in the order
 * of the shards. The rest is as in exposition.h. */
void metrics_for_shards(const struct arbiter_node *node, struct hf_buf *to,
                        const char *name, const char *type, const char *help,
                        const uint64_t *values);

#endif
