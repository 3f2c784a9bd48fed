/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The job's own control group (version 2 only), a child of lockrun's cgroup.
 * With a cgroup the kernel knows all processes of the job, kills them in one
 * step, and reports when none is left. The cgroup is optional: where the kernel
 * or the system's settings do not permit one, tree.c works without it.
 */
#ifndef HF_PROCESS_CGROUP_H
#define HF_PROCESS_CGROUP_H

#include <stdbool.h>

#include "process/pids.h"

struct cgroup {
    int fd; /* the open directory, or -1 if there is no cgroup */
    /* The path of the directory, or NULL. It is valid until cgroup_clear. */
    char *folder;
};

/* Closes the descriptor and frees the path. The cgroup itself is not
 * removed. */
void cgroup_clear(struct cgroup *cgroup);
/*
 * Creates a cgroup that is named after the session. Call this at most once.
 * Returns 0 or an errno. After a failure, *what is a static text that names the
 * failed step, and `cgroup->fd` is still -1.
 */
int cgroup_make(struct cgroup *cgroup, const char *session, const char **what);
/* Whether the kernel reports no process in the cgroup or below it. */
bool cgroup_is_empty(const struct cgroup *cgroup);
/*
 * Opens a descriptor that reports POLLPRI when the result of cgroup_is_empty
 * may have changed. POLLPRI is set right after opening and again after each
 * change, and stays set until cgroup_events_drain is called. The caller closes
 * the descriptor. Returns -1 on failure.
 */
int cgroup_events_fd(const struct cgroup *cgroup);
/*
 * Acknowledges the pending event of a descriptor from cgroup_events_fd. Call
 * this before cgroup_is_empty, so that no later change is missed. If the cgroup
 * was removed, closes the descriptor and sets it to -1. Does nothing if it is
 * -1 already.
 */
void cgroup_events_drain(int *events_fd);
/* Kills all processes in the cgroup, including frozen ones. Returns false if
 * that fails, as it does on kernels without cgroup.kill. */
bool cgroup_kill(const struct cgroup *cgroup);
/* Unfreezes the cgroup if it is frozen. */
void cgroup_thaw(const struct cgroup *cgroup);
/* Adds the processes of the cgroup itself to `pids`, but not those of cgroups
 * below it. */
void cgroup_list(const struct cgroup *cgroup, struct pids *pids);
/*
 * Removes the cgroup, and the cgroups that the job created in it. Returns true
 * if the cgroup was removed or is at least empty, which proves that none of its
 * processes is left; `cgroup->fd` is then -1.
 */
bool cgroup_remove(struct cgroup *cgroup);
/*
 * Removes the empty job cgroups next to this one that are more than an hour
 * old. A lockrun leaves such a cgroup behind if it is killed together with its
 * guardian. It is enough to call this occasionally.
 */
void cgroup_sweep(const struct cgroup *cgroup);

#endif
