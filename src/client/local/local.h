/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The local transport: a lock service that runs inside this process on a SQLite
 * file (the "embedded store"), and reads class files when it needs them. Tools
 * open it through client/open.h.
 */
#ifndef HF_CLIENT_LOCAL_H
#define HF_CLIENT_LOCAL_H

#include "base/err.h"
#include "base/sys.h"
#include "client/open.h"
#include "client/transport.h"

/* Like hf_open, for a store that is a SQLite file. If options->store is NULL,
 * this opens the user's default store. */
enum hf_err hf_local_open(struct hf_sys *sys,
                          const struct hf_open_options *options,
                          struct hf_transport **transport,
                          struct hf_error *error);
/* Implements hf_open_notice for a local transport. */
const char *hf_local_notice(struct hf_transport *transport);
/* Implements hf_open_trace for a local transport. */
const char *hf_local_trace(struct hf_transport *transport);

/*
 * The following functions are for a process that has only the state file of a
 * session (the file that describes its lease, see hf_session_state_fd), and
 * that may outlive the process that opened the session. An example is the
 * guardian. These functions do not block, and do not read the database.
 */
enum hf_local_lease {
    /* No other process has the key, although the lease may have expired. */
    HF_LOCAL_NOT_ENDED,
    /* The hold was revoked or released, or it expired and another process has
     * asked for the key. */
    HF_LOCAL_ENDED,
    HF_LOCAL_UNKNOWN
};
/* Find out from the state file whether the lease has ended. Returns
 * HF_LOCAL_UNKNOWN if the file cannot be read, or if it was deleted without
 * being marked as ended. */
enum hf_local_lease hf_local_lease_state(struct hf_sys *sys, int state_fd);
/* Record the phase of the job (such as started or gone), like hf_session_job,
 * on behalf of the process that opened the session. That process must not call
 * hf_session_job at the same time. The recorded cgroup is not changed. Returns
 * 0 or -errno. */
int hf_local_job_phase(struct hf_sys *sys, int state_fd,
                       enum hf_lease_phase phase);

#endif
