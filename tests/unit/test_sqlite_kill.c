/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A stress test of the embedded store. Several processes compete for one key
 * and are killed at random moments, while the store's files are deleted or
 * replaced. Two processes must never hold the key together, and tokens must
 * rise.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/sqlite_lab.h"

enum { WORKERS = 4, KILLS = 150, TTL_MS = 60000 };

/* Memory that all processes share. */
struct board {
    int holder; /* The pid of the process that holds the key, or 0. */
    /* Nonzero after two simultaneous holders, or a token that did not rise. */
    int broken;
    int indefinite; /* The number of requests that got no definite answer. */
    uint64_t token;
    uint64_t jobs;
};

static struct board *board_new(void)
{
    struct board *board = mmap(NULL, sizeof(*board), PROT_READ | PROT_WRITE,
                               MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    assert_ptr_not_equal(board, MAP_FAILED);
    return board;
}

/*
 * Return whether the process is gone or a zombie. A killed process may keep its
 * pid for a moment, but it runs no more code.
 */
static bool is_dead(int pid)
{
    char path[64];
    char line[256] = "";
    const char *state;
    FILE *file;

    snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    file = fopen(path, "re");
    if (!file)
        return true;
    (void)!fgets(line, sizeof(line), file);
    fclose(file);
    state = strrchr(line, ')');
    return !state || state[2] == 'Z' || state[2] == 'X';
}

static void begin_hold(struct board *board, uint64_t token)
{
    int former =
        __atomic_exchange_n(&board->holder, getpid(), __ATOMIC_SEQ_CST);

    for (int i = 0; former && i < 20000 && !is_dead(former); i++)
        usleep(1000);
    if (former && !is_dead(former))
        __atomic_store_n(&board->broken, 1, __ATOMIC_SEQ_CST);
    if (token <= __atomic_load_n(&board->token, __ATOMIC_SEQ_CST))
        __atomic_store_n(&board->broken, 2, __ATOMIC_SEQ_CST);
    __atomic_store_n(&board->token, token, __ATOMIC_SEQ_CST);
}

static void end_hold(struct board *board)
{
    int own = getpid();

    /*
     * If another process has become the holder meanwhile, the two have
     * overlapped.
     */
    if (!__atomic_compare_exchange_n(&board->holder, &own, 0, false,
                                     __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST))
        __atomic_store_n(&board->broken, 3, __ATOMIC_SEQ_CST);
    __atomic_fetch_add(&board->jobs, 1, __ATOMIC_SEQ_CST);
}

static hf_lease_id try_grant(struct lab *lab, struct hf_store *store)
{
    struct hf_store_request request = {.kind = HF_STORE_LEASE_GRANT,
                                       .ttl_ms = TTL_MS};
    enum hf_outcome outcome = lab_run(lab, store, &request);

    hf_store_request_clear(&request);
    return outcome == HF_OUTCOME_COMMITTED ? request.lease : 0;
}

/*
 * Run one short job under the lock. The workers call this in an endless loop.
 */
static void run_job(struct lab *lab, struct board *board)
{
    struct hf_store *store = lab_try_open(lab);
    hf_lease_id lease = store ? try_grant(lab, store) : 0;
    bool held = false;
    uint64_t token = 0;

    if (!lease) {
        __atomic_fetch_add(&board->indefinite, 1, __ATOMIC_SEQ_CST);
        if (store)
            lab_close(store);
        return;
    }
    if (lab_try_take(lab, store, "held", lease, &held, &token) !=
        HF_OUTCOME_COMMITTED) {
        /*
         * The put may have succeeded, so revoke the lease to release the key.
         */
        __atomic_fetch_add(&board->indefinite, 1, __ATOMIC_SEQ_CST);
        (void)lab_revoke(lab, store, lease);
        lab_close(store);
        return;
    }
    if (held) {
        begin_hold(board, token);
        usleep((useconds_t)(rand() % 300));
        end_hold(board);
    }
    if (lab_revoke(lab, store, lease) != HF_OUTCOME_COMMITTED && held)
        __atomic_fetch_add(&board->indefinite, 1, __ATOMIC_SEQ_CST);
    lab_close(store);
}

static pid_t start_worker(struct lab *lab, struct board *board)
{
    pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        /* Kill the worker if the test program exits early after a failure. */
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        srand((unsigned int)getpid());
        lab->fake.seed ^= (uint64_t)getpid() << 20;
        for (;;)
            run_job(lab, board);
    }
    return pid;
}

static void kill_worker(pid_t pid)
{
    int status = 0;

    kill(pid, SIGKILL);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGKILL)
        fail_msg("a worker ended with %x", (unsigned int)status);
}

typedef void trouble(struct lab *lab);

static void put_back(struct lab *lab, trouble *take_copy)
{
    if (access(lab_file(lab, "-older"), F_OK) != 0 || rand() % 4 == 0) {
        take_copy(lab);
        return;
    }
    lab_put_back(lab, "-older");
}

static void copy_at_once(struct lab *lab)
{
    lab_copy(lab->path, lab_file(lab, "-older"));
}

/*
 * Take a consistent copy of the database while holding the store lock. If a
 * killed worker has left a hot journal, take no copy.
 */
static void copy_between_commits(struct lab *lab)
{
    int database = open(lab->path, O_RDONLY | O_CLOEXEC);
    int journal = open(lab_file(lab, "-journal"), O_RDONLY | O_CLOEXEC);
    char is_hot = 0;

    assert_int_equal(flock(database, LOCK_EX), 0);
    assert_int_equal(read(journal, &is_hot, 1), 1);
    if (!is_hot)
        copy_at_once(lab);
    close(journal);
    close(database);
}

static void put_back_older(struct lab *lab)
{
    put_back(lab, copy_between_commits);
}

/*
 * Restore copies that were taken without the store lock. Such a copy may be
 * torn by a commit, in which case the store moves it aside as damaged.
 */
static void put_back_torn(struct lab *lab)
{
    put_back(lab, copy_at_once);
}

static void run(struct lab *lab, trouble *make_trouble, uint64_t jobs_min)
{
    struct board *board = board_new();
    pid_t workers[WORKERS];
    struct hf_store *store;
    uint64_t jobs, token = 0;
    bool held = false;
    /* The workers are much slower under valgrind, so kill them less often. */
    int pace = getenv("HF_SANITIZED") ? 20 : 1;

    jobs_min /= (uint64_t)pace;
    lab_close(lab_open(lab));
    for (int i = 0; i < WORKERS; i++)
        workers[i] = start_worker(lab, board);
    srand(1);
    for (int i = 0;
         i < KILLS / pace || (board->jobs < jobs_min && i < 20 * KILLS / pace);
         i++) {
        int victim = rand() % WORKERS;
        /* If too few jobs have finished between the faults, give them longer.
         */
        int round = 1 + i / (KILLS / pace);

        usleep((useconds_t)(rand() % 15000 * pace * round));
        if (make_trouble && i % 3 == 0)
            make_trouble(lab);
        kill_worker(workers[victim]);
        workers[victim] = start_worker(lab, board);
    }
    for (int i = 0; i < WORKERS; i++)
        kill_worker(workers[i]);
    jobs = board->jobs;
    assert_int_equal(board->broken, 0);
    assert_true(jobs >= jobs_min);
    if (!make_trouble)
        assert_int_equal(board->indefinite, 0);
    /*
     * The store needs a lease's session file to prove that the holder is dead.
     * If the test has deleted that file, the holder's key stays taken for one
     * more TTL after another client first asks for the key. So the test may
     * have to wait twice.
     */
    sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS + 1));
    store = lab_open(lab);
    (void)lab_try_take(lab, store, "held", 0, &held, &token);
    if (!held) {
        sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS + 1));
        token = lab_put(lab, store, "held", 0);
    }
    assert_true(token > board->token);
    lab_close(store);
    if (make_trouble != put_back_torn)
        assert_int_equal(lab_count_files(lab, "damaged"), 0);
    munmap(board, sizeof(*board));
}

static void exclusion_survives_kills_at_any_moment(void **state)
{
    run(*state, NULL, KILLS);
}

static void delete_database(struct lab *lab)
{
    (void)unlink(lab->path);
}

static void exclusion_survives_deletions_of_the_database(void **state)
{
    run(*state, delete_database, KILLS);
}

static void exclusion_survives_restores_of_older_copies(void **state)
{
    run(*state, put_back_older, KILLS);
}

static void exclusion_survives_restores_of_torn_copies(void **state)
{
    run(*state, put_back_torn, KILLS);
}

static void delete_superblock(struct lab *lab)
{
    (void)unlink(lab_file(lab, ".mark"));
}

static void exclusion_survives_deletions_of_the_superblock(void **state)
{
    run(*state, delete_superblock, KILLS);
}

static void delete_sessions(struct lab *lab)
{
    char command[400];

    snprintf(command, sizeof(command), "rm -rf '%s.run' 2>/dev/null",
             lab->path);
    (void)!system(command);
}

static void exclusion_survives_deletions_of_the_session_files(void **state)
{
    run(*state, delete_sessions, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(exclusion_survives_kills_at_any_moment),
        LAB_TEST(exclusion_survives_deletions_of_the_database),
        LAB_TEST(exclusion_survives_restores_of_older_copies),
        LAB_TEST(exclusion_survives_restores_of_torn_copies),
        LAB_TEST(exclusion_survives_deletions_of_the_superblock),
        LAB_TEST(exclusion_survives_deletions_of_the_session_files),
    };

    return cmocka_run_group_tests_name("embedded store, kill -9", tests, NULL,
                                       NULL);
}
