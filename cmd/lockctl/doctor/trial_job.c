/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a small job under lockrun; see trial_job.h. */
#include "cmd/lockctl/doctor/trial_job.h"

#include <signal.h>
#include <stdio.h>

#include "subprocess/child.h"
#include "subprocess/scratch.h"

static int run_in_folder(const char *folder, struct hf_error *error)
{
    char store[SCRATCH_PATH_SIZE];
    char config[SCRATCH_PATH_SIZE];
    struct child child = {.is_ours = true,
                          .explains_first = true,
                          .variables = CHILD_ARGV("HOLDFAST_STORE", store,
                                                  "HOLDFAST_CONFIG", config,
                                                  "HOLDFAST_CLASSES", folder)};

    snprintf(store, sizeof(store), "%s/lock.db", folder);
    snprintf(config, sizeof(config), "%s/none.yaml", folder);
    if (child_run(
            &child,
            CHILD_ARGV("lockrun", "--key=doctor", "--", "/bin/sh", "-c", ":"),
            error) &&
        child.status > 0)
        (void)hf_error_wrap(error, "a trial job ended with %d", child.status);
    return child.status;
}

int trial_job_run(struct hf_error *error)
{
    const struct sigaction usual = {.sa_handler = SIG_DFL};
    struct scratch scratch = {.cleaner = 0};
    int status;

    /* If our caller ignores SIGCHLD, the kernel would discard the status. */
    (void)sigaction(SIGCHLD, &usual, NULL);
    if (scratch_init(&scratch, error))
        return -1;
    status = run_in_folder(scratch.path, error);
    scratch_clear(&scratch);
    return status;
}
