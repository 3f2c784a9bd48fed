/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests how the embedded (local SQLite) store repairs itself when its files are
 * damaged.
 */
#include <fcntl.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/sqlite_lab.h"

/* Put the key "plain" and `rows` more keys, all without a lease. */
static void fill(struct lab *lab, struct hf_store *store, unsigned int rows)
{
    char key[32];

    assert_true(lab_take(lab, store, "plain", 0));
    for (unsigned int i = 0; i < rows; i++) {
        snprintf(key, sizeof(key), "row/%u", i);
        assert_true(lab_take(lab, store, key, 0));
    }
}

/* ---- damage ---- */

typedef void damage_fn(struct lab *lab);

static void damage_header(struct lab *lab)
{
    lab_scribble(lab->path, 0, "this is no database at all", 26);
}

static void damage_first_page(struct lab *lab)
{
    char rubbish[4096];

    memset(rubbish, 0xff, sizeof(rubbish));
    lab_scribble(lab->path, 0, rubbish, sizeof(rubbish));
}

static void damage_rows(struct lab *lab)
{
    char rubbish[4096];

    memset(rubbish, 0xa5, sizeof(rubbish));
    lab_scribble(lab->path, 4096, rubbish, sizeof(rubbish));
}

static void damage_by_truncation(struct lab *lab)
{
    assert_int_equal(truncate(lab->path, 4096 + 100), 0);
}

static void damage_by_zeros(struct lab *lab)
{
    char zeros[8192] = {0};

    lab_scribble(lab->path, 0, zeros, sizeof(zeros));
}

/*
 * The next two functions each damage one byte of the header: the write version,
 * and the schema format. SQLite reports a different error for each.
 */
static void damage_write_version(struct lab *lab)
{
    lab_scribble(lab->path, 18, "U", 1);
}

static void damage_schema_format(struct lab *lab)
{
    lab_scribble(lab->path, 47, "U", 1);
}

static void check_damage(struct lab *lab, damage_fn *damage, bool in_use)
{
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    struct hf_store *other;
    uint64_t before;

    fill(lab, holder, 20);
    before = lab_revision(lab, holder);
    damage(lab);
    if (!in_use) {
        other = lab_open(lab);
        assert_false(lab_take(lab, other, "held", 0));
        lab_expect_notice(other, "damaged");
        lab_close(other);
    } else {
        assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
        (void)lab_revision(lab, holder);
        lab_expect_notice(holder, "1 running session");
    }
    assert_int_equal(lab_count_files(lab, "db.damaged-20260601T"), 1);
    lab_check_goes_on(lab, holder, lease, before);
    lab_close(holder);
}

static void one_handle_repairs_the_store_repeatedly(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");

    damage_first_page(lab);
    assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
    (void)lab_revision(lab, holder);
    lab_expect_notice(holder, "was damaged");
    assert_int_equal(unlink(lab->path), 0);
    assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
    lab_expect_notice(holder, "had been deleted");
    damage_first_page(lab);
    assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
    (void)lab_revision(lab, holder);
    lab_expect_notice(holder, "was damaged");
    lab_check_goes_on(lab, holder, lease, 0);
    lab_close(holder);
}

static void a_damaged_header_is_quarantined_and_holds_go_on(void **state)
{
    check_damage(*state, damage_header, false);
}

static void a_handle_in_use_finds_a_damaged_header(void **state)
{
    check_damage(*state, damage_header, true);
}

static void a_damaged_write_version_is_quarantined(void **state)
{
    check_damage(*state, damage_write_version, false);
}

static void a_damaged_schema_format_is_quarantined(void **state)
{
    check_damage(*state, damage_schema_format, false);
}

static void a_damaged_first_page_is_quarantined(void **state)
{
    check_damage(*state, damage_first_page, false);
}

static void a_damaged_page_of_rows_is_quarantined(void **state)
{
    check_damage(*state, damage_rows, false);
}

static void a_handle_in_use_finds_a_damaged_first_page(void **state)
{
    check_damage(*state, damage_first_page, true);
}

static void a_truncated_file_is_quarantined(void **state)
{
    check_damage(*state, damage_by_truncation, false);
}

static void a_handle_in_use_finds_a_truncated_file(void **state)
{
    check_damage(*state, damage_by_truncation, true);
}

static void a_file_of_zeros_is_quarantined(void **state)
{
    check_damage(*state, damage_by_zeros, false);
}

/* One bit of a record is wrong, but the structure of the database is intact. */
static void a_flipped_bit_in_a_record_is_found(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    uint64_t before = lab_revision(lab, holder);
    static char bytes[1 << 20];
    FILE *file = fopen(lab->path, "rb");
    size_t size;
    struct hf_store *other;
    off_t at = -1;

    assert_non_null(file);
    size = fread(bytes, 1, sizeof(bytes), file);
    fclose(file);
    /*
     * Find the record's value, the text "value", in the second page of the
     * file.
     */
    for (size_t i = 4096; i + 5 < size && i < 8192; i++) {
        if (!memcmp(bytes + i, "value", 5))
            at = (off_t)i;
    }
    assert_true(at > 0);
    lab_scribble(lab->path, at, "V", 1);
    other = lab_open(lab);
    assert_false(lab_take(lab, other, "held", 0));
    lab_expect_notice(other, "damaged");
    lab_close(other);
    lab_check_goes_on(lab, holder, lease, before);
    lab_close(holder);
}

static int history_leaf(struct lab *lab, const char *order)
{
    sqlite3_stmt *row;
    char sql[160];
    sqlite3 *db;
    int page;

    snprintf(sql, sizeof(sql),
             "SELECT pageno - 1 FROM dbstat WHERE name = 'history' AND "
             "pagetype = 'leaf' ORDER BY path %s",
             order);
    must(!sqlite3_open_v2(lab->path, &db, SQLITE_OPEN_READONLY, NULL));
    must(!sqlite3_prepare_v2(db, sql, -1, &row, NULL));
    must(sqlite3_step(row) == SQLITE_ROW);
    page = sqlite3_column_int(row, 0);
    sqlite3_finalize(row);
    sqlite3_close(db);
    return page;
}

/*
 * Copy the first leaf page of the history table over the last one. With `both`,
 * swap the two instead. Each page on its own remains valid.
 */
static void mix_up_history(struct lab *lab, bool both)
{
    char pages[64][4096];
    int fd = open(lab->path, O_RDWR | O_CLOEXEC);
    int count = (int)(read(fd, pages, sizeof(pages)) / 4096);
    int first = history_leaf(lab, "ASC");
    int last = history_leaf(lab, "DESC");

    assert_true(last < count);
    assert_true(last > first);
    assert_int_equal(pwrite(fd, pages[first], 4096, 4096L * last), 4096);
    if (both)
        assert_int_equal(pwrite(fd, pages[last], 4096, 4096L * first), 4096);
    close(fd);
}

/*
 * Check that a history in the wrong order is reported as damage. Otherwise a
 * reader that resumes after the last change it has seen would loop forever.
 */
static void check_history(struct lab *lab, bool both)
{
    struct hf_store *store = lab_open(lab);
    struct hf_store_request watch = {.kind = HF_STORE_WATCH};

    fill(lab, store, 300);
    lab_close(store);
    mix_up_history(lab, both);
    store = lab_open_read_only(lab);
    assert_int_equal(lab_run(lab, store, &watch), HF_OUTCOME_FAILED);
    assert_int_equal(lab->error.code, HF_ERR_DAMAGED);
    hf_store_request_clear(&watch);
    lab_close(store);
    /*
     * Unlike a read-only handle, a writable handle replaces the damaged
     * database file. It must do so only once.
     */
    store = lab_open(lab);
    assert_int_equal(lab_run(lab, store, &watch), HF_OUTCOME_FAILED);
    hf_store_request_clear(&watch);
    assert_false(lab_exists(lab, store, "plain"));
    lab_expect_notice(store, "was damaged");
    assert_true(lab_take(lab, store, "another", 0));
    assert_int_equal(lab_count_files(lab, "db.damaged-"), 1);
    lab_close(store);
}

static void a_history_out_of_order_is_damage(void **state)
{
    check_history(*state, true);
}

static void a_history_with_a_page_twice_is_damage(void **state)
{
    check_history(*state, false);
}

static void two_damaged_files_are_both_kept(void **state)
{
    struct lab *lab = *state;

    for (int i = 0; i < 3; i++) {
        struct hf_store *store = lab_open(lab);

        (void)lab_take(lab, store, "a", 0);
        lab_close(store);
        damage_header(lab);
    }
    lab_close(lab_open(lab));
    {
        struct hf_store *store = lab_open(lab);

        (void)lab_revision(lab, store);
        lab_close(store);
    }
    assert_int_equal(lab_count_files(lab, "db.damaged-"), 3);
}

/* ---- journals ---- */

static void check_journal(struct lab *lab, const void *bytes, size_t size)
{
    struct hf_store *holder = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    uint64_t before = lab_revision(lab, holder);

    lab_scribble(lab_file(lab, "-journal"), 0, bytes, size);
    lab_check_goes_on(lab, holder, lease, before);
    assert_int_equal(lab_count_files(lab, "damaged"), 0);
    lab_close(holder);
}

static void a_garbage_journal_means_nothing(void **state)
{
    char rubbish[20000];

    memset(rubbish, 0x5a, sizeof(rubbish));
    check_journal(*state, rubbish, sizeof(rubbish));
}

static void a_journal_with_a_header_alone_means_nothing(void **state)
{
    static const uint8_t header[512] = {
        0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7, 0xff, 0xff,
        0xff, 0xff, 1,    2,    3,    4,    0,    0,    0,    9,
        0,    0,    2,    0,    0,    0,    16,   0};

    check_journal(*state, header, sizeof(header));
}

static void killed_before_commit_ends(struct lab *lab, void *argument)
{
    struct hf_store *store = lab_open(lab);
    unsigned int *nth = argument;

    (void)lab_revision(lab, store);
    sys_fake_die(&lab->fake, FAKE_PWRITE, *nth);
    (void)lab_try_take(lab, store, "cut", 0, NULL, NULL);
}

/*
 * An older copy of the database is restored next to a journal that a killed
 * process has left for the newer database.
 */
static void a_journal_of_another_state_is_not_played_back(void **state)
{
    struct lab *lab = *state;
    bool any_left_a_journal = false;

    for (unsigned int nth = 1; nth < 12; nth++) {
        struct hf_store *store = lab_open(lab);
        uint64_t before;
        char byte = 0;
        int fd;

        (void)lab_take(lab, store, "one", 0);
        lab_copy(lab->path, lab_file(lab, "-copy"));
        (void)lab_take(lab, store, "two", 0);
        (void)lab_take(lab, store, "three", 0);
        before = lab_revision(lab, store);
        lab_die(lab, killed_before_commit_ends, &nth);
        fd = open(lab_file(lab, "-journal"), O_RDONLY | O_CLOEXEC);
        assert_true(fd >= 0);
        any_left_a_journal |= read(fd, &byte, 1) == 1 && byte != 0;
        close(fd);
        lab_copy(lab_file(lab, "-copy"), lab->path);
        assert_true(lab_exists(lab, store, "one"));
        assert_true(lab_revision(lab, store) > before);
        assert_int_equal(lab_release(lab, store, "one"), HF_OUTCOME_COMMITTED);
        assert_int_equal(lab_release(lab, store, "two"), HF_OUTCOME_COMMITTED);
        assert_int_equal(lab_release(lab, store, "three"),
                         HF_OUTCOME_COMMITTED);
        lab_close(store);
    }
    assert_true(any_left_a_journal);
    assert_int_equal(lab_count_files(lab, "damaged"), 0);
}
int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(a_damaged_header_is_quarantined_and_holds_go_on),
        LAB_TEST(a_handle_in_use_finds_a_damaged_header),
        LAB_TEST(one_handle_repairs_the_store_repeatedly),
        LAB_TEST(a_damaged_write_version_is_quarantined),
        LAB_TEST(a_damaged_schema_format_is_quarantined),
        LAB_TEST(a_damaged_first_page_is_quarantined),
        LAB_TEST(a_damaged_page_of_rows_is_quarantined),
        LAB_TEST(a_handle_in_use_finds_a_damaged_first_page),
        LAB_TEST(a_truncated_file_is_quarantined),
        LAB_TEST(a_handle_in_use_finds_a_truncated_file),
        LAB_TEST(a_file_of_zeros_is_quarantined),
        LAB_TEST(a_flipped_bit_in_a_record_is_found),
        LAB_TEST(a_history_out_of_order_is_damage),
        LAB_TEST(a_history_with_a_page_twice_is_damage),
        LAB_TEST(two_damaged_files_are_both_kept),
        LAB_TEST(a_garbage_journal_means_nothing),
        LAB_TEST(a_journal_with_a_header_alone_means_nothing),
        LAB_TEST(a_journal_of_another_state_is_not_played_back),
    };

    return cmocka_run_group_tests_name("embedded store, damage", tests, NULL,
                                       NULL);
}
