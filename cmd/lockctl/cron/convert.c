/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cron convert` copies a crontab, and inserts the variables and the
 * names that put its lines under lockrun. It moves no line, so each keeps its
 * variables.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/launch.h"
#include "base/utf8.h"
#include "base/words.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/cron/chores.h"
#include "cmd/lockctl/cron/proposal.h"
#include "cmd/lockctl/cron/relatives.h"
#include "cmd/lockctl/cron/review.h"
#include "cmd/lockctl/crontab/host.h"
#include "cmd/lockctl/crontab/line_call.h"

/* Debian's cron refuses a crontab with a longer command. */
enum { COMMAND_BYTES_MAX = 998 };

enum options { NO_OPTIONS, OWN_OPTIONS, FOR_FLEET, FOR_EACH_HOST };

struct conversion {
    const char *namespace;
    const char *text;
    size_t copied; /* how much of `text` is in `out` */
    struct hf_buf *out;
    struct crontab crontab;
    /* These have one element for each line of the crontab. */
    struct proposal *proposals;
    struct relatives *relatives;
    /* What the variables in `out` say so far. */
    bool has_lockrun_as_shell;
    const char *real_shell;
    enum options options;
    bool has_line_for_fleet;
};

/* ---- reading ------------------------------------------------------------- */

static bool parse(struct conversion *conversion, const char *user)
{
    struct crontab *crontab = &conversion->crontab;

    crontab_clear(crontab);
    *crontab = (struct crontab){.text = strdup(conversion->text),
                                .daemon.kind = &hf_cron_kinds[HF_CRON_CRONIE]};
    snprintf(crontab->user, sizeof(crontab->user), "%s", user);
    return crontab->text && crontab_parse(crontab);
}

/* Whether the word after each schedule seems to be a user, as in /etc/cron.d.
 * The users need not exist on this machine. */
static bool names_users(const struct crontab *crontab)
{
    bool has_user = false;

    for (const struct crontab_line *line = crontab->lines;
         line < crontab->lines + crontab->count; line++) {
        struct shell_scan scan = {.rest = line->command};
        struct account account;

        if (!line->command)
            continue;
        if (strpbrk(line->user, "/=[(") ||
            shell_is_generic_program(line->user) || !shell_scan_next(&scan) ||
            *scan.text == '-' || *line->user == '-' ||
            (line->has_flag && !account_find(line->user, &account)))
            return false;
        has_user = has_user || shell_scan_is(&scan, "[ cd lockrun test") ||
                   memmem(scan.text, scan.size, "bin/", strlen("bin/")) ||
                   account_find(line->user, &account);
    }
    return has_user;
}

/* A line above the first SHELL=lockrun is there on purpose. */
static bool is_above_lockrun(const struct crontab_line *line)
{
    return line->crontab->lockrun_number > line->number;
}

/* Whether the line is to be below SHELL=lockrun. A call of lockrun that is
 * there already takes an inner lock. */
static bool is_wrapped(const struct crontab_line *line)
{
    struct shell_scan scan = {.rest = line->command};
    bool is_piped_into;

    return line->command && !crontab_is_at_reboot(line) &&
           !is_above_lockrun(line) &&
           (line->settings.has_lockrun_as_shell ||
            !line_call_find(&scan, &is_piped_into));
}

static const char *real_shell_of(const struct crontab_settings *settings)
{
    if (!settings->has_lockrun_as_shell)
        return settings->shell;
    return settings->real_shell[0] ? settings->real_shell : "/bin/sh";
}

/* ---- names --------------------------------------------------------------- */

static const struct relatives *relatives_of(const struct conversion *conversion,
                                            const struct crontab_line *line)
{
    return &conversion->relatives[line - conversion->crontab.lines];
}

/* Returns false if out of memory. */
static bool propose_names(struct conversion *conversion)
{
    const struct crontab *crontab = &conversion->crontab;

    conversion->proposals =
        calloc(crontab->count + 1, sizeof(*conversion->proposals));
    conversion->relatives = relatives_find(crontab, is_wrapped);
    if (!conversion->proposals || !conversion->relatives)
        return false;
    for (size_t i = 0; i < crontab->count; i++) {
        const struct crontab_line *line = &crontab->lines[i];
        struct proposal *proposal = &conversion->proposals[i];

        if (!is_wrapped(line) || strstr(line->settings.options, "--key"))
            continue;
        proposal->schedule = line->schedule;
        if (!job_name_read(line->command, proposal->name, NULL) &&
            !proposal->name[0] && conversion->relatives[i].first_equal == line)
            proposal->command = line->command;
    }
    return proposals_name_all(conversion->proposals, crontab->count);
}

/* Returns why this name cannot be added to the line, or NULL. */
static const char *find_obstacle(const struct conversion *conversion,
                                 const struct crontab_line *line,
                                 const char *name)
{
    const char *command =
        conversion->text + (line->command - conversion->crontab.text);
    char read[JOB_NAME_SIZE];

    if (!line->command[0])
        return "it has no command";
    if (strcspn(command, "\n") + strlen(" # job: ") + strlen(name) >
        COMMAND_BYTES_MAX)
        return "it would be too long for cron";
    if (job_name_read(phrase_of("%s # job: %s", line->command, name).text, read,
                      NULL) ||
        strcmp(read, name) != 0)
        return "it ends within a quotation; cron cuts a command at each % "
               "without a backslash";
    return NULL;
}

/* ---- writing ------------------------------------------------------------- */

static void copy_until(struct conversion *conversion, size_t end)
{
    (void)hf_buf_add(conversion->out, conversion->text + conversion->copied,
                     end - conversion->copied);
    conversion->copied = end;
}

/* Returns where the comments directly above the line begin. Ansible finds its
 * lines by those, so nothing may come between. */
static size_t start_with_comments(const struct conversion *conversion,
                                  const struct crontab_line *line)
{
    const char *text = conversion->text;
    size_t start = line->start;

    while (start > conversion->copied) {
        const char *newline = memrchr(text, '\n', start - 1);
        const char *above = newline ? newline + 1 : text;

        if (*above != '#')
            break;
        start = (size_t)(above - text);
    }
    return start;
}

static void write_lockrun_as_shell(struct hf_buf *out)
{
    char path[PATH_MAX];

    if (!hf_own_path(path))
        snprintf(path, sizeof(path), "/usr/bin/");
    (void)hf_buf_printf(out, "SHELL=%.*slockrun\n",
                        (int)(basename(path) - path), path);
}

/* Sets LOCKRUN_OPTIONS for the line, unless the crontab has its own. */
static void write_options(struct conversion *conversion,
                          const struct crontab_line *line)
{
    enum options wanted =
        line_is_chore(line->command) ? FOR_EACH_HOST : FOR_FLEET;

    if (conversion->options == OWN_OPTIONS)
        return;
    if (wanted == FOR_EACH_HOST)
        lockctl_note(
            "line %u is a chore of its machine, so it stays on each host",
            line->number);
    if (wanted == FOR_EACH_HOST && conversion->options != wanted)
        (void)hf_buf_add_str(conversion->out,
                             "LOCKRUN_OPTIONS=--class=default\n");
    else if (conversion->options != wanted)
        (void)hf_buf_printf(conversion->out,
                            "LOCKRUN_OPTIONS=--class=batch --namespace=%s\n",
                            conversion->namespace);
    conversion->options = wanted;
    conversion->has_line_for_fleet |= wanted == FOR_FLEET;
}

/* Inserts the variables that the line needs. */
static void write_variables(struct conversion *conversion,
                            const struct crontab_line *line)
{
    const char *shell = real_shell_of(&line->settings);
    struct hf_buf *out = conversion->out;

    copy_until(conversion, start_with_comments(conversion, line));
    if (!is_wrapped(line)) {
        if (conversion->has_lockrun_as_shell)
            (void)hf_buf_printf(out, "SHELL=%s\n", shell);
        conversion->has_lockrun_as_shell = false;
        return;
    }
    if (strcmp(conversion->real_shell, shell) != 0)
        (void)hf_buf_printf(out, "LOCKRUN_SHELL=%s\n", shell);
    if (!conversion->has_lockrun_as_shell)
        write_lockrun_as_shell(out);
    write_options(conversion, line);
    conversion->real_shell = shell;
    conversion->has_lockrun_as_shell = true;
}

static void write_name(struct conversion *conversion,
                       const struct crontab_line *line)
{
    const struct crontab_line *first =
        relatives_of(conversion, line)->first_equal;
    const struct proposal *proposal =
        &conversion->proposals[first - conversion->crontab.lines];
    const char *obstacle;

    if (!proposal->command)
        return;
    obstacle = find_obstacle(conversion, line, proposal->name);
    copy_until(conversion, line->end);
    if (obstacle)
        lockctl_note("line %u gets no name, because %s", line->number,
                     obstacle);
    else
        (void)hf_buf_printf(conversion->out, " # job: %s", proposal->name);
}

static bool is_before_wrapped_line(const struct crontab_line *line)
{
    const struct crontab_line *end =
        line->crontab->lines + line->crontab->count;

    while (line < end && !line->command)
        line++;
    return line < end && is_wrapped(line) &&
           !line->settings.has_lockrun_as_shell;
}

/* Completes the crontab's own LOCKRUN_OPTIONS. A filter has no arbiter, so it
 * knows only the scopes of the built-in classes. */
static void add_namespace(struct conversion *conversion,
                          const struct crontab_line *line)
{
    struct shell_call call;
    const struct lockrun_options *options = &call.options;
    const struct hf_class *class;
    struct hf_error ignored;

    if (!as_shell_parse(line->value, "true # job: any", &call, &ignored)) {
        class = hf_class_built_in(options->class_name);
        copy_until(conversion, line->end);
        if (!options->namespace && class && class->fleet)
            (void)hf_buf_printf(conversion->out, " --namespace=%s",
                                conversion->namespace);
        else if (options->namespace &&
                 strcmp(options->namespace, conversion->namespace) != 0)
            lockctl_note("line %u keeps the namespace that it has",
                         line->number);
    }
    shell_words_clear(&call.words);
}

static void convert_variable(struct conversion *conversion,
                             const struct crontab_line *line)
{
    bool is_shell = strcmp(line->variable, "SHELL") == 0;
    const char *value = line->value;

    if (is_shell && !line->settings.has_lockrun_as_shell &&
        is_before_wrapped_line(line)) {
        copy_until(conversion,
                   (size_t)(line->variable - conversion->crontab.text));
        (void)hf_buf_add_str(conversion->out, "LOCKRUN_");
        conversion->real_shell = value;
    } else if (is_shell) {
        conversion->has_lockrun_as_shell = line->settings.has_lockrun_as_shell;
    } else if (strcmp(line->variable, "LOCKRUN_SHELL") == 0) {
        conversion->real_shell = *value ? value : "/bin/sh";
    } else if (strcmp(line->variable, "LOCKRUN_OPTIONS") == 0) {
        conversion->options = *value ? OWN_OPTIONS : NO_OPTIONS;
        conversion->has_line_for_fleet |= *value != 0;
        add_namespace(conversion, line);
    }
}

/* Tells what the conversion itself changes between two lines. */
static void warn_about(const struct crontab_line *line,
                       const struct relatives *relatives)
{
    const struct crontab_line *first = relatives->first_equal;
    const struct crontab_line *rival = relatives->same_lock_file;

    if (rival)
        lockctl_note("line %u has the lock file of line %u, which does not "
                     "keep them apart on two hosts; in the result, replace "
                     "that lock by lockrun --key=NAME --, with one NAME for "
                     "both, and with -w TIME if it should wait",
                     line->number, rival->number);
    if (first != line && strcmp(first->schedule, line->schedule) == 0)
        lockctl_note("line %u equals line %u, so the two no longer run side by "
                     "side; for that, give them different names",
                     line->number, first->number);
}

static void convert_lines(struct conversion *conversion)
{
    const struct crontab *crontab = &conversion->crontab;
    size_t size = strlen(conversion->text);

    for (const struct crontab_line *line = crontab->lines;
         line < crontab->lines + crontab->count; line++) {
        if (line->variable)
            convert_variable(conversion, line);
        else
            write_variables(conversion, line);
        if (is_wrapped(line)) {
            write_name(conversion, line);
            warn_about(line, relatives_of(conversion, line));
        }
    }
    copy_until(conversion, size);
    if (!size || conversion->text[size - 1] != '\n')
        (void)hf_buf_add_str(conversion->out, "\n");
    if (!conversion->out->failed &&
        !review_conversion(crontab, conversion->out->data))
        conversion->out->failed = HF_ERR_NOMEM;
    if (conversion->has_line_for_fleet)
        lockctl_note(
            "each line of the fleet will now run on only one host; put "
            "those that each host needs below LOCKRUN_OPTIONS=--class=default");
    lockctl_note("if a program writes this crontab, change it there, or it "
                 "will be overwritten");
    if (conversion->options && !strstr(conversion->text, "--max-run"))
        lockctl_note("a job that hangs blocks its later runs; add a limit such "
                     "as --max-run=2h to LOCKRUN_OPTIONS");
}

static int convert(struct lockctl *ctl, const char *text)
{
    struct conversion conversion = {.namespace = ctl->opts.operands[0],
                                    .text = text,
                                    .out = &ctl->out,
                                    .real_shell = "/bin/sh"};
    bool is_parsed = parse(&conversion, "");
    int status = 0;

    if (conversion.crontab.count > PROPOSALS_MAX)
        status = lockctl_failf(HF_ERR_USAGE,
                               "the crontab has more than %d lines; split it",
                               PROPOSALS_MAX);
    else if (is_parsed &&
             (names_users(&conversion.crontab) ||
              parse(&conversion, "its owner")) &&
             propose_names(&conversion))
        convert_lines(&conversion);
    else
        status = lockctl_failf(HF_ERR_NOMEM, "out of memory for the crontab");
    free(conversion.proposals);
    free(conversion.relatives);
    crontab_clear(&conversion.crontab);
    return status;
}

/* Cron would take a byte order mark and carriage returns for parts of lines.
 * The result points into `text`, which is changed. */
static const char *without_marks_of_windows(char *text)
{
    char *to = text;

    for (const char *at = text; *at; at++) {
        if (*at != '\r' || (at[1] && at[1] != '\n'))
            *to++ = *at;
    }
    *to = '\0';
    return hf_begins_with(text, CRONTAB_BYTE_ORDER_MARK)
               ? text + strlen(CRONTAB_BYTE_ORDER_MARK)
               : text;
}

int lockctl_cron_convert(struct lockctl *ctl)
{
    struct hf_buf text = HF_BUF_INIT(CRONTAB_BYTES_MAX);
    struct hf_error error;
    int errnum, status;

    if (job_namespace_check(ctl->opts.operands[0], &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json || ctl->is_in_shell || isatty(STDIN_FILENO))
        return lockctl_failf(HF_ERR_USAGE,
                             "this command is a filter for crontabs: crontab "
                             "-l | lockctl cron convert %s",
                             ctl->opts.operands[0]);
    errnum = hf_read_all(STDIN_FILENO, &text);
    if (errnum == EFBIG)
        status = lockctl_failf(HF_ERR_USAGE,
                               "the crontab has more than %d bytes; split it",
                               CRONTAB_BYTES_MAX);
    else if (errnum)
        status = lockctl_failf(HF_ERR_USAGE, "cannot read the crontab: %s",
                               strerror(errnum));
    else if (hf_is_utf16(text.data, text.size))
        status = lockctl_failf(HF_ERR_USAGE,
                               "the crontab is in UTF-16; pass it through "
                               "iconv -f UTF-16 -t UTF-8");
    else if (!text.size || strlen(text.data) != text.size)
        status = lockctl_failf(
            HF_ERR_USAGE, "the input is empty, or is no text; give a crontab");
    else if (strchr(text.data, '\r') && !strchr(text.data, '\n'))
        status = lockctl_failf(HF_ERR_USAGE,
                               "the lines end with carriage returns alone; "
                               "pass them through tr '\\r' '\\n'");
    else
        status = convert(ctl, without_marks_of_windows(text.data));
    hf_buf_clear(&text);
    return status;
}
