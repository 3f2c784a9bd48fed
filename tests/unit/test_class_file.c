/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the parser of class files, which define the rules for a class of locks:
 * their fields, defaults and error messages.
 */
#include "service/class_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tests/lib/cmocka_all.h"

#define FILE_NAME "/etc/holdfast/classes.d/nightly.yaml"

static enum hf_err parse(const char *text, struct hf_class *class,
                         struct hf_error *error)
{
    return hf_class_parse("nightly", FILE_NAME, text, strlen(text), class, NULL,
                          error);
}

/*
 * Check that `text` is refused, and that the message is the file's name
 * followed by `sentence`.
 */
static void is_refused(const char *text, const char *sentence)
{
    struct hf_class class = {.name = "untouched"};
    struct hf_error error = {.text = ""};
    char whole[HF_ERROR_TEXT_MAX];

    assert_int_equal(parse(text, &class, &error), HF_ERR_CONFIG);
    assert_int_equal(error.code, HF_ERR_CONFIG);
    snprintf(whole, sizeof(whole), FILE_NAME ":%s", sentence);
    assert_string_equal(error.text, whole);
    assert_string_equal(class.name, "untouched");
}

static struct hf_class read_class(const char *text)
{
    struct hf_class class;
    struct hf_error error = {.text = ""};

    if (parse(text, &class, &error))
        fail_msg("%s", error.text);
    return class;
}

static void every_field_is_read(void **state)
{
    struct hf_class class = read_class("# nightly work\n"
                                       "ttl:\n"
                                       "  min: 10\n"
                                       "  default: 90s\n"
                                       "  max: 1h30m\n"
                                       "mode: exclusive\n"
                                       "wait: {default: 500ms, max: 2h}\n"
                                       "max_run: 6h\n"
                                       "key: 'ops/nightly/{host}/{user}'\n"
                                       "enforcement: advisory\n"
                                       "quorum_loss: closed\n");

    (void)state;
    assert_string_equal(class.name, "nightly");
    assert_int_equal(class.ttl_min_ms, 10000);
    assert_int_equal(class.ttl_default_ms, 90000);
    assert_int_equal(class.ttl_max_ms, 5400000);
    assert_false(class.shared);
    assert_int_equal(class.wait_default_ms, 500);
    assert_int_equal(class.wait_max_ms, 7200000);
    assert_int_equal(class.hold_max_ms, 21600000);
    assert_string_equal(class.key, "ops/nightly/{host}/{user}");
}

static void omitted_fields_have_the_values_of_batch(void **state)
{
    struct hf_class class = read_class("{}");

    (void)state;
    assert_string_equal(class.name, "nightly");
    assert_string_equal(class.key, "local/nightly/{command path}");
    memcpy(class.name, hf_class_default.name, sizeof(class.name));
    memcpy(class.key, hf_class_default.key, sizeof(class.key));
    assert_memory_equal(&class, &hf_class_default, sizeof(class));
}

static void the_table_lists_the_defaults_that_are_used(void **state)
{
    struct hf_class class = read_class("{}");
    const struct hf_class_field *field;

    (void)state;
    for (field = hf_class_fields; field->path; field++) {
        struct hf_buf text;

        if (!field->standard)
            continue;
        hf_buf_init(&text, 1000);
        assert_int_equal(hf_class_field_print(field, &class, &text), HF_ERR_OK);
        assert_string_equal(text.data, field->standard);
        hf_buf_clear(&text);
    }
}

static void unknown_words_are_errors_with_a_suggestion(void **state)
{
    (void)state;
    is_refused("mode: shared\ntll: {min: 5s}\n",
               "2:1: \"tll\" is not a field of a class; did you mean \"ttl\"?");
    is_refused("ttl: {default: 5s,\n      maxx: 5m}\n",
               "2:7: \"ttl.maxx\" is not a field of a class; did you mean "
               "\"max\"?");
    is_refused("colour: red\n", "1:1: \"colour\" is not a field of a class");
    is_refused("mode: share\n",
               "1:7: mode: \"share\" is not valid; use one of: exclusive "
               "shared");
}

static void a_path_with_its_dot_is_no_field(void **state)
{
    (void)state;
    is_refused("ttl.min: 5s\n", "1:1: \"ttl.min\" is not a field of a class; "
                                "did you mean \"ttl\"?");
}

static void a_name_in_the_file_is_refused(void **state)
{
    (void)state;
    is_refused("name: nightly\n",
               "1:1: the name of a class is that of its file: remove name");
    is_refused("class: nightly\n",
               "1:1: the name of a class is that of its file: remove class");
}

static void unsupported_fields_are_refused_by_name(void **state)
{
    (void)state;
    is_refused("queue: durable\n",
               "1:1: \"queue\" is not a field of a class: remove the line");
    is_refused(
        "mode: shared\nlock_delay: {a: b}\n",
        "2:1: \"lock_delay\" is not a field of a class: remove the line");
}

static void unsupported_values_are_refused(void **state)
{
    (void)state;
    is_refused(
        "enforcement: fenced\nquorum_loss: open\n",
        "2:14: quorum_loss: a fence refuses a job without a token; use closed");
}

static void a_waiver_ends_with_its_last_day(void **state)
{
    (void)state;
    for (int n = 0; n < 100 * 14 * 33; n++) {
        int year = n / 33 / 14, month = n / 33 % 14, day = n % 33;
        struct tm date = {
            .tm_year = 100 + year, .tm_mon = month - 1, .tm_mday = day};
        int64_t end = (int64_t)timegm(&date) + 86400;
        struct hf_waiver waiver = {.owner = ""};

        snprintf(waiver.expires, sizeof(waiver.expires), "20%02d-%02d-%02d",
                 year, month, day);
        assert_int_equal(hf_waiver_end(&waiver),
                         date.tm_mon == month - 1 && date.tm_mday == day ? end
                                                                         : 0);
    }
}

static void times_have_bounds(void **state)
{
    (void)state;
    is_refused("ttl: {min: 999ms}\n",
               "1:12: ttl.min: 999ms is out of range (1s to 1d)");
    is_refused("ttl: {max: 25h}\n",
               "1:12: ttl.max: 25h is out of range (1s to 1d)");
    is_refused("wait: {max: 366d}\n",
               "1:13: wait.max: 366d is out of range (0s to 365d)");
    is_refused("max_run: 0\n", "1:10: max_run: 0 is out of range (1s to 365d)");
}

static void invalid_times_are_reported_with_their_position(void **state)
{
    struct hf_class class;
    struct hf_error error;
    static const char *const bad[] = {"-5s", "5 apples", "''", "1e3",
                                      "forever"};

    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        char text[64];
        const char *start = FILE_NAME ":1:10: max_run: ";

        snprintf(text, sizeof(text), "max_run: %s\n", bad[i]);
        assert_int_equal(parse(text, &class, &error), HF_ERR_CONFIG);
        assert_memory_equal(error.text, start, strlen(start));
    }
}

static void times_that_contradict_each_other_are_refused(void **state)
{
    (void)state;
    is_refused("ttl: {min: 2m}\n",
               "1:12: ttl.min (2m) is longer than ttl.default (1m by default)");
    is_refused("ttl: {default: 30s, max: 20s}\n",
               "1:26: ttl.default (30s) is longer than ttl.max (20s)");
    is_refused("ttl:\n  max: 30s\n", "2:8: ttl.default (1m by default) is "
                                     "longer than ttl.max (30s)");
    is_refused("wait: {default: 2h, max: 1h}\n",
               "1:26: wait.default (2h) is longer than wait.max (1h)");
}

static void values_of_the_wrong_type_are_refused(void **state)
{
    (void)state;
    is_refused("ttl: 30s\n",
               "1:6: ttl takes a mapping, such as ttl: {min: 5s}");
    is_refused("mode: [shared]\n", "1:7: mode takes one value");
    is_refused("- mode\n", "1:1: a class is a mapping of fields, such as "
                           "\"ttl: {default: 1m}\"");
    is_refused("mode:\n",
               "1:6: mode: \"\" is not valid; use one of: exclusive shared");
}

static void a_template_that_makes_no_key_is_refused(void **state)
{
    struct hf_class class;
    struct hf_error error;
    const char *start = FILE_NAME ":1:6: key: ";
    char text[400];
    char lots[300];

    (void)state;
    assert_int_equal(parse("key: 'a/b/{colour}'\n", &class, &error),
                     HF_ERR_CONFIG);
    assert_memory_equal(error.text, start, strlen(start));
    assert_int_equal(parse("key: 'a b/c/d'\n", &class, &error), HF_ERR_CONFIG);
    assert_memory_equal(error.text, start, strlen(start));
    memset(lots, 'a', sizeof(lots));
    lots[sizeof(lots) - 1] = '\0';
    snprintf(text, sizeof(text), "key: t/n/%s\n", lots);
    is_refused(text, "1:6: key: longer than 256 bytes");
}

static void a_name_that_is_no_class_name_is_refused(void **state)
{
    static const char *const names[] = {"", "Nightly", "../batch", "9to5"};
    struct hf_class class;
    struct hf_error error;

    (void)state;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        assert_int_equal(
            hf_class_parse(names[i], FILE_NAME, "{}", 2, &class, NULL, &error),
            HF_ERR_USAGE);
}

static void a_read_class_is_printed_as_a_file_says_it(void **state)
{
    struct hf_class class = read_class("mode: exclusive\nmax_run: 90\n");
    const struct hf_class_field *field;
    struct hf_buf text;

    (void)state;
    hf_buf_init(&text, 1000);
    for (field = hf_class_fields; field->path; field++) {
        if (strcmp(field->path, "mode") != 0 &&
            strcmp(field->path, "max_run") != 0)
            continue;
        assert_int_equal(hf_class_field_print(field, &class, &text), HF_ERR_OK);
        assert_int_equal(hf_buf_add_str(&text, " "), HF_ERR_OK);
    }
    class.hold_max_ms = 0;
    for (field = hf_class_fields; field->path; field++) {
        if (strcmp(field->path, "max_run") == 0)
            assert_int_equal(hf_class_field_print(field, &class, &text),
                             HF_ERR_OK);
    }
    assert_string_equal(text.data, "exclusive 1m30s none");
    hf_buf_clear(&text);
}

static void names_fit_whole_or_with_a_star(void **state)
{
    static const char names[] = "unix:1000 unix:alice group:27 cert:web12";

    (void)state;
    assert_true(hf_names_match("unix:alice", names));
    assert_true(hf_names_match("unix:bob group:27", names));
    assert_true(hf_names_match("cert:web*", names));
    assert_true(hf_names_match("*", names));
    assert_false(hf_names_match("unix:ali", names));
    assert_false(hf_names_match("unix:alices", names));
    assert_false(hf_names_match("group:2", names));
    assert_false(hf_names_match("cert:web1", names));
    assert_false(hf_names_match("", names));
    assert_false(hf_names_match("*", ""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_field_is_read),
        cmocka_unit_test(omitted_fields_have_the_values_of_batch),
        cmocka_unit_test(the_table_lists_the_defaults_that_are_used),
        cmocka_unit_test(unknown_words_are_errors_with_a_suggestion),
        cmocka_unit_test(a_path_with_its_dot_is_no_field),
        cmocka_unit_test(a_name_in_the_file_is_refused),
        cmocka_unit_test(unsupported_fields_are_refused_by_name),
        cmocka_unit_test(unsupported_values_are_refused),
        cmocka_unit_test(a_waiver_ends_with_its_last_day),
        cmocka_unit_test(times_have_bounds),
        cmocka_unit_test(invalid_times_are_reported_with_their_position),
        cmocka_unit_test(times_that_contradict_each_other_are_refused),
        cmocka_unit_test(values_of_the_wrong_type_are_refused),
        cmocka_unit_test(a_template_that_makes_no_key_is_refused),
        cmocka_unit_test(a_name_that_is_no_class_name_is_refused),
        cmocka_unit_test(a_read_class_is_printed_as_a_file_says_it),
        cmocka_unit_test(names_fit_whole_or_with_a_star),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
