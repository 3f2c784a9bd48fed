/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cgroup of a lease's job, as recorded in the lease's session file:
 * identify it, find out whether it is empty, kill it. Only for
 * sqlite/session.c.
 */
#ifndef HF_STORE_SQLITE_CGROUP_H
#define HF_STORE_SQLITE_CGROUP_H

#include "store/sqlite/session.h"

/*
 * Store the inode numbers of the directory and its parent in `head`. The path
 * alone is not enough: in another cgroup namespace it names another directory.
 */
void hf_sqlite_cgroup_identify(struct hf_sqlite *sq, const char *path,
                               struct hf_sqlite_session_head *head);
/* Does the kernel report that the job's own cgroup has no processes? */
bool hf_sqlite_cgroup_is_empty(struct hf_sqlite *sq, const char *path,
                               const struct hf_sqlite_session_head *head);
/*
 * Kill everything in the cgroup and wait up to a second until it is empty.
 * Leaves the directory alone unless it is the one in `head`, has a name that
 * lockrun gives, and belongs to the owner of the session `file`, which nobody
 * else can write. Returns false if processes are still running in it.
 */
bool hf_sqlite_cgroup_kill(struct hf_sqlite *sq, const char *path,
                           const struct hf_sqlite_session_head *head,
                           const struct stat *file);

#endif
