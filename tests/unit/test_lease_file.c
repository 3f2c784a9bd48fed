/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests a race in client/session/lease_file.h. A lockrun creates its lease
 * file, and then locks it. In between, another lockrun may mistake the file for
 * a stale one and remove it. The first lockrun must still end up with a lease
 * file that exists and is locked.
 */
#include "client/session/lease_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "tests/lib/cmocka_all.h"

/*
 * Real system calls, plus a simulated second lockrun, the "sweeper", which
 * removes stale lease files. The sweeper finds our new file just before our
 * first attempt to lock that file.
 */
struct race {
    struct hf_sys sys; /* first, so that its address is that of the struct */
    struct hf_sys real;
    struct hf_lease_file file;
    /*
     * If true, the sweeper removes the file at once. If false, the sweeper only
     * locks the file, and is then delayed.
     */
    bool is_sweep_complete;
    int sweeper_fd; /* -1 until the sweeper has opened the file */
};

static int lock_after_sweeper(struct hf_sys *sys, int fd,
                              enum hf_lock_mode mode)
{
    struct race *race = (struct race *)sys;

    if (race->sweeper_fd < 0) {
        race->sweeper_fd = open(race->file.path, O_RDONLY | O_CLOEXEC);
        assert_int_equal(flock(race->sweeper_fd, LOCK_EX | LOCK_NB), 0);
        if (race->is_sweep_complete) {
            assert_int_equal(unlink(race->file.path), 0);
            assert_int_equal(flock(race->sweeper_fd, LOCK_UN), 0);
        }
    }
    return race->real.try_lock(sys, fd, mode);
}

static void check_race(bool is_sweep_complete)
{
    struct race race = {.is_sweep_complete = is_sweep_complete,
                        .sweeper_fd = -1};
    int next_sweeper_fd;

    hf_sys_init_real(&race.real);
    race.sys = race.real;
    race.sys.try_lock = lock_after_sweeper;
    assert_int_equal(hf_lease_file_make(&race.file, &race.sys), 0);
    assert_int_equal(close(race.sweeper_fd), 0);

    next_sweeper_fd = open(race.file.path, O_RDONLY | O_CLOEXEC);
    assert_true(next_sweeper_fd >= 0);
    assert_int_equal(flock(next_sweeper_fd, LOCK_EX | LOCK_NB), -1);
    assert_int_equal(errno, EWOULDBLOCK);
    assert_int_equal(close(next_sweeper_fd), 0);
    hf_lease_file_end(&race.file, &race.sys);
}

static void a_file_that_a_sweeper_has_removed_is_replaced(void **state)
{
    (void)state;
    check_race(true);
}

static void a_file_that_a_sweeper_has_locked_is_replaced(void **state)
{
    (void)state;
    check_race(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_that_a_sweeper_has_removed_is_replaced),
        cmocka_unit_test(a_file_that_a_sweeper_has_locked_is_replaced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
