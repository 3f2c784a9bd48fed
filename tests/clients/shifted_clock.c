/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a program whose CLOCK_BOOTTIME jumps ahead by an hour once FILE exists,
 * as after a suspension. Its other clocks and its timers are unaffected. The
 * system call is intercepted with seccomp, because LD_PRELOAD does not work for
 * a Go program, and a time namespace cannot be shifted while it has processes.
 * This program runs until it is killed.
 *
 * usage: shifted_clock FILE PROGRAM [ARGUMENT...]
 */
#include <err.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define LOAD(member)                                                           \
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, member))

/*
 * Install a seccomp filter for clock_gettime(CLOCK_BOOTTIME). Returns the
 * descriptor on which the intercepted calls arrive, or -1.
 */
static int intercept_boottime(void)
{
    struct sock_filter filter[] = {
        LOAD(nr),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clock_gettime, 0, 3),
        LOAD(args),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, CLOCK_BOOTTIME, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog program = {sizeof(filter) / sizeof(filter[0]),
                                       filter};

    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        return -1;
    return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                        SECCOMP_FILTER_FLAG_NEW_LISTENER, &program);
}

static void answer(int listener, const char *file)
{
    struct seccomp_notif call = {0};
    struct seccomp_notif_resp result = {0};
    struct timespec now;
    struct iovec from = {&now, sizeof(now)}, to = from;

    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0)
        return;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    if (access(file, F_OK) == 0)
        now.tv_sec += 3600;
    to.iov_base = (void *)(uintptr_t)call.data.args[1];
    if (process_vm_writev((pid_t)call.pid, &from, 1, &to, 1, 0) < 0)
        warn("process_vm_writev");
    result.id = call.id;
    (void)ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &result);
}

int main(int argc, char **argv)
{
    int listener;
    pid_t child;

    if (argc < 3)
        errx(64, "usage: shifted_clock FILE PROGRAM [ARGUMENT...]");
    listener = intercept_boottime();
    if (listener < 0)
        err(1, "seccomp");
    child = fork();
    if (child == 0)
        execvp(argv[2], argv + 2);
    if (child <= 0)
        err(1, "%s", argv[2]);
    for (;;)
        answer(listener, argv[1]);
}
