/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the words and operators of a line for sh(1), well enough to name its
 * programs and to see its plain mistakes. This is no parser. But the keys of
 * crontab lines depend on shell_line_comment and shell_line_main_program, so
 * their results must not change.
 */
#ifndef HF_CLI_SHELL_LINE_H
#define HF_CLI_SHELL_LINE_H

#include <stdbool.h>
#include <stddef.h>

enum shell_token_kind {
    SHELL_PROGRAM,     /* the first word of a command, after any assignments */
    SHELL_WORD,        /* any other word */
    SHELL_SEPARATOR,   /* such as |, && or ; */
    SHELL_REDIRECTION, /* such as >, 2>> or 2>& */
    SHELL_TARGET       /* the word after a redirection */
};

/* To begin, set `rest` to the line and all other members to zero. */
struct shell_scan {
    const char *rest;
    bool has_program; /* The current command's program has been found. */
    bool is_wrapped;  /* That program runs its arguments, as nice does. */
    /* The current token. Its text points into the line, and has its quotes. */
    enum shell_token_kind kind;
    const char *text;
    size_t size;
};

/* Go to the next token. Returns false at the end of the line, and at a comment
 * or a here-document. */
bool shell_scan_next(struct shell_scan *scan);

/* Return whether the current token is one of `words`, which are separated by
 * blanks. A directory before the token does not count. */
bool shell_scan_is(const struct shell_scan *scan, const char *words);

/* Like shell_scan_is, but the token must also be a program, or an argument of a
 * program such as nice that runs its arguments. */
bool shell_scan_runs(const struct shell_scan *scan, const char *programs);

/* Return whether a command plainly runs one of `programs`: directly, through a
 * program such as nice, or in the line of a shell's -c. `argv` ends with NULL.
 */
bool shell_command_runs(char *const *argv, const char *programs);

/*
 * Write the names of the line's programs to `to`, as in "pg_dump, gzip", as far
 * as they fit into `size` bytes. Arguments, assignments and computed names are
 * left out, since they may contain passwords. So are commands that only prepare
 * the work, such as cd. What a wrapper or an interpreter runs counts as a
 * program, as in "nice, php, cron.php". The result may be "".
 */
void shell_line_programs(const char *line, char *to, size_t size);

/* Like shell_line_programs, but write only the first program that is neither a
 * wrapper nor an interpreter, or else the last one, or else "sh". */
void shell_line_main_program(const char *line, char *to, size_t size);

/* Return whether a program of this name says little about what a line is for,
 * as with cd, nice or php. */
bool shell_is_generic_program(const char *name);

/* Return the unquoted # that begins the line's comment, or NULL. */
const char *shell_line_comment(const char *line);

#endif
