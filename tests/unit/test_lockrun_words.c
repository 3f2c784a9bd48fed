/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests how lockrun finds and describes the job's program, and how it builds
 * the job's environment.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/lockrun/process/environment.h"
#include "process/pids.h"
#include "process/program.h"
#include "process/spawn.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"
#include "tests/lib/nth_malloc.h"

#define WORDS(...)                                                             \
    ((char *const *)(uintptr_t)((const char *const[]){__VA_ARGS__, NULL}))

/* ---- the program -----------------------------------------------------------
 */

static void directories_of_path_are_tried_in_order(void **state)
{
    char path[PATH_MAX];
    const char *folders = "/a::/b/";
    const char *at = program_next(folders, "x", path);

    (void)state;
    assert_ptr_equal(at, folders);
    assert_string_equal(path, "/a/x");
    at = program_next(at + 3, "x", path);
    assert_string_equal(path, "x");
    at = program_next(at + 1, "x", path);
    assert_string_equal(path, "/b//x");
    assert_null(program_next(NULL, "x", path));
}

static void a_directory_that_is_too_long_is_skipped(void **state)
{
    char folders[2 * PATH_MAX];
    char path[PATH_MAX];

    (void)state;
    memset(folders, 'a', PATH_MAX);
    memcpy(folders + PATH_MAX, ":/b", 4);
    assert_non_null(program_next(folders, "x", path));
    assert_string_equal(path, "/b/x");
}

static void make_program(const char *path)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    fclose(file);
    assert_int_equal(chmod(path, 0755), 0);
}

static void one_program_has_one_absolute_path(void **state)
{
    char *folder = folder_new();
    char wanted[PATH_MAX];
    char given[PATH_MAX];
    struct program program;
    struct hf_error error;
    char former[PATH_MAX];

    (void)state;
    assert_non_null(getcwd(former, sizeof(former)));
    assert_int_equal(chdir(folder), 0);
    assert_int_equal(mkdir("a", 0755), 0);
    make_program("a/job");
    assert_non_null(realpath("a/job", wanted));
    for (size_t i = 0; i < 3; i++) {
        static const char *const names[] = {"a/job", "./a//./job", NULL};

        snprintf(given, sizeof(given), "%s", names[i] ? names[i] : wanted);
        assert_int_equal(program_find(&program, given, "/bin", &error), 0);
        assert_string_equal(program.absolute, wanted);
        assert_null(program.folders);
        program_clear(&program);
    }
    assert_int_equal(program_find(&program, "job", "/none:a", &error), 0);
    assert_string_equal(program.absolute, wanted);
    assert_string_equal(program.folders, "a");
    program_clear(&program);
    assert_int_equal(program_find(&program, "job", "/none", &error), 127);
    program_clear(&program);
    assert_int_equal(program_find(&program, "", "a", &error), 127);
    program_clear(&program);
    assert_int_equal(chdir(former), 0);
    folder_free(folder);
}

/*
 * After `cd current`, where `current` is a symbolic link to the directory of a
 * release, program_folder must return the path with the link, as $PWD has it.
 */
static void the_working_directory_keeps_its_links(void **state)
{
    char *folder = folder_new();
    char link[PATH_MAX];
    char here[PATH_MAX];
    char real[PATH_MAX];
    char former[PATH_MAX];

    (void)state;
    assert_non_null(getcwd(former, sizeof(former)));
    snprintf(link, sizeof(link), "%s/current", folder);
    assert_int_equal(chdir(folder), 0);
    assert_int_equal(mkdir("release", 0755), 0);
    assert_int_equal(symlink("release", "current"), 0);
    assert_int_equal(chdir("current"), 0);
    assert_non_null(getcwd(real, sizeof(real)));
    setenv("PWD", link, 1);
    assert_true(program_folder(here));
    assert_string_equal(here, link);
    /*
     * A stale $PWD is ignored. A parent process may change directory without
     * updating $PWD.
     */
    for (size_t i = 0; i < 4; i++) {
        const char *const stale[] = {folder, "/none", ".", ""};

        setenv("PWD", stale[i], 1);
        assert_true(program_folder(here));
        assert_string_equal(here, real);
    }
    unsetenv("PWD");
    assert_true(program_folder(here));
    assert_string_equal(here, real);
    assert_int_equal(chdir(former), 0);
    folder_free(folder);
}

static void describe(const char *absolute, char *const *argv, char *to)
{
    char path[PATH_MAX];
    struct program program = {.name = argv[0], .absolute = path};

    snprintf(path, sizeof(path), "%s", absolute);
    program_describe(&program, argv, to);
}

static void others_see_the_program_and_the_script_but_no_arguments(void **state)
{
    char text[HF_PROGRAM_SIZE];
    char *folder = folder_new();
    char former[PATH_MAX];

    (void)state;
    assert_non_null(getcwd(former, sizeof(former)));
    assert_int_equal(chdir(folder), 0);
    make_program("job.py");
    describe("/usr/bin/rsync", WORDS("rsync", "-a", "secret"), text);
    assert_string_equal(text, "/usr/bin/rsync");
    describe("/usr/bin/python3", WORDS("python3", "job.py", "secret"), text);
    assert_string_equal(text, "/usr/bin/python3 job.py");
    describe("/bin/sh", WORDS("sh", "-c", "secret"), text);
    assert_string_equal(text, "/bin/sh");
    describe("/usr/bin/psql", WORDS("psql", "secret"), text);
    assert_string_equal(text, "/usr/bin/psql");
    assert_int_equal(chdir(former), 0);
    folder_free(folder);
}

static void long_names_keep_their_ends(void **state)
{
    char text[HF_PROGRAM_SIZE];
    char path[PATH_MAX];
    char script[204];
    char *folder = folder_new();
    char former[PATH_MAX];

    (void)state;
    assert_non_null(getcwd(former, sizeof(former)));
    assert_int_equal(chdir(folder), 0);
    for (size_t size = 1; size < 400; size++) {
        size_t script_size = size % (sizeof(script) - 5) + 1;

        memset(path, 'p', size);
        memcpy(path + size, "END", 4);
        memset(script, 's', script_size);
        memcpy(script + script_size, "LAST", 5);
        describe(path, WORDS("p", script), text);
        assert_true(strlen(text) < HF_PROGRAM_SIZE);
        assert_non_null(strstr(text, "END"));
        make_program(script);
        memcpy(path + size, "/sh", 4);
        describe(path, WORDS("p", script), text);
        assert_true(strlen(text) < HF_PROGRAM_SIZE);
        assert_non_null(strstr(text, "/sh "));
        assert_string_equal(text + strlen(text) - 4, "LAST");
        assert_int_equal(unlink(script), 0);
    }
    assert_int_equal(chdir(former), 0);
    folder_free(folder);
}

/* ---- the environment --------------------------------------------------------
 */

static const struct environment_values words = {
    .token = (UINT64_C(3) << 48) | 77,
    .key = "t/n/k",
    .class_name = "batch",
    .session = "s1",
    .state = "/run/s",
    .store = "/store",
};

static const char *value_of(char *const *list, const char *name)
{
    size_t size = strlen(name);
    const char *found = NULL;

    for (; *list; list++) {
        if (strncmp(*list, name, size) == 0 && (*list)[size] == '=') {
            assert_null(found);
            found = *list + size + 1;
        }
    }
    return found;
}

static void the_variables_of_an_outer_lease_are_replaced(void **state)
{
    struct environment made;
    struct hf_error error;

    (void)state;
    assert_int_equal(
        environment_make(&made,
                         WORDS("LOCK_TOKEN=1", "A=1", "LOCK_TOKEN=2",
                               "LOCK_OTHER=x", "LOCK_TOKENS=x", "NOEQUALS",
                               "LOCK_KEY", "=y", "A=1"),
                         &words, &error),
        HF_ERR_OK);
    assert_string_equal(value_of(made.list, "LOCK_TOKEN"), "844424930132045");
    assert_string_equal(value_of(made.list, "LOCK_EPOCH"), "3");
    assert_string_equal(value_of(made.list, "LOCK_REVISION"), "77");
    assert_string_equal(value_of(made.list, "LOCK_KEY"), "t/n/k");
    assert_string_equal(value_of(made.list, "LOCK_CLASS"), "batch");
    assert_string_equal(value_of(made.list, "LOCK_SESSION"), "s1");
    assert_string_equal(value_of(made.list, "LOCK_STATE"), "/run/s");
    assert_string_equal(value_of(made.list, "LOCK_STORE"), "/store");
    /* The caller's variables come first, in their original order. */
    assert_string_equal(made.list[0], "A=1");
    assert_string_equal(made.list[1], "LOCK_OTHER=x");
    assert_string_equal(made.list[2], "LOCK_TOKENS=x");
    assert_string_equal(made.list[3], "NOEQUALS");
    assert_string_equal(made.list[4], "LOCK_KEY");
    assert_string_equal(made.list[5], "=y");
    assert_string_equal(made.list[6], "A=1");
    assert_null(made.list[15]);
    environment_clear(&made);
}

static void unset_variables_are_not_inherited_from_an_outer_lease(void **state)
{
    struct environment_values without = words;
    struct environment made;
    struct hf_error error;

    (void)state;
    without.state = NULL;
    without.store = NULL;
    assert_int_equal(environment_make(&made,
                                      WORDS("LOCK_STATE=/x", "LOCK_STORE=/x"),
                                      &without, &error),
                     HF_ERR_OK);
    assert_null(value_of(made.list, "LOCK_STATE"));
    assert_null(value_of(made.list, "LOCK_STORE"));
    environment_clear(&made);
}

static void a_hook_gets_its_event_and_nothing_of_another_hold(void **state)
{
    const struct hf_hold_info holder = {
        .who = {
            .host = "h", .pid = 7, .uid = 8, .program = "/p", .note = "$(x)"}};
    const struct environment_event event = {.name = "busy",
                                            .reason = "is held",
                                            .status = 75,
                                            .holder = &holder,
                                            .since = "2026"};
    const struct environment_values busy = {
        .key = "t/n/k", .class_name = "batch", .event = &event};
    struct environment made;
    struct hf_error error;

    (void)state;
    assert_int_equal(environment_make(&made,
                                      WORDS("LOCK_TOKEN=1", "LOCK_SESSION=s",
                                            "LOCK_STATE=/x", "LOCK_EVENT=old",
                                            "LOCK_PID=1", "A=1"),
                                      &busy, &error),
                     HF_ERR_OK);
    assert_null(value_of(made.list, "LOCK_TOKEN"));
    assert_null(value_of(made.list, "LOCK_SESSION"));
    assert_null(value_of(made.list, "LOCK_STATE"));
    assert_null(value_of(made.list, "LOCK_PID"));
    assert_string_equal(value_of(made.list, "LOCK_KEY"), "t/n/k");
    assert_string_equal(value_of(made.list, "LOCK_EVENT"), "busy");
    assert_string_equal(value_of(made.list, "LOCK_REASON"), "is held");
    assert_string_equal(value_of(made.list, "LOCK_STATUS"), "75");
    assert_string_equal(value_of(made.list, "LOCK_HOLDER_PID"), "7");
    assert_string_equal(value_of(made.list, "LOCK_HOLDER_UID"), "8");
    assert_string_equal(value_of(made.list, "LOCK_HOLDER_HOST"), "h");
    assert_string_equal(value_of(made.list, "LOCK_HOLDER_PROGRAM"), "/p");
    assert_string_equal(value_of(made.list, "LOCK_HOLDER_NOTE"), "$(x)");
    assert_string_equal(value_of(made.list, "LOCK_HOLDER_SINCE"), "2026");
    assert_string_equal(value_of(made.list, "A"), "1");
    environment_clear(&made);
}

static void a_failed_allocation_is_reported(void **state)
{
    (void)state;
    for (unsigned int n = 1;; n++) {
        struct environment made;
        struct hf_error error;
        enum hf_err err;

        nth_malloc_fail(n);
        err = environment_make(&made, WORDS("A=1"), &words, &error);
        if (!nth_malloc_end()) {
            environment_clear(&made);
            break;
        }
        assert_int_equal(err, HF_ERR_NOMEM);
        assert_null(made.list);
    }
}

/* ---- variables with a pid ---------------------------------------------------
 */

static void variables_with_lockruns_pid_get_that_of_the_command(void **state)
{
    char entries[][32] = {"A=1",
                          "LISTEN_PID=4711",
                          "LISTEN_FDS=2",
                          "LISTEN_PIDFDID=99",
                          "WATCHDOG_PID=4711",
                          "XLISTEN_PID=4711"};
    char *list[] = {entries[0], entries[1], entries[2], entries[3],
                    entries[4], entries[5], NULL};
    struct activation activation;

    (void)state;
    activation_find(&activation, list, 4711);
    activation_set_pid(&activation, 1234567);
    assert_string_equal(list[0], "A=1");
    assert_string_equal(list[1], "LISTEN_PID=1234567");
    assert_string_equal(list[2], "LISTEN_FDS=2");
    assert_string_equal(list[3], "WATCHDOG_PID=1234567");
    assert_string_equal(list[4], "XLISTEN_PID=4711");
    assert_null(list[5]);
    /*
     * Set the pid again, this time to a shorter one. This simulates a second
     * attempt to start the command.
     */
    activation_set_pid(&activation, 8);
    assert_string_equal(list[1], "LISTEN_PID=8");
    assert_string_equal(entries[1], "LISTEN_PID=4711");
}

static void variables_with_another_pid_are_kept(void **state)
{
    char entries[][32] = {"LISTEN_PID=47", "LISTEN_PIDFDID=99",
                          "WATCHDOG_PID=471", "LISTEN_PID"};
    char *list[] = {entries[0], entries[1], entries[2], entries[3], NULL};
    struct activation activation;

    (void)state;
    activation_find(&activation, list, 4711);
    activation_set_pid(&activation, 5);
    assert_int_equal(activation.count, 0);
    for (size_t i = 0; i < 4; i++)
        assert_ptr_equal(list[i], entries[i]);
    assert_null(list[4]);
}

/* ---- sets of processes
 * -------------------------------------------------------- */

static void a_set_holds_each_number_once(void **state)
{
    struct pids pids = {.list = NULL};

    (void)state;
    pids_add_text(&pids, "12 3\n12 -4 0 7 x 9");
    assert_int_equal(pids.count, 3);
    assert_true(pids_has(&pids, 12) && pids_has(&pids, 3));
    assert_true(pids_has(&pids, 7));
    pids_remove(&pids, 12);
    pids_remove(&pids, 99);
    assert_int_equal(pids.count, 2);
    assert_false(pids_has(&pids, 12));
    for (pid_t pid = 1; pid <= 1000; pid++)
        pids_add(&pids, pid);
    assert_int_equal(pids.count, 1000);
    pids_clear(&pids);
    assert_int_equal(pids.count, 0);
}

static void a_truncated_set_is_marked_as_such(void **state)
{
    struct pids pids = {.list = NULL};

    (void)state;
    nth_malloc_fail(1);
    pids_add(&pids, 5);
    assert_true(nth_malloc_end());
    assert_true(pids.is_incomplete);
    assert_false(pids_has(&pids, 5));
    pids_clear(&pids);
}

static void a_file_that_is_too_long_marks_the_set_as_incomplete(void **state)
{
    struct pids pids = {.list = NULL};
    char *folder = folder_new();
    char path[PATH_MAX];
    FILE *file;

    (void)state;
    snprintf(path, sizeof(path), "%s/children", folder);
    assert_false(pids_add_file(&pids, AT_FDCWD, path));
    file = fopen(path, "we");
    assert_non_null(file);
    fputs("12 3 ", file);
    fflush(file);
    assert_true(pids_add_file(&pids, AT_FDCWD, path));
    assert_int_equal(pids.count, 2);
    assert_false(pids.is_incomplete);
    /*
     * Pad the next number so that it straddles the end of the first 64 KiB of
     * the file. The truncated number must not be taken for a pid.
     */
    fprintf(file, "%65533d ", 456789);
    fclose(file);
    assert_true(pids_add_file(&pids, AT_FDCWD, path));
    assert_true(pids.is_incomplete);
    assert_int_equal(pids.count, 2);
    pids_clear(&pids);
    folder_free(folder);
}

static void a_lack_of_descriptors_marks_the_set_as_incomplete(void **state)
{
    struct pids pids = {.list = NULL};
    struct rlimit usual;
    struct rlimit none;
    bool is_read;

    (void)state;
    assert_false(pids_add_file(&pids, AT_FDCWD, "/proc/0/children"));
    assert_false(pids.is_incomplete);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    none = (struct rlimit){.rlim_cur = 0, .rlim_max = usual.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &none), 0);
    is_read = pids_add_file(&pids, AT_FDCWD, "/dev/null");
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_false(is_read);
    assert_true(pids.is_incomplete);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(directories_of_path_are_tried_in_order),
        cmocka_unit_test(a_directory_that_is_too_long_is_skipped),
        cmocka_unit_test(one_program_has_one_absolute_path),
        cmocka_unit_test(the_working_directory_keeps_its_links),
        cmocka_unit_test(
            others_see_the_program_and_the_script_but_no_arguments),
        cmocka_unit_test(long_names_keep_their_ends),
        cmocka_unit_test(the_variables_of_an_outer_lease_are_replaced),
        cmocka_unit_test(unset_variables_are_not_inherited_from_an_outer_lease),
        cmocka_unit_test(a_hook_gets_its_event_and_nothing_of_another_hold),
        cmocka_unit_test(a_failed_allocation_is_reported),
        cmocka_unit_test(variables_with_lockruns_pid_get_that_of_the_command),
        cmocka_unit_test(variables_with_another_pid_are_kept),
        cmocka_unit_test(a_set_holds_each_number_once),
        cmocka_unit_test(a_truncated_set_is_marked_as_such),
        cmocka_unit_test(a_file_that_is_too_long_marks_the_set_as_incomplete),
        cmocka_unit_test(a_lack_of_descriptors_marks_the_set_as_incomplete),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
