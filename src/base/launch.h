/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds and starts Holdfast's other programs. A program in the same directory
 * as the running one is preferred, so that a build works without being
 * installed.
 */
#ifndef HF_BASE_LAUNCH_H
#define HF_BASE_LAUNCH_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

/*
 * Write the path of the helper program `name` to `path`, and return `path`. If
 * the helper is not next to the running program, this is its installed path in
 * libexec, which may not exist.
 */
const char *hf_helper_path(const char *name, char path[PATH_MAX]);

/*
 * Replace this process with the Holdfast tool argv[0], found next to the
 * running program or in PATH. Returns only if that fails, with errno set.
 */
void hf_exec_tool(const char *const *argv);

/* Wait for a child. Returns its exit status as a shell reports it, or -1. */
int hf_wait_child(pid_t child);

/* Get the absolute path of this program, even if an upgrade has replaced the
 * file since it was started. On failure, returns false and sets errno. */
bool hf_own_path(char path[PATH_MAX]);

#endif
