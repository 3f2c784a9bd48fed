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
    switch (row->kind) {
    case HF_OPT_KIND_TEXT:
    case HF_OPT_KIND_SPAN:
    case HF_OPT_KIND_NUMBER:
    case HF_OPT_KIND_WORD:
    case HF_OPT_KIND_PAIR:
    case HF_OPT_KIND_DUMP:
        return true;
    case HF_OPT_KIND_END:
    case HF_OPT_KIND_HEADING:
    case HF_OPT_KIND_FLAG:
    case HF_OPT_KIND_CHOICE:
    case HF_OPT_KIND_REFUSED:
    case HF_OPT_KIND_HELP:
    case HF_OPT_KIND_VERSION:
        return false;
    }
    return false;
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
    switch (offer) {
    case HF_OFFER_KEY:
        return "keys";
    case HF_OFFER_CLASS:
        return "classes";
    case HF_OFFER_NOTHING:
    case HF_OFFER_FILE:
    case HF_OFFER_COMMAND:
        break;
    }
    return NULL;
}

/* The first word of a command with two words; false if it has only one. */
static inline bool hf_command_group(const struct hf_command *command,
                                    struct hf_opt_name *group)
{
    const char *rest = command->name;

    return hf_opt_next_name(&rest, group) && *rest != '\0';
}

/* Is `command` the first of its group in the tool's list, or in no group? */
static inline bool hf_command_is_first(const struct hf_tool *tool,
                                       const struct hf_command *command)
{
    struct hf_opt_name group;
    struct hf_opt_name former;

    if (!hf_command_group(command, &group))
        return true;
    for (const struct hf_command *c = tool->commands; c < command; c++) {
        if (hf_command_group(c, &former) && former.size == group.size &&
            memcmp(former.text, group.text, group.size) == 0)
            return false;
    }
    return true;
}

/* The tool's lowest exit status above `after` (start with -1); INT_MAX if there
 * is none. */
int hf_opts_next_status(const struct hf_tool *tool, int after);
/* The next reason for an exit status, errors first; NULL if there are no more.
 * Start with *at = 0. */
const char *hf_opts_next_reason(const struct hf_tool *tool, int status,
                                size_t *at);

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
