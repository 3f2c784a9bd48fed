/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the addresses on which the arbiter listens, and loads the certificates
 * for them.
 */
#ifndef ARBITER_DAEMON_LISTEN_H
#define ARBITER_DAEMON_LISTEN_H

#include "arbiter/config/config.h"
#include "arbiter/net/server.h"
#include "arbiter/net/tls.h"

/* Load the certificates that the options name. If they name none, use the
 * built-in CA, creating it if necessary. The caller frees *tls. Errors: USAGE,
 * CONFIG, and those of hf_tls_new and hf_tls_ca_prepare. */
enum hf_err arbiter_tls(const struct arbiter_options *options,
                        struct hf_tls **tls, struct hf_error *error);
/* Does the setting "listen" include an https address? */
bool arbiter_needs_tls(const struct arbiter_options *options);

/* Check the addresses in the settings without opening them. Errors: USAGE,
 * CONFIG. */
enum hf_err arbiter_check_listen(const struct arbiter_options *options,
                                 struct hf_error *error);

/*
 * Listen on the sockets that systemd has passed, and on all addresses in the
 * options. `handed` is how many sockets systemd has passed. If there are no
 * such sockets and no addresses, listen on the default Unix socket. *tls is set
 * if any socket needs TLS. The caller frees *tls after closing the server, even
 * after an error. Errors: USAGE, and those of hf_server_listen_* and
 * arbiter_tls.
 */
enum hf_err arbiter_listen(struct hf_server *server, int handed,
                           const struct arbiter_options *options,
                           struct hf_tls **tls, struct hf_error *error);

#endif
