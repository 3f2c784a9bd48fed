/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements --help, --help-all and --version. The help is wrapped for a
 * terminal with 80 columns.
 */
#include "cli/opts_help.h"

#include <stdio.h>

#include "cli/complete.h"
#include "cli/opts_row.h"

enum {
    WIDTH = 79,        /* never wraps on a terminal with 80 columns */
    OPTION_INDENT = 2, /* column of the options */
    TEXT_COLUMN = 26,  /* column of their descriptions in --help-all */
    SUMMARY_COLUMN = WIDTH - HF_OPT_SUMMARY_MAX /* the same in --help */
};

/* ---- wrapped text ------------------------------------------------------ */

/* Returns the column at which the next byte of output will appear. */
static size_t column_of(const struct hf_buf *out)
{
    const char *end = out->size ? memrchr(out->data, '\n', out->size) : NULL;

    return end ? out->size - (size_t)(end + 1 - out->data) : out->size;
}

static void put_spaces(struct hf_buf *out, size_t column)
{
    if (column_of(out) < column)
        hf_buf_printf(out, "%*s", (int)(column - column_of(out)), "");
}

/* Appends the words of `text`, wrapping lines as needed. Each new line is
 * indented to `column`. */
static void put_words(struct hf_buf *out, size_t column, const char *text)
{
    struct hf_opt_name word;

    while (hf_opt_next_name(&text, &word)) {
        if (column_of(out) > column)
            hf_buf_add_str(out,
                           column_of(out) + 1 + word.size > WIDTH ? "\n" : " ");
        put_spaces(out, column);
        hf_buf_add(out, word.text, word.size);
    }
}

/* Appends a paragraph that is indented to `column`. If the text on the current
 * line leaves fewer than two spaces before `column`, the paragraph begins on a
 * new line. */
static void put_wrapped(struct hf_buf *out, size_t column, const char *text)
{
    if (column_of(out) > 0 && column_of(out) + 2 > column)
        hf_buf_add_str(out, "\n");
    put_words(out, column, text);
    hf_buf_add_str(out, "\n");
}

/* ---- options ----------------------------------------------------------- */

/* Appends an option, such as "-w, --wait, --timeout TIME", and its
 * description. */
static void put_option(struct hf_buf *out, const struct hf_opt *row)
{
    const char *letters = row->letters ? row->letters : "";
    const char *rest = row->names;
    const char *between = "";
    struct hf_opt_name name;

    put_spaces(out, OPTION_INDENT);
    for (; *letters; letters++) {
        hf_buf_printf(out, "%s-%c", between, *letters);
        between = ", ";
    }
    if (column_of(out) == OPTION_INDENT)
        put_spaces(out, OPTION_INDENT + strlen("-x, "));
    while (hf_opt_next_name(&rest, &name)) {
        hf_buf_printf(out, "%s--%.*s", between, (int)name.size, name.text);
        between = ", ";
    }
    if (row->argument)
        hf_buf_printf(out, " %s", row->argument);
    put_wrapped(out, TEXT_COLUMN, row->help);
}

static void put_options(struct hf_buf *out, const struct hf_opt *rows,
                        const char *first_heading)
{
    const char *heading = first_heading;

    for (; rows && rows->kind != HF_OPT_KIND_END; rows++) {
        if (rows->kind == HF_OPT_KIND_HEADING)
            heading = rows->names;
        if (!hf_opt_is_shown(rows))
            continue;
        if (heading)
            hf_buf_printf(out, "\n%s:\n", heading);
        heading = NULL;
        put_option(out, rows);
    }
}

/* ---- exit statuses ----------------------------------------------------- */

bool hf_opts_reasons(const struct hf_tool *tool, int status,
                     const char *between, struct hf_buf *to)
{
    hf_buf_reset(to);
    for (const enum hf_err *e = tool->errors; e && *e; e++) {
        if (hf_err_status(*e) == status)
            hf_buf_printf(to, "%s%s", to->size ? between : "", hf_err_text(*e));
    }
    for (const struct hf_exit *e = tool->exits; e && e->text; e++) {
        if (e->status == status)
            hf_buf_printf(to, "%s%s", to->size ? between : "", e->text);
    }
    return to->size > 0;
}

static void put_statuses(struct hf_buf *out, const struct hf_tool *tool)
{
    struct hf_buf reasons = HF_BUF_INIT(HF_OPTS_REASONS_MAX);

    if (!tool->errors && !tool->exits)
        return;
    hf_buf_add_str(out, "\nExit status:\n");
    if (tool->exit_intro)
        put_wrapped(out, OPTION_INDENT, tool->exit_intro);
    for (int status = 0; status <= UINT8_MAX && !out->failed; status++) {
        if (hf_opts_reasons(tool, status, "; ", &reasons)) {
            hf_buf_printf(out, "%*s%d", OPTION_INDENT, "", status);
            put_wrapped(out, OPTION_INDENT + 5, reasons.data);
        }
        if (reasons.failed)
            out->failed = reasons.failed;
    }
    hf_buf_clear(&reasons);
}

/* ---- what both forms of help have --------------------------------------- */

/* Appends a usage line, such as "Usage: lockctl show KEY". */
static void put_usage(struct hf_buf *out, const char *before,
                      const char *const *words)
{
    hf_buf_add_str(out, before);
    for (; *words; words++)
        put_words(out, strlen("Usage: "), *words);
    hf_buf_add_str(out, "\n");
}

/* Appends the usage lines, the summary and the intro of the whole tool. */
static void put_tool_head(struct hf_buf *out, const struct hf_tool *tool)
{
    const char *before = "Usage: ";

    for (const char *const *usage = tool->usages; *usage; usage++) {
        put_usage(out, before, (const char *[]){tool->name, *usage, NULL});
        before = "       ";
    }
    put_wrapped(out, 0, tool->summary);
    if (tool->intro)
        put_wrapped(out, 0, tool->intro);
}

/* Appends the usage line, the summary and the intro of one command. */
static void put_command_head(struct hf_buf *out, const struct hf_tool *tool,
                             const struct hf_command *command)
{
    put_usage(out, "Usage: ",
              (const char *[]){tool->name, command->name, "[OPTION]...",
                               command->operands ? command->operands : "",
                               NULL});
    put_wrapped(out, 0, command->summary);
    if (command->intro)
        put_wrapped(out, 0, command->intro);
}

/* Appends one item of a list of commands, with the summary at `column`. */
static void put_command_item(struct hf_buf *out,
                             const struct hf_command *command, size_t column)
{
    put_spaces(out, OPTION_INDENT);
    hf_buf_add_str(out, command->name);
    if (command->operands)
        hf_buf_printf(out, " %s", command->operands);
    put_wrapped(out, column, command->summary);
}

/* ---- the full help ------------------------------------------------------ */

static void put_all_commands(struct hf_buf *out, const struct hf_tool *tool)
{
    for (const struct hf_command *c = hf_command_shown(tool->commands); c->name;
         c = hf_command_shown(c + 1)) {
        if (c->heading || c == hf_command_shown(tool->commands))
            hf_buf_printf(out, "\n%s:\n", c->heading ? c->heading : "Commands");
        put_command_item(out, c, TEXT_COLUMN);
    }
}

enum hf_err hf_opts_help_all(const struct hf_tool *tool,
                             const struct hf_command *command,
                             struct hf_buf *out)
{
    if (command) {
        put_command_head(out, tool, command);
        if (command->details)
            put_wrapped(out, 0, command->details);
        put_options(out, command->options, "Options");
        put_options(out, tool->options, "Options of all commands");
        return out->failed;
    }
    put_tool_head(out, tool);
    if (tool->commands)
        put_all_commands(out, tool);
    put_options(out, tool->options, "Options");
    put_statuses(out, tool);
    if (tool->closing) {
        hf_buf_add_str(out, "\n");
        put_wrapped(out, 0, tool->closing);
    }
    return out->failed;
}

/* ---- the short help ----------------------------------------------------- */

/* Appends one line for each option that has a summary, with only its first
 * short name and its first long name. *heading is printed before the first such
 * line, and is then set to NULL. */
static void put_common_options(struct hf_buf *out, const struct hf_opt *rows,
                               const char **heading)
{
    for (; rows && rows->kind != HF_OPT_KIND_END; rows++) {
        if (!rows->summary)
            continue;
        if (*heading)
            hf_buf_printf(out, "\n%s:\n", *heading);
        *heading = NULL;
        put_spaces(out, OPTION_INDENT);
        if (rows->letters)
            hf_buf_printf(out, "-%c,", rows->letters[0]);
        put_spaces(out, OPTION_INDENT + strlen("-x, "));
        hf_buf_printf(out, "--%.*s", (int)strcspn(rows->names, " "),
                      rows->names);
        if (rows->argument)
            hf_buf_printf(out, " %s", rows->argument);
        put_wrapped(out, SUMMARY_COLUMN, rows->summary);
    }
}

/* Appends the names of the commands that are neither common nor hidden, as one
 * paragraph. If consecutive commands have the same first word, that word is
 * printed only once, as in "epoch show|advance". */
static void put_other_commands(struct hf_buf *out, const struct hf_tool *tool)
{
    struct hf_buf names = HF_BUF_INIT(4096);
    const char *previous = "";

    for (const struct hf_command *c = tool->commands; c->name; c++) {
        /* The size of the first word, with the space or NUL after it. */
        size_t group_size = strcspn(c->name, " ") + 1;

        if (c->is_common || c->is_hidden)
            continue;
        if (strncmp(c->name, previous, group_size) == 0)
            hf_buf_printf(&names, "|%s", c->name + group_size);
        else
            hf_buf_printf(&names, "%s%s", names.size ? ", " : "", c->name);
        previous = c->name;
    }
    if (names.failed) {
        out->failed = names.failed;
    } else if (names.size) {
        hf_buf_add_str(out, "\nOther commands:\n");
        put_wrapped(out, OPTION_INDENT, names.data);
    }
    hf_buf_clear(&names);
}

static void put_common_commands(struct hf_buf *out, const struct hf_tool *tool)
{
    hf_buf_add_str(out, "\nCommands:\n");
    for (const struct hf_command *c = tool->commands; c->name; c++) {
        if (c->is_common)
            put_command_item(out, c, SUMMARY_COLUMN);
    }
}

/* Appends the last paragraph, which says where to read more. */
static void put_further_reading(struct hf_buf *out, const struct hf_tool *tool,
                                const struct hf_command *command)
{
    char text[256];

    if (command)
        snprintf(text, sizeof(text), "For more, see %s %s --help-all and %s.",
                 tool->name, command->name, tool->manual);
    else if (tool->commands)
        snprintf(text, sizeof(text),
                 "For more, see %s COMMAND --help, --help-all and %s.",
                 tool->name, tool->manual);
    else
        snprintf(text, sizeof(text), "For more, see %s --help-all and %s.",
                 tool->name, tool->manual);
    hf_buf_add_str(out, "\n");
    put_wrapped(out, 0, text);
}

enum hf_err hf_opts_help(const struct hf_tool *tool,
                         const struct hf_command *command, struct hf_buf *out)
{
    const char *heading = "Common options";

    if (command) {
        put_command_head(out, tool, command);
        put_common_options(out, command->options, &heading);
        put_common_options(out, tool->options, &heading);
    } else if (tool->commands) {
        put_tool_head(out, tool);
        put_common_commands(out, tool);
        put_other_commands(out, tool);
    } else {
        put_tool_head(out, tool);
        put_common_options(out, tool->options, &heading);
    }
    put_further_reading(out, tool, command);
    return out->failed;
}

enum hf_err hf_opts_answer(const struct hf_tool *tool,
                           const struct hf_opts *opts, struct hf_buf *out)
{
    switch (opts->action) {
    case HF_OPTS_RUN:
        return HF_ERR_OK;
    case HF_OPTS_HELP:
        return hf_opts_help(tool, opts->command, out);
    case HF_OPTS_HELP_ALL:
        return hf_opts_help_all(tool, opts->command, out);
    case HF_OPTS_VERSION:
        return hf_buf_printf(out, "%s (Holdfast) %s\n", tool->name,
                             tool->version);
    case HF_OPTS_DUMP:
        return hf_opts_dump(tool, out);
    case HF_OPTS_COMPLETE:
        return hf_complete_print(tool, opts->operands,
                                 (size_t)opts->operand_count, out);
    }
    return HF_ERR_INTERNAL;
}
