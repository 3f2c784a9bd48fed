/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and formats points in time; see time_range.h. */
#include "cli/time_range.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/duration.h"

#define DIGITS "0123456789"
enum { DAY_S = 86400, TEXT_SIZE = 80 };

/* A day and a time of day as the user wrote them, before they are resolved to a
 * point in time. */
struct written {
    struct tm date; /* tm_mday is 0 if no date was written */
    int days_ago;   /* 0 for "today", 1 for "yesterday", otherwise -1 */
    bool is_tomorrow;
    int64_t day_ms; /* the time of day, since midnight */
    /* The unit of the last digit of the time of day, or 0 if only a day was
     * written. */
    int64_t unit_ms;
    /* If this is set, a time without a day means its next occurrence, not its
     * most recent one. */
    bool is_next;
    bool has_offset;
    int offset_s;
};

static bool skip(const char **at, const char *word)
{
    if (strncasecmp(*at, word, strlen(word)) != 0)
        return false;
    *at += strlen(word);
    return true;
}

/* Reads a number of `least` to `most` digits and advances *at. Returns -1 if
 * there are too few digits. */
static int read_digits(const char **at, int least, int most)
{
    int number = 0;
    int count = 0;

    for (; count < most && isdigit((unsigned char)**at); count++)
        number = 10 * number + *(*at)++ - '0';
    return count < least ? -1 : number;
}

static bool read_date(const char **at, struct tm *date)
{
    struct tm normal;

    date->tm_year = read_digits(at, 4, 4) - 1900;
    date->tm_mon = skip(at, "-") ? read_digits(at, 2, 2) - 1 : -1;
    date->tm_mday = skip(at, "-") ? read_digits(at, 2, 2) : -1;
    normal = *date;
    return timegm(&normal) >= 0 && normal.tm_mon == date->tm_mon &&
           normal.tm_mday == date->tm_mday;
}

static bool read_offset(const char **at, struct written *to)
{
    int sign = **at == '-' ? -1 : 1;
    int hours;
    int minutes;

    to->has_offset = true;
    if (skip(at, "Z") || skip(at, "UTC"))
        return true;
    if (!skip(at, "+") && !skip(at, "-"))
        return false;
    hours = read_digits(at, 2, 2);
    minutes = skip(at, ":") || **at ? read_digits(at, 2, 2) : 0;
    to->offset_s = sign * (hours * 3600 + minutes * 60);
    return hours >= 0 && hours < 24 && minutes >= 0 && minutes < 60;
}

static bool read_time(const char **at, struct written *to)
{
    int hour = read_digits(at, 1, 2);
    int minute = skip(at, ":") ? read_digits(at, 2, 2) : -1;
    bool has_second = skip(at, ":");
    int second = has_second ? read_digits(at, 2, 2) : 0;

    to->day_ms = (hour * 3600 + minute * 60 + second) * INT64_C(1000);
    to->unit_ms = has_second ? 1000 : 60000;
    if (has_second && (skip(at, ".") || skip(at, ","))) {
        while (to->unit_ms > 1 && isdigit((unsigned char)**at)) {
            to->unit_ms /= 10;
            to->day_ms += to->unit_ms * read_digits(at, 1, 1);
        }
        *at += strspn(*at, DIGITS);
    }
    (void)skip(at, " ");
    return hour >= 0 && hour < 24 && minute >= 0 && minute < 60 &&
           second >= 0 && second < 60 && (!**at || read_offset(at, to));
}

static bool read_written(const char *at, struct written *to)
{
    if (skip(&at, "today"))
        to->days_ago = 0;
    else if (skip(&at, "yesterday"))
        to->days_ago = 1;
    else if (skip(&at, "tomorrow"))
        to->is_tomorrow = true;
    else if (strspn(at, DIGITS) != 4)
        return read_time(&at, to) && !*at;
    else if (!read_date(&at, &to->date))
        return false;
    return !*at ||
           ((skip(&at, " ") || skip(&at, "T")) && read_time(&at, to) && !*at);
}

static int64_t offset_at(const struct written *written, time_t time)
{
    struct tm local;

    if (written->has_offset)
        return written->offset_s;
    return localtime_r(&time, &local) ? local.tm_gmtoff : 0;
}

/*
 * Finds the instants at which the clock showed the time `shown`, which is a
 * local time in seconds, encoded as if it were UTC. Returns the number of such
 * instants. That is normally 1, but 0 if a change of daylight saving time
 * skipped the time, and 2 if a change repeated it. mktime(3) would silently
 * guess in those two cases. Even for a skipped time, found[0] is set, using the
 * offset from before the change.
 */
static int find_instants(const struct written *written, time_t shown,
                         int64_t found[2])
{
    int count = 0;

    found[0] = found[1] = shown - offset_at(written, shown - DAY_S);
    for (int side = -DAY_S; side <= DAY_S; side += 2 * DAY_S) {
        time_t time = shown - offset_at(written, shown + side);

        if (time + offset_at(written, time) == shown &&
            (!count || found[0] != time))
            found[count++] = time;
    }
    return count;
}

static enum hf_err resolve(struct written *written, time_t now,
                           struct hf_time_range *range, struct hf_error *error)
{
    time_t shown_now = now + offset_at(written, now);
    time_t shown = shown_now - shown_now % DAY_S + written->day_ms / 1000;
    int64_t found[2];
    int count;

    if (written->date.tm_mday)
        shown = timegm(&written->date) + written->day_ms / 1000;
    else if (written->is_tomorrow)
        shown += DAY_S;
    else if (written->is_next && written->days_ago < 0)
        shown += shown <= shown_now ? DAY_S : 0;
    else if (written->days_ago > 0 ||
             (written->days_ago < 0 && shown > shown_now))
        shown -= DAY_S;
    count = find_instants(written, shown, found);
    if (written->unit_ms && count == 0)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "the clocks were put forward and skipped this time");
    if (written->unit_ms && count == 2)
        return hf_error_set(error, HF_ERR_USAGE,
                            "the clocks were put back and showed this time "
                            "twice; write \"%s\" or \"%s\"",
                            hf_local_time_print(found[0] * 1000).text,
                            hf_local_time_print(found[1] * 1000).text);
    range->first_ms = found[0] * 1000 + written->day_ms % 1000;
    range->last_ms = range->first_ms + written->unit_ms - 1;
    if (!written->unit_ms) {
        (void)find_instants(written, shown + DAY_S, found);
        range->last_ms = found[0] * 1000 - 1;
    }
    return HF_ERR_OK;
}

/* Copies `text` with single blanks between its words, and none around them. A
 * text that is too long for a time becomes "". */
static void tidy(const char *text, char to[TEXT_SIZE])
{
    size_t size = 0;

    for (bool has_gap = false; *text && size + 2 < TEXT_SIZE;) {
        /* Web pages and calendars put no-break spaces into times. */
        if (skip(&text, " ") || skip(&text, "\t") || skip(&text, "\r") ||
            skip(&text, "\n") || skip(&text, "\u00a0")) {
            has_gap = size > 0;
            continue;
        }
        if (has_gap)
            to[size++] = ' ';
        to[size++] = *text++;
        has_gap = false;
    }
    to[*text ? 0 : size] = '\0';
}

static bool is_number(const char *text)
{
    return *text && !text[strspn(text, DIGITS ".")];
}

/*
 * Parses "now", "90m ago", "in 90m" or "90m" as the milliseconds from now. The
 * last lies in the future if `is_next`. A bare number such as 18 is refused,
 * because the user probably meant 18:00.
 */
static bool read_distance(const char *text, bool is_next, int64_t *ms)
{
    bool has_in = skip(&text, "in ");
    size_t size = strcspn(text, " ");
    bool has_ago = !has_in && strcasecmp(text + size, " ago") == 0;
    struct hf_duration duration = {0};
    char number[TEXT_SIZE];

    snprintf(number, sizeof(number), "%.*s", (int)size, text);
    if (strcasecmp(text, "now") != 0 &&
        ((!has_ago && (text[size] || is_number(number))) ||
         hf_duration_parse(number, &duration, NULL)))
        return false;
    *ms = duration.ns / 1000000;
    if (has_ago || (!has_in && !is_next))
        *ms = -*ms;
    return true;
}

/* Returns what to write instead of a text that is not a time. */
static const char *advice_for(const char *text, bool is_next)
{
    const char *rest = text + strspn(text, DIGITS);
    const char *word = rest + strspn(rest, " ");
    const char *after_date = text;
    struct tm date = {0};
    bool has_date = read_date(&after_date, &date);

    if (*text == '@')
        return "after @ come the seconds since 1970, not milliseconds";
    if (!has_date && date.tm_mon >= 0 && date.tm_mday >= 0)
        return "there is no such day; the order is YYYY-MM-DD";
    if (!has_date && rest > text && strspn(rest, "-/.") &&
        strcspn(rest + 1, "-/.") < strcspn(rest + 1, " "))
        return "write the day as YYYY-MM-DD";
    if (is_number(text))
        return "add a unit, as in 18h, or minutes, as in 18:00";
    if (has_date || strchr(text, ':') || !strcasecmp(word, "am") ||
        !strcasecmp(word, "pm"))
        return "write HH:MM from 00:00 to 23:59; before it may come "
               "YYYY-MM-DD, today, yesterday or tomorrow, and after it Z or an "
               "offset such as +02:00";
    if (rest > text)
        return "write a duration in the units d, h, m and s, without blanks, "
               "as in 1h30m";
    return is_next ? "try 2h, 18:30, \"tomorrow 06:00\" or 2030-01-31T18:30"
                   : "try 90m, \"yesterday 02:13\" or 2026-06-01T02:13:00Z";
}

/* Parses every form of a time. `is_next` says that a duration, or a time of day
 * without a day, lies in the future. Errors: USAGE. */
static enum hf_err parse(const char *typed, int64_t now_ms, bool is_next,
                         struct hf_time_range *range, struct hf_error *error)
{
    struct written written = {.days_ago = -1, .is_next = is_next};
    struct hf_duration duration;
    char text[TEXT_SIZE];
    int64_t distance_ms;

    tzset();
    tidy(typed, text);
    if (read_distance(text, is_next, &distance_ms)) {
        range->first_ms = range->last_ms = now_ms + distance_ms;
    } else if (text[0] == '@' && is_number(text + 1) &&
               !hf_duration_parse(text + 1, &duration, NULL)) {
        range->first_ms = duration.ns / 1000000;
        range->last_ms = range->first_ms + (strchr(text, '.') ? 0 : 999);
    } else if (!read_written(text, &written)) {
        return hf_error_set(error, HF_ERR_USAGE, "\"%.64s\" is not a time; %s",
                            typed, advice_for(text, is_next));
    } else if (resolve(&written, now_ms / 1000, range, error)) {
        return hf_error_wrap(error, "\"%.64s\"", typed);
    }
    return HF_ERR_OK;
}

enum hf_err hf_time_range_parse(int64_t now_ms, const char *option,
                                const char *text, struct hf_time_range *range,
                                struct hf_error *error)
{
    if (parse(text, now_ms, false, range, error))
        return hf_error_wrap(error, "%s", option);
    if (range->first_ms > now_ms || range->last_ms <= 0)
        return hf_error_set(error, HF_ERR_USAGE, "%s: %s is %s", option,
                            hf_local_time_print(range->first_ms).text,
                            range->last_ms > 0 ? "in the future"
                                               : "too long ago");
    if (range->last_ms > now_ms)
        range->last_ms = now_ms;
    return HF_ERR_OK;
}

enum hf_err hf_time_parse_future(const char *text, int64_t now_ms, int64_t *ms,
                                 struct hf_error *error)
{
    struct hf_time_range range = {0};

    if (parse(text, now_ms, true, &range, error))
        return error->code;
    *ms = range.first_ms;
    return HF_ERR_OK;
}

struct hf_local_time_text hf_local_time_print(int64_t ms)
{
    struct hf_local_time_text out = {"?"};
    time_t time = ms / 1000;
    struct tm local;

    if (localtime_r(&time, &local))
        (void)strftime(out.text, sizeof(out.text), "%F %T %z", &local);
    return out;
}
