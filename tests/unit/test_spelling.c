/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests base/spelling.h: the edit distance behind "did you mean" suggestions.
 */
#include "base/spelling.h"

#include <string.h>

#include "tests/lib/cmocka_all.h"

static unsigned int edits(const char *a, const char *b, unsigned int limit)
{
    struct hf_spelling spelling = {
        .word = a, .best = "", .distance = limit + 1};

    hf_spelling_offer(&spelling, b);
    return spelling.distance;
}

static void distance(const char *a, const char *b, unsigned int wanted)
{
    assert_int_equal(edits(a, b, 9), wanted);
    assert_int_equal(edits(b, a, 9), wanted);
}

static void each_typo_counts_as_one_edit(void **state)
{
    (void)state;
    distance("", "", 0);
    distance("wait", "wait", 0);
    distance("wait", "waitt", 1);
    distance("wait", "wai", 1);
    distance("wait", "walt", 1);
    distance("wait", "wiat", 1);
    distance("wait", "", 4);
    distance("kitten", "sitting", 3);
    distance("leftover", "left-over", 1);
    distance("abcdef", "badcfe", 3);
}

static void a_distance_is_counted_only_up_to_the_limit(void **state)
{
    (void)state;
    assert_int_equal(edits("abc", "xyz", 2), 3);
    assert_int_equal(edits("abc", "xyz", 3), 3);
    assert_int_equal(edits("abc", "xyz", 0), 1);
}

static void very_long_words_are_near_nothing(void **state)
{
    char word[65];

    (void)state;
    memset(word, 'a', sizeof(word));
    word[64] = '\0';
    assert_int_equal(edits(word, word, 3), 4);
    word[63] = '\0';
    assert_int_equal(edits(word, word, 3), 0);
}

static void suggests(const char *word, const char *wanted)
{
    const char *const known[] = {"wait", "watch", "max-run", "nonblock", "s"};
    struct hf_spelling spelling;

    hf_spelling_begin(&spelling, word);
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
        hf_spelling_offer(&spelling, known[i]);
    if (wanted)
        assert_string_equal(spelling.best, wanted);
    else
        assert_null(spelling.best);
}

static void the_nearest_word_is_suggested_if_it_is_near(void **state)
{
    (void)state;
    suggests("wiat", "wait");
    suggests("wathc", "watch");
    suggests("maxrun", "max-run");
    suggests("nonblcok", "nonblock");
    suggests("nonblocking", "nonblock");
    suggests("lockfile", NULL);
    suggests("max-runtime", "max-run");
    suggests("nonb", "nonblock");
    suggests("waitress", "wait");
    suggests("ma", NULL);
    suggests("sum", NULL);
    suggests("zzzz", NULL);
    suggests("wxyz", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_typo_counts_as_one_edit),
        cmocka_unit_test(a_distance_is_counted_only_up_to_the_limit),
        cmocka_unit_test(very_long_words_are_near_nothing),
        cmocka_unit_test(the_nearest_word_is_suggested_if_it_is_near),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
