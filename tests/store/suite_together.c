/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Conformance tests for transactions that are outstanding at the same time. The
 * results must be as if they had been executed one after the other, also if the
 * store combines them in a group commit.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/store/kit.h"

enum { COUNT = 3 };

static struct txn *begin_all(void)
{
    struct txn *txns = calloc(COUNT, sizeof(*txns));

    assert_non_null(txns);
    for (size_t i = 0; i < COUNT; i++)
        txn_begin(&txns[i]);
    return txns;
}

static void run_all(struct kit *kit, struct txn *txns)
{
    for (size_t i = 0; i < COUNT; i++)
        kit_submit(kit, kit->a, &txns[i].request);
    for (size_t i = 0; i < COUNT; i++)
        (void)kit_next(kit, kit->a);
}

static void end_all(struct txn *txns)
{
    for (size_t i = 0; i < COUNT; i++)
        txn_end(&txns[i]);
    free(txns);
}

static void of_two_that_exclude_each_other_one_wins(void **state)
{
    struct txn *txns = begin_all();

    txn_if_prefix_absent(&txns[0], "share/");
    txn_put(&txns[0], "hold", "", 0);
    txn_get_else(&txns[0], "share/1");
    txn_if_absent(&txns[1], "hold");
    txn_put(&txns[1], "share/1", "", 0);
    txn_get_else(&txns[1], "hold");
    run_all(*state, txns);
    assert_int_equal(txns[0].branches[0].held + txns[1].branches[0].held, 1);
    assert_non_null(txn_record(&txns[txns[0].branches[0].held], 0));
    end_all(txns);
}

static void each_sees_what_those_before_it_wrote(void **state)
{
    static const char *const keys[COUNT] = {"row/a", "row/b", "row/c"};
    struct txn *txns = begin_all();
    uint64_t seen = 0;

    for (size_t i = 0; i < COUNT; i++) {
        txn_if_absent(&txns[i], keys[i]);
        txn_list(&txns[i], "row/", COUNT);
        txn_put(&txns[i], keys[i], "", 0);
    }
    run_all(*state, txns);
    for (size_t i = 0; i < COUNT; i++)
        seen += txns[i].branches[0].results[0].count;
    assert_int_equal(seen, 0 + 1 + 2);
    end_all(txns);
}

static void a_refusal_does_not_hit_the_others(void **state)
{
    struct kit *kit = *state;
    struct txn *txns = begin_all();
    hf_lease_id lease = grant(kit, kit->a, 60000);

    assert_true(revoke_lease(kit, kit->a, lease));
    txn_put(&txns[0], "a", "", 0);
    txn_put(&txns[1], "b", "", lease);
    txn_put(&txns[2], "c", "", 0);
    txns[2].request.expect.epoch_min = 7;
    run_all(kit, txns);
    assert_int_equal(txns[0].request.outcome, HF_OUTCOME_COMMITTED);
    assert_int_equal(txns[1].request.refusal, HF_REFUSED_LEASE);
    assert_int_equal(txns[2].request.refusal, HF_REFUSED_IDENTITY);
    assert_int_equal(get(kit, kit->b, "a").changed, txns[0].request.revision);
    assert_false(exists(kit, kit->b, "b") || exists(kit, kit->b, "c"));
    end_all(txns);
}

static void the_others_go_on_when_one_is_cancelled(void **state)
{
    struct kit *kit = *state;
    struct txn *txns = begin_all();
    const struct hf_store_request *first;
    char key[] = "a";

    (void)put(kit, kit->a, "old", "", 0);
    txn_put(&txns[0], key, "", 0);
    txn_get(&txns[1], "old");
    txn_put(&txns[1], "b", "", 0);
    kit_submit(kit, kit->a, &txns[0].request);
    kit_submit(kit, kit->a, &txns[1].request);
    first = hf_store_next(kit->a, kit->adapter->now(kit->bench));
    kit->a->ops->cancel(kit->a, &txns[0].request);
    memset(key, 'z', 1);
    if (first != &txns[1].request)
        assert_ptr_equal(kit_next(kit, kit->a), &txns[1].request);
    assert_non_null(txn_record(&txns[1], 0));
    assert_true(exists(kit, kit->b, "b"));
    assert_false(exists(kit, kit->b, key));
    end_all(txns);
}

const struct CMUnitTest suite_together[] = {
    KIT_TEST(of_two_that_exclude_each_other_one_wins),
    KIT_TEST(each_sees_what_those_before_it_wrote),
    KIT_TEST(a_refusal_does_not_hit_the_others),
    KIT_TEST(the_others_go_on_when_one_is_cancelled),
};
const size_t suite_together_count =
    sizeof(suite_together) / sizeof(suite_together[0]);
