/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The remote transport: requests go to an arbiter. The column RETRY of
 * api/request.def says what happens if there is no answer.
 */
#ifndef HF_CLIENT_REMOTE_H
#define HF_CLIENT_REMOTE_H

#include "base/sys.h"
#include "client/http.h"
#include "client/lease_file.h"
#include "client/open.h"
#include "client/transport.h"

/* The files of the client's machine: the functions of client/lease_file.h and
 * client/owner_id.h. Without the first two, sessions have no state file. */
struct hf_remote_files {
    int (*make_lease_file)(struct hf_lease_file *file, struct hf_sys *sys);
    void (*end_lease_file)(struct hf_lease_file *file, struct hf_sys *sys);
    void (*read_owner_id)(struct hf_sys *sys, uint8_t id[HF_OWNER_ID_SIZE]);
};

/*
 * options->store is "unix:PATH", or "https://HOST:PORT" and more of them with
 * commas. From now on the clock of `sys` counts the time in which this machine
 * is suspended, as the arbiter does, so read it again. Does not connect yet.
 * Errors: USAGE, CONFIG, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_remote_open(struct hf_sys *sys,
                           const struct hf_open_options *options,
                           struct hf_transport **transport,
                           struct hf_error *error);
/* The same over any HTTP client, which it takes over, also if it fails. This
 * part does no I/O of its own. `files` must outlive the transport; any of its
 * members may be NULL. */
enum hf_err hf_remote_new(struct hf_sys *sys, const char *store_name,
                          struct hf_http_client *http,
                          const struct hf_remote_files *files,
                          struct hf_transport **transport,
                          struct hf_error *error);

/* Only the HTTP client for such a store, which the caller closes. The errors
 * are those of hf_remote_open. */
enum hf_err hf_remote_connect(struct hf_sys *sys, const char *store,
                              struct hf_http_client **http,
                              struct hf_error *error);

#endif
