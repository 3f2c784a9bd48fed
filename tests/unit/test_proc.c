/* SPDX-License-Identifier: Apache-2.0 */
/* Tests base/proc.h: reading information about processes from /proc. */
#include "base/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tests/lib/cmocka_all.h"

static void a_file_is_read_up_to_the_room(void **state)
{
    char text[8];
    int dir = open("/proc/self", O_PATH | O_CLOEXEC);

    (void)state;
    assert_int_equal(hf_proc_read("/proc/self/status", text, 7), 6);
    assert_string_equal(text, "Name:\t");
    assert_int_equal(hf_proc_read_at(dir, "status", text, 6), 5);
    assert_string_equal(text, "Name:");
    assert_int_equal(hf_proc_read("/proc/self/none", text, 8), -ENOENT);
    assert_string_equal(text, "");
    assert_int_equal(hf_proc_read("/proc/self", text, 8), -EISDIR);
    close(dir);
}

/*
 * Fork a stopped child whose name imitates the fields that follow the name in
 * /proc/PID/stat, to mislead a careless parser.
 */
static pid_t start(void)
{
    pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        prctl(PR_SET_NAME, "a) Z 1 (b) 2");
        raise(SIGSTOP);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, NULL, WUNTRACED), pid);
    return pid;
}

static void a_process_is_described(void **state)
{
    struct hf_proc_status about;
    struct timespec now;
    pid_t pid = start();
    uint64_t ticks;
    siginfo_t info;

    (void)state;
    assert_true(hf_proc_status(pid, &about));
    assert_int_equal(about.state, 'T');
    assert_int_equal(about.parent, getpid());
    assert_string_equal(about.name, "a) Z 1 (b) 2");
    assert_false(about.is_over || about.is_thread_ending);
    clock_gettime(CLOCK_BOOTTIME, &now);
    ticks = (uint64_t)(now.tv_sec * sysconf(_SC_CLK_TCK));
    assert_in_range(about.start, ticks - 60 * 100, ticks + 100);

    /* Let the child exit without reaping it, so that it is a zombie. */
    kill(pid, SIGCONT);
    assert_int_equal(waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT), 0);
    assert_true(hf_proc_status(pid, &about));
    assert_int_equal(about.state, 'Z');
    assert_true(about.is_over && about.is_thread_ending);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    assert_false(hf_proc_status(pid, &about));
}

static void a_reused_pid_is_younger_than_what_had_it(void **state)
{
    struct hf_proc_status about;

    (void)state;
    assert_true(hf_proc_status(getpid(), &about));
    assert_false(hf_proc_is_younger(&about, 0));
    /* Every process is younger than the largest possible age. */
    assert_true(hf_proc_is_younger(&about, INT64_MAX));
}

/* The child runs in a new pid namespace, but still sees the parent's /proc. */
static void the_proc_of_another_namespace_is_not_ours(void **state)
{
    int status;
    pid_t pid;

    (void)state;
    assert_true(hf_proc_is_ours());
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        if (unshare(CLONE_NEWUSER | CLONE_NEWPID))
            _exit(77);
        pid = fork();
        if (pid == 0)
            _exit(hf_proc_is_ours());
        _exit(pid > 0 && waitpid(pid, &status, 0) == pid ? WEXITSTATUS(status)
                                                         : 2);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (WEXITSTATUS(status) == 77)
        skip();
    assert_int_equal(WEXITSTATUS(status), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_is_read_up_to_the_room),
        cmocka_unit_test(a_process_is_described),
        cmocka_unit_test(a_reused_pid_is_younger_than_what_had_it),
        cmocka_unit_test(the_proc_of_another_namespace_is_not_ours),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
