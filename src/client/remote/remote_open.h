/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the remote transport (client/remote/remote.h) with this machine's real
 * sockets and files.
 */
#ifndef HF_CLIENT_REMOTE_OPEN_H
#define HF_CLIENT_REMOTE_OPEN_H

#include "base/sys.h"
#include "client/open.h"
#include "client/remote/http.h"

/*
 * Open a transport to options->store, which is "unix:PATH" or a comma-separated
 * list of "https://HOST:PORT". No connection is made yet. This switches the
 * steady clock of `sys` to one that keeps running while the machine is
 * suspended, because a lease at an arbiter also runs out during that time. So
 * the caller must discard times that it read from the steady clock earlier.
 * Errors: USAGE, CONFIG, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_remote_open(struct hf_sys *sys,
                           const struct hf_open_options *options,
                           struct hf_transport **transport,
                           struct hf_error *error);

/* Create only the HTTP client for such a store, without a transport. The caller
 * closes *http. The errors are those of hf_remote_open. */
enum hf_err hf_remote_connect(struct hf_sys *sys, const char *store,
                              struct hf_http_client **http,
                              struct hf_error *error);

#endif
