/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the fence for files, which refuses a write with an outdated token. The
 * tests include a failure and a kill at every step of a write. The "mark" is
 * the file .NAME.fence, which records the highest token so far.
 */
#include "fence/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"
#include "tests/lib/sys_fake.h"

struct fixture {
    struct sys_fake fake;
    char *folder;
    char path[4096];
};

static void enter(struct fixture *fixture)
{
    sys_fake_init(&fixture->fake);
    fixture->folder = folder_new();
    snprintf(fixture->path, sizeof(fixture->path), "%s/f", fixture->folder);
}

static void leave(struct fixture *fixture)
{
    folder_free(fixture->folder);
}

/* Start the next try in a new, empty directory. */
static void begin_anew(struct fixture *fixture)
{
    folder_free(fixture->folder);
    fixture->folder = folder_new();
    snprintf(fixture->path, sizeof(fixture->path), "%s/f", fixture->folder);
}

static int input_of(const char *text)
{
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], text, strlen(text)), (int)strlen(text));
    close(ends[1]);
    return ends[0];
}

enum how { REPLACE, APPEND };

static enum hf_err put(struct fixture *fixture, enum how how, uint64_t token,
                       const char *session, const char *text,
                       struct hf_error *error)
{
    struct hf_fence_holder claim = {.token = token};
    struct hf_fence_file file;
    enum hf_err err;
    int input = input_of(text);

    snprintf(claim.session, sizeof(claim.session), "%s", session);
    err = hf_fence_file_open(&file, &fixture->fake.sys, fixture->path, false,
                             error);
    if (!err)
        err = hf_fence_file_precheck(&file, &claim, error);
    if (!err)
        err = hf_fence_file_stage(&file, input, -1, error);
    if (!err)
        err = hf_fence_file_commit(&file, &claim, how == APPEND, error);
    hf_fence_file_clear(&file);
    close(input);
    return err;
}

static const char *contents(struct fixture *fixture, char *to, size_t size)
{
    FILE *file = fopen(fixture->path, "re");
    size_t got = file ? fread(to, 1, size - 1, file) : 0;

    to[got] = '\0';
    if (file)
        fclose(file);
    return file ? to : NULL;
}

static void expect(struct fixture *fixture, const char *text)
{
    char found[256];

    assert_non_null(contents(fixture, found, sizeof(found)));
    assert_string_equal(found, text);
}

/* Check that there are no files except the fenced one and its mark. */
static void expect_tidy(struct fixture *fixture)
{
    char command[4200];
    char found[256] = "";
    FILE *list;
    int ends[2];
    pid_t child;
    int status;

    assert_int_equal(pipe(ends), 0);
    child = fork();
    if (child == 0) {
        dup2(ends[1], STDOUT_FILENO);
        snprintf(command, sizeof(command), "%s", fixture->folder);
        execlp("find", "find", command, "-mindepth", "1", "!", "-name", "f",
               "!", "-name", ".f.fence", (char *)NULL);
        _exit(127);
    }
    close(ends[1]);
    list = fdopen(ends[0], "r");
    if (!fgets(found, sizeof(found), list))
        found[0] = '\0';
    fclose(list);
    waitpid(child, &status, 0);
    assert_int_equal(status, 0);
    assert_string_equal(found, "");
}

static void read_status(struct fixture *fixture,
                        struct hf_fence_file_status *status)
{
    struct hf_error error;

    assert_int_equal(hf_fence_file_read_status(&fixture->fake.sys,
                                               fixture->path, status, &error),
                     HF_ERR_OK);
}

static void a_file_is_replaced_by_a_token_that_is_not_lower(void **state)
{
    struct fixture fixture;
    struct hf_error error;
    struct hf_fence_file_status status;

    (void)state;
    enter(&fixture);
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "one", &error), 0);
    expect(&fixture, "one");
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "two", &error), 0);
    expect(&fixture, "two");
    assert_int_equal(put(&fixture, REPLACE, 6, "b", "three", &error), 0);
    expect(&fixture, "three");
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "old", &error),
                     HF_ERR_STALE);
    assert_int_equal(put(&fixture, REPLACE, 6, "x", "other", &error),
                     HF_ERR_OTHER_SESSION);
    assert_int_equal(put(&fixture, APPEND, 5, "a", "old", &error),
                     HF_ERR_STALE);
    expect(&fixture, "three");
    expect_tidy(&fixture);
    read_status(&fixture, &status);
    assert_true(status.has_mark && status.exists);
    assert_false(status.is_other);
    assert_false(status.is_cut);
    assert_int_equal(status.mark.mark.token, 6);
    assert_string_equal(status.mark.mark.session, "b");
    leave(&fixture);
}

static void appended_data_goes_to_the_end(void **state)
{
    struct fixture fixture;
    struct hf_error error;

    (void)state;
    enter(&fixture);
    assert_int_equal(put(&fixture, APPEND, 5, "a", "one", &error), 0);
    assert_int_equal(put(&fixture, APPEND, 5, "a", "two", &error), 0);
    assert_int_equal(put(&fixture, APPEND, 7, "b", "", &error), 0);
    expect(&fixture, "onetwo");
    assert_int_equal(put(&fixture, APPEND, 6, "c", "x", &error), HF_ERR_STALE);
    expect(&fixture, "onetwo");
    expect_tidy(&fixture);
    leave(&fixture);
}

/*
 * The token must be checked again just before the file is replaced, because a
 * newer holder may have written while this writer was reading its input.
 */
static void a_writer_that_gets_stale_while_reading_is_refused(void **state)
{
    struct fixture fixture;
    struct hf_error error;
    struct hf_fence_holder slow = {.token = 5, .session = "a"};
    struct hf_fence_file file;
    int input = input_of("slow");

    (void)state;
    enter(&fixture);
    assert_int_equal(hf_fence_file_open(&file, &fixture.fake.sys, fixture.path,
                                        false, &error),
                     0);
    assert_int_equal(hf_fence_file_precheck(&file, &slow, &error), 0);
    assert_int_equal(hf_fence_file_stage(&file, input, -1, &error), 0);
    assert_int_equal(put(&fixture, REPLACE, 6, "b", "new", &error), 0);
    assert_int_equal(hf_fence_file_commit(&file, &slow, false, &error),
                     HF_ERR_STALE);
    hf_fence_file_clear(&file);
    close(input);
    expect(&fixture, "new");
    expect_tidy(&fixture);
    leave(&fixture);
}

static void input_of_another_size_changes_nothing(void **state)
{
    struct fixture fixture;
    struct hf_error error;
    struct hf_fence_file file;
    int input = input_of("half");

    (void)state;
    enter(&fixture);
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "old", &error), 0);
    assert_int_equal(hf_fence_file_open(&file, &fixture.fake.sys, fixture.path,
                                        false, &error),
                     0);
    assert_int_equal(hf_fence_file_stage(&file, input, 8, &error),
                     HF_ERR_REJECTED);
    assert_non_null(strstr(error.text, "4 bytes instead of 8"));
    hf_fence_file_clear(&file);
    close(input);
    expect(&fixture, "old");
    expect_tidy(&fixture);
    leave(&fixture);
}

/* ---- all failures and kills ---------------------------------------------- */

/*
 * Check the state after an attempt to write "new" with token 7, which returned
 * `err`. Before the attempt the file contained "old", written with token 5. The
 * file must now have either its old contents or its complete new contents,
 * unless the mark records that an append was interrupted. If the file has the
 * new contents, the mark must have token 7. In every case, the next write must
 * succeed.
 */
static void check_after_write(struct fixture *fixture, enum how how,
                              enum hf_err err)
{
    struct hf_fence_file_status status;
    const char *done = how == APPEND ? "oldnew" : "new";
    struct hf_error error;
    char found[256];
    bool is_done;

    read_status(fixture, &status);
    assert_non_null(contents(fixture, found, sizeof(found)));
    is_done = strcmp(found, done) == 0;
    if (!is_done && !status.is_cut)
        assert_string_equal(found, "old");
    if (is_done)
        assert_int_equal(status.mark.mark.token, 7);
    if (err == HF_ERR_OK)
        assert_true(is_done && !status.is_cut);
    if (status.mark.mark.token == 7)
        assert_int_equal(put(fixture, how, 6, "b", "stale", &error),
                         HF_ERR_STALE);
    /* The next write first undoes an append that may be incomplete. */
    is_done = is_done && !status.is_cut;
    assert_int_equal(put(fixture, how, 7, "c", "last", &error), 0);
    if (how == APPEND)
        expect(fixture, is_done ? "oldnewlast" : "oldlast");
    else
        expect(fixture, "last");
    expect_tidy(fixture);
}

static void walk(struct fixture *fixture, enum how how, int errnum)
{
    for (unsigned int n = 1;; n++) {
        struct hf_error error;
        enum hf_err err;
        bool is_whole;

        begin_anew(fixture);
        assert_int_equal(put(fixture, REPLACE, 5, "a", "old", &error), 0);
        if (errnum)
            sys_fake_fail(&fixture->fake, FAKE_ANY, n, errnum);
        else
            sys_fake_die(&fixture->fake, FAKE_ANY, n);
        err = put(fixture, how, 7, "c", "new", &error);
        is_whole = !sys_fake_end(&fixture->fake);
        check_after_write(fixture, how, err);
        if (is_whole) {
            assert_int_equal(err, HF_ERR_OK);
            assert_true(n > 15);
            return;
        }
    }
}

static void no_failure_leaves_a_partial_write(void **state)
{
    struct fixture fixture;

    (void)state;
    enter(&fixture);
    walk(&fixture, REPLACE, EIO);
    walk(&fixture, APPEND, EIO);
    walk(&fixture, REPLACE, ENOSPC);
    walk(&fixture, APPEND, ENOSPC);
    leave(&fixture);
}

static void no_kill_leaves_a_partial_write(void **state)
{
    struct fixture fixture;

    (void)state;
    enter(&fixture);
    walk(&fixture, REPLACE, 0);
    walk(&fixture, APPEND, 0);
    leave(&fixture);
}

/*
 * Read the file through the fence, as the holder of `token`. On success,
 * `found` has the file's contents.
 */
static enum hf_err get(struct fixture *fixture, uint64_t token, char found[256],
                       struct hf_error *error)
{
    const struct hf_fence_holder claim = {.token = token, .session = "d"};
    int fd = -1;
    enum hf_err err = hf_fence_file_read(&fixture->fake.sys, fixture->path,
                                         &claim, &fd, error);

    if (err)
        return err;
    memset(found, 0, 256);
    assert_true(read(fd, found, 255) >= 0);
    close(fd);
    return HF_ERR_OK;
}

/*
 * Simulate a kill at the nth system call of an append. Returns false if the
 * append makes fewer calls than that.
 */
static bool kill_append(struct fixture *fixture, unsigned int n)
{
    struct hf_error error;

    begin_anew(fixture);
    assert_int_equal(put(fixture, REPLACE, 5, "a", "old", &error), 0);
    sys_fake_die(&fixture->fake, FAKE_ANY, n);
    (void)put(fixture, APPEND, 7, "c", "new", &error);
    return sys_fake_end(&fixture->fake);
}

static void what_is_read_after_a_killed_append_stays(void **state)
{
    struct fixture fixture;
    struct hf_error error;
    char found[256];

    (void)state;
    enter(&fixture);
    for (unsigned int n = 1; kill_append(&fixture, n); n++) {
        assert_int_equal(get(&fixture, 8, found, &error), 0);
        assert_true(!strcmp(found, "old") || !strcmp(found, "oldnew"));
        assert_int_equal(put(&fixture, APPEND, 8, "d", "", &error), 0);
        expect(&fixture, found);
    }
    leave(&fixture);
}

static void no_failure_lets_a_holder_read_without_its_claim(void **state)
{
    struct fixture fixture;
    bool has_failed = true;

    (void)state;
    enter(&fixture);
    for (unsigned int n = 1; has_failed; n++) {
        struct hf_error error;
        char found[256];
        enum hf_err err;

        begin_anew(&fixture);
        assert_int_equal(put(&fixture, REPLACE, 5, "a", "old", &error), 0);
        sys_fake_fail(&fixture.fake, FAKE_ANY, n, EIO);
        err = get(&fixture, 8, found, &error);
        has_failed = sys_fake_end(&fixture.fake);
        assert_true(has_failed || !err);
        if (!err)
            assert_int_equal(put(&fixture, REPLACE, 5, "a", "late", &error),
                             HF_ERR_STALE);
        expect(&fixture, "old");
    }
    leave(&fixture);
}

static int lock_without_waiting(struct hf_sys *sys, int fd,
                                enum hf_lock_mode mode,
                                struct hf_duration limit)
{
    struct sys_fake *fake = (struct sys_fake *)sys;

    (void)limit;
    return fake->real.lock(&fake->real, fd, mode, hf_duration_ms(0));
}

static void a_claim_that_is_blocked_names_the_process(void **state)
{
    struct fixture fixture;
    struct hf_error error;
    char text[4200];
    int mark;

    (void)state;
    enter(&fixture);
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "old", &error), 0);
    snprintf(text, sizeof(text), "%s/.f.fence", fixture.folder);
    mark = open(text, O_RDONLY | O_CLOEXEC);
    assert_int_equal(flock(mark, LOCK_EX), 0);
    fixture.fake.sys.lock = lock_without_waiting;
    assert_int_equal(get(&fixture, 8, text, &error), HF_ERR_UNAVAILABLE);
    snprintf(text, sizeof(text), "process %d has kept the mark", (int)getpid());
    assert_non_null(strstr(error.text, text));
    close(mark);
    leave(&fixture);
}

/* The first write is a special case, because there is no earlier mark. */
static void no_kill_of_the_first_write_leaves_a_file_without_mark(void **state)
{
    struct fixture fixture;
    bool is_whole = false;

    (void)state;
    enter(&fixture);
    for (unsigned int n = 1; !is_whole; n++) {
        struct hf_fence_file_status status;
        struct hf_error error;
        enum hf_err err;

        begin_anew(&fixture);
        sys_fake_die(&fixture.fake, FAKE_ANY, n);
        err = put(&fixture, REPLACE, 7, "c", "new", &error);
        is_whole = !sys_fake_end(&fixture.fake);
        read_status(&fixture, &status);
        if (status.exists) {
            expect(&fixture, "new");
            assert_int_equal(status.mark.mark.token, 7);
        }
        assert_true(is_whole || err != HF_ERR_OK || status.exists);
        assert_int_equal(put(&fixture, REPLACE, 7, "c", "last", &error), 0);
        expect(&fixture, "last");
        expect_tidy(&fixture);
    }
    leave(&fixture);
}

static void a_full_disk_changes_nothing(void **state)
{
    struct fixture fixture;
    bool is_whole = false;

    (void)state;
    enter(&fixture);
    for (int space = 0; !is_whole; space += 2) {
        struct hf_error error;
        enum hf_err err;

        begin_anew(&fixture);
        assert_int_equal(put(&fixture, REPLACE, 5, "a", "old", &error), 0);
        fixture.fake.space = space;
        err = put(&fixture, APPEND, 7, "c", "new", &error);
        is_whole = err == HF_ERR_OK;
        if (err)
            assert_int_equal(err, HF_ERR_NOSPACE);
        fixture.fake.space = -1;
        check_after_write(&fixture, APPEND, err);
    }
    leave(&fixture);
}

/* ---- the mark ------------------------------------------------------------ */

static void mark_path(struct fixture *fixture, char *to, size_t size)
{
    snprintf(to, size, "%s/.f.fence", fixture->folder);
}

/*
 * The file .NAME.fence stores the token in two copies, which are written
 * alternately. Damage the copy that was written by write number `turn`.
 */
static void damage_mark(struct fixture *fixture, uint64_t turn)
{
    char path[4200];
    int fd;

    mark_path(fixture, path, sizeof(path));
    fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, "torn", 4, (off_t)(turn % 2) * 1024 + 30), 4);
    close(fd);
}

static void a_torn_mark_leaves_the_one_before(void **state)
{
    struct fixture fixture;
    struct hf_fence_file_status status;
    struct hf_error error;

    (void)state;
    enter(&fixture);
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "one", &error), 0);
    assert_int_equal(put(&fixture, REPLACE, 6, "b", "two", &error), 0);
    read_status(&fixture, &status);
    damage_mark(&fixture, status.mark.turn);
    read_status(&fixture, &status);
    assert_int_equal(status.mark.mark.token, 5);
    assert_true(status.is_other);
    /* The next mark is written over the damaged copy. */
    assert_int_equal(put(&fixture, REPLACE, 7, "c", "three", &error), 0);
    read_status(&fixture, &status);
    assert_int_equal(status.mark.mark.token, 7);
    damage_mark(&fixture, status.mark.turn);
    damage_mark(&fixture, status.mark.turn + 1);
    assert_int_equal(put(&fixture, REPLACE, 9, "d", "four", &error),
                     HF_ERR_DAMAGED);
    assert_non_null(strstr(error.text, ".f.fence"));
    expect(&fixture, "three");
    leave(&fixture);
}

static void a_foreign_file_with_the_name_of_a_mark_is_not_used(void **state)
{
    struct fixture fixture;
    struct hf_error error;
    char path[4200];
    char victim[4200];

    (void)state;
    enter(&fixture);
    mark_path(&fixture, path, sizeof(path));
    snprintf(victim, sizeof(victim), "%s/victim", fixture.folder);
    assert_int_equal(symlink(victim, path), 0);
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "x", &error),
                     HF_ERR_UNFENCED);
    assert_int_equal(access(victim, F_OK), -1);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "x", &error),
                     HF_ERR_UNFENCED);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "x", &error),
                     HF_ERR_UNFENCED);
    leave(&fixture);
}

static void a_mark_itself_cannot_be_written(void **state)
{
    struct fixture fixture;
    struct hf_error error;

    (void)state;
    enter(&fixture);
    mark_path(&fixture, fixture.path, sizeof(fixture.path));
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "x", &error), HF_ERR_USAGE);
    leave(&fixture);
}

static void network_file_systems_are_refused(void **state)
{
    static const uint64_t types[] = {0x6969, 0xFF534D42, 0x65735546, 0x1234567};
    struct fixture fixture;
    struct hf_error error;

    (void)state;
    enter(&fixture);
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        struct hf_fence_file file;

        fixture.fake.fs_type = types[i];
        assert_int_equal(put(&fixture, REPLACE, 5, "a", "x", &error),
                         HF_ERR_UNFENCED);
        assert_int_equal(hf_fence_file_open(&file, &fixture.fake.sys,
                                            fixture.path, true, &error),
                         HF_ERR_OK);
        hf_fence_file_clear(&file);
    }
    assert_int_equal(access(fixture.path, F_OK), -1);
    leave(&fixture);
}

static void a_file_put_there_by_others_is_noticed(void **state)
{
    struct fixture fixture;
    struct hf_fence_file_status status;
    struct hf_error error;
    char other[4200];
    FILE *file;

    (void)state;
    enter(&fixture);
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "x", &error), 0);
    snprintf(other, sizeof(other), "%s/other", fixture.folder);
    file = fopen(other, "we");
    assert_non_null(file);
    fclose(file);
    assert_int_equal(rename(other, fixture.path), 0);
    read_status(&fixture, &status);
    assert_true(status.is_other);
    assert_int_equal(unlink(fixture.path), 0);
    read_status(&fixture, &status);
    assert_true(status.is_other && !status.exists);
    leave(&fixture);
}

static int refuse_fchmod(struct hf_sys *sys, int fd, mode_t mode)
{
    (void)sys;
    (void)fd;
    (void)mode;
    return -EPERM;
}

static int open_except_the_file(struct hf_sys *sys, int dir, const char *path,
                                int flags, mode_t mode)
{
    struct sys_fake *fake = (struct sys_fake *)sys;

    if (strcmp(path, "f") == 0)
        return -EACCES;
    return fake->real.open(&fake->real, dir, path, flags, mode);
}

static void a_file_whose_attributes_cannot_be_copied_stays(void **state)
{
    struct fixture fixture;
    struct hf_error error;

    (void)state;
    enter(&fixture);
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "one", &error), 0);
    fixture.fake.sys.open = open_except_the_file;
    assert_int_not_equal(put(&fixture, REPLACE, 5, "a", "two", &error), 0);
    assert_non_null(strstr(error.text, "cannot keep the extended attributes"));
    fixture.fake.sys.fchmod = refuse_fchmod;
    assert_int_not_equal(put(&fixture, REPLACE, 5, "a", "two", &error), 0);
    assert_non_null(strstr(error.text, "cannot keep the mode"));
    expect(&fixture, "one");
    leave(&fixture);
}

/* ---- without O_TMPFILE -----------------------------------------------------
 */

/* Simulates a file system without O_TMPFILE. */
static int open_without_tmpfile(struct hf_sys *sys, int dir, const char *path,
                                int flags, mode_t mode)
{
    struct sys_fake *fake = (struct sys_fake *)sys;

    if ((flags & O_TMPFILE) == O_TMPFILE)
        return -EOPNOTSUPP;
    return fake->real.open(&fake->real, dir, path, flags, mode);
}

static void without_tmpfile_old_temporary_files_are_removed(void **state)
{
    struct fixture fixture;
    struct hf_error error;
    struct hf_fence_file file;
    struct stat stat_of;
    int input = input_of("half");

    (void)state;
    enter(&fixture);
    fixture.fake.sys.open = open_without_tmpfile;
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "one", &error), 0);
    assert_int_equal(put(&fixture, APPEND, 5, "a", "two", &error), 0);
    expect(&fixture, "onetwo");
    expect_tidy(&fixture);
    /*
     * A write must not remove the temporary file of a writer that is still
     * active.
     */
    assert_int_equal(hf_fence_file_open(&file, &fixture.fake.sys, fixture.path,
                                        false, &error),
                     0);
    assert_int_equal(hf_fence_file_stage(&file, input, -1, &error), 0);
    assert_int_equal(put(&fixture, REPLACE, 6, "b", "three", &error), 0);
    assert_int_equal(fstat(file.stage.fd, &stat_of), 0);
    assert_int_equal(stat_of.st_nlink, 1);
    assert_int_equal(stat_of.st_mode & 0777, 0600);
    close(file.stage.fd);
    file.stage.fd = -1;
    hf_fence_file_clear(&file);
    assert_int_equal(put(&fixture, REPLACE, 6, "b", "four", &error), 0);
    expect_tidy(&fixture);
    expect(&fixture, "four");
    close(input);
    leave(&fixture);
}

static void a_pipe_named_like_a_temporary_file_blocks_no_write(void **state)
{
    struct fixture fixture;
    struct hf_error error;
    char path[4200];

    (void)state;
    enter(&fixture);
    fixture.fake.sys.open = open_without_tmpfile;
    snprintf(path, sizeof(path), "%s/.f.fence.new-0", fixture.folder);
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "one", &error), 0);
    expect_tidy(&fixture);
    leave(&fixture);
}

/* Simulates another writer that removes a temporary file at once. */
static int open_and_remove(struct hf_sys *sys, int dir, const char *path,
                           int flags, mode_t mode)
{
    int fd = open_without_tmpfile(sys, dir, path, flags, mode);

    if (strstr(path, ".new-"))
        assert_int_equal(unlinkat(dir, path, 0), 0);
    return fd;
}

static void a_removed_temporary_file_does_not_raise_the_mark(void **state)
{
    struct fixture fixture;
    struct hf_error error;

    (void)state;
    enter(&fixture);
    fixture.fake.sys.open = open_and_remove;
    assert_int_not_equal(put(&fixture, REPLACE, 6, "b", "one", &error), 0);
    fixture.fake.sys.open = open_without_tmpfile;
    assert_int_equal(put(&fixture, REPLACE, 5, "a", "two", &error), 0);
    leave(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_is_replaced_by_a_token_that_is_not_lower),
        cmocka_unit_test(appended_data_goes_to_the_end),
        cmocka_unit_test(a_writer_that_gets_stale_while_reading_is_refused),
        cmocka_unit_test(input_of_another_size_changes_nothing),
        cmocka_unit_test(no_failure_leaves_a_partial_write),
        cmocka_unit_test(no_kill_leaves_a_partial_write),
        cmocka_unit_test(no_kill_of_the_first_write_leaves_a_file_without_mark),
        cmocka_unit_test(what_is_read_after_a_killed_append_stays),
        cmocka_unit_test(no_failure_lets_a_holder_read_without_its_claim),
        cmocka_unit_test(a_claim_that_is_blocked_names_the_process),
        cmocka_unit_test(a_full_disk_changes_nothing),
        cmocka_unit_test(a_torn_mark_leaves_the_one_before),
        cmocka_unit_test(a_foreign_file_with_the_name_of_a_mark_is_not_used),
        cmocka_unit_test(a_mark_itself_cannot_be_written),
        cmocka_unit_test(network_file_systems_are_refused),
        cmocka_unit_test(a_file_put_there_by_others_is_noticed),
        cmocka_unit_test(a_file_whose_attributes_cannot_be_copied_stays),
        cmocka_unit_test(without_tmpfile_old_temporary_files_are_removed),
        cmocka_unit_test(a_pipe_named_like_a_temporary_file_blocks_no_write),
        cmocka_unit_test(a_removed_temporary_file_does_not_raise_the_mark),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
