/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockfence: makes a resource refuse stale writers. This program handles files
 * and pipelines itself. For the commands that need libpq or libcurl, it
 * executes lockfence-helper.
 */
#include <errno.h>
#include <unistd.h>

#include "base/launch.h"
#include "cmd/lockfence/frame.h"

/* Replace this process with lockfence-helper. Returns only if that fails. */
static enum hf_err exec_helper(const struct lockfence_run *run,
                               const char *part)
{
    char path[PATH_MAX];

    execv(hf_helper_path("lockfence-helper", path), run->argv);
    if (errno == ENOENT)
        return hf_error_set(run->error, HF_ERR_UNAVAILABLE,
                            "%s is not installed: %s is missing (it should "
                            "come with lockfence)",
                            part, path);
    return hf_error_set_errno(run->error, HF_ERR_UNAVAILABLE, errno,
                              "cannot start %s", path);
}

#define RUN_MAIN(function) function(run)
#define RUN_PG(function) exec_helper(run, "the PostgreSQL fence")
#define RUN_S3(function) exec_helper(run, "the S3 fence")

static enum hf_err run_command(enum lockfence_command command,
                               const struct lockfence_run *run)
{
    switch (command) {
#define LOCKFENCE_COMMAND(id, part, function, ...)                             \
    case LOCKFENCE_##id:                                                       \
        return RUN_##part(command_##function);
#include "cmd/lockfence/commands.def"
#undef LOCKFENCE_COMMAND
    }
    return hf_error_set(run->error, HF_ERR_INTERNAL, "no such command");
}

int main(int argc, char **argv)
{
    return frame_main(argc, argv, run_command);
}
