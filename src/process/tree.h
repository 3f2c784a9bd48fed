/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The job's process tree. This module finds all descendants of the command,
 * signals and kills them, and tells when the kernel reports that none is left.
 * lockrun and its guardian (process/guardian.h) are subreapers, so a process
 * cannot hide by setsid or a double fork. If the job has a cgroup, that is used
 * to kill everything in one step.
 *
 * lockrun and the guardian have one struct tree each. This module knows nothing
 * of leases. docs/internals/process-tree.md explains the rules.
 */
#ifndef HF_PROCESS_TREE_H
#define HF_PROCESS_TREE_H

#include <stdbool.h>
#include <sys/types.h>

#include "process/cgroup.h"
#include "process/pids.h"

/* The process name of a guardian, as /proc and ps(1) show it. */
#define GUARDIAN_NAME "holdfast-guard"

struct tree {
    struct cgroup cgroup; /* its fd is -1 if the job has no cgroup */
    /* Our children that are not part of the job: those that lockrun already had
     * when it started, and those passed to tree_exclude. */
    struct pids excluded;
    /* The guardian, which is our child but not part of the job; 0 if there is
     * none. */
    pid_t guardian;
    /* The command's process; 0 before its start and after its exit. */
    pid_t job;
    int job_fd; /* a pidfd of the command, or -1 */
    /* A child whose exit tree_next_change has reported, and which the next call
     * reaps; or 0. */
    pid_t unreaped;
    bool has_children; /* whether the last waitid() found any child */
    /* tree_kill has been called before, so it no longer spares the guardians of
     * nested lockruns. */
    bool has_killed_before;
    bool can_walk;      /* the cached result of tree_can_walk */
    bool walk_is_known; /* whether `can_walk` is valid */
};

/*
 * Makes the calling process a subreaper, and notes the children that it already
 * has. Call this before the job is started. Never fails: features that are
 * unavailable are not used.
 */
void tree_init(struct tree *tree);
/* Makes the calling process a subreaper. Returns 0, or an errno if the kernel
 * or an emulator refuses. */
int tree_become_subreaper(void);
/* Frees the tree, and removes the cgroup if it is empty. Signals no process. */
void tree_clear(struct tree *tree);
/*
 * Makes the calling process a subreaper, and adapts the copy of the tree that
 * the process inherited through fork(2). Call this in a forked child that will
 * watch the same job as its parent, before the job is started. Returns 0, or
 * the errno of tree_become_subreaper.
 */
int tree_take_over(struct tree *tree);
/*
 * Declares that the child `pid` is not part of the job. The child is then not
 * signalled, and tree_is_gone does not require it to have exited. If /proc
 * cannot list our children, however, tree_is_gone waits for this child too,
 * unless it was created by clone_child_fork.
 */
void tree_exclude(struct tree *tree, pid_t pid);
/* Sets the command's process. The process must not have been reaped yet,
 * because its pid could otherwise have been reused. */
void tree_set_job(struct tree *tree, pid_t job);
/* Forgets the command's process. Call this when the guardian has reported that
 * the command has exited. */
void tree_forget_job(struct tree *tree);

/* A state change of one of our children, which include the orphans that we have
 * adopted. */
struct tree_change {
    pid_t pid;
    enum { TREE_ENDED, TREE_STOPPED, TREE_CONTINUED } what;
    /* For TREE_ENDED, the status as in a shell's $?, which is 128+n after
     * signal n. For TREE_STOPPED, the signal number. */
    int status;
    bool by_signal;
};
/*
 * Puts the next state change of a child into *change, without blocking. Returns
 * false if there is none. A child that has exited is reaped only by the
 * following call, so that its pid cannot be reused while the caller handles the
 * change.
 */
bool tree_next_change(struct tree *tree, struct tree_change *change);
/*
 * Reaps all children that have exited, and discards their statuses. Call this
 * only while no job runs. As pid 1 of a container, lockrun inherits orphans at
 * any time.
 */
void tree_reap_children(void);

/*
 * Whether the kernel reports that no process of the job is left. If so, this
 * also removes the cgroup. Call this after tree_next_change has returned false.
 */
bool tree_is_gone(struct tree *tree);
/* Like tree_is_gone, but checks only the cgroup. Use this when the guardian has
 * already seen its last child exit. */
bool tree_cgroup_is_gone(struct tree *tree);
/* Stops tracking processes that are deliberately left running. Their cgroup
 * stays, until cgroup_sweep in a later run finds it empty and more than an hour
 * old. */
void tree_leave_running(struct tree *tree);

/* Whether processes can be found through /proc. If /proc is missing or shows
 * another pid namespace, only the command itself and the cgroup are known. */
bool tree_can_walk(struct tree *tree);
/* Adds all processes of the job to `to`, in no particular order. This includes
 * zombies, and processes whose details /proc hides from us. */
void tree_collect(struct tree *tree, struct pids *to);
/*
 * Like tree_collect, but adds only the processes that are still running. If
 * tree_can_walk is false, no process is left out.
 */
void tree_list(struct tree *tree, struct pids *to);

/* Selects the processes of the job that get a signal. */
enum tree_whom {
    TREE_ALL,
    TREE_OTHER_GROUPS, /* all except those in our own process group */
    /* All except the guardians of lockruns that run inside the job. */
    TREE_NO_GUARDIANS
};
/*
 * Sends signal `number` once to each selected process. Processes that we are
 * not permitted to signal are added to `refused`. A process that is created
 * during the call may be missed.
 */
void tree_signal(struct tree *tree, int number, enum tree_whom whom,
                 struct pids *refused);
/* Sends signal `number` to each of the processes that still belongs to the job.
 * Those that we are not permitted to signal are added to `refused`. */
void tree_signal_each(struct tree *tree, const struct pids *pids, int number,
                      struct pids *refused);
/* Signals only the command itself. Returns false only if we are not permitted
 * to signal it. */
bool tree_signal_job(struct tree *tree, int number);
/*
 * Signals the process group of which the command is the leader. Sends nothing
 * and returns false if the signal would not reach the command, because the
 * command is gone, is in another group, or may not be signalled.
 */
bool tree_signal_group(struct tree *tree, int number);
/* Resumes stopped and frozen processes. */
void tree_resume(struct tree *tree);
/*
 * Sends SIGKILL to all processes of the job. Call this repeatedly until
 * tree_is_gone, to reach processes that were created in the meantime.
 *
 * The first call spares the guardians of lockruns that run inside the job.
 * Those guardians then record that their own jobs are dead, which frees their
 * keys. If we killed those guardians too, the keys would stay taken until their
 * leases expire.
 */
void tree_kill(struct tree *tree, struct pids *refused);

#endif
