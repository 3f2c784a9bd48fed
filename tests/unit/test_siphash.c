/* SPDX-License-Identifier: Apache-2.0 */
/* Tests base/siphash.h against the published test vectors. */
#include "base/siphash.h"
#include "tests/lib/cmocka_all.h"

/*
 * The vectors of the reference implementation. The key is the bytes 00 to 0f,
 * and a text of length n is the bytes 00 to n-1.
 */
static void the_published_results(void **state)
{
    uint8_t key[HF_SIPHASH_KEY_SIZE];
    uint8_t text[15];

    (void)state;
    for (size_t i = 0; i < sizeof(key); i++)
        key[i] = (uint8_t)i;
    for (size_t i = 0; i < sizeof(text); i++)
        text[i] = (uint8_t)i;
    assert_true(hf_siphash(key, text, 0) == UINT64_C(0x726fdb47dd0e0e31));
    assert_true(hf_siphash(key, text, 1) == UINT64_C(0x74f839c593dc67fd));
    assert_true(hf_siphash(key, text, 8) == UINT64_C(0x93f5f5799a932462));
    assert_true(hf_siphash(key, text, 15) == UINT64_C(0xa129ca6149be45e5));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_published_results),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
