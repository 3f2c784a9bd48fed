/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests an arbiter's own SQLite store across restarts, kills and suspensions,
 * and after an older copy of its files was restored. A restore may lose locks
 * that jobs still hold, so the store then pauses: it grants no lock until the
 * longest possible lease has expired.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "store/sqlite/sqlite.h"
#include "tests/unit/owner_disk.h"
#include "tests/unit/owner_lab.h"

static const char *copy_of(const struct owner_lab *lab)
{
    static char path[300];

    snprintf(path, sizeof(path), "%s/copy", lab->folder);
    return path;
}

static void in_data(const struct owner_lab *lab, const char *command)
{
    char line[600];

    snprintf(line, sizeof(line), "cd '%s' && %s", owner_data(lab), command);
    assert_int_equal(system(line), 0);
}

/* ---- restarts ---- */

static void everything_survives_a_restart(void **state)
{
    struct owner_lab *lab = *state;
    struct hf_store_request before;
    struct hf_store_request after;
    hf_lease_id lease;
    hf_lease_id other;

    owner_open(lab);
    lease = owner_grant(lab, OWNER_TTL_MS);
    (void)owner_put(lab, "k", lease);
    before = owner_now(lab);
    assert_int_equal(before.identity.epoch_min, 100);
    for (int i = 0; i < 3; i++) {
        owner_restart(lab);
        assert_null(hf_sqlite_notice(lab->store));
        after = owner_now(lab);
        assert_memory_equal(&after.identity, &before.identity,
                            sizeof(after.identity));
        assert_int_equal(after.revision, before.revision);
    }
    assert_true(owner_has(lab, "k"));
    other = owner_grant(lab, OWNER_TTL_MS);
    assert_true(other != lease);
    assert_true(owner_renew(lab, lease));
}

/*
 * After a restart, the TTL counts from the first time that the store is run,
 * not from when it was opened.
 */
static void leases_get_their_full_ttl_after_a_restart(void **state)
{
    struct owner_lab *lab = *state;

    owner_open(lab);
    (void)owner_put(lab, "k", owner_grant(lab, OWNER_TTL_MS));
    owner_pass_ms(lab, OWNER_TTL_MS - 1000);
    owner_close(lab);
    sys_fake_pass(&lab->fake, hf_duration_ms(3 * OWNER_TTL_MS));
    owner_open(lab);
    sys_fake_pass(&lab->fake, hf_duration_ms(3 * OWNER_TTL_MS));
    owner_pass_ms(lab, OWNER_TTL_MS - 100);
    assert_true(owner_has(lab, "k"));
    owner_pass_ms(lab, 200);
    assert_false(owner_has(lab, "k"));
}

static void revisions_rise_although_the_clock_falls(void **state)
{
    struct owner_lab *lab = *state;
    uint64_t before;

    owner_open(lab);
    before = owner_put(lab, "1", 0);
    assert_true(before < UINT64_C(1) << 48);
    lab->fake.wall.ns -= 86400 * INT64_C(1000000000);
    assert_true(owner_put(lab, "2", 0) > before);
    before = owner_put(lab, "3", 0);
    owner_restart(lab);
    assert_true(owner_put(lab, "4", 0) > before);
    /*
     * Even at the largest wall-clock time, in the year 2262, the revision must
     * fit into 48 bits.
     */
    lab->fake.wall.ns = INT64_MAX;
    assert_true(owner_put(lab, "5", 0) < UINT64_C(1) << 48);
}

/* ---- a process that was suspended ---- */

static void a_stopped_process_ends_no_lease(void **state)
{
    struct owner_lab *lab = *state;
    hf_lease_id lease;
    hf_lease_id brief;

    owner_open(lab);
    lease = owner_grant(lab, OWNER_TTL_MS);
    brief = owner_grant(lab, 1000);
    (void)owner_put(lab, "k", lease);
    (void)owner_put(lab, "brief", brief);
    owner_pass_ms(lab, 100);
    /*
     * Suspend the process for 950 ms, which takes the lease `brief` past its
     * TTL of 1 s. The store must notice even such a short suspension, and not
     * let the lease expire because of it.
     */
    sys_fake_pass(&lab->fake, hf_duration_ms(950));
    owner_pass_ms(lab, 900);
    assert_true(owner_has(lab, "brief"));
    owner_pass_ms(lab, 200);
    assert_false(owner_has(lab, "brief"));
    owner_pass_ms(lab, OWNER_TTL_MS - 3000);
    sys_fake_pass(&lab->fake, hf_duration_ms(60 * OWNER_TTL_MS));
    owner_pass_ms(lab, OWNER_TTL_MS - 100);
    assert_true(owner_renew(lab, lease));
    assert_true(owner_has(lab, "k"));
    owner_pass_ms(lab, OWNER_TTL_MS + 100);
    assert_false(owner_has(lab, "k"));
    assert_false(owner_renew(lab, lease));
}

/*
 * Even if every iteration of the loop is so slow that it looks like a
 * suspension, the lease of a dead holder must expire eventually.
 */
static void a_process_that_is_always_slow_ends_leases(void **state)
{
    struct owner_lab *lab = *state;

    owner_open(lab);
    (void)owner_put(lab, "k", owner_grant(lab, OWNER_TTL_MS));
    for (int i = 0; i < 60; i++) {
        sys_fake_pass(&lab->fake, hf_duration_ms(1500));
        (void)hf_store_next(lab->store, lab->fake.steady);
    }
    assert_false(owner_has(lab, "k"));
}

/* ---- another process ---- */

static void a_second_process_is_refused(void **state)
{
    struct owner_lab *lab = *state;
    char pid[32];
    int status;
    pid_t child;

    owner_open(lab);
    snprintf(pid, sizeof(pid), "process %ld", (long)getpid());
    child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        struct owner_lab other = *lab;
        char lock[300];

        other.store = NULL;
        must(!owner_try_open(&other));
        must(other.error.code == HF_ERR_BUSY);
        must(strstr(other.error.text, pid) != NULL);
        snprintf(lock, sizeof(lock), "%s.lock", lab->path);
        /*
         * Without the lock file, SQLite's own lock still keeps the second
         * process out.
         */
        must(unlink(lock) == 0);
        must(!owner_try_open(&other));
        must(other.error.code == HF_ERR_BUSY);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    (void)owner_put(lab, "k", 0);
}

/*
 * Put keys until the process is killed. After each commit, write the key's
 * number to the descriptor `report`.
 */
static void put_until_killed(struct owner_lab *lab, int report, uint32_t first)
{
    hf_lease_id lease;

    lab->fake.seed ^= first;
    owner_open(lab);
    must(!hf_sqlite_notice(lab->store));
    lease = owner_grant(lab, OWNER_TTL_MS);
    for (uint32_t i = first;; i++) {
        char key[16];

        snprintf(key, sizeof(key), "k/%u", i);
        (void)owner_put(lab, key, lease);
        must(write(report, &i, sizeof(i)) == sizeof(i));
    }
}

static void a_kill_loses_nothing_and_raises_no_alarm(void **state)
{
    enum { KILLS = 40 };
    struct owner_lab *lab = *state;
    uint32_t next = 0;

    for (unsigned int i = 0; i < KILLS; i++) {
        uint32_t last = next;
        int ends[2];
        char key[16];
        pid_t child;

        assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
        child = fork();
        assert_true(child >= 0);
        if (child == 0)
            put_until_killed(lab, ends[1], next);
        close(ends[1]);
        /*
         * Vary the moment of the kill by waiting for a different number of
         * commits.
         */
        for (unsigned int j = 0; j <= i * 7; j++)
            assert_int_equal(read(ends[0], &last, sizeof(last)), sizeof(last));
        kill(child, SIGKILL);
        while (read(ends[0], &last, sizeof(last)) == sizeof(last))
            continue;
        close(ends[0]);
        assert_int_equal(waitpid(child, NULL, 0), child);
        owner_open(lab);
        assert_null(hf_sqlite_notice(lab->store));
        assert_int_equal(owner_now(lab).identity.epoch_min, 100);
        for (; next <= last; next++) {
            snprintf(key, sizeof(key), "k/%u", next);
            assert_true(owner_has(lab, key));
        }
        /*
         * Skip one key number. The child may have committed that key, and been
         * killed before it could report the commit.
         */
        next++;
        owner_close(lab);
    }
}

/*
 * The original system calls, which the two counting wrappers below forward to.
 */
static struct hf_sys quiet;

static ssize_t counted_pwrite(struct hf_sys *sys, int fd, const void *from,
                              size_t bytes, off_t offset)
{
    owner_disk_call();
    return quiet.pwrite(sys, fd, from, bytes, offset);
}

static int counted_rename(struct hf_sys *sys, int from_dir, const char *from,
                          int to_dir, const char *to)
{
    owner_disk_call();
    return quiet.rename(sys, from_dir, from, to_dir, to);
}

/*
 * In a child process, open the store, put one key and close the store. Kill the
 * child before its write number `nth`. Returns whether the child was killed.
 */
static bool live_until(struct owner_lab *lab, unsigned int nth)
{
    struct owner_disk *disk = owner_disk_install();
    int status;
    pid_t child = fork();

    assert_true(child >= 0);
    if (child == 0) {
        quiet = lab->fake.sys;
        lab->fake.sys.pwrite = counted_pwrite;
        lab->fake.sys.rename = counted_rename;
        disk->kills_at = nth;
        owner_open(lab);
        must(!hf_sqlite_notice(lab->store));
        (void)owner_put(lab, "k", owner_grant(lab, OWNER_TTL_MS));
        owner_close(lab);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(status == 0 || WIFSIGNALED(status));
    return status != 0;
}

static void a_kill_before_any_write_is_harmless(void **state)
{
    struct owner_lab *lab = *state;

    for (int is_new = 0; is_new < 2; is_new++) {
        unsigned int nth;

        for (nth = 1; live_until(lab, nth); nth++) {
            owner_open(lab);
            assert_null(hf_sqlite_notice(lab->store));
            assert_int_equal(owner_now(lab).identity.epoch_min, 100);
            (void)owner_delete(lab, "k");
            owner_close(lab);
            if (is_new)
                owner_empty(owner_data(lab));
        }
        assert_true(nth > 10);
    }
}

/* ---- older copies ---- */

/*
 * Check that the store has noticed a loss and pauses. A running job may hold a
 * lock that was lost, so the store must grant no lock until the longest lease
 * has expired. `before` is the highest revision issued so far. Returns the
 * store's revision after this check, which itself writes to the store.
 */
static uint64_t expect_pause(struct owner_lab *lab, uint64_t before)
{
    const char *notice = hf_sqlite_notice(lab->store);
    hf_lease_id lease = owner_grant(lab, OWNER_TTL_MS);

    assert_non_null(notice);
    assert_non_null(strstr(notice, lab->path));
    assert_null(hf_sqlite_notice(lab->store));
    assert_true(owner_now(lab).identity.epoch_min > 100);
    assert_int_equal(owner_take(lab, "lost", lease, NULL), HF_OUTCOME_FAILED);
    assert_int_equal(lab->error.code, HF_ERR_SUSPENDED);
    assert_non_null(strstr(lab->error.text, "30 s"));
    /*
     * A key without a lease is no lock, so it can be written during the pause.
     */
    assert_true(owner_put(lab, "epoch", 0) > before);
    for (int i = 0; i < 3; i++) {
        owner_pass_ms(lab, OWNER_TTL_MS / 3 - 100);
        assert_int_equal(owner_take(lab, "lost", lease, NULL),
                         HF_OUTCOME_FAILED);
        assert_true(owner_renew(lab, lease));
    }
    owner_pass_ms(lab, 400);
    before = owner_put(lab, "lost", lease);
    owner_restart(lab);
    assert_null(hf_sqlite_notice(lab->store));
    (void)owner_put(lab, "more", lease);
    return owner_now(lab).revision;
}

/*
 * Put the key "known", copy the store, and then put the key "lost", which the
 * copy lacks. Returns the revision of that last put.
 */
static uint64_t lose_a_key(struct owner_lab *lab, bool while_it_runs)
{
    uint64_t revision;

    owner_open(lab);
    (void)owner_put(lab, "known", owner_grant(lab, OWNER_TTL_MS));
    if (!while_it_runs)
        owner_close(lab);
    owner_copy(owner_data(lab), copy_of(lab));
    if (!while_it_runs)
        owner_open(lab);
    revision = owner_put(lab, "lost", owner_grant(lab, OWNER_TTL_MS));
    sys_fake_pass(&lab->fake, hf_duration_ms(1000));
    return revision;
}

static void an_older_copy_is_noticed(void **state)
{
    struct owner_lab *lab = *state;

    for (int while_it_runs = 0; while_it_runs < 2; while_it_runs++) {
        uint64_t before = lose_a_key(lab, while_it_runs);

        owner_close(lab);
        /* Restoring the same copy repeatedly must be noticed each time. */
        for (int i = 0; i < 3; i++) {
            owner_copy(copy_of(lab), owner_data(lab));
            owner_open(lab);
            assert_true(owner_has(lab, "known"));
            before = expect_pause(lab, before);
            owner_close(lab);
            sys_fake_pass(&lab->fake, hf_duration_ms(1000));
        }
        owner_empty(owner_data(lab));
    }
}

static void overwrite(const char *from, const char *to)
{
    static char bytes[1 << 20];
    int source = open(from, O_RDONLY | O_CLOEXEC);
    int target = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    ssize_t size = read(source, bytes, sizeof(bytes));

    assert_true(source >= 0 && target >= 0);
    assert_true(size >= 0 && write(target, bytes, (size_t)size) == size);
    close(source);
    close(target);
}

/* Only the database is restored, and in place, so that it keeps its inode. */
static void an_older_database_is_noticed(void **state)
{
    struct owner_lab *lab = *state;
    uint64_t before = lose_a_key(lab, false);
    char copy[300];

    snprintf(copy, sizeof(copy), "%s/arbiter.db", copy_of(lab));
    owner_close(lab);
    overwrite(copy, lab->path);
    owner_open(lab);
    (void)expect_pause(lab, before);
}

/*
 * Put a key in a child process that is then killed, so that the key is only in
 * the write-ahead log.
 */
static void put_in_log(struct owner_lab *lab, const char *key)
{
    pid_t child = fork();

    assert_true(child >= 0);
    if (child == 0) {
        owner_open(lab);
        (void)owner_put(lab, key, 0);
        kill(getpid(), SIGKILL);
    }
    assert_int_equal(waitpid(child, NULL, 0), child);
    sys_fake_pass(&lab->fake, hf_duration_ms(1000));
}

/*
 * An older database is restored next to the write-ahead log of a killed
 * arbiter. SQLite accepts the pair. But one change was made after the database
 * was copied and before the log began, so that change is in neither file.
 */
static void a_database_with_a_strange_log_is_noticed(void **state)
{
    struct owner_lab *lab = *state;
    char copy[300];
    char key[16];

    owner_open(lab);
    for (int i = 0; i < 600; i++) {
        snprintf(key, sizeof(key), "k/%03d", i);
        (void)owner_put(lab, key, 0);
    }
    owner_close(lab);
    owner_copy(owner_data(lab), copy_of(lab));
    owner_open(lab);
    assert_int_equal(owner_delete(lab, "k/300"), HF_OUTCOME_COMMITTED);
    /* This is the change that the restore loses. */
    (void)owner_put(lab, "k/300", 0);
    owner_close(lab);
    put_in_log(lab, "k/600");
    snprintf(copy, sizeof(copy), "%s/arbiter.db", copy_of(lab));
    overwrite(copy, lab->path);
    owner_open(lab);
    assert_non_null(hf_sqlite_notice(lab->store));
    assert_true(owner_has(lab, "k/600"));
    assert_true(lab->store->traits.status->no_grants[0]);
}

static void a_missing_log_is_noticed(void **state)
{
    struct owner_lab *lab = *state;
    char log[300];

    owner_open(lab);
    owner_close(lab);
    put_in_log(lab, "lost");
    snprintf(log, sizeof(log), "%s-wal", lab->path);
    assert_int_equal(unlink(log), 0);
    owner_open(lab);
    assert_non_null(hf_sqlite_notice(lab->store));
    assert_false(owner_has(lab, "lost"));
}

/* A restored copy is noticed even if it was taken in the middle of a write. */
static void a_copy_from_any_moment_is_noticed(void **state)
{
    struct owner_lab *lab = *state;

    for (unsigned int nth = 1; live_until(lab, nth); nth++) {
        owner_copy(owner_data(lab), copy_of(lab));
        owner_open(lab);
        (void)owner_put(lab, "lost", 0);
        owner_close(lab);
        owner_copy_over(copy_of(lab), owner_data(lab));
        owner_open(lab);
        /* A store at revision 0 was never used, so it has lost nothing. */
        if (owner_now(lab).revision)
            assert_non_null(hf_sqlite_notice(lab->store));
        owner_close(lab);
        owner_empty(owner_data(lab));
        owner_open(lab);
        (void)owner_put(lab, "used", 0);
        owner_close(lab);
    }
}

static void a_missing_database_is_noticed(void **state)
{
    struct owner_lab *lab = *state;
    uint64_t before = lose_a_key(lab, false);

    owner_close(lab);
    assert_int_equal(unlink(lab->path), 0);
    owner_open(lab);
    assert_false(owner_has(lab, "known"));
    (void)expect_pause(lab, before);
}

/*
 * The store cannot detect that its whole file system was rolled back. An
 * operator reports such a rollback by deleting the commit record.
 */
static void a_missing_commit_record_is_a_loss(void **state)
{
    struct owner_lab *lab = *state;
    uint64_t before = lose_a_key(lab, false);

    assert_int_equal(owner_delete(lab, "lost"), HF_OUTCOME_COMMITTED);
    owner_close(lab);
    in_data(lab, "rm .arbiter.db.commit-*");
    owner_open(lab);
    (void)expect_pause(lab, before);
}

/* A restart does not end the pause, but starts its full duration again. */
static void a_restart_does_not_end_the_pause(void **state)
{
    struct owner_lab *lab = *state;
    uint64_t before = lose_a_key(lab, false);

    owner_close(lab);
    owner_copy(copy_of(lab), owner_data(lab));
    for (int i = 0; i < 3; i++) {
        owner_open(lab);
        assert_int_equal(owner_now(lab).identity.epoch_min, 120);
        owner_pass_ms(lab, OWNER_TTL_MS / 2);
        owner_close(lab);
    }
    owner_open(lab);
    (void)expect_pause(lab, before);
}

/*
 * A lease in the restored copy was granted when the configuration allowed a
 * longer TTL than it does now. The pause must cover that longer TTL.
 */
static void the_pause_covers_the_longest_lease(void **state)
{
    struct owner_lab *lab = *state;

    lab->ttl_max_ms = 7200000;
    owner_open(lab);
    (void)owner_put(lab, "long", owner_grant(lab, 7200000));
    lab->ttl_max_ms = OWNER_TTL_MS;
    owner_restart(lab);
    owner_close(lab);
    owner_copy(owner_data(lab), copy_of(lab));
    owner_copy(copy_of(lab), owner_data(lab));
    owner_open(lab);
    assert_non_null(strstr(hf_sqlite_notice(lab->store), "7200 s"));
    owner_close(lab);
    owner_empty(owner_data(lab));
    /* The longest TTL is unknown, so the store assumes one day. */
    lab->ttl_max_ms = 0;
    (void)lose_a_key(lab, false);
    owner_close(lab);
    owner_copy(copy_of(lab), owner_data(lab));
    owner_open(lab);
    assert_non_null(strstr(hf_sqlite_notice(lab->store), "86400 s"));
}

/*
 * Changes to the files' metadata must not be mistaken for a restore. The test
 * runs chown, chmod, touch and cp -al on the files three times: while the store
 * is open, after a clean stop, and after a kill.
 */
static void chown_chmod_and_backups_cause_no_pause(void **state)
{
    struct owner_lab *lab = *state;

    (void)lose_a_key(lab, true);
    for (int i = 0; i < 3; i++) {
        if (i > 0)
            owner_close(lab);
        if (i > 1)
            put_in_log(lab, "killed");
        in_data(lab, "chown -R $(id -u) . && chmod -R g+r . && touch * .a* && "
                     "cp -al . ../links && rm -r ../links");
        owner_restart(lab);
        assert_null(hf_sqlite_notice(lab->store));
        assert_int_equal(owner_now(lab).identity.epoch_min, 100);
    }
}

/*
 * The operator ends the pause by creating the file arbiter.db.resume.
 *
 * The test also has a lease of one day, which is longer than any class allows.
 * Such a lease must not lengthen the pause. In practice it would belong to a
 * record that outlives its client, and not to a job.
 */
static void an_operator_sees_the_pause_and_can_end_it(void **state)
{
    struct owner_lab *lab = *state;
    hf_lease_id lease;

    owner_open(lab);
    lease = owner_grant(lab, 86400000);
    (void)owner_put(lab, "kept", lease);
    owner_close(lab);
    /* A resume file that was created before the loss must not end the pause. */
    in_data(lab, "touch arbiter.db.resume");
    owner_copy(owner_data(lab), copy_of(lab));
    owner_copy(copy_of(lab), owner_data(lab));
    owner_open(lab);
    assert_non_null(strstr(lab->store->traits.status->no_grants, "in 30 s"));
    assert_int_equal(owner_take(lab, "k", lease, NULL), HF_OUTCOME_FAILED);
    in_data(lab, "touch arbiter.db.resume");
    owner_pass_ms(lab, 400);
    assert_string_equal(lab->store->traits.status->no_grants, "");
    owner_restart(lab);
    assert_true(owner_has(lab, "kept"));
    (void)owner_put(lab, "k", lease);
}

/*
 * After a restore the store raises its epoch. The new epoch must exceed every
 * epoch that was used after the copy was taken. If all files were replaced, the
 * store does not know those epochs, and can only add a safety margin to the
 * epoch in the copy. If the commit record has survived, the store knows the
 * last epoch exactly.
 */
static void the_epoch_rises_above_those_after_the_copy(void **state)
{
    struct hf_action put = {.kind = HF_DO_PUT, .key = {"epoch", 5}};
    struct hf_branch branch = {.then = &put, .then_count = 1};
    struct hf_store_request request = {.branches = &branch, .branch_count = 1};
    struct owner_lab *lab = *state;

    (void)lose_a_key(lab, false);
    for (int is_left = 0; is_left < 2; is_left++) {
        request.epoch = is_left ? 500 : 119;
        assert_int_equal(owner_run(lab, &request), HF_OUTCOME_COMMITTED);
        hf_store_request_clear(&request);
        owner_close(lab);
        (is_left ? owner_copy_over : owner_copy)(copy_of(lab), owner_data(lab));
        owner_open(lab);
        assert_true(owner_now(lab).identity.epoch_min > request.epoch);
    }
}

static void deleting_all_visible_files_is_noticed(void **state)
{
    struct owner_lab *lab = *state;
    uint64_t before = lose_a_key(lab, false);

    in_data(lab, "rm *");
    owner_restart(lab);
    (void)expect_pause(lab, before);
}

/* ---- files that are not ours, or damaged ---- */

static void expect_refusal(struct owner_lab *lab, enum hf_err code,
                           const char *part)
{
    assert_false(owner_try_open(lab));
    assert_int_equal(lab->error.code, code);
    assert_non_null(strstr(lab->error.text, lab->path));
    assert_non_null(strstr(lab->error.text, part));
    assert_null(strchr(lab->error.text, '\n'));
}

static void the_stores_refuse_each_other(void **state)
{
    struct owner_lab *lab = *state;
    const struct hf_sqlite_options options = {
        .path = lab->path, .lock_limit = hf_duration_ms(1000)};
    struct hf_store *store;

    owner_open(lab);
    (void)owner_put(lab, "k", 0);
    /*
     * lockrun must not be able to use the arbiter's database as its own local
     * store. Try that twice: while the arbiter has it open, and after the
     * arbiter has closed it.
     */
    for (int i = 0; i < 2; i++) {
        assert_int_equal(
            hf_sqlite_open(&lab->fake.sys, &options, &store, &lab->error),
            HF_ERR_UNAVAILABLE);
        assert_non_null(strstr(lab->error.text, "is an arbiter's database"));
        assert_non_null(strstr(lab->error.text, "--store=unix:/run/"));
        owner_close(lab);
    }
    owner_open(lab);
    assert_true(owner_has(lab, "k"));
    owner_close(lab);

    owner_empty(owner_data(lab));
    assert_int_equal(
        hf_sqlite_open(&lab->fake.sys, &options, &store, &lab->error),
        HF_ERR_OK);
    store->ops->close(store);
    expect_refusal(lab, HF_ERR_UNAVAILABLE, "is the store of lockrun");
}

static void a_damaged_database_is_refused(void **state)
{
    static const char rubbish[5000] = "rubbish";
    struct owner_lab *lab = *state;
    struct stat about;
    int fd;

    owner_open(lab);
    for (int i = 0; i < 200; i++) {
        char key[16];

        snprintf(key, sizeof(key), "k/%d", i);
        (void)owner_put(lab, key, 0);
    }
    owner_close(lab);
    owner_copy(owner_data(lab), copy_of(lab));
    assert_int_equal(stat(lab->path, &about), 0);
    for (off_t at = 0; at < about.st_size; at += 8192) {
        fd = open(lab->path, O_WRONLY | O_CLOEXEC);
        assert_true(fd >= 0);
        assert_true(pwrite(fd, rubbish, sizeof(rubbish), at) > 0);
        close(fd);
        if (at == 0)
            expect_refusal(lab, HF_ERR_UNAVAILABLE, "was not changed");
        else if (owner_try_open(lab)) /* The overwritten page was not in use. */
            owner_close(lab);
        else
            assert_int_equal(lab->error.code, HF_ERR_DAMAGED);
        owner_copy(copy_of(lab), owner_data(lab));
    }
}

static void a_log_without_its_database_is_refused(void **state)
{
    struct owner_lab *lab = *state;

    /* Copying the store while it runs gives the copy a write-ahead log. */
    (void)lose_a_key(lab, true);
    owner_close(lab);
    owner_copy(copy_of(lab), owner_data(lab));
    assert_int_equal(unlink(lab->path), 0);
    expect_refusal(lab, HF_ERR_UNAVAILABLE, "-wal");
}

static void a_place_that_does_not_work_is_refused(void **state)
{
    struct owner_lab *lab = *state;

    lab->fake.fs_type = 0x6969; /* The magic number of NFS. */
    expect_refusal(lab, HF_ERR_UNAVAILABLE, "local file system");
    lab->fake.fs_type = 0;
    snprintf(lab->path, sizeof(lab->path), "%s/none/arbiter.db", lab->folder);
    expect_refusal(lab, HF_ERR_UNAVAILABLE, "No such file");
    snprintf(lab->path, sizeof(lab->path), "arbiter.db");
    expect_refusal(lab, HF_ERR_USAGE, "must begin with /");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        OWNER_TEST(everything_survives_a_restart),
        OWNER_TEST(leases_get_their_full_ttl_after_a_restart),
        OWNER_TEST(revisions_rise_although_the_clock_falls),
        OWNER_TEST(a_stopped_process_ends_no_lease),
        OWNER_TEST(a_process_that_is_always_slow_ends_leases),
        OWNER_TEST(a_second_process_is_refused),
        OWNER_TEST(a_kill_loses_nothing_and_raises_no_alarm),
        OWNER_TEST(a_kill_before_any_write_is_harmless),
        OWNER_TEST(an_older_copy_is_noticed),
        OWNER_TEST(an_older_database_is_noticed),
        OWNER_TEST(a_database_with_a_strange_log_is_noticed),
        OWNER_TEST(a_missing_log_is_noticed),
        OWNER_TEST(a_copy_from_any_moment_is_noticed),
        OWNER_TEST(a_missing_database_is_noticed),
        OWNER_TEST(a_missing_commit_record_is_a_loss),
        OWNER_TEST(a_restart_does_not_end_the_pause),
        OWNER_TEST(the_pause_covers_the_longest_lease),
        OWNER_TEST(chown_chmod_and_backups_cause_no_pause),
        OWNER_TEST(an_operator_sees_the_pause_and_can_end_it),
        OWNER_TEST(the_epoch_rises_above_those_after_the_copy),
        OWNER_TEST(deleting_all_visible_files_is_noticed),
        OWNER_TEST(the_stores_refuse_each_other),
        OWNER_TEST(a_damaged_database_is_refused),
        OWNER_TEST(a_log_without_its_database_is_refused),
        OWNER_TEST(a_place_that_does_not_work_is_refused),
    };

    return cmocka_run_group_tests_name("an arbiter's own store, restarts",
                                       tests, NULL, NULL);
}
