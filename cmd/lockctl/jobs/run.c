/* SPDX-License-Identifier: Apache-2.0 */
/* `lockctl run` runs one of the caller's own crontab lines as cron would. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/escape.h"
#include "base/file.h"
#include "base/launch.h"
#include "base/spelling.h"
#include "base/words.h"
#include "client/job/cron.h"
#include "client/open.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/crontab/user_jobs.h"
#include "cmd/lockctl/read/job_name.h"
#include "subprocess/child.h"

/* ---- finding the line ---------------------------------------------------- */

static bool matches(const char *key, const char *wanted)
{
    return hf_key_matches(key, wanted, true) ||
           strcmp(job_name_of(key).text, wanted) == 0;
}

static enum hf_err explain_no_line(const struct host_jobs *all,
                                   const char *wanted, struct hf_error *error)
{
    const struct user_jobs *own = host_jobs_of(all, geteuid());
    struct hf_spelling spelling;

    hf_spelling_begin(&spelling, wanted);
    for (const struct user_jobs *user = all->users;
         user < all->users + all->count; user++) {
        for (size_t i = 0; i < user->count; i++) {
            const char *name = user->origins[i].line->user;

            if (matches(user->jobs[i].key, wanted))
                return hf_error_set(
                    error, HF_ERR_DENIED,
                    "that line belongs to %s; run sudo -u %s lockctl run %s",
                    name, name, wanted);
            hf_spelling_offer(&spelling, basename(user->jobs[i].key));
        }
    }
    if (!spelling.best && own && own->problem[0])
        return hf_error_set(error, HF_ERR_USAGE,
                            "you have no working crontab line for %s on this "
                            "host (%s); see lockctl doctor",
                            wanted, own->problem);
    return hf_error_set(
        error, HF_ERR_USAGE, "you have no crontab line for %s on this host; %s",
        wanted,
        spelling.best ? phrase_of("did you mean %s?", spelling.best).text
                      : "lockctl jobs shows its host and user");
}

/* Returns the caller's line for `wanted`, or NULL with an error. */
static const struct crontab_line *find_line(const struct host_jobs *all,
                                            const char *wanted,
                                            struct hf_error *error)
{
    const struct user_jobs *own = host_jobs_of(all, geteuid());
    const struct job_origin *found = NULL;

    for (size_t i = 0; own && i < own->count; i++) {
        if (!matches(own->jobs[i].key, wanted))
            continue;
        if (found) {
            (void)hf_error_set(
                error, HF_ERR_USAGE, "%s may mean %s or %s; give the whole key",
                wanted, own->jobs[found - own->origins].key, own->jobs[i].key);
            return NULL;
        }
        found = &own->origins[i];
    }
    if (!found)
        (void)explain_no_line(all, wanted, error);
    else if (found->is_ambiguous)
        (void)hf_error_set(error, HF_ERR_USAGE,
                           "%s has lines with different commands, such as %s; "
                           "give each its own name",
                           wanted, crontab_where(found->line).text);
    else if (found->line->crontab->why_ignored[0])
        (void)hf_error_set(error, HF_ERR_CONFIG,
                           "cron ignores %s, because %s; correct that first",
                           found->line->crontab->name,
                           found->line->crontab->why_ignored);
    else
        return found->line;
    return NULL;
}

/* ---- running it ---------------------------------------------------------- */

static bool set(const char *name, const char *value)
{
    return !value || !*name || !setenv(name, value, 1);
}

static bool set_variables(const struct crontab *crontab, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct crontab_line *line = &crontab->lines[i];

        if (!line->flaw && !set(line->variable, line->value))
            return false;
    }
    return true;
}

/* Cron gets these files from pam_env(8). That drops "export", a comment and one
 * pair of quotes, and expands nothing. */
static bool set_variables_of_file(const char *path)
{
    struct hf_buf text = HF_BUF_INIT(CRONTAB_BYTES_MAX);
    bool is_set = true;

    (void)hf_file_read(AT_FDCWD, path, &text);
    for (char *rest = text.data; rest && is_set;) {
        char *value = strsep(&rest, "\n");
        const char *name;

        value += strspn(value, " \t");
        if (hf_begins_with(value, "export "))
            value += strlen("export ");
        value[strcspn(value, "#")] = '\0';
        name = strsep(&value, "=");
        if (value && (*value == '"' || *value == '\'')) {
            size_t size = strlen(++value);

            if (size && strchr("\"'", value[size - 1]))
                value[size - 1] = '\0';
        }
        is_set = strpbrk(name, " \t") || set(name, value);
    }
    hf_buf_clear(&text);
    return is_set;
}

/* The line was looked up in our store, so lockrun gets the settings that name
 * it. */
static bool set_environment(const struct crontab_line *line, const char *store)
{
    const struct hf_cron_kind *kind = line->crontab->daemon.kind;
    const char *config = getenv("HOLDFAST_CONFIG");
    char path[PATH_MAX];
    bool inherits_path = cron_daemon_passes_path(kind, path);

    if (clearenv() || !set("PATH", path))
        return false;
    if (kind->uses_pam && !(set_variables_of_file("/etc/environment") &&
                            set_variables_of_file("/etc/default/locale")))
        return false;
    return set("HOLDFAST_STORE", store) && set("HOLDFAST_CONFIG", config) &&
           (inherits_path || set("PATH", kind->path)) &&
           set("SHELL", "/bin/sh") && set("HOME", line->account->home) &&
           set_variables(line->crontab,
                         (size_t)(line - line->crontab->lines)) &&
           set("LOGNAME", line->user) &&
           (!kind->sets_user || set("USER", line->user)) &&
           set(HF_BY_HAND_VARIABLE, "1");
}

/* In the input of a line, each % is a newline, unless it follows a backslash.
 */
static enum hf_err open_input(const char *input, int *fd,
                              struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(CRONTAB_BYTES_MAX);
    enum hf_err err;

    for (; *input; input++) {
        if (input[0] == '\\' && input[1] == '%')
            (void)hf_buf_add(&text, ++input, 1);
        else
            (void)hf_buf_add(&text, *input == '%' ? "\n" : input, 1);
    }
    if (text.size && text.data[text.size - 1] != '\n')
        (void)hf_buf_add_str(&text, "\n");
    err = text.failed
              ? hf_error_set(error, HF_ERR_NOMEM, "out of memory for the input")
              : child_memory_file(text.data, text.size, fd, error);
    hf_buf_clear(&text);
    return err;
}

/* Replaces this process by the line. Returns only after a failure, with the
 * exit status. */
static int exec_line(const struct crontab_line *line, const char *store)
{
    const char *home =
        line->settings.home[0] ? line->settings.home : line->account->home;
    const char *shell = line->settings.shell;
    struct hf_error error;
    int input = -1;

    if (open_input(line->input, &input, &error))
        return lockctl_fail(&error);
    /* Cron too starts a line whose home is missing. */
    if (lseek(input, 0, SEEK_SET) == 0 && dup2(input, STDIN_FILENO) >= 0 &&
        (!chdir(home) || !chdir("/")) && set_environment(line, store)) {
        (void)umask(022);
        execl(shell, shell, "-c", line->command, (char *)NULL);
    }
    return lockctl_failf(HF_ERR_UNAVAILABLE, "%s: cannot start %s: %s",
                         crontab_where(line).text, shell, strerror(errno));
}

static int run_line(struct lockctl *ctl, const struct crontab_line *line)
{
    const char *store = hf_store_name(ctl->options.store).text;
    pid_t pid = 0;

    if (ctl->options.is_dry_run) {
        hf_escape_line(&ctl->out, "would run %s", crontab_where(line).text);
        return 0;
    }
    lockctl_close(ctl);
    /* `lockctl shell` must go on afterwards. */
    if (ctl->is_in_shell)
        pid = fork();
    if (pid == 0)
        _exit(exec_line(line, store));
    return pid > 0
               ? hf_wait_child(pid)
               : lockctl_failf(HF_ERR_UNAVAILABLE,
                               "cannot create a process: %s", strerror(errno));
}

int lockctl_run_job(struct lockctl *ctl)
{
    const struct crontab_line *line = NULL;
    struct user_jobs model;
    struct hf_error error;
    struct host_jobs all;
    int status;

    if (ctl->options.is_json)
        return lockctl_failf(
            HF_ERR_USAGE,
            "run has no --json, because its output is that of the job");
    ctl->is_quiet = true;
    if (lockctl_open(ctl, true, &error))
        return lockctl_fail(&error);
    model = user_jobs_model(ctl);
    if (!host_jobs_read(&all, &model, &error))
        line = find_line(&all, ctl->opts.operands[0], &error);
    status = line ? run_line(ctl, line) : lockctl_fail(&error);
    host_jobs_clear(&all);
    return status;
}
