/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the processes of a holder in /proc, for `lockctl show` and other
 * commands. This works only if the holder is in our pid namespace, and /proc
 * shows that namespace.
 */
#ifndef LOCKCTL_CONTEXT_PROCESS_H
#define LOCKCTL_CONTEXT_PROCESS_H

#include <stdbool.h>

#include "api/request.h"

enum { PROCESSES_MAX = 16 };

struct process {
    uint32_t pid;
    char state; /* as in ps(1): R S D T Z */
    char name[64];
};

struct process_tree {
    /* The lockrun process that took the key is gone, and `list` has the
     * processes that it left behind. */
    bool has_lost_holder;
    /* The holder's process exists, but /proc hides it from us. */
    bool is_hidden;
    /* The length of `list`, which is 0 if the processes are unknown. list[0] is
     * the holder, unless `has_lost_holder` is set. */
    size_t count;
    struct process list[PROCESSES_MAX];
    bool more; /* there are more processes than fit into `list` */
};

/*
 * Lists the holder's process and its descendants. The list is empty if they
 * cannot be seen from here. The holder counts as gone if no process has its
 * pid, or if that process is younger than the hold. The job's remaining
 * processes are then found by the LOCK_SESSION in their environment, provided
 * that we have permission to read that environment.
 */
void process_tree_read(const struct hf_hold_info *info,
                       struct process_tree *tree);

#endif
