/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and prints durations; see base/duration.h. */
#include "base/duration.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NS_PER_S INT64_C(1000000000)

struct unit {
    const char *name;
    int64_t ns;
};

/*
 * The units from the largest to the smallest, which is the order in which they
 * must be written.
 */
static const struct unit units[] = {
    {"d", 86400 * NS_PER_S}, {"h", 3600 * NS_PER_S}, {"m", 60 * NS_PER_S},
    {"s", NS_PER_S},         {"ms", 1000000},
};

enum { UNITS = sizeof(units) / sizeof(units[0]), SECONDS = 3 };

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* A decimal number: its integer part, and the digits of its fraction. */
struct number {
    int64_t whole;
    const char *fraction;
    size_t fraction_digits;
};

/*
 * Read a number at *at, and advance *at past it. Returns false if there is no
 * number, or if it is too large.
 */
static bool read_number(const char **at, struct number *number)
{
    const char *c = *at;
    size_t digits;

    number->whole = 0;
    number->fraction = c;
    for (; is_digit(*c); c++) {
        if (__builtin_mul_overflow(number->whole, 10, &number->whole) ||
            __builtin_add_overflow(number->whole, *c - '0', &number->whole))
            return false;
    }
    digits = (size_t)(c - *at);
    number->fraction_digits = 0;
    if (*c == '.') {
        number->fraction = ++c;
        while (is_digit(*c))
            c++;
        number->fraction_digits = (size_t)(c - number->fraction);
    }
    *at = c;
    return digits + number->fraction_digits > 0;
}

/*
 * Convert the fraction of a number to nanoseconds, rounded up. The loop starts
 * with the last digit and divides by ten at each step. Rounding down at each
 * step gives the same result as rounding down once at the end, and any
 * remainder on the way shows that the result must be rounded up.
 */
static int64_t fraction_ns(const struct number *number, int64_t unit_ns)
{
    int64_t ns = 0;
    bool has_more = false;

    for (size_t i = number->fraction_digits; i > 0; i--) {
        ns += (number->fraction[i - 1] - '0') * unit_ns;
        has_more |= ns % 10 != 0;
        ns /= 10;
    }
    return ns + has_more;
}

/*
 * Read a unit at *at that is not larger than units[first]. Returns its index,
 * or UNITS if there is no such unit.
 */
static size_t read_unit(const char **at, size_t first)
{
    size_t length = strspn(*at, "abcdefghijklmnopqrstuvwxyz");

    for (size_t i = first; i < UNITS; i++) {
        if (strlen(units[i].name) == length &&
            strncmp(units[i].name, *at, length) == 0) {
            *at += length;
            return i;
        }
    }
    return UNITS;
}

enum verdict { RIGHT, MALFORMED, TOO_LONG };

/*
 * Read a number with its unit at *at, and add it to *sum in nanoseconds.
 * *next_unit is the index of the largest unit that is still allowed; it is
 * advanced past the unit that was read.
 */
static enum verdict read_part(const char **at, bool is_first, size_t *next_unit,
                              int64_t *sum)
{
    struct number number;
    size_t unit = SECONDS;
    int64_t ns;

    if (!is_digit(**at) && **at != '.')
        return MALFORMED;
    if (!read_number(at, &number))
        return is_digit(**at) ? TOO_LONG : MALFORMED;
    /* A number without a unit is in seconds. That is allowed only if the number
     * is the whole text, so "1m30" is malformed. */
    if (**at || !is_first)
        unit = read_unit(at, *next_unit);
    if (unit == UNITS)
        return MALFORMED;
    *next_unit = unit + 1;
    if (__builtin_mul_overflow(number.whole, units[unit].ns, &ns) ||
        __builtin_add_overflow(ns, fraction_ns(&number, units[unit].ns), &ns) ||
        __builtin_add_overflow(*sum, ns, sum) || *sum == INT64_MAX)
        return TOO_LONG;
    return RIGHT;
}

enum hf_err hf_duration_parse(const char *text, struct hf_duration *duration,
                              struct hf_error *error)
{
    const char *at = text;
    size_t next_unit = 0;
    int64_t sum = 0;
    enum verdict verdict;

    do {
        verdict = read_part(&at, at == text, &next_unit, &sum);
    } while (verdict == RIGHT && *at);
    if (verdict == TOO_LONG)
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%.64s\" is too long: the maximum is 292 years",
                            text);
    if (verdict == MALFORMED)
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%.64s\" is not a duration: use for example 90, "
                            "1.5s, 500ms, 1h30m, 2h or 1d",
                            text);
    duration->ns = sum;
    return HF_ERR_OK;
}

struct hf_duration_text hf_duration_print(struct hf_duration duration)
{
    struct hf_duration_text out = {"forever"};
    uint64_t rest =
        duration.ns < 0 ? -(uint64_t)duration.ns : (uint64_t)duration.ns;
    size_t used = 0;
    uint64_t fraction;

    if (duration.ns == INT64_MAX)
        return out;
    if (duration.ns < 0)
        out.text[used++] = '-';
    out.text[used] = '\0';
    if (rest > 0 && rest < (uint64_t)NS_PER_S && rest % 1000000 == 0) {
        snprintf(out.text + used, sizeof(out.text) - used, "%" PRIu64 "ms",
                 rest / 1000000);
        return out;
    }
    for (size_t i = 0; i < SECONDS; i++) {
        uint64_t whole = rest / (uint64_t)units[i].ns;

        rest %= (uint64_t)units[i].ns;
        if (whole > 0)
            used += (size_t)snprintf(out.text + used, sizeof(out.text) - used,
                                     "%" PRIu64 "%s", whole, units[i].name);
    }
    if (rest == 0 && used > (duration.ns < 0 ? 1 : 0))
        return out;
    used += (size_t)snprintf(out.text + used, sizeof(out.text) - used,
                             "%" PRIu64, rest / (uint64_t)NS_PER_S);
    fraction = rest % (uint64_t)NS_PER_S;
    if (fraction > 0) {
        used += (size_t)snprintf(out.text + used, sizeof(out.text) - used,
                                 ".%09" PRIu64, fraction);
        while (out.text[used - 1] == '0')
            used--;
    }
    snprintf(out.text + used, sizeof(out.text) - used, "s");
    return out;
}

struct hf_duration_text hf_age_print(int64_t ms)
{
    int64_t seconds = ms / 1000;
    int64_t minutes = seconds / 60;
    int64_t hours = minutes / 60;
    struct hf_duration_text age;

    if (minutes == 0)
        snprintf(age.text, sizeof(age.text), "%" PRId64 "s", seconds);
    else if (hours == 0)
        snprintf(age.text, sizeof(age.text), "%" PRId64 "m%02ds", minutes,
                 (int)(seconds % 60));
    else if (hours < 24)
        snprintf(age.text, sizeof(age.text), "%" PRId64 "h%02dm", hours,
                 (int)(minutes % 60));
    else
        snprintf(age.text, sizeof(age.text), "%" PRId64 "d%02dh", hours / 24,
                 (int)(hours % 24));
    return age;
}
