/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the roster. After a loss of data, each of the arbiters on it must
 * report the longest TTL that it remembers.
 */
#include "store/etcd/seal/roster.h"
#include "tests/lib/cmocka_all.h"

enum { NAME_A = 1, NAME_B, NAME_NEW };
enum { PLACE_A = 101, PLACE_B };

static struct hf_roster roster_of_two(void)
{
    struct hf_roster roster = {.count = 0};

    assert_true(hf_roster_join(&roster, NAME_A, PLACE_A));
    assert_true(hf_roster_join(&roster, NAME_B, PLACE_B));
    assert_false(hf_roster_join(&roster, NAME_B, PLACE_B));
    return roster;
}

static void each_arbiter_has_to_report(void **state)
{
    struct hf_roster roster = roster_of_two();

    (void)state;
    assert_true(hf_roster_report(&roster, NAME_A, 2));
    assert_false(hf_roster_report(&roster, NAME_A, 2));
    assert_int_equal(hf_roster_unheard(&roster), 1);
    assert_true(hf_roster_report(&roster, NAME_B, 2));
    assert_int_equal(hf_roster_unheard(&roster), 0);
    hf_roster_forget_reports(&roster);
    assert_int_equal(hf_roster_unheard(&roster), 2);
}

static void nobody_waits_for_a_replaced_arbiter(void **state)
{
    struct hf_roster roster = roster_of_two();

    (void)state;
    assert_true(hf_roster_join(&roster, NAME_NEW, PLACE_B));
    assert_true(hf_roster_report(&roster, NAME_A, 3));
    assert_true(hf_roster_report(&roster, NAME_NEW, 3));
    assert_int_equal(hf_roster_unheard(&roster), 0);
}

static void a_snapshot_from_before_the_replacement_lacks_a_report(void **state)
{
    struct hf_roster roster = roster_of_two();

    (void)state;
    assert_true(hf_roster_report(&roster, NAME_A, 3));
    assert_true(hf_roster_report(&roster, NAME_NEW, 3));
    assert_int_equal(hf_roster_unheard(&roster), 1);
}

static void an_empty_store_learns_how_many_there_were(void **state)
{
    struct hf_roster roster = {.count = 0};

    (void)state;
    assert_int_equal(hf_roster_unheard(&roster), 1);
    assert_true(hf_roster_report(&roster, NAME_A, 3));
    assert_true(hf_roster_report(&roster, NAME_NEW, 3));
    assert_int_equal(hf_roster_unheard(&roster), 1);
}

/*
 * An arbiter's "place" is a hash of its host name and the path of its state
 * file. When an arbiter joins the roster, an older entry with the same place is
 * assumed to belong to an arbiter that no longer exists, and need not report.
 * But two live arbiters in two containers may have the same place. So if the
 * older arbiter joins again, the roster must expect reports from both.
 */
static void two_live_arbiters_in_one_place_both_count(void **state)
{
    struct hf_roster roster = roster_of_two();

    (void)state;
    assert_true(hf_roster_join(&roster, NAME_NEW, PLACE_B));
    assert_true(hf_roster_join(&roster, NAME_B, PLACE_B));
    assert_false(hf_roster_join(&roster, NAME_NEW, PLACE_B));
    assert_int_equal(hf_roster_unheard(&roster), 3);
}

static void a_full_roster_is_never_complete(void **state)
{
    struct hf_roster roster = {.count = 0};

    (void)state;
    for (uint64_t name = 1; name <= HF_ROSTER_MAX; name++)
        assert_true(hf_roster_report(&roster, name, 0));
    assert_false(hf_roster_join(&roster, HF_ROSTER_MAX + 1, 0));
    assert_int_equal(hf_roster_unheard(&roster), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_arbiter_has_to_report),
        cmocka_unit_test(nobody_waits_for_a_replaced_arbiter),
        cmocka_unit_test(a_snapshot_from_before_the_replacement_lacks_a_report),
        cmocka_unit_test(an_empty_store_learns_how_many_there_were),
        cmocka_unit_test(two_live_arbiters_in_one_place_both_count),
        cmocka_unit_test(a_full_roster_is_never_complete),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
