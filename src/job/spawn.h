/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts the command. With a cgroup, on x86-64, the child is created in the
 * cgroup and shares its parent's memory until execve(). The parent is suspended
 * meanwhile and could not kill a child that hangs; but whoever takes over the
 * lease kills everything in the cgroup. Without a cgroup the parent must be
 * able to kill the child, so it uses fork(2). Called by guardian_watch.c only.
 */
#ifndef HF_JOB_SPAWN_H
#define HF_JOB_SPAWN_H

#include <stdbool.h>
#include <sys/types.h>

#include "job/program.h"
#include "job/signals.h"

/*
 * socket_activation.c: environment variables with which a service manager
 * passes something to a single process, named by pid: sockets (LISTEN_PID) and
 * a watchdog (WATCHDOG_PID). What it passed to lockrun is meant for the
 * command, so these get the command's pid instead; variables that name another
 * process stay unchanged. Used by supervise.c and spawn.c.
 */

enum { ACTIVATION_MAX = 2, ACTIVATION_BYTES = 32 };

struct activation {
    int count;
    struct {
        char text[ACTIVATION_BYTES]; /* NAME=PID */
        char *number;                /* the PID in `text` */
    } list[ACTIVATION_MAX];
};

/*
 * Finds the variables that name the pid `lockrun` in `environment`, a list for
 * execve(2), and replaces their entries by texts in `activation`, which must
 * live as long as the list. If LISTEN_PID is among them, removes
 * LISTEN_PIDFDID, which identifies the same process in another way.
 */
void activation_find(struct activation *activation, char **environment,
                     pid_t lockrun);
/* Makes them name `pid`. Calls no function, so that a child that shares its
 * parent's memory can use it. */
void activation_readdress(struct activation *activation, pid_t pid);

/* The lowest descriptor that the session file and the marker get in the job, if
 * possible. */
enum { INHERITED_FD_LEAST = 700 };

struct spawn {
    const struct program *program;
    char *const *argv;
    char *const *envp;
    struct activation
        *activation; /* variables in envp that get the command's pid */
    const struct signals *signals;
    int cgroup_fd;  /* directory of the cgroup to start in; -1: ours */
    int session_fd; /* inherited as a high descriptor; -1: none */
    int marker_fd;  /* the same; see job/daemons.h */
    int output_fd;  /* replaces standard output and error; 0: none does */
    /* Bit mask of the descriptors 0 to 2 that the caller had closed. */
    unsigned int closed;
};

struct spawn_watch {
    /* Called in the child right before execve(); false makes it fail with
     * ETIME. */
    bool (*may_start)(void *context);
    /* Called in the parent of a forked child, which has not called execve()
     * yet; must return when `fd` is readable or hung up. */
    void (*watch)(void *context, int fd, pid_t child);
    void *context;
};

/*
 * Returns 0 or the errno of creating a process. After 0, *pid is a child, and
 * *exec_errno is 0 or says why it could not become the command; such a child
 * exits by itself, and the caller must reap it. Files that the kernel cannot
 * execute are run by /bin/sh, as with execvp(3).
 */
int spawn_command(const struct spawn *spawn, const struct spawn_watch *watch,
                  pid_t *pid, int *exec_errno);

#endif
