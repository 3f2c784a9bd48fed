/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inspects the holder of a key, and describes it in one line for people.
 * lockrun prints the same description when it gives up on a busy key, while it
 * waits with --verbose, and with --dry-run.
 */
#ifndef LOCKRUN_BUSY_H
#define LOCKRUN_BUSY_H

#include "api/request.h"
#include "base/buf.h"
#include "base/sys.h"
#include "base/time.h"

/* Longer descriptions are truncated. */
enum { BUSY_BYTES_MAX = 1500 };

/* Returns the inode number of our pid namespace, or 0 if it is unknown. A
 * recorded pid is meaningful only in the namespace in which it was recorded. */
uint64_t busy_pid_namespace(void);

/* Whether the holder runs on this host and in our pid namespace, so that its
 * recorded pid is meaningful here. */
bool busy_is_here(const struct hf_hold_info *info);

/* Whether the lockrun that holds the key has died or is exiting. Returns false
 * for a holder outside of our pid namespace, where we cannot tell. */
bool busy_is_dying(const struct hf_hold_info *info);

/*
 * Appends a description such as `is held by PROGRAM (pid N, user U) on HOST
 * since T (S ago), note "..."`. PROGRAM is the text that program_describe
 * returns. That text leaves out the command's arguments, except for the file
 * name of a script. If the holder's command has exited and the key is held only
 * because processes that it started may still be running, the description says
 * so.
 */
void busy_describe(const struct hf_hold_info *info, struct hf_sys *sys,
                   struct hf_buf *to);

#endif
