/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The job's process tree: finds all descendants of the command, signals and
 * kills them, and tells when the kernel reports that none is left. lockrun and
 * its guardian are subreapers, so setsid and double forks do not hide a
 * process. If a cgroup is available for the job, it kills everything in one
 * step. lockrun and the guardian have one struct tree each. Knows nothing of
 * leases. The rules are in docs/internals/process-tree.md.
 */
#ifndef HF_JOB_TREE_H
#define HF_JOB_TREE_H

#include <stdbool.h>
#include <sys/types.h>

#include "job/pids.h"

/*
 * cgroup.c: the job's own control group (version 2 only), a child of lockrun's
 * cgroup. The kernel then knows all processes of the job, kills them in one
 * step and reports when none is left. It is optional: where the kernel or the
 * system's settings do not permit it, tree.c works without it.
 */

struct cgroup {
    int fd;       /* its directory; -1: none */
    char *folder; /* its path until cgroup_clear; NULL: none */
};

/* Frees the memory; the cgroup itself stays. */
void cgroup_clear(struct cgroup *cgroup);
/*
 * Creates a cgroup named after the session. Call it once. On failure returns an
 * errno and what failed in *what (static text); `cgroup->fd` is then -1.
 */
int cgroup_make(struct cgroup *cgroup, const char *session, const char **what);
/* Whether the kernel reports no process in the cgroup or below it. */
bool cgroup_is_empty(const struct cgroup *cgroup);
/*
 * A descriptor that polls POLLPRI when cgroup_is_empty may have changed:
 * initially, and again until cgroup_events_take. The caller closes it. -1 on
 * failure.
 */
int cgroup_events_fd(const struct cgroup *cgroup);
/*
 * Call this before cgroup_is_empty, so that later changes are polled again.
 * Closes the descriptor and sets it to -1 when the cgroup is gone; does nothing
 * for -1.
 */
void cgroup_events_take(int *events_fd);
/* Kills all processes in the cgroup, frozen ones too. False: not supported. */
bool cgroup_kill(const struct cgroup *cgroup);
void cgroup_thaw(const struct cgroup *cgroup);
/* Adds the processes in the cgroup itself, not those in groups below it. */
void cgroup_list(const struct cgroup *cgroup, struct pids *pids);
/*
 * Removes the cgroup, and those that the job created in it. True: it is gone;
 * the kernel removes a cgroup only when it has no processes.
 */
bool cgroup_remove(struct cgroup *cgroup);
/*
 * Removes empty sibling cgroups that killed lockruns left behind an hour ago or
 * longer. Call it now and then.
 */
void cgroup_sweep(const struct cgroup *cgroup);

/* The name of each guardian in /proc. */
#define GUARDIAN_NAME "holdfast-guard"

struct tree {
    struct cgroup cgroup;  /* fd -1: none */
    struct pids strangers; /* children that are not part of the job: those that
                              lockrun inherited, and tree_spare */
    pid_t guardian;        /* a child, not part of the job; 0: none */
    pid_t job;             /* until its exit is reported; 0: none */
    int job_fd;            /* pidfd of it, or -1 */
    pid_t told;            /* its exit was reported; the next call reaps it */
    bool has_children;     /* at the last waitid() */
    bool has_spared;       /* see tree_kill */
    bool can_walk;         /* /proc shows our processes */
    bool walk_is_known;
};

/* Call this before the job is started. Never fails: unavailable features are
 * not used. */
void tree_init(struct tree *tree);
void tree_clear(struct tree *tree);
/* Call this in a child that will watch the same tree, before the job is
 * started. */
void tree_take_over(struct tree *tree);
/* Excludes a new child from the job. */
void tree_spare(struct tree *tree, pid_t pid);
/* Sets the command's process, whose exit was not reported yet. */
void tree_set_job(struct tree *tree, pid_t job);
/* Call this when the guardian has reported its exit. */
void tree_forget_job(struct tree *tree);

/* A state change of a child, including orphans that we inherited. */
struct tree_change {
    pid_t pid;
    enum { TREE_ENDED, TREE_STOPPED, TREE_WENT_ON } what;
    int status; /* ENDED: as in a shell's $?, 128+n for signal n. STOPPED: n */
    bool by_signal;
};
/*
 * Returns the next state change; does not block. False: there is none. An
 * exited child is reaped by the call after the one that reported it, so that
 * its pid cannot be reused before that.
 */
bool tree_next_change(struct tree *tree, struct tree_change *change);

/*
 * Whether the kernel reports that no process is left. Call it after
 * tree_next_change has returned false. Removes the cgroup if so.
 */
bool tree_is_gone(struct tree *tree);
/* The same for the cgroup only: the guardian has seen the last child exit. */
bool tree_cgroup_is_gone(struct tree *tree);
/* Stops watching processes that are left running. The cgroup stays, and a later
 * run removes it when it is empty. */
void tree_let_go(struct tree *tree);

/* Whether processes can be found through /proc. If /proc is missing or shows
 * another pid namespace, only the command itself and the cgroup are known. */
bool tree_can_walk(struct tree *tree);
/* Adds all processes, unsorted; also zombies, and those that /proc hides. */
void tree_collect(struct tree *tree, struct pids *to);
/* Lists all running processes, unsorted; without zombies. */
void tree_list(struct tree *tree, struct pids *to);

/* Who gets a signal. */
enum tree_whom {
    TREE_ALL,
    TREE_OTHER_GROUPS, /* all but our own process group */
    TREE_NO_GUARDIANS  /* all but the guardians of lockruns inside the job */
};
/*
 * Signals each process once; adds those that we are not permitted to signal to
 * `refused`. May miss processes that are created meanwhile.
 */
void tree_signal(struct tree *tree, int number, enum tree_whom whom,
                 struct pids *refused);
/* Signals one process, if it still belongs to the job. False: not permitted. */
bool tree_signal_one(struct tree *tree, pid_t pid, int number);
/* Signals the command itself only. False: not permitted. */
bool tree_signal_job(struct tree *tree, int number);
/* Resumes stopped and frozen processes. */
void tree_wake(struct tree *tree);
/*
 * Kills all processes. Call it again until tree_is_gone, to reach those that
 * were created meanwhile. The first call spares the guardians of lockruns
 * inside the job: as soon as their own jobs are dead they record that, and
 * their keys are free. Nobody else could, and the keys would stay taken for a
 * TTL.
 */
void tree_kill(struct tree *tree, struct pids *refused);

#endif
