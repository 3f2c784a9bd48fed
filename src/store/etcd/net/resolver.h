/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the addresses of the etcd members up to date by looking up their host
 * names in the background. No function blocks. If a lookup fails, the name
 * keeps the addresses that it had.
 */
#ifndef HF_STORE_ETCD_RESOLVER_H
#define HF_STORE_ETCD_RESOLVER_H

#include "base/time.h"
#include "store/etcd/net/connection.h"

struct hf_resolver;

/*
 * Create a resolver for a copy of the endpoints `given`. The epoll descriptor
 * `epoll` becomes readable when a lookup has finished. Returns NULL if memory
 * ran out.
 */
struct hf_resolver *hf_resolver_new(const struct hf_endpoint_list *given,
                                    int epoll);
/* Replace *resolver with one for `given`, and update `endpoints`. A name that
 * both have keeps its addresses. Returns false if memory ran out, and has then
 * changed nothing. */
bool hf_resolver_replace(struct hf_resolver **resolver,
                         const struct hf_endpoint_list *given,
                         struct hf_endpoint_list *endpoints);
/* Free the resolver, which may be NULL, without waiting for running lookups. */
void hf_resolver_free(struct hf_resolver *resolver);
/* Make hf_resolver_step look up all names again within a second. */
void hf_resolver_refresh(struct hf_resolver *resolver);
/*
 * Start the lookups that are due, and store the results of finished lookups in
 * `endpoints`, which keeps at least one entry for each name. Returns true if
 * there is a new address.
 */
bool hf_resolver_step(struct hf_resolver *resolver,
                      struct hf_endpoint_list *endpoints, struct hf_time now);
/* Return when the next lookups are due. */
struct hf_time hf_resolver_wake_at(const struct hf_resolver *resolver);

#endif
