/* SPDX-License-Identifier: Apache-2.0 */
/* What the verdict knows about common programs; see programs.h. */
#include "cmd/lockrun/verdict/programs.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/words.h"
#include "cli/shell_line.h"

#define GREPS "egrep fgrep grep zgrep"
#define FILTERS GREPS " cmp diff pgrep pidof"
/* These read no file. The second kind reads none if it follows a pipe. */
#define CALCULATORS "cal date echo expr"
#define PIPED_CALCULATORS "awk bc cut egrep grep sed tr"
#define FILE_TESTS "-b -c -d -e -ef -f -h -L -nt -ot -p -r -S -s -w -x"

/* The start of a node's text, as a string. No cron takes a longer line. */
struct text {
    char bytes[1024];
};

static struct text text_of(const struct shell_node *node)
{
    struct text text;

    snprintf(text.bytes, sizeof(text.bytes), "%.*s",
             (int)(node->end - node->start), node->start);
    return text;
}

/* Whether the command has the option -LETTER, or one of `names`. */
static bool has_option(const char *command, char letter, const char *names)
{
    struct shell_scan scan = {.rest = command};

    while (shell_scan_next(&scan)) {
        if (scan.kind == SHELL_WORD && scan.text[0] == '-' &&
            (scan.text[1] == '-' ? shell_scan_is(&scan, names)
                                 : !!memchr(scan.text, letter, scan.size)))
            return true;
    }
    return false;
}

static bool discards_output(const char *command)
{
    struct shell_scan scan = {.rest = command};
    bool is_output = false;

    while (shell_scan_next(&scan)) {
        if (is_output && hf_begins_with(scan.text, "/dev/null"))
            return true;
        is_output =
            scan.kind == SHELL_REDIRECTION && shell_scan_is(&scan, "> 1> &>");
    }
    return false;
}

struct program_traits program_traits_of(const struct shell_node *command)
{
    struct program_traits traits = {.is_filter = false};
    struct text text = text_of(command);
    bool is_grep, is_quiet;

    shell_line_main_program(text.bytes, traits.name, sizeof(traits.name));
    if (command->kind != SHELL_SIMPLE)
        return traits;
    is_grep = hf_is_among(traits.name, GREPS);
    is_quiet = has_option(text.bytes, strcmp(traits.name, "cmp") ? 'q' : 's',
                          "--quiet --silent");
    traits.is_filter = hf_is_among(traits.name, FILTERS);
    traits.is_test =
        traits.is_filter &&
        (is_quiet || (discards_output(text.bytes) &&
                      !has_option(text.bytes, 'v', "--invert-match")));
    traits.lists_matches =
        strcmp(traits.name, "ls") == 0 && strpbrk(text.bytes, "*?[");
    traits.stops_early =
        strcmp(traits.name, "head") == 0 ||
        (is_grep && (is_quiet || has_option(text.bytes, 'm', "--max-count")));
    return traits;
}

/* Whether the command is simple, and has one of `programs`. */
static bool command_runs(const struct shell_node *command, const char *programs)
{
    struct text text = text_of(command);
    struct shell_scan scan = {.rest = text.bytes};

    return command->kind == SHELL_SIMPLE && shell_scan_next(&scan) &&
           shell_scan_is(&scan, programs);
}

bool pipeline_runs(const struct shell_node *pipeline, const char *programs)
{
    return !pipeline->first->next && command_runs(pipeline->first, programs);
}

/* ---- tests of the date --------------------------------------------------- */

/* Whether the first word of `text` is one of `programs`. It may follow a
 * setting for the date. */
static bool begins_with_program(const char *text, const char *programs)
{
    struct shell_scan scan = {.text = text + strspn(text, " \t")};

    scan.size = strcspn(scan.text, " \t)`|");
    if (hf_begins_with(scan.text, "TZ=") || hf_begins_with(scan.text, "LC_") ||
        hf_begins_with(scan.text, "LANG="))
        return begins_with_program(scan.text + scan.size, programs);
    return shell_scan_is(&scan, programs);
}

/* Returns the command that begins after the first byte of `at`, or NULL. */
static const char *inner_command(const char *at, bool *is_in_backquotes)
{
    if (*at == '`')
        *is_in_backquotes = !*is_in_backquotes;
    if ((*at == '`' && *is_in_backquotes) || *at == ';')
        return at + 1;
    return hf_begins_with(at, "$(") && at[2] != '(' ? at + 2 : NULL;
}

/* Whether the text runs date, and neither other programs nor variables feed it.
 */
static bool computes_from_date(const char *text)
{
    bool has_date = begins_with_program(text, "date");
    bool is_quoted = false, is_in_backquotes = false;

    for (const char *at = text; *at; at++) {
        const char *command;

        is_quoted ^= *at == '\'';
        if (is_quoted)
            continue;
        if (hf_begins_with(at, "||"))
            at++;
        else if (*at == '|' && !begins_with_program(at + 1, PIPED_CALCULATORS))
            return false;
        if ((*at == '$' && (isalpha((unsigned char)at[1]) || at[1] == '{')) ||
            *at == '<' || hf_begins_with(at, " -r") ||
            hf_begins_with(at, " --r"))
            return false;
        command = inner_command(at, &is_in_backquotes);
        if (command && !begins_with_program(command, CALCULATORS))
            return false;
        has_date |= command && begins_with_program(command, "date");
    }
    return has_date;
}

static bool tests_file(const char *text)
{
    struct shell_scan scan = {.rest = text};

    while (shell_scan_next(&scan)) {
        if (shell_scan_is(&scan, FILE_TESTS))
            return true;
    }
    return false;
}

bool pipeline_tests_date(const struct shell_node *pipeline)
{
    const struct shell_node *first = pipeline->first, *last = first;
    struct text text = text_of(pipeline);
    bool is_test;

    while (last->next)
        last = last->next;
    if (last != first)
        is_test = command_runs(first, "date") && command_runs(last, GREPS);
    else
        is_test = (command_runs(first, "(( [ [[ expr test")) &&
                  !tests_file(text.bytes);
    return is_test && strlen(text.bytes) + 1 < sizeof(text.bytes) &&
           computes_from_date(text.bytes);
}
