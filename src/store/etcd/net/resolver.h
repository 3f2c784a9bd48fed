/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the addresses of the members up to date, for grpc.c. Nothing blocks. A
 * name that cannot be looked up keeps the addresses that it had.
 */
#ifndef HF_STORE_ETCD_RESOLVER_H
#define HF_STORE_ETCD_RESOLVER_H

#include "base/time.h"
#include "store/etcd/net/connection.h"

struct hf_resolver;

/* `epoll` becomes readable when an answer has come. NULL: no memory. */
struct hf_resolver *hf_resolver_new(const struct hf_endpoint_list *given,
                                    int epoll);
/* Does not wait for look-ups in progress. Takes NULL. */
void hf_resolver_free(struct hf_resolver *resolver);
/* Look the names up again, within a second. */
void hf_resolver_refresh(struct hf_resolver *resolver);
/*
 * Start the look-ups that are due, and put their answers into `endpoints`,
 * which keeps at least one entry for each name. True: an address is new.
 */
bool hf_resolver_step(struct hf_resolver *resolver,
                      struct hf_endpoint_list *endpoints, struct hf_time now);
struct hf_time hf_resolver_wake_at(const struct hf_resolver *resolver);

#endif
