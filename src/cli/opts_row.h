/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers for reading the rows of an option table (one row for each option or
 * heading), shared by the files that implement opts.h and complete.h. Not for
 * use outside this folder.
 */
#ifndef HF_CLI_OPTS_ROW_H
#define HF_CLI_OPTS_ROW_H

#include <string.h>

#include "cli/opts.h"

/* One of the names in a row's `names`. */
struct hf_opt_name {
    const char *text; /* `size` bytes, without a NUL */
    size_t size;
};

/* Sets *name to the first of the space-separated names in *rest, and advances
 * *rest past it. Returns false if *rest is empty or NULL. */
static inline bool hf_opt_next_name(const char **rest, struct hf_opt_name *name)
{
    if (!*rest || !**rest)
        return false;
    name->text = *rest;
    name->size = strcspn(*rest, " ");
    *rest += name->size;
    *rest += strspn(*rest, " ");
    return true;
}

/* Returns the first sentence of a help text, without its full stop. */
static inline struct hf_opt_name hf_opt_brief(const char *help)
{
    const char *end = strstr(help, ". ");
    size_t size = end ? (size_t)(end - help) : strlen(help);

    if (size > 0 && help[size - 1] == '.')
        size--;
    return (struct hf_opt_name){help, size};
}

/* Whether the row is an option rather than a heading. */
static inline bool hf_opt_is_option(const struct hf_opt *row)
{
    return row->kind != HF_OPT_KIND_HEADING;
}

/* Whether the row is an option that the help, the manual and the completions
 * show. */
static inline bool hf_opt_is_shown(const struct hf_opt *row)
{
    return hf_opt_is_option(row) && row->kind != HF_OPT_KIND_REFUSED &&
           !row->is_hidden;
}

/* Whether the option takes a value, as --wait=TIME does. */
static inline bool hf_opt_takes_value(const struct hf_opt *row)
{
    return (row->kind >= HF_OPT_KIND_TEXT && row->kind <= HF_OPT_KIND_PAIR) ||
           row->kind == HF_OPT_KIND_DUMP;
}

/* Skips hidden commands: returns the first visible command from `command` on,
 * or the terminator of the list. */
static inline const struct hf_command *
hf_command_shown(const struct hf_command *command)
{
    while (command && command->name && command->is_hidden)
        command++;
    return command;
}

/* A tool's `completer` is a shell command that lists keys or classes for tab
 * completion. Returns the argument that makes it list the kind of values in
 * `offer`, or NULL if that kind needs no completer. */
static inline const char *hf_offer_completer_word(enum hf_opt_offer offer)
{
    if (offer == HF_OFFER_KEY)
        return "keys";
    if (offer == HF_OFFER_JOB)
        return "jobs";
    return offer == HF_OFFER_CLASS ? "classes" : NULL;
}

/* Whether `word` is one of the space-separated `names`, which may be NULL. */
static inline bool hf_opt_has_name(const char *names, struct hf_opt_name word)
{
    struct hf_opt_name name;

    while (hf_opt_next_name(&names, &name)) {
        if (name.size == word.size && !memcmp(name.text, word.text, word.size))
            return true;
    }
    return false;
}

#endif
