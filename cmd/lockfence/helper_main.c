/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockfence-helper: the commands that need libpq or libcurl. lockfence executes
 * this program with an unchanged command line.
 */
#include <signal.h>

#include "cmd/lockfence/frame.h"

#define RUN_MAIN(function)                                                     \
    hf_error_set(run->error, HF_ERR_USAGE,                                     \
                 "run lockfence instead: this helper lacks the command")
#define RUN_PG(function) function(run)

/*
 * The S3 commands ignore SIGPIPE, so that libcurl can report an error if the
 * store closes the connection during a write. The other commands must not
 * ignore SIGPIPE, because the child of `pg run` would then ignore it too.
 */
static const struct sigaction ignore = {.sa_handler = SIG_IGN};
#define RUN_S3(function) (sigaction(SIGPIPE, &ignore, NULL), function(run))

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
