/* SPDX-License-Identifier: Apache-2.0 */
/* lockrun as cron's shell; see as_shell.h. */
#include "cmd/lockrun/options/as_shell.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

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

/* Chef puts a backslash before each = and blank of a variable, which cron
 * keeps. That makes one word of all options, with a backslash right after the
 * name of the first. */
static enum hf_err split_options(const char *options, struct shell_words *words,
                                 struct hf_error *error)
{
    struct shell_words escaped;
    enum hf_err err = shell_words_split(words, options, strlen(options), error);

    if (err || words->count != 1 || options[strcspn(options, "=\\")] != '\\')
        return err;
    escaped = *words;
    err = shell_words_split(words, escaped.words[0], strlen(escaped.words[0]),
                            error);
    shell_words_clear(&escaped);
    return err;
}

enum hf_err as_shell_parse(const char *options, const char *line,
                           struct shell_call *call, struct hf_error *error)
{
    struct shell_words *words = &call->words;
    char name[JOB_NAME_SIZE];
    struct hf_opts opts;
    int count = 0;

    if (split_options(options, words, error))
        return hf_error_wrap(error, "LOCKRUN_OPTIONS");
    /* BusyBox's crond obeys SHELL, but drops other variables. A line that is
     * meant for one host of a fleet would then run on all of them. */
    if (!words->count)
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "SHELL is lockrun, but LOCKRUN_OPTIONS is not set, so nothing was "
            "run; set it to --class=batch --namespace=NAME (one run for all "
            "hosts) or "
            "--class=default (one on each host); with BusyBox's crond, write "
            "lockrun --class=CLASS --key=KEY -c 'LINE' instead");
    if (job_name_read(line, name, error))
        return error->code;
    call->argv[count++] = (char *)(uintptr_t) "lockrun";
    call->argv[count++] = (char *)(uintptr_t) "--internal-cron-shell";
    for (size_t i = 0; i < words->count; i++)
        call->argv[count++] = words->words[i];
    call->argv[count++] = (char *)(uintptr_t) "-c";
    call->argv[count++] = (char *)(uintptr_t)line;
    call->argv[count] = NULL;
    if (options_read(count, call->argv, &call->options, &opts, error))
        return hf_error_wrap(error, "LOCKRUN_OPTIONS");
    if (call->options.line != line)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "LOCKRUN_OPTIONS may contain only options with their values, and "
            "neither -- nor a command; nothing was run");
    return HF_ERR_OK;
}

/*
 * Executes `lockrun WORDS -c LINE`. The options must be on the real command
 * line, because lockrun passes that on when it executes its helper for HTTPS.
 */
static enum hf_err exec_with_options(struct shell_call *call, char *called_as,
                                     struct hf_error *error)
{
    const char *path = (const char *)getauxval(AT_EXECFN);

    if (restore_environment(called_as, error))
        return error->code;
    call->argv[0] = called_as;
    execv(path, call->argv);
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
    struct shell_call call;
    enum hf_err err;

    if (argc < 1 || !shell || !is_lockrun(shell, argv[0]))
        return HF_ERR_OK;
    if (!as_shell_line(argc, argv))
        return restore_environment(argv[0], error);
    err = as_shell_parse(options ? options : "", argv[2], &call, error);
    if (!err)
        err = exec_with_options(&call, argv[0], error);
    shell_words_clear(&call.words);
    return err;
}
