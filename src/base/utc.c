/* SPDX-License-Identifier: Apache-2.0 */
/* Prints wall-clock times in UTC; see base/utc.h. */
#include "base/utc.h"

#include <sys/param.h>

#define NS_PER_S INT64_C(1000000000)
#define S_PER_DAY INT64_C(86400)

/*
 * Convert days since 1970-01-01 to a Gregorian date. gmtime_r(3) would do, but
 * it reads the time zone file. In this calculation a year starts on 1 March, so
 * that a leap day is the last day of its year. An era is a period of 400 years,
 * after which the calendar repeats.
 */
struct hf_civil_date hf_civil_date_of(int64_t days)
{
    int64_t since_march_0 = days + 719468; /* days since 0000-03-01 */
    int64_t era =
        (since_march_0 >= 0 ? since_march_0 : since_march_0 - 146096) / 146097;
    int64_t day = since_march_0 - era * 146097; /* the day within the era */
    int64_t year = (day - day / 1460 + day / 36524 - day / 146096) / 365;
    int64_t day_of_year = day - (365 * year + year / 4 - year / 100);
    int64_t month = (5 * day_of_year + 2) / 153; /* 0 is March */

    return (struct hf_civil_date){
        .year = year + era * 400 + (month >= 10),
        .month = (int)(month >= 10 ? month - 9 : month + 3),
        .day = (int)(day_of_year - (153 * month + 2) / 5 + 1),
    };
}

/*
 * Write the last `digits` decimal digits of `number`, followed by the character
 * `behind`. Returns the position after that character.
 */
static char *print(char *to, int64_t number, unsigned int digits, char behind)
{
    for (unsigned int i = digits; i--; number /= 10)
        to[i] = (char)('0' + number % 10);
    to[digits] = behind;
    return to + digits + 1;
}

struct hf_utc_text hf_utc_print(struct hf_wall wall, unsigned int digits)
{
    struct hf_utc_text out = {""};
    char *to = out.text;
    int64_t seconds = wall.ns / NS_PER_S;
    int64_t ns = wall.ns % NS_PER_S;
    int64_t second;
    struct hf_civil_date date;

    if (ns < 0) {
        ns += NS_PER_S;
        seconds--;
    }
    second = seconds % S_PER_DAY;
    if (second < 0)
        second += S_PER_DAY;
    date = hf_civil_date_of((seconds - second) / S_PER_DAY);
    to = print(to, date.year, 4, '-');
    to = print(to, date.month, 2, '-');
    to = print(to, date.day, 2, 'T');
    to = print(to, second / 3600, 2, ':');
    to = print(to, second / 60 % 60, 2, ':');
    to = print(to, second % 60, 2, '.');
    (void)print(to, ns, 9, '\0');
    /* Without decimal places, overwrite the decimal point too. */
    to = digits ? to + MIN(digits, 9) : to - 1;
    to[0] = 'Z';
    to[1] = '\0';
    return out;
}

struct hf_utc_text hf_utc_print_ms(int64_t wall_ms, unsigned int digits)
{
    return hf_utc_print((struct hf_wall){hf_duration_ms(wall_ms).ns}, digits);
}
