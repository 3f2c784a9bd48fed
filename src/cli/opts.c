/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command line parser; see opts.h. Values are parsed in opts_value.c, the
 * help is in opts_help.c, and --dump is in opts_dump.c. These are separate
 * files so that a program links only the parts that it calls.
 *
 * A row is one entry of a tool's option table, and describes an option or a
 * heading. A command's name may have two words, as in "class ls"; the first
 * word is then called its group.
 */
#include "cli/opts.h"

#include <stdio.h>

#include "base/spelling.h"
#include "cli/opts_row.h"
#include "cli/opts_value.h"

enum { OF_COMMAND, OF_TOOL, TABLES };

struct parser {
    const struct hf_tool *tool;
    struct hf_opts *opts;
    struct hf_error *error;
    void *to;
    int argc;
    char **argv;
    int first; /* index of the first word after the name */
    int at;    /* index of the current word */
    /* The rows of the command and of the tool; either may be NULL. */
    const struct hf_opt *tables[TABLES];
    /* Whether the option of each row has been given. */
    bool given[TABLES][HF_OPT_ROWS_MAX];
    /* The first word of a two-word command whose second word is missing. */
    const char *group;
    /* The number of operands so far. They are collected in argv, starting at
     * argv[first]. */
    int operands_seen;
};

/* ---- finding a row ----------------------------------------------------- */

static void set_match(struct hf_opt_match *match, const struct hf_opt *row,
                      int table, struct hf_opt_name name)
{
    match->row = row;
    match->table = table;
    snprintf(match->shown, sizeof(match->shown), "--%.*s", (int)name.size,
             name.text);
}

static bool find_exactly(const struct parser *parser, struct hf_opt_name word,
                         struct hf_opt_match *match)
{
    for (int table = 0; table < TABLES; table++) {
        const struct hf_opt *row = parser->tables[table];

        for (; row && row->kind != HF_OPT_KIND_END; row++) {
            if (hf_opt_is_option(row) && hf_opt_has_name(row->names, word)) {
                set_match(match, row, table, word);
                return true;
            }
        }
    }
    return false;
}

/*
 * Finds the options whose long name begins with `word`. Returns how many there
 * are, and puts the first two into `matches`. If `is_shown` is set, only the
 * documented options are searched. Otherwise only the refused options are
 * searched: those that users may know from other tools, and that exist here
 * just to give an error with advice. The caller tries the documented options
 * first, so that refused options never make an abbreviation of a documented
 * option ambiguous. Hidden options are never found, so that no message names
 * them and nobody gives one by accident.
 */
static int find_by_prefix(const struct parser *parser, struct hf_opt_name word,
                          bool is_shown, struct hf_opt_match matches[2])
{
    int count = 0;

    for (int table = 0; table < TABLES; table++) {
        const struct hf_opt *row = parser->tables[table];

        for (; row && row->kind != HF_OPT_KIND_END; row++) {
            const char *rest = hf_opt_is_option(row) ? row->names : NULL;
            struct hf_opt_name name;

            if (row->is_hidden || hf_opt_is_shown(row) != is_shown)
                continue;
            while (hf_opt_next_name(&rest, &name)) {
                if (name.size < word.size ||
                    memcmp(name.text, word.text, word.size) != 0)
                    continue;
                if (count < 2)
                    set_match(&matches[count], row, table, name);
                count++;
                break;
            }
        }
    }
    return count;
}

static enum hf_err no_such_long(struct parser *parser, struct hf_opt_name word)
{
    struct hf_spelling spelling;
    char typed[64];

    snprintf(typed, sizeof(typed), "%.*s", (int)word.size, word.text);
    hf_spelling_begin(&spelling, typed);
    for (int table = 0; table < TABLES; table++) {
        const struct hf_opt *row = parser->tables[table];

        for (; row && row->kind != HF_OPT_KIND_END; row++) {
            const char *rest = hf_opt_is_shown(row) ? row->names : NULL;
            struct hf_opt_name name;

            while (hf_opt_next_name(&rest, &name))
                hf_spelling_offer_bytes(&spelling, name.text, name.size);
        }
    }
    if (!spelling.best)
        return hf_error_set(parser->error, HF_ERR_USAGE, "--%s: no such option",
                            typed);
    return hf_error_set(parser->error, HF_ERR_USAGE,
                        "--%s: no such option (did you mean --%.*s?)", typed,
                        (int)spelling.best_size, spelling.best);
}

static enum hf_err find_long(struct parser *parser, struct hf_opt_name word,
                             struct hf_opt_match *match)
{
    struct hf_opt_match matches[2];
    int count;

    if (find_exactly(parser, word, match))
        return HF_ERR_OK;
    count = find_by_prefix(parser, word, true, matches);
    if (count == 0)
        count = find_by_prefix(parser, word, false, matches);
    if (count == 0)
        return no_such_long(parser, word);
    if (count > 1)
        return hf_error_set(parser->error, HF_ERR_USAGE,
                            "--%.*s: ambiguous: it could be %s or %s%s",
                            (int)word.size, word.text, matches[0].shown,
                            matches[1].shown, count > 2 ? " or others" : "");
    *match = matches[0];
    return HF_ERR_OK;
}

static enum hf_err find_letter(struct parser *parser, char letter,
                               struct hf_opt_match *match)
{
    snprintf(match->shown, sizeof(match->shown), "-%c", letter);
    for (int table = 0; table < TABLES; table++) {
        const struct hf_opt *row = parser->tables[table];

        for (; row && row->kind != HF_OPT_KIND_END; row++) {
            if (row->letters && strchr(row->letters, letter)) {
                match->row = row;
                match->table = table;
                return HF_ERR_OK;
            }
        }
    }
    /* The rest of the word may be a password, as in -pSECRET. */
    return hf_error_set(parser->error, HF_ERR_USAGE, "-%c: no such option",
                        letter);
}

/* Applies an option: stores its value, or sets the action. `value` is NULL if
 * the option takes none. */
static enum hf_err apply(struct parser *parser,
                         const struct hf_opt_match *match, const char *value)
{
    static const char *const forms[] = {"mdoc", NULL};
    int form;

    if (match->row->kind == HF_OPT_KIND_HELP)
        parser->opts->action = HF_OPTS_HELP;
    else if (match->row->kind == HF_OPT_KIND_HELP_ALL)
        parser->opts->action = HF_OPTS_HELP_ALL;
    else if (match->row->kind == HF_OPT_KIND_VERSION)
        parser->opts->action = HF_OPTS_VERSION;
    else if (match->row->kind != HF_OPT_KIND_DUMP)
        return hf_opt_set(match, value, parser->to, parser->error);
    else if (hf_opt_find_word(match, forms, value, &form, parser->error))
        return HF_ERR_USAGE;
    else
        parser->opts->action = HF_OPTS_DUMP;
    return HF_ERR_OK;
}

/* ---- options that exclude each other ------------------------------------ */

static void show_row(const struct hf_opt *row, char *to, size_t size)
{
    if (row->letters)
        snprintf(to, size, "-%c", row->letters[0]);
    else
        snprintf(to, size, "--%.*s", (int)strcspn(row->names, " "), row->names);
}

static enum hf_err note_given(struct parser *parser,
                              const struct hf_opt_match *match)
{
    size_t own = (size_t)(match->row - parser->tables[match->table]);

    parser->given[match->table][own] = true;
    for (int table = 0; table < TABLES && match->row->excludes; table++) {
        const struct hf_opt *rows = parser->tables[table];

        for (size_t i = 0; rows && rows[i].kind != HF_OPT_KIND_END; i++) {
            char other[40];

            if (!parser->given[table][i] || &rows[i] == match->row ||
                !rows[i].excludes ||
                strcmp(rows[i].excludes, match->row->excludes) != 0)
                continue;
            show_row(&rows[i], other, sizeof(other));
            return hf_error_set(parser->error, HF_ERR_USAGE,
                                "%s and %s cannot be used together", other,
                                match->shown);
        }
    }
    return HF_ERR_OK;
}

/* ---- options and their values ------------------------------------------- */

/*
 * Handles an option and its value. `joined` is the value if it was in the same
 * word as the option; if it is NULL, an option that needs a value takes the
 * next word.
 */
static enum hf_err parse_value(struct parser *parser,
                               const struct hf_opt_match *match,
                               const char *joined)
{
    const char *value = joined;
    enum hf_err err;

    if (!value && hf_opt_takes_value(match->row)) {
        if (parser->at + 1 >= parser->argc)
            return hf_opt_error(match, parser->error, "%s is missing",
                                match->row->argument ? match->row->argument
                                                     : "a value");
        value = parser->argv[++parser->at];
    }
    err = apply(parser, match, value);
    if (err)
        return err;
    return note_given(parser, match);
}

static enum hf_err parse_long_option(struct parser *parser, const char *word)
{
    struct hf_opt_name name = {word + 2, strcspn(word + 2, "=")};
    const char *joined = word[2 + name.size] ? name.text + name.size + 1 : NULL;
    struct hf_opt_match match = {.row = NULL};
    enum hf_err err = find_long(parser, name, &match);

    if (err)
        return err;
    if (joined && !hf_opt_takes_value(match.row) &&
        match.row->kind != HF_OPT_KIND_REFUSED)
        return hf_opt_error(&match, parser->error, "takes no value");
    return parse_value(parser, &match, joined);
}

static enum hf_err parse_short_options(struct parser *parser, const char *word)
{
    for (const char *letter = word + 1; *letter; letter++) {
        struct hf_opt_match match = {.row = NULL};
        enum hf_err err = find_letter(parser, *letter, &match);

        if (err)
            return err;
        if (hf_opt_takes_value(match.row))
            return parse_value(parser, &match, letter[1] ? letter + 1 : NULL);
        err = parse_value(parser, &match, NULL);
        if (err || parser->opts->action != HF_OPTS_RUN)
            return err;
    }
    return HF_ERR_OK;
}

/* ---- commands ----------------------------------------------------------- */

/*
 * Sets *word to the word of the command's name that the user must type next:
 * the first word, or the second if a group was already typed. Returns false if
 * the command is not in that group.
 */
static bool next_command_word(const struct parser *parser,
                              const struct hf_command *command,
                              struct hf_opt_name *word)
{
    const char *rest = command->name;

    if (!hf_opt_next_name(&rest, word) || !parser->group)
        return true;
    return strlen(parser->group) == word->size &&
           strncmp(parser->group, word->text, word->size) == 0 &&
           hf_opt_next_name(&rest, word);
}

static enum hf_err no_such_command(struct parser *parser, const char *typed)
{
    const char *group = parser->group ? parser->group : "";
    const char *between = parser->group ? " " : "";
    struct hf_spelling spelling;
    struct hf_opt_name word = {"", 0};
    char name[128];

    snprintf(name, sizeof(name), "%s%s%.64s", group, between, typed);
    hf_spelling_begin(&spelling, typed);
    for (const struct hf_command *c = parser->tool->commands; c->name; c++) {
        if (!next_command_word(parser, c, &word))
            continue;
        hf_spelling_offer_bytes(&spelling, word.text, word.size);
        /* If the user typed the name that this command has in some other tool,
         * such as "list" for "ls", suggest this command. */
        if (!hf_opt_has_name(c->others,
                             (struct hf_opt_name){typed, strlen(typed)}))
            continue;
        spelling.best = word.text;
        spelling.best_size = word.size;
        break;
    }
    if (spelling.best)
        return hf_error_set(parser->error, HF_ERR_USAGE,
                            "\"%s\": no such command (did you mean "
                            "\"%s%s%.*s\"?)",
                            name, group, between, (int)spelling.best_size,
                            spelling.best);
    return hf_error_set(parser->error, HF_ERR_USAGE,
                        "\"%s\": no such command (%s --help lists them)", name,
                        parser->tool->name);
}

/* Handles the first or the second word of a command's name. */
static enum hf_err parse_command_word(struct parser *parser, const char *typed)
{
    size_t size = strlen(typed);

    for (const struct hf_command *c = parser->tool->commands; c->name; c++) {
        struct hf_opt_name word = {"", 0};

        if (!next_command_word(parser, c, &word) || word.size != size ||
            memcmp(word.text, typed, size) != 0)
            continue;
        if (word.text[size] == ' ') {
            parser->group = typed;
        } else {
            parser->group = NULL;
            parser->opts->command = c;
            parser->tables[OF_COMMAND] = c->options;
        }
        return HF_ERR_OK;
    }
    return no_such_command(parser, typed);
}

static enum hf_err parse_operand(struct parser *parser, char *word)
{
    if (parser->tool->commands && !parser->opts->command)
        return parse_command_word(parser, word);
    /* This overwrites only words of argv that have already been parsed. */
    parser->argv[parser->first + parser->operands_seen++] = word;
    return HF_ERR_OK;
}

static enum hf_err check_operands(struct parser *parser)
{
    const struct hf_command *command = parser->opts->command;
    const char *operands = command->operands ? command->operands : "";
    const char *between = command->operands ? " " : "";

    if (parser->operands_seen < command->operands_least)
        return hf_error_set(
            parser->error, HF_ERR_USAGE, "missing argument; usage: %s %s%s%s",
            parser->tool->name, command->name, between, operands);
    if (command->operands_most >= 0 &&
        parser->operands_seen > command->operands_most)
        return hf_error_set(
            parser->error, HF_ERR_USAGE,
            "unexpected argument \"%.64s\"; usage: %s %s%s%s",
            parser->argv[parser->first + command->operands_most],
            parser->tool->name, command->name, between, operands);
    return HF_ERR_OK;
}

static enum hf_err no_command(struct parser *parser)
{
    char list[256] = "";
    size_t used = 0;

    if (!parser->group)
        return hf_error_set(parser->error, HF_ERR_USAGE,
                            "no command given (%s --help lists them)",
                            parser->tool->name);
    for (const struct hf_command *c = parser->tool->commands; c->name; c++) {
        struct hf_opt_name word = {"", 0};

        if (next_command_word(parser, c, &word) && used < sizeof(list))
            used += (size_t)snprintf(list + used, sizeof(list) - used, "%s%.*s",
                                     used > 0 ? ", " : "", (int)word.size,
                                     word.text);
    }
    return hf_error_set(parser->error, HF_ERR_USAGE,
                        "\"%s\" is incomplete: add one of %s", parser->group,
                        list);
}

/* ---- the whole command line --------------------------------------------- */

/* Parses all words, but stops early at an option such as --help. */
static enum hf_err parse_words(struct parser *parser)
{
    bool has_options_ended = false; /* after "--" */
    enum hf_err err = HF_ERR_OK;

    for (parser->at = parser->first; parser->at < parser->argc; parser->at++) {
        char *word = parser->argv[parser->at];

        if (!has_options_ended && strcmp(word, "--") == 0) {
            has_options_ended = true;
            if (!parser->tool->ends_at_operand)
                continue;
            parser->at++;
            break;
        }
        if (!has_options_ended && word[0] == '-' && word[1] == '-')
            err = parse_long_option(parser, word);
        else if (!has_options_ended && word[0] == '-' && word[1])
            err = parse_short_options(parser, word);
        else if (parser->tool->ends_at_operand)
            break;
        else
            err = parse_operand(parser, word);
        if (err || parser->opts->action != HF_OPTS_RUN)
            return err;
    }
    return HF_ERR_OK;
}

static enum hf_err finish(struct parser *parser)
{
    struct hf_opts *opts = parser->opts;

    if (opts->action != HF_OPTS_RUN)
        return HF_ERR_OK;
    if (parser->tool->ends_at_operand) {
        opts->operands = parser->argv + parser->at;
        opts->operand_count = parser->argc - parser->at;
        return HF_ERR_OK;
    }
    opts->operands = parser->argv + parser->first;
    if (parser->first + parser->operands_seen < parser->argc)
        opts->operands[parser->operands_seen] = NULL;
    opts->operand_count = parser->operands_seen;
    if (!parser->tool->commands)
        return HF_ERR_OK;
    return opts->command ? check_operands(parser) : no_command(parser);
}

enum hf_err hf_opts_parse(const struct hf_tool *tool, int argc, char **argv,
                          void *to, struct hf_opts *opts,
                          struct hf_error *error)
{
    struct parser parser = {
        .tool = tool,
        .opts = opts,
        .error = error,
        .to = to,
        .argc = argc,
        .argv = argv,
        /* execve(2) allows an empty argv, which lacks even the program's
         * name. */
        .first = argc > 0 ? 1 : 0,
        .tables = {[OF_TOOL] = tool->options},
    };
    enum hf_err err;

    *opts = (struct hf_opts){.action = HF_OPTS_RUN};
    if (argc > 2 && strcmp(argv[1], "--complete") == 0) {
        opts->action = HF_OPTS_COMPLETE;
        opts->operands = argv + 2;
        opts->operand_count = argc - 2;
        return HF_ERR_OK;
    }
    err = parse_words(&parser);
    if (!err)
        err = finish(&parser);
    if (err && opts->command && error)
        hf_error_wrap(error, "%s", opts->command->name);
    return err;
}
