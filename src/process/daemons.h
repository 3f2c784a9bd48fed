/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Distinguishes daemons that a job has started, such as gpg-agent or the
 * control master of ssh, from processes that still do the job's work. A daemon
 * has left the job's POSIX session (see setsid(2)), and has closed the
 * descriptors that it inherited: the job's standard output and standard error,
 * and the *marker*.
 *
 * The marker is the write end of a pipe. The command inherits the marker just
 * as it would inherit the lock file from flock(1), and the read end reports
 * when the last copy is closed. lockrun keeps waiting while any process has the
 * marker open, just as flock's lock would stay held while any process has the
 * lock file open.
 */
#ifndef HF_PROCESS_DAEMONS_H
#define HF_PROCESS_DAEMONS_H

#include <stdbool.h>

#include "process/tree.h"

struct daemons {
    /*
     * The read end of the pipe, which reports POLLHUP when the last copy of the
     * marker is closed. It is -1 once we have noticed that, or if there is no
     * marker.
     */
    int fd;
    bool is_marker_closed;
    /* The inode of the pipe that replaces the job's standard output and
     * standard error, or 0 if the job writes to those of lockrun. */
    ino_t output_pipe;
};

/*
 * Creates the marker; call this before the command is started. `output_fd` is
 * the pipe that replaces the command's standard output and standard error, or 0
 * if they are not replaced. Returns the marker, which the caller passes to the
 * command and then closes. Returns -1 if the pipe cannot be created; no process
 * counts as a daemon then.
 */
int daemons_prepare(struct daemons *daemons, int output_fd);
/* Closes the read end of the pipe, if it is still open. */
void daemons_clear(struct daemons *daemons);

/* Whether the last copy of the marker is closed. Does not block. */
bool daemons_marker_is_closed(struct daemons *daemons);
/* Whether the job still has processes, and all of them except zombies have left
 * the job's POSIX session. Returns false if /proc cannot tell. */
bool daemons_all_detached(struct tree *tree);
/*
 * Whether the job still has running processes, and all of them are daemons.
 * Returns false if /proc cannot tell, and may return false if a process starts
 * or exits during the call. So the caller must ask again later, and a daemon
 * that forks without pause may never be recognised.
 */
bool daemons_only(struct daemons *daemons, struct tree *tree);

#endif
