/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which transactions store/batch/merge.h keeps apart. */
#include "store/batch/merge.h"

#include <string.h>

#include "tests/lib/cmocka_all.h"

/* The keys are all strings of "a" and "/" up to this length. */
enum { KEY_MAX = 5, KEYS = (2 << KEY_MAX) - 1 };

/* A way to name a key: in a condition or in an action. */
static const struct use {
    bool is_condition;
    int kind;
    bool is_prefix;
    bool writes;
} uses[] = {
    {.is_condition = true, .kind = HF_IF_ABSENT},
    {.is_condition = true, .kind = HF_IF_PREFIX_ABSENT, .is_prefix = true},
    {.kind = HF_DO_GET},
    {.kind = HF_DO_LIST, .is_prefix = true},
    {.kind = HF_DO_PUT, .writes = true},
    {.kind = HF_DO_DELETE_PREFIX, .is_prefix = true, .writes = true},
};
enum { USES = sizeof(uses) / sizeof(*uses), TXNS = 2 * USES * KEYS };

/* A transaction that names one key. */
struct txn {
    const struct use *use;
    char key[KEY_MAX + 1];
    struct hf_condition condition;
    struct hf_action action;
    struct hf_branch branch;
    struct hf_store_request request;
};

static void make_txn(struct txn *txn, size_t number)
{
    bool is_then = number % 2;
    size_t size = 0;

    *txn = (struct txn){.use = &uses[number / 2 % USES]};
    for (size_t bits = number / 2 / USES + 1; bits > 1; bits /= 2)
        txn->key[size++] = bits % 2 ? '/' : 'a';
    txn->condition.key = txn->action.key = (struct hf_bytes){txn->key, size};
    txn->condition.kind = txn->use->kind;
    txn->action.kind = txn->use->kind;
    txn->branch = (struct hf_branch){
        .conditions = &txn->condition,
        .condition_count = txn->use->is_condition,
        .then = &txn->action,
        .then_count = !txn->use->is_condition && is_then,
        .otherwise = &txn->action,
        .otherwise_count = !txn->use->is_condition && !is_then};
    txn->request.branches = &txn->branch;
    txn->request.branch_count = 1;
}

static bool covers(const struct txn *a, const struct txn *b)
{
    return strncmp(a->key, b->key, strlen(a->key) + !a->use->is_prefix) == 0;
}

static void a_write_conflicts_with_exactly_what_names_its_keys(void **state)
{
    struct txn a;
    struct txn b;

    (void)state;
    for (size_t i = 0; i < TXNS; i++) {
        struct hf_merged merged = {0};

        make_txn(&a, i);
        assert_true(hf_merge_add(&merged, &a.request));
        for (size_t j = 0; j < TXNS; j++) {
            make_txn(&b, j);
            assert_int_equal(hf_merge_conflicts(&merged, &b.request),
                             (a.use->writes || b.use->writes) &&
                                 (covers(&a, &b) || covers(&b, &a)));
        }
        hf_merge_clear(&merged);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_conflicts_with_exactly_what_names_its_keys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
