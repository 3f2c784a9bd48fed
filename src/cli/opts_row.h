/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers for the rows of an option table. Only for this folder.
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

/* Take the next name from *rest, which may be NULL; false if there is none. */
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

/* The first sentence of a help text, without its full stop. */
static inline struct hf_opt_name hf_opt_brief(const char *help)
{
    const char *end = strstr(help, ". ");
    size_t size = end ? (size_t)(end - help) : strlen(help);

    if (size > 0 && help[size - 1] == '.')
        size--;
    return (struct hf_opt_name){help, size};
}

/* Is it an option rather than a heading? */
static inline bool hf_opt_is_option(const struct hf_opt *row)
{
    return row->kind != HF_OPT_KIND_HEADING;
}

/* Is it shown in help, manual and completions? */
static inline bool hf_opt_is_shown(const struct hf_opt *row)
{
    return hf_opt_is_option(row) && row->kind != HF_OPT_KIND_REFUSED &&
           !row->is_hidden;
}

static inline bool hf_opt_takes_value(const struct hf_opt *row)
{
    return (row->kind >= HF_OPT_KIND_TEXT && row->kind <= HF_OPT_KIND_PAIR) ||
           row->kind == HF_OPT_KIND_DUMP;
}

/* The first command from `command` on that is shown, or the end of the list. */
static inline const struct hf_command *
hf_command_shown(const struct hf_command *command)
{
    while (command && command->name && command->is_hidden)
        command++;
    return command;
}

/* The word that the tool's completer gets; NULL: it is not called. */
static inline const char *hf_offer_asked(enum hf_opt_offer offer)
{
    if (offer == HF_OFFER_KEY)
        return "keys";
    return offer == HF_OFFER_CLASS ? "classes" : NULL;
}

/* Is `word` one of the names in `names`, which may be NULL? */
static inline bool hf_opt_has_name(const char *names, struct hf_opt_name word)
{
    struct hf_opt_name name;

    while (hf_opt_next_name(&names, &name)) {
        if (name.size == word.size && !memcmp(name.text, word.text, word.size))
            return true;
    }
    return false;
}

/* Set `to` to the reasons for an exit status, errors first, with `between`
 * between them. False: the tool does not use that status. */
enum { HF_OPTS_REASONS_MAX = 1 << 16 };
bool hf_opts_reasons(const struct hf_tool *tool, int status,
                     const char *between, struct hf_buf *to);

/* ---- parsing ----------------------------------------------------------- */

/* A row that was found, and the option as it should be shown to the user. */
struct hf_opt_match {
    const struct hf_opt *row;
    int table;
    char shown[40];
};

/*
 * Store `value` in the row's member of `to`; NULL if the option takes no value.
 * Errors: USAGE, with "--wait: SENTENCE (HINT)"; INTERNAL if the row has no
 * member.
 */
enum hf_err hf_opt_set(const struct hf_opt_match *match, const char *value,
                       void *to, struct hf_error *error);
/* Find `value` in `words`. Error: USAGE with a list of the words. */
enum hf_err hf_opt_find_word(const struct hf_opt_match *match,
                             const char *const *words, const char *value,
                             int *index, struct hf_error *error);
/* Set the error "--wait: SENTENCE (HINT)". */
enum hf_err hf_opt_wrong(const struct hf_opt_match *match,
                         struct hf_error *error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
