/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The single arbiters behind a transport. Any of them can answer a question
 * about locks, but each has a trail and a count of refused tries of its own.
 */
#ifndef HF_CLIENT_ARBITERS_H
#define HF_CLIENT_ARBITERS_H

#include "base/sys.h"
#include "client/transport.h"

/* How many addresses the transport has; 1 for an embedded store. */
size_t hf_arbiters_count(const struct hf_transport *transport);
/* Open a transport to only one of several addresses. `index` is below their
 * count. The caller closes *one. Errors: those of hf_open. */
enum hf_err hf_arbiters_open(struct hf_sys *sys,
                             const struct hf_transport *transport, size_t index,
                             struct hf_transport **one, struct hf_error *error);

#endif
