/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds and starts Holdfast's other programs. One in the folder of the running
 * program comes first, so that a build works without being installed.
 */
#ifndef HF_BASE_LAUNCH_H
#define HF_BASE_LAUNCH_H

#include <limits.h>
#include <sys/types.h>

/* Where a helper is, or should be: here or in libexec. Returns `path`. */
const char *hf_helper_path(const char *name, char path[PATH_MAX]);

/* Replace this process with the public program argv[0], from here or from PATH.
 * Returns only if that fails, with errno set. */
void hf_exec_tool(const char *const *argv);

/* Wait for a child. Returns its exit status as a shell reports it, or -1. */
int hf_wait_child(pid_t child);

#endif
