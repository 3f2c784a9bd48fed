/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Environment variables with which a service manager passes something to a
 * single process, named by pid: sockets (LISTEN_PID) and a watchdog
 * (WATCHDOG_PID). What it passed to lockrun is meant for the command, so these
 * get the command's pid instead; variables that name another process stay
 * unchanged. Used by supervise.c and spawn.c.
 */
#ifndef HF_JOB_SOCKET_ACTIVATION_H
#define HF_JOB_SOCKET_ACTIVATION_H

#include <sys/types.h>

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

#endif
