/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the bound on the size of etcd's history, in simulated time. */
#include "store/etcd/retention.h"

#include <sys/param.h>

#include "store/etcd/watch/watch.h"
#include "store/store.h"
#include "tests/lib/cmocka_all.h"

enum {
    SECONDS_MAX = 4000,
    TICK_S = 2,
    CHANGES_PER_REVISION = 10,
    BUSY = 8750, /* changes a second, for 3,500 grants and releases */
    OVERLAP = HF_STORE_CHECKPOINT_REVISIONS + HF_ETCD_LOOK_BACK
};

static struct world {
    struct hf_retention retention;
    struct hf_retention_mark now;
    size_t second;
    uint64_t revision_at[SECONDS_MAX];
    uint64_t needed;
    uint64_t keys;
    uint64_t compacted;
    unsigned int compactions;
    uint64_t most_kept; /* changes */
} world;

static int set_up(void **state)
{
    (void)state;
    world = (struct world){.needed = UINT64_MAX};
    return 0;
}

static uint64_t kept_changes(void)
{
    return (world.now.revision - world.compacted) * CHANGES_PER_REVISION;
}

/* No compaction may take what an arbiter needs that has stopped 30 s ago. */
static void compact(uint64_t to)
{
    size_t stopped = world.second - HF_RETENTION_MS / 1000;

    assert_true(to > world.compacted);
    assert_true(stopped < world.second);
    assert_true(to + OVERLAP <= world.revision_at[stopped]);
    world.compacted = to;
    world.compactions++;
    assert_true(kept_changes() >= HF_RETENTION_CHANGES);
}

static void run(size_t seconds, uint64_t changes_a_second)
{
    while (seconds--) {
        uint64_t to = 0;

        world.now.at = hf_time_add(world.now.at, hf_duration_ms(1000));
        world.now.changes += changes_a_second;
        world.now.revision += changes_a_second / CHANGES_PER_REVISION;
        world.revision_at[++world.second] = world.now.revision;
        world.most_kept = MAX(world.most_kept, kept_changes());
        if (world.second % TICK_S == 0)
            to = hf_retention_step(&world.retention, world.now, world.needed,
                                   world.keys);
        if (to)
            compact(to);
    }
}

static void a_quiet_store_keeps_its_last_ten_minutes(void **state)
{
    (void)state;
    for (int minute = 1; minute <= 60; minute++) {
        run(60, 400);
        assert_true(world.compacted <=
                    world.revision_at[60 * MAX(minute - 10, 0)]);
    }
}

static void a_busy_store_is_compacted_in_small_steps(void **state)
{
    (void)state;
    run(720, BUSY);
    assert_in_range(world.most_kept, 350000, 420000);
    assert_in_range(world.compactions, 50, 63);
}

static void at_any_load_an_arbiter_has_time_to_restart(void **state)
{
    (void)state;
    run(300, 75000);
    assert_in_range(world.most_kept, 30 * 75000, 34 * 75000);
}

static void a_burst_is_kept_for_a_restart_and_then_compacted(void **state)
{
    (void)state;
    run(600, 10);
    run(10, 100000);
    assert_int_equal(world.compactions, 0);
    run(40, 10);
    assert_true(kept_changes() < 500000);
}

static void compaction_waits_for_a_watch_that_is_behind(void **state)
{
    (void)state;
    run(100, BUSY);
    world.needed = world.revision_at[80];
    run(100, BUSY);
    assert_true(world.compacted + OVERLAP <= world.needed);
    world.needed = UINT64_MAX;
    run(TICK_S, BUSY);
    assert_true(kept_changes() < 420000);
}

static void many_keys_make_compactions_rarer(void **state)
{
    (void)state;
    world.keys = 500000;
    run(720, BUSY);
    assert_in_range(world.compactions, 10, 12);
}

static void revisions_from_before_a_restore_are_forgotten(void **state)
{
    (void)state;
    run(100, BUSY);
    world.now.revision = world.compacted = 1;
    world.compactions = 0;
    run(30, BUSY);
    assert_int_equal(world.compactions, 0);
    run(30, BUSY);
    assert_true(world.compactions > 0);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_quiet_store_keeps_its_last_ten_minutes),
        TEST(a_busy_store_is_compacted_in_small_steps),
        TEST(at_any_load_an_arbiter_has_time_to_restart),
        TEST(a_burst_is_kept_for_a_restart_and_then_compacted),
        TEST(compaction_waits_for_a_watch_that_is_behind),
        TEST(many_keys_make_compactions_rarer),
        TEST(revisions_from_before_a_restore_are_forgotten),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
