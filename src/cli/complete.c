/* SPDX-License-Identifier: Apache-2.0 */
/* Completes a command line from an option table; see complete.h. */
#include "cli/complete.h"

#include <stdio.h>

#include "cli/opts_row.h"

enum { LIST_LIMIT = 1 << 20, WORD_SIZE = 128 };

/* What we know about the command line from the words before the incomplete
 * one. */
struct line {
    const struct hf_tool *tool;
    /* NULL until all words of the command's name were seen. */
    const struct hf_command *command;
    /* The words of the command's name so far, each followed by a space. */
    char name[WORD_SIZE];
    /* The option whose value is the next word, or NULL. */
    const struct hf_opt *pending_option;
    bool has_options_ended;
};

/* Adds `before` followed by `word` as one candidate, if it starts with the text
 * that is being completed. `help` may be NULL. */
static void add_candidate(struct hf_completion *to, const char *before,
                          struct hf_opt_name word, const char *help)
{
    char whole[WORD_SIZE];

    snprintf(whole, sizeof(whole), "%s%.*s", before, (int)word.size, word.text);
    if (strncmp(whole, to->text, strlen(to->text)) != 0)
        return;
    (void)hf_buf_add_str(&to->list, whole);
    if (help && to->with_help)
        (void)hf_buf_printf(&to->list, "\t%.*s", (int)hf_opt_brief(help).size,
                            help);
    (void)hf_buf_add_str(&to->list, "\n");
}

/* Finds an option that takes a value, by its `letter` or by its long `name`.
 * Returns NULL if there is none. */
static const struct hf_opt *find_row(const struct line *line, char letter,
                                     struct hf_opt_name name)
{
    const struct hf_opt *tables[] = {
        line->command ? line->command->options : NULL, line->tool->options};

    for (size_t i = 0; i < 2; i++) {
        for (const struct hf_opt *row = tables[i];
             row && row->kind != HF_OPT_KIND_END; row++) {

            if (!hf_opt_takes_value(row))
                continue;
            if (letter && row->letters && strchr(row->letters, letter))
                return row;
            if (hf_opt_has_name(row->names, name))
                return row;
        }
    }
    return NULL;
}

/* Given a word such as "--name" or "-abc", returns the option that takes the
 * next word as its value, or NULL. */
static const struct hf_opt *find_pending_option(const struct line *line,
                                                const char *word)
{
    if (word[1] == '-')
        return find_row(line, 0,
                        (struct hf_opt_name){word + 2, strlen(word + 2)});
    while (*++word) {
        const struct hf_opt *row =
            find_row(line, *word, (struct hf_opt_name){"", 0});

        if (row)
            return word[1] ? NULL : row;
    }
    return NULL;
}

static void parse_command_word(struct line *line, const char *word)
{
    size_t size = strlen(line->name);

    for (const struct hf_command *c = hf_command_shown(line->tool->commands);
         c->name; c = hf_command_shown(c + 1)) {
        if (!strncmp(c->name, line->name, size) &&
            !strcmp(c->name + size, word))
            line->command = c;
    }
    snprintf(line->name + size, sizeof(line->name) - size, "%s ", word);
}

/*
 * Parses the words before the incomplete one. If the tool runs another program
 * and one of the words is that program's name, returns the position of that
 * word, counted from 1. Otherwise returns 0.
 */
static size_t parse_words(struct line *line, char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *word = words[i];
        bool is_option = !line->has_options_ended && word[0] == '-' && word[1];

        if (line->pending_option)
            line->pending_option = NULL;
        else if (is_option && strcmp(word, "--") == 0)
            line->has_options_ended = true;
        else if (is_option)
            line->pending_option = find_pending_option(line, word);
        else if (line->tool->ends_at_operand)
            return i + 1;
        else if (line->tool->commands && !line->command)
            parse_command_word(line, word);
    }
    return 0;
}

static void offer_value(const struct hf_opt *row, size_t before,
                        struct hf_completion *to)
{
    char start[WORD_SIZE];

    snprintf(start, sizeof(start), "%.*s", (int)before, to->text);
    for (const char *const *word = row->words; word && *word; word++)
        add_candidate(to, start, (struct hf_opt_name){*word, strlen(*word)},
                      NULL);
    to->due = row->offer;
    to->before = before;
    to->rest = to->text + before;
}

static void offer_options(const struct hf_opt *rows, struct hf_completion *to)
{
    for (; rows && rows->kind != HF_OPT_KIND_END; rows++) {
        const char *rest = rows->names;
        struct hf_opt_name name;

        if (!hf_opt_is_shown(rows))
            continue;
        for (const char *c = rows->letters; c && *c; c++)
            add_candidate(to, "-", (struct hf_opt_name){c, 1}, rows->help);
        while (hf_opt_next_name(&rest, &name))
            add_candidate(to, "--", name, rows->help);
    }
}

/*
 * Commands whose names have the same first word form a group. Returns whether
 * `command` is the first of its group in the tool's list. This lets a group
 * such as "class" ("class ls" and so on) be offered only once.
 */
static bool is_first_of_group(const struct hf_tool *tool,
                              const struct hf_command *command)
{
    size_t size = strcspn(command->name, " ") + 1;
    const struct hf_command *first = tool->commands;

    while (strncmp(first->name, command->name, size) != 0)
        first++;
    return first == command;
}

static void offer_commands(const struct line *line, struct hf_completion *to)
{
    size_t size = strlen(line->name);

    for (const struct hf_command *c = hf_command_shown(line->tool->commands);
         c->name; c = hf_command_shown(c + 1)) {
        const char *rest =
            strncmp(c->name, line->name, size) ? NULL : c->name + size;
        struct hf_opt_name word;

        if (hf_opt_next_name(&rest, &word) &&
            (size || is_first_of_group(line->tool, c)))
            add_candidate(to, "", word, *rest ? NULL : c->summary);
    }
}

void hf_completion_init(struct hf_completion *to, const char *text)
{
    *to = (struct hf_completion){.text = text, .rest = text};
    hf_buf_init(&to->list, LIST_LIMIT);
}

void hf_complete(const struct hf_tool *tool, char *const *words, size_t count,
                 struct hf_completion *to)
{
    struct line line = {.tool = tool};
    const char *text = to->text;
    size_t equals = strcspn(text, "=");

    to->job = parse_words(&line, words, count);
    if (to->job)
        return;
    if (line.pending_option) {
        offer_value(line.pending_option, 0, to);
    } else if (line.has_options_ended || text[0] != '-') {
        if (tool->commands && !line.command)
            offer_commands(&line, to);
        else
            to->due = line.command ? line.command->offer : tool->offer;
    } else if (text[1] == '-' && text[equals]) {
        const struct hf_opt *row =
            find_row(&line, 0, (struct hf_opt_name){text + 2, equals - 2});

        if (row)
            offer_value(row, equals + 1, to);
    } else {
        offer_options(line.command ? line.command->options : NULL, to);
        offer_options(tool->options, to);
    }
}

enum hf_err hf_complete_print(const struct hf_tool *tool, char *const *words,
                              size_t count, struct hf_buf *out)
{
    struct hf_completion found;
    const char *query;

    hf_completion_init(&found, words[count - 1]);
    found.with_help = true;
    hf_complete(tool, words, count - 1, &found);
    query = hf_offer_completer_word(found.due);
    if (found.job)
        hf_buf_printf(out, "job %zu\n", found.job);
    else if (query)
        hf_buf_printf(out, "run %zu %s %s\n", found.before, tool->completer,
                      query);
    else if (found.due != HF_OFFER_NOTHING)
        hf_buf_printf(out, "%s %zu\n",
                      found.due == HF_OFFER_FILE ? "file" : "command",
                      found.before);
    else
        hf_buf_printf(out, "words %zu\n%s", found.before,
                      found.list.size ? found.list.data : "");
    if (found.list.failed)
        out->failed = found.list.failed;
    hf_buf_clear(&found.list);
    return out->failed;
}
