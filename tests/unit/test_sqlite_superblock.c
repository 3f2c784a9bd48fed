/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests that the revisions of the embedded store always rise, whatever the
 * clock does and whichever file is lost.
 *
 * Where revisions might repeat, the store raises the epoch instead.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "store/sqlite/embedded.h"
#include "tests/unit/sqlite_lab.h"

enum { TTL_MS = 60000, SLOT_BYTES = 4096 };

#define S INT64_C(1000000000)
#define HOUR (3600 * S)
#define YEAR (365 * 24 * HOUR)

static void set_clock(struct lab *lab, int64_t by_ns)
{
    lab->fake.wall.ns += by_ns;
}

static void reboot(struct lab *lab)
{
    lab->fake.boot_id[3] ^= 0x40;
    lab->fake.steady.ns = 10 * S;
}

/* Run a job. Returns the revision of its grant. */
static uint64_t job(struct lab *lab, struct hf_store *store)
{
    hf_lease_id lease = lab_grant(lab, store, TTL_MS);
    uint64_t revision = lab_put(lab, store, "held", lease);

    assert_int_equal(lab_release(lab, store, "held"), HF_OUTCOME_COMMITTED);
    assert_int_equal(lab_revoke(lab, store, lease), HF_OUTCOME_COMMITTED);
    return revision;
}

static uint64_t job_alone(struct lab *lab)
{
    struct hf_store *store = lab_open(lab);
    uint64_t revision = job(lab, store);

    lab_close(store);
    return revision;
}

static uint32_t epoch(struct lab *lab)
{
    struct hf_store *store = lab_open(lab);
    uint32_t epoch_min = lab_identity(lab, store).epoch_min;

    lab_close(store);
    return epoch_min;
}

/* Return the newer of the superblock's two copies. */
static struct hf_sqlite_superblock read_superblock(struct lab *lab)
{
    struct hf_sqlite_superblock slots[2];
    int fd = open(lab_file(lab, ".mark"), O_RDONLY | O_CLOEXEC);

    assert_true(fd >= 0);
    for (int i = 0; i < 2; i++)
        assert_int_equal(pread(fd, &slots[i], sizeof(slots[i]), i * SLOT_BYTES),
                         sizeof(slots[i]));
    close(fd);
    return slots[slots[1].sequence > slots[0].sequence];
}

/* ---- syncs ---- */

static void a_grant_syncs_nothing_while_the_bound_holds(void **state)
{
    struct lab *lab = *state;

    (void)job_alone(lab);
    sys_fake_fail(&lab->fake, FAKE_ANY, 0, 0);
    for (int i = 0; i < 50; i++) {
        (void)job_alone(lab);
        sys_fake_pass(&lab->fake, hf_duration_ms(60000));
    }
    assert_int_equal(lab->fake.count[FAKE_FSYNC], 0);
    assert_true(lab->fake.count[FAKE_PWRITE] > 0);
}

static void the_bound_is_raised_once_an_hour(void **state)
{
    struct lab *lab = *state;

    (void)job_alone(lab);
    sys_fake_fail(&lab->fake, FAKE_ANY, 0, 0);
    for (int i = 0; i < 10 * 60; i++) {
        uint64_t revision;

        sys_fake_pass(&lab->fake, hf_duration_ms(60000));
        revision = job_alone(lab);
        assert_true(revision <= read_superblock(lab).bound);
    }
    assert_in_range(lab->fake.count[FAKE_FSYNC], 8, 10);
}

/* ---- wrong clocks ---- */

static void check_clock(struct lab *lab, int64_t by_ns)
{
    uint64_t before = job_alone(lab);
    struct hf_store *store = lab_open(lab);
    uint64_t next;

    set_clock(lab, by_ns);
    /*
     * Test a change of the clock both between two jobs and while a handle is
     * open.
     */
    next = job_alone(lab);
    assert_true(next > before);
    assert_true(job(lab, store) > next);
    set_clock(lab, -by_ns);
    next = job(lab, store);
    assert_true(job_alone(lab) > next);
    assert_int_equal(lab_identity(lab, store).epoch_min, 1);
    lab_close(store);
}

static void revisions_rise_with_a_clock_an_hour_behind(void **state)
{
    check_clock(*state, -HOUR);
}

static void revisions_rise_with_a_clock_ten_years_behind(void **state)
{
    check_clock(*state, -10 * YEAR);
}

static void revisions_rise_with_a_clock_an_hour_ahead(void **state)
{
    check_clock(*state, HOUR);
}

static void revisions_rise_with_a_clock_ten_years_ahead(void **state)
{
    check_clock(*state, 10 * YEAR);
}

static void a_clock_before_2026_is_ignored(void **state)
{
    struct lab *lab = *state;

    lab->fake.wall.ns = 0;
    lab->fake.wall_is_trusted = false;
    assert_in_range(job_alone(lab), 1, 10);
    assert_in_range(job_alone(lab), 3, 20);
}

static void a_clock_centuries_ahead_is_refused(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store;

    (void)job_alone(lab);
    /*
     * No clock value can exhaust the revisions, because a 64-bit time in
     * nanoseconds ends in the year 2262. To exhaust them anyway, write a
     * superblock whose bound is HF_DB_REVISION_END.
     */
    store = lab_open(lab);
    (void)job(lab, store);
    {
        struct hf_sqlite_superblock superblock = read_superblock(lab);

        superblock.bound = HF_DB_REVISION_END;
        superblock.sequence += 2;
        superblock.sum = hf_db_checksum(
            &superblock, offsetof(struct hf_sqlite_superblock, sum),
            superblock.magic);
        lab_scribble(lab_file(lab, ".mark"),
                     (off_t)(superblock.sequence % 2) * SLOT_BYTES, &superblock,
                     sizeof(superblock));
    }
    lab_close(store);
    assert_int_equal(unlink(lab->path), 0);
    reboot(lab);
    store = lab_open(lab);
    assert_int_equal(lab_try_take(lab, store, "held", 0, NULL, NULL),
                     HF_OUTCOME_FAILED);
    assert_non_null(strstr(lab->error.text, "used up its revisions"));
    lab_close(store);
}

/* ---- after a power cut ---- */

/* A power cut loses the last commits, and the clock is then far behind. */
static void after_a_power_cut_no_revision_is_issued_again(void **state)
{
    struct lab *lab = *state;
    uint64_t before = 0;

    (void)job_alone(lab);
    lab_copy(lab->path, lab_file(lab, "-copy"));
    for (int i = 0; i < 5; i++)
        before = job_alone(lab);
    lab_copy(lab_file(lab, "-copy"), lab->path);
    reboot(lab);
    set_clock(lab, -10 * YEAR);
    lab->fake.wall_is_trusted = false;
    assert_true(job_alone(lab) > before);
    assert_int_equal(epoch(lab), 1);
}

static void revisions_rise_after_a_power_cut_without_the_database(void **state)
{
    struct lab *lab = *state;
    uint64_t before = job_alone(lab);

    assert_int_equal(unlink(lab->path), 0);
    folder_remove(lab_file(lab, ".run"));
    reboot(lab);
    set_clock(lab, -10 * YEAR);
    lab->fake.wall_is_trusted = false;
    assert_true(job_alone(lab) > before);
    assert_int_equal(epoch(lab), 1);
}

static void many_reboots_do_not_use_revisions_up(void **state)
{
    struct lab *lab = *state;
    uint64_t first = job_alone(lab);
    uint64_t last = first;

    for (int i = 0; i < 200; i++) {
        reboot(lab);
        last = job_alone(lab);
    }
    /*
     * Revisions follow the clock, at 2^14 revisions a second. Converted to time
     * at that rate, the revision must have advanced by less than one hour, plus
     * 70 s for each of the 200 reboots.
     */
    assert_true(last - first < (UINT64_C(3600) + 200 * 70) << 14);
}

/* ---- the superblock itself ---- */

static void lose_superblock(struct lab *lab)
{
    assert_int_equal(unlink(lab_file(lab, ".mark")), 0);
}

static void a_lost_superblock_and_a_doubtful_clock_raise_the_epoch(void **state)
{
    struct lab *lab = *state;

    (void)job_alone(lab);
    for (uint32_t i = 2; i < 5; i++) {
        struct hf_store *store;

        lose_superblock(lab);
        reboot(lab);
        lab->fake.wall_is_trusted = false;
        store = lab_open(lab);
        assert_int_equal(lab_identity(lab, store).epoch_min, i);
        assert_non_null(strstr(hf_sqlite_notice(store), "raised the epoch to"));
        /*
         * The new epoch was written to the superblock before it was reported.
         */
        assert_int_equal(read_superblock(lab).epoch_min, i);
        (void)job(lab, store);
        lab_close(store);
        assert_int_equal(epoch(lab), i);
    }
}

static void a_clock_behind_raises_the_epoch_though_trusted(void **state)
{
    struct lab *lab = *state;

    (void)job_alone(lab);
    lose_superblock(lab);
    reboot(lab);
    set_clock(lab, -HOUR);
    assert_int_equal(epoch(lab), 2);
}

static void a_trusted_clock_ahead_spares_the_epoch(void **state)
{
    struct lab *lab = *state;
    uint64_t before;

    (void)job_alone(lab);
    sys_fake_pass(&lab->fake, hf_duration_ms(3 * 3600 * 1000));
    before = job_alone(lab);
    lose_superblock(lab);
    reboot(lab);
    sys_fake_pass(&lab->fake, hf_duration_ms(60000));
    assert_int_equal(epoch(lab), 1);
    assert_true(job_alone(lab) > before);
}

static void the_commit_record_of_this_boot_spares_the_epoch(void **state)
{
    struct lab *lab = *state;
    uint64_t before = job_alone(lab);

    lose_superblock(lab);
    lab->fake.wall_is_trusted = false;
    set_clock(lab, -10 * YEAR);
    assert_true(job_alone(lab) > before);
    assert_int_equal(epoch(lab), 1);
}

static void a_damaged_superblock_is_like_a_lost_one(void **state)
{
    struct lab *lab = *state;
    char rubbish[3 * SLOT_BYTES];

    (void)job_alone(lab);
    memset(rubbish, 0x77, sizeof(rubbish));
    lab_scribble(lab_file(lab, ".mark"), 0, rubbish, sizeof(rubbish));
    reboot(lab);
    lab->fake.wall_is_trusted = false;
    assert_int_equal(epoch(lab), 2);
    assert_int_equal(epoch(lab), 2);
}

static void if_one_copy_of_the_superblock_is_torn_the_other_counts(void **state)
{
    struct lab *lab = *state;
    uint64_t before;

    (void)job_alone(lab);
    sys_fake_pass(&lab->fake, hf_duration_ms(2 * 3600 * 1000));
    before = job_alone(lab);
    for (int slot = 0; slot < 2; slot++) {
        lab_scribble(lab_file(lab, ".mark"), slot * SLOT_BYTES + 20,
                     "torn torn torn", 14);
        reboot(lab);
        lab->fake.wall_is_trusted = false;
        set_clock(lab, -YEAR);
        assert_int_equal(epoch(lab), 1);
        assert_true(job_alone(lab) > before);
        before = job_alone(lab);
    }
}

static void a_superblock_that_cannot_be_raised_stops_no_job(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    uint64_t before;
    uint64_t bound;

    (void)job(lab, store);
    sys_fake_pass(&lab->fake, hf_duration_ms(3 * 3600 * 1000));
    before = job(lab, store);
    bound = read_superblock(lab).bound;
    for (int i = 0; i < 5; i++) {
        uint64_t next;

        sys_fake_pass(&lab->fake, hf_duration_ms(2 * 3600 * 1000));
        sys_fake_fail(&lab->fake, FAKE_FSYNC, 1, ENOSPC);
        next = lab_put(lab, store, "held", 0);
        assert_true(sys_fake_end(&lab->fake));
        assert_true(next > before && next <= bound);
        sys_fake_fail(&lab->fake, FAKE_FSYNC, 1, ENOSPC);
        assert_int_equal(lab_release(lab, store, "held"), HF_OUTCOME_COMMITTED);
        (void)sys_fake_end(&lab->fake);
        before = next;
    }
    lab_close(store);
}

/*
 * All files are lost and no process survives, so the store can derive the next
 * revision only from the clock. That revision must be above all earlier ones.
 * So the 30 reboots before the loss must not have pushed the revisions ahead of
 * the clock.
 */
static void after_the_loss_of_everything_tokens_still_rise(void **state)
{
    struct lab *lab = *state;
    uint64_t before = 0;

    (void)job_alone(lab);
    sys_fake_pass(&lab->fake, hf_duration_ms(3 * 3600 * 1000));
    for (int i = 0; i < 30; i++) {
        reboot(lab);
        before = job_alone(lab);
        set_clock(lab, S);
    }
    folder_free(lab->folder);
    lab->folder = folder_new();
    snprintf(lab->path, sizeof(lab->path), "%s/db", lab->folder);
    assert_true(job_alone(lab) > before);
}

/* ---- epochs of transactions ---- */

static void an_epoch_in_use_is_remembered_when_all_else_is_lost(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    struct hf_store *other = lab_open(lab);

    (void)job(lab, other);
    assert_int_equal(lab_bring_epoch(lab, store, 7), HF_OUTCOME_COMMITTED);
    assert_int_equal(read_superblock(lab).epoch_min, 7);
    assert_int_equal(lab_identity(lab, other).epoch_min, 7);
    lab_close(other);
    lab_close(store);
    assert_int_equal(unlink(lab->path), 0);
    assert_int_equal(epoch(lab), 7);
    /*
     * When the superblock is lost too, the store must choose an epoch above 7,
     * the one that was used before.
     */
    lose_superblock(lab);
    reboot(lab);
    lab->fake.wall_is_trusted = false;
    assert_int_equal(epoch(lab), 8);
}

static void an_epoch_is_durable_before_the_transaction(void **state)
{
    struct lab *lab = *state;

    (void)job_alone(lab);
    for (uint32_t n = 1;; n++) {
        struct hf_store *store = lab_open(lab);
        enum hf_outcome outcome;
        bool was_cut;

        sys_fake_die(&lab->fake, FAKE_PWRITE, n);
        outcome = lab_bring_epoch(lab, store, 10 + n);
        was_cut = sys_fake_end(&lab->fake);
        lab_close(store);
        store = lab_open(lab);
        if (outcome == HF_OUTCOME_COMMITTED || lab_exists(lab, store, "epoch"))
            assert_int_equal(read_superblock(lab).epoch_min, 10 + n);
        (void)lab_release(lab, store, "epoch");
        lab_close(store);
        if (!was_cut)
            break;
    }
}

static void a_state_from_before_a_raise_raises_it_again(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store;

    store = lab_open(lab);
    assert_true(lab_take(lab, store, "plain", 0));
    lab_close(store);
    lab_copy(lab->path, lab_file(lab, "-copy"));
    lose_superblock(lab);
    reboot(lab);
    lab->fake.wall_is_trusted = false;
    assert_int_equal(epoch(lab), 2);
    (void)job_alone(lab);
    lab_copy(lab_file(lab, "-copy"), lab->path);
    assert_int_equal(epoch(lab), 3);
    assert_int_equal(epoch(lab), 3);
    lab_copy(lab_file(lab, "-copy"), lab->path);
    reboot(lab);
    store = lab_open(lab);
    assert_int_equal(lab_identity(lab, store).epoch_min, 4);
    assert_non_null(strstr(hf_sqlite_notice(store), "had an outdated epoch"));
    assert_true(lab_exists(lab, store, "plain"));
    lab_close(store);
}

/*
 * Older copies of the database, the superblock and the commit record are
 * restored soon after a boot. The next revision must still be above all earlier
 * ones, whether or not the wall clock is trusted.
 */
static void revisions_never_stand_still(void **state)
{
    static const char *const files[][2] = {
        {"", "-1"}, {".mark", "-2"}, {".run/head", "-3"}};
    struct lab *lab = *state;

    (void)job_alone(lab);
    for (int is_trusted = 1; is_trusted >= 0; is_trusted--) {
        uint64_t before;

        set_clock(lab, S);
        reboot(lab);
        lab->fake.wall_is_trusted = is_trusted;
        (void)job_alone(lab);
        for (size_t i = 0; i < 3; i++)
            lab_copy(lab_file(lab, files[i][0]), lab_file(lab, files[i][1]));
        (void)job_alone(lab);
        before = job_alone(lab);
        for (size_t i = 0; i < 3; i++)
            lab_copy(lab_file(lab, files[i][1]), lab_file(lab, files[i][0]));
        sys_fake_pass(&lab->fake, hf_duration_ms(10));
        assert_true(job_alone(lab) > before);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(a_grant_syncs_nothing_while_the_bound_holds),
        LAB_TEST(the_bound_is_raised_once_an_hour),
        LAB_TEST(revisions_rise_with_a_clock_an_hour_behind),
        LAB_TEST(revisions_rise_with_a_clock_ten_years_behind),
        LAB_TEST(revisions_rise_with_a_clock_an_hour_ahead),
        LAB_TEST(revisions_rise_with_a_clock_ten_years_ahead),
        LAB_TEST(a_clock_before_2026_is_ignored),
        LAB_TEST(a_clock_centuries_ahead_is_refused),
        LAB_TEST(after_a_power_cut_no_revision_is_issued_again),
        LAB_TEST(revisions_rise_after_a_power_cut_without_the_database),
        LAB_TEST(many_reboots_do_not_use_revisions_up),
        LAB_TEST(a_lost_superblock_and_a_doubtful_clock_raise_the_epoch),
        LAB_TEST(a_clock_behind_raises_the_epoch_though_trusted),
        LAB_TEST(a_trusted_clock_ahead_spares_the_epoch),
        LAB_TEST(the_commit_record_of_this_boot_spares_the_epoch),
        LAB_TEST(a_damaged_superblock_is_like_a_lost_one),
        LAB_TEST(if_one_copy_of_the_superblock_is_torn_the_other_counts),
        LAB_TEST(a_superblock_that_cannot_be_raised_stops_no_job),
        LAB_TEST(after_the_loss_of_everything_tokens_still_rise),
        LAB_TEST(an_epoch_in_use_is_remembered_when_all_else_is_lost),
        LAB_TEST(an_epoch_is_durable_before_the_transaction),
        LAB_TEST(a_state_from_before_a_raise_raises_it_again),
        LAB_TEST(revisions_never_stand_still),
    };

    return cmocka_run_group_tests_name("embedded store, superblock and clocks",
                                       tests, NULL, NULL);
}
