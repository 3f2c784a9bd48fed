/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests how lock classes are loaded from a directory, and which files are
 * refused as untrustworthy.
 */
#include "service/classes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"
#include "tests/lib/nth_malloc.h"
#include "tests/lib/sys_fake.h"

struct bed {
    struct sys_fake fake;
    char *folder;
    struct hf_classes classes;
    struct hf_error error;
};

static int set_up(void **state)
{
    struct bed *bed = calloc(1, sizeof(*bed));

    assert_non_null(bed);
    sys_fake_init(&bed->fake);
    bed->folder = folder_new();
    assert_int_equal(chmod(bed->folder, 0755), 0);
    hf_classes_init(&bed->classes, &bed->fake.sys, bed->folder);
    *state = bed;
    return 0;
}

static int tear_down(void **state)
{
    struct bed *bed = *state;

    hf_classes_clear(&bed->classes);
    folder_free(bed->folder);
    free(bed);
    return 0;
}

static void path_of(const struct bed *bed, const char *name, char to[4096])
{
    snprintf(to, 4096, "%s/%s", bed->folder, name);
}

static void put(const struct bed *bed, const char *name, const char *text)
{
    char path[4096];
    FILE *file;

    path_of(bed, name, path);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path, 0644), 0);
}

static void mode_of(const struct bed *bed, const char *name, mode_t mode)
{
    char path[4096];

    path_of(bed, name, path);
    assert_int_equal(chmod(path, mode), 0);
}

static void is_refused(struct bed *bed, const char *name, const char *part)
{
    assert_int_equal(hf_classes_need(&bed->classes, name, &bed->error),
                     HF_ERR_CONFIG);
    if (!strstr(bed->error.text, part))
        fail_msg("\"%s\" does not say \"%s\"", bed->error.text, part);
    assert_int_equal(bed->classes.known.count, 0);
}

static void the_built_in_class_costs_one_open_and_one_lstat(void **state)
{
    struct bed *bed = *state;

    assert_int_equal(hf_classes_need(&bed->classes, "batch", &bed->error),
                     HF_ERR_OK);
    /*
     * The two system calls are an open of batch.yaml, and an lstat that checks
     * for a file with the wrong extension, batch.yml.
     */
    assert_int_equal(bed->fake.count[FAKE_ANY], 2);
    assert_int_equal(bed->fake.count[FAKE_OPEN], 1);
    assert_int_equal(bed->classes.known.count, 1);
    assert_ptr_equal(bed->classes.known.list[0], &hf_class_batch);
    /* The class is cached, so a second call opens nothing. */
    assert_int_equal(hf_classes_need(&bed->classes, "batch", &bed->error),
                     HF_ERR_OK);
    assert_int_equal(bed->fake.count[FAKE_ANY], 2);
    assert_int_equal(bed->classes.known.count, 1);
}

static void a_file_is_read_once_and_kept(void **state)
{
    struct bed *bed = *state;
    unsigned int calls;

    put(bed, "nightly.yaml", "ttl: {default: 30s}\n");
    assert_int_equal(hf_classes_need(&bed->classes, "nightly", &bed->error),
                     HF_ERR_OK);
    calls = bed->fake.count[FAKE_ANY];
    put(bed, "nightly.yaml", "ttl: {default: 20s}\n");
    assert_int_equal(hf_classes_need(&bed->classes, "nightly", &bed->error),
                     HF_ERR_OK);
    assert_int_equal(bed->fake.count[FAKE_ANY], calls);
    assert_int_equal(bed->classes.known.count, 1);
    assert_string_equal(bed->classes.known.list[0]->name, "nightly");
    assert_int_equal(bed->classes.known.list[0]->ttl_default_ms, 30000);
    assert_int_equal(hf_classes_need(&bed->classes, "batch", &bed->error),
                     HF_ERR_OK);
    assert_int_equal(bed->classes.known.count, 2);
}

static void a_file_takes_the_place_of_the_built_in_class(void **state)
{
    struct bed *bed = *state;

    put(bed, "batch.yaml", "ttl: {default: 7s}\n");
    assert_int_equal(hf_classes_need(&bed->classes, "batch", &bed->error),
                     HF_ERR_OK);
    assert_int_equal(bed->classes.known.list[0]->ttl_default_ms, 7000);
}

static void a_bad_file_never_means_the_built_in_class(void **state)
{
    struct bed *bed = *state;
    char where[4200];

    put(bed, "batch.yaml", "ttl: {defualt: 7s}\n");
    snprintf(where, sizeof(where), "%s/batch.yaml:1:7: ", bed->folder);
    is_refused(bed, "batch", where);
    sys_fake_fail(&bed->fake, FAKE_OPEN, 1, EACCES);
    is_refused(bed, "batch", "Permission denied");
    assert_true(sys_fake_end(&bed->fake));
}

static void a_class_without_a_file_is_named_with_its_place(void **state)
{
    struct bed *bed = *state;

    is_refused(bed, "nightly", "unknown class \"nightly\": there is no ");
    is_refused(bed, "nightly", "/nightly.yaml");
}

static void a_named_folder_that_is_missing_has_no_class_at_all(void **state)
{
    struct bed *bed = *state;
    struct hf_classes classes;

    hf_classes_init(&classes, &bed->fake.sys, "/nonexistent/classes.d");
    assert_int_equal(hf_classes_need(&classes, "batch", &bed->error),
                     HF_ERR_CONFIG);
    assert_int_equal(hf_classes_need(&classes, "nightly", &bed->error),
                     HF_ERR_CONFIG);
    hf_classes_clear(&classes);
}

static void files_that_others_can_write_are_refused(void **state)
{
    struct bed *bed = *state;

    put(bed, "nightly.yaml", "{}");
    mode_of(bed, "nightly.yaml", 0664);
    is_refused(bed, "nightly", "is writable by a group (mode 664)");
    mode_of(bed, "nightly.yaml", 0646);
    is_refused(bed, "nightly", "is writable by everybody (mode 646)");
    mode_of(bed, "nightly.yaml", 0644);
    mode_of(bed, ".", 0775);
    is_refused(bed, "nightly", "is writable by a group (mode 775)");
    mode_of(bed, ".", 0755);
    assert_int_equal(hf_classes_need(&bed->classes, "nightly", &bed->error),
                     HF_ERR_OK);
}

/*
 * An fstat that reports user 4711 as the owner of every file of the type
 * `kind`.
 */
static int foreign_stat(struct hf_sys *sys, int fd, struct stat *to,
                        mode_t kind)
{
    struct sys_fake *fake = (struct sys_fake *)sys;
    int result = fake->real.fstat(&fake->real, fd, to);

    if (!result && (to->st_mode & S_IFMT) == kind)
        to->st_uid = 4711;
    return result;
}

static int foreign_file(struct hf_sys *sys, int fd, struct stat *to)
{
    return foreign_stat(sys, fd, to, S_IFREG);
}

static int foreign_folder(struct hf_sys *sys, int fd, struct stat *to)
{
    return foreign_stat(sys, fd, to, S_IFDIR);
}

static void what_belongs_to_another_user_is_refused(void **state)
{
    struct bed *bed = *state;

    put(bed, "nightly.yaml", "{}");
    bed->fake.sys.fstat = foreign_file;
    is_refused(bed, "nightly", "/nightly.yaml belongs to user 4711");
    bed->fake.sys.fstat = foreign_folder;
    is_refused(bed, "nightly", " belongs to user 4711");
}

static void a_link_that_leads_elsewhere_is_refused(void **state)
{
    struct bed *bed = *state;
    char path[4096];

    path_of(bed, "other.yaml", path);
    assert_int_equal(symlink("/etc/passwd", path), 0);
    is_refused(bed, "other", "is a symlink");
    path_of(bed, "default.yaml", path);
    assert_int_equal(symlink("missing.yaml", path), 0);
    is_refused(bed, "default", "is a symlink");
}

static void only_regular_files_are_read_and_nothing_hangs(void **state)
{
    struct bed *bed = *state;
    char path[4096];

    path_of(bed, "fifo.yaml", path);
    assert_int_equal(mkfifo(path, 0644), 0);
    is_refused(bed, "fifo", "is not a regular file");
    path_of(bed, "folder.yaml", path);
    assert_int_equal(mkdir(path, 0755), 0);
    is_refused(bed, "folder", "is not a regular file");
}

static void a_file_that_is_too_large_is_refused(void **state)
{
    struct bed *bed = *state;
    char *text = malloc(100000);

    assert_non_null(text);
    memset(text, '#', 99999);
    text[99999] = '\0';
    put(bed, "nightly.yaml", text);
    free(text);
    is_refused(bed, "nightly", "/nightly.yaml");
}

static void every_failed_system_call_is_reported(void **state)
{
    struct bed *bed = *state;
    unsigned int n;

    put(bed, "nightly.yaml", "mode: exclusive\n");
    for (n = 1;; n++) {
        enum hf_err err;

        bed->error.code = HF_ERR_OK;
        sys_fake_fail(&bed->fake, FAKE_ANY, n, EIO);
        err = hf_classes_need(&bed->classes, "nightly", &bed->error);
        if (!sys_fake_end(&bed->fake))
            break;
        /*
         * If only a close has failed, hf_classes_need may still succeed,
         * because it has already read the whole file.
         */
        if (err) {
            assert_int_equal(err, HF_ERR_CONFIG);
            assert_int_equal(bed->error.code, HF_ERR_CONFIG);
            assert_int_equal(bed->classes.known.count, 0);
        } else {
            assert_false(bed->classes.known.list[0]->shared);
            hf_classes_clear(&bed->classes);
        }
    }
    assert_true(n > 5);
}

static void every_failed_allocation_is_reported(void **state)
{
    struct bed *bed = *state;
    unsigned int n;

    put(bed, "nightly.yaml", "ttl: {default: 30s}\nmode: exclusive\n");
    for (n = 1;; n++) {
        enum hf_err err;

        nth_malloc_fail(n);
        err = hf_classes_need(&bed->classes, "nightly", &bed->error);
        if (!nth_malloc_end())
            break;
        assert_int_equal(err, HF_ERR_NOMEM);
        assert_int_equal(bed->classes.known.count, 0);
    }
    assert_true(n > 3);
    assert_int_equal(bed->classes.known.count, 1);
}

static void lint_may_read_a_file_that_is_not_trusted(void **state)
{
    struct bed *bed = *state;
    struct hf_class_reading reading;

    put(bed, "nightly.yaml", "mode: exclusive\n");
    mode_of(bed, "nightly.yaml", 0666);
    assert_int_equal(hf_class_read(&bed->fake.sys, bed->folder, "nightly",
                                   false, &reading, &bed->error),
                     HF_ERR_CONFIG);
    assert_int_equal(hf_class_read(&bed->fake.sys, bed->folder, "nightly", true,
                                   &reading, &bed->error),
                     HF_ERR_OK);
    assert_int_equal(reading.distrust.code, HF_ERR_CONFIG);
    assert_false(reading.class.shared);
}

/* ---- loading all classes at once, as an arbiter does ---- */

static int64_t ttl_of(const struct bed *bed, const char *name)
{
    for (size_t i = 0; i < bed->classes.known.count; i++)
        if (strcmp(bed->classes.known.list[i]->name, name) == 0)
            return bed->classes.known.list[i]->ttl_default_ms;
    return 0;
}

static void all_files_are_read_or_none(void **state)
{
    struct bed *bed = *state;
    struct hf_classes *classes = &bed->classes;
    struct hf_buf findings;

    put(bed, "one.yaml", "ttl: {default: 30s}\n");
    assert_int_equal(hf_classes_read_all(classes, NULL, &bed->error),
                     HF_ERR_OK);
    assert_int_equal(classes->known.count, 3);
    put(bed, "one.yaml", "ttl: {default: 40s}\n");
    put(bed, "two.yaml", "ttl: soon\n");
    put(bed, "three.yml", "");
    hf_buf_init(&findings, 10000);
    assert_int_equal(hf_classes_read_all(classes, &findings, &bed->error),
                     HF_ERR_CONFIG);
    assert_non_null(strstr(findings.data, "/two.yaml:1:6: "));
    assert_non_null(strstr(findings.data, "/three.yml: "));
    hf_buf_clear(&findings);
    assert_int_equal(ttl_of(bed, "one"), 30000);
    /*
     * A class that is not loaded yet is read when it is first needed. The class
     * is refused if its file has an error.
     */
    assert_int_equal(hf_classes_need(classes, "two", &bed->error),
                     HF_ERR_CONFIG);
    put(bed, "two.yaml", "ttl: {default: 50s}\n");
    assert_int_equal(hf_classes_need(classes, "two", &bed->error), HF_ERR_OK);
}

static void a_reload_without_memory_changes_nothing(void **state)
{
    struct bed *bed = *state;
    enum hf_err err;
    unsigned int n;

    put(bed, "one.yaml", "ttl: {default: 30s}\n");
    assert_int_equal(hf_classes_read_all(&bed->classes, NULL, &bed->error),
                     HF_ERR_OK);
    put(bed, "one.yaml", "ttl: {default: 40s}\n");
    for (n = 1;; n++) {
        nth_malloc_fail(n);
        err = hf_classes_read_all(&bed->classes, NULL, &bed->error);
        if (!nth_malloc_end())
            break;
        assert_int_equal(err, HF_ERR_NOMEM);
        assert_int_equal(ttl_of(bed, "one"), 30000);
    }
    assert_true(n > 3);
    assert_int_equal(err, HF_ERR_OK);
    assert_int_equal(ttl_of(bed, "one"), 40000);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        T(the_built_in_class_costs_one_open_and_one_lstat),
        T(a_file_is_read_once_and_kept),
        T(a_file_takes_the_place_of_the_built_in_class),
        T(a_bad_file_never_means_the_built_in_class),
        T(a_class_without_a_file_is_named_with_its_place),
        T(a_named_folder_that_is_missing_has_no_class_at_all),
        T(files_that_others_can_write_are_refused),
        T(what_belongs_to_another_user_is_refused),
        T(a_link_that_leads_elsewhere_is_refused),
        T(only_regular_files_are_read_and_nothing_hangs),
        T(a_file_that_is_too_large_is_refused),
        T(every_failed_system_call_is_reported),
        T(every_failed_allocation_is_reported),
        T(lint_may_read_a_file_that_is_not_trusted),
        T(all_files_are_read_or_none),
        T(a_reload_without_memory_changes_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
