/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the embedded store under failures. A job's requests are repeated with
 * one fault at a time: each system call fails in turn, the process dies at each
 * system call in turn, and each allocation fails in turn. Every answer must
 * still be true.
 *
 * A "repair" is what a process does when it finds that the store's files are
 * damaged or disagree: it restores the keys from the session files.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/lib/nth_malloc.h"
#include "tests/unit/sqlite_lab.h"

enum { TTL_MS = 60000, CALLS_MIN = 100 };

/* The outcomes of the requests of one job. */
struct trace {
    bool opened;
    enum hf_outcome took;
    enum hf_outcome added;
    enum hf_outcome released;
    enum hf_outcome revoked;
    uint64_t newest;
};

static void note(struct trace *trace, enum hf_outcome outcome,
                 uint64_t revision)
{
    if (outcome != HF_OUTCOME_COMMITTED)
        return;
    must(revision > trace->newest);
    trace->newest = revision;
}

static hf_lease_id try_grant(struct lab *lab, struct hf_store *store)
{
    struct hf_store_request request = {.kind = HF_STORE_LEASE_GRANT,
                                       .ttl_ms = TTL_MS};

    (void)lab_run(lab, store, &request);
    hf_store_request_clear(&request);
    return request.outcome == HF_OUTCOME_COMMITTED ? request.lease : 0;
}

/* Make the store requests of one job, and record their outcomes in `trace`. */
static void live(struct lab *lab, struct trace *trace)
{
    struct hf_store *store = lab_try_open(lab);
    uint64_t revision = 0;
    hf_lease_id lease;

    *trace = (struct trace){.opened = store != NULL,
                            .took = HF_OUTCOME_FAILED,
                            .added = HF_OUTCOME_FAILED,
                            .released = HF_OUTCOME_FAILED,
                            .revoked = HF_OUTCOME_FAILED};
    if (!store)
        return;
    lease = try_grant(lab, store);
    if (lease) {
        trace->took = lab_try_take(lab, store, "one", lease, NULL, &revision);
        note(trace, trace->took, revision);
        (void)lab_phase(lab, store, lease, HF_PHASE_NOTHING_STARTED, NULL);
        (void)lab_renew(lab, store, lease);
        trace->added = lab_try_take(lab, store, "two", lease, NULL, &revision);
        note(trace, trace->added, revision);
        trace->released = lab_release(lab, store, "one");
        trace->revoked = lab_revoke(lab, store, lease);
    }
    lab_close(store);
}

static void check_key(bool is_there, enum hf_outcome put, bool maybe_deleted,
                      bool surely_deleted)
{
    if (put == HF_OUTCOME_COMMITTED && !maybe_deleted)
        assert_true(is_there);
    if (put == HF_OUTCOME_FAILED || put == HF_OUTCOME_REFUSED || surely_deleted)
        assert_false(is_there);
}

static bool maybe(enum hf_outcome outcome)
{
    return outcome == HF_OUTCOME_COMMITTED || outcome == HF_OUTCOME_UNKNOWN;
}

/*
 * Check that the store's keys agree with the outcomes in `trace`, and that the
 * store still works.
 */
static void check(struct lab *lab, const struct trace *trace)
{
    struct hf_store *store = lab_open(lab);
    bool gone = trace->revoked == HF_OUTCOME_COMMITTED;
    hf_lease_id lease;

    check_key(lab_exists(lab, store, "one"), trace->took,
              maybe(trace->released) || maybe(trace->revoked),
              trace->released == HF_OUTCOME_COMMITTED || gone);
    check_key(lab_exists(lab, store, "two"), trace->added,
              maybe(trace->revoked), gone);
    assert_null(hf_sqlite_notice(store));
    assert_int_equal(lab_identity(lab, store).epoch_min, 1);
    /*
     * The job's handle is closed and it had started no process, so its keys can
     * be taken at once.
     */
    lease = lab_grant(lab, store, TTL_MS);
    assert_true(lab_put(lab, store, "one", lease) > trace->newest);
    assert_true(lab_take(lab, store, "two", lease));
    assert_int_equal(lab_revoke(lab, store, lease), HF_OUTCOME_COMMITTED);
    lab_close(store);
    assert_int_equal(lab_count_files(lab, "damaged"), 0);
}

/*
 * Create the store with one key, so that the test begins with a store that
 * already exists.
 */
static void make_first(struct lab *lab)
{
    struct hf_store *store = lab_open(lab);

    assert_true(lab_take(lab, store, "plain", 0));
    lab_close(store);
}

static void walk_failures(struct lab *lab, int errnum, bool is_fresh)
{
    unsigned int n;

    for (n = 1;; n++) {
        unsigned int fds = folder_count("/proc/self/fd");
        struct trace trace;

        if (is_fresh) {
            folder_free(lab->folder);
            lab->folder = folder_new();
            snprintf(lab->path, sizeof(lab->path), "%s/db", lab->folder);
        }
        sys_fake_fail(&lab->fake, FAKE_ANY, n, errnum);
        live(lab, &trace);
        if (!sys_fake_end(&lab->fake))
            break;
        assert_int_equal(folder_count("/proc/self/fd"), fds);
        check(lab, &trace);
        assert_int_equal(folder_count("/proc/self/fd"), fds);
    }
    assert_true(n > CALLS_MIN);
}

static void any_call_may_fail(void **state)
{
    make_first(*state);
    walk_failures(*state, EIO, false);
}

static void any_call_may_find_no_space(void **state)
{
    make_first(*state);
    walk_failures(*state, ENOSPC, false);
}

static void any_call_may_be_denied(void **state)
{
    make_first(*state);
    walk_failures(*state, EACCES, false);
}

static void any_call_may_fail_while_a_store_is_created(void **state)
{
    walk_failures(*state, EIO, true);
}

/*
 * Put the first key of a lease, failing each system call in turn. Call `then`
 * whenever the outcome is UNKNOWN although the key was put.
 */
static void walk_unknown_puts(struct lab *lab,
                              void (*then)(struct lab *, struct hf_store *,
                                           hf_lease_id))
{
    unsigned int found = 0;
    bool has_failed = true;

    make_first(lab);
    for (unsigned int n = 1; has_failed; n++) {
        struct hf_store *store = lab_open(lab);
        struct hf_store *other = lab_open(lab);
        hf_lease_id lease = lab_grant(lab, store, TTL_MS);
        enum hf_outcome outcome;

        sys_fake_fail(&lab->fake, FAKE_ANY, n, EIO);
        outcome = lab_try_take(lab, store, "one", lease, NULL, NULL);
        has_failed = sys_fake_end(&lab->fake);
        if (outcome == HF_OUTCOME_UNKNOWN && lab_exists(lab, other, "one")) {
            then(lab, store, lease);
            found++;
        }
        (void)lab_revoke(lab, store, lease);
        assert_false(lab_exists(lab, other, "one"));
        lab_close(other);
        lab_close(store);
    }
    assert_true(found > 0);
}

static void revoke_it(struct lab *lab, struct hf_store *store,
                      hf_lease_id lease)
{
    assert_int_equal(lab_revoke(lab, store, lease), HF_OUTCOME_COMMITTED);
    assert_false(lab_exists(lab, store, "one"));
}

static void a_key_whose_put_was_unknown_goes_with_its_lease(void **state)
{
    walk_unknown_puts(*state, revoke_it);
}

static void lose_it(struct lab *lab, struct hf_store *store, hf_lease_id lease)
{
    struct hf_store *other = lab_open(lab);

    sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS + 2000));
    assert_true(lab_take(lab, other, "one", 0));
    assert_int_equal(lab_release(lab, other, "one"), HF_OUTCOME_COMMITTED);
    assert_int_equal(lab_renew(lab, store, lease), HF_OUTCOME_REFUSED);
    /*
     * The handle caches the keys of its lease. This read shows the handle that
     * "one" is gone, so the handle drops that key from its cache. The renewal
     * must still be refused afterwards.
     */
    assert_false(lab_exists(lab, store, "one"));
    assert_int_equal(lab_renew(lab, store, lease), HF_OUTCOME_REFUSED);
    lab_close(other);
}

static void a_lease_whose_put_was_unknown_can_expire(void **state)
{
    walk_unknown_puts(*state, lose_it);
}

static void walk_deaths(struct lab *lab, bool is_fresh)
{
    unsigned int n;

    for (n = 1;; n++) {
        struct trace trace;

        if (is_fresh) {
            folder_free(lab->folder);
            lab->folder = folder_new();
            snprintf(lab->path, sizeof(lab->path), "%s/db", lab->folder);
        }
        sys_fake_die(&lab->fake, FAKE_ANY, n);
        live(lab, &trace);
        if (!sys_fake_end(&lab->fake))
            break;
        check(lab, &trace);
    }
    assert_true(n > CALLS_MIN);
}

static void any_call_may_be_the_last(void **state)
{
    make_first(*state);
    walk_deaths(*state, false);
}

static void the_process_may_die_while_it_creates_a_store(void **state)
{
    walk_deaths(*state, true);
}

/* A repair that was interrupted is done again by the next process. */
static void the_process_may_die_during_a_repair(void **state)
{
    struct lab *lab = *state;

    for (unsigned int n = 1;; n++) {
        struct hf_store *holder = lab_open(lab);
        hf_lease_id lease = lab_grant(lab, holder, TTL_MS);
        struct hf_store *other;
        bool was_cut;

        assert_true(lab_take(lab, holder, "held", lease));
        sys_fake_pass(&lab->fake, hf_duration_ms(1000));
        lab_scribble(lab->path, 0, "rubbish", 7);
        sys_fake_die(&lab->fake, FAKE_ANY, n);
        other = lab_try_open(lab);
        if (other) {
            (void)lab_try_take(lab, other, "other", 0, NULL, NULL);
            lab_close(other);
        }
        was_cut = sys_fake_end(&lab->fake);
        other = lab_open(lab);
        assert_false(lab_take(lab, other, "held", 0));
        assert_int_equal(lab_renew(lab, holder, lease), HF_OUTCOME_COMMITTED);
        assert_true(lab_exists(lab, holder, "held"));
        assert_int_equal(lab_revoke(lab, holder, lease), HF_OUTCOME_COMMITTED);
        assert_true(lab_take(lab, other, "held", 0));
        assert_int_equal(lab_release(lab, other, "held"), HF_OUTCOME_COMMITTED);
        (void)lab_release(lab, other, "other");
        lab_close(other);
        lab_close(holder);
        if (!was_cut)
            break;
    }
}

/*
 * Let a process use the store, which may start a repair, and die at its nth
 * system call. Returns false if it makes fewer calls than that.
 */
static bool cut_repair(struct lab *lab, unsigned int n)
{
    struct hf_store *store;

    sys_fake_die(&lab->fake, FAKE_ANY, n);
    store = lab_try_open(lab);
    if (store) {
        (void)lab_release(lab, store, "other");
        lab_close(store);
    }
    return sys_fake_end(&lab->fake);
}

/*
 * A dead holder's session file is what proves to other processes that the
 * holder is dead. So a repair must delete the holder's keys first, and the
 * session file only afterwards.
 */
static void an_interrupted_repair_keeps_the_proof_of_a_death(void **state)
{
    struct lab *lab = *state;
    bool was_cut = true;

    make_first(lab);
    for (unsigned int n = 1; was_cut; n++) {
        struct hf_store *store = lab_open(lab);

        lab_copy(lab->path, lab_file(lab, "-older"));
        assert_true(
            lab_take(lab, store, "held", lab_grant(lab, store, TTL_MS)));
        lab_close(store);
        lab_copy(lab->path, lab_file(lab, "-newer"));
        lab_put_back(lab, "-older");
        was_cut = cut_repair(lab, n);
        /*
         * No session file is left: the directory contains only ".", ".." and
         * the file "head", which notes the last commit.
         */
        if (!was_cut)
            assert_int_equal(folder_count(lab_file(lab, ".run")), 3);
        lab_put_back(lab, "-newer");
        store = lab_open(lab);
        assert_true(lab_take(lab, store, "held", 0));
        assert_int_equal(lab_release(lab, store, "held"), HF_OUTCOME_COMMITTED);
        lab_close(store);
    }
}

/*
 * Call `step` for n = 1, 2, ... until it returns false, which means that there
 * was no nth system call to fail. Each call gets a new store, and a holder
 * whose lease has no keys yet.
 */
static void walk(bool (*step)(struct lab *, struct hf_store *, hf_lease_id,
                              unsigned int))
{
    bool was_cut = true;

    for (unsigned int n = 1; was_cut; n++) {
        struct hf_store *holder;
        void *lab;

        assert_int_equal(lab_setup(&lab), 0);
        make_first(lab);
        holder = lab_open(lab);
        was_cut = step(lab, holder, lab_grant(lab, holder, TTL_MS), n);
        lab_close(holder);
        assert_int_equal(lab_teardown(&lab), 0);
    }
}

/*
 * If the store tells the holder that it has the key, check that nobody else
 * gets the key even after the database is deleted.
 */
static void check_is_protected(struct lab *lab, struct hf_store *holder,
                               hf_lease_id lease)
{
    struct hf_store *other;
    bool held = false;

    if (lab_renew(lab, holder, lease) != HF_OUTCOME_COMMITTED ||
        !lab_exists(lab, holder, "held"))
        return;
    assert_int_equal(unlink(lab->path), 0);
    other = lab_open(lab);
    (void)lab_try_take(lab, other, "held", 0, &held, NULL);
    assert_false(held);
    assert_true(lab_exists(lab, holder, "held"));
    lab_close(other);
}

static bool renew_after_cut_repair(struct lab *lab, struct hf_store *holder,
                                   hf_lease_id lease, unsigned int n)
{
    bool was_cut;

    lab_copy(lab->path, lab_file(lab, "-older"));
    (void)lab_put(lab, holder, "held", lease);
    lab_copy(lab->path, lab_file(lab, "-newer"));
    sys_fake_pass(&lab->fake, hf_duration_ms(TTL_MS + 1));
    lab_put_back(lab, "-older");
    was_cut = cut_repair(lab, n);
    lab_put_back(lab, "-newer");
    check_is_protected(lab, holder, lease);
    return was_cut;
}

static void a_late_holder_that_renews_after_half_a_repair_is_safe(void **state)
{
    (void)state;
    walk(renew_after_cut_repair);
}

static void put_a_key(struct lab *lab, void *unused)
{
    (void)unused;
    (void)lab_put(lab, lab_open(lab), "kept", 0);
}

/*
 * The journal keeps pages of earlier transactions behind those of the last one,
 * and only a random number in their checksums tells them apart. If a process
 * and its child drew the same number, the rollback of the short transaction of
 * a repair would also undo parts of the child's longer one.
 */
static bool cut_repair_after_fork(struct lab *lab, struct hf_store *store,
                                  hf_lease_id lease, unsigned int n)
{
    bool was_cut;

    (void)lease;
    lab_die(lab, put_a_key, NULL);
    sys_fake_pass(&lab->fake, hf_duration_ms(1000));
    assert_int_equal(unlink(lab_file(lab, ".mark")), 0);
    was_cut = cut_repair(lab, n);
    assert_true(lab_exists(lab, store, "kept"));
    assert_int_equal(lab_count_files(lab, "damaged"), 0);
    return was_cut;
}

static void a_rollback_keeps_what_a_forked_process_has_committed(void **state)
{
    (void)state;
    walk(cut_repair_after_fork);
}

/*
 * The state of a simulated outage, in which all system calls fail from the nth
 * one on. The outage ends when the handle releases the store lock.
 */
static struct {
    struct lab *lab;
    struct hf_sys sys;
    bool was_cut;
} outage;

static int unlock_after_outage(struct hf_sys *sys, int fd)
{
    outage.was_cut |= sys_fake_end(&outage.lab->fake);
    return outage.sys.unlock(sys, fd);
}

static void begin_outage(struct lab *lab, unsigned int n)
{
    outage.lab = lab;
    outage.sys = lab->fake.sys;
    outage.was_cut = false;
    lab->fake.sys.unlock = unlock_after_outage;
    sys_fake_die(&lab->fake, FAKE_ANY, n);
}

static bool end_outage(struct lab *lab)
{
    lab->fake.sys = outage.sys;
    return sys_fake_end(&lab->fake) || outage.was_cut;
}

static bool put_in_outage(struct lab *lab, struct hf_store *holder,
                          hf_lease_id lease, unsigned int n)
{
    struct hf_store *other = lab_open(lab);
    uint64_t revision = 0;
    bool held = false;
    bool was_cut;

    begin_outage(lab, n);
    (void)lab_try_take(lab, holder, "held", lease, NULL, NULL);
    was_cut = end_outage(lab);
    /*
     * Make the holder lock the database once more after the outage. This
     * request is used because it does not refresh the holder's cached list of
     * its keys.
     */
    (void)lab_proof(lab, holder, lease);
    (void)lab_try_take(lab, other, "held", 0, &held, &revision);
    if (held && lab_renew(lab, holder, lease) == HF_OUTCOME_COMMITTED)
        assert_int_equal(lab_changed(lab, holder, "held"), revision);
    lab_close(other);
    return was_cut;
}

static void a_put_that_cannot_be_undone_leaves_no_key_in_the_cache(void **state)
{
    (void)state;
    walk(put_in_outage);
}

/*
 * The holder tries to put the key "held" while its system calls fail. If
 * another handle then finds the key absent, that handle may take a conflicting
 * lock. So the key must stay absent even after a later repair, which the test
 * causes by restoring an older copy of the database.
 */
static bool repair_after_outage(struct lab *lab, struct hf_store *holder,
                                hf_lease_id lease, unsigned int n)
{
    struct hf_store *other = lab_open(lab);
    bool was_cut, was_there;

    lab_copy(lab->path, lab_file(lab, "-older"));
    begin_outage(lab, n);
    (void)lab_try_take(lab, holder, "held", lease, NULL, NULL);
    was_cut = end_outage(lab);
    (void)lab_proof(lab, holder, lease);
    was_there = lab_exists(lab, other, "held");
    (void)lab_put(lab, other, "rival", 0);
    lab_put_back(lab, "-older");
    assert_true(was_there || !lab_exists(lab, other, "held"));
    assert_true(was_there || !lab_exists(lab, holder, "held"));
    lab_close(other);
    return was_cut;
}

static void a_key_that_was_never_put_is_not_reclaimed(void **state)
{
    (void)state;
    walk(repair_after_outage);
}

static bool delete_in_outage(struct lab *lab, struct hf_store *holder,
                             hf_lease_id lease, unsigned int n)
{
    bool was_cut;

    (void)lab_put(lab, holder, "held", lease);
    begin_outage(lab, n);
    (void)lab_release(lab, holder, "held");
    was_cut = end_outage(lab);
    check_is_protected(lab, holder, lease);
    return was_cut;
}

static void a_key_whose_delete_cannot_be_undone_stays_safe(void **state)
{
    (void)state;
    walk(delete_in_outage);
}

static bool revoke_and_put_back(struct lab *lab, struct hf_store *holder,
                                hf_lease_id unused, unsigned int n)
{
    struct hf_store *store = lab_open(lab);
    hf_lease_id lease = lab_grant(lab, store, TTL_MS);
    bool was_cut;

    (void)unused;
    (void)lab_put(lab, store, "held", lease);
    lab_copy(lab->path, lab_file(lab, "-older"));
    sys_fake_fail(&lab->fake, FAKE_ANY, n, EIO);
    (void)lab_revoke(lab, store, lease);
    was_cut = sys_fake_end(&lab->fake);
    lab_close(store);
    lab_put_back(lab, "-older");
    assert_true(lab_take(lab, holder, "held", 0));
    return was_cut;
}

static void a_copy_does_not_bring_back_a_revoked_key(void **state)
{
    (void)state;
    walk(revoke_and_put_back);
}

/*
 * The state of the hook open_for_repair, which simulates a client that arrives
 * during a repair. When the repair first lists the session files, the hook
 * opens the store as that client and gets a lease. The hook then deletes the
 * client's session file, which is still empty, as if the repair had deleted it.
 * When the repair lists the files again, the hook makes the repairing process
 * die.
 */
static struct {
    struct lab *lab;
    struct sys_fake repairer;
    struct hf_store *store;
    hf_lease_id lease;
} newcomer;

static int open_for_repair(struct hf_sys *sys, int dir, const char *name,
                           int flags, mode_t mode)
{
    struct lab *lab = newcomer.lab;
    bool lists = !strcmp(name, ".") && !faccessat(dir, "head", F_OK, 0);
    char file[32];

    if (lists && newcomer.store) {
        sys_fake_die(&newcomer.repairer, FAKE_ANY, 1);
    } else if (lists) {
        newcomer.store = lab_open(lab);
        newcomer.lease = lab_grant(lab, newcomer.store, TTL_MS);
        snprintf(file, sizeof(file), "s-%016" PRIx64, newcomer.lease);
        assert_int_equal(unlinkat(dir, file, 0), 0);
    }
    return lab->fake.sys.open(sys, dir, name, flags, mode);
}

static void half_a_repair_is_never_taken_for_a_whole_one(void **state)
{
    struct lab *lab = newcomer.lab = *state;
    struct hf_sqlite_options options = {.path = lab->path,
                                        .lock_limit = hf_duration_ms(1000)};
    struct hf_store *dying, *store;
    hf_lease_id lease;

    /*
     * Make the next process start a repair, by simulating a process that is
     * dying in the middle of a commit. The dying process has already unlocked
     * the database. But it still holds its liveness lock.
     */
    make_first(lab);
    dying = lab_open(lab);
    lease = lab_grant(lab, dying, TTL_MS);
    sys_fake_die(&lab->fake, FAKE_PWRITE, 3);
    (void)lab_try_take(lab, dying, "held", lease, NULL, NULL);
    assert_true(sys_fake_end(&lab->fake));

    newcomer.repairer = lab->fake;
    newcomer.repairer.sys.open = open_for_repair;
    assert_int_equal(
        hf_sqlite_open(&newcomer.repairer.sys, &options, &store, NULL), 0);
    (void)lab_release(lab, store, "other");
    assert_true(sys_fake_end(&newcomer.repairer));
    lab_close(store);
    lab_close(dying);

    assert_true(lab_take(lab, newcomer.store, "held", newcomer.lease));
    lab_close(newcomer.store);
    store = lab_open(lab);
    assert_true(lab_take(lab, store, "held", 0));
    lab_close(store);
}

static void any_allocation_may_fail(void **state)
{
    struct lab *lab = *state;

    make_first(lab);
    for (unsigned int n = 1;; n++) {
        unsigned int fds = folder_count("/proc/self/fd");
        struct trace trace;

        nth_malloc_fail(n);
        live(lab, &trace);
        if (!nth_malloc_end())
            break;
        assert_int_equal(folder_count("/proc/self/fd"), fds);
        check(lab, &trace);
    }
}

/*
 * A large transaction makes SQLite write to the journal before the commit. If
 * that write fails, SQLite must restore its page cache.
 */
static void a_failed_write_to_the_journal_is_rolled_back(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    struct hf_store *other = lab_open(lab);
    hf_lease_id lease = lab_grant(lab, store, TTL_MS);
    char key[601];

    for (int i = 0; i < 60; i++) {
        snprintf(key, sizeof(key), "%0600d", i);
        (void)lab_put(lab, store, key, lease);
    }
    sys_fake_fail(&lab->fake, FAKE_PWRITE, 1, EIO);
    assert_int_equal(lab_revoke(lab, store, lease), HF_OUTCOME_FAILED);
    assert_true(sys_fake_end(&lab->fake));
    for (int i = 0; i < 60; i++) {
        snprintf(key, sizeof(key), "%0600d", i);
        assert_true(lab_exists(lab, store, key));
        assert_true(lab_exists(lab, other, key));
    }
    assert_int_equal(lab_count_files(lab, "damaged"), 0);
    lab_close(other);
    lab_close(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(a_failed_write_to_the_journal_is_rolled_back),
        LAB_TEST(any_call_may_fail),
        LAB_TEST(any_call_may_find_no_space),
        LAB_TEST(any_call_may_be_denied),
        LAB_TEST(any_call_may_fail_while_a_store_is_created),
        LAB_TEST(a_key_whose_put_was_unknown_goes_with_its_lease),
        LAB_TEST(a_lease_whose_put_was_unknown_can_expire),
        LAB_TEST(any_call_may_be_the_last),
        LAB_TEST(the_process_may_die_while_it_creates_a_store),
        LAB_TEST(the_process_may_die_during_a_repair),
        LAB_TEST(an_interrupted_repair_keeps_the_proof_of_a_death),
        cmocka_unit_test(a_late_holder_that_renews_after_half_a_repair_is_safe),
        cmocka_unit_test(a_rollback_keeps_what_a_forked_process_has_committed),
        cmocka_unit_test(
            a_put_that_cannot_be_undone_leaves_no_key_in_the_cache),
        cmocka_unit_test(a_key_whose_delete_cannot_be_undone_stays_safe),
        cmocka_unit_test(a_key_that_was_never_put_is_not_reclaimed),
        cmocka_unit_test(a_copy_does_not_bring_back_a_revoked_key),
        LAB_TEST(half_a_repair_is_never_taken_for_a_whole_one),
        LAB_TEST(any_allocation_may_fail),
    };

    return cmocka_run_group_tests_name("embedded store, failures", tests, NULL,
                                       NULL);
}
