/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses lockrun's command line, and checks it as far as is possible without a
 * store. options.def defines the options, which fill the first part of struct
 * lockrun_options; options_read derives the rest.
 */
#ifndef LOCKRUN_OPTIONS_H
#define LOCKRUN_OPTIONS_H

#include <stdbool.h>

#include "api/request.h"
#include "base/err.h"
#include "cli/opts.h"
#include "client/config.h"
#include "cmd/lockrun/options/job_name.h"
#include "cmd/lockrun/options/leftover.h"

enum { OUTPUT_DEFAULT, OUTPUT_ON_FAILURE, OUTPUT_ALWAYS };
enum { VERDICT_LINE, VERDICT_SHELL };
enum { LOG_TO_NONE, LOG_TO_JOURNAL, LOG_TO_SYSLOG };
/* The values of --log, indexed by LOG_TO_* and terminated by NULL. */
extern const char *const log_names[];

/* The parsed command line. The help texts in options.def explain the
 * members. */
struct lockrun_options {
    bool is_try;
    struct hf_opt_duration wait;
    int mode; /* enum hf_mode */
    struct hf_opt_number conflict;
    bool skips;
    const char *once_per;
    bool is_until_success;
    bool requires_arbiter;
    struct hf_opt_number slots;
    struct hf_opt_duration jitter;
    struct hf_opt_word nested;

    const char *class_name;
    const char *key;
    const char *namespace;
    struct hf_opt_duration ttl;
    struct hf_opt_duration grace;
    struct hf_opt_duration max_run;
    struct hf_opt_duration warn_after;
    struct hf_opt_number retry;
    const char *note;
    const char *store;

    const char *line;           /* -c */
    struct hf_opt_word verdict; /* VERDICT_* */
    struct hf_opt_word leftover_word;
    bool restarts;
    const char *on_busy;
    const char *on_doubt;
    const char *on_failure;
    int output; /* OUTPUT_* */
    struct hf_opt_duration expect_every;
    struct hf_opt_word log; /* LOG_TO_* */
    bool is_json;
    struct hf_opt_number json_fd;
    bool is_verbose;
    bool is_dry_run;
    struct hf_opt_number explained;
    bool is_cron_shell;

    /* ---- derived by options_read ---- */
    int64_t once_per_ms;    /* as from hf_period_parse; 0 if not given */
    bool joins;             /* --nested=join */
    enum leftover leftover; /* --leftover */
    char **command;         /* the command to run, NULL-terminated */
    char *shell_command[4]; /* the storage for `command` with -c */
    /* The full key, if --key or --namespace names it; otherwise "". */
    char full_key[HF_KEY_SIZE];
    /* The line of -c is named as in a crontab; see job_key.h. */
    bool is_cron_line;
    char job_name[JOB_NAME_SIZE]; /* from its "# job:", or "" */
    bool is_by_hand;              /* see options_set_by_hand */
};

extern const struct hf_tool lockrun_tool;

/*
 * Parses and checks the command line. `options` then points into argv and the
 * environment. options->command stays NULL for --help, --explain and similar
 * options. Errors: USAGE.
 */
enum hf_err options_read(int argc, char **argv, struct lockrun_options *options,
                         struct hf_opts *opts, struct hf_error *error);
/* Uses the configuration file to fill in the settings that the command line has
 * not given. `options` then points into `config`. */
void options_add_defaults(struct lockrun_options *options,
                          const struct hf_config *config);
/* Changes the options of a crontab line for `lockctl run`: the job starts at
 * once, uses up no period, says why if it cannot start, and shows its
 * output on a terminal. */
void options_set_by_hand(struct lockrun_options *options);

#endif
