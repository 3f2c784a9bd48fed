/* SPDX-License-Identifier: Apache-2.0 */
/* lockrun as cron's shell; see as_shell.h. */
#include "cmd/lockrun/options/as_shell.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "cli/shell_words.h"
#include "client/job/command_key.h"
#include "cmd/lockrun/options/options.h"
#include "process/program.h"

/* Whether `shell` is lockrun, also under the name by which we were called. */
static bool is_lockrun(const char *shell, const char *called_as)
{
    const char *slash = strrchr(shell, '/');

    return strcmp(slash ? slash + 1 : shell, "lockrun") == 0 ||
           strcmp(shell, called_as) == 0;
}

static enum hf_err restore_environment(const char *called_as,
                                       struct hf_error *error)
{
    const char *shell = getenv("LOCKRUN_SHELL");

    if (!shell || !*shell)
        shell = "/bin/sh";
    if (is_lockrun(shell, called_as))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "LOCKRUN_SHELL names lockrun; it must name the "
                            "shell that runs the line, such as /bin/bash");
    if (setenv("SHELL", shell, 1) || unsetenv("LOCKRUN_OPTIONS") ||
        unsetenv("LOCKRUN_SHELL"))
        return hf_error_set(error, HF_ERR_NOMEM,
                            "out of memory for the environment");
    return HF_ERR_OK;
}

/* Writes the default note, or "" if its parts are unknown or too long. */
static void make_note(char note[HF_NOTE_SIZE])
{
    const char *user = getenv("LOGNAME");
    char folder[PATH_MAX];

    if (!user || !program_folder(folder) ||
        snprintf(note, HF_NOTE_SIZE, HF_CRON_NOTE, user, folder) >=
            HF_NOTE_SIZE)
        note[0] = '\0';
}

/*
 * Executes `lockrun WORDS -c LINE`. The options must be on the real command
 * line, because lockrun passes that on when it executes its helper for HTTPS.
 * They are checked first, so that an error can say where they came from.
 */
static enum hf_err exec_with_options(const struct shell_words *words,
                                     char **argv, struct hf_error *error)
{
    const char *path = (const char *)getauxval(AT_EXECFN);
    char note[sizeof("--note=") + HF_NOTE_SIZE] = "--note=";
    /* The note comes first, so that one in the words replaces it. */
    char *command[SHELL_WORDS_MAX + 5] = {argv[0], note};
    struct lockrun_options options;
    struct hf_opts opts;

    /* BusyBox's crond obeys SHELL, but drops other variables. A line that is
     * meant for one host of a fleet would then run on all of them. */
    if (!words->count)
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "SHELL is lockrun, but LOCKRUN_OPTIONS is not set, so nothing was "
            "run; set it to --class=batch (one run for all hosts) or "
            "--class=default (one on each host); with BusyBox's crond, write "
            "lockrun OPTIONS -c 'LINE' instead");
    make_note(note + strlen(note));
    memcpy(command + 2, words->words, words->count * sizeof(*command));
    memcpy(command + 2 + words->count, argv + 1, 2 * sizeof(*command));
    if (options_read((int)words->count + 4, command, &options, &opts, error))
        return hf_error_wrap(error, "LOCKRUN_OPTIONS");
    if (options.line != argv[2])
        return hf_error_set(
            error, HF_ERR_USAGE,
            "LOCKRUN_OPTIONS may contain only options with their values, and "
            "neither -- nor a command; nothing was run");
    if (restore_environment(argv[0], error))
        return error->code;
    execv(path, command);
    return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                              "cannot start %s", path);
}

const char *as_shell_line(int argc, char **argv)
{
    return argc == 3 && strcmp(argv[1], "-c") == 0 ? argv[2] : NULL;
}

enum hf_err as_shell_prepare(int argc, char **argv, struct hf_error *error)
{
    const char *shell = getenv("SHELL");
    const char *options = getenv("LOCKRUN_OPTIONS");
    struct shell_words words = {.count = 0};
    enum hf_err err;

    if (argc < 1 || !shell || !is_lockrun(shell, argv[0]))
        return HF_ERR_OK;
    if (!as_shell_line(argc, argv))
        return restore_environment(argv[0], error);
    if (options && shell_words_split(&words, options, strlen(options), error))
        err = hf_error_wrap(error, "LOCKRUN_OPTIONS");
    else
        err = exec_with_options(&words, argv, error);
    shell_words_clear(&words);
    return err;
}
