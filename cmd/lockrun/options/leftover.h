/* SPDX-License-Identifier: Apache-2.0 */
/*
 * --leftover: what happens to processes of the job that are still running when
 * the command has exited by itself. If lockrun itself ends the job, all
 * processes are ended, regardless of this option.
 */
#ifndef LOCKRUN_LEFTOVER_H
#define LOCKRUN_LEFTOVER_H

enum leftover {
    LEFTOVER_WAIT, /* keep the key until only daemons are left */
    LEFTOVER_KILL, /* send SIGTERM, and SIGKILL after the grace */
    LEFTOVER_LEAVE /* leave them running and release the key */
};

/* The values of --leftover, indexed by enum leftover and terminated by NULL. */
extern const char *const leftover_names[];

#endif
