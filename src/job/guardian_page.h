/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Memory shared by lockrun and its guardian. Each member has one writer, named
 * below. When the guardian has news, it sends lockrun SIGCHLD. For guardian*.c
 * only.
 */
#ifndef HF_JOB_GUARDIAN_PAGE_H
#define HF_JOB_GUARDIAN_PAGE_H

#include <stdatomic.h>
#include <stdint.h>
#include <sys/types.h>

#include "job/guardian.h"
#include "job/received_signals.h"

enum guardian_stage {
    GUARDIAN_STARTING,
    GUARDIAN_FAILED, /* there is no job: spawn_errnum, exec_errnum */
    GUARDIAN_STARTED
};

/* The most severe thing that the guardian did on its own. */
enum guardian_deed {
    GUARDIAN_DID_NOTHING,
    GUARDIAN_ASKED, /* sent SIGTERM to the job */
    GUARDIAN_KILLED
};

struct guardian_page {
    /* Written by the guardian. The first three are valid once `stage` has
     * changed. */
    int spawn_errnum;
    int exec_errnum;
    pid_t job;
    _Atomic int stage; /* enum guardian_stage */
    _Atomic int deed;  /* enum guardian_deed */
    /* The command was killed before execve() was done. Set before `stage`. */
    _Atomic bool was_late;
    /*
     * The command's last state change: a counter, 8 bits for its kind (the enum
     * in struct tree_change) and 16 for the status. An exit is stored before
     * the process is reaped: as long as lockrun reads "running" here, the pid
     * is the command's.
     */
    _Atomic uint64_t change;
    /* No process of the job is left; or the command has exited and the others
     * were left running (has_let_go, which is set before is_gone). */
    _Atomic bool is_gone;
    _Atomic bool has_let_go;
    struct received received;

    /* Written by lockrun. Times are of the monotonic clock. */
    _Atomic int64_t term_at;
    _Atomic int64_t kill_at;
    _Atomic int64_t over_at;
    _Atomic bool has_asked;  /* SIGTERM or SIGKILL was sent to the job */
    _Atomic bool may_let_go; /* only daemons are left */
};

/* The guardian's own process: starts the command, detaches from everything of
 * the caller's, and watches the job. Runs in a child of the process `lockrun`
 * and ends that child. */
void guardian_watch(struct guardian_page *page,
                    const struct guardian_orders *orders,
                    const struct spawn *spawn, struct tree *tree, pid_t lockrun)
    __attribute__((noreturn));

#endif
