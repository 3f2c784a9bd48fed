/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the options against the class's limits before anything is done, so
 * that the messages can name the options. The core, which has other clients,
 * too, checks again.
 */
#ifndef LOCKRUN_LIMITS_H
#define LOCKRUN_LIMITS_H

#include "api/request.h"
#include "base/err.h"
#include "cmd/lockrun/options.h"

/* The TTL of the lease to request. */
struct hf_span limits_ttl(const struct lockrun_options *options,
                          const struct hf_class *rules);
/* `is_one_host`: the store is not an arbiter. Errors: USAGE, DENIED, CONFIG. */
enum hf_err limits_judge(const struct lockrun_options *options,
                         const struct hf_class *rules, bool is_one_host,
                         struct hf_error *error);
/* How long the key stays taken at least, and the number of slots; 0: none. */
struct hf_span limits_hold_min(const struct lockrun_options *options,
                               const struct hf_class *rules);
unsigned limits_slots(const struct lockrun_options *options,
                      const struct hf_class *rules);

#endif
