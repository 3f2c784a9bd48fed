/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The local transport: a lock service in this process, on the embedded store,
 * which reads classes from files when they are needed. Tools open it through
 * client/open.h.
 */
#ifndef HF_CLIENT_LOCAL_H
#define HF_CLIENT_LOCAL_H

#include "base/err.h"
#include "base/sys.h"
#include "client/open.h"
#include "client/transport.h"

/* Like hf_open, for a store that is a file. With options->store NULL it opens
 * the default store of the user. */
enum hf_err hf_local_open(struct hf_sys *sys,
                          const struct hf_open_options *options,
                          struct hf_transport **transport,
                          struct hf_error *error);
/* See hf_open_notice. */
const char *hf_local_notice(struct hf_transport *transport);
/* See hf_open_trace. */
const char *hf_local_trace(struct hf_transport *transport);

/*
 * The following are for a process that has only the state file of a session
 * (see hf_session_state_fd) and may outlive its owner. They neither block nor
 * read the database.
 */
enum hf_local_lease {
    HF_LOCAL_STANDS, /* nobody else has the key; the lease may have expired */
    HF_LOCAL_ENDED,  /* revoked, released, or expired and asked for */
    HF_LOCAL_UNKNOWN
};
enum hf_local_lease hf_local_lease_stands(struct hf_sys *sys, int state_fd);
/* Does what hf_session_job does, on behalf of the session's owner, who must not
 * call that at the same time. The cgroup stays the same. Returns 0 or -errno.
 */
int hf_local_job_phase(struct hf_sys *sys, int state_fd,
                       enum hf_lease_phase phase);

#endif
