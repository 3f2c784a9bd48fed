/* SPDX-License-Identifier: Apache-2.0 */
/* Tests base/field_cache.h: the cache answers as the parser does, or not. */
#include "base/field_cache.h"

#include <string.h>

#include "tests/lib/cmocka_all.h"

struct thing {
    char name[8];
    char note[8000];
    uint8_t id[4];
    int64_t offset;
    uint64_t token;
    bool is_shared;
    int not_stored;
};

static const struct hf_field fields[] = {
    HF_FIELD(struct thing, name, TEXT, ALWAYS),
    HF_FIELD(struct thing, note, TEXT, OPTIONAL),
    HF_FIELD(struct thing, id, HEX, OPTIONAL),
    HF_FIELD(struct thing, offset, I64, OPTIONAL),
    HF_FIELD(struct thing, token, DECIMAL, OPTIONAL),
    HF_FIELD(struct thing, is_shared, BOOL, OPTIONAL),
    HF_FIELD_END,
};

static struct hf_field_cache *cache;
static struct hf_buf text = HF_BUF_INIT(100000);

static int set_up(void **state)
{
    (void)state;
    cache = hf_field_cache_new();
    return !cache;
}

static int tear_down(void **state)
{
    (void)state;
    hf_field_cache_free(cache);
    hf_buf_clear(&text);
    return 0;
}

static void encode(const struct thing *thing)
{
    hf_buf_reset(&text);
    assert_int_equal(hf_field_encode(fields, thing, &text), HF_ERR_OK);
}

static void put(const struct thing *thing)
{
    encode(thing);
    hf_field_cache_put(cache, fields, text.data, text.size, thing);
}

/* Return whether `text` is cached. If so, the parser must agree. */
static bool is_cached(void)
{
    struct thing cached;
    struct thing parsed;

    memset(&cached, 0, sizeof(cached));
    memset(&parsed, 0, sizeof(parsed));
    if (!hf_field_cache_get(cache, fields, text.data, text.size, &cached))
        return false;
    assert_int_equal(
        hf_field_decode(fields, text.data, text.size, &parsed, NULL),
        HF_ERR_OK);
    assert_memory_equal(&cached, &parsed, sizeof(parsed));
    return true;
}

static void only_what_the_text_has_comes_back(void **state)
{
    (void)state;
    put(&(struct thing){.name = "a\0stale",
                        .note = "\"gr\xc3\xbc\xc3\x9f\"\n\xe2\x80\xae",
                        .id = {0, 0, 0, 1},
                        .offset = -1,
                        .token = UINT64_MAX,
                        .is_shared = true,
                        .not_stored = 7});
    assert_true(is_cached());
    put(&(struct thing){.name = ""});
    assert_true(is_cached());
}

static void any_two_bytes_come_back_as_parsed_or_not_at_all(void **state)
{
    struct thing thing = {.name = "abcde"};

    (void)state;
    for (int bytes = 0; bytes <= UINT16_MAX; bytes++) {
        thing.name[5] = (char)(bytes >> 8);
        thing.name[6] = (char)bytes;
        put(&thing);
        assert_true(is_cached() || (bytes & 0x8080));
    }
}

static void texts_that_share_a_place_are_told_apart(void **state)
{
    enum { MANY = 20000 };
    struct thing thing = {.name = "a"};
    size_t found = 0;

    (void)state;
    for (thing.offset = MANY; thing.offset < 2 * MANY; thing.offset++)
        put(&thing);
    for (thing.offset = MANY; thing.offset < 2 * MANY; thing.offset++) {
        encode(&thing);
        found += is_cached();
    }
    assert_in_range(found, 1000, MANY / 2);
}

static void another_table_gets_no_answer(void **state)
{
    struct thing thing = {.name = "a"};

    (void)state;
    put(&thing);
    assert_false(
        hf_field_cache_get(cache, fields + 1, text.data, text.size, &thing));
}

static void a_very_large_record_is_not_kept(void **state)
{
    struct thing thing = {.name = "a"};

    (void)state;
    for (size_t size = 1; size < sizeof(thing.note); size++) {
        thing.note[size - 1] = 'x';
        put(&thing);
        assert_true(is_cached() ? size < 2048 : size > 2000);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_what_the_text_has_comes_back),
        TEST(any_two_bytes_come_back_as_parsed_or_not_at_all),
        TEST(texts_that_share_a_place_are_told_apart),
        TEST(another_table_gets_no_answer),
        TEST(a_very_large_record_is_not_kept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
