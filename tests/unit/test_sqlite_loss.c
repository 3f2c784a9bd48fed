/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests how the embedded SQLite store repairs itself when its files are deleted
 * or replaced with older copies. If holds may have been lost, the store has a
 * grace period in which it grants no new locks.
 *
 * Besides the database, three kinds of file matter here: the superblock, the
 * commit record and the session files. If revisions may be issued a second
 * time, the store keeps tokens rising by raising the epoch.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/sqlite_lab.h"

enum { TTL_MS = 60000 };

/* ---- older copies, other files ---- */

enum way { IN_PLACE, BY_RENAME };

static void check_older(struct lab *lab, enum way way, unsigned int later,
                        bool holder_finds_it)
{
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease;
    uint64_t before;

    assert_true(lab_take(lab, holder, "plain", 0));
    lab_copy(lab->path, lab_file(lab, "-copy"));
    lease = lab_hold(lab, holder, "held");
    for (unsigned int i = 1; i < later; i++) {
        char key[32];

        snprintf(key, sizeof(key), "later/%u", i);
        assert_true(lab_take(lab, holder, key, lease));
    }
    before = lab_changed(lab, holder, "held");
    if (way == IN_PLACE)
        lab_copy(lab_file(lab, "-copy"), lab->path);
    else
        lab_put_back(lab, "-copy");
    if (holder_finds_it) {
        assert_int_equal(lab_changed(lab, holder, "held"), before);
        lab_expect_notice(holder, "older copy");
    } else {
        struct hf_store *other = lab_open(lab);

        /*
         * The restored hold has its original revision, and so the same token.
         */
        assert_int_equal(lab_changed(lab, other, "held"), before);
        assert_true(lab_exists(lab, other, "plain"));
        lab_expect_notice(other, "older copy");
        lab_close(other);
    }
    lab_check_goes_on(lab, holder, lease, before);
    lab_close(holder);
}

static void an_older_copy_put_back_in_place_loses_no_hold(void **state)
{
    check_older(*state, IN_PLACE, 5, false);
}

static void an_older_copy_moved_there_loses_no_hold(void **state)
{
    check_older(*state, BY_RENAME, 5, false);
}

static void a_copy_of_one_commit_ago_loses_no_hold(void **state)
{
    check_older(*state, IN_PLACE, 1, false);
}

static void the_holder_itself_finds_the_older_copy(void **state)
{
    check_older(*state, IN_PLACE, 1, true);
}

static void the_holder_itself_finds_the_copy_moved_there(void **state)
{
    check_older(*state, BY_RENAME, 3, true);
}

/*
 * The lease was renewed after the copy of the database was taken. According to
 * the restored copy the lease has expired, but the key must stay taken until
 * one TTL after the renewal.
 */
static void an_older_copy_knows_of_no_renewal_and_frees_nothing(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    struct hf_store *other;

    lab_copy(lab->path, lab_file(lab, "-copy"));
    sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS - 1000));
    assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
    lab_copy(lab_file(lab, "-copy"), lab->path);
    sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS - 1000));
    other = lab_open(lab);
    assert_false(lab_take(lab, other, "held", 0));
    sys_fake_pass(&lab->fake, hf_duration_ms(2000));
    assert_true(lab_take(lab, other, "held", 0));
    lab_close(other);
    lab_close(holder);
}

static void an_older_copy_brings_back_no_released_hold(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    struct hf_store *other;

    lab_copy(lab->path, lab_file(lab, "-copy"));
    assert_int_equal(lab_release(lab, holder, "held"), HF_OUTCOME_COMMITTED);
    assert_int_equal(lab_revoke(lab, holder, lease), HF_OUTCOME_COMMITTED);
    lab_copy(lab_file(lab, "-copy"), lab->path);
    other = lab_open(lab);
    assert_true(lab_take(lab, other, "held", lab_grant(lab, other, TTL_MS)));
    lab_close(other);
    lab_close(holder);
}

static void the_file_of_another_store_is_quarantined(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    uint64_t before = lab_revision(lab, holder);
    struct hf_store_identity mine = lab_identity(lab, holder);
    struct hf_store_identity now;
    struct lab there = *lab;
    struct hf_store *other;

    snprintf(there.path, sizeof(there.path), "%s/there", lab->folder);
    other = lab_open(&there);
    assert_true(lab_take(&there, other, "theirs", 0));
    lab_close(other);
    lab_copy(there.path, lab->path);
    other = lab_open(lab);
    assert_false(lab_exists(lab, other, "theirs"));
    lab_expect_notice(other, "another store");
    now = lab_identity(lab, other);
    assert_memory_equal(now.id, mine.id, sizeof(mine.id));
    lab_close(other);
    assert_int_equal(lab_count_files(lab, "db.foreign-"), 1);
    lab_check_goes_on(lab, holder, lease, before);
    lab_close(holder);
}

/* ---- deleted files ---- */

static void check_deleted(struct lab *lab, bool holder_finds_it)
{
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    uint64_t before = lab_changed(lab, holder, "held");

    assert_int_equal(unlink(lab->path), 0);
    if (holder_finds_it)
        assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
    else
        lab_close(lab_open(lab));
    assert_int_equal(lab_changed(lab, holder, "held"), before);
    lab_check_goes_on(lab, holder, lease, before);
    lab_close(holder);
}

static void a_store_deleted_under_a_job_is_made_again(void **state)
{
    check_deleted(*state, false);
}

static void the_holder_makes_a_deleted_store_again(void **state)
{
    check_deleted(*state, true);
}

static void a_store_deleted_when_nothing_ran_goes_on_rising(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, store, "held");
    struct hf_store_identity mine = lab_identity(lab, store);
    struct hf_store_identity now;
    uint64_t before;

    assert_int_equal(lab_release(lab, store, "held"), HF_OUTCOME_COMMITTED);
    assert_int_equal(lab_revoke(lab, store, lease), HF_OUTCOME_COMMITTED);
    before = lab_revision(lab, store);
    lab_close(store);
    assert_int_equal(unlink(lab->path), 0);
    store = lab_open(lab);
    assert_true(lab_put(lab, store, "held", 0) > before);
    now = lab_identity(lab, store);
    assert_memory_equal(now.id, mine.id, sizeof(mine.id));
    assert_int_equal(now.epoch_min, 1);
    lab_close(store);
}

/*
 * Delete the database, the superblock and the journal, but keep the directory
 * with the session files.
 */
static void wipe_state(struct lab *lab)
{
    assert_int_equal(unlink(lab->path), 0);
    assert_int_equal(unlink(lab_file(lab, ".mark")), 0);
    assert_int_equal(unlink(lab_file(lab, "-journal")), 0);
}

static void a_wiped_state_folder_loses_no_hold(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    uint64_t before = lab_changed(lab, holder, "held");
    struct hf_store *other;

    lab->fake.wall_is_trusted = false;
    wipe_state(lab);
    other = lab_open(lab);
    assert_int_equal(lab_changed(lab, other, "held"), before);
    /*
     * The commit record still has the last revision, so no new epoch is needed.
     */
    assert_int_equal(lab_identity(lab, other).epoch_min, 1);
    lab_close(other);
    lab_check_goes_on(lab, holder, lease, before);
    lab_close(holder);
}

static void a_wiped_session_folder_frees_no_key(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    uint64_t before = lab_changed(lab, holder, "held");
    struct hf_store *other;

    folder_remove(lab_file(lab, ".run"));
    other = lab_open(lab);
    assert_false(lab_take(lab, other, "held", 0));
    /* The database is intact, so there is no grace period. */
    assert_true(lab_take(lab, other, "free at once", 0));
    assert_int_equal(lab_proof(lab, other, lease), HF_PROOF_NONE);
    lab_close(other);
    lab_check_goes_on(lab, holder, lease, before);
    lab_close(holder);
}

static void the_holder_puts_its_session_file_back(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    int fd;
    hf_lease_id lease = lab_grant_fd(lab, holder, TTL_MS, &fd);
    struct hf_store *other;
    uint64_t before;
    char text[8] = "";

    assert_true(lab_take(lab, holder, "held", lease));
    before = lab_changed(lab, holder, "held");
    assert_int_equal(pwrite(fd, "client", 6, 0), 6);
    folder_remove(lab_file(lab, ".run"));
    assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
    /*
     * The holder has created a new session file under the old descriptor
     * number. The new file must be locked, and must contain the text "client"
     * from above. It must also list the lease's keys, so that the store can
     * restore them after the database is deleted.
     */
    assert_int_equal(pread(fd, text, 6, 0), 6);
    assert_string_equal(text, "client");
    other = lab_open(lab);
    assert_int_equal(lab_proof(lab, other, lease), HF_PROOF_LIVES);
    assert_int_equal(unlink(lab->path), 0);
    assert_int_equal(lab_changed(lab, other, "held"), before);
    lab_close(other);
    lab_close(holder);
}

/* Here only one session file is deleted, not the whole directory. */
static void a_removed_session_file_frees_no_key(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    uint64_t before = lab_changed(lab, holder, "held");
    struct hf_store *other = lab_open(lab);
    char name[64];

    snprintf(name, sizeof(name), ".run/s-%016llx", (unsigned long long)lease);
    assert_int_equal(unlink(lab_file(lab, name)), 0);
    assert_false(lab_take(lab, other, "held", 0));
    assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
    assert_int_equal(access(lab_file(lab, name), F_OK), 0);
    assert_int_equal(unlink(lab->path), 0);
    assert_int_equal(lab_changed(lab, other, "held"), before);
    lab_close(other);
    lab_close(holder);
}

static void put_long(struct lab *lab, struct hf_store *store, const char *key,
                     hf_lease_id lease)
{
    static char value[12000];
    struct hf_action put = {.kind = HF_DO_PUT,
                            .key = {key, strlen(key)},
                            .value = {value, sizeof(value)},
                            .lease = lease};
    struct hf_branch branch = {.then = &put, .then_count = 1};
    struct hf_store_request request = {
        .kind = HF_STORE_TXN, .branches = &branch, .branch_count = 1};

    memset(value, key[0], sizeof(value));
    assert_int_equal(lab_run(lab, store, &request), HF_OUTCOME_COMMITTED);
    hf_store_request_clear(&request);
}

/*
 * A session file contains a cache of the session's keys. However many keys the
 * session has taken and released, that cache must stay small and contain
 * exactly the current keys.
 */
static void a_long_session_is_put_back_whole(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_grant(lab, holder, TTL_MS);
    uint64_t changed[10];
    char name[64];
    char key[32];
    struct stat about;

    for (int i = 0; i < 300; i++) {
        snprintf(key, sizeof(key), "%d", i % 10);
        put_long(lab, holder, key, lease);
        snprintf(key, sizeof(key), "gone/%d", i);
        put_long(lab, holder, key, lease);
        assert_int_equal(lab_release(lab, holder, key), HF_OUTCOME_COMMITTED);
    }
    snprintf(name, sizeof(name), ".run/s-%016llx", (unsigned long long)lease);
    assert_int_equal(stat(lab_file(lab, name), &about), 0);
    assert_true(about.st_size < 2 * 1024 * 1024);
    for (int i = 0; i < 10; i++) {
        snprintf(key, sizeof(key), "%d", i);
        changed[i] = lab_changed(lab, holder, key);
    }
    assert_int_equal(unlink(lab->path), 0);
    for (int i = 0; i < 10; i++) {
        snprintf(key, sizeof(key), "%d", i);
        assert_int_equal(lab_changed(lab, holder, key), changed[i]);
    }
    assert_false(lab_exists(lab, holder, "gone/7"));
    assert_false(lab_exists(lab, holder, "gone/299"));
    lab_close(holder);
}

/*
 * Both the session file and the database are lost. The commit record and the
 * superblock reveal the loss.
 */
static void lost_rows_and_files_mean_a_grace_period(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    struct hf_store *other;
    char name[64];

    snprintf(name, sizeof(name), ".run/s-%016llx", (unsigned long long)lease);
    assert_int_equal(unlink(lab_file(lab, name)), 0);
    assert_int_equal(unlink(lab->path), 0);
    other = lab_open(lab);
    assert_int_equal(lab_try_take(lab, other, "held", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    assert_int_equal(lab->error.code, HF_ERR_SUSPENDED);
    assert_non_null(strstr(lab->error.text, "new locks are granted in 60 s"));
    /* The holder's next renewal restores its lease and its key. */
    assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
    assert_false(lab_take(lab, other, "held", 0));
    /* No other holder is missing, so the grace period is over. */
    assert_true(lab_take(lab, other, "free", 0));
    assert_false(lab_take(lab, other, "held", 0));
    assert_int_equal(lab_release(lab, holder, "held"), HF_OUTCOME_COMMITTED);
    assert_true(lab_take(lab, other, "held", 0));
    lab_close(other);
    lab_close(holder);
}

/*
 * The record of the current epoch must be writable during a grace period,
 * because running jobs need that record to renew their leases.
 */
static void an_epoch_can_be_put_into_use_in_a_grace_period(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    struct hf_store *slow = lab_open(lab);

    (void)lab_hold(lab, slow, "unclaimed");
    assert_int_equal(lab_bring_epoch(lab, holder, 7), HF_OUTCOME_COMMITTED);
    assert_int_equal(unlink(lab->path), 0);
    folder_remove(lab_file(lab, ".run"));
    assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
    assert_int_equal(lab_try_take(lab, holder, "free", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    assert_false(lab_exists(lab, holder, "epoch"));
    assert_int_equal(lab_bring_epoch(lab, holder, 7), HF_OUTCOME_COMMITTED);
    assert_true(lab_exists(lab, holder, "epoch"));
    lab_close(slow);
    lab_close(holder);
}

static void find_all_lost(struct lab *lab, void *argument)
{
    struct hf_store *other = lab_open(lab);

    (void)argument;
    must(lab_try_take(lab, other, "free", 0, NULL, NULL) == HF_OUTCOME_FAILED);
    must(lab_identity(lab, other).epoch_min == 1);
}

/*
 * Even the superblock is lost, but a running handle remembers the epoch that it
 * has seen.
 */
static void check_epoch_after_all_is_lost(struct lab *lab, bool holder_is_first)
{
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    struct hf_store *other;

    assert_int_equal(lab_bring_epoch(lab, holder, 7), HF_OUTCOME_COMMITTED);
    sys_fake_pass(&lab->fake, hf_duration_ms(10));
    wipe_state(lab);
    folder_remove(lab_file(lab, ".run"));
    if (!holder_is_first)
        lab_die(lab, find_all_lost, NULL);
    assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
    other = lab_open(lab);
    /* Revisions may now be issued a second time, so the epoch must advance. */
    assert_int_equal(lab_identity(lab, other).epoch_min, 8);
    assert_true(lab_exists(lab, other, "held"));
    lab_close(other);
    lab_close(holder);
}

static void a_holder_that_finds_all_lost_keeps_the_epoch(void **state)
{
    check_epoch_after_all_is_lost(*state, true);
}

static void a_holder_brings_the_epoch_back_to_a_new_store(void **state)
{
    check_epoch_after_all_is_lost(*state, false);
}

static void hold_and_wait(struct lab *lab, void *argument)
{
    struct hf_store *store = lab_open(lab);

    (void)argument;
    must(lab_take(lab, store, "held", lab_grant(lab, store, TTL_MS)));
    lab_ready(lab);
}

/*
 * All files are deleted. The loss is revealed only by the kernel locks that
 * running holders keep on the store's directory and on its parent.
 */
static void a_store_wiped_wholly_is_found_in_living_processes(void **state)
{
    struct lab *lab = *state;
    pid_t pid = lab_start(lab, hold_and_wait, NULL);
    struct hf_store *other;

    wipe_state(lab);
    folder_remove(lab_file(lab, ".run"));
    other = lab_open(lab);
    assert_int_equal(lab_try_take(lab, other, "held", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    lab_end(pid);
    assert_true(lab_take(lab, other, "free", 0));
    assert_true(lab_take(lab, other, "held", 0));
    lab_close(other);
}

static void there_is_no_grace_period_if_nothing_runs(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    uint64_t before = lab_put(lab, store, "held", 0);

    lab_close(store);
    assert_int_equal(unlink(lab->path), 0);
    folder_remove(lab_file(lab, ".run"));
    store = lab_open(lab);
    assert_true(lab_put(lab, store, "held", 0) > before);
    lab_close(store);
}

static void a_store_that_nobody_knows_of_is_simply_new(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);

    assert_true(lab_take(lab, store, "held", 0));
    assert_int_equal(lab_identity(lab, store).epoch_min, 1);
    assert_null(hf_sqlite_notice(store));
    lab_close(store);
}

static void nobody_reclaims_after_the_end_of_the_lease(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    struct hf_store *other = lab_open(lab);

    (void)lab_hold(lab, holder, "held");
    wipe_state(lab);
    folder_remove(lab_file(lab, ".run"));
    (void)lab_revision(lab, other);
    sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS - 1));
    assert_int_equal(lab_try_take(lab, other, "free", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    sys_fake_pass(&lab->fake, hf_duration_ms(1));
    assert_true(lab_take(lab, other, "free", 0));
    assert_false(lab_exists(lab, holder, "held"));
    lab_close(other);
    lab_close(holder);
}

/*
 * A renewal is recorded only in the session file, but must remain valid if that
 * file is lost. The test loses the file in three ways: it overwrites the file
 * with an older copy, replaces the file with an older copy, or deletes the
 * file.
 */
static void a_renewal_outlasts_its_session_file(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    struct hf_store *other = lab_open(lab);

    for (int way = 0; way < 3; way++) {
        hf_lease_id lease = lab_hold(lab, holder, "held");
        char name[64];

        snprintf(name, sizeof(name), ".run/s-%016llx",
                 (unsigned long long)lease);
        lab_copy(lab_file(lab, name), lab_file(lab, "-copy"));
        sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS - 1));
        assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
        if (way > 0)
            assert_int_equal(unlink(lab_file(lab, name)), 0);
        if (way < 2)
            lab_copy(lab_file(lab, "-copy"), lab_file(lab, name));
        sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS - 1));
        assert_false(lab_take(lab, other, "held", 0));
        sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS));
        assert_true(lab_take(lab, other, "held", 0));
        assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_REFUSED);
        assert_int_equal(lab_release(lab, other, "held"), HF_OUTCOME_COMMITTED);
    }
    lab_close(other);
    lab_close(holder);
}

static void no_key_is_handed_off_in_a_grace_period(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    struct hf_store *slow = lab_open(lab);
    struct hf_action put = {.kind = HF_DO_PUT, .key = {"held", 4}};
    struct hf_branch branch = {.then = &put, .then_count = 1};
    struct hf_store_request request = {
        .kind = HF_STORE_TXN, .branches = &branch, .branch_count = 1};

    (void)lab_hold(lab, holder, "held");
    put.lease = lab_hold(lab, holder, "waiting");
    (void)lab_hold(lab, slow, "unclaimed");
    assert_int_equal(unlink(lab->path), 0);
    folder_remove(lab_file(lab, ".run"));
    hf_store_submit(holder, &request, lab->fake.steady);
    assert_ptr_equal(hf_store_next(holder, lab->fake.steady), &request);
    assert_int_equal(request.outcome, HF_OUTCOME_FAILED);
    assert_int_equal(request.remaining_ms, TTL_MS);
    hf_store_request_clear(&request);
    lab_close(slow);
    lab_close(holder);
}

static void the_holder_repairs_a_database_that_was_emptied(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);

    (void)lab_hold(lab, holder, "held");
    assert_int_equal(truncate(lab->path, 0), 0);
    assert_true(lab_exists(lab, holder, "held"));
    lab_close(holder);
}

static void a_leftover_session_file_does_not_hide_a_lost_one(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    struct hf_store *other = lab_open(lab);
    char name[64];

    /*
     * Leave a stale session file, as if its writer was killed before deleting
     * it.
     */
    snprintf(name, sizeof(name), ".run/s-%016llx",
             (unsigned long long)lab_hold(lab, other, "old"));
    lab_copy(lab_file(lab, name), lab_file(lab, "-copy"));
    assert_int_equal(lab_release(lab, other, "old"), HF_OUTCOME_COMMITTED);
    lab_close(other);
    lab_copy(lab_file(lab, "-copy"), lab_file(lab, name));

    snprintf(name, sizeof(name), ".run/s-%016llx",
             (unsigned long long)lab_hold(lab, holder, "held"));
    assert_int_equal(unlink(lab_file(lab, name)), 0);
    assert_int_equal(unlink(lab->path), 0);
    other = lab_open(lab);
    assert_int_equal(lab_try_take(lab, other, "held", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    lab_close(other);
    lab_close(holder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(a_leftover_session_file_does_not_hide_a_lost_one),
        LAB_TEST(the_holder_repairs_a_database_that_was_emptied),
        LAB_TEST(no_key_is_handed_off_in_a_grace_period),
        LAB_TEST(an_older_copy_put_back_in_place_loses_no_hold),
        LAB_TEST(an_older_copy_moved_there_loses_no_hold),
        LAB_TEST(a_copy_of_one_commit_ago_loses_no_hold),
        LAB_TEST(the_holder_itself_finds_the_older_copy),
        LAB_TEST(the_holder_itself_finds_the_copy_moved_there),
        LAB_TEST(an_older_copy_knows_of_no_renewal_and_frees_nothing),
        LAB_TEST(an_older_copy_brings_back_no_released_hold),
        LAB_TEST(the_file_of_another_store_is_quarantined),
        LAB_TEST(a_store_deleted_under_a_job_is_made_again),
        LAB_TEST(the_holder_makes_a_deleted_store_again),
        LAB_TEST(a_store_deleted_when_nothing_ran_goes_on_rising),
        LAB_TEST(a_wiped_state_folder_loses_no_hold),
        LAB_TEST(a_wiped_session_folder_frees_no_key),
        LAB_TEST(the_holder_puts_its_session_file_back),
        LAB_TEST(a_removed_session_file_frees_no_key),
        LAB_TEST(a_long_session_is_put_back_whole),
        LAB_TEST(lost_rows_and_files_mean_a_grace_period),
        LAB_TEST(an_epoch_can_be_put_into_use_in_a_grace_period),
        LAB_TEST(a_holder_that_finds_all_lost_keeps_the_epoch),
        LAB_TEST(a_holder_brings_the_epoch_back_to_a_new_store),
        LAB_TEST(a_store_wiped_wholly_is_found_in_living_processes),
        LAB_TEST(there_is_no_grace_period_if_nothing_runs),
        LAB_TEST(a_store_that_nobody_knows_of_is_simply_new),
        LAB_TEST(nobody_reclaims_after_the_end_of_the_lease),
        LAB_TEST(a_renewal_outlasts_its_session_file),
    };

    return cmocka_run_group_tests_name("embedded store, losses", tests, NULL,
                                       NULL);
}
