/* SPDX-License-Identifier: Apache-2.0 */
/* Gives access to the individual arbiters behind a transport. Any arbiter can
 * answer a request about locks. But each keeps its own trail and its own count
 * of refused attempts, so some tools must ask all of them. */
#ifndef HF_CLIENT_ARBITERS_H
#define HF_CLIENT_ARBITERS_H

#include "base/sys.h"
#include "client/transport.h"

/* Return how many arbiter addresses the transport has. This is 1 for a Unix
 * socket and for a local SQLite store. */
size_t hf_arbiters_count(const struct hf_transport *transport);
/* Return the index of the arbiter that has answered last. hf_arbiters_count
 * must be more than 1. */
size_t hf_arbiters_current(const struct hf_transport *transport);
/*
 * Open a transport to only the arbiter with this index, which must be less than
 * hf_arbiters_count, which must be more than 1. The caller closes *one. The
 * errors are those of hf_open.
 */
enum hf_err hf_arbiters_open(struct hf_sys *sys,
                             const struct hf_transport *transport, size_t index,
                             struct hf_transport **one, struct hf_error *error);

#endif
