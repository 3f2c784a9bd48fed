/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of job.h that starts the job: creates its cgroup, starts the
 * command, and explains a failure to start.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/pidfd.h"
#include "base/proc.h"
#include "cmd/lockrun/process/job.h"

/* Whether this run should remove the empty cgroups that earlier runs have left
 * behind. One run in sixteen does, chosen by the last hex digit of its random
 * session id. */
static bool is_due_to_sweep(const char *session)
{
    size_t size = strlen(session);

    return size > 0 && session[size - 1] == '0';
}

const char *job_make_cgroup(struct job *job, const char *session)
{
    const char *what = "";
    int errnum = cgroup_make(&job->tree.cgroup, session, &what);

    if (errnum) {
        say_step(job->say,
                 "running without a cgroup for the job (%s: %s); its processes "
                 "are tracked one by one",
                 what, strerror(errnum));
        return NULL;
    }
    if (is_due_to_sweep(session))
        cgroup_sweep(&job->tree.cgroup);
    say_step(job->say, "created a cgroup for the job: %s",
             job->tree.cgroup.folder);
    return job->tree.cgroup.folder;
}

void job_drop_cgroup(struct job *job)
{
    if (job->tree.cgroup.fd >= 0)
        (void)cgroup_remove(&job->tree.cgroup);
}

/* Reads the interpreter from the "#!" line of a script, so that an error
 * message can name the interpreter. */
static bool read_interpreter(const char *path, char to[128])
{
    char text[128];
    ssize_t size = hf_proc_read(path, text, sizeof(text));

    if (size < 3 || text[0] != '#' || text[1] != '!')
        return false;
    memcpy(to, text + 2, (size_t)size - 1);
    to[strcspn(to, "\n")] = '\0';
    return true;
}

static int explain_exec_error(const struct spawn *spawn, int errnum,
                              size_t words_added, struct hf_error *error)
{
    const char *path = spawn->program->path;
    char interpreter[128];
    bool is_missing = errnum == ENOENT || errnum == ENOTDIR ||
                      errnum == ELOOP || errnum == ENAMETOOLONG;

    if (errnum == E2BIG)
        (void)hf_error_set(
            error, HF_ERR_USAGE,
            "%s: argument list too long: arguments and environment exceed the "
            "kernel's limit; lockrun's LOCK_* variables take %zu bytes of it",
            path, words_added);
    else if (errnum == EACCES && program_is_folder(path, error))
        return 126;
    else if (errnum == ENOENT && !access(path, F_OK) &&
             read_interpreter(path, interpreter))
        (void)hf_error_set(
            error, HF_ERR_USAGE,
            "%s: the interpreter \"%s\" in its first line was not found%s",
            path, interpreter,
            strchr(interpreter, '\r')
                ? " (the line ends with a carriage return)"
                : "");
    else
        (void)hf_error_set_errno(error, HF_ERR_USAGE, errnum, "%s", path);
    return is_missing ? 127 : 126;
}

/* Whether the kernel refuses pidfd_open(2); if so, sets a message in `error`.
 * The guardian needs a pidfd to notice lockrun's exit. */
static bool lacks_pidfd(struct hf_error *error)
{
    int fd = hf_pidfd_open(getpid());

    if (fd >= 0) {
        close(fd);
        return false;
    }
    (void)hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                             "the kernel refuses pidfd_open(2), which lockrun "
                             "needs: use Linux 5.3 or newer, and allow the "
                             "call in the seccomp filter of this container or "
                             "service");
    return true;
}

/* Whether the kernel refuses subreapers; if so, sets a message in `error`. The
 * key would be released while orphans of the job are still running. */
static bool lacks_subreaper(struct hf_error *error)
{
    int errnum = tree_become_subreaper();

    if (!errnum)
        return false;
    (void)hf_error_set_errno(
        error, HF_ERR_UNAVAILABLE, errnum,
        "the kernel refuses PR_SET_CHILD_SUBREAPER, which lockrun needs to "
        "find the job's processes: run lockrun without an emulator such as "
        "qemu-user, and allow prctl(2) in the seccomp filter");
    return true;
}

/* Whether the cgroup may be the reason why a process could not be created. We
 * assume so for every error except a lack of memory, processes or
 * descriptors. */
static bool is_about_cgroup(int errnum)
{
    return errnum != EAGAIN && errnum != ENOMEM && errnum != EMFILE &&
           errnum != ENFILE;
}

int job_start(struct job *job, const struct guardian_options *options,
              struct spawn *spawn, size_t words_added, bool *needs_no_cgroup,
              struct hf_error *error)
{
    int exec_errnum = 0;
    int errnum;

    job->grace = options->grace;
    /* At a terminal the job must stay in our process group, because only one
     * group can read from the terminal, and a pager may be in ours. */
    job->has_own_group = spawn->has_own_group = !signals_have_terminal();
    spawn->cgroup_fd = job->tree.cgroup.fd;
    daemons_clear(&job->daemons);
    spawn->marker_fd = job->leftover == LEFTOVER_WAIT
                           ? daemons_prepare(&job->daemons, spawn->output_fd)
                           : -1;
    errnum = guardian_start(&job->guardian, options, spawn, &job->tree,
                            &job->pid, &exec_errnum);
    if (spawn->marker_fd >= 0)
        close(spawn->marker_fd);
    if (errnum == ETIME) {
        (void)hf_error_set(error, HF_ERR_LOST,
                           "lockrun was stalled (stopped or stuck) until the "
                           "lease was about to expire: %s was not started",
                           spawn->program->path);
        return hf_err_status(HF_ERR_LOST);
    }
    *needs_no_cgroup =
        errnum && spawn->cgroup_fd >= 0 && is_about_cgroup(errnum);
    if (*needs_no_cgroup) {
        say_step(job->say, "cannot start the job in its cgroup (%s)",
                 strerror(errnum));
        return 0;
    }
    if (errnum && (lacks_pidfd(error) || lacks_subreaper(error)))
        return hf_err_status(error->code);
    if (errnum) {
        (void)hf_error_set_errno(error, HF_ERR_USAGE, errnum,
                                 "cannot create a process for %s",
                                 spawn->program->path);
        return 126;
    }
    if (exec_errnum)
        return explain_exec_error(spawn, exec_errnum, words_added, error);
    if (job->pid)
        tree_set_job(&job->tree, job->pid);
    return 0;
}
