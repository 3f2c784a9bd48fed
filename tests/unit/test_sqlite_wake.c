/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests that a write to the embedded store wakes the watchers of the written
 * keys, and nobody else. A watcher also polls the store about once a second,
 * which could hide a lost wake-up. To prevent such polls, the clock stands
 * still unless a test advances it.
 */
#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/sqlite_lab.h"

enum { TTL_MS = 60000, MANY = 1000 };

static void watch(struct lab *lab, struct hf_store *store,
                  struct hf_store_request *request, const char *prefix,
                  uint64_t after)
{
    *request = (struct hf_store_request){.kind = HF_STORE_WATCH,
                                         .prefix = {prefix, strlen(prefix)},
                                         .after = after};
    hf_store_submit(store, request, lab->fake.steady);
}

static bool is_readable(struct hf_store *store)
{
    struct pollfd fd = {.fd = store->ops->fd(store), .events = POLLIN};

    assert_true(fd.fd >= 0);
    return poll(&fd, 1, 0) == 1;
}

static struct hf_store_request *next(struct lab *lab, struct hf_store *store)
{
    return hf_store_next(store, lab->fake.steady);
}

static void expect_woken(struct lab *lab, struct hf_store *store,
                         struct hf_store_request *request, const char *key)
{
    assert_true(is_readable(store));
    assert_ptr_equal(next(lab, store), request);
    assert_int_equal(request->outcome, HF_OUTCOME_COMMITTED);
    assert_int_equal(request->change_count, 1);
    assert_memory_equal(request->changes[0].record.key.data, key, strlen(key));
    hf_store_request_clear(request);
    assert_false(is_readable(store));
}

static unsigned int count_fifos(struct lab *lab)
{
    DIR *folder = opendir(lab_file(lab, ".run"));
    const struct dirent *entry;
    unsigned int count = 0;

    assert_non_null(folder);
    while ((entry = readdir(folder)))
        count += !strncmp(entry->d_name, "w-", 2);
    closedir(folder);
    return count;
}

static int count_registrations(struct lab *lab)
{
    sqlite3_stmt *statement;
    sqlite3 *db;
    int count;

    assert_int_equal(
        sqlite3_open_v2(lab->path, &db, SQLITE_OPEN_READONLY, NULL), 0);
    assert_int_equal(sqlite3_prepare_v2(db, "SELECT count(*) FROM watcher", -1,
                                        &statement, NULL),
                     0);
    assert_int_equal(sqlite3_step(statement), SQLITE_ROW);
    count = sqlite3_column_int(statement, 0);
    sqlite3_finalize(statement);
    sqlite3_close(db);
    return count;
}

/* ---- woken ---- */

static void a_writer_wakes_a_watcher(void **state)
{
    struct lab *lab = *state;
    struct hf_store *waiter = lab_open(lab);
    struct hf_store *writer = lab_open(lab);
    struct hf_store_request request;
    uint64_t after = 0;

    for (int i = 0; i < 3; i++) {
        watch(lab, waiter, &request, "hold/a", after);
        assert_null(next(lab, waiter));
        assert_false(is_readable(waiter));
        after = lab_put(lab, writer, "hold/a", 0);
        expect_woken(lab, waiter, &request, "hold/a");
        assert_int_equal(request.revision, after);
        watch(lab, waiter, &request, "hold/a", after);
        assert_int_equal(lab_release(lab, writer, "hold/a"),
                         HF_OUTCOME_COMMITTED);
        expect_woken(lab, waiter, &request, "hold/a");
        after = request.revision;
        /*
         * A watcher registers for wake-ups with a row in the table `watcher`.
         * It must have only one such row, however often it resumes its watch.
         */
        assert_int_equal(count_registrations(lab), 1);
    }
    lab_close(waiter);
    assert_int_equal(count_registrations(lab), 0);
    assert_int_equal(count_fifos(lab), 0);
    lab_close(writer);
}

static int lock_times_out(struct hf_sys *sys, int fd, enum hf_lock_mode mode,
                          struct hf_duration limit)
{
    (void)sys;
    (void)fd;
    (void)mode;
    (void)limit;
    return -ETIMEDOUT;
}

static void a_watcher_that_was_kept_out_is_woken_again(void **state)
{
    struct lab *lab = *state;
    struct hf_store *waiter = lab_open(lab);
    struct hf_store *writer = lab_open(lab);
    hf_lease_id lease = lab_grant(lab, waiter, TTL_MS);
    struct hf_store_request request;
    int (*lock)(struct hf_sys * sys, int fd, enum hf_lock_mode mode,
                struct hf_duration limit) = lab->fake.sys.lock;

    (void)lab_put(lab, waiter, "wait/a", lease);
    watch(lab, waiter, &request, "hold/a", lab_revision(lab, waiter));
    assert_null(next(lab, waiter));
    lab->fake.sys.lock = lock_times_out;
    assert_int_equal(lab_release(lab, waiter, "x"), HF_OUTCOME_FAILED);
    assert_int_equal(lab_renew(lab, waiter, lease), HF_OUTCOME_COMMITTED);
    lab->fake.sys.lock = lock;
    assert_int_equal(lab_renew(lab, waiter, lease), HF_OUTCOME_COMMITTED);
    /* Let time pass until the watcher's periodic poll. */
    lab->fake.steady = hf_time_add(lab->fake.steady, hf_duration_ms(2000));
    assert_null(next(lab, waiter));
    assert_int_equal(count_fifos(lab), 1);
    (void)lab_put(lab, writer, "hold/a", 0);
    expect_woken(lab, waiter, &request, "hold/a");
    lab_close(waiter);
    lab_close(writer);
}

static void fd_is_constant_and_may_be_asked_for_late(void **state)
{
    struct lab *lab = *state;
    struct hf_store *waiter = lab_open(lab);
    struct hf_store *writer = lab_open(lab);
    struct hf_store_request request;
    int fd = waiter->ops->fd(waiter);

    watch(lab, waiter, &request, "a", 0);
    assert_int_equal(waiter->ops->fd(waiter), fd);
    (void)lab_put(lab, writer, "a", 0);
    expect_woken(lab, waiter, &request, "a");
    lab_close(waiter);
    waiter = lab_open(lab);
    watch(lab, waiter, &request, "b", 0);
    (void)lab_put(lab, writer, "b", 0);
    expect_woken(lab, waiter, &request, "b");
    lab_close(waiter);
    lab_close(writer);
}

static void every_prefix_of_a_key_is_woken_and_no_other(void **state)
{
    struct lab *lab = *state;
    static const char *const prefixes[] = {
        "", "h", "hold/", "hold/a", "hold/ab", "hold/b", "i", "hold/a/b/c"};
    enum { WATCHERS = sizeof(prefixes) / sizeof(prefixes[0]) };
    struct hf_store_request requests[WATCHERS];
    struct hf_store *watchers[WATCHERS];
    struct hf_store *writer = lab_open(lab);

    for (int i = 0; i < WATCHERS; i++) {
        watchers[i] = lab_open(lab);
        watch(lab, watchers[i], &requests[i], prefixes[i], 0);
    }
    (void)lab_put(lab, writer, "hold/a", 0);
    for (int i = 0; i < WATCHERS; i++) {
        if (i < 4)
            expect_woken(lab, watchers[i], &requests[i], "hold/a");
        else
            assert_false(is_readable(watchers[i]));
        lab_close(watchers[i]);
        hf_store_request_clear(&requests[i]);
    }
    lab_close(writer);
}

static void a_thousand_waiters_do_not_wake_each_other(void **state)
{
    struct lab *lab = *state;
    struct hf_store_request *requests = calloc(MANY, sizeof(*requests));
    struct hf_store **waiters = calloc(MANY, sizeof(*waiters));
    char(*keys)[32] = calloc(MANY, sizeof(*keys));
    struct hf_store *writer = lab_open(lab);

    assert_true(requests && waiters && keys);
    for (int i = 0; i < MANY; i++) {
        snprintf(keys[i], sizeof(keys[i]), "wait/k/%05d", i);
        waiters[i] = lab_open(lab);
        watch(lab, waiters[i], &requests[i], keys[i], 0);
    }
    for (int i = 0; i < MANY; i += 99) {
        (void)lab_put(lab, writer, keys[i], 0);
        for (int j = 0; j < MANY; j++)
            assert_int_equal(is_readable(waiters[j]), i == j);
        expect_woken(lab, waiters[i], &requests[i], keys[i]);
    }
    for (int i = 0; i < MANY; i++) {
        lab_close(waiters[i]);
        hf_store_request_clear(&requests[i]);
    }
    lab_close(writer);
    free(keys);
    free(waiters);
    free(requests);
}

static void removing_a_dead_holder_wakes_the_waiter(void **state)
{
    struct lab *lab = *state;
    struct hf_store *holder = lab_open(lab);
    struct hf_store *waiter = lab_open(lab);
    struct hf_store *taker = lab_open(lab);
    struct hf_store_request request;
    uint64_t after =
        lab_put(lab, holder, "held", lab_grant(lab, holder, TTL_MS));

    watch(lab, waiter, &request, "held", after);
    assert_null(next(lab, waiter));
    lab_close(holder);
    assert_true(lab_take(lab, taker, "held", 0));
    assert_true(is_readable(waiter));
    assert_ptr_equal(next(lab, waiter), &request);
    assert_int_equal(request.change_count, 2);
    assert_true(request.changes[0].by_lease);
    hf_store_request_clear(&request);
    lab_close(waiter);
    lab_close(taker);
}

/* ---- watchers that died ---- */

static void watch_and_die(struct lab *lab, void *argument)
{
    struct hf_store *store = lab_open(lab);
    static struct hf_store_request request;
    const char *prefix = argument;

    watch(lab, store, &request, prefix, 0);
    must(next(lab, store) == NULL);
}

static void a_writer_removes_dead_watchers(void **state)
{
    struct lab *lab = *state;
    struct hf_store *store = lab_open(lab);
    char prefix[] = "hold/";

    lab_die(lab, watch_and_die, prefix);
    assert_int_equal(count_registrations(lab), 1);
    assert_int_equal(count_fifos(lab), 1);
    (void)lab_put(lab, store, "other", 0);
    assert_int_equal(count_registrations(lab), 1);
    (void)lab_put(lab, store, "hold/a", 0);
    assert_int_equal(count_registrations(lab), 0);
    assert_int_equal(count_fifos(lab), 0);
    lab_close(store);
}

/*
 * These watchers die while watching keys that nobody writes, so no write ever
 * tries to wake them and finds that they are dead.
 */
static void many_dead_watchers_do_not_pile_up(void **state)
{
    struct lab *lab = *state;
    char prefix[32];

    for (int i = 0; i < 300; i++) {
        snprintf(prefix, sizeof(prefix), "wait/k/%d", i);
        lab->fake.seed += 1000;
        lab_die(lab, watch_and_die, prefix);
    }
    assert_in_range(count_registrations(lab), 1, 140);
    assert_in_range(count_fifos(lab), 1, 140);
}

static void a_fifo_that_is_none_is_not_written_to(void **state)
{
    struct lab *lab = *state;
    struct hf_store *waiter = lab_open(lab);
    struct hf_store *writer = lab_open(lab);
    struct hf_store_request request;
    char command[600];
    struct stat about;

    watch(lab, waiter, &request, "a", 0);
    snprintf(command, sizeof(command),
             "cd '%s.run' && f=$(ls | grep ^w-) && rm $f && touch $f && "
             "ln -s $f ../planted",
             lab->path);
    assert_int_equal(system(command), 0);
    (void)lab_put(lab, writer, "a", 0);
    assert_false(is_readable(waiter));
    snprintf(command, sizeof(command), "test -z \"$(cat '%s'.run/w-*)\"",
             lab->path);
    assert_int_equal(system(command), 0);
    /* The watcher's periodic poll still finds the change. */
    sys_fake_pass(&lab->fake, hf_duration_ms(1300));
    assert_ptr_equal(next(lab, waiter), &request);
    hf_store_request_clear(&request);
    (void)about;
    lab_close(waiter);
    lab_close(writer);
}

/* ---- the periodic poll ---- */

static void without_wakeups_the_store_is_checked_every_second(void **state)
{
    struct lab *lab = *state;
    struct hf_store *waiter = lab_open_read_only(lab);
    struct hf_store *writer;
    struct hf_store_request request;
    struct hf_time at;

    /*
     * A read-only handle cannot register for wake-ups. It can begin to watch
     * before the store exists.
     */
    watch(lab, waiter, &request, "a", 0);
    writer = lab_open(lab);
    (void)lab_put(lab, writer, "a", 0);
    assert_null(next(lab, waiter));
    at = waiter->ops->wake_at(waiter);
    assert_in_range(at.ns - lab->fake.steady.ns, 700000000, 1300000000);
    lab->fake.steady = at;
    assert_ptr_equal(next(lab, waiter), &request);
    assert_int_equal(request.change_count, 1);
    hf_store_request_clear(&request);
    assert_int_equal(waiter->ops->wake_at(waiter).ns, INT64_MAX);
    assert_int_equal(count_registrations(lab), 0);
    lab_close(waiter);
    lab_close(writer);
}

/*
 * If nothing was committed, a poll needs only two system calls to find that
 * out.
 */
static void a_poll_without_changes_is_cheap(void **state)
{
    struct lab *lab = *state;
    struct hf_store *waiter = lab_open(lab);
    struct hf_store_request request;

    (void)lab_put(lab, waiter, "b", 0);
    watch(lab, waiter, &request, "a", 0);
    for (int i = 0; i < 5; i++) {
        lab->fake.steady = waiter->ops->wake_at(waiter);
        sys_fake_fail(&lab->fake, FAKE_ANY, 0, 0);
        assert_null(next(lab, waiter));
        /*
         * A third system call draws a random number for the time of the next
         * poll.
         */
        assert_true(lab->fake.count[FAKE_ANY] <= 3);
    }
    lab_close(waiter);
    hf_store_request_clear(&request);
}

/* ---- the store changes during a watch ---- */

static void a_watch_outlives_the_loss_of_the_session_folder(void **state)
{
    struct lab *lab = *state;
    struct hf_store *waiter = lab_open(lab);
    struct hf_store *writer = lab_open(lab);
    struct hf_store_request request;
    uint64_t after = lab_put(lab, writer, "b", 0);

    watch(lab, waiter, &request, "a", after);
    folder_remove(lab_file(lab, ".run"));
    lab->fake.steady = waiter->ops->wake_at(waiter);
    assert_null(next(lab, waiter));
    (void)lab_put(lab, writer, "a", 0);
    expect_woken(lab, waiter, &request, "a");
    lab_close(waiter);
    lab_close(writer);
}

static void a_watch_ends_when_the_store_is_an_older_one(void **state)
{
    struct lab *lab = *state;
    struct hf_store *waiter = lab_open(lab);
    struct hf_store *writer = lab_open(lab);
    struct hf_store_request request;
    uint64_t after;

    (void)lab_put(lab, writer, "b", 0);
    lab_copy(lab->path, lab_file(lab, "-copy"));
    after = lab_put(lab, writer, "a", 0);
    watch(lab, waiter, &request, "a", after);
    assert_null(next(lab, waiter));
    lab_copy(lab_file(lab, "-copy"), lab->path);
    lab->fake.steady = waiter->ops->wake_at(waiter);
    (void)lab_put(lab, writer, "c", 0);
    assert_ptr_equal(next(lab, waiter), &request);
    assert_int_equal(request.outcome, HF_OUTCOME_REFUSED);
    assert_int_equal(request.refusal, HF_REFUSED_COMPACTED);
    hf_store_request_clear(&request);
    lab_close(waiter);
    lab_close(writer);
}

static void a_waiter_is_woken_when_it_becomes_the_first(void **state)
{
    struct lab *lab = *state;
    struct hf_store *waiter = lab_open(lab);
    struct hf_store *writer = lab_open(lab);
    struct hf_store_request request = {.kind = HF_STORE_WATCH,
                                       .prefix = {"q//a", 4},
                                       .wake = HF_WAKE_CHANGED_OR_FIRST};

    (void)lab_hold(lab, writer, "q//c");
    (void)lab_hold(lab, writer, "q//b");
    (void)lab_hold(lab, writer, "q//a");
    /* The order of the queue survives a repair of the database. */
    assert_int_equal(unlink(lab->path), 0);
    request.after = lab_revision(lab, writer);
    hf_store_submit(waiter, &request, lab->fake.steady);
    assert_null(next(lab, waiter));
    assert_int_equal(lab_release(lab, writer, "q//c"), HF_OUTCOME_COMMITTED);
    assert_false(is_readable(waiter));
    assert_int_equal(lab_release(lab, writer, "q//b"), HF_OUTCOME_COMMITTED);
    assert_true(is_readable(waiter));
    assert_ptr_equal(next(lab, waiter), &request);
    assert_int_equal(request.outcome, HF_OUTCOME_COMMITTED);

    request.wake = HF_WAKE_CHANGED;
    hf_store_submit(waiter, &request, lab->fake.steady);
    assert_null(next(lab, waiter));
    assert_int_equal(lab_release(lab, writer, "q//a"), HF_OUTCOME_COMMITTED);
    assert_ptr_equal(next(lab, waiter), &request);
    hf_store_request_clear(&request);
    lab_close(waiter);
    lab_close(writer);
}

/* ---- a crowd of waiters ---- */

struct waiter {
    struct hf_store *store; /* NULL once the waiter is dead */
    hf_lease_id lease;
    char key[16];
    struct hf_store_request watch;
};

/* Queue `count` waiters. All but the first watch their rows. */
static struct waiter *queue_up(struct lab *lab, int count)
{
    struct waiter *crowd = calloc((size_t)count, sizeof(*crowd));

    must(crowd);
    for (int i = 0; i < count; i++) {
        struct waiter *waiter = &crowd[i];

        /* The order of the keys is not that of the queue. */
        snprintf(waiter->key, sizeof(waiter->key), "q//%03d", count - i);
        waiter->store = lab_open(lab);
        waiter->lease = lab_grant(lab, waiter->store, 60000);
        waiter->watch = (struct hf_store_request){
            .kind = HF_STORE_WATCH,
            .prefix = {waiter->key, strlen(waiter->key)},
            .after = lab_put(lab, waiter->store, waiter->key, waiter->lease),
            .wake = HF_WAKE_CHANGED_OR_FIRST};
        if (i > 0)
            hf_store_submit(waiter->store, &waiter->watch, lab->fake.steady);
    }
    return crowd;
}

static void kill_waiter(struct waiter *waiter)
{
    if (waiter->store)
        lab_close(waiter->store);
    waiter->store = NULL;
    hf_store_request_clear(&waiter->watch);
}

static void free_crowd(struct waiter *crowd, int count)
{
    for (int i = 0; i < count; i++)
        kill_waiter(&crowd[i]);
    free(crowd);
}

/*
 * Let ten seconds pass, after which `count` waiters renew and poll. Check how
 * many transactions they make, and that only `woken` (or nobody) is answered.
 */
static void expect_round(struct lab *lab, struct waiter *crowd, int count,
                         unsigned transactions, const struct waiter *woken)
{
    lab->fake.steady = hf_time_add(lab->fake.steady, hf_duration_ms(10000));
    sys_fake_fail(&lab->fake, FAKE_ANY, 0, 0);
    for (struct waiter *waiter = crowd; waiter < crowd + count; waiter++) {
        if (!waiter->store)
            continue;
        assert_int_equal(lab_renew(lab, waiter->store, waiter->lease),
                         HF_OUTCOME_COMMITTED);
        assert_int_equal(next(lab, waiter->store) != NULL, waiter == woken);
    }
    /* The store lock consists of two file locks. */
    assert_int_equal(lab->fake.count[FAKE_UNLOCK], 2 * transactions);
}

static void L33_a_waiting_crowd_makes_no_transactions(void **state)
{
    struct lab *lab = *state;
    struct waiter *crowd = queue_up(lab, 100);
    struct hf_store *other = lab_open(lab);

    for (int round = 0; round < 9; round++) {
        (void)lab_put(lab, other, "other", 0);
        assert_int_equal(lab_release(lab, other, "other"),
                         HF_OUTCOME_COMMITTED);
        expect_round(lab, crowd, 100, 0, NULL);
    }
    lab_close(other);
    free_crowd(crowd, 100);
}

static void killed_waiters_concern_only_the_next_one(void **state)
{
    struct lab *lab = *state;
    struct waiter *crowd = queue_up(lab, 20);

    for (int i = 1; i < 10; i++)
        kill_waiter(&crowd[i]);
    expect_round(lab, crowd, 20, 1, NULL);
    expect_round(lab, crowd, 20, 0, NULL);
    kill_waiter(&crowd[0]);
    expect_round(lab, crowd, 20, 1, &crowd[10]);
    /* If the dead rows stay, the answer is repeated, but not at once. */
    hf_store_submit(crowd[10].store, &crowd[10].watch, lab->fake.steady);
    assert_null(next(lab, crowd[10].store));
    expect_round(lab, crowd, 20, 1, &crowd[10]);
    free_crowd(crowd, 20);
}

static void stopped_waiters_count_until_their_leases_expire(void **state)
{
    struct lab *lab = *state;
    struct waiter *crowd = queue_up(lab, 20);

    for (int round = 0; round < 5; round++)
        expect_round(lab, crowd + 10, 10, 0, NULL);
    expect_round(lab, crowd + 10, 10, 1, &crowd[10]);
    free_crowd(crowd, 20);
}

static void a_live_process_that_has_left_the_queue_does_not_count(void **state)
{
    struct lab *lab = *state;
    struct waiter *crowd = queue_up(lab, 3);

    kill_waiter(&crowd[0]);
    assert_int_equal(lab_release(lab, crowd[1].store, crowd[1].key),
                     HF_OUTCOME_COMMITTED);
    expect_round(lab, crowd + 2, 1, 1, &crowd[2]);
    free_crowd(crowd, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(a_waiter_is_woken_when_it_becomes_the_first),
        LAB_TEST(L33_a_waiting_crowd_makes_no_transactions),
        LAB_TEST(killed_waiters_concern_only_the_next_one),
        LAB_TEST(stopped_waiters_count_until_their_leases_expire),
        LAB_TEST(a_live_process_that_has_left_the_queue_does_not_count),
        LAB_TEST(a_writer_wakes_a_watcher),
        LAB_TEST(a_watcher_that_was_kept_out_is_woken_again),
        LAB_TEST(fd_is_constant_and_may_be_asked_for_late),
        LAB_TEST(every_prefix_of_a_key_is_woken_and_no_other),
        LAB_TEST(a_thousand_waiters_do_not_wake_each_other),
        LAB_TEST(removing_a_dead_holder_wakes_the_waiter),
        LAB_TEST(a_writer_removes_dead_watchers),
        LAB_TEST(many_dead_watchers_do_not_pile_up),
        LAB_TEST(a_fifo_that_is_none_is_not_written_to),
        LAB_TEST(without_wakeups_the_store_is_checked_every_second),
        LAB_TEST(a_poll_without_changes_is_cheap),
        LAB_TEST(a_watch_outlives_the_loss_of_the_session_folder),
        LAB_TEST(a_watch_ends_when_the_store_is_an_older_one),
    };

    struct rlimit files;

    /*
     * A thousand open handles need more descriptors than the usual soft limit.
     */
    if (getrlimit(RLIMIT_NOFILE, &files))
        return 1;
    files.rlim_cur = files.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &files))
        return 1;
    return cmocka_run_group_tests_name("embedded store, wake-ups", tests, NULL,
                                       NULL);
}
