/* SPDX-License-Identifier: Apache-2.0 */
/* The page /metrics, in the text format of Prometheus. */
#ifndef ARBITER_NODE_METRICS_H
#define ARBITER_NODE_METRICS_H

#include <stdint.h>

#include "base/buf.h"

struct arbiter_node;

/* Append all metrics. `caller_expires` is when the certificate of the client
 * expires, for lockctl doctor: in seconds since 1970, or 0 without a
 * certificate. Errors: those of the buffer. */
enum hf_err metrics_print(const struct arbiter_node *node,
                          int64_t caller_expires, struct hf_buf *to);

/* For the platform's own metrics. `name` lacks the prefix "holdfast_", and
 * `type` is "gauge" or "counter". */

/* Append the lines HELP and TYPE; the caller appends the values. */
void metrics_head(struct hf_buf *to, const char *name, const char *type,
                  const char *help);
/* Append a metric that has one value. */
void metrics_one(struct hf_buf *to, const char *name, const char *type,
                 const char *help, uint64_t value);
/* Append a metric that has one value for each shard. */
void metrics_for_shards(const struct arbiter_node *node, struct hf_buf *to,
                        const char *name, const char *type, const char *help,
                        const uint64_t *values);

#endif
