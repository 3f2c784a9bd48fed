/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads from /proc which processes a holder has, for `lockctl show`. This works
 * only if the holder is in our PID namespace, and /proc shows that namespace.
 */
#ifndef LOCKCTL_LOCKS_PROCESS_H
#define LOCKCTL_LOCKS_PROCESS_H

#include <stdbool.h>

#include "api/request.h"

enum { PROCESSES_MAX = 16 };

struct process {
    uint32_t pid;
    char state; /* as in ps(1): R S D T Z */
    char name[64];
};

struct process_tree {
    bool has_lost_holder; /* it is gone; the list is what it started */
    bool is_hidden; /* there is such a process, but /proc does not show it */
    size_t count; /* 0: unknown; otherwise list[0] is the holder if not lost */
    struct process list[PROCESSES_MAX];
    bool more;
};

/*
 * The list is empty if the processes cannot be known, see above. The holder is
 * gone if there is no process with its PID, or if that process is younger than
 * the hold. The processes that it started are then found by LOCK_SESSION in
 * their environment, if we may read that.
 */
void process_tree_read(const struct hf_hold_info *info,
                       struct process_tree *tree);
/* Was the process started with this LOCK_SESSION? False if we may not know. */
bool process_is_of(uint32_t pid, const char *session);

#endif
