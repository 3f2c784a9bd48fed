/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the time fields of crontab lines; see api/expression.h. */
#include "api/expression.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/words.h"

enum { MINUTES_PER_DAY = 24 * 60, NUMBER_MAX = 999999 };

static const struct hf_time_grammar plain;

static const struct range {
    unsigned first;
    unsigned last;
    const char *names; /* three letters for each value, from the first on */
    int64_t minutes;   /* the longest time from one value to the next */
} ranges[HF_TIME_FIELDS] = {
    [HF_TIME_MINUTE] = {0, 59, "", 1},
    [HF_TIME_HOUR] = {0, 23, "", 60},
    [HF_TIME_DAY] = {1, 31, "", MINUTES_PER_DAY},
    [HF_TIME_MONTH] = {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec",
                       INT64_C(31) * MINUTES_PER_DAY},
    [HF_TIME_WEEKDAY] = {0, 7, "sunmontuewedthufrisat", MINUTES_PER_DAY},
};

/* One field, while it is read. */
struct field {
    const struct hf_time_grammar *grammar;
    enum hf_time_field index;
    const char *rest;
    struct range range;
    uint64_t values;
    bool has_star;
    unsigned spread;
};

/* One item of a field's list. */
struct item {
    unsigned first;
    unsigned last;
    unsigned step;
};

static uint64_t bit(unsigned value)
{
    return UINT64_C(1) << value;
}

/* Return the bits of all values of a field, with Sunday as 0. */
static uint64_t all_of(const struct field *field)
{
    unsigned last = field->index == HF_TIME_WEEKDAY ? 6 : field->range.last;

    return bit(last + 1) - bit(field->range.first);
}

/* ---- reading ------------------------------------------------------------- */

static bool read_number(const char **text, unsigned *number)
{
    unsigned long value;
    char *end;

    if (!isdigit((unsigned char)**text))
        return false;
    value = strtoul(*text, &end, 10);
    *number = (unsigned)value;
    *text = end;
    return value <= NUMBER_MAX && !isalpha((unsigned char)*end);
}

static bool read_value(struct field *field, unsigned *value)
{
    const char *names = field->range.names;

    for (*value = field->range.first; *names; names += 3, ++*value) {
        if (strncasecmp(field->rest, names, 3) == 0) {
            field->rest += 3;
            return !isalnum((unsigned char)*field->rest);
        }
    }
    return read_number(&field->rest, value);
}

static bool is_in_range(const struct field *field, unsigned value)
{
    return value >= field->range.first && value <= field->range.last;
}

static bool add_wrapping(struct field *field, struct item item)
{
    unsigned first = field->range.first;
    unsigned count = field->range.last - first + 1, length;

    if (item.first < first || !is_in_range(field, item.last))
        return false;
    item.first = (item.first - first) % count;
    length = (item.last - first + count - item.first) % count;
    for (unsigned i = 0; i <= length; i += item.step)
        field->values |= bit(first + (item.first + i) % count);
    return true;
}

static bool add_item(struct field *field, struct item item)
{
    const struct hf_time_grammar *grammar = field->grammar;

    if (grammar->reversed == HF_REVERSED_WRAPS)
        return add_wrapping(field, item);
    if (grammar->reversed == HF_REVERSED_IS_INVALID && item.first > item.last) {
        if (field->index != HF_TIME_WEEKDAY || item.last)
            return false;
        item.last = field->range.last;
    }
    if (!grammar->has_loose_ends &&
        !(is_in_range(field, item.first) && is_in_range(field, item.last)))
        return false;
    for (unsigned value = item.first; value <= item.last; value += item.step) {
        if (!is_in_range(field, value))
            return false;
        field->values |= bit(value);
    }
    return true;
}

/* Read what follows the ~ of A~B. Both values are optional. */
static bool read_random(struct field *field, unsigned first)
{
    unsigned last = field->range.last;

    if ((isalnum((unsigned char)*field->rest) && !read_value(field, &last)) ||
        first > last || !is_in_range(field, last))
        return false;
    field->spread = MAX(field->spread, last - first);
    return add_item(field, (struct item){first, first, 1});
}

static bool read_step(struct field *field, unsigned *step)
{
    if (!read_number(&field->rest, step))
        return false;
    if (!*step && field->grammar->has_loose_steps)
        *step = NUMBER_MAX;
    return *step != 0;
}

static bool read_item(struct field *field)
{
    const struct hf_time_grammar *grammar = field->grammar;
    struct item item = {field->range.first, field->range.last, 1};
    bool is_range = hf_accept(&field->rest, "*");

    if (!is_range) {
        if (!(grammar->has_random && *field->rest == '~') &&
            !read_value(field, &item.first))
            return false;
        if (grammar->has_random && hf_accept(&field->rest, "~"))
            return read_random(field, item.first);
        item.last = item.first;
        is_range = hf_accept(&field->rest, "-");
        if (is_range && !read_value(field, &item.last))
            return false;
    }
    if (hf_accept(&field->rest, "/") &&
        !((is_range || grammar->has_loose_steps) &&
          read_step(field, &item.step)))
        return false;
    return add_item(field, item);
}

static bool read_field(const struct hf_time_grammar *grammar,
                       enum hf_time_field index, const char *text,
                       struct field *field)
{
    *field = (struct field){.grammar = grammar,
                            .index = index,
                            .rest = text,
                            .range = ranges[index],
                            .has_star = *text == '*'};
    if (grammar->counts_from_zero && index == HF_TIME_DAY)
        field->range.first = 0;
    if (grammar->counts_from_zero && index == HF_TIME_WEEKDAY)
        field->range.last = 6;
    do {
        if (!read_item(field))
            return false;
    } while (hf_accept(&field->rest, ","));
    if (grammar->skips_rest)
        field->rest += strcspn(field->rest, " ");
    /* Both 0 and 7 mean Sunday. */
    if (index == HF_TIME_WEEKDAY)
        field->values = (field->values | field->values >> 7) & all_of(field);
    if (grammar->days_count_by_values &&
        (index == HF_TIME_DAY || index == HF_TIME_WEEKDAY))
        field->has_star = field->values == all_of(field);
    field->range = ranges[index];
    field->values &= all_of(field);
    return true;
}

static bool read_fields(const struct hf_time_grammar *grammar,
                        const char **text, struct hf_expression *to)
{
    *to = (struct hf_expression){.spread_minutes = 0};
    for (enum hf_time_field i = 0; i < HF_TIME_FIELDS; i++) {
        struct field field;

        if ((i && !hf_accept(text, " ")) ||
            !read_field(grammar, i, *text, &field))
            return false;
        *text = field.rest;
        to->values[i] = field.values;
        to->has_star[i] = field.has_star;
        to->spread_minutes += field.spread * field.range.minutes;
    }
    return true;
}

bool hf_expression_read(const char **text, struct hf_expression *to)
{
    static const char *const words[][2] = {
        {"@yearly", "0 0 1 1 *"},  {"@annually", "0 0 1 1 *"},
        {"@monthly", "0 0 1 * *"}, {"@weekly", "0 0 * * 0"},
        {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
        {"@hourly", "0 * * * *"},
    };

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        const char *fields = words[i][1];

        if (hf_accept(text, words[i][0]))
            return read_fields(&plain, &fields, to);
    }
    return read_fields(&plain, text, to);
}

/* ---- translating --------------------------------------------------------- */

static void print_values(uint64_t values, const char *separator,
                         struct hf_buf *to)
{
    for (unsigned first = 0; values >> first; first++) {
        unsigned last = first;

        if (!(values & bit(first)))
            continue;
        while (values & bit(last + 1))
            last++;
        (void)hf_buf_printf(to, "%s%u", separator, first);
        if (last > first)
            (void)hf_buf_printf(to, "-%u", last);
        separator = ",";
        first = last;
    }
}

/* `text` is at the field as it was written. */
static void print_field(const struct hf_expression *expression,
                        enum hf_time_field index, const char *text,
                        struct hf_buf *to)
{
    uint64_t values = expression->values[index];
    bool has_star = expression->has_star[index];
    struct field field;

    if (read_field(&plain, index, text, &field) && field.values == values &&
        field.has_star == has_star && (!*field.rest || *field.rest == ' ')) {
        (void)hf_buf_add(to, text, (size_t)(field.rest - text));
    } else if (!values) {
        (void)hf_buf_add_str(to, "2-1");
    } else if (!has_star) {
        print_values(values, "", to);
    } else if (values == all_of(&field)) {
        (void)hf_buf_add_str(to, "*");
    } else {
        /* The asterisk has a meaning of its own. This is the first value. */
        (void)hf_buf_add_str(to, "*/60");
        print_values(values & ~bit(field.range.first), ",", to);
    }
}

bool hf_expression_translate(const struct hf_time_grammar *grammar,
                             const char *text, struct hf_buf *to,
                             int64_t *spread_minutes)
{
    struct hf_expression expression;
    const char *end = text;
    bool is_word = *text == '@';

    if (!(is_word ? hf_expression_read(&end, &expression)
                  : read_fields(grammar, &end, &expression)) ||
        *end)
        return false;
    *spread_minutes = expression.spread_minutes;
    if (is_word)
        (void)hf_buf_add_str(to, text);
    for (enum hf_time_field i = 0; !is_word && i < HF_TIME_FIELDS; i++) {
        print_field(&expression, i, text, to);
        text += strcspn(text, " ");
        if (*text)
            (void)hf_buf_add(to, text++, 1);
    }
    return true;
}
