/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints metrics in the text format of Prometheus. Both functions add the
 * prefix "holdfast_" to `name`. `type` is "gauge" or "counter".
 */
#ifndef ARBITER_NODE_EXPOSITION_H
#define ARBITER_NODE_EXPOSITION_H

#include <stdint.h>

#include "base/buf.h"

/* Append the HELP and TYPE lines of a metric. The caller appends its
 * samples. */
void metrics_head(struct hf_buf *to, const char *name, const char *type,
                  const char *help);
/* Append a metric that has one value. */
void metrics_one(struct hf_buf *to, const char *name, const char *type,
                 const char *help, uint64_t value);

#endif
