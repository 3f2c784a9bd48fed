/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and checks lockrun's command line; see options.h. */
#include "cmd/lockrun/options/options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lockrun/messages/mailed.h"

static const char *const nested_words[] = {"refuse", "join", NULL};
static const char *const verdict_words[] = {
    [VERDICT_LINE] = "line", [VERDICT_SHELL] = "shell", NULL};
const char *const leftover_names[] = {
    [LEFTOVER_WAIT] = "wait",
    [LEFTOVER_KILL] = "kill",
    [LEFTOVER_LEAVE] = "leave",
    NULL,
};

const char *const log_names[] = {
    [LOG_TO_NONE] = "none",
    [LOG_TO_JOURNAL] = "journal",
    [LOG_TO_SYSLOG] = "syslog",
    NULL,
};

#define OPT(member, kind, ...)                                                 \
    HF_OPT(struct lockrun_options, member, kind, __VA_ARGS__)
static const struct hf_opt rows[] = {
#include "cmd/lockrun/options/options.def"
    HF_OPT_END,
};

static const char *const usages[] = {
    "[OPTION]... [--] COMMAND [ARGUMENT]...",
    "[OPTION]... -c LINE",
    "--explain=CODE",
    NULL,
};

static const enum hf_err errors[] = {
    HF_ERR_USAGE,   HF_ERR_UNAVAILABLE, HF_ERR_SEALED,   HF_ERR_NOMEM,
    HF_ERR_NOSPACE, HF_ERR_DAMAGED,     HF_ERR_INTERNAL, HF_ERR_BUSY,
    HF_ERR_DENIED,  HF_ERR_CONFIG,      HF_ERR_LOST,     HF_ERR_FROZEN,
    HF_ERR_QUOTA,   HF_ERR_OVERLOADED,  HF_ERR_OK,
};

static const struct hf_exit exits[] = {
    {0, "the command exited with 0; or, with --skip or -E 0, somebody else "
        "holds the lock"},
    {124, "the job was ended because --max-run, or a limit of the class, was "
          "reached"},
    {126, "the command was found but cannot be executed"},
    {127, "the command was not found"},
    {128, "plus a signal number: the job was killed by that signal, or lockrun "
          "itself was while it waited for the lock"},
    {.text = NULL},
};

const struct hf_tool lockrun_tool = {
    .name = "lockrun",
    .version = PACKAGE_VERSION,
    .summary = "Run a command while holding a lock.",
    .manual = "lockrun(1)",
    .usages = usages,
    .options = rows,
    .ends_at_operand = true,
    .offer = HF_OFFER_COMMAND,
    .completer = "lockctl complete",
    .exit_intro = "The exit status is the command's own, or one of these:",
    .errors = errors,
    .exits = exits,
    .closing =
        "The command gets LOCK_TOKEN, LOCK_KEY, LOCK_CLASS, LOCK_SESSION, "
        "LOCK_EPOCH, LOCK_REVISION and LOCK_STATE in its environment.",
};

static enum hf_err refuse(struct hf_error *error, const char *sentence)
{
    return hf_error_set(error, HF_ERR_USAGE, "%s", sentence);
}

static bool is_number(const char *text)
{
    return *text && text[strspn(text, "0123456789")] == '\0';
}

/*
 * Returns the shell for -c, which is SHELL as in flock(1). We use /bin/sh
 * instead if SHELL is unset or is a program that only refuses a login; service
 * accounts have such shells, and some service managers put them into SHELL.
 */
static char *shell_of_user(void)
{
    static const char usual[] = "/bin/sh";
    char *shell = getenv("SHELL");
    const char *name = shell ? strrchr(shell, '/') : NULL;

    name = name ? name + 1 : shell;
    if (!name || !*name || !strcmp(name, "nologin") || !strcmp(name, "false"))
        return (char *)(uintptr_t)usual;
    return shell;
}

/* Sets options->command, from the shell line of -c or else from the
 * operands. */
static enum hf_err read_command(struct lockrun_options *options,
                                const struct hf_opts *opts,
                                struct hf_error *error)
{
    if (options->line) {
        if (opts->operand_count > 0)
            return refuse(error, "-c takes one argument; quote the line");
        options->shell_command[0] = shell_of_user();
        options->shell_command[1] = (char *)(uintptr_t) "-c";
        options->shell_command[2] = (char *)(uintptr_t)options->line;
        options->command = options->shell_command;
        return HF_ERR_OK;
    }
    if (opts->operand_count == 0)
        return refuse(error, "no command to run: lockrun [OPTION]... [--] "
                             "COMMAND (see lockrun --help)");
    if (opts->operand_count == 1 && is_number(opts->operands[0]))
        return refuse(
            error, "cannot lock a file descriptor: use lockrun COMMAND "
                   "or lockrun -c LINE, and --key=NAME instead of a lock file");
    options->command = opts->operands;
    return HF_ERR_OK;
}

static enum hf_err read_job_name(struct lockrun_options *options,
                                 struct hf_error *error)
{
    options->is_cron_line =
        options->line && (options->is_cron_shell || options->namespace);
    if (options->namespace && !options->line && !options->is_cron_shell)
        return refuse(error, "--namespace is for crontab lines and -c; name "
                             "the lock of a command with --key");
    if (!options->is_cron_line)
        return HF_ERR_OK;
    if (options->namespace && options->key)
        return refuse(
            error,
            "--key names the whole key, so it cannot be used with --namespace");
    if (options->namespace && job_namespace_check(options->namespace, error))
        return error->code;
    if (job_name_read(options->line, options->job_name, error))
        return error->code;
    if (options->job_name[0] && options->key)
        return refuse(error, "the line has both \"# job:\" and --key; replace "
                             "--key by --namespace");
    if (!options->namespace)
        return HF_ERR_OK;
    if ((options->slots.is_given || options->mode == HF_SHARED) &&
        options->once_per_ms != HF_PERIOD_OFF)
        return refuse(error, "with --slots or --shared, a line of --namespace "
                             "would run on every host; leave that option out, "
                             "or ask for a run on each with --once-per=off");
    if (!options->job_name[0])
        return refuse(
            error,
            "the line has no name; end it with \"# job: NAME\", or, if it "
            "must run on each host, move it above SHELL= or to another file. "
            "A name does not count within quotes, or after a percent sign "
            "without a backslash");
    snprintf(options->full_key, HF_KEY_SIZE, "%s/%s", options->namespace,
             options->job_name);
    return HF_ERR_OK;
}

enum hf_err options_read(int argc, char **argv, struct lockrun_options *options,
                         struct hf_opts *opts, struct hf_error *error)
{
    *options = (struct lockrun_options){
        .mode = HF_EXCLUSIVE,
        .class_name = hf_class_default.name,
    };
    if (hf_opts_parse(&lockrun_tool, argc, argv, options, opts, error))
        return error->code;
    if (opts->action != HF_OPTS_RUN)
        return HF_ERR_OK;
    options->joins = options->nested.index == 1;
    options->leftover = (enum leftover)options->leftover_word.index;
    /* With --restart, processes that outlive the command are killed by default,
     * so that the workers of a crashed service do not keep the lock. */
    if (options->restarts && !options->leftover_word.is_given)
        options->leftover = LEFTOVER_KILL;
    if (options->once_per &&
        hf_period_parse(options->once_per, &options->once_per_ms, error))
        return hf_error_wrap(error, "--once-per");
    if (options->expect_every.is_given && options->joins)
        return refuse(error, "--expect-every must see the job end, so it "
                             "cannot be used with --nested=join");
    if (options->restarts &&
        (options->joins || options->leftover != LEFTOVER_KILL))
        return refuse(
            error,
            "--restart ends the whole job before the next run, so it cannot be "
            "used with --nested=join, --leftover=wait or --leftover=leave");
    if (options->retry.number && (options->restarts || options->joins))
        return refuse(error, "--retry must see the job end once, so it cannot "
                             "be used with --restart or --nested=join");
    if (hf_class_check_name(options->class_name, error))
        return error->code;
    if (options->key && hf_key_complete(options->key, options->full_key, error))
        return error->code;
    if (read_job_name(options, error))
        return error->code;
    if (options->explained.is_given && opts->operand_count > 0)
        return refuse(error, "only options and their values may be given here");
    if (options->explained.is_given)
        return HF_ERR_OK;
    return read_command(options, opts, error);
}

void options_set_by_hand(struct lockrun_options *options)
{
    options->is_by_hand = true;
    options->once_per_ms = HF_PERIOD_OFF;
    options->jitter = (struct hf_opt_duration){.is_given = false};
    options->conflict = (struct hf_opt_number){.is_given = false};
    options->skips = false;
    if (isatty(STDERR_FILENO))
        options->output = OUTPUT_ALWAYS;
}

void options_add_defaults(struct lockrun_options *options,
                          const struct hf_config *config)
{
    const char *event = getenv("LOCK_EVENT");

    /*
     * If this lockrun was started by an --on-failure command, ignore on_failure
     * in the configuration file. Otherwise each failure would start that
     * command again, in an endless loop.
     */
    if (!options->on_failure && !(event && strcmp(event, "failure") == 0))
        options->on_failure = config->on_failure;
    if (options->on_failure && !options->on_failure[0])
        options->on_failure = NULL;
    /*
     * The configured output_on_failure applies to all jobs, so honour it only
     * under cron. Elsewhere it would swallow the data of `lockrun dump | gzip`,
     * a log, or output that a person at a terminal is waiting for.
     */
    if (options->output == OUTPUT_DEFAULT && config->output_on_failure &&
        strcmp(config->output_on_failure, "true") == 0 && is_output_mailed())
        options->output = OUTPUT_ON_FAILURE;
    for (int i = 0; config->log && !options->log.is_given && log_names[i];
         i++) {
        if (strcmp(config->log, log_names[i]) == 0)
            options->log = (struct hf_opt_word){.is_given = true, .index = i};
    }
}
