/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl shell` reads commands from a prompt. Each command runs in a child
 * process, so that ^C ends only that command, and so that nothing the command
 * opens stays open in the shell.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/options/options.h"
#include "cmd/lockctl/shell/complete.h"
#include "cmd/lockctl/shell/completion.h"
#include "cmd/lockctl/shell/history.h"
#include "cmd/lockctl/shell/line.h"
#include "cmd/lockctl/shell/line_plain.h"

#define PROMPT "lockctl> "

struct shell {
    struct lockctl *ctl;
    struct shell_history history;
    /* The previous line, so that a repeated line is added to the history only
     * once. */
    char *last;
    int status; /* exit status of the last command */
    bool is_over;
};

/* Set by the handler of SIGINT when the user presses ^C. */
static volatile sig_atomic_t interrupted;

static void on_interrupt(int signal)
{
    (void)signal;
    interrupted = 1;
}

static void set_interrupt(void (*how)(int signal))
{
    struct sigaction action = {.sa_handler = how};

    (void)sigemptyset(&action.sa_mask);
    (void)sigaction(SIGINT, &action, NULL);
}

/* ---- completion ---------------------------------------------------------- */

static bool offer(void *with, const char *line, size_t size, const char *text,
                  struct hf_buf *to)
{
    struct shell *shell = with;
    struct lockctl lookup = {.sys = shell->ctl->sys,
                             .options = shell->ctl->options};
    struct hf_completion found;
    struct shell_words words;
    struct hf_error error;
    struct hf_buf due = HF_BUF_INIT(1 << 20);
    const char *at;

    if (shell_words_split(&words, line, size, &error)) {
        shell_words_clear(&words);
        return true;
    }
    shell_offer_find(&lockctl_tool, &words, text, &found);
    lockctl_offer(&lookup, found.due, found.rest, &due);
    if (found.list.size)
        (void)hf_buf_add(to, found.list.data, found.list.size);
    for (at = due.data; at && *at; at += strcspn(at, "\n") + 1)
        (void)hf_buf_printf(to, "%.*s%.*s\n", (int)found.before, text,
                            (int)strcspn(at, "\n"), at);
    hf_buf_clear(&due);
    hf_buf_clear(&found.list);
    shell_words_clear(&words);
    /*
     * Return false to let the editor complete a file name. The editor can do
     * that only if the name is the whole word, and not after a prefix such as
     * "--store=".
     */
    return found.due != HF_OFFER_FILE || found.before > 0;
}

/* ---- one line ------------------------------------------------------------ */

static int wait_for(pid_t child)
{
    int how;

    while (waitpid(child, &how, 0) < 0) {
        if (errno != EINTR)
            return hf_err_status(HF_ERR_INTERNAL);
    }
    if (WIFSIGNALED(how)) {
        (void)fputs("\n", stdout);
        return 128 + WTERMSIG(how);
    }
    return WEXITSTATUS(how);
}

static int run_in_child(struct shell *shell, int argc, char **argv)
{
    pid_t child;

    (void)fflush(stdout);
    child = fork();
    if (child < 0)
        return lockctl_failf(HF_ERR_UNAVAILABLE, "cannot start a process: %s",
                             strerror(errno));
    if (child == 0) {
        set_interrupt(SIG_DFL);
        /* Use _exit(), because the parent's exit handlers must not run in the
         * child. */
        _exit(shell->ctl->run_line(argc, argv, &shell->ctl->options));
    }
    return wait_for(child);
}

static void run_words(struct shell *shell, struct shell_words *words)
{
    static char name[] = "lockctl";
    static char help[] = "--help";
    char *argv[SHELL_WORDS_MAX + 3] = {name};
    const char *first = words->words[0];
    int argc = 1;

    if (strcmp(first, "exit") == 0 || strcmp(first, "quit") == 0) {
        shell->is_over = true;
        return;
    }
    if (strcmp(first, "shell") == 0) {
        shell->status =
            lockctl_failf(HF_ERR_USAGE, "you are already in the lockctl shell");
        return;
    }
    for (size_t i = strcmp(first, "help") == 0; i < words->count; i++)
        argv[argc++] = words->words[i];
    if (strcmp(first, "help") == 0)
        argv[argc++] = help;
    shell->status = run_in_child(shell, argc, argv);
}

static void add_to_history(struct shell *shell, const char *line)
{
    if (line[0] == ' ' || (shell->last && strcmp(shell->last, line) == 0))
        return;
    free(shell->last);
    shell->last = strdup(line);
    line_remember(line);
    shell_history_add(&shell->history, line);
}

static void run_line(struct shell *shell, const char *line, bool is_kept)
{
    struct shell_words words;
    struct hf_error error;

    if (shell_words_split(&words, line, strlen(line), &error)) {
        shell->status = lockctl_fail(&error);
    } else if (words.count > 0 && words.words[0][0] != '#') {
        if (is_kept)
            add_to_history(shell, line);
        run_words(shell, &words);
    }
    shell_words_clear(&words);
}

/* ---- the prompt ---------------------------------------------------------- */

static void load_history(struct shell *shell)
{
    struct hf_error error;
    char *line = NULL;
    size_t size = 0;

    if (shell_history_open(&shell->history, &error))
        lockctl_note("note: %s", error.text);
    while (shell_history_next(&shell->history, &line, &size))
        line_remember(line);
    free(line);
}

int lockctl_shell(struct lockctl *ctl)
{
    bool is_prompt = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
    struct shell shell = {.ctl = ctl};
    char *line = NULL;

    if (is_prompt) {
        set_interrupt(on_interrupt);
        if (line_begin(offer, &shell))
            load_history(&shell);
    }
    while (!shell.is_over) {
        interrupted = 0;
        line = is_prompt ? line_read(PROMPT) : line_plain("");
        /* Some line editors return NULL at ^C, as they do at ^D. ^C must not
         * end the shell. */
        if (!line && interrupted) {
            (void)fputs("\n", stdout);
            continue;
        }
        if (!line)
            break;
        run_line(&shell, line, is_prompt);
        free(line);
    }
    /* After ^D the cursor is still on the line of the prompt. */
    if (is_prompt && !shell.is_over)
        (void)fputs("\n", stdout);
    (void)fflush(stdout);
    shell_history_close(&shell.history);
    free(shell.last);
    return shell.status;
}
