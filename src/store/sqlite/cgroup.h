/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cgroup of a job, that is, of the command that runs while a lease holds a
 * lock. An empty cgroup proves that the job is dead, and the cgroup of an
 * expired lease is killed before the keys of that lease are taken over. None of
 * these functions records an error.
 */
#ifndef HF_STORE_SQLITE_CGROUP_H
#define HF_STORE_SQLITE_CGROUP_H

#include "store/sqlite/session.h"

/*
 * Store the inode numbers of the cgroup directory `path` and of its parent in
 * `job`. The path alone is not enough, because in another cgroup namespace it
 * names another directory.
 */
void hf_sqlite_cgroup_identify(struct hf_sqlite *sq, const char *path,
                               struct hf_sqlite_job *job);

/*
 * Returns whether the kernel reports that the job's own cgroup has no
 * processes, or is gone.
 */
bool hf_sqlite_cgroup_is_empty(struct hf_sqlite *sq, const char *path,
                               const struct hf_sqlite_job *job);

/*
 * Kill all processes in the cgroup, and wait up to a second until it is empty.
 * `file` is the fstat(2) result for the session file from which `path` was
 * read.
 *
 * The cgroup is killed only if it is the one that `job` identifies, has a name
 * of the form that lockrun uses, and belongs to the owner of the session file.
 * It is never killed if another user can write that file.
 *
 * Returns false if processes are known to be still running in the job's cgroup.
 */
bool hf_sqlite_cgroup_kill(struct hf_sqlite *sq, const char *path,
                           const struct hf_sqlite_job *job,
                           const struct stat *file);

#endif
