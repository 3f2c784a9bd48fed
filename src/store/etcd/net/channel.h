/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The implementation of struct hf_channel (grpc/dialer.h) for the real network:
 * HTTP/2 on a TCP connection, with or without TLS.
 */
#ifndef HF_STORE_ETCD_NET_CHANNEL_H
#define HF_STORE_ETCD_NET_CHANNEL_H

#include "store/etcd/grpc/dialer.h"
#include "store/etcd/net/connection.h"

/*
 * Start to connect, as `dial` in dialer.h describes. The channel registers with
 * the epoll descriptor `epoll`, which becomes readable whenever the channel has
 * work to do. `tls` is borrowed, and is NULL for plain HTTP.
 */
struct hf_channel *hf_channel_dial(const struct hf_endpoint *endpoint,
                                   struct hf_connection_tls *tls, int epoll,
                                   struct hf_rpc_list *ready,
                                   char why[HF_CHANNEL_WHY_SIZE]);

#endif
