/* SPDX-License-Identifier: Apache-2.0 */
/* struct hf_channel, as HTTP/2 on a TCP connection, with TLS or without. */
#ifndef HF_STORE_ETCD_NET_CHANNEL_H
#define HF_STORE_ETCD_NET_CHANNEL_H

#include "store/etcd/grpc/dialer.h"
#include "store/etcd/net/connection.h"

/* Start to connect; see `dial` in dialer.h. `epoll` becomes readable whenever
 * the channel has something to do. `tls` is borrowed, or NULL for plain HTTP.
 */
struct hf_channel *hf_channel_dial(const struct hf_endpoint *endpoint,
                                   struct hf_connection_tls *tls, int epoll,
                                   struct hf_rpc_list *ready,
                                   char why[HF_CHANNEL_WHY_SIZE]);

#endif
