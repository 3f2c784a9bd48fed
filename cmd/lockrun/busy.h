/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describes the holder of a key in one line for people. The text is the same
 * when lockrun gives up, with --watch and with --dry-run.
 */
#ifndef LOCKRUN_BUSY_H
#define LOCKRUN_BUSY_H

#include "api/request.h"
#include "base/buf.h"
#include "base/sys.h"
#include "base/time.h"
#include "client/open.h"

/* Longer descriptions are truncated. */
enum { BUSY_BYTES_MAX = 1500 };

/* The pid namespace of this process, to tell whether a recorded pid is valid
 * here; 0 if the kernel does not say. */
uint64_t busy_pid_namespace(void);

/*
 * Puts all holders of `key` and at least the first waiter into request->infos;
 * none if the store does not answer. Opens the store a second time, because the
 * session uses the first. The caller clears *request.
 */
void busy_show(const struct hf_open_options *store, const char *key,
               struct hf_sys *sys, struct hf_request *request);

/*
 * Asks the store for the lease of this hold. Without an answer *info stays as
 * it is. Opens the store a second time, so call it only before giving up.
 */
void busy_look(const struct hf_open_options *store, const char *key,
               struct hf_sys *sys, struct hf_hold_info *info);

/* Whether the recorded pid is that of a process in this pid namespace. */
bool busy_is_here(const struct hf_hold_info *info);

/* Whether the lockrun that holds the key was killed. Known only for a lockrun
 * in this pid namespace. */
bool busy_is_dying(const struct hf_hold_info *info);

/*
 * Appends "is held by PROGRAM (pid N, user U) on HOST since T (S ago), note
 * \"...\"". The command's arguments are private and never shown. If the lease
 * is known and only leftover processes of the job hold the key, the text says
 * so.
 */
void busy_describe(const struct hf_hold_info *info, struct hf_sys *sys,
                   struct hf_buf *to);
/* Whether a run would get the key in spite of this record. */
bool busy_is_over(const struct hf_hold_info *info);

#endif
