/* SPDX-License-Identifier: Apache-2.0 */
/* Sends SIGTERM to a job from the top down; see termination.h. */
#include "process/termination.h"

#include <signal.h>
#include <unistd.h>

#include "base/proc.h"
#include "process/proc.h"

/* The kernel does not report that a process has lost its parent, so we poll. */
#define TICK hf_duration_ms(50)

/* Whether the parent of the process has exited. lockrun and its helper process,
 * the guardian, are subreapers, so one of them has then become the new
 * parent. */
static bool is_orphan(const struct tree *tree, pid_t pid)
{
    struct hf_proc_status about;

    /* A process that /proc does not show counts as an orphan, because we cannot
     * tell whose exit it should wait for. */
    return !hf_proc_status(pid, &about) || about.parent == getpid() ||
           about.parent == tree->guardian;
}

/* Whether the process is due for SIGTERM before half of the grace period is
 * over. */
static bool is_next(const struct termination *termination,
                    const struct tree *tree, pid_t pid)
{
    pid_t group = termination->signalled_group;

    if (tree->job || (group && getpgid(pid) == group))
        return false;
    return is_orphan(tree, pid);
}

void termination_begin(struct termination *termination, struct tree *tree,
                       pid_t signalled_group, struct hf_duration grace,
                       struct hf_time now, struct pids *refused)
{
    termination_clear(termination);
    tree_collect(tree, &termination->pending);
    /* Without a complete list of the processes we cannot keep an order, so
     * signal all of them at once. */
    if (!tree_can_walk(tree) || termination->pending.is_incomplete) {
        termination_clear(termination);
        tree_signal(tree, SIGTERM, TREE_ALL, refused);
        return;
    }
    termination->signalled_group = signalled_group;
    termination->rest_at = hf_time_add(now, (struct hf_duration){grace.ns / 2});
    pids_remove(&termination->pending, tree->job);
    if (!tree_signal_job(tree, SIGTERM))
        pids_add(refused, tree->job);
    termination_tick(termination, tree, now, refused);
}

void termination_tick(struct termination *termination, struct tree *tree,
                      struct hf_time now, struct pids *refused)
{
    struct pids *pending = &termination->pending;
    bool is_all_due = hf_time_reached(termination->rest_at, now);
    struct pids due = {.list = NULL};

    /*
     * A process that has not been signalled yet may have started more children,
     * so add them. The list grows during the loop, which therefore finds their
     * descendants too.
     */
    for (size_t i = 0; i < pending->count; i++)
        (void)proc_children(pending->list[i], pending);
    for (size_t i = 0; i < pending->count; i++) {
        if (is_all_due || is_next(termination, tree, pending->list[i]))
            pids_add(&due, pending->list[i]);
    }
    for (size_t i = 0; i < due.count; i++)
        pids_remove(pending, due.list[i]);
    tree_signal_each(tree, &due, SIGTERM, refused);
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
