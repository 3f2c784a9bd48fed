/* SPDX-License-Identifier: Apache-2.0 */
/* Where the arbiter listens, and with which certificates. */
#ifndef ARBITER_DAEMON_LISTEN_H
#define ARBITER_DAEMON_LISTEN_H

#include "arbiter/config/config.h"
#include "arbiter/net/server.h"
#include "arbiter/net/tls.h"

/*
 * Read the certificates of the options, or of the arbiter's own CA, which is
 * created if it does not exist. Errors: USAGE, and those of hf_tls_new and
 * hf_tls_ca_prepare.
 */
enum hf_err arbiter_tls(const struct arbiter_options *options,
                        struct hf_tls **tls, struct hf_error *error);
/* Do the addresses include one that needs certificates? */
bool arbiter_needs_tls(const struct arbiter_options *options);

/* Check the addresses without opening them. Errors: USAGE, CONFIG. */
enum hf_err arbiter_check_listen(const struct arbiter_options *options,
                                 struct hf_error *error);

/*
 * Listen on the sockets from systemd, `handed` of them, and on all addresses of
 * the options. *tls is set if certificates are needed; free it after the server
 * was closed, also after an error. Errors: USAGE, and those of
 * hf_server_listen_* and arbiter_tls.
 */
enum hf_err arbiter_listen(struct hf_server *server, int handed,
                           const struct arbiter_options *options,
                           struct hf_tls **tls, struct hf_error *error);

#endif
