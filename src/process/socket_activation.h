/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A service manager passes sockets and a watchdog to a single process, which it
 * names by pid in the variables LISTEN_PID and WATCHDOG_PID. The sockets and
 * the watchdog that lockrun receives are meant for lockrun's command, so this
 * module replaces lockrun's pid in these variables with the command's.
 * Variables that name another process stay unchanged.
 */
#ifndef HF_PROCESS_SOCKET_ACTIVATION_H
#define HF_PROCESS_SOCKET_ACTIVATION_H

#include <sys/types.h>

enum { ACTIVATION_MAX = 2, ACTIVATION_BYTES = 32 };

struct activation {
    int count;
    struct {
        char text[ACTIVATION_BYTES]; /* NAME=PID */
        char *number;                /* points to the PID within `text` */
    } list[ACTIVATION_MAX];
};

/*
 * Searches `environment`, a list for execve(2), for LISTEN_PID and
 * WATCHDOG_PID. If such a variable has the pid `lockrun` as its value, its
 * entry is replaced with a pointer to a writable copy in `activation`. So
 * `activation` must live as long as the list. If LISTEN_PID is replaced, this
 * function also removes LISTEN_PIDFDID, which identifies the same process in
 * another way.
 */
void activation_find(struct activation *activation, char **environment,
                     pid_t lockrun);
/*
 * Writes `pid` into the variables that activation_find has found. Calls no
 * other function, so that it is safe in a child that shares its parent's
 * memory.
 */
void activation_set_pid(struct activation *activation, pid_t pid);

#endif
