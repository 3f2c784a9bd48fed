/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses command lines. Each tool describes its options in one table
 * (cmd/TOOL/options.def), with one *row* per option. The parser, the help,
 * the option list of the manual and the shell completions all work from that
 * table. This module does not read configuration files.
 *
 * There are two forms of help. --help fits on one screen. It describes only the
 * options that have a `summary` and the commands that are marked `is_common`.
 * --help-all shows everything, as the manual and the completions do.
 *
 * A tool defines its table like this:
 *
 *     struct lockrun_options {
 *         bool is_verbose;
 *         const char *key;
 *         struct hf_opt_duration wait;
 *     };
 *     #define OPT(member, kind, ...) \
 *         HF_OPT(struct lockrun_options, member, kind, __VA_ARGS__)
 *     static const struct hf_opt rows[] = {
 *     #include "cmd/lockrun/options/options.def"
 *         HF_OPT_END,
 *     };
 *
 * and options.def contains, formatted by hand:
 *
 *     HF_OPT_HEADING("Waiting")
 *     OPT(wait, DURATION, .letters = "w", .names = "wait timeout",
 *         .argument = "TIME", .summary = "Wait up to TIME for the key.",
 *         .help = "Wait for the key, but no longer than TIME.")
 *     HF_OPT_COMMON
 *
 * The syntax is that of getopt_long(3). A long option can be abbreviated to any
 * unambiguous prefix, and takes its value as --name=VALUE or --name VALUE.
 * Short options can be combined (-sn), and take their value as -wVALUE or
 * -w VALUE. "--" ends the options, and "-" is an operand.
 *
 * A tool that runs another program sets `ends_at_operand`, so that nothing
 * after the first operand is an option. Other tools accept options anywhere. If
 * an option is repeated, its last value counts, except that an option of the
 * kind PAIR collects all its values. Parsing allocates no memory and prints
 * nothing.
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

/* The kind of a row. For the kinds that store a value, the comment gives the
 * type of the struct member that receives it. */
enum hf_opt_kind {
    HF_OPT_KIND_END,
    HF_OPT_KIND_HEADING,  /* `names` is the heading of the rows below */
    HF_OPT_KIND_FLAG,     /* bool: set to true */
    HF_OPT_KIND_CHOICE,   /* int: set to `value`; rows may share a member */
    HF_OPT_KIND_TEXT,     /* const char *: points into argv */
    HF_OPT_KIND_DURATION, /* struct hf_opt_duration: least to most, in ns */
    HF_OPT_KIND_NUMBER,   /* struct hf_opt_number: least to most */
    HF_OPT_KIND_WORD,     /* struct hf_opt_word: one of `words` */
    HF_OPT_KIND_PAIR,     /* struct hf_opt_pairs: NAME=VALUE, can be repeated */
    /* Stores nothing: using the option is an error, with the message `help`. */
    HF_OPT_KIND_REFUSED,
    HF_OPT_KIND_HELP,
    HF_OPT_KIND_HELP_ALL,
    HF_OPT_KIND_VERSION,
    HF_OPT_KIND_DUMP
};

struct hf_opt_duration {
    bool is_given;
    struct hf_duration
        duration; /* HF_DURATION_FOREVER for the word "forever" */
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
    HF_OPT_ROWS_MAX = 128, /* in one table, including headings */
    /* The most bytes of a summary that fit on its line in --help. */
    HF_OPT_SUMMARY_MAX = 52
};

struct hf_opt_pairs {
    size_t count;
    const char *pairs[HF_OPT_PAIRS_MAX]; /* "NAME=VALUE"; NAME is not empty */
};

/* What a shell offers as completions of a value or an operand. For keys, jobs
 * and classes the shell runs the tool's `completer`. */
enum hf_opt_offer {
    HF_OFFER_NOTHING,
    HF_OFFER_FILE,
    HF_OFFER_COMMAND,
    HF_OFFER_KEY,
    HF_OFFER_JOB,
    HF_OFFER_CLASS
};

struct hf_opt {
    enum hf_opt_kind kind;
    const char *names;    /* long names without dashes, separated by a space */
    const char *letters;  /* short names, such as "n" or "xe"; or NULL */
    const char *argument; /* the name of the value in help, such as "TIME" */
    const char *help; /* the description, in whole sentences of plain ASCII */
    /* One short sentence for --help, or NULL if few people need the option. */
    const char *summary;
    size_t offset;                /* of the member that receives the value */
    enum hf_opt_kind member_kind; /* the kind that suits the member's type */

    /* The minimum: a value for DURATION and NUMBER, a length in bytes for TEXT.
     */
    int64_t least;
    /* The maximum, in the same unit. For DURATION and TEXT, 0 means no limit.
     */
    int64_t most;
    bool takes_forever; /* DURATION: also accepts the word "forever" */
    bool takes_off; /* DURATION: also accepts the word "off", which gives 0 */
    /* WORD: the accepted values, terminated by NULL. */
    const char *const *words;
    int value; /* CHOICE: the value to store */
    /* The name of a group of mutually exclusive options, or NULL. Options with
     * the same name here cannot be used together. */
    const char *excludes;
    /* Advice that is appended to errors about the value, or NULL. */
    const char *hint;
    enum hf_opt_offer offer; /* TEXT: completions of the value */
    /* Leaves the option out of the help, the manual and the completions. It
     * cannot be abbreviated. */
    bool is_hidden;
};

/* The kind of row that suits the type of a struct member. The tests compare it
 * with the row's `kind` (tests/lib/opts_check.h). */
#define HF_OPT_MEMBER_KIND(type, member)                                       \
    _Generic((((type *)0)->member), bool                                       \
             : HF_OPT_KIND_FLAG, int                                           \
             : HF_OPT_KIND_CHOICE, const char *                                \
             : HF_OPT_KIND_TEXT, struct hf_opt_duration                            \
             : HF_OPT_KIND_DURATION, struct hf_opt_number                          \
             : HF_OPT_KIND_NUMBER, struct hf_opt_word                          \
             : HF_OPT_KIND_WORD, struct hf_opt_pairs                           \
             : HF_OPT_KIND_PAIR)

#define HF_OPT(type, member, kind_, ...)                                       \
    {.kind = HF_OPT_KIND_##kind_,                                              \
     .offset = offsetof(type, member),                                         \
     .member_kind = HF_OPT_MEMBER_KIND(type, member),                          \
     __VA_ARGS__},
#define HF_OPT_HEADING(text) {.kind = HF_OPT_KIND_HEADING, .names = text},
/* A row for an option that users may know from another tool. Using the option
 * is an error, and `sentence` says what to do instead. */
#define HF_OPT_REFUSED(letters_, names_, sentence)                             \
    {.kind = HF_OPT_KIND_REFUSED,                                              \
     .letters = letters_,                                                      \
     .names = names_,                                                          \
     .help = sentence},
/* The rows for the options that every tool has, under their own heading. */
#define HF_OPT_COMMON                                                          \
    HF_OPT_HEADING("About")                                                    \
    HF_OPT_ABOUT(HELP, "h", "help", "Show a short help and exit.")             \
    HF_OPT_ABOUT(HELP_ALL, NULL, "help-all", "Show the full help and exit.")   \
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

/* A subcommand of a tool. Its name is one word, such as "ls", or a group and a
 * second word, such as "class ls". */
struct hf_command {
    const char *name; /* NULL ends the list */
    int id;           /* from the tool's own enum */
    /* The names that other tools have for this command, separated by spaces,
     * such as "list dir". May be NULL. These names are not accepted, but the
     * error suggests the right name. */
    const char *others;
    const char *operands; /* as in a usage line: "KEY", "[KEY]...", or NULL */
    /* A heading that --help-all prints before this command, or NULL. */
    const char *heading;
    const char *summary; /* one sentence */
    /* What every user of the command should know, or NULL. Both forms of the
     * command's help print this after the summary. */
    const char *intro;
    /* Further sentences for --help-all and the manual, or NULL. */
    const char *details;
    /* The options that only this command has, or NULL. */
    const struct hf_opt *options;
    int operands_least;
    int operands_most; /* negative if there is no limit */
    enum hf_opt_offer offer;
    /* If set, the tool's --help shows the summary of this command, not only its
     * name. */
    bool is_common;
    /* Leaves the command out of the help, the manual and the completions. */
    bool is_hidden;
};

/* An exit status and its meaning, for the help and the manual. */
struct hf_exit {
    int status;
    const char *text; /* NULL ends the list */
};

struct hf_tool {
    const char *name;
    const char *version;
    const char *summary; /* one sentence */
    /* Sentences that both forms of help print after the summary, or NULL. */
    const char *intro;
    const char *manual; /* the manual page, such as "lockrun(1)" */
    /* What follows the name on the usage lines; ends with NULL. */
    const char *const *usages;
    const struct hf_opt *options;
    /* NULL if the tool has no subcommands */
    const struct hf_command *commands;
    bool ends_at_operand;
    /* How to complete operands, if the tool has no subcommands. */
    enum hf_opt_offer offer;
    /*
     * A shell command that prints keys or classes, one per line. It is run with
     * two more arguments: "keys" or "classes", and the prefix that was typed so
     * far. NULL if the tool completes neither.
     */
    const char *completer;
    /* The remaining members are sections of --help-all and the manual. Each
     * may be NULL. */
    const char *exit_intro; /* a sentence before the list of statuses */
    /* The errors that the tool can exit with, terminated by HF_ERR_OK. Each is
     * listed with its exit status and its description. */
    const enum hf_err *errors;
    const struct hf_exit *exits; /* the tool's other statuses */
    const char *closing;         /* the last paragraph */
};

/* ---- parsing ----------------------------------------------------------- */

enum hf_opts_action {
    HF_OPTS_RUN,
    HF_OPTS_HELP,
    HF_OPTS_HELP_ALL,
    HF_OPTS_VERSION,
    HF_OPTS_DUMP,
    HF_OPTS_COMPLETE /* --complete as the first word; see cli/complete.h */
};

struct hf_opts {
    enum hf_opts_action action;
    /* NULL if the tool has no subcommands, or if none was given before
     * --help. */
    const struct hf_command *command;
    char **operands; /* points into argv; ends with NULL */
    int operand_count;
};

/*
 * Parses a command line. The values of options go into `to`, which is the
 * struct that the rows describe, and in which the caller has set the defaults.
 * The action, the command and the operands go into *opts. argv is reordered
 * only if the tool accepts options anywhere. Parsing stops at the first --help,
 * --help-all, --version or --dump.
 *
 * Errors: USAGE, with a message that the caller prints after the tool's name.
 * `to` may then have been changed in part.
 */
enum hf_err hf_opts_parse(const struct hf_tool *tool, int argc, char **argv,
                          void *to, struct hf_opts *opts,
                          struct hf_error *error);

/*
 * Appends the output for any action other than HF_OPTS_RUN, such as the help or
 * the version. The caller prints it to standard output. Errors: NOMEM; USAGE if
 * the text exceeds the limit of `out`.
 */
enum hf_err hf_opts_answer(const struct hf_tool *tool,
                           const struct hf_opts *opts, struct hf_buf *out);

/* Appends the short help (--help) of `command`, or of the whole tool if
 * `command` is NULL. Errors: as for hf_opts_answer. */
enum hf_err hf_opts_help(const struct hf_tool *tool,
                         const struct hf_command *command, struct hf_buf *out);
/* Like hf_opts_help, but appends the full help (--help-all). */
enum hf_err hf_opts_help_all(const struct hf_tool *tool,
                             const struct hf_command *command,
                             struct hf_buf *out);
/* Appends the lists of commands, options and exit statuses for the manual, in
 * mdoc. Errors: as for hf_opts_answer. */
enum hf_err hf_opts_dump(const struct hf_tool *tool, struct hf_buf *out);

#endif
