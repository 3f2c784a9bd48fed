/* SPDX-License-Identifier: Apache-2.0 */
#include "job/termination.h"

#include <signal.h>
#include <unistd.h>

#include "base/proc.h"
#include "job/proc.h"

/* The kernel does not report that a process has lost its parent, so we poll. */
#define TICK hf_span_ms(50)

/* The subreapers, lockrun and its guardian, adopt the orphans of the job. */
static bool is_orphan(const struct tree *tree, pid_t pid)
{
    struct hf_proc_about about;

    /* A process that /proc does not show has no place in the order. */
    return !hf_proc_about(pid, &about) || about.parent == getpid() ||
           about.parent == tree->guardian;
}

static void signal_pending(struct termination *termination, struct tree *tree,
                           pid_t pid, struct pids *refused)
{
    pids_remove(&termination->pending, pid);
    if (!tree_signal_one(tree, pid, SIGTERM))
        pids_add(refused, pid);
}

void termination_begin(struct termination *termination, struct tree *tree,
                       struct hf_span grace, struct hf_time now,
                       struct pids *refused)
{
    termination_clear(termination);
    tree_collect(tree, &termination->pending);
    /* Without a complete list of the processes there can be no order. */
    if (!tree_can_walk(tree) || termination->pending.is_cut) {
        termination_clear(termination);
        tree_signal(tree, SIGTERM, TREE_ALL, refused);
        return;
    }
    termination->rest_at = hf_time_add(now, (struct hf_span){grace.ns / 2});
    if (tree->job)
        signal_pending(termination, tree, tree->job, refused);
    termination_tick(termination, tree, now, refused);
}

void termination_tick(struct termination *termination, struct tree *tree,
                      struct hf_time now, struct pids *refused)
{
    struct pids *pending = &termination->pending;
    bool is_all_due = hf_time_reached(termination->rest_at, now);
    struct pids due = {.list = NULL};

    /* A process that has got no signal yet goes on starting children. The list
     * grows during the loop, which thus finds their children too. */
    for (size_t i = 0; i < pending->count; i++)
        (void)proc_children(pending->list[i], pending);
    for (size_t i = 0; i < pending->count; i++) {
        if (is_all_due || (!tree->job && is_orphan(tree, pending->list[i])))
            pids_add(&due, pending->list[i]);
    }
    for (size_t i = 0; i < due.count; i++)
        signal_pending(termination, tree, due.list[i], refused);
    pids_clear(&due);
    termination->tick_at = hf_time_add(now, TICK);
    if (!is_all_due)
        termination->tick_at =
            hf_time_min(termination->tick_at, termination->rest_at);
}

struct hf_time termination_wake_at(const struct termination *termination)
{
    return termination->pending.count ? termination->tick_at : HF_TIME_NEVER;
}

void termination_clear(struct termination *termination)
{
    pids_clear(&termination->pending);
}
