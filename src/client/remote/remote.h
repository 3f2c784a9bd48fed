/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The remote transport, which sends requests to an arbiter. The column RETRY in
 * api/request.def says how each kind of request is retried if it gets no
 * answer.
 */
#ifndef HF_CLIENT_REMOTE_H
#define HF_CLIENT_REMOTE_H

#include "api/epochs.h"
#include "base/sys.h"
#include "client/open.h"
#include "client/remote/http.h"
#include "client/session/lease_file.h"
#include "client/transport.h"

/* The functions with which the transport accesses files on the client's
 * machine; see client/session/lease_file.h and client/identity/owner_id.h. If
 * the first two are NULL, sessions have no state file. */
struct hf_remote_files {
    int (*make_lease_file)(struct hf_lease_file *file, struct hf_sys *sys);
    void (*end_lease_file)(struct hf_lease_file *file, struct hf_sys *sys);
    void (*read_owner_id)(struct hf_sys *sys, uint8_t id[HF_OWNER_ID_SIZE]);
    /* See client/remote/epoch_file.h. Either both are NULL, or neither. */
    void (*load_epochs)(struct hf_sys *sys, struct hf_epochs *epochs);
    void (*save_epochs)(struct hf_sys *sys, const struct hf_epochs *epochs);
};

/*
 * Create a remote transport on any HTTP client. The transport takes over
 * `http`, even if this fails, and does no I/O except through `http`, `sys` and
 * `files`. `files` must outlive the transport, and any of its members may be
 * NULL.
 */
enum hf_err hf_remote_new(struct hf_sys *sys, const char *store_name,
                          struct hf_http_client *http,
                          const struct hf_remote_files *files,
                          struct hf_transport **transport,
                          struct hf_error *error);
/* Return the HTTP client of a transport from hf_remote_new, which owns it. */
const struct hf_http_client *
hf_remote_http(const struct hf_transport *transport);

#endif
