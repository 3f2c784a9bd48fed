/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A set of process ids, as tree.c and cgroup.c collect them.
 */
#ifndef HF_JOB_PIDS_H
#define HF_JOB_PIDS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* No kernel has more processes: pids are below 2^22. */
enum { PIDS_MAX = 1 << 22 };

struct pids {
    pid_t *list; /* in the order of adding, until one is removed */
    size_t count;
    size_t room;
    bool is_cut; /* out of memory: some are missing */
};

/* An all-zero struct is an empty set. Adding a pid twice changes nothing. */
void pids_add(struct pids *pids, pid_t pid);
bool pids_has(const struct pids *pids, pid_t pid);
void pids_remove(struct pids *pids, pid_t pid);
/* Adds the pids in `text`, separated by blanks or newlines. */
void pids_add_text(struct pids *pids, const char *text);
void pids_clear(struct pids *pids);

#endif
