/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests that lockrun never signals an unrelated process. A pid that was read
 * from /proc may have been reused by the time it is signalled. The tests run
 * process/tree.c on real processes, but with a simulated /proc that still lists
 * such a pid as part of the job.
 */
#include "process/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/proc.h"
#include "process/proc.h"
#include "tests/lib/cmocka_all.h"

int __wrap_hf_pidfd_open(pid_t pid);
int __wrap_hf_pidfd_signal(int fd, int number);

static pid_t listed; /* The pid that the simulated /proc lists as our child. */
static pid_t parent; /* The parent that the process `listed` really has now. */
/* The state of the process `listed`, as in /proc/PID/stat. */
static char state;
static bool is_pinned; /* A pidfd has been opened for the process `listed`. */
static bool was_looked_at_early;
/*
 * The simulated /proc also lists this many hidden children. A hidden process
 * appears among the children of its parent, but its own entry in /proc cannot
 * be read. The pids of these children follow HIDDEN_BASE. No real process has
 * such a pid.
 */
static int hidden_count;
enum { HIDDEN_BASE = 1 << 23 };
static int searches;       /* how often our children were listed */
static int hidden_signals; /* the signals that were sent to hidden children */
static int hidden_left;    /* `hidden_count` from the second search on */

/*
 * The pidfd calls are replaced, because valgrind does not support pidfd_open.
 */
int __wrap_hf_pidfd_open(pid_t pid)
{
    assert_true(pid == listed || pid > HIDDEN_BASE);
    is_pinned = true;
    return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

int __wrap_hf_pidfd_signal(int fd, int number)
{
    assert_true(fd >= 0 && is_pinned);
    if (listed)
        return kill(listed, number);
    hidden_signals++;
    return 0;
}

bool hf_proc_is_ours(void)
{
    return true;
}

bool proc_children(pid_t pid, struct pids *to)
{
    if (pid != getpid())
        return true;
    pids_add(to, listed);
    if (++searches > 1)
        hidden_count = hidden_left;
    for (int i = 1; i <= hidden_count; i++)
        pids_add(to, HIDDEN_BASE + i);
    return true;
}

bool hf_proc_status(pid_t pid, struct hf_proc_status *about)
{
    if (pid > HIDDEN_BASE)
        return false;
    assert_int_equal(pid, listed);
    was_looked_at_early = was_looked_at_early || !is_pinned;
    *about = (struct hf_proc_status){.state = state, .parent = parent};
    return true;
}

bool proc_is_stopping(pid_t pid)
{
    assert_int_equal(pid, listed);
    return false;
}

bool proc_is_hidden(pid_t pid)
{
    return pid > HIDDEN_BASE;
}

bool proc_is_zombie(pid_t pid)
{
    assert_int_equal(pid, listed);
    return state == 'Z';
}

void proc_scan(struct pids *tree)
{
    (void)tree;
}

ssize_t hf_proc_read(const char *path, char *to, size_t room)
{
    (void)path;
    (void)to;
    (void)room;
    return -ENOENT;
}

ssize_t hf_proc_read_at(int dir, const char *path, char *to, size_t room)
{
    (void)dir;
    return hf_proc_read(path, to, room);
}

/* Create a process that runs until a signal ends it. */
static pid_t make_process(void)
{
    pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        for (;;)
            pause();
    }
    listed = pid;
    state = 'S';
    is_pinned = was_looked_at_early = false;
    return pid;
}

/*
 * Wait up to two seconds for the process to end. Returns the signal that has
 * ended it, or 0 if it is still running.
 */
static int ended_by(pid_t pid)
{
    int status;

    for (int tries = 0; tries < 200; tries++) {
        if (waitpid(pid, &status, WNOHANG) == pid)
            return WTERMSIG(status);
        usleep(10000);
    }
    return 0;
}

static void lives(pid_t pid)
{
    usleep(50000);
    assert_int_equal(waitpid(pid, NULL, WNOHANG), 0);
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(ended_by(pid), SIGKILL);
}

/*
 * Initialize the tree, and create a process. The simulated /proc includes the
 * process in the list of our children, but the process's own entry names
 * `its_parent` as its parent.
 */
static pid_t plant(struct tree *tree, pid_t its_parent)
{
    tree_init(tree);
    parent = its_parent;
    return make_process();
}

static void processes_of_the_job_get_the_signal(void **state_)
{
    struct pids refused = {.list = NULL};
    struct tree tree;
    pid_t pid;

    (void)state_;
    pid = plant(&tree, getpid());
    tree_signal(&tree, SIGTERM, TREE_ALL, &refused);
    assert_int_equal(ended_by(pid), SIGTERM);
    assert_false(was_looked_at_early);
    pid = make_process();
    tree_kill(&tree, &refused);
    assert_int_equal(ended_by(pid), SIGKILL);
    assert_int_equal(refused.count, 0);
    tree_clear(&tree);
}

static void a_process_with_a_reused_pid_gets_no_signal(void **state_)
{
    struct pids refused = {.list = NULL};
    struct tree tree;
    pid_t pid;

    (void)state_;
    pid = plant(&tree, 1);
    tree_signal(&tree, SIGTERM, TREE_ALL, &refused);
    tree_kill(&tree, &refused);
    state = 'T';
    tree_resume(&tree);
    lives(pid);
    assert_int_equal(refused.count, 0);
    tree_clear(&tree);
}

/* Children that lockrun already had when it started are not part of the job. */
static void inherited_children_get_no_signal(void **state_)
{
    struct pids refused = {.list = NULL};
    struct tree tree;
    pid_t pid;

    (void)state_;
    pid = plant(&tree, getpid());
    tree_exclude(&tree, pid);
    tree_signal(&tree, SIGTERM, TREE_ALL, &refused);
    tree_kill(&tree, &refused);
    lives(pid);
    tree_clear(&tree);
}

/*
 * Send SIGTERM to a job of `count` processes whose entries in /proc cannot be
 * read. Only `left` of them are still in the job after their pidfds have been
 * opened.
 */
static void signal_hidden_job(int count, int left)
{
    struct pids refused = {.list = NULL};
    struct tree tree = {.cgroup = {.fd = -1}, .job_fd = -1};

    listed = 0;
    searches = hidden_signals = 0;
    hidden_count = count;
    hidden_left = left;
    tree_signal(&tree, SIGTERM, TREE_ALL, &refused);
    hidden_count = hidden_left = 0;
}

/*
 * A hidden process is one whose entry in /proc cannot be read. Before lockrun
 * signals such a process, it lists the job's processes again, to confirm that
 * the process still belongs to the job. One new list must serve to confirm many
 * processes. Making a list for each of them could delay SIGKILL until after the
 * lease has ended.
 */
static void many_hidden_processes_take_few_searches(void **state_)
{
    (void)state_;
    signal_hidden_job(1000, 1000);
    assert_int_equal(hidden_signals, 1000);
    assert_int_equal(searches, 5);
}

static void a_hidden_process_with_a_reused_pid_gets_no_signal(void **state_)
{
    (void)state_;
    signal_hidden_job(3, 2);
    assert_int_equal(hidden_signals, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(processes_of_the_job_get_the_signal),
        cmocka_unit_test(a_process_with_a_reused_pid_gets_no_signal),
        cmocka_unit_test(inherited_children_get_no_signal),
        cmocka_unit_test(many_hidden_processes_take_few_searches),
        cmocka_unit_test(a_hidden_process_with_a_reused_pid_gets_no_signal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
