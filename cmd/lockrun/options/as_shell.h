/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockrun as cron's shell. With SHELL=/usr/bin/lockrun in a crontab, cron calls
 * `lockrun -c LINE`. LOCKRUN_OPTIONS then has the options, and LOCKRUN_SHELL
 * names the shell that runs the line.
 */
#ifndef LOCKRUN_AS_SHELL_H
#define LOCKRUN_AS_SHELL_H

#include "cli/shell_words.h"
#include "cmd/lockrun/options/options.h"

/* A call of lockrun, and what it means. It points into itself, and must not be
 * moved. */
struct shell_call {
    struct shell_words words;
    char *argv[SHELL_WORDS_MAX + 5];
    struct lockrun_options options;
};

/*
 * Parses `line` as lockrun does below LOCKRUN_OPTIONS=`options`, and acts on
 * nothing. `call` then points into `line`. Clear call->words even after an
 * error. Errors: CONFIG, USAGE, NOMEM.
 */
enum hf_err as_shell_parse(const char *options, const char *line,
                           struct shell_call *call, struct hf_error *error);

/*
 * Does nothing unless SHELL names lockrun. Otherwise puts the real shell into
 * SHELL and removes the two variables, so that neither the job nor a hook
 * starts lockrun by accident. If we were called as a shell is, executes lockrun
 * again with the options on its command line, and returns only on failure.
 * Errors: CONFIG, USAGE, NOMEM, UNAVAILABLE.
 */
enum hf_err as_shell_prepare(int argc, char **argv, struct hf_error *error);

/* Returns LINE if the arguments are just -c LINE, as cron gives them to its
 * shell. Otherwise returns NULL. */
const char *as_shell_line(int argc, char **argv);

#endif
