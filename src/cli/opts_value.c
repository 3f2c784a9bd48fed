/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the value of an option and stores it in the struct member that the
 * option's table row specifies. */
#include "cli/opts_value.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/duration.h"
#include "base/spelling.h"
#include "cli/opts_row.h"

enum hf_err hf_opt_error(const struct hf_opt_match *match,
                         struct hf_error *error, const char *format, ...)
{
    const char *hint = match->row->hint;
    char sentence[HF_ERROR_TEXT_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(sentence, sizeof(sentence), format, args);
    va_end(args);
    return hf_error_set(error, HF_ERR_USAGE, "%s: %s%s%s%s", match->shown,
                        sentence, hint ? " (" : "", hint ? hint : "",
                        hint ? ")" : "");
}

static enum hf_err set_text(const struct hf_opt_match *match, const char *value,
                            const char **member, struct hf_error *error)
{
    const struct hf_opt *row = match->row;
    size_t size = strlen(value);

    if (size == 0 && row->least > 0)
        return hf_opt_error(match, error, "%s must not be empty",
                            row->argument);
    if (size < (uint64_t)row->least)
        return hf_opt_error(match, error,
                            "\"%.64s\" is too short: the minimum is %lld bytes",
                            value, (long long)row->least);
    if (row->most > 0 && size > (uint64_t)row->most)
        return hf_opt_error(match, error,
                            "\"%.32s...\" is too long: the maximum is %lld "
                            "bytes",
                            value, (long long)row->most);
    *member = value;
    return HF_ERR_OK;
}

static enum hf_err set_duration(const struct hf_opt_match *match,
                                const char *value,
                                struct hf_opt_duration *member,
                                struct hf_error *error)
{
    const struct hf_opt *row = match->row;
    const char *or_forever = row->takes_forever ? ", or forever" : "";
    struct hf_duration duration;
    struct hf_error why;

    if (row->takes_forever && strcmp(value, "forever") == 0) {
        *member = (struct hf_opt_duration){true, HF_DURATION_FOREVER};
        return HF_ERR_OK;
    }
    if (row->takes_off && strcmp(value, "off") == 0) {
        *member = (struct hf_opt_duration){.is_given = true};
        return HF_ERR_OK;
    }
    if (hf_duration_parse(value, &duration, &why))
        return hf_opt_error(match, error, "%s%s", why.text, or_forever);
    if (duration.ns < row->least && row->least == 1)
        return hf_opt_error(match, error, "\"%.64s\" must be more than 0",
                            value);
    if (row->most > 0 && duration.ns > row->most && row->least <= 1)
        return hf_opt_error(
            match, error, "\"%.64s\" is out of range: use at most %s%s", value,
            hf_duration_print((struct hf_duration){row->most}).text,
            or_forever);
    if (row->most > 0 && (duration.ns < row->least || duration.ns > row->most))
        return hf_opt_error(
            match, error, "\"%.64s\" is out of range: use %s to %s%s", value,
            hf_duration_print((struct hf_duration){row->least}).text,
            hf_duration_print((struct hf_duration){row->most}).text,
            or_forever);
    if (duration.ns < row->least)
        return hf_opt_error(
            match, error, "\"%.64s\" is too short: the minimum is %s", value,
            hf_duration_print((struct hf_duration){row->least}).text);
    *member = (struct hf_opt_duration){true, duration};
    return HF_ERR_OK;
}

/* Parses a decimal number, which may begin with '-'. Returns false if `text` is
 * anything else, or out of range. */
static bool read_number(const char *text, int64_t *number)
{
    const char *digits = text + (*text == '-');

    errno = 0;
    *number = strtoll(text, NULL, 10);
    return !errno && *digits && !digits[strspn(digits, "0123456789")];
}

static enum hf_err set_number(const struct hf_opt_match *match,
                              const char *value, struct hf_opt_number *member,
                              struct hf_error *error)
{
    const struct hf_opt *row = match->row;
    int64_t number;

    if (!read_number(value, &number) || number < row->least ||
        number > row->most)
        return hf_opt_error(match, error,
                            "\"%.64s\" is not a whole number from %lld to %lld",
                            value, (long long)row->least, (long long)row->most);
    *member = (struct hf_opt_number){true, number};
    return HF_ERR_OK;
}

enum hf_err hf_opt_find_word(const struct hf_opt_match *match,
                             const char *const *words, const char *value,
                             int *index, struct hf_error *error)
{
    struct hf_spelling spelling;
    char list[256] = "";
    size_t used = 0;

    hf_spelling_begin(&spelling, value);
    for (int i = 0; words[i]; i++) {
        const char *before = ", ";

        if (i == 0)
            before = "";
        else if (!words[i + 1])
            before = " or ";
        if (strcmp(words[i], value) == 0) {
            *index = i;
            return HF_ERR_OK;
        }
        hf_spelling_offer(&spelling, words[i]);
        if (used < sizeof(list))
            used += (size_t)snprintf(list + used, sizeof(list) - used, "%s%s",
                                     before, words[i]);
    }
    if (spelling.best)
        return hf_opt_error(match, error,
                            "\"%.64s\" is not %s: did you mean %s?", value,
                            list, spelling.best);
    return hf_opt_error(match, error, "\"%.64s\" is not %s", value, list);
}

static enum hf_err set_word(const struct hf_opt_match *match, const char *value,
                            struct hf_opt_word *member, struct hf_error *error)
{
    int index;
    enum hf_err err =
        hf_opt_find_word(match, match->row->words, value, &index, error);

    if (!err)
        *member = (struct hf_opt_word){true, index};
    return err;
}

static enum hf_err set_pair(const struct hf_opt_match *match, const char *value,
                            struct hf_opt_pairs *member, struct hf_error *error)
{
    if (value[0] == '=' || !strchr(value, '='))
        return hf_opt_error(match, error, "\"%.64s\" is not of the form %s",
                            value, match->row->argument);
    if (member->count == HF_OPT_PAIRS_MAX)
        return hf_opt_error(match, error, "given more than %d times",
                            HF_OPT_PAIRS_MAX);
    member->pairs[member->count++] = value;
    return HF_ERR_OK;
}

enum hf_err hf_opt_set(const struct hf_opt_match *match, const char *value,
                       void *to, struct hf_error *error)
{
    const struct hf_opt *row = match->row;
    void *member = (char *)to + row->offset;

    switch (row->kind) {
    case HF_OPT_KIND_FLAG:
        *(bool *)member = true;
        return HF_ERR_OK;
    case HF_OPT_KIND_CHOICE:
        *(int *)member = row->value;
        return HF_ERR_OK;
    case HF_OPT_KIND_TEXT:
        return set_text(match, value, member, error);
    case HF_OPT_KIND_DURATION:
        return set_duration(match, value, member, error);
    case HF_OPT_KIND_NUMBER:
        return set_number(match, value, member, error);
    case HF_OPT_KIND_WORD:
        return set_word(match, value, member, error);
    case HF_OPT_KIND_PAIR:
        return set_pair(match, value, member, error);
    case HF_OPT_KIND_REFUSED:
        return hf_error_set(error, HF_ERR_USAGE, "%s: %s", match->shown,
                            row->help);
    case HF_OPT_KIND_END:
    case HF_OPT_KIND_HEADING:
    case HF_OPT_KIND_HELP:
    case HF_OPT_KIND_HELP_ALL:
    case HF_OPT_KIND_VERSION:
    case HF_OPT_KIND_DUMP:
        break;
    }
    return hf_error_set(error, HF_ERR_INTERNAL, "%s: takes no value",
                        match->shown);
}
