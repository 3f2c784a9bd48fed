/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP client (see client/remote/http.h) for the Unix socket of an arbiter.
 */
#ifndef HF_CLIENT_SOCKET_H
#define HF_CLIENT_SOCKET_H

#include "client/remote/http.h"

/* Create a client for the socket at `path`, which is copied and must fit into
 * a struct sockaddr_un. No connection is made yet. Returns NULL if out of
 * memory or descriptors. */
struct hf_http_client *hf_socket_client_new(const char *path);

#endif
