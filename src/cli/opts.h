/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command lines. Each tool has one table of rows (cmd/TOOL/options.def), from
 * which come its parser, its --help, the option list of its manual and its
 * completions. Used only by main programs. Does not read configuration files.
 *
 * A tool contains:
 *
 *     struct lockrun_options {
 *         bool is_verbose;
 *         const char *key;
 *         struct hf_opt_span wait;
 *     };
 *     #define OPT(member, kind, ...) \
 *         HF_OPT(struct lockrun_options, member, kind, __VA_ARGS__)
 *     static const struct hf_opt rows[] = {
 *     #include "cmd/lockrun/options.def"
 *         HF_OPT_END,
 *     };
 *
 * and options.def contains, formatted by hand:
 *
 *     HF_OPT_HEADING("Waiting")
 *     OPT(wait, SPAN, .letters = "w", .names = "wait timeout",
 *         .argument = "TIME", .help = "Wait at most TIME for the key.")
 *     HF_OPT_COMMON
 *
 * Syntax of the command line. Long options can be abbreviated to any
 * unambiguous prefix and take values as --name=VALUE or --name VALUE. Letters
 * can be combined
 * (-sn) and take values as -wVALUE or -w VALUE. "--" ends the options; "-" is
 * an operand. If a tool runs another program it sets `ends_at_operand`: then
 * nothing after the first operand is an option. Other tools accept options
 * anywhere. If an option is repeated the last one wins, unless rows exclude
 * each other. Parsing allocates no memory and prints nothing.
 */
#ifndef HF_CLI_OPTS_H
#define HF_CLI_OPTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/time.h"

/* ---- rows -------------------------------------------------------------- */

enum hf_opt_kind {
    HF_OPT_KIND_END,
    HF_OPT_KIND_HEADING, /* `names` is the heading of the rows below */
    HF_OPT_KIND_FLAG,    /* bool: set to true */
    HF_OPT_KIND_CHOICE,  /* int: set to `value`; rows may share a member */
    HF_OPT_KIND_TEXT,    /* const char *: points into argv */
    HF_OPT_KIND_SPAN,    /* struct hf_opt_span: least to most, in ns */
    HF_OPT_KIND_NUMBER,  /* struct hf_opt_number: least to most */
    HF_OPT_KIND_WORD,    /* struct hf_opt_word: one of `words` */
    HF_OPT_KIND_PAIR,    /* struct hf_opt_pairs: NAME=VALUE, can be repeated */
    HF_OPT_KIND_REFUSED, /* no member: an error with the sentence `help` */
    HF_OPT_KIND_HELP,
    HF_OPT_KIND_VERSION,
    HF_OPT_KIND_DUMP
};

struct hf_opt_span {
    bool is_given;
    struct hf_span span; /* FOREVER for the word "forever" */
};

struct hf_opt_number {
    bool is_given;
    int64_t number;
};

struct hf_opt_word {
    bool is_given;
    int index; /* of the word in `words` */
};

enum {
    HF_OPT_PAIRS_MAX = 32,
    HF_OPT_ROWS_MAX = 128 /* in one table, including headings */
};

struct hf_opt_pairs {
    size_t count;
    const char *pairs[HF_OPT_PAIRS_MAX]; /* "NAME=VALUE"; NAME is not empty */
};

/* What a shell offers as completions of a value or an operand. For the last two
 * it asks the tool's `completer`. */
enum hf_opt_offer {
    HF_OFFER_NOTHING,
    HF_OFFER_FILE,
    HF_OFFER_COMMAND,
    HF_OFFER_KEY,
    HF_OFFER_CLASS
};

struct hf_opt {
    enum hf_opt_kind kind;
    const char *names;    /* long names without dashes, separated by a space */
    const char *letters;  /* short names, such as "n" or "xe"; or NULL */
    const char *argument; /* the name of the value in help, such as "TIME" */
    const char *help;     /* sentences, plain ASCII */
    size_t offset;
    enum hf_opt_kind member_kind; /* the kind that suits the member's type */

    int64_t least;            /* SPAN, NUMBER; TEXT: number of bytes */
    int64_t most;             /* the same; SPAN, TEXT: 0 means no limit */
    bool takes_forever;       /* SPAN: also accepts the word "forever" */
    const char *const *words; /* WORD: ends with NULL */
    int value;                /* CHOICE */
    const char *excludes;     /* rows with the same text exclude each other */
    const char *hint;         /* added to errors about its value */
    enum hf_opt_offer offer;  /* TEXT: completions of the value */
    bool is_hidden;           /* not in help, manual and completions */
};

/* The kind that suits a member's type; hf_opts_check compares it
 * with `kind`. */
#define HF_OPT_MEMBER_KIND(type, member)                                       \
    _Generic((((type *)0)->member), bool                                       \
             : HF_OPT_KIND_FLAG, int                                           \
             : HF_OPT_KIND_CHOICE, const char *                                \
             : HF_OPT_KIND_TEXT, struct hf_opt_span                            \
             : HF_OPT_KIND_SPAN, struct hf_opt_number                          \
             : HF_OPT_KIND_NUMBER, struct hf_opt_word                          \
             : HF_OPT_KIND_WORD, struct hf_opt_pairs                           \
             : HF_OPT_KIND_PAIR)

#define HF_OPT(type, member, kind_, ...)                                       \
    {.kind = HF_OPT_KIND_##kind_,                                              \
     .offset = offsetof(type, member),                                         \
     .member_kind = HF_OPT_MEMBER_KIND(type, member),                          \
     __VA_ARGS__},
#define HF_OPT_HEADING(text) {.kind = HF_OPT_KIND_HEADING, .names = text},
/* An option of another tool: refused, with a sentence that says what to do. */
#define HF_OPT_REFUSED(letters_, names_, sentence)                             \
    {.kind = HF_OPT_KIND_REFUSED,                                              \
     .letters = letters_,                                                      \
     .names = names_,                                                          \
     .help = sentence},
/* --help, --version and --dump, with their own heading. */
#define HF_OPT_COMMON                                                          \
    HF_OPT_HEADING("About")                                                    \
    HF_OPT_ABOUT(HELP, "h", "help", "Show this help and exit.")                \
    HF_OPT_ABOUT(VERSION, "V", "version", "Show the version and exit.")        \
    HF_OPT_ABOUT(                                                              \
        DUMP, NULL, "dump",                                                    \
        "Print text generated from the table of options: mdoc (lists for "     \
        "the manual).")
#define HF_OPT_ABOUT(kind_, letters_, names_, help_)                           \
    {.kind = HF_OPT_KIND_##kind_,                                              \
     .letters = letters_,                                                      \
     .names = names_,                                                          \
     .argument = HF_OPT_KIND_##kind_ == HF_OPT_KIND_DUMP ? "FORM" : NULL,      \
     .help = help_,                                                            \
     .is_hidden = HF_OPT_KIND_##kind_ == HF_OPT_KIND_DUMP},
#define HF_OPT_END                                                             \
    {                                                                          \
        .kind = HF_OPT_KIND_END                                                \
    }

/* ---- tools and commands ------------------------------------------------ */

/* A command of a tool: "ls", or two words, "class ls". */
struct hf_command {
    const char *name;     /* NULL ends the list */
    int id;               /* from the tool's own enum */
    const char *others;   /* what other tools call it, "list dir"; or NULL. They
                             are not accepted, but lead to its name */
    const char *operands; /* as in a usage line: "KEY", "[KEY]...", or NULL */
    const char *heading;  /* in help, for it and those below; or NULL */
    const char *summary;  /* one sentence */
    const char *details;  /* more sentences for its --help, or NULL */
    const struct hf_opt *options; /* its own rows, or NULL */
    int operands_least;
    int operands_most; /* below 0: no limit */
    enum hf_opt_offer offer;
    bool is_hidden; /* not in help, manual and completions */
};

/* An exit status, for help and manual. */
struct hf_exit {
    int status;
    const char *text; /* NULL ends the list */
};

struct hf_tool {
    const char *name;
    const char *version;
    const char *summary; /* one sentence */
    /* What follows the name on the usage lines; ends with NULL. */
    const char *const *usages;
    const struct hf_opt *options;
    const struct hf_command *commands; /* NULL: the tool has none */
    bool ends_at_operand;
    enum hf_opt_offer offer; /* completions of operands, without commands */
    /* A shell command that prints keys or classes, one on each line. "keys" or
     * "classes" and the prefix typed so far are appended. NULL: the tool offers
     * neither. */
    const char *completer;
    /* Sections of help and manual; each may be NULL. */
    const char *exit_intro; /* a sentence before the list of statuses */
    /* Ends with OK. Each is listed with its exit status and its sentence. */
    const enum hf_err *errors;
    const struct hf_exit *exits; /* the tool's other statuses */
    const char *closing;         /* the last paragraph */
};

/* ---- parsing ----------------------------------------------------------- */

enum hf_opts_action {
    HF_OPTS_RUN,
    HF_OPTS_HELP,
    HF_OPTS_VERSION,
    HF_OPTS_DUMP,
    HF_OPTS_COMPLETE /* --complete as the first word; see cli/complete.h */
};

struct hf_opts {
    enum hf_opts_action action;
    const struct hf_command *command; /* NULL: the tool has none, or HELP */
    char **operands;                  /* points into argv; ends with NULL */
    int operand_count;
};

/*
 * Parse a command line into `to`, the struct that the rows describe, in which
 * the caller has set the defaults. *opts has the rest of the result. argv is
 * reordered only if the tool accepts options anywhere. Parsing stops at the
 * first --help,
 * --version or --dump. Error: USAGE with a sentence; the caller prints "NAME: "
 * before it. `to` may then have been changed in part.
 */
enum hf_err hf_opts_parse(const struct hf_tool *tool, int argc, char **argv,
                          void *to, struct hf_opts *opts,
                          struct hf_error *error);

/*
 * Append the text for any action but RUN, which the caller prints to
 * standard output. Errors: NOMEM, USAGE (limit of `out`).
 */
enum hf_err hf_opts_answer(const struct hf_tool *tool,
                           const struct hf_opts *opts, struct hf_buf *out);

/* Parts of it. `command` NULL: the help of the tool itself. */
enum hf_err hf_opts_help(const struct hf_tool *tool,
                         const struct hf_command *command, struct hf_buf *out);
enum hf_err hf_opts_dump(const struct hf_tool *tool, struct hf_buf *out);

#endif
