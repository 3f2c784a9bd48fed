/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A set of process ids, in which tree.c and cgroup.c collect the processes of a
 * job.
 */
#ifndef HF_JOB_PIDS_H
#define HF_JOB_PIDS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Linux has at most this many processes, because pids are below 2^22. */
enum { PIDS_MAX = 1 << 22 };

struct pids {
    /* The pids in the order in which they were added. pids_remove changes the
     * order. */
    pid_t *list;
    size_t count;
    size_t room;
    bool is_incomplete; /* Some pids are missing, because memory ran out. */
};

/*
 * Adds a pid to the set; an all-zero struct is an empty set. Does nothing if
 * the pid is already there or is not positive. Sets `is_incomplete` if memory
 * runs out.
 */
void pids_add(struct pids *pids, pid_t pid);
/* Returns whether the pid is in the set. */
bool pids_has(const struct pids *pids, pid_t pid);
/* Removes a pid, if it is in the set. The last pid takes its place in
 * `list`. */
void pids_remove(struct pids *pids, pid_t pid);
/* Adds the pids in `text`, separated by blanks or newlines. */
void pids_add_text(struct pids *pids, const char *text);
/* Frees the memory and leaves an empty set. */
void pids_clear(struct pids *pids);

#endif
