/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the words and operators of a shell line; see shell_line.h. */
#include "cli/shell_line.h"

#include <stdio.h>
#include <string.h>

#include "base/words.h"

#define DIGITS "0123456789"
#define NAME_BYTES                                                             \
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_" DIGITS
#define SEPARATORS "|&;()\n"
/* The words after which a program is still to come. */
#define PREFIXES "! { if then elif else while until do exec"
/* The commands that do not tell what a line is for. */
#define PREPARATIONS                                                           \
    ". source cd test command exit export set umask for case esac fi done"
/* The programs that run their arguments as a command. */
#define WRAPPERS                                                               \
    "chronic command cronic env ionice nice nohup runuser sudo time timeout"
#define INTERPRETERS HF_SHELLS " node perl php python python3 ruby"

enum { NESTING_MAX = 32 };

/* If a quotation or an expansion begins at `at`, return the byte that ends it.
 * `closer` ends the one that we are in, or is 0. */
static char opens(const char *word, const char *at, char closer)
{
    char before = at > word ? at[-1] : '\0';

    if (*at == '"' || *at == '`' || (*at == '\'' && closer != '"'))
        return *at;
    if (*at == '{' && before == '$')
        return '}';
    if (*at == '(' && (before == '$' || closer == ')' || (before && !closer)))
        return ')';
    return '\0';
}

static size_t size_of_word(const char *word)
{
    char closers[NESTING_MAX + 1] = "";
    size_t depth = 0;
    const char *at;

    for (at = word; *at && depth < NESTING_MAX; at++) {
        char closer = closers[depth];

        if (*at == closer)
            depth--;
        else if (closer == '\'')
            continue;
        else if (*at == '\\' && at[1])
            at++;
        else if (opens(word, at, closer))
            closers[++depth] = opens(word, at, closer);
        else if (!depth && strchr(" \t<>" SEPARATORS, *at))
            return (size_t)(at - word);
    }
    return strlen(word);
}

/* Return the size of the redirection at `at`, or 0 if there is none. */
static size_t size_of_redirection(const char *at)
{
    size_t size = *at == '&' ? 1 : strspn(at, DIGITS);

    if (at[size] != '<' && at[size] != '>')
        return 0;
    return size + strspn(at + size, "<>&|");
}

static bool token_has(const struct shell_scan *scan, const char *text)
{
    return memmem(scan->text, scan->size, text, strlen(text));
}

static bool is_assignment(const struct shell_scan *scan)
{
    return scan->text[strspn(scan->text, NAME_BYTES)] == '=';
}

static enum shell_token_kind kind_of_word(const struct shell_scan *scan)
{
    if (scan->kind == SHELL_REDIRECTION)
        return SHELL_TARGET;
    if (scan->has_program || is_assignment(scan) ||
        (shell_scan_is(scan, PREFIXES) && !token_has(scan, "/")))
        return SHELL_WORD;
    return SHELL_PROGRAM;
}

bool shell_scan_next(struct shell_scan *scan)
{
    const char *at = scan->rest + strspn(scan->rest, " \t");

    if (!*at || *at == '#' || hf_begins_with(at + strspn(at, DIGITS), "<<"))
        return false;
    scan->text = at;
    scan->size = size_of_redirection(at);
    if (scan->size) {
        scan->kind = SHELL_REDIRECTION;
    } else if (strchr(SEPARATORS, *at)) {
        scan->kind = SHELL_SEPARATOR;
        scan->size = at[1] == at[0] ? 2 : 1;
        scan->has_program = false;
    } else {
        scan->size = size_of_word(at);
        scan->kind = kind_of_word(scan);
        scan->has_program |= scan->kind == SHELL_PROGRAM;
    }
    if (scan->kind == SHELL_PROGRAM)
        scan->is_wrapped = shell_scan_is(scan, WRAPPERS);
    else if (shell_scan_is(scan, "-v")) /* as in `command -v lockrun` */
        scan->is_wrapped = false;
    scan->rest = at + scan->size;
    return true;
}

struct name {
    char text[64];
};

static struct name base_name(const struct shell_scan *scan)
{
    const char *slash = memrchr(scan->text, '/', scan->size);
    const char *base = slash ? slash + 1 : scan->text;
    struct name name;

    snprintf(name.text, sizeof(name.text), "%.*s",
             (int)(scan->text + scan->size - base), base);
    return name;
}

bool shell_scan_is(const struct shell_scan *scan, const char *words)
{
    return hf_word_index(words, " ", base_name(scan).text) >= 0;
}

bool shell_scan_runs(const struct shell_scan *scan, const char *programs)
{
    return (scan->kind == SHELL_PROGRAM ||
            (scan->kind == SHELL_WORD && scan->is_wrapped)) &&
           shell_scan_is(scan, programs);
}

static bool line_runs(const char *line, const char *programs)
{
    struct shell_scan scan = {.rest = line};

    while (shell_scan_next(&scan)) {
        if (shell_scan_runs(&scan, programs))
            return true;
    }
    return false;
}

static bool word_is(const char *word, const char *words)
{
    return shell_scan_is(
        &(struct shell_scan){.text = word, .size = strlen(word)}, words);
}

bool shell_command_runs(char *const *argv, const char *programs)
{
    bool is_wrapped = word_is(argv[0], WRAPPERS);

    do {
        if (word_is(argv[0], programs))
            return true;
        if (word_is(argv[0], HF_SHELLS) && argv[1] && argv[2] &&
            strcmp(argv[1], "-c") == 0)
            return line_runs(argv[2], programs);
    } while (is_wrapped && *++argv);
    return false;
}

/* Whether the word is a number, or a time such as 5m. */
static bool is_amount(const struct shell_scan *scan)
{
    size_t digits = strspn(scan->text, DIGITS);

    return digits && digits + strspn(scan->text + digits, "smhd") == scan->size;
}

/*
 * If `scan` is at a wrapper or an interpreter, return the word that names what
 * it runs. Return NULL if that is uncertain: a word after an option may be the
 * option's value, and so a password.
 */
static const char *find_wrapped(struct shell_scan scan)
{
    bool is_wrapper = shell_scan_is(&scan, WRAPPERS);
    bool takes_time = shell_scan_is(&scan, "timeout");
    bool takes_numbers = shell_scan_is(&scan, "ionice nice");
    bool follows_option = false;

    if (!is_wrapper && !shell_scan_is(&scan, INTERPRETERS))
        return NULL;
    while (shell_scan_next(&scan) && scan.kind == SHELL_WORD) {
        bool is_option = *scan.text == '-';
        bool may_be_amount = takes_time || (takes_numbers && follows_option);

        if (!is_option && !(may_be_amount && is_amount(&scan)) &&
            !is_assignment(&scan))
            return follows_option ? NULL : scan.text;
        if (!is_wrapper)
            return NULL;
        follows_option = is_option;
    }
    return NULL;
}

/* Whether the token begins bash's $'TEXT' or <(COMMAND). The scan does not find
 * the end of those, and so could take any later word for a program. */
static bool confuses_scan(const struct shell_scan *scan)
{
    return token_has(scan, "$'") ||
           (scan->kind == SHELL_REDIRECTION && *scan->rest == '(');
}

void shell_line_programs(const char *line, char *to, size_t size)
{
    struct shell_scan scan = {.rest = line};
    size_t used = 0;
    /* Inside `case` and `[[`, a word after | may be a pattern or a value. */
    unsigned depth = 0;
    const char *wrapped = NULL;

    *to = '\0';
    while (shell_scan_next(&scan) && !confuses_scan(&scan)) {
        struct name name = base_name(&scan);
        size_t length = strlen(name.text);

        if (scan.kind == SHELL_PROGRAM && shell_scan_is(&scan, "case [["))
            depth++;
        else if (depth && shell_scan_is(&scan, "esac ]]"))
            depth--;
        if (depth || (scan.kind != SHELL_PROGRAM && scan.text != wrapped) ||
            shell_scan_is(&scan, PREPARATIONS) || token_has(&scan, "=") ||
            !length || strspn(name.text, NAME_BYTES ".+-") < length)
            continue;
        wrapped = find_wrapped(scan);
        if (used + strlen(", ") + length >= size)
            return;
        used += (size_t)snprintf(to + used, size - used, "%s%s",
                                 used ? ", " : "", name.text);
    }
}

bool shell_is_generic_program(const char *name)
{
    return word_is(name, PREPARATIONS " " WRAPPERS " " INTERPRETERS);
}

void shell_line_main_program(const char *line, char *to, size_t size)
{
    char programs[256];

    shell_line_programs(line, programs, sizeof(programs));
    snprintf(to, size, "sh");
    for (const char *at = programs; *at && shell_is_generic_program(to);) {
        size_t length = strcspn(at, ",");

        snprintf(to, size, "%.*s", (int)length, at);
        at += length + strspn(at + length, ", ");
    }
}

const char *shell_line_comment(const char *line)
{
    struct shell_scan scan = {.rest = line};

    for (;;) {
        while (shell_scan_next(&scan))
            continue;
        scan.rest += strspn(scan.rest, " \t");
        if (!*scan.rest || *scan.rest == '#')
            return *scan.rest ? scan.rest : NULL;
        /* The scan has stopped at <<. */
        scan.rest += strspn(scan.rest, DIGITS "<");
    }
}
