/* SPDX-License-Identifier: Apache-2.0 */
/* Tests api/epochs.h: the highest epoch that a host has seen of each store. */
#include "api/epochs.h"

#include <string.h>

#include "api/token.h"
#include "tests/lib/cmocka_all.h"

#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"

static void assert_read_as(const char *text, const char *expected)
{
    struct hf_epochs epochs = {.count = 0};
    char printed[HF_EPOCHS_TEXT_SIZE];

    hf_epochs_parse(&epochs, text, strlen(text));
    hf_epochs_print(&epochs, printed);
    assert_string_equal(printed, expected);
}

static void only_the_highest_valid_entries_count(void **state)
{
    (void)state;
    assert_read_as("", "");
    assert_read_as(A "=7," B "=9", A "=7," B "=9");
    assert_read_as(A "=7," A "=9," A "=8", A "=9");
    assert_read_as(",," A "," A "=," A "=0," A "=-1," B "=1,", B "=1");
    assert_read_as(A "=32768," A "=4294967297," A "=1x,a" A "=1", "");
}

static void a_full_list_drops_its_oldest_store(void **state)
{
    uint8_t store_id[HF_EPOCHS_ID_SIZE] = {0};
    struct hf_epochs epochs = {.count = 0};
    char text[HF_EPOCHS_TEXT_SIZE];

    (void)state;
    for (; store_id[0] <= HF_EPOCHS_MAX; store_id[0]++)
        assert_true(hf_epochs_raise(&epochs, store_id, HF_EPOCH_MAX));
    store_id[0] = 0;
    assert_int_equal(hf_epochs_find(&epochs, store_id), 0);
    store_id[0] = 1;
    assert_int_equal(hf_epochs_find(&epochs, store_id), HF_EPOCH_MAX);
    hf_epochs_print(&epochs, text);
    assert_string_equal(strrchr(text, '='), "=32767");
    assert_read_as(text, text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_highest_valid_entries_count),
        cmocka_unit_test(a_full_list_drops_its_oldest_store),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
