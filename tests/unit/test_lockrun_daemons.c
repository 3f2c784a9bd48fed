/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests daemons_only (process/daemons.h), which tells whether all running
 * processes of a job are daemons. A process that is not a daemon is called a
 * worker. The function lists the processes of the job twice, and the tests let
 * processes start or exit between the two lists. The processes are real. The
 * lists come from a replacement for src/process/tree.c, so that each test can
 * choose the moment of the change.
 */
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "process/daemons.h"
#include "tests/lib/cmocka_all.h"

static struct pids job;
static int lists_made;
static void (*before_second_list)(void);

bool tree_can_walk(struct tree *tree)
{
    (void)tree;
    return true;
}

void tree_collect(struct tree *tree, struct pids *to)
{
    (void)tree;
    if (++lists_made == 2 && before_second_list)
        before_second_list();
    for (size_t i = 0; i < job.count; i++)
        pids_add(to, job.list[i]);
}

/* Adds a process to the job, and waits until it has become a daemon. */
static void start_daemon(void)
{
    int ends[2];
    char byte;
    pid_t pid;

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        setsid();
        dup2(ends[1], STDOUT_FILENO);
        close(STDERR_FILENO);
        /*
         * Run another program. Under valgrind, this process has an extra copy
         * of the test's output descriptor, and a process that has the output
         * open does not count as a daemon.
         */
        execl("/bin/sh", "sh", "-c", "exec sleep 60 >&-", (char *)NULL);
        _exit(127);
    }
    pids_add(&job, pid);
    close(ends[1]);
    assert_int_equal(read(ends[0], &byte, 1), 0);
    close(ends[0]);
}

/* Kills the youngest process of the job, and leaves it as a zombie. */
static void kill_youngest(void)
{
    pid_t pid = job.list[job.count - 1];
    siginfo_t info;

    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT), 0);
}

static void add_zombie(void)
{
    start_daemon();
    kill_youngest();
}

static void reap_youngest(void)
{
    assert_true(waitpid(job.list[job.count - 1], NULL, 0) > 0);
}

/* Calls daemons_only, and runs `change`, if any, between the two lists. */
static bool has_only_daemons(void (*change)(void))
{
    struct daemons daemons = {.fd = -1, .is_marker_closed = true};
    struct tree tree = {.job_fd = -1, .guardian = getpid()};

    lists_made = 0;
    before_second_list = change;
    return daemons_only(&daemons, &tree);
}

static int end_job(void **state)
{
    (void)state;
    for (size_t i = 0; i < job.count; i++) {
        if (waitpid(job.list[i], NULL, WNOHANG) == 0) {
            kill(job.list[i], SIGKILL);
            waitpid(job.list[i], NULL, 0);
        }
    }
    pids_clear(&job);
    return 0;
}

static void zombies_are_accepted_only_beside_a_daemon(void **state)
{
    (void)state;
    add_zombie();
    assert_false(has_only_daemons(NULL));
    start_daemon();
    assert_true(has_only_daemons(NULL));
}

static void a_new_zombie_may_have_left_a_worker(void **state)
{
    (void)state;
    start_daemon();
    assert_false(has_only_daemons(add_zombie));
    assert_true(has_only_daemons(NULL));
}

static void a_daemon_that_exits_may_have_left_a_worker(void **state)
{
    (void)state;
    start_daemon();
    start_daemon();
    assert_false(has_only_daemons(kill_youngest));
    assert_true(has_only_daemons(NULL));
}

static void a_zombie_that_is_reaped_may_hide_a_worker(void **state)
{
    (void)state;
    start_daemon();
    add_zombie();
    assert_false(has_only_daemons(reap_youngest));
}

/*
 * Here the guardian is the test itself. The worker is a child of the guardian,
 * but is missing from both lists.
 */
static void a_worker_that_the_lists_miss_is_found(void **state)
{
    bool is_released;
    pid_t worker;

    (void)state;
    start_daemon();
    worker = fork();
    assert_true(worker >= 0);
    if (worker == 0) {
        sleep(60);
        _exit(0);
    }
    is_released = has_only_daemons(NULL);
    kill(worker, SIGKILL);
    waitpid(worker, NULL, 0);
    assert_false(is_released);
    assert_true(has_only_daemons(NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(zombies_are_accepted_only_beside_a_daemon,
                                  end_job),
        cmocka_unit_test_teardown(a_new_zombie_may_have_left_a_worker, end_job),
        cmocka_unit_test_teardown(a_daemon_that_exits_may_have_left_a_worker,
                                  end_job),
        cmocka_unit_test_teardown(a_zombie_that_is_reaped_may_hide_a_worker,
                                  end_job),
        cmocka_unit_test_teardown(a_worker_that_the_lists_miss_is_found,
                                  end_job),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
