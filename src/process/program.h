/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the command's program in the way that sh and env do. lockrun does this
 * before it requests the lock, so that a missing command is reported without
 * taking the lock. The file that finally runs is chosen later, by the execve(2)
 * calls in spawn.c.
 */
#ifndef HF_PROCESS_PROGRAM_H
#define HF_PROCESS_PROGRAM_H

#include <limits.h>
#include <stdbool.h>

#include "api/key.h"
#include "api/request.h"
#include "base/err.h"

struct program {
    const char *name; /* the command as the user wrote it */
    /*
     * The tail of PATH, starting at the directory in which the program was
     * found. spawn.c tries these directories in turn. NULL if `name` contains a
     * slash and so is the path itself.
     */
    const char *folders;
    /* program_clear frees the following two strings. */
    char *path; /* the first path to try */
    /* `path` made absolute, without resolving symbolic links. */
    char *absolute;
};

/*
 * Searches for the program `name` in `folders`, which is the value of PATH, or
 * NULL if PATH is not set. Returns 0, or an exit status with a message in
 * `error`: 126, 127 or the status of HF_ERR_NOMEM. Call program_clear in either
 * case. After an error, `absolute` is the path at which the program was
 * expected, or a copy of `name` if `name` has no slash. It is NULL if that
 * string could not be built.
 */
int program_find(struct program *program, const char *name, const char *folders,
                 struct hf_error *error);
/* Frees the strings that program_find has allocated. */
void program_clear(struct program *program);
/* Whether `path` is a directory; if so, sets a message in `error`. This check
 * is needed because program_find tests only for execute permission, and so
 * accepts a directory. */
bool program_is_folder(const char *path, struct hf_error *error);

/*
 * Builds the next candidate path: the first usable directory of the
 * colon-separated list `folders`, with `name` appended. Returns a pointer to
 * that directory's entry in `folders`, or NULL if there is none. Safe to call
 * in a child after fork().
 */
const char *program_next(const char *folders, const char *name,
                         char path[PATH_MAX]);

/*
 * Puts the path of the working directory into `to`. Prefers PWD, which keeps
 * symbolic links as the shell shows them, and falls back to getcwd(3). Returns
 * false and sets errno if the directory has no path any more.
 */
bool program_folder(char to[PATH_MAX]);

/* Makes `path` absolute as if `folder` were the working directory, without
 * looking at any file. `folder` may be `absolute` itself. Returns false and
 * sets errno if the result is too long. */
bool program_join(const char *folder, const char *path,
                  char absolute[PATH_MAX]);

/*
 * Describes the command for other users who look at the lock. The description
 * is the program's path, plus the first argument if that is a file, such as the
 * script of an interpreter. Other arguments are never included, because they
 * may contain passwords.
 */
void program_describe(const struct program *program, char *const *argv,
                      char to[HF_PROGRAM_SIZE]);

/* Whether the program is known to start its work outside of our process tree,
 * where our signals do not reach it. Examples are docker, ssh and at. */
bool program_runs_work_elsewhere(const char *absolute);
/* Whether the program is setsid(1). */
bool program_is_setsid(const char *absolute);

#endif
