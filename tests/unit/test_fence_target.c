/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests which files and marks the fence for files refuses to work with, and
 * that each step of a write or a read makes its own checks. test_fence_file.c
 * tests the writes themselves.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fence/file.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"
#include "tests/lib/sys_fake.h"

enum { SLOT_SIZE = 1024, SUM_AT = 2, JSON_AT = 19, NFS = 0x6969 };

static struct sys_fake fake;
static char *folder;
static struct hf_fence_file file;
static struct hf_fence_holder holder;
static struct hf_error error;

static void create(const char *name, const char *bytes, size_t size)
{
    int fd = open(name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    assert_int_equal(write(fd, bytes, size), size);
    assert_int_equal(close(fd), 0);
}

static enum hf_err reopen(const char *path)
{
    hf_fence_file_clear(&file);
    return hf_fence_file_open(&file, &fake.sys, path, false, &error);
}

/* Do all steps of a write to "f", except the commit. */
static void stage(void)
{
    int input = open("/dev/null", O_RDONLY | O_CLOEXEC);

    assert_int_equal(reopen("f"), HF_ERR_OK);
    assert_int_equal(hf_fence_file_stage(&file, input, -1, &error), HF_ERR_OK);
    close(input);
}

static enum hf_err commit(void)
{
    return hf_fence_file_commit(&file, &holder, false, &error);
}

static enum hf_err precheck(void)
{
    return hf_fence_file_precheck(&file, &holder, &error);
}

static enum hf_err get(void)
{
    int fd;
    enum hf_err err = hf_fence_file_read(&fake.sys, "f", &holder, &fd, &error);

    if (!err)
        close(fd);
    return err;
}

/* Each test begins in a new directory, with the file "f" and no mark. */
static int set_up(void **state)
{
    (void)state;
    sys_fake_init(&fake);
    folder = folder_new();
    assert_int_equal(chdir(folder), 0);
    create("f", "", 0);
    holder = (struct hf_fence_holder){.token = 5, .session = "a"};
    return (int)hf_fence_file_open(&file, &fake.sys, "f", false, &error);
}

static int tear_down(void **state)
{
    (void)state;
    hf_fence_file_clear(&file);
    assert_int_equal(chdir("/"), 0);
    folder_free(folder);
    return 0;
}

/* ---- the file ------------------------------------------------------------ */

static void a_name_must_leave_room_for_its_own_mark(void **state)
{
    char name[HF_FENCE_MARK_NAME_MAX + 1] = "";
    size_t longest = HF_FENCE_MARK_NAME_MAX - strlen("..fence");

    (void)state;
    assert_int_equal(reopen(""), HF_ERR_USAGE);
    assert_int_equal(reopen(".f.fence"), HF_ERR_USAGE);
    memset(name, 'x', longest);
    assert_int_equal(reopen(name), HF_ERR_OK);
    name[longest] = 'x';
    assert_int_equal(reopen(name), HF_ERR_USAGE);
}

static void only_a_regular_file_with_one_name_is_fenced(void **state)
{
    (void)state;
    assert_int_equal(symlink("missing", "dangling"), 0);
    assert_int_equal(reopen("dangling"), HF_ERR_UNFENCED);
    assert_non_null(strstr(error.text, "name the file itself"));
    assert_int_equal(mkfifo("pipe", 0600), 0);
    assert_int_equal(reopen("pipe"), HF_ERR_UNFENCED);
    assert_int_equal(link("f", "g"), 0);
    assert_int_equal(reopen("f"), HF_ERR_UNFENCED);
}

static void the_file_is_checked_again_at_the_commit(void **state)
{
    (void)state;
    stage();
    assert_int_equal(link("f", "g"), 0);
    assert_int_equal(commit(), HF_ERR_UNFENCED);
    assert_int_equal(unlink("g"), 0);
    stage();
    assert_int_equal(chmod("f", 0400), 0);
    assert_int_equal(commit(), HF_ERR_DENIED);
}

static void a_symlink_that_appears_before_the_commit_is_refused(void **state)
{
    (void)state;
    stage();
    assert_int_equal(rename("f", "victim"), 0);
    assert_int_equal(symlink("victim", "f"), 0);
    assert_int_equal(commit(), HF_ERR_UNFENCED);
}

/* Puts a symlink in the place of "f", for the moment in which it is opened. */
static int open_as_symlink(struct hf_sys *sys, int dir, const char *path,
                           int flags, mode_t mode)
{
    int fd;

    if (strcmp(path, "f") != 0)
        return fake.real.open(sys, dir, path, flags, mode);
    /* A pipe could be put there as well, and must not block the open. */
    assert_true(flags & O_NONBLOCK);
    assert_int_equal(rename("f", "victim"), 0);
    assert_int_equal(symlink("victim", "f"), 0);
    fd = fake.real.open(sys, dir, path, flags, mode);
    assert_int_equal(rename("victim", "f"), 0);
    return fd;
}

static void a_symlink_that_appears_after_all_checks_is_refused(void **state)
{
    (void)state;
    fake.sys.open = open_as_symlink;
    assert_int_equal(get(), HF_ERR_UNAVAILABLE);
    stage();
    assert_int_not_equal(commit(), HF_ERR_OK);
    stage();
    assert_int_equal(hf_fence_file_commit(&file, &holder, true, &error),
                     HF_ERR_UNAVAILABLE);
}

static void a_read_only_file_is_refused_before_its_mark_is_made(void **state)
{
    (void)state;
    assert_int_equal(chmod("f", 0400), 0);
    assert_int_equal(reopen("f"), HF_ERR_DENIED);
    assert_int_equal(get(), HF_ERR_DENIED);
    assert_int_equal(fake.count[FAKE_LOCK], 0);
}

static void a_file_on_a_network_is_not_claimed(void **state)
{
    (void)state;
    fake.fs_type = NFS;
    assert_int_equal(get(), HF_ERR_UNFENCED);
}

static void a_stale_token_is_refused_without_a_commit(void **state)
{
    (void)state;
    assert_int_equal(get(), HF_ERR_OK);
    holder.token--;
    assert_int_equal(precheck(), HF_ERR_STALE);
    holder.shared = true;
    assert_int_equal(get(), HF_ERR_STALE);
}

/* ---- the mark ------------------------------------------------------------ */

/*
 * Write a mark with these JSON members and a correct checksum into one slot,
 * and leave the other slot empty. Unless `damage_at` is negative, then change
 * that byte of the slot. Returns what the fence says to the holder.
 */
static enum hf_err try_mark(size_t slot, const char *members, int damage_at)
{
    char bytes[2 * SLOT_SIZE], json[256], sum[17];
    char *at = bytes + slot * SLOT_SIZE;
    size_t size =
        (size_t)snprintf(json, sizeof(json), "{\"wall_ms\":0,%s}", members);

    for (char *quote = json; (quote = strchr(quote, '\''));)
        *quote = '"';
    hf_key_hash(json, size, sum);
    memset(bytes, ' ', sizeof(bytes));
    at[0] = '#';
    memcpy(at + SUM_AT, sum, strlen(sum));
    memcpy(at + JSON_AT, json, size);
    if (damage_at >= 0)
        at[damage_at] = 'x';
    create(".f.fence", bytes, sizeof(bytes));
    return precheck();
}

#define VALID "'version':1,'turn':1,'token':'4'"

static void a_mark_with_a_damaged_frame_is_refused(void **state)
{
    (void)state;
    assert_int_equal(try_mark(1, VALID, -1), HF_ERR_OK);
    for (int at = 0; at < JSON_AT; at++)
        assert_int_equal(try_mark(1, VALID, at), HF_ERR_DAMAGED);
    assert_int_equal(try_mark(0, VALID, -1), HF_ERR_DAMAGED);
}

static void a_mark_that_ends_in_its_checksum_is_refused(void **state)
{
    char bytes[SLOT_SIZE];

    (void)state;
    memset(bytes, ' ', sizeof(bytes));
    memcpy(bytes, "# 0123", 6);
    create(".f.fence", bytes, sizeof(bytes));
    assert_int_equal(precheck(), HF_ERR_DAMAGED);
}

static void a_correct_checksum_does_not_excuse_wrong_members(void **state)
{
    static const char *const wrong[] = {
        "'version':2,'turn':1,'token':'4'",
        "'version':1,'turn':1,'token':'9223372036854775808'",
        VALID ",'grant':'a b'",
        VALID ",'key':'t//k'",
        VALID ",'unknown':1",
    };

    (void)state;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        assert_int_equal(try_mark(1, wrong[i], -1), HF_ERR_DAMAGED);
    assert_int_equal(try_mark(0, "'version':1,'turn':0,'token':'9'", -1),
                     HF_ERR_DAMAGED);
}

/* Otherwise a writer could be made to overwrite any file that it may write. */
static void a_mark_with_a_second_name_is_refused(void **state)
{
    (void)state;
    create("victim", "", 0);
    assert_int_equal(link("victim", ".f.fence"), 0);
    stage();
    assert_int_equal(commit(), HF_ERR_UNFENCED);
}

static void an_append_is_not_undone_through_a_symlink(void **state)
{
    char members[200];
    struct stat found;

    (void)state;
    create("f", "half", 4);
    assert_int_equal(stat("f", &found), 0);
    snprintf(members, sizeof(members),
             VALID ",'inode':'%llu','is_appending':true,'append_to':8",
             (unsigned long long)found.st_ino);
    assert_int_equal(try_mark(1, members, -1), HF_ERR_OK);
    fake.sys.open = open_as_symlink;
    assert_int_equal(get(), HF_ERR_UNAVAILABLE);
    assert_int_equal(stat("f", &found), 0);
    assert_int_equal(found.st_size, 4);
}

static int link_mark_and_open(struct hf_sys *sys, int dir, const char *path,
                              int flags, mode_t mode)
{
    if (flags & O_CREAT)
        assert_int_equal(symlink("victim", ".f.fence"), 0);
    return fake.real.open(sys, dir, path, flags, mode);
}

static void a_mark_is_not_created_through_a_symlink(void **state)
{
    (void)state;
    stage();
    fake.sys.open = link_mark_and_open;
    assert_int_equal(commit(), HF_ERR_UNFENCED);
    assert_int_equal(access("victim", F_OK), -1);
}

static int lock_without_waiting(struct hf_sys *sys, int fd,
                                enum hf_lock_mode mode,
                                struct hf_duration limit)
{
    (void)limit;
    return fake.real.lock(sys, fd, mode, hf_duration_ms(0));
}

/* Only an exclusive lock is kept out by a shared one. */
static void the_lock_of_a_mark_is_exclusive(void **state)
{
    int other = open(".f.fence", O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    (void)state;
    assert_int_equal(flock(other, LOCK_SH), 0);
    fake.sys.lock = lock_without_waiting;
    stage();
    assert_int_equal(commit(), HF_ERR_UNAVAILABLE);
    assert_int_equal(get(), HF_ERR_UNAVAILABLE);
    close(other);
    assert_int_equal(get(), HF_ERR_OK);
}

static int replace_mark_and_lock(struct hf_sys *sys, int fd,
                                 enum hf_lock_mode mode,
                                 struct hf_duration limit)
{
    sys->lock = fake.real.lock;
    assert_int_equal(unlink(".f.fence"), 0);
    assert_int_equal(try_mark(1, "'version':1,'turn':1,'token':'6'", -1),
                     HF_ERR_STALE);
    return sys->lock(sys, fd, mode, limit);
}

static void a_mark_that_was_replaced_before_the_lock_is_read_anew(void **state)
{
    (void)state;
    stage();
    fake.sys.lock = replace_mark_and_lock;
    assert_int_equal(commit(), HF_ERR_STALE);
}

static int lstat_on_another_device(struct hf_sys *sys, int dir,
                                   const char *path, struct stat *stat)
{
    int result = fake.real.lstat(sys, dir, path, stat);

    stat->st_dev++;
    return result;
}

static void a_mark_is_not_confused_with_one_on_another_device(void **state)
{
    (void)state;
    stage();
    fake.sys.lstat = lstat_on_another_device;
    assert_int_equal(commit(), HF_ERR_UNAVAILABLE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_name_must_leave_room_for_its_own_mark),
        TEST(only_a_regular_file_with_one_name_is_fenced),
        TEST(the_file_is_checked_again_at_the_commit),
        TEST(a_symlink_that_appears_before_the_commit_is_refused),
        TEST(a_symlink_that_appears_after_all_checks_is_refused),
        TEST(a_read_only_file_is_refused_before_its_mark_is_made),
        TEST(a_file_on_a_network_is_not_claimed),
        TEST(a_stale_token_is_refused_without_a_commit),
        TEST(a_mark_with_a_damaged_frame_is_refused),
        TEST(a_mark_that_ends_in_its_checksum_is_refused),
        TEST(a_correct_checksum_does_not_excuse_wrong_members),
        TEST(a_mark_with_a_second_name_is_refused),
        TEST(an_append_is_not_undone_through_a_symlink),
        TEST(a_mark_is_not_created_through_a_symlink),
        TEST(the_lock_of_a_mark_is_exclusive),
        TEST(a_mark_that_was_replaced_before_the_lock_is_read_anew),
        TEST(a_mark_is_not_confused_with_one_on_another_device),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
