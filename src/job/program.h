/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the command's program as sh and env do, before the key is requested: a
 * command that does not exist is reported without taking the key. Which file
 * runs in the end is decided by execve(2) (spawn.c).
 */
#ifndef HF_JOB_PROGRAM_H
#define HF_JOB_PROGRAM_H

#include <limits.h>
#include <stdbool.h>

#include "api/key.h"
#include "api/request.h"
#include "base/err.h"

struct program {
    const char *name; /* as given */
    /*
     * The part of PATH that starts with the directory in which the program was
     * found: execve(2) tries these in turn. NULL: `name` contains a slash and
     * is the path itself.
     */
    const char *folders;
    /* Both are freed by program_clear. */
    char *path;     /* the first path to try */
    char *absolute; /* the same as an absolute path, links kept */
};

/*
 * Searches `folders` (the value of PATH; NULL if it is not set) for `name`.
 * Returns 0, or an exit status with a message in `error`: 126, 127 or that of
 * NOMEM. Call program_clear in either case. After an error `absolute` is where
 * the program should have been, a name without a slash, or NULL.
 */
int program_find(struct program *program, const char *name, const char *folders,
                 struct hf_error *error);
void program_clear(struct program *program);
/* Whether the path is a directory, which the search accepts because its x bit
 * is set; then `error` says so. */
bool program_is_folder(const char *path, struct hf_error *error);

/*
 * Puts the next directory of `folders` with `name` appended into `path`.
 * Returns that part of `folders`, or NULL at the end. Calls only functions that
 * are safe in a child after vfork().
 */
const char *program_next(const char *folders, const char *name,
                         char path[PATH_MAX]);

/* The working directory as the shell shows it in PWD, with symbolic links; or
 * else as the kernel does. False: it has no path any more (errno). */
bool program_folder(char to[PATH_MAX]);

/*
 * Describes the command for others: the program, and its first argument if that
 * is a file, such as the script of an interpreter. Never other arguments, which
 * may contain passwords.
 */
void program_describe(const struct program *program, char *const *argv,
                      char to[HF_PROGRAM_SIZE]);

/* Whether the program starts its work elsewhere, where our signals do not reach
 * it (docker, ssh, at). */
bool program_sends_work_away(const char *absolute);

#endif
