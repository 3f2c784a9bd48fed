/* SPDX-License-Identifier: Apache-2.0 */
/*
 * usage: stand WHOSE NTH WITH MS FILE COMMAND [ARGUMENT...]
 *
 * Runs COMMAND (a lockrun) in its own process group, and stops it after a
 * process has made its NTH system call. WHOSE selects the process: `lockrun`,
 * `guardian` (the process between lockrun and the job), or `command`, the
 * process that will become the job's command (counted until execve, and only
 * without a cgroup, where it is forked). WITH selects what is stopped: `one`
 * (that process), `group` (lockrun's process group) or `all` (the guardian and
 * the job as well).
 *
 * When everything is stopped, this program creates FILE. After MS milliseconds
 * it continues all processes and creates FILE.on. Its exit status is that of
 * COMMAND, or 128+n after a signal. If the selected process never reached its
 * NTH call, a status of 0 is replaced by 200. If this program itself fails, the
 * status is 201.
 *
 * The stopped processes are not traced any more, so their state is a normal T.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { ENDED_BEFORE = 200, FAILED = 201, CHILDREN_MAX = 64 };
/*
 * The processes that WHOSE can select. Each value is the number of forks
 * between lockrun and that process.
 */
enum { LOCKRUN, GUARDIAN, COMMAND };

static void check(bool is_good, const char *what)
{
    if (is_good)
        return;
    fprintf(stderr, "stand: %s: %s\n", what, strerror(errno));
    exit(FAILED);
}

/* Parse a decimal number. Returns 0 if the text does not begin with one. */
static long number_of(const char *text)
{
    char *end;
    long number;

    errno = 0;
    number = strtol(text, &end, 10);
    return errno || end == text ? 0 : number;
}

static void rest(long ms)
{
    const struct timespec span = {ms / 1000, ms % 1000 * 1000000};

    (void)nanosleep(&span, NULL);
}

static int status_of(int status)
{
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static void make_file(const char *path, const char *suffix)
{
    char name[4096];
    int fd;

    snprintf(name, sizeof(name), "%s%s", path, suffix);
    fd = open(name, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    check(fd >= 0, name);
    close(fd);
}

/*
 * Fork the process for the command. It waits before its exec until the caller
 * closes the descriptor *gate.
 */
static pid_t begin(char **command, int *gate)
{
    int ends[2];
    char byte;
    pid_t pid;

    check(!pipe2(ends, O_CLOEXEC), "pipe2");
    pid = fork();
    check(pid >= 0, "fork");
    if (pid) {
        close(ends[0]);
        *gate = ends[1];
        return pid;
    }
    close(ends[1]);
    (void)setsid();
    (void)!read(ends[0], &byte, 1);
    execvp(command[0], command);
    fprintf(stderr, "stand: %s: %s\n", command[0], strerror(errno));
    _exit(FAILED);
}

static long options_for(int forks)
{
    return PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACEEXEC |
           (forks > 0 ? PTRACE_O_TRACEFORK : 0);
}

static void seize(pid_t pid, int gate, int forks)
{
    check(!ptrace(PTRACE_SEIZE, pid, NULL, options_for(forks)), "PTRACE_SEIZE");
    close(gate);
}

/* Stop tracing `pid` and trace its first child instead. */
static pid_t take_child(pid_t pid, int forks)
{
    unsigned long child;
    int status;

    check(!ptrace(PTRACE_GETEVENTMSG, pid, NULL, &child), "PTRACE_GETEVENTMSG");
    check(waitpid((pid_t)child, &status, __WALL) > 0, "waitpid");
    check(!ptrace(PTRACE_SETOPTIONS, child, NULL, options_for(forks)),
          "PTRACE_SETOPTIONS");
    check(!ptrace(PTRACE_DETACH, pid, NULL, 0), "PTRACE_DETACH");
    return (pid_t)child;
}

/*
 * Trace the selected process until it has finished its nth system call. Returns
 * false if it has ended before that, or has executed the job's command. *status
 * is its last wait status.
 */
static bool stop_at(pid_t *traced, int whose, long nth, int *status)
{
    int forks = whose;
    bool has_begun = false;
    bool is_inside = false;
    long count = 0;

    for (;;) {
        int signal = 0;
        int event;

        check(waitpid(*traced, status, __WALL) > 0, "waitpid");
        if (!WIFSTOPPED(*status))
            return false;
        event = *status >> 16;
        if (WSTOPSIG(*status) == (SIGTRAP | 0x80)) {
            is_inside = !is_inside;
            if (has_begun && !is_inside && ++count == nth)
                break;
        } else if (event == PTRACE_EVENT_EXEC && whose == COMMAND && !forks) {
            check(!ptrace(PTRACE_DETACH, *traced, NULL, 0L), "PTRACE_DETACH");
            return false;
        } else if (event == PTRACE_EVENT_EXEC) {
            has_begun = whose == LOCKRUN;
        } else if (event == PTRACE_EVENT_FORK) {
            *traced = take_child(*traced, --forks);
            has_begun = forks == 0;
            is_inside = false;
        } else if (event == 0) {
            signal = WSTOPSIG(*status);
        }
        check(!ptrace(PTRACE_SYSCALL, *traced, NULL, (long)signal),
              "PTRACE_SYSCALL");
    }
    return true;
}

static void let_go_stopped(pid_t traced)
{
    check(!ptrace(PTRACE_DETACH, traced, NULL, (long)SIGSTOP), "PTRACE_DETACH");
}

static pid_t parent_of(const char *pid)
{
    char path[64];
    char text[512];
    const char *at;
    ssize_t got;
    int fd;

    snprintf(path, sizeof(path), "/proc/%.16s/stat", pid);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    got = read(fd, text, sizeof(text) - 1);
    close(fd);
    text[got < 0 ? 0 : got] = '\0';
    at = strrchr(text, ')');
    return at && strlen(at) > 4 ? (pid_t)number_of(at + 4) : 0;
}

static void signal_descendants(pid_t parent, int number)
{
    DIR *proc = opendir("/proc");
    struct dirent *entry;

    check(proc, "/proc");
    while ((entry = readdir(proc))) {
        pid_t pid = (pid_t)number_of(entry->d_name);

        if (pid > 0 && parent_of(entry->d_name) == parent) {
            (void)kill(pid, number);
            signal_descendants(pid, number);
        }
    }
    closedir(proc);
}

static void stop_others(pid_t lockrun, const char *with)
{
    int round;

    /*
     * A second round catches a process that was being forked during the first.
     */
    for (round = 0; round < 2; round++) {
        if (strcmp(with, "one"))
            (void)kill(-lockrun, SIGSTOP);
        if (!strcmp(with, "all"))
            signal_descendants(lockrun, SIGSTOP);
        rest(20);
    }
}

int main(int argc, char **argv)
{
    int whose = LOCKRUN;
    pid_t lockrun;
    pid_t traced;
    int status;
    int gate;

    if (argc < 7)
        return FAILED;
    if (!strcmp(argv[1], "guardian"))
        whose = GUARDIAN;
    else if (!strcmp(argv[1], "command"))
        whose = COMMAND;
    lockrun = traced = begin(argv + 6, &gate);
    seize(lockrun, gate, whose);
    if (!stop_at(&traced, whose, number_of(argv[2]), &status)) {
        if (traced != lockrun)
            check(waitpid(lockrun, &status, 0) > 0, "waitpid");
        return status_of(status) ? status_of(status) : ENDED_BEFORE;
    }
    /*
     * The order matters if the traced process is the one that will become the
     * job's command. That process is stopped last, because a running guardian
     * would resume it. Any other traced process is stopped first.
     */
    if (whose != COMMAND)
        let_go_stopped(traced);
    stop_others(lockrun, argv[3]);
    if (whose == COMMAND)
        let_go_stopped(traced);
    make_file(argv[5], "");
    rest(number_of(argv[4]));
    (void)kill(-lockrun, SIGCONT);
    signal_descendants(lockrun, SIGCONT);
    (void)kill(traced, SIGCONT);
    make_file(argv[5], ".on");
    check(waitpid(lockrun, &status, 0) > 0, "waitpid");
    return status_of(status);
}
