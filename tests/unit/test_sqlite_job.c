/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests how other processes see the job of a lease in the embedded store: what
 * they can learn from the lease's session file alone, and which cgroup the next
 * holder kills.
 *
 * A session file records, among other things, whether the lease's job has
 * started, and its cgroup.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/sqlite/cgroup.h"
#include "store/sqlite/session.h"
#include "tests/unit/sqlite_lab.h"

enum { TTL_MS = 60000 };

/* ---- with the session file alone ---- */

static int open_again(int fd)
{
    char path[64];
    int again;

    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    again = open(path, O_RDWR | O_CLOEXEC);
    assert_true(again >= 0);
    return again;
}

static void a_taken_lease_is_known_to_have_ended(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    struct hf_store *other = lab_open(lab);
    bool has_ended = true;
    hf_lease_id lease;
    int fd;

    lease = lab_grant_fd(lab, store, TTL_MS, &fd);
    assert_true(lab_take(lab, store, "held", lease));
    assert_int_equal(hf_sqlite_lease_has_ended(&lab->fake.sys, fd, &has_ended),
                     0);
    assert_false(has_ended);
    /*
     * A lease that has merely expired ends only when somebody asks for its key.
     */
    lab->fake.steady.ns += INT64_C(1000000) * (TTL_MS + 1);
    assert_int_equal(hf_sqlite_lease_has_ended(&lab->fake.sys, fd, &has_ended),
                     0);
    assert_false(has_ended);
    lease = lab_grant(lab, other, TTL_MS);
    assert_true(lab_take(lab, other, "held", lease));
    assert_int_equal(hf_sqlite_lease_has_ended(&lab->fake.sys, fd, &has_ended),
                     0);
    assert_true(has_ended);
    lab_close(other);
    lab_close(store);
}

static void a_removed_or_corrupt_session_file_proves_nothing(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    bool has_ended;
    char path[400];
    int again;
    int fd;
    hf_lease_id lease = lab_grant_fd(lab, store, TTL_MS, &fd);

    again = open_again(fd);
    snprintf(path, sizeof(path), "%s.run/s-%016llx", lab->path,
             (unsigned long long)lease);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(
        hf_sqlite_lease_has_ended(&lab->fake.sys, again, &has_ended), -ESTALE);
    assert_int_equal(pwrite(again, "?", 1, HF_STORE_STATE_BYTES + 20), 1);
    assert_int_equal(
        hf_sqlite_lease_has_ended(&lab->fake.sys, again, &has_ended), -EBADMSG);
    assert_int_equal(hf_sqlite_job_phase(&lab->fake.sys, again, HF_PHASE_GONE),
                     -EBADMSG);
    close(again);
    lab_close(store);
}

static void dies_with_a_job(struct lab *lab, void *argument)
{
    struct hf_store *store = lab_open(lab);
    enum hf_lease_phase *last = argument;
    hf_lease_id lease;
    int fd;

    lease = lab_grant_fd(lab, store, TTL_MS, &fd);
    must(lab_take(lab, store, "held", lease));
    must(!hf_sqlite_job_phase(&lab->fake.sys, fd, HF_PHASE_STARTED));
    if (*last != HF_PHASE_STARTED)
        must(!hf_sqlite_job_phase(&lab->fake.sys, fd, *last));
}

static void the_phase_of_the_job_counts_when_its_client_is_dead(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    enum hf_lease_phase phase = HF_PHASE_STARTED;
    hf_lease_id lease;

    lab_die(lab, dies_with_a_job, &phase);
    lease = lab_grant(lab, store, TTL_MS);
    assert_false(lab_take(lab, store, "held", lease));
    lab->fake.steady.ns += INT64_C(1000000) * (TTL_MS + 1);
    assert_true(lab_take(lab, store, "held", lease));
    assert_int_equal(lab_revoke(lab, store, lease), HF_OUTCOME_COMMITTED);

    phase = HF_PHASE_GONE;
    lab_die(lab, dies_with_a_job, &phase);
    lease = lab_grant(lab, store, TTL_MS);
    assert_true(lab_take(lab, store, "held", lease));
    assert_int_equal(lab_proof(lab, store, lease), HF_PROOF_LIVES);
    lab_close(store);
}

/*
 * The state of the two hooks below, which replace the system call that locks a
 * file. A handle makes repeated attempts to take the key of an expired lease,
 * and the hooks change that lease between two attempts.
 */
static struct {
    struct lab *lab;
    struct hf_store *holder;
    hf_lease_id lease;
    int fd;
    int locks;
    int (*lock)(struct hf_sys *, int, enum hf_lock_mode, struct hf_duration);
} late;

static int lock_and_end_job(struct hf_sys *sys, int fd, enum hf_lock_mode mode,
                            struct hf_duration limit)
{
    /*
     * Each attempt of the other handle to take the key takes two file locks. So
     * the sixth call belongs to the third attempt. Report at that point that
     * the job is gone.
     */
    if (++late.locks == 6)
        must(!hf_sqlite_job_phase(sys, late.fd, HF_PHASE_GONE));
    return late.lock(sys, fd, mode, limit);
}

/*
 * On a busy machine, the guardian may still be killing the job when the lease
 * expires. So the next holder waits until the job is reported as gone, but
 * takes the key anyway after a limited number of attempts.
 */
static void
the_next_holder_waits_for_a_running_job_but_not_forever(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    struct hf_store *other = lab_open(lab);
    hf_lease_id stuck = lab_hold(lab, holder, "stuck");
    hf_lease_id lease = lab_grant_fd(lab, holder, TTL_MS, &late.fd);

    assert_true(lab_take(lab, holder, "late", lease));
    lab_phase(lab, holder, lease, HF_PHASE_STARTED, NULL);
    lab_phase(lab, holder, stuck, HF_PHASE_STARTED, NULL);
    sys_fake_pass(&lab->fake, hf_duration_ms(10 * TTL_MS));
    late.locks = 0;
    late.lock = lab->fake.sys.lock;
    lab->fake.sys.lock = lock_and_end_job;
    assert_true(lab_take(lab, other, "late", 0));
    assert_int_equal(late.locks, 2 * 3);
    assert_true(lab_take(lab, other, "stuck", 0));
    assert_int_equal(late.locks, 2 * (3 + 12));
    lab_close(other);
    lab_close(holder);
}

/*
 * A replacement for the system call that locks a file. It renews the holder's
 * lease just before the handle `other` makes its second attempt to take the
 * key.
 */
static int lock_and_renew(struct hf_sys *sys, int fd, enum hf_lock_mode mode,
                          struct hf_duration limit)
{
    bool has_ended;

    if (++late.locks == 3) {
        must(!hf_sqlite_lease_has_ended(sys, late.fd, &has_ended));
        assert_true(has_ended);
        assert_int_equal(lab_renew(late.lab, late.holder, late.lease),
                         HF_OUTCOME_COMMITTED);
    }
    return late.lock(sys, fd, mode, limit);
}

static void
the_guardian_is_told_until_a_renewal_that_the_key_is_wanted(void **state)
{
    struct lab *lab = late.lab = *state;
    struct hf_store *other = lab_open(lab);
    bool has_ended;

    late.holder = lab_open(lab);
    late.lease = lab_grant_fd(lab, late.holder, TTL_MS, &late.fd);
    assert_true(lab_take(lab, late.holder, "held", late.lease));
    lab_phase(lab, late.holder, late.lease, HF_PHASE_STARTED, NULL);
    sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS + 1));
    must(!hf_sqlite_lease_has_ended(&lab->fake.sys, late.fd, &has_ended));
    assert_false(has_ended);
    late.locks = 0;
    late.lock = lab->fake.sys.lock;
    lab->fake.sys.lock = lock_and_renew;
    assert_false(lab_take(lab, other, "held", 0));
    must(!hf_sqlite_lease_has_ended(&lab->fake.sys, late.fd, &has_ended));
    assert_false(has_ended);
    lab_close(other);
    lab_close(late.holder);
}

/* ---- which cgroup is killed ---- */

/*
 * `path` is a directory that imitates a cgroup. `job` describes that cgroup as
 * a session file would.
 */
struct group {
    struct hf_sqlite sq;
    struct hf_sqlite_job job;
    char path[HF_SQLITE_CGROUP_MAX];
};

static int says_cgroup2(struct hf_sys *sys, int fd, uint64_t *type)
{
    (void)sys;
    (void)fd;
    *type = UINT64_C(0x63677270);
    return 0;
}

static void write_file(const struct group *group, const char *name,
                       const char *text)
{
    char path[HF_SQLITE_CGROUP_MAX + 32];
    FILE *file;

    snprintf(path, sizeof(path), "%s/%s", group->path, name);
    file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void make_group(struct lab *lab, struct group *group, const char *name)
{
    memset(group, 0, sizeof(*group));
    lab->fake.sys.fs_type = says_cgroup2;
    group->sq.sys = &lab->fake.sys;
    snprintf(group->path, sizeof(group->path), "%s/%s", lab->folder, name);
    assert_int_equal(mkdir(group->path, 0755), 0);
    write_file(group, "cgroup.events", "populated 0\nfrozen 0\n");
    write_file(group, "cgroup.kill", "");
    group->job.cgroup_size = (uint32_t)strlen(group->path);
    hf_sqlite_cgroup_identify(&group->sq, group->path, &group->job);
    assert_true(group->job.cgroup_ino != 0);
}

static bool was_killed(const struct group *group)
{
    char path[HF_SQLITE_CGROUP_MAX + 32];
    struct stat about;

    snprintf(path, sizeof(path), "%s/cgroup.kill", group->path);
    assert_int_equal(stat(path, &about), 0);
    return about.st_size > 0;
}

static void the_cgroup_of_the_job_is_killed(void **state)
{
    struct lab *lab = *state;
    struct group group;

    make_group(lab, &group, "holdfast-one");
    assert_true(hf_sqlite_cgroup_kill(&group.sq, group.path, &group.job,
                                      &(struct stat){.st_uid = getuid()}));
    assert_true(was_killed(&group));
}

static void a_cgroup_of_another_owner_is_not_killed(void **state)
{
    struct lab *lab = *state;
    struct group group;

    make_group(lab, &group, "holdfast-one");
    hf_sqlite_cgroup_kill(&group.sq, group.path, &group.job,
                          &(struct stat){.st_uid = getuid() + 1});
    assert_false(was_killed(&group));
}

static void a_cgroup_that_lockrun_did_not_create_is_not_killed(void **state)
{
    struct lab *lab = *state;
    struct group group;

    make_group(lab, &group, "system.slice");
    hf_sqlite_cgroup_kill(&group.sq, group.path, &group.job,
                          &(struct stat){.st_uid = getuid()});
    assert_false(was_killed(&group));
}

static void a_cgroup_with_another_inode_is_not_killed(void **state)
{
    struct lab *lab = *state;
    struct group group;

    make_group(lab, &group, "holdfast-one");
    group.job.cgroup_ino++;
    hf_sqlite_cgroup_kill(&group.sq, group.path, &group.job,
                          &(struct stat){.st_uid = getuid()});
    assert_false(was_killed(&group));
    group.job.cgroup_ino--;
    group.job.cgroup_parent_ino++;
    hf_sqlite_cgroup_kill(&group.sq, group.path, &group.job,
                          &(struct stat){.st_uid = getuid()});
    assert_false(was_killed(&group));
    group.job.cgroup_parent_ino = 0;
    hf_sqlite_cgroup_kill(&group.sq, group.path, &group.job,
                          &(struct stat){.st_uid = getuid()});
    assert_false(was_killed(&group));
}

static void without_a_cgroup_nothing_is_killed(void **state)
{
    struct lab *lab = *state;
    struct group group;

    make_group(lab, &group, "holdfast-one");
    group.job.cgroup_size = 0;
    hf_sqlite_cgroup_kill(&group.sq, group.path, &group.job,
                          &(struct stat){.st_uid = getuid()});
    assert_false(was_killed(&group));
}

/*
 * Fail with ENODEV, as the kernel does for a file of a cgroup that was removed.
 */
static ssize_t reads_no_device(struct hf_sys *sys, int fd, void *to,
                               size_t size, off_t at)
{
    (void)sys;
    (void)fd;
    (void)to;
    (void)size;
    (void)at;
    return -ENODEV;
}

static void a_removed_cgroup_counts_as_empty(void **state)
{
    struct lab *lab = *state;
    struct group group;

    make_group(lab, &group, "holdfast-one");
    lab->fake.sys.pread = reads_no_device;
    lab->fake.tick = hf_duration_ms(500);
    assert_true(hf_sqlite_cgroup_kill(&group.sq, group.path, &group.job,
                                      &(struct stat){.st_uid = getuid()}));
    assert_true(was_killed(&group));
}

static void the_wait_for_an_empty_cgroup_is_limited(void **state)
{
    struct lab *lab = *state;
    struct group group;

    make_group(lab, &group, "holdfast-one");
    write_file(&group, "cgroup.events", "populated 1\nfrozen 0\n");
    /* Each reading of the clock uses up half of the time limit. */
    lab->fake.tick = hf_duration_ms(500);
    assert_false(hf_sqlite_cgroup_kill(&group.sq, group.path, &group.job,
                                       &(struct stat){.st_uid = getuid()}));
    assert_true(was_killed(&group));
}

/*
 * If other users may write a session file, they could have put the path of any
 * cgroup into it. So the store must not kill that cgroup.
 */
static void a_file_that_others_can_write_gets_nothing_killed(void **state)
{
    struct stat file = {.st_uid = getuid(), .st_mode = 0660};
    struct group group;

    make_group(*state, &group, "holdfast-one");
    hf_sqlite_cgroup_kill(&group.sq, group.path, &group.job, &file);
    assert_false(was_killed(&group));
}

static void a_repair_kills_the_job_of_an_expired_lease(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    struct hf_store *other = lab_open(lab);
    hf_lease_id lease = lab_hold(lab, holder, "held");
    struct group group;

    make_group(lab, &group, "holdfast-one");
    assert_int_equal(
        lab_phase(lab, holder, lease, HF_PHASE_STARTED, group.path),
        HF_OUTCOME_COMMITTED);
    sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS + 1));
    assert_int_equal(truncate(lab->path, 0), 0);
    assert_true(lab_take(lab, other, "held", 0));
    assert_true(was_killed(&group));
    lab_close(other);
    lab_close(holder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(a_repair_kills_the_job_of_an_expired_lease),
        LAB_TEST(a_taken_lease_is_known_to_have_ended),
        LAB_TEST(a_removed_or_corrupt_session_file_proves_nothing),
        LAB_TEST(the_phase_of_the_job_counts_when_its_client_is_dead),
        LAB_TEST(the_next_holder_waits_for_a_running_job_but_not_forever),
        LAB_TEST(the_guardian_is_told_until_a_renewal_that_the_key_is_wanted),
        LAB_TEST(the_cgroup_of_the_job_is_killed),
        LAB_TEST(a_cgroup_of_another_owner_is_not_killed),
        LAB_TEST(a_cgroup_that_lockrun_did_not_create_is_not_killed),
        LAB_TEST(a_cgroup_with_another_inode_is_not_killed),
        LAB_TEST(without_a_cgroup_nothing_is_killed),
        LAB_TEST(a_removed_cgroup_counts_as_empty),
        LAB_TEST(the_wait_for_an_empty_cgroup_is_limited),
        LAB_TEST(a_file_that_others_can_write_gets_nothing_killed),
    };

    return cmocka_run_group_tests_name("embedded store, job", tests, NULL,
                                       NULL);
}
