/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a small job under lockrun; see trial_job.h. */
#include "cmd/lockctl/doctor/trial_job.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/launch.h"
#include "subprocess/scratch.h"

enum { MESSAGES_MAX = 1 << 16 };

static _Noreturn void exec_lockrun(const char *folder, int messages_fd)
{
    const char *const words[] = {
        "lockrun", "--key=doctor", "--", "/bin/sh", "-c", ":", NULL};
    char store[SCRATCH_PATH_SIZE];
    char config[SCRATCH_PATH_SIZE];

    snprintf(store, sizeof(store), "%s/lock.db", folder);
    snprintf(config, sizeof(config), "%s/none.yaml", folder);
    if (dup2(messages_fd, STDERR_FILENO) >= 0 &&
        !setenv("HOLDFAST_STORE", store, 1) &&
        !setenv("HOLDFAST_CONFIG", config, 1) &&
        !setenv("HOLDFAST_CLASSES", folder, 1))
        hf_exec_tool(words);
    dprintf(messages_fd, "cannot run lockrun: %s", strerror(errno));
    _exit(127);
}

/* Waits for lockrun and returns its exit status. Puts that status and the first
 * line of lockrun's messages into `error`. */
static int wait_for_lockrun(pid_t lockrun, int messages_fd,
                            struct hf_error *error)
{
    struct hf_buf messages = HF_BUF_INIT(MESSAGES_MAX);
    const char *text;
    int status;

    (void)hf_read_all(messages_fd, &messages);
    status = hf_wait_child(lockrun);
    text = messages.size ? messages.data : "no message";
    (void)hf_error_set(error, HF_ERR_UNAVAILABLE,
                       "a trial job ended with %d: %.*s", status,
                       (int)strcspn(text, "\n"), text);
    hf_buf_clear(&messages);
    return status;
}

static int run_in_folder(const char *folder, struct hf_error *error)
{
    int status = -1;
    int ends[2];
    pid_t lockrun;

    if (pipe2(ends, O_CLOEXEC)) {
        (void)hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                 "cannot make a pipe");
        return -1;
    }
    lockrun = fork();
    if (lockrun == 0)
        exec_lockrun(folder, ends[1]);
    if (lockrun < 0)
        (void)hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                 "cannot start a process");
    close(ends[1]);
    if (lockrun > 0)
        status = wait_for_lockrun(lockrun, ends[0], error);
    close(ends[0]);
    return status;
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
