/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements --dump, which prints the manual's lists of commands, options and
 * exit statuses in mdoc.
 */
#include "cli/opts_row.h"

#include <ctype.h>

#include "cli/opts_help.h"

/*
 * Appends text in mdoc, which wants each sentence on a new line. Escapes
 * backslashes, dashes that begin an option, and anything that would be taken
 * for a macro at the start of a line.
 */
static void put_text(struct hf_buf *out, const char *text)
{
    char before = '\n';

    for (const char *c = text; *c; c++) {
        bool is_start = before == '\n';
        bool ends = before == '.' && *c == ' ' && isupper((unsigned char)c[1]);

        if (is_start && (*c == '.' || *c == '\''))
            hf_buf_add_str(out, "\\&");
        if (*c == '\\')
            hf_buf_add_str(out, "\\e");
        else if (*c == '-' && !isalnum((unsigned char)before) && c[1] != ' ')
            hf_buf_add_str(out, "\\-");
        else
            hf_buf_add(out, ends ? "\n" : c, 1);
        before = ends ? '\n' : *c;
    }
    hf_buf_add_str(out, "\n");
}

/* Appends an option as a list item, such as ".It Fl w Ar TIME , Fl -wait Ns =
 * Ns Ar TIME", followed by its description. */
static void put_item(struct hf_buf *out, const struct hf_opt *row)
{
    const char *rest = row->names;
    const char *between = "";
    struct hf_opt_name name;

    hf_buf_add_str(out, ".It");
    for (const char *c = row->letters ? row->letters : ""; *c; c++) {
        hf_buf_printf(out, "%s Fl %c", between, *c);
        if (row->argument)
            hf_buf_printf(out, " Ar %s", row->argument);
        between = " ,";
    }
    while (hf_opt_next_name(&rest, &name)) {
        hf_buf_printf(out, "%s Fl -%.*s", between, (int)name.size, name.text);
        if (row->argument)
            hf_buf_printf(out, " Ns = Ns Ar %s", row->argument);
        between = " ,";
    }
    hf_buf_add_str(out, "\n");
    put_text(out, row->help);
}

static void put_options(struct hf_buf *out, const struct hf_opt *rows,
                        bool has_headings)
{
    bool is_open = false;

    for (; rows && rows->kind != HF_OPT_KIND_END; rows++) {
        if (rows->kind == HF_OPT_KIND_HEADING && has_headings) {
            if (is_open)
                hf_buf_add_str(out, ".El\n");
            is_open = false;
            hf_buf_printf(out, ".Ss %s\n", rows->names);
        }
        if (!hf_opt_is_shown(rows))
            continue;
        if (!is_open)
            hf_buf_add_str(out, ".Bl -tag -width Ds\n");
        is_open = true;
        put_item(out, rows);
    }
    if (is_open)
        hf_buf_add_str(out, ".El\n");
}

static void put_commands(struct hf_buf *out, const struct hf_tool *tool)
{
    hf_buf_add_str(out, ".Sh COMMANDS\n.Bl -tag -width Ds\n");
    for (const struct hf_command *c = hf_command_shown(tool->commands); c->name;
         c = hf_command_shown(c + 1)) {
        hf_buf_printf(out, ".It Cm %s", c->name);
        if (c->operands)
            hf_buf_printf(out, " Ar %s", c->operands);
        hf_buf_add_str(out, "\n");
        put_text(out, c->summary);
        if (c->intro)
            put_text(out, c->intro);
        if (c->details)
            put_text(out, c->details);

        put_options(out, c->options, false);
    }
    hf_buf_add_str(out, ".El\n");
}

static void put_statuses(struct hf_buf *out, const struct hf_tool *tool)
{
    struct hf_buf reasons = HF_BUF_INIT(HF_OPTS_REASONS_MAX);

    if (!tool->errors && !tool->exits)
        return;
    hf_buf_add_str(out, ".Sh EXIT STATUS\n");
    if (tool->exit_intro)
        put_text(out, tool->exit_intro);
    hf_buf_add_str(out, ".Bl -tag -width Ds\n");
    for (int status = 0; status <= UINT8_MAX && !out->failed; status++) {
        if (hf_opts_reasons(tool, status, ";\n", &reasons)) {
            hf_buf_printf(out, ".It %d\n", status);
            put_text(out, reasons.data);
        }
        if (reasons.failed)
            out->failed = reasons.failed;
    }
    hf_buf_clear(&reasons);
    hf_buf_add_str(out, ".El\n");
}

enum hf_err hf_opts_dump(const struct hf_tool *tool, struct hf_buf *out)
{
    hf_buf_printf(out, ".\\\" Printed by \"%s --dump=mdoc\".\n", tool->name);
    if (tool->commands)
        put_commands(out, tool);
    hf_buf_add_str(out, ".Sh OPTIONS\n");
    put_options(out, tool->options, true);
    put_statuses(out, tool);
    return out->failed;
}
