/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the lock service's in-memory queues of the clients that wait for each
 * key.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/lock/wait_queues.h"
#include "core/op.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/nth_malloc.h"

static struct hf_waiter *add(struct hf_queues *keys, const char *key,
                             uint8_t grant, uint64_t created)
{
    struct hf_waiter *waiter = hf_queues_add(keys, key);

    assert_non_null(waiter);
    waiter->grant[0] = grant;
    hf_queues_position(waiter, created);
    return waiter;
}

static void waiters_are_in_the_order_of_the_queue(void **state)
{
    struct hf_queues keys = {.tree = NULL};
    struct hf_waiter *second = add(&keys, "t/n/k", 9, 20);
    struct hf_waiter *fourth = add(&keys, "t/n/k", 2, 30);
    struct hf_waiter *third = add(&keys, "t/n/k", 1, 30);
    struct hf_waiter *first = add(&keys, "t/n/k", 5, 10);
    struct hf_wait_queue *queue = first->queue;

    (void)state;
    assert_ptr_equal(queue->first, first);
    assert_ptr_equal(first->next, second);
    assert_ptr_equal(second->next, third);
    assert_ptr_equal(third->next, fourth);
    assert_ptr_equal(queue->last, fourth);
    hf_queues_position(second, 40);
    hf_queues_remove(&keys, first);
    assert_ptr_equal(queue->first, third);
    assert_ptr_equal(fourth->next, second);
    assert_ptr_equal(queue->last, second);
    hf_queues_clear(&keys);
}

static void a_key_is_known_as_long_as_somebody_waits_for_it(void **state)
{
    struct hf_queues keys = {.tree = NULL};
    struct hf_waiter *list[100];
    char key[32];
    size_t i;

    (void)state;
    for (i = 0; i < 100; i++) {
        snprintf(key, sizeof(key), "t/n/%zu", i * 37 % 50);
        list[i] = add(&keys, key, 0, i + 1);
        assert_string_equal(list[i]->queue->key, key);
    }
    for (i = 0; i < 50; i++) {
        assert_ptr_equal(list[i]->queue, list[i + 50]->queue);
        hf_queues_remove(&keys, list[i]);
        assert_non_null(keys.tree);
        hf_queues_remove(&keys, list[i + 50]);
    }
    assert_null(keys.tree);
    assert_int_equal(keys.waiters, 0);
    hf_queues_clear(&keys);
}

static void without_memory_nothing_is_added(void **state)
{
    struct hf_queues keys = {.tree = NULL};
    unsigned int n;

    (void)state;
    for (n = 1;; n++) {
        struct hf_waiter *waiter;

        nth_malloc_fail(n);
        waiter = hf_queues_add(&keys, "t/n/k");
        if (!nth_malloc_end()) {
            assert_non_null(waiter);
            hf_queues_remove(&keys, waiter);
            break;
        }
        assert_null(waiter);
        assert_null(keys.tree);
        assert_int_equal(keys.waiters, 0);
    }
    assert_true(n > 2);
    hf_queues_clear(&keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(waiters_are_in_the_order_of_the_queue),
        cmocka_unit_test(a_key_is_known_as_long_as_somebody_waits_for_it),
        cmocka_unit_test(without_memory_nothing_is_added),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
