/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests api/shard_map.h: which etcd cluster owns a key, and which cluster gains
 * keys when the map changes.
 */
#include "api/shard_map.h"

#include <stdio.h>

#include "tests/lib/cmocka_all.h"

static const char *const names[] = {"a", "ab", "c"};
static const char *const prefixes[] = {"t/n/", "e/n/", "e/x/", "e/y/"};
static const struct hf_map maps[] = {
    {"a", "", ""},
    {"a,ab", "", ""},
    {"a,c", "", ""},
    {"a,ab,c", "", ""},
    {"a", "ab", "e/"},
    {"a", "ab", "e/n/"},
    {"a", "ab,c", "e/"},
    {"ab", "a", "e/"},
    {"a,c", "ab,c", "e/,e/x/"},
    {"c", "a,ab", "e/n/,e/x/"},
};
enum { MAPS = sizeof(maps) / sizeof(maps[0]), KEYS = 200 };

static bool owns(int map, int name, int number)
{
    char key[32];

    (void)snprintf(key, sizeof(key), "%s%d", prefixes[number % 4], number);
    return hf_map_owns(&maps[map], names[name], key);
}

static void each_key_has_one_cluster_and_its_prefixes_lead_there(void **state)
{
    (void)state;
    for (int map = 0; map < MAPS; map++)
        for (int key = 0; key < KEYS; key++) {
            int owners = 0;

            for (int name = 0; name < 3; name++) {
                if (!owns(map, name, key))
                    continue;
                owners++;
                assert_true(hf_map_may_own(&maps[map], names[name], ""));
                assert_true(
                    hf_map_may_own(&maps[map], names[name], prefixes[key % 4]));
            }
            assert_int_equal(owners, 1);
        }
}

/*
 * hf_map_gains must be exact. If it overlooked that a key moves to a cluster,
 * that key could get a lower token than it had in its old cluster. If it
 * reported a gain where there is none, changing the map would needlessly wait
 * until all locks in that cluster are released.
 */
static void a_cluster_gains_exactly_if_a_key_moves_to_it(void **state)
{
    (void)state;
    for (int from = 0; from < MAPS; from++)
        for (int to = 0; to < MAPS; to++)
            for (int name = 0; name < 3; name++) {
                bool gets = false;

                for (int key = 0; key < KEYS && !gets; key++)
                    gets = owns(to, name, key) && !owns(from, name, key);
                assert_int_equal(
                    hf_map_gains(&maps[from], &maps[to], names[name]), gets);
            }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_key_has_one_cluster_and_its_prefixes_lead_there),
        cmocka_unit_test(a_cluster_gains_exactly_if_a_key_moves_to_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
