/* SPDX-License-Identifier: Apache-2.0 */
/* Runs other programs; see child.h. */
#include "subprocess/child.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/file.h"
#include "base/launch.h"

static void isolate_environment(void)
{
    static const char *const starts[] = {"ETCD",    "HOLDFAST_",     "LOCK_",
                                         "LISTEN_", "NOTIFY_SOCKET", NULL};
    char **to = environ;

    for (char **from = environ; *from; from++) {
        const char *const *start = starts;

        while (*start && strncmp(*from, *start, strlen(*start)) != 0)
            start++;
        if (!*start)
            *to++ = *from;
    }
    *to = NULL;
}

static pid_t fork_and_exec(const struct child *child, const char *const *argv,
                           int out, int log)
{
    char *const *words = (char *const *)(uintptr_t)argv;
    pid_t parent = getpid();
    pid_t pid;
    int in;

    /* Show the caller's progress before the program makes the user wait. */
    (void)fflush(stdout);
    pid = fork();
    if (pid != 0)
        return pid;
    in = child->in ? child->in : open("/dev/null", O_RDONLY | O_CLOEXEC);
    /* Go on if the kernel refuses this, so that a trial job can report it. */
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent || in < 0 || lseek(in, 0, SEEK_SET) < 0 ||
        dup2(in, STDIN_FILENO) < 0 || dup2(out, STDOUT_FILENO) < 0 ||
        dup2(log, STDERR_FILENO) < 0)
        _exit(126);
    if (child->is_isolated)
        isolate_environment();
    for (const char *const *at = child->variables; at && *at; at += 2) {
        if (setenv(at[0], at[1], 1))
            _exit(126);
    }
    if (child->is_ours)
        hf_exec_tool(argv);
    else
        execvp(words[0], words);
    dprintf(STDERR_FILENO, "%s; is it installed, and in PATH?\n",
            strerror(errno));
    _exit(127);
}

pid_t child_start(const struct child *child, const char *const *argv)
{
    return fork_and_exec(child, argv, child->out,
                         child->log ? child->log : child->out);
}

/* Reads the result of child_call's process from the pipe `fd`. */
static enum hf_err await_result(pid_t pid, int fd, const char *what,
                                int limit_s, struct hf_error *error)
{
    struct pollfd result = {.fd = fd, .events = POLLIN};
    struct hf_error received;
    int ready;

    do
        ready = poll(&result, 1, limit_s * 1000);
    while (ready < 0 && errno == EINTR);
    if (ready <= 0) {
        /* Do not wait for it: some file systems delay even SIGKILL. */
        (void)kill(pid, SIGKILL);
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "%s has not answered for %d s; is its file server down?", what,
            limit_s);
    }
    /* It has finished, but its user may have stopped it before its exit. */
    child_stop(pid);
    if (read(fd, &received, sizeof(received)) != sizeof(received))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the process that used %s has died", what);
    if (received.code)
        *error = received;
    return received.code;
}

enum hf_err child_call(enum hf_err (*function)(const void *argument,
                                               struct hf_error *error),
                       const void *argument, const char *what, int limit_s,
                       struct hf_error *error)
{
    pid_t parent = getpid();
    enum hf_err err;
    int ends[2];
    pid_t pid;

    if (pipe2(ends, O_CLOEXEC))
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "no pipe to use %s", what);
    pid = fork();
    if (pid == 0) {
        struct hf_error result = {.code = HF_ERR_OK};
        int null = open("/dev/null", O_WRONLY | O_CLOEXEC);

        /* A child that hangs must not keep the reader of our output waiting. */
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent ||
            null < 0 || dup2(null, STDOUT_FILENO) < 0 ||
            dup2(null, STDERR_FILENO) < 0)
            _exit(126);
        result.code = function(argument, &result);
        _exit(hf_write_all(ends[1], &result, sizeof(result)) != 0);
    }
    err = pid < 0 ? hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                       "no process to use %s", what)
                  : HF_ERR_OK;
    close(ends[1]);
    if (!err)
        err = await_result(pid, ends[0], what, limit_s, error);
    close(ends[0]);
    return err;
}

void child_stop(pid_t pid)
{
    if (pid > 0 && kill(pid, SIGKILL) == 0)
        (void)hf_wait_child(pid);
}

enum hf_err child_memory_file(const void *data, size_t size, int *fd,
                              struct hf_error *error)
{
    int errnum;

    *fd = memfd_create("data", MFD_CLOEXEC);
    errnum = *fd < 0 ? errno : hf_write_all(*fd, data, size);
    if (!errnum)
        return HF_ERR_OK;
    if (*fd >= 0)
        close(*fd);
    *fd = 0;
    return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                              "cannot create a file in memory");
}

void child_add_quoted(struct hf_buf *to, const char *before, const char *text)
{
    (void)hf_buf_printf(to, "%s'", before);
    for (; *text; text++) {
        if (*text == '\'')
            (void)hf_buf_add_str(to, "'\\''");
        else
            (void)hf_buf_add(to, text, 1);
    }
    (void)hf_buf_add(to, "'", 1);
}

/* Reads text from `fd`, starting at the offset `from`, and removes any trailing
 * newlines. */
static void read_text(int fd, off_t from, char *to, size_t room)
{
    ssize_t size = pread(fd, to, room - 1, from);

    while (size > 0 && to[size - 1] == '\n')
        size--;
    to[size > 0 ? size : 0] = '\0';
}

static void read_end(int fd, char *to, size_t room)
{
    off_t from = lseek(fd, 0, SEEK_END) - (off_t)room + 1;

    read_text(fd, from > 0 ? from : 0, to, room);
}

enum hf_err child_explain(const char *name, int log, struct hf_error *error)
{
    char text[4096];
    const char *line;

    read_end(log, text, sizeof(text));
    line = strrchr(text, '\n');
    line = line ? line + 1 : text;
    return hf_error_set(error, HF_ERR_UNAVAILABLE, "%s: %.500s", name,
                        *line ? line : "failed without a message");
}

static enum hf_err explain_by_first_line(const char *name, int log,
                                         struct hf_error *error)
{
    char text[500];

    read_text(log, 0, text, sizeof(text));
    text[strcspn(text, "\n")] = '\0';
    if (strncmp(text, name, strlen(name)) == 0)
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "%s", text);
    return hf_error_set(error, HF_ERR_UNAVAILABLE, "%s: %s", name,
                        *text ? text : "failed without a message");
}

enum hf_err child_run(struct child *child, const char *const *argv,
                      struct hf_error *error)
{
    /* Capture the output in files rather than pipes. A daemon that the child
     * starts could keep a pipe open, and reading it would then never end. */
    int out = memfd_create("out", MFD_CLOEXEC);
    int log = memfd_create("log", MFD_CLOEXEC);
    enum hf_err err = HF_ERR_OK;
    pid_t pid = -1;

    child->status = -1;
    child->text[0] = child->messages[0] = '\0';
    if (out >= 0 && log >= 0)
        pid = fork_and_exec(child, argv, child->out ? child->out : out, log);
    if (pid < 0) {
        err = hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                 "cannot start %s", argv[0]);
    } else {
        child->status = hf_wait_child(pid);
        read_text(out, 0, child->text, sizeof(child->text));
        read_end(log, child->messages, sizeof(child->messages));
        if (child->status != 0)
            err = child->explains_first
                      ? explain_by_first_line(argv[0], log, error)
                      : child_explain(argv[0], log, error);
    }
    if (out >= 0)
        close(out);
    if (log >= 0)
        close(log);
    return err;
}
