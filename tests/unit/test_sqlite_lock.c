/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the file locks of the embedded store: locks that do not work, locks
 * that are held for too long, and handles that must refuse requests because
 * they are read-only or were inherited across a fork.
 *
 * Next to its database, DB, the store has the directory DB.run. That directory
 * contains the commit record.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tests/unit/sqlite_lab.h"

enum { TTL_MS = 60000 };

static void expect_no_open(struct lab *lab, enum hf_err code, const char *part)
{
    assert_null(lab_try_open(lab));
    assert_int_equal(lab->error.code, code);
    if (!strstr(lab->error.text, part))
        fail_msg("\"%s\" has no \"%s\"", lab->error.text, part);
    assert_null(strchr(lab->error.text, '\n'));
}

/* ---- file locks that do not work ---- */

static int lock_nothing(struct hf_sys *sys, int fd, enum hf_lock_mode mode,
                        struct hf_duration limit)
{
    (void)sys;
    (void)fd;
    (void)mode;
    (void)limit;
    return 0;
}

static int try_nothing(struct hf_sys *sys, int fd, enum hf_lock_mode mode)
{
    (void)sys;
    (void)fd;
    (void)mode;
    return 0;
}

static int lock_fails(struct hf_sys *sys, int fd, enum hf_lock_mode mode,
                      struct hf_duration limit)
{
    (void)sys;
    (void)fd;
    (void)mode;
    (void)limit;
    return -ENOLCK;
}

static int try_fails(struct hf_sys *sys, int fd, enum hf_lock_mode mode)
{
    (void)sys;
    (void)fd;
    (void)mode;
    return -ENOLCK;
}

static void locks_that_always_succeed_are_found(void **state)
{
    struct lab *lab = *state;

    lab->fake.sys.lock = lock_nothing;
    lab->fake.sys.try_lock = try_nothing;
    expect_no_open(lab, HF_ERR_UNAVAILABLE, "both got the lock");
    expect_no_open(lab, HF_ERR_UNAVAILABLE, lab->path);
    expect_no_open(lab, HF_ERR_UNAVAILABLE,
                   "set HOLDFAST_STORE to a path on a local disk");
}

static void locks_that_fail_are_found(void **state)
{
    struct lab *lab = *state;

    lab->fake.sys.lock = lock_fails;
    expect_no_open(lab, HF_ERR_UNAVAILABLE, "locks do not work");
}

static void locks_that_fail_when_tried_are_found(void **state)
{
    struct lab *lab = *state;

    lab->fake.sys.try_lock = try_fails;
    expect_no_open(lab, HF_ERR_UNAVAILABLE, "locks do not work");
}

/* ---- file systems ---- */

static void remote_file_systems_are_refused_by_name(void **state)
{
    struct lab *lab = *state;
    static const struct {
        uint64_t magic;
        const char *name;
    } remote[] = {{0x6969, "type nfs,"},      {0x65735546, "type fuse,"},
                  {0xff534d42, "type cifs,"}, {0x01021997, "type 9p,"},
                  {0x12345678, "0x12345678"}, {0x00c36400, "type ceph,"}};

    for (size_t i = 0; i < sizeof(remote) / sizeof(remote[0]); i++) {
        lab->fake.fs_type = remote[i].magic;
        expect_no_open(lab, HF_ERR_UNAVAILABLE, remote[i].name);
        expect_no_open(lab, HF_ERR_UNAVAILABLE,
                       "set HOLDFAST_STORE to a path on a local disk");
    }
    lab->fake.fs_type = 0x58465342;
    lab_close(lab_open(lab));
}

/* ---- locks that are held for too long ---- */

static struct hf_store *open_for(struct lab *lab, int64_t limit_ms)
{
    struct hf_sqlite_options options = {.path = lab->path,
                                        .lock_limit = hf_duration_ms(limit_ms)};
    struct hf_store *store = NULL;

    if (hf_sqlite_open(&lab->fake.sys, &options, &store, &lab->error))
        return NULL;
    return store;
}

static void hold_store_lock(struct lab *lab, void *argument)
{
    const char *path = argument ? argument : lab->path;
    int fd = open(path, O_RDWR | O_CLOEXEC);

    must(fd >= 0 && flock(fd, LOCK_EX) == 0);
    lab_ready(lab);
}

static void expect_shut_out(struct lab *lab, struct hf_store *store,
                            const char *why)
{
    assert_int_equal(lab_try_take(lab, store, "other", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    assert_int_equal(lab->error.code, HF_ERR_UNAVAILABLE);
    assert_non_null(strstr(lab->error.text, why));
}

static void a_store_lock_held_too_long_names_the_process(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = open_for(lab, 50);
    struct hf_store *late;
    char who[32];
    pid_t pid;

    assert_non_null(store);
    assert_true(lab_take(lab, store, "held", 0));
    pid = lab_start(lab, hold_store_lock, NULL);
    snprintf(who, sizeof(who), "process %d holds the lock", (int)pid);
    expect_shut_out(lab, store, who);
    /* Opening an intact store does not need the store lock. */
    late = open_for(lab, 50);
    assert_non_null(late);
    expect_shut_out(lab, late, who);
    must(unlink(lab_file(lab, ".mark")) == 0);
    assert_null(open_for(lab, 50));
    assert_int_equal(lab->error.code, HF_ERR_UNAVAILABLE);
    lab_end(pid);
    assert_true(lab_take(lab, late, "other", 0));
    lab_close(late);
    lab_close(store);
}

static int busy_waits; /* how many more waits see a write to the database */
static int waits;

static int lock_behind_writers(struct hf_sys *sys, int fd,
                               enum hf_lock_mode mode, struct hf_duration limit)
{
    const struct timespec times[2] = {{0}, {.tv_sec = busy_waits}};

    (void)sys;
    (void)mode;
    if (limit.ns) {
        waits++;
        if (busy_waits-- > 0)
            must(futimens(fd, times) == 0);
    }
    return -ETIMEDOUT;
}

static void the_store_lock_is_waited_for_while_others_commit(void **state)
{
    static const struct {
        int busy_waits;
        int waits;
    } cases[] = {{0, 1}, {3, 4}, {1000, 30}};
    struct lab *lab = *state;
    struct hf_store *store = open_for(lab, 50);

    lab->fake.sys.lock = lock_behind_writers;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        busy_waits = cases[i].busy_waits;
        waits = 0;
        expect_shut_out(lab, store, "could not be locked");
        assert_int_equal(waits, cases[i].waits);
    }
    lab_close(store);
}

static void a_commit_record_held_too_long_is_named_itself(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = open_for(lab, 50);
    char commit_record[PATH_MAX];
    pid_t pid;

    assert_non_null(store);
    assert_true(lab_take(lab, store, "held", 0));
    snprintf(commit_record, sizeof(commit_record), "%s/head",
             lab_file(lab, ".run"));
    pid = lab_start(lab, hold_store_lock, commit_record);
    expect_shut_out(lab, store, commit_record);
    lab_end(pid);
    lab_close(store);
}

/*
 * If the store cannot lock its database, its error message names the process
 * that holds the lock. It must not name a process that has locked a file with
 * the same inode number on a different file system. To simulate that case, the
 * next two functions report every file as being on another device.
 */
static struct sys_fake elsewhere;

static int fstat_elsewhere(struct hf_sys *sys, int fd, struct stat *about)
{
    int got = elsewhere.sys.fstat(sys, fd, about);

    about->st_dev++;
    return got;
}

static int lstat_elsewhere(struct hf_sys *sys, int folder, const char *name,
                           struct stat *about)
{
    int got = elsewhere.sys.lstat(sys, folder, name, about);

    about->st_dev++;
    return got;
}

static void the_holder_of_a_file_with_the_same_number_is_not_named(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store;
    pid_t pid;

    elsewhere = lab->fake;
    lab->fake.sys.fstat = fstat_elsewhere;
    lab->fake.sys.lstat = lstat_elsewhere;
    store = open_for(lab, 50);
    assert_non_null(store);
    assert_true(lab_take(lab, store, "held", 0));
    pid = lab_start(lab, hold_store_lock, NULL);
    expect_shut_out(lab, store, "another process holds the lock");
    lab_end(pid);
    lab_close(store);
}

static void lock_like_sqlite(struct lab *lab, void *argument)
{
    struct flock lock = {.l_type = F_WRLCK,
                         .l_whence = SEEK_SET,
                         .l_start = 0x40000002,
                         .l_len = 510};
    int fd = open(lab->path, O_RDWR | O_CLOEXEC);

    (void)argument;
    must(fd >= 0 && fcntl(fd, F_SETLK, &lock) == 0);
    lab_ready(lab);
}

static void another_program_that_uses_sqlite_is_kept_out(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = open_for(lab, 50);
    pid_t pid;

    assert_non_null(store);
    assert_true(lab_take(lab, store, "held", 0));
    pid = lab_start(lab, lock_like_sqlite, NULL);
    assert_int_equal(lab_try_take(lab, store, "other", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    assert_non_null(strstr(lab->error.text, "not Holdfast"));
    lab_end(pid);
    assert_true(lab_take(lab, store, "other", 0));
    lab_close(store);
}

/* ---- waiting ---- */

static int64_t longest_wait_ms;

static int note_limit(struct hf_sys *sys, int fd, enum hf_lock_mode mode,
                      struct hf_duration limit)
{
    int64_t ms = hf_duration_to_ms_up(limit);

    if (ms > longest_wait_ms)
        longest_wait_ms = ms;
    return sys->try_lock(sys, fd, mode);
}

/* Like note_limit, for a lock that can be had only by waiting. */
static int note_limit_of_wait(struct hf_sys *sys, int fd,
                              enum hf_lock_mode mode, struct hf_duration limit)
{
    return limit.ns ? note_limit(sys, fd, mode, limit) : -ETIMEDOUT;
}

static void a_request_waits_no_longer_than_it_may(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = open_for(lab, 10000);
    struct hf_store_request request = {.kind = HF_STORE_TXN};

    request.block_until =
        hf_time_add(lab->fake.sys.steady(&lab->fake.sys), hf_duration_ms(70));
    lab->fake.sys.lock = note_limit;
    longest_wait_ms = 0;
    assert_int_equal(lab_run(lab, store, &request), HF_OUTCOME_COMMITTED);
    assert_int_equal(longest_wait_ms, 70);
    /*
     * The time limit has passed, so the store tries the lock once without
     * waiting.
     */
    request.block_until.ns -= INT64_C(100000000);
    longest_wait_ms = -1;
    assert_int_equal(lab_run(lab, store, &request), HF_OUTCOME_COMMITTED);
    assert_int_equal(longest_wait_ms, 0);
    lab->fake.sys.lock = note_limit_of_wait;
    assert_true(lab_take(lab, store, "other", 0));
    assert_int_equal(longest_wait_ms, 10000);
    hf_store_request_clear(&request);
    lab_close(store);
}

static int64_t real_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/*
 * The request's time limit also applies to the wait for SQLite's own lock. The
 * limit must not affect later requests: a request without a limit waits for the
 * usual 2 s.
 */
static void
another_program_is_waited_for_as_long_as_the_store_lock(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = open_for(lab, 10000);
    struct hf_store_request request = {.kind = HF_STORE_TXN};
    int64_t began;
    pid_t pid;

    (void)lab_put(lab, store, "before", 0);
    pid = lab_start(lab, lock_like_sqlite, NULL);
    began = real_ms();
    request.block_until =
        hf_time_add(lab->fake.sys.steady(&lab->fake.sys), hf_duration_ms(50));
    assert_int_equal(lab_run(lab, store, &request), HF_OUTCOME_FAILED);
    assert_in_range(real_ms() - began, 30, 1900);
    began = real_ms();
    assert_int_equal(lab_try_take(lab, store, "other", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    assert_in_range(real_ms() - began, 1900, 10000);
    lab_end(pid);
    assert_true(lab_take(lab, store, "other", 0));
    hf_store_request_clear(&request);
    lab_close(store);
}

/* ---- the store lock is kept for the next request ---- */

static unsigned int store_lock_takings;

static int count_lock(struct hf_sys *sys, int fd, enum hf_lock_mode mode,
                      struct hf_duration limit)
{
    (void)limit;
    store_lock_takings++;
    return sys->try_lock(sys, fd, mode);
}

static void read_more_will_follow(struct lab *lab, struct hf_store *store)
{
    struct hf_action read = {.kind = HF_DO_GET, .key = {"key", 3}};
    struct hf_branch branch = {.then = &read, .then_count = 1};
    struct hf_store_request request = {.kind = HF_STORE_TXN,
                                       .branches = &branch,
                                       .branch_count = 1,
                                       .more = true};

    assert_int_equal(lab_run(lab, store, &request), HF_OUTCOME_COMMITTED);
    hf_store_request_clear(&request);
}

static bool blocks(int number)
{
    sigset_t mask;

    assert_int_equal(sigprocmask(SIG_BLOCK, NULL, &mask), 0);
    return sigismember(&mask, number);
}

static void
nobody_is_stopped_by_the_terminal_inside_the_store_lock(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);

    read_more_will_follow(lab, store);
    assert_true(blocks(SIGTSTP) && blocks(SIGTTIN) && blocks(SIGTTOU));
    assert_false(blocks(SIGINT));
    assert_true(lab_take(lab, store, "key", 0));
    assert_false(blocks(SIGTSTP) || blocks(SIGTTIN) || blocks(SIGTTOU));
    read_more_will_follow(lab, store);
    lab_close(store);
    assert_false(blocks(SIGTSTP));
}

static void the_store_lock_is_kept_between_a_read_and_its_write(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    struct hf_store *other = open_for(lab, 50);

    lab->fake.sys.lock = count_lock;
    store_lock_takings = 0;
    read_more_will_follow(lab, store);
    /*
     * The store lock consists of two locks: on the database and on the commit
     * record.
     */
    assert_int_equal(store_lock_takings, 2);
    assert_true(lab_take(lab, store, "key", 0));
    assert_int_equal(store_lock_takings, 2);
    /* The write has released the store lock, so the other handle gets it. */
    assert_false(lab_take(lab, other, "key", 0));
    assert_int_equal(store_lock_takings, 4);
    lab_close(other);
    lab_close(store);
}

/*
 * Simulates a file system that was mounted over the directory DB.run, and whose
 * commit record has the same inode number as the old one.
 */
static char commit_record_elsewhere[PATH_MAX];

static int lstat_commit_record_elsewhere(struct hf_sys *sys, int folder,
                                         const char *name, struct stat *about)
{
    int got = elsewhere.sys.lstat(sys, folder, name, about);

    if (!strcmp(name, commit_record_elsewhere)) {
        about->st_dev++;
        commit_record_elsewhere[0] = '\0';
    }
    return got;
}

static void
a_commit_record_of_another_file_system_is_another_commit_record(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);

    assert_true(lab_take(lab, store, "before", 0));
    elsewhere = lab->fake;
    lab->fake.sys.lstat = lstat_commit_record_elsewhere;
    lab->fake.sys.lock = count_lock;
    store_lock_takings = 0;
    snprintf(commit_record_elsewhere, sizeof(commit_record_elsewhere),
             "%s/head", lab_file(lab, ".run"));
    assert_true(lab_take(lab, store, "key", 0));
    /*
     * The store lock is taken twice: first with the old commit record, and then
     * with the new one. Each time, two files are locked, so the count is four.
     */
    assert_int_equal(store_lock_takings, 4);
    lab_close(store);
}

static void a_kept_store_lock_is_released_if_no_request_follows(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    struct hf_store *other = open_for(lab, 50);
    struct hf_time now = lab->fake.sys.steady(&lab->fake.sys);

    read_more_will_follow(lab, store);
    assert_int_equal(lab_try_take(lab, other, "key", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    assert_null(hf_store_next(store, now));
    assert_true(lab_take(lab, other, "key", 0));
    lab_close(other);
    lab_close(store);
}

/* ---- opening without the store lock ---- */

static struct {
    int (*mkdir)(struct hf_sys *sys, int folder, const char *name, mode_t mode);
    unsigned int made;
    unsigned int made_outside;
} folders;

static int note_mkdir(struct hf_sys *sys, int folder, const char *name,
                      mode_t mode)
{
    folders.made++;
    if (store_lock_takings == 0)
        folders.made_outside++;
    return folders.mkdir(sys, folder, name, mode);
}

/*
 * If the directory DB.run were created without the store lock, another process
 * could see the directory before it is complete, and would refuse it.
 */
static void a_session_folder_is_made_inside_the_store_lock_alone(void **state)
{
    struct lab *lab = *state;

    lab_close(lab_open(lab));
    folder_remove(lab_file(lab, ".run"));
    lab->fake.sys.lock = count_lock;
    folders.mkdir = lab->fake.sys.mkdir;
    folders.made = folders.made_outside = store_lock_takings = 0;
    lab->fake.sys.mkdir = note_mkdir;
    lab_close(lab_open(lab));
    assert_int_equal(folders.made, 1);
    assert_int_equal(folders.made_outside, 0);
}

static void an_intact_store_is_opened_without_the_store_lock(void **state)
{
    struct lab *lab = *state;

    lab_close(lab_open(lab));
    lab->fake.sys.lock = count_lock;
    store_lock_takings = 0;
    lab_close(lab_open(lab));
    assert_int_equal(store_lock_takings, 0);
}

/* ---- the file is replaced while somebody uses it ---- */

/*
 * The state of a hook that replaces the database right after a commit, when the
 * store checks that its file is still in place.
 */
static struct {
    struct lab *lab;
    int (*lstat)(struct hf_sys *sys, int folder, const char *name,
                 struct stat *about);
    int looks;
    bool was_kept_out;
} meanwhile;

static int lstat_then_replace(struct hf_sys *sys, int folder, const char *name,
                              struct stat *about)
{
    struct lab *lab = meanwhile.lab;
    int got = meanwhile.lstat(sys, folder, name, about);
    struct hf_store *other;

    /*
     * Act on the second lstat of the database. The first lstat comes before the
     * transaction.
     */
    if (strcmp(name, lab->path) != 0 || ++meanwhile.looks != 2)
        return got;
    lab->fake.sys.lstat = meanwhile.lstat;
    lab_copy(lab_file(lab, "-older"), lab_file(lab, "-moving"));
    must(rename(lab_file(lab, "-moving"), lab->path) == 0);
    other = open_for(lab, 50);
    must(other != NULL);
    meanwhile.was_kept_out =
        lab_try_take(lab, other, "held", 0, NULL, NULL) == HF_OUTCOME_FAILED &&
        lab->error.code == HF_ERR_UNAVAILABLE;
    lab_close(other);
    return got;
}

static void a_replaced_file_is_used_after_the_writer_has_finished(void **state)
{
    struct lab *lab = *state;
    struct hf_store *writer = lab_open(lab);
    hf_lease_id lease = lab_grant(lab, writer, TTL_MS);
    struct hf_store *other;
    uint64_t revision = 0;
    bool held = false;

    (void)lab_put(lab, writer, "before", 0);
    lab_copy(lab->path, lab_file(lab, "-older"));
    meanwhile.lab = lab;
    meanwhile.lstat = lab->fake.sys.lstat;
    meanwhile.looks = 0;
    lab->fake.sys.lstat = lstat_then_replace;
    assert_int_equal(lab_try_take(lab, writer, "held", lease, &held, &revision),
                     HF_OUTCOME_COMMITTED);
    assert_int_equal(meanwhile.looks, 2);
    assert_true(meanwhile.was_kept_out);
    assert_true(held);
    other = lab_open(lab);
    assert_false(lab_take(lab, other, "held", 0));
    assert_true(lab_put(lab, other, "next", 0) > revision);
    lab_close(other);
    lab_close(writer);
}

/* ---- handles inherited by a child process ---- */

static void a_handle_is_of_no_use_to_a_child(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    hf_lease_id lease = lab_grant(lab, store, TTL_MS);
    int status = 0;
    pid_t pid;

    assert_true(lab_take(lab, store, "held", lease));
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        bool failed = lab_try_take(lab, store, "other", 0, NULL, NULL) ==
                          HF_OUTCOME_FAILED &&
                      lab_renew(lab, store, lease) == HF_OUTCOME_FAILED;

        lab_close(store);
        _exit(failed ? 0 : 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    /*
     * The child has closed its copy of the handle, which must not affect the
     * parent.
     */
    assert_int_equal(lab_renew(lab, store, lease), HF_OUTCOME_COMMITTED);
    assert_int_equal(lab_proof(lab, store, lease), HF_PROOF_LIVES);
    lab_close(store);
}

/* ---- read-only handles ---- */

static void reading_a_missing_store_creates_nothing(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open_read_only(lab);

    assert_false(lab_exists(lab, store, "held"));
    assert_int_equal(lab_revision(lab, store), 0);
    assert_int_equal(lab_try_take(lab, store, "held", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    assert_int_equal(lab->error.code, HF_ERR_DENIED);
    lab_close(store);
    assert_int_equal(lab_count_files(lab, "db"), 0);
}

static void a_reader_changes_nothing(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    hf_lease_id lease = lab_grant(lab, store, TTL_MS);
    struct hf_store *look = lab_open_read_only(lab);
    uint64_t revision = lab_put(lab, store, "held", lease);

    assert_int_equal(lab_changed(lab, look, "held"), revision);
    assert_int_equal(lab_proof(lab, look, lease), HF_PROOF_LIVES);
    assert_int_equal(lab_renew(lab, look, lease), HF_OUTCOME_FAILED);
    assert_int_equal(lab_release(lab, look, "held"), HF_OUTCOME_FAILED);
    lab_close(store);
    /*
     * Simulate a reboot. A read-only handle reports the holder as dead, but
     * does not remove the holder's key.
     */
    lab->fake.boot_id[1] ^= 1;
    lab->fake.steady.ns = 5;
    lab_close(look);
    look = lab_open_read_only(lab);
    assert_true(lab_exists(lab, look, "held"));
    assert_int_equal(lab_proof(lab, look, lease), HF_PROOF_DEAD);
    lab_close(look);
}

static void a_reader_reports_a_damaged_store_and_keeps_it(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    struct hf_action read = {.kind = HF_DO_GET, .key = {"held", 4}};
    struct hf_branch branch = {.then = &read, .then_count = 1};
    struct hf_store_request request = {
        .kind = HF_STORE_TXN, .branches = &branch, .branch_count = 1};

    assert_true(lab_take(lab, store, "held", 0));
    lab_close(store);
    lab_scribble(lab->path, 0, "rubbish", 7);
    store = lab_open_read_only(lab);
    assert_int_equal(lab_run(lab, store, &request), HF_OUTCOME_FAILED);
    assert_int_equal(lab->error.code, HF_ERR_DAMAGED);
    hf_store_request_clear(&request);
    lab_close(store);
    assert_int_equal(lab_count_files(lab, "damaged"), 0);
}

/*
 * Simulate the death of the process at each write of a commit in turn, until a
 * death leaves a hot journal behind.
 */
static void die_in_commit(struct lab *lab, void *argument)
{
    struct hf_store *store = lab_open(lab);

    (void)lab_revision(lab, store);
    for (unsigned int n = 1;; n++) {
        char byte = 0;
        int fd = open(lab_file(lab, "-journal"), O_RDONLY | O_CLOEXEC);

        if (fd >= 0 && read(fd, &byte, 1) == 1 && byte)
            return;
        close(fd);
        lab_close(store);
        store = lab_open(lab);
        sys_fake_die(&lab->fake, FAKE_PWRITE, n);
        (void)lab_try_take(lab, store, "cut", 0, NULL, NULL);
        if (!sys_fake_end(&lab->fake))
            abort();
        /*
         * If no hot journal was left, the next iteration closes this handle, as
         * the death of its process would.
         */
    }
    (void)argument;
}

static void a_reader_reports_an_interrupted_commit(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    struct hf_store_request request = {.kind = HF_STORE_TXN};

    assert_true(lab_take(lab, store, "held", 0));
    lab_close(store);
    lab_die(lab, die_in_commit, NULL);
    store = lab_open_read_only(lab);
    assert_int_equal(lab_run(lab, store, &request), HF_OUTCOME_FAILED);
    assert_int_equal(lab->error.code, HF_ERR_UNAVAILABLE);
    assert_non_null(strstr(lab->error.text, "has an unfinished transaction"));
    hf_store_request_clear(&request);
    lab_close(store);
    /* The next process that may write repairs the store. */
    store = lab_open(lab);
    assert_false(lab_exists(lab, store, "cut"));
    assert_true(lab_exists(lab, store, "held"));
    lab_close(store);
}

static void
a_renewal_and_its_read_need_no_store_lock_but_miss_nothing(void **state)
{
    static const char *const keys[] = {HF_STORE_EPOCH_KEY, "held"};
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    struct hf_store *other = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");

    (void)lab_put(lab, other, HF_STORE_EPOCH_KEY, 0);
    (void)lab_put(lab, other, "job", 0);
    for (size_t i = 0; i < 2; i++) {
        uint64_t changed = lab_changed(lab, holder, keys[i]);

        /* Other keys without a lease must not disturb the cache. */
        (void)lab_changed(lab, holder, "job");
        assert_int_equal(lab_release(lab, other, "job"), HF_OUTCOME_COMMITTED);
        (void)lab_put(lab, other, "job", 0);
        (void)lab_hold(lab, other, i ? "one" : "two");
        sys_fake_fail(&lab->fake, FAKE_ANY, 0, 0);
        assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
        assert_int_equal(lab_changed(lab, holder, keys[i]), changed);
        assert_int_equal(lab->fake.count[FAKE_LOCK], 0);
        assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
        assert_int_equal(lab_release(lab, other, keys[i]),
                         HF_OUTCOME_COMMITTED);
        assert_false(lab_exists(lab, holder, keys[i]));
    }
    lab_close(other);
    lab_close(holder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(locks_that_always_succeed_are_found),
        LAB_TEST(locks_that_fail_are_found),
        LAB_TEST(locks_that_fail_when_tried_are_found),
        LAB_TEST(remote_file_systems_are_refused_by_name),
        LAB_TEST(a_store_lock_held_too_long_names_the_process),
        LAB_TEST(the_store_lock_is_waited_for_while_others_commit),
        LAB_TEST(a_commit_record_held_too_long_is_named_itself),
        LAB_TEST(the_holder_of_a_file_with_the_same_number_is_not_named),
        LAB_TEST(a_request_waits_no_longer_than_it_may),
        LAB_TEST(another_program_is_waited_for_as_long_as_the_store_lock),
        LAB_TEST(nobody_is_stopped_by_the_terminal_inside_the_store_lock),
        LAB_TEST(the_store_lock_is_kept_between_a_read_and_its_write),
        LAB_TEST(a_kept_store_lock_is_released_if_no_request_follows),
        LAB_TEST(
            a_commit_record_of_another_file_system_is_another_commit_record),
        LAB_TEST(a_session_folder_is_made_inside_the_store_lock_alone),
        LAB_TEST(an_intact_store_is_opened_without_the_store_lock),
        LAB_TEST(a_replaced_file_is_used_after_the_writer_has_finished),
        LAB_TEST(another_program_that_uses_sqlite_is_kept_out),
        LAB_TEST(a_handle_is_of_no_use_to_a_child),
        LAB_TEST(reading_a_missing_store_creates_nothing),
        LAB_TEST(a_reader_changes_nothing),
        LAB_TEST(a_reader_reports_a_damaged_store_and_keeps_it),
        LAB_TEST(a_reader_reports_an_interrupted_commit),
        LAB_TEST(a_renewal_and_its_read_need_no_store_lock_but_miss_nothing),
    };

    return cmocka_run_group_tests_name("embedded store, store lock", tests,
                                       NULL, NULL);
}
