/* SPDX-License-Identifier: Apache-2.0 */
/* Detects whether lockrun's output goes to cron; see mailed.h. */
#include "cmd/lockrun/messages/mailed.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_same_file(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

static bool is_read_by_cron(const struct stat *file)
{
    return S_ISFIFO(file->st_mode) ||
           (S_ISREG(file->st_mode) && !file->st_nlink);
}

bool is_output_mailed(void)
{
    struct stat out;
    struct stat err;

    return !fstat(STDOUT_FILENO, &out) && !fstat(STDERR_FILENO, &err) &&
           is_same_file(&out, &err) && is_read_by_cron(&out);
}

bool is_output_outside_lock(void)
{
    struct stat out;
    struct stat err;

    /* The first process of a container has two pipes too, but no shell. */
    if (getpid() == 1 || fstat(STDOUT_FILENO, &out) ||
        fstat(STDERR_FILENO, &err) || is_same_file(&out, &err) ||
        !is_read_by_cron(&err))
        return false;
    return S_ISFIFO(out.st_mode) ||
           (S_ISREG(out.st_mode) &&
            !(fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND));
}

bool is_output_one_stream(void)
{
    struct stat out;
    struct stat err;

    return !fstat(STDOUT_FILENO, &out) && !fstat(STDERR_FILENO, &err) &&
           is_same_file(&out, &err) && !isatty(STDOUT_FILENO);
}
