/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the commits of an arbiter's own SQLite store: how many syncs they cost,
 * and what happens when they fail. A "turn" is one iteration of the arbiter's
 * loop; the store commits all requests of a turn together.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/lib/nth_malloc.h"
#include "tests/unit/owner_disk.h"
#include "tests/unit/owner_lab.h"

enum { CROWD = 64 };

/* Many requests that each put one key, and are submitted in the same turn. */
struct crowd {
    char keys[CROWD][16];
    struct hf_condition absent[CROWD];
    struct hf_action puts[CROWD];
    struct hf_branch branches[CROWD];
    struct hf_store_request requests[CROWD];
};

static void crowd_submit(struct owner_lab *lab, struct crowd *crowd,
                         hf_lease_id lease)
{
    *crowd = (struct crowd){.keys = {{0}}};
    for (size_t i = 0; i < CROWD; i++) {
        struct hf_bytes key = {crowd->keys[i], 0};

        key.size = (size_t)snprintf(crowd->keys[i], sizeof(crowd->keys[i]),
                                    "crowd/%zu", i);
        crowd->absent[i] =
            (struct hf_condition){.kind = HF_IF_ABSENT, .key = key};
        crowd->puts[i] = (struct hf_action){
            .kind = HF_DO_PUT, .key = key, .value = {"v", 1}, .lease = lease};
        crowd->branches[i] = (struct hf_branch){.conditions = &crowd->absent[i],
                                                .condition_count = 1,
                                                .then = &crowd->puts[i],
                                                .then_count = 1};
        crowd->requests[i] =
            (struct hf_store_request){.kind = HF_STORE_TXN,
                                      .branches = &crowd->branches[i],
                                      .branch_count = 1};
        hf_store_submit(lab->store, &crowd->requests[i], lab->fake.steady);
    }
}

static void crowd_end(struct crowd *crowd)
{
    for (size_t i = 0; i < CROWD; i++)
        hf_store_request_clear(&crowd->requests[i]);
}

/* ---- costs ---- */

static void one_turn_costs_one_sync(void **state)
{
    struct owner_disk *disk = owner_disk_install();
    struct owner_lab *lab = *state;
    struct crowd crowd;
    hf_lease_id lease;
    uint64_t last;

    owner_open(lab);
    lease = owner_grant(lab, OWNER_TTL_MS);
    last = owner_put(lab, "k", lease);
    disk->syncs = 0;
    (void)owner_put(lab, "k2", lease);
    assert_int_equal(disk->syncs, 1);
    disk->syncs = 0;
    sys_fake_fail(&lab->fake, FAKE_ANY, 0, 0); /* Reset the counts of calls. */
    crowd_submit(lab, &crowd, lease);
    for (size_t i = 0; i < CROWD; i++) {
        assert_ptr_equal(hf_store_next(lab->store, lab->fake.steady),
                         &crowd.requests[i]);
        assert_int_equal(crowd.requests[i].outcome, HF_OUTCOME_COMMITTED);
        assert_true(crowd.branches[i].held);
        assert_true(crowd.requests[i].revision > last);
        last = crowd.requests[i].revision;
    }
    assert_null(hf_store_next(lab->store, lab->fake.steady));
    assert_int_equal(disk->syncs, 1);
    assert_int_equal(lab->fake.count[FAKE_FSYNC], 0);
    crowd_end(&crowd);
}

static void what_changes_nothing_writes_nothing(void **state)
{
    struct owner_disk *disk = owner_disk_install();
    struct owner_lab *lab = *state;
    hf_lease_id lease;
    uint64_t revision;

    owner_open(lab);
    lease = owner_grant(lab, OWNER_TTL_MS);
    (void)owner_put(lab, "k", lease);
    disk->calls = 0;
    for (int i = 0; i < 100; i++) {
        assert_true(owner_renew(lab, lease));
        assert_true(owner_has(lab, "k"));
        assert_int_equal(owner_take(lab, "k", lease, &revision),
                         HF_OUTCOME_COMMITTED);
        assert_int_equal(revision, 0);
        assert_int_equal(owner_delete(lab, "none"), HF_OUTCOME_COMMITTED);
        (void)owner_grant(lab, OWNER_TTL_MS);
        owner_pass_ms(lab, 1000);
    }
    assert_int_equal(disk->calls, 0);
}

/*
 * Within one turn, each request sees the effects of those submitted before it.
 */
static void one_turn_has_an_order(void **state)
{
    struct owner_lab *lab = *state;
    struct crowd crowd;
    struct crowd rivals;

    owner_open(lab);
    crowd_submit(lab, &crowd, 0);
    crowd_submit(lab, &rivals, 0);
    while (hf_store_next(lab->store, lab->fake.steady))
        continue;
    for (size_t i = 0; i < CROWD; i++) {
        assert_true(crowd.branches[i].held);
        assert_int_equal(rivals.requests[i].outcome, HF_OUTCOME_COMMITTED);
        assert_false(rivals.branches[i].held);
    }
    crowd_end(&crowd);
    crowd_end(&rivals);
}

/* ---- failures ---- */

/*
 * Check that the keys in the store agree with the answers to the puts in
 * `crowd`. If the outcome of a put was UNKNOWN, its key must be absent until
 * the store is restarted. After a restart the key may or may not exist.
 */
static void check_crowd(struct owner_lab *lab, const struct crowd *crowd,
                        bool is_restarted)
{
    for (size_t i = 0; i < CROWD; i++) {
        enum hf_outcome outcome = crowd->requests[i].outcome;
        bool has = owner_has(lab, crowd->keys[i]);

        if (outcome == HF_OUTCOME_COMMITTED)
            assert_true(has);
        else if (outcome != HF_OUTCOME_UNKNOWN || !is_restarted)
            assert_false(has);
    }
}

static void each_write_may_fail(struct owner_lab *lab, int code, bool always)
{
    struct owner_disk *disk = owner_disk_install();
    bool has_failed = true;

    for (unsigned int nth = 1; has_failed; nth++) {
        hf_lease_id lease;
        struct crowd crowd;
        uint64_t before;

        owner_open(lab);
        lease = owner_grant(lab, OWNER_TTL_MS);
        before = owner_put(lab, "before", lease);
        owner_disk_fail(disk, nth, code);
        disk->fails_always = always;
        crowd_submit(lab, &crowd, lease);
        while (hf_store_next(lab->store, lab->fake.steady))
            continue;
        assert_true(owner_renew(lab, lease));
        has_failed = disk->has_failed;
        owner_disk_fail(disk, 0, 0);
        check_crowd(lab, &crowd, false);
        assert_true(owner_now(lab).revision >= before);
        assert_true(owner_put(lab, "after", lease) > before);
        owner_restart(lab);
        assert_null(hf_sqlite_notice(lab->store));
        check_crowd(lab, &crowd, true);
        crowd_end(&crowd);
        for (size_t i = 0; i < CROWD; i++)
            (void)owner_delete(lab, crowd.keys[i]);
        (void)owner_delete(lab, "before");
        (void)owner_delete(lab, "after");
        owner_close(lab);
    }
}

static void a_write_error_harms_nothing_that_was_answered(void **state)
{
    each_write_may_fail(*state, SQLITE_IOERR_WRITE, false);
    each_write_may_fail(*state, SQLITE_IOERR_FSYNC, true);
}

static void a_full_disk_harms_nothing_that_was_answered(void **state)
{
    each_write_may_fail(*state, SQLITE_FULL, false);
    each_write_may_fail(*state, SQLITE_FULL, true);
}

static void a_commit_that_may_be_on_disk_is_unknown(void **state)
{
    struct owner_disk *disk = owner_disk_install();
    struct owner_lab *lab = *state;
    struct hf_store_request reader = {.kind = HF_STORE_TXN};
    struct crowd crowd;
    uint64_t revision;

    owner_open(lab);
    disk->fails_sync = true;
    assert_int_equal(owner_take(lab, "second", 0, &revision),
                     HF_OUTCOME_UNKNOWN);
    assert_non_null(strstr(lab->error.text, lab->path));
    disk->fails_sync = true;
    hf_store_submit(lab->store, &reader, lab->fake.steady);
    crowd_submit(lab, &crowd, 0);
    assert_ptr_equal(hf_store_next(lab->store, lab->fake.steady), &reader);
    assert_int_equal(reader.outcome, HF_OUTCOME_COMMITTED);
    for (size_t i = 0; i < CROWD; i++) {
        (void)hf_store_next(lab->store, lab->fake.steady);
        assert_int_equal(crowd.requests[i].outcome, HF_OUTCOME_UNKNOWN);
        assert_non_null(strstr(crowd.requests[i].error.text, "disk I/O error"));
    }
    crowd_end(&crowd);
    owner_disk_fail(disk, 1, SQLITE_FULL);
    disk->fails_always = true;
    assert_int_equal(owner_take(lab, "third", 0, &revision), HF_OUTCOME_FAILED);
    assert_int_equal(lab->error.code, HF_ERR_NOSPACE);
    owner_disk_fail(disk, 0, 0);
}

/*
 * If the keys of an expired lease cannot be deleted, the store tries again
 * later, and does not busy-loop meanwhile.
 */
static void a_lapse_is_tried_again(void **state)
{
    struct owner_disk *disk = owner_disk_install();
    struct owner_lab *lab = *state;

    owner_open(lab);
    (void)owner_put(lab, "k", owner_grant(lab, OWNER_TTL_MS));
    owner_disk_fail(disk, 1, SQLITE_IOERR_WRITE);
    disk->fails_always = true;
    owner_pass_ms(lab, OWNER_TTL_MS + 200);
    assert_true(disk->has_failed);
    assert_true(lab->store->ops->wake_at(lab->store).ns > lab->fake.steady.ns);
    assert_true(owner_has(lab, "k"));
    owner_disk_fail(disk, 0, 0);
    owner_pass_ms(lab, 1200);
    assert_false(owner_has(lab, "k"));
}

/* ---- a real full disk ---- */

/* Fill the file system, except for `left` bytes. */
static void fill(const char *path, off_t left)
{
    static const char block[4096];
    int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    off_t size;

    must(fd >= 0);
    while (write(fd, block, sizeof(block)) > 0)
        continue;
    must(errno == ENOSPC);
    size = lseek(fd, 0, SEEK_END);
    must(ftruncate(fd, size > left ? size - left : 0) == 0);
    close(fd);
}

static enum hf_outcome put_large(struct owner_lab *lab)
{
    static const char value[HF_STORE_VALUE_BYTES_MAX];
    const struct hf_action put = {.kind = HF_DO_PUT,
                                  .key = {"large", 5},
                                  .value = {value, sizeof(value)}};
    struct hf_branch branch = {.then = &put, .then_count = 1};
    struct hf_store_request request = {
        .kind = HF_STORE_TXN, .branches = &branch, .branch_count = 1};
    enum hf_outcome outcome = owner_run(lab, &request);

    hf_store_request_clear(&request);
    return outcome;
}

/*
 * Fill the disk at various sizes of the database, and check that leases can
 * still be renewed and keys deleted.
 */
static void live_on_a_full_disk(struct owner_lab *lab)
{
    int rounds = getenv("HF_SANITIZED") ? 5 : 15;
    char filler[300];

    snprintf(filler, sizeof(filler), "%s/filler", lab->folder);
    for (int i = 0; i < rounds; i++) {
        struct hf_store_request revoke = {.kind = HF_STORE_LEASE_REVOKE};
        hf_lease_id lease;
        char key[16];
        int j;

        owner_open(lab);
        lease = owner_grant(lab, OWNER_TTL_MS);
        for (j = 0; j < i * i * 17; j++) {
            snprintf(key, sizeof(key), "k/%d", j);
            (void)owner_put(lab, key, lease);
        }
        (void)owner_put(lab, "held", lease);
        (void)owner_put(lab, "lapses", owner_grant(lab, 1000));
        fill(filler, 0);
        must(owner_renew(lab, lease));
        must(owner_delete(lab, "held") == HF_OUTCOME_COMMITTED);
        must(!owner_has(lab, "held"));
        owner_pass_ms(lab, 3000);
        must(!owner_has(lab, "lapses"));
        for (j = 0; put_large(lab) == HF_OUTCOME_COMMITTED; j++)
            must(owner_delete(lab, "large") == HF_OUTCOME_COMMITTED);
        must(j < 1000);
        must(lab->error.code == HF_ERR_NOSPACE);
        must(strstr(lab->error.text, lab->path) != NULL);
        /* Delete the keys in a different order than they were put. The step is
         * a prime that divides no count of keys, so it reaches each key. */
        for (j = 0; j < i * i * 17; j++) {
            snprintf(key, sizeof(key), "k/%d", j * 19 % (i * i * 17));
            must(owner_delete(lab, key) == HF_OUTCOME_COMMITTED);
        }
        (void)owner_renew(lab, lease);
        revoke.lease = lease;
        must(owner_run(lab, &revoke) == HF_OUTCOME_COMMITTED);
        owner_restart(lab); /* Even a restart works on the full disk. */
        must(!hf_sqlite_notice(lab->store));
        owner_close(lab);
        must(unlink(filler) == 0);
    }
}

static void on_a_full_disk_locks_can_be_released(void **state)
{
    struct owner_lab *lab = *state;
    int status;
    pid_t pid;

    if (geteuid() != 0)
        skip();
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        if (unshare(CLONE_NEWNS) ||
            mount("none", "/", "none", MS_REC | MS_PRIVATE, NULL) ||
            mount("none", lab->folder, "tmpfs", MS_NOSUID, "size=24m"))
            _exit(2);
        owner_empty(owner_data(lab));
        live_on_a_full_disk(lab);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    if (WEXITSTATUS(status) == 2)
        skip();
    assert_int_equal(WEXITSTATUS(status), 0);
}

/* ---- failing each allocation and system call ---- */

/*
 * Open the store, put one key under a new lease, and close the store. Returns
 * the outcome of the put, or FAILED if an earlier step has failed.
 */
static enum hf_outcome live(struct owner_lab *lab)
{
    struct hf_store_request request = {.kind = HF_STORE_LEASE_GRANT,
                                       .ttl_ms = OWNER_TTL_MS};
    enum hf_outcome outcome = HF_OUTCOME_FAILED;

    if (!owner_try_open(lab))
        return HF_OUTCOME_FAILED;
    if (owner_run(lab, &request) == HF_OUTCOME_COMMITTED)
        outcome = owner_take(lab, "k", request.lease, NULL);
    hf_store_request_clear(&request);
    owner_close(lab);
    return outcome;
}

static void check_life(struct owner_lab *lab, enum hf_outcome outcome)
{
    owner_open(lab);
    assert_null(hf_sqlite_notice(lab->store));
    if (outcome != HF_OUTCOME_UNKNOWN)
        assert_int_equal(owner_has(lab, "k"), outcome == HF_OUTCOME_COMMITTED);
    assert_int_equal(owner_delete(lab, "k"), HF_OUTCOME_COMMITTED);
    owner_close(lab);
}

static void each_allocation_may_fail(void **state)
{
    struct owner_lab *lab = *state;
    unsigned int step = getenv("HF_SANITIZED") ? 11 : 1;

    check_life(lab, HF_OUTCOME_FAILED);
    for (unsigned int n = 1;; n += step) {
        enum hf_outcome outcome;

        nth_malloc_fail(n);
        outcome = live(lab);
        if (!nth_malloc_end())
            break;
        check_life(lab, outcome);
    }
}

static void each_system_call_may_fail(void **state)
{
    struct owner_lab *lab = *state;

    check_life(lab, HF_OUTCOME_FAILED);
    for (unsigned int n = 1;; n++) {
        enum hf_outcome outcome;

        sys_fake_fail(&lab->fake, FAKE_ANY, n, EIO);
        outcome = live(lab);
        if (!sys_fake_end(&lab->fake))
            break;
        check_life(lab, outcome);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        OWNER_TEST(one_turn_costs_one_sync),
        OWNER_TEST(what_changes_nothing_writes_nothing),
        OWNER_TEST(one_turn_has_an_order),
        OWNER_TEST(a_write_error_harms_nothing_that_was_answered),
        OWNER_TEST(a_full_disk_harms_nothing_that_was_answered),
        OWNER_TEST(a_commit_that_may_be_on_disk_is_unknown),
        OWNER_TEST(a_lapse_is_tried_again),
        OWNER_TEST(on_a_full_disk_locks_can_be_released),
        OWNER_TEST(each_allocation_may_fail),
        OWNER_TEST(each_system_call_may_fail),
    };

    return cmocka_run_group_tests_name("an arbiter's own store, commits", tests,
                                       NULL, NULL);
}
