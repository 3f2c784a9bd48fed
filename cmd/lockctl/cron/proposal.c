/* SPDX-License-Identifier: Apache-2.0 */
/* Proposes names for crontab lines; see proposal.h. */
#include "cmd/lockctl/cron/proposal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fnv.h"
#include "base/hash_table.h"
#include "base/words.h"
#include "cli/phrase.h"
#include "cmd/lockctl/cron/proposal_words.h"

enum { STEM_WORDS = 3, STEM_SIZE = 36, EXTRA_WORDS = 3, NUMBER_ROOM = 6 };

/* ---- stems --------------------------------------------------------------- */

/* Appends a word if the name then has at most `most` bytes, or was empty.
 * Returns whether it has. */
static bool append(char name[JOB_NAME_SIZE], const char *word, size_t most)
{
    size_t size = strlen(name);

    if (size && size + 1 + strlen(word) > most)
        return false;
    snprintf(name + size, JOB_NAME_SIZE - size, "%s%s", size ? "-" : "", word);
    return true;
}

/* The stem has the first words of the best rank that the line has. */
static void make_stem(struct proposal *line)
{
    unsigned used = 0;

    for (int rank = MAIN; rank < RANKS && !used; rank++) {
        for (size_t i = 0; i < line->word_count && used < STEM_WORDS; i++) {
            if (line->words[i].rank == rank)
                used += append(line->stem, line->words[i].text, STEM_SIZE);
        }
    }
    if (!used)
        (void)append(line->stem, "job", STEM_SIZE);
}

/* ---- similar lines ------------------------------------------------------- */

/* Some of the lines, as one bit for each. */
struct line_set {
    uint64_t bits[(PROPOSALS_MAX + 63) / 64];
};

/*
 * Returns the id under which a table has the set of the lines with this stem
 * and this word. All lines have the word "". If two ids collide, here or below,
 * a name only gets longer than it has to.
 */
static uint64_t id_of_set(const struct proposal *line, const char *word)
{
    return hf_fnv_text(hf_fnv_text(HF_FNV_START, line->stem), word);
}

/* Returns false if out of memory, as all steps below do. */
static bool add_to_set(struct hf_table *sets, uint64_t id, size_t index)
{
    struct line_set *set = hf_table_find(sets, id);

    if (!set) {
        set = calloc(1, sizeof(*set));
        if (!set || !hf_table_add(sets, id, set)) {
            free(set);
            return false;
        }
    }
    set->bits[index / 64] |= UINT64_C(1) << index % 64;
    return true;
}

static bool add_to_sets(struct hf_table *sets, const struct proposal *line,
                        size_t index)
{
    for (size_t i = 0; i < line->word_count; i++) {
        if (!add_to_set(sets, id_of_set(line, line->words[i].text), index))
            return false;
    }
    return add_to_set(sets, id_of_set(line, ""), index);
}

/* Removes from `set` what is not in `other`. Returns how many lines are left.
 */
static size_t intersect(struct line_set *set, const struct line_set *other)
{
    size_t count = 0;

    for (size_t i = 0; i < sizeof(set->bits) / sizeof(*set->bits); i++) {
        set->bits[i] &= other->bits[i];
        count += (size_t)__builtin_popcountll(set->bits[i]);
    }
    return count;
}

/* Appends the words that tell the line from others with the same stem. */
static void add_differences(const struct hf_table *sets, struct proposal *line)
{
    const struct line_set *all = hf_table_find(sets, id_of_set(line, ""));
    struct line_set similar = *all; /* These have all words of the name. */
    size_t used = 0, count = intersect(&similar, all);

    for (int rank = MAIN; rank < RANKS; rank++) {
        for (size_t i = 0;
             i < line->word_count && count > 1 && used < EXTRA_WORDS; i++) {
            const char *word = line->words[i].text;
            struct line_set left = similar;
            size_t left_count;

            if (line->words[i].rank != rank)
                continue;
            left_count =
                intersect(&left, hf_table_find(sets, id_of_set(line, word)));
            if (left_count < count &&
                append(line->name, word, JOB_NAME_SIZE - 1 - NUMBER_ROOM)) {
                similar = left;
                count = left_count;
                used++;
            }
        }
    }
}

static bool tell_apart_by_words(struct proposal *lines, size_t count)
{
    struct hf_table sets = {.count = 0};
    struct line_set *set;
    bool is_done = true;

    for (size_t i = 0; is_done && i < count; i++)
        is_done = !lines[i].command || add_to_sets(&sets, &lines[i], i);
    for (size_t i = 0; is_done && i < count; i++) {
        if (lines[i].command)
            add_differences(&sets, &lines[i]);
    }
    for (size_t at = 0; (set = hf_table_next(&sets, &at));)
        free(set);
    hf_table_clear(&sets);
    return is_done;
}

/* ---- lines with one name ------------------------------------------------- */

static uint64_t id_of_name(const struct proposal *line)
{
    return hf_fnv_text(HF_FNV_START, line->name);
}

/* Returns a word for the first minute and hour of a schedule, such as
 * "at-0315". */
static struct phrase word_for_time(const char *schedule)
{
    const char *hour = schedule + strcspn(schedule, " ");

    if (*schedule == '@')
        return phrase_of(
            "%.*s", (int)strspn(schedule + 1, "abcdefghijklmnopqrstuvwxyz"),
            schedule + 1);
    if (*schedule == '*')
        return phrase_of("every-%lum", schedule[1] == '/'
                                           ? strtoul(schedule + 2, NULL, 10)
                                           : 1);
    if (hf_begins_with(hour, " *"))
        return phrase_of("at-%02lu", strtoul(schedule, NULL, 10));
    return phrase_of("at-%02lu%02lu", strtoul(hour, NULL, 10),
                     strtoul(schedule, NULL, 10));
}

static bool tell_apart_by_times(struct proposal *lines, size_t count)
{
    struct hf_table firsts = {.count = 0}; /* the first line of each name */
    struct proposal *line, *first;
    bool is_done = true;

    for (line = lines; is_done && line < lines + count; line++) {
        if (!line->command)
            continue;
        first = hf_table_find(&firsts, id_of_name(line));
        if (!first)
            is_done = hf_table_add(&firsts, id_of_name(line), line);
        else if (strcmp(word_for_time(first->schedule).text,
                        word_for_time(line->schedule).text) != 0)
            first->needs_time = true;
    }
    for (line = lines; is_done && line < lines + count; line++) {
        if (!line->command)
            continue;
        first = hf_table_find(&firsts, id_of_name(line));
        if (first->needs_time)
            (void)append(line->name, word_for_time(line->schedule).text,
                         JOB_NAME_SIZE - 1 - NUMBER_ROOM);
    }
    hf_table_clear(&firsts);
    return is_done;
}

/* `taken` has the lines whose names are final. `latest` has the last line that
 * began with each name, whose number is the place to go on counting. */
static bool make_unique(struct hf_table *taken, struct hf_table *latest,
                        struct proposal *line)
{
    uint64_t id = id_of_name(line);
    const struct proposal *before = hf_table_find(latest, id);
    size_t size = strlen(line->name);

    line->number = before ? before->number : 1;
    while (hf_table_find(taken, id_of_name(line)))
        snprintf(line->name + size, sizeof(line->name) - size, "-%u",
                 ++line->number);
    return hf_table_add(latest, id, line) &&
           hf_table_add(taken, id_of_name(line), line);
}

static bool tell_apart_by_numbers(struct proposal *lines, size_t count)
{
    struct hf_table taken = {.count = 0}, latest = {.count = 0};
    struct proposal *line;
    bool is_done = true;

    for (line = lines; is_done && line < lines + count; line++)
        is_done = line->command || hf_table_add(&taken, id_of_name(line), line);
    for (line = lines; is_done && line < lines + count; line++)
        is_done = !line->command || make_unique(&taken, &latest, line);
    hf_table_clear(&taken);
    hf_table_clear(&latest);
    return is_done;
}

/* Each step compares a line with what the step before has made of all others.
 */
bool proposals_name_all(struct proposal *lines, size_t count)
{
    for (struct proposal *line = lines; line < lines + count; line++) {
        if (line->command) {
            proposal_find_words(line);
            make_stem(line);
            memcpy(line->name, line->stem, sizeof(line->name));
        }
    }
    return tell_apart_by_words(lines, count) &&
           tell_apart_by_times(lines, count) &&
           tell_apart_by_numbers(lines, count);
}
