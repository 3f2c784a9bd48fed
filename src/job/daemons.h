/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells daemons that a job has started, such as gpg-agent or the control master
 * of ssh, from processes that still do its work. A daemon has left the job's
 * session, and has closed what it inherited: the job's standard output and
 * standard error, and the *marker*.
 *
 * The marker is the write end of a pipe that the command inherits, as it would
 * inherit the lock file from flock(1). The kernel tells the read end when the
 * last copy is closed. So as long as flock would hold its lock, there is a
 * process that is not a daemon.
 */
#ifndef HF_JOB_DAEMONS_H
#define HF_JOB_DAEMONS_H

#include <stdbool.h>

#include "job/tree.h"

struct daemons {
    /* The read end, which polls POLLHUP when the marker is closed everywhere.
     * -1: that was noticed, or there is no marker. */
    int fd;
    bool is_marker_closed;
    /* The pipe that replaces standard output and error in the job; 0: the job
     * has ours. */
    ino_t output_pipe;
};

/*
 * Call this before the command is started. `output_fd` is as in struct spawn.
 * Returns the marker, which the caller passes to the command and then closes.
 * Returns -1 if there is no pipe to be had; then no process counts as a daemon.
 */
int daemons_prepare(struct daemons *daemons, int output_fd);
void daemons_clear(struct daemons *daemons);

/* Whether the last copy of the marker is closed. Does not block. */
bool daemons_marker_is_closed(struct daemons *daemons);
/* Whether the job has processes left, and each of them has left its session.
 * False if that is unknown. */
bool daemons_all_detached(struct tree *tree);
/* The same, and each of them is a daemon. */
bool daemons_only(struct daemons *daemons, struct tree *tree);

#endif
