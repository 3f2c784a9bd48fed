/* SPDX-License-Identifier: Apache-2.0 */
/* The signal sentinel, a process that only records the signals that its process
 * group receives; see signal_sentinel.h. */
#include "job/signal_sentinel.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/proc.h"
#include "job/clone_child.h"
#include "job/descriptors.h"
#include "job/proc.h"

static _Noreturn void record_signals(struct received *received,
                                     struct hf_sys *sys, pid_t lockrun)
{
    sigset_t all;
    siginfo_t info;

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != lockrun)
        _exit(0);
    hf_proc_rename("holdfast-group", lockrun);
    descriptors_close_all_but(NULL, 0);
    (void)!chdir("/");
    sigfillset(&all);
    for (;;) {
        int number = sigwaitinfo(&all, &info);

        if (number > 0)
            received_note(received, number, info.si_pid, sys->steady(sys));
    }
}

void sentinel_start(struct sentinel *sentinel, struct hf_sys *sys)
{
    pid_t lockrun = getpid();
    struct received *received =
        mmap(NULL, sizeof(*received), PROT_READ | PROT_WRITE,
             MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (received == MAP_FAILED)
        return;
    sentinel->pid = clone_child_fork();
    if (sentinel->pid == 0)
        record_signals(received, sys, lockrun);
    sentinel->received = received;
    if (sentinel->pid < 0)
        sentinel_stop(sentinel);
}

void sentinel_stop(struct sentinel *sentinel)
{
    if (!sentinel->received)
        return;
    if (sentinel->pid > 0) {
        (void)kill(sentinel->pid, SIGKILL);
        (void)TEMP_FAILURE_RETRY(waitpid(sentinel->pid, NULL, __WCLONE));
    }
    (void)munmap(sentinel->received, sizeof(*sentinel->received));
    *sentinel = (struct sentinel){.received = NULL};
}

void sentinel_resume(const struct sentinel *sentinel)
{
    if (sentinel->received)
        (void)kill(sentinel->pid, SIGCONT);
}

bool sentinel_received_signal(struct sentinel *sentinel, int number,
                              pid_t sender, struct hf_time since)
{
    return sentinel->received &&
           received_take(sentinel->received, sentinel->pid, number, sender,
                         since);
}
