/* SPDX-License-Identifier: Apache-2.0 */
/* Detects whether lockrun's output goes to cron; see mailed.h. */
#include "cmd/lockrun/mailed.h"

#include <sys/stat.h>
#include <unistd.h>

bool is_output_mailed(void)
{
    struct stat out;
    struct stat err;

    return !fstat(STDOUT_FILENO, &out) && !fstat(STDERR_FILENO, &err) &&
           out.st_dev == err.st_dev && out.st_ino == err.st_ino &&
           (S_ISFIFO(out.st_mode) || (S_ISREG(out.st_mode) && !out.st_nlink));
}
