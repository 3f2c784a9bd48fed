/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how `lockctl shell` splits a line into words, and what it completes. */
#include <stdio.h>
#include <string.h>

#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/options/options.h"
#include "cmd/lockctl/shell/completion.h"
#include "tests/lib/cmocka_all.h"

/* ---- words --------------------------------------------------------------- */

/*
 * Check how `line` is split. `wanted` is the expected words, joined with '|'.
 */
static void is_split(const char *line, const char *wanted)
{
    struct shell_words words;
    struct hf_error error;
    char got[256] = "";
    size_t i;

    assert_int_equal(shell_words_split(&words, line, strlen(line), &error),
                     HF_ERR_OK);
    for (i = 0; i < words.count; i++)
        snprintf(got + strlen(got), sizeof(got) - strlen(got), "%s%s",
                 i ? "|" : "", words.words[i]);
    assert_null(words.words[words.count]);
    assert_string_equal(got, wanted);
    shell_words_clear(&words);
}

static void blanks_separate_words(void **state)
{
    (void)state;
    is_split("", "");
    is_split("  \t ", "");
    is_split("a", "a");
    is_split("  show   t/n/k\t--json ", "show|t/n/k|--json");
}

static void quotes_and_backslashes_keep_blanks_in(void **state)
{
    (void)state;
    is_split("--reason 'a b' c", "--reason|a b|c");
    is_split("\"a b\"c d\\ e", "a bc|d e");
    is_split("'it''s' \"'\" '\\'", "its|'|\\");
    is_split("'' x", "|x");
}

static void nothing_is_expanded(void **state)
{
    (void)state;
    is_split("$HOME * ~ `id`", "$HOME|*|~|`id`");
}

static void a_line_without_its_end_is_refused(void **state)
{
    static const char *const lines[] = {"a 'b", "\"", "a\\"};
    size_t i;

    (void)state;
    for (i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        struct shell_words words;
        struct hf_error error;

        assert_int_equal(
            shell_words_split(&words, lines[i], strlen(lines[i]), &error),
            HF_ERR_USAGE);
        shell_words_clear(&words);
    }
}

static void too_many_words_are_refused(void **state)
{
    struct shell_words words;
    struct hf_error error;
    char line[2 * SHELL_WORDS_MAX + 2];

    (void)state;
    memset(line, ' ', sizeof(line));
    for (size_t i = 0; i < sizeof(line); i += 2)
        line[i] = 'x';
    assert_int_equal(
        shell_words_split(&words, line, 2 * SHELL_WORDS_MAX, &error),
        HF_ERR_OK);
    assert_int_equal(words.count, SHELL_WORDS_MAX);
    shell_words_clear(&words);
    assert_int_equal(shell_words_split(&words, line, sizeof(line), &error),
                     HF_ERR_USAGE);
    shell_words_clear(&words);
}

/* ---- completion ---------------------------------------------------------- */

/*
 * Check the completion of the word `text` after `line`. `wanted` lists the
 * offered words, each followed by a blank. `due` is the expected kind of
 * further candidates, which the shell has to look up: keys, classes, files or
 * none. `rest` is the expected prefix for that lookup, or NULL to skip this
 * check.
 */
static void offers(const char *line, const char *text, const char *wanted,
                   enum hf_opt_offer due, const char *rest)
{
    struct shell_words words;
    struct hf_completion offer;
    struct hf_error error;
    char got[512] = "";
    char *at;

    assert_int_equal(shell_words_split(&words, line, strlen(line), &error),
                     HF_ERR_OK);
    shell_offer_find(&lockctl_tool, &words, text, &offer);
    if (offer.list.size)
        snprintf(got, sizeof(got), "%s", offer.list.data);
    for (at = got; *at; at++)
        *at = *at == '\n' ? ' ' : *at;
    assert_string_equal(got, wanted);
    assert_int_equal(offer.due, due);
    if (rest)
        assert_string_equal(offer.rest, rest);
    hf_buf_clear(&offer.list);
    shell_words_clear(&words);
}

static void commands_come_first(void **state)
{
    (void)state;
    offers("", "",
           "help exit quit jobs history show run freeze thaw forget doctor "
           "ls is-holder watch report release force-release approve requests "
           "cron quota class policy config notify login logout shell "
           "join-token "
           "host epoch cluster ",
           HF_OFFER_NOTHING, "");
    offers("", "sh", "show shell ", HF_OFFER_NOTHING, "sh");
    offers("", "comp", "", HF_OFFER_NOTHING, NULL);
    offers("--store /x", "ep", "epoch ", HF_OFFER_NOTHING, NULL);
}

static void a_group_has_second_words(void **state)
{
    (void)state;
    offers("class", "", "ls lint show ", HF_OFFER_NOTHING, NULL);
    offers("epoch", "a", "advance ", HF_OFFER_NOTHING, NULL);
    offers("help class", "li", "lint ", HF_OFFER_NOTHING, NULL);
    offers("nonsense", "", "", HF_OFFER_NOTHING, NULL);
}

static void operands_are_offered_after_a_command(void **state)
{
    (void)state;
    offers("show", "t/n", "", HF_OFFER_KEY, "t/n");
    offers("show --json", "", "", HF_OFFER_KEY, "");
    offers("release --token 5", "k", "", HF_OFFER_KEY, "k");
    offers("class show", "b", "", HF_OFFER_CLASS, "b");
    offers("epoch show", "b", "", HF_OFFER_NOTHING, NULL);
    offers("help show", "b", "", HF_OFFER_NOTHING, NULL);
}

static void options_are_offered_after_a_dash(void **state)
{
    (void)state;
    offers("release", "--",
           "--token --dry-run --store --cluster --json --help --help-all "
           "--version ",
           HF_OFFER_NOTHING, NULL);
    offers("", "--s", "--store ", HF_OFFER_NOTHING, NULL);
    offers("ls", "--token", "", HF_OFFER_NOTHING, NULL);
}

static void values_are_offered_for_both_forms_of_an_option(void **state)
{
    (void)state;
    offers("class ls --classes", "/et", "", HF_OFFER_FILE, "/et");
    offers("class ls", "--classes=/et", "", HF_OFFER_FILE, "/et");
    offers("ls --sort", "a", "age ", HF_OFFER_NOTHING, NULL);
    offers("ls", "--sort=",
           "--sort=key --sort=age --sort=waiting "
           "--sort=lease ",
           HF_OFFER_NOTHING, NULL);
    offers("ls", "--sort=wa", "--sort=waiting ", HF_OFFER_NOTHING, NULL);
    offers("release --token", "5", "", HF_OFFER_NOTHING, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blanks_separate_words),
        cmocka_unit_test(quotes_and_backslashes_keep_blanks_in),
        cmocka_unit_test(nothing_is_expanded),
        cmocka_unit_test(a_line_without_its_end_is_refused),
        cmocka_unit_test(too_many_words_are_refused),
        cmocka_unit_test(commands_come_first),
        cmocka_unit_test(a_group_has_second_words),
        cmocka_unit_test(operands_are_offered_after_a_command),
        cmocka_unit_test(options_are_offered_after_a_dash),
        cmocka_unit_test(values_are_offered_for_both_forms_of_an_option),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
