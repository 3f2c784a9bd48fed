/* SPDX-License-Identifier: Apache-2.0 */
/* Finds mistakes in crontabs; see mistakes.h. */
#include "cmd/lockctl/crontab/mistakes.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/words.h"
#include "client/job/cron.h"
#include "cmd/lockctl/crontab/exit_status.h"
#include "cmd/lockctl/crontab/line_call.h"

enum { SYNC_LATE_S = 15 * 60 };

struct search {
    const struct user_jobs *model;
    unsigned count;
    /* That cron ignores a crontab is reported only once. */
    const struct crontab *last_ignored;
};

static void report(const struct search *search, const struct crontab_line *line,
                   const char *found, const char *remedy)
{
    const struct cron_finding finding = {
        .line = line, .found = found, .remedy = remedy};

    search->model->report(search->model->context, &finding);
}

/* Whether the rest of the line starts a program, or empties a file. */
static bool goes_on_without_lock(struct shell_scan scan)
{
    bool truncates = false;

    while (shell_scan_next(&scan)) {
        if (scan.kind == SHELL_REDIRECTION)
            truncates = shell_scan_is(&scan, "> 1> >| &>");
        if (scan.kind == SHELL_TARGET && truncates &&
            !hf_begins_with(scan.text, "/dev/"))
            return true;
        if (scan.kind == SHELL_PROGRAM &&
            !shell_scan_is(&scan, "true : fi done } lockrun"))
            return true;
    }
    return false;
}

/* Whether the options of a call of lockrun include `name`. */
static bool has_option(const char *options, const char *name)
{
    struct shell_scan scan = {.rest = options};
    size_t size = strlen(name);

    while (shell_scan_next(&scan) && scan.kind != SHELL_SEPARATOR &&
           !shell_scan_is(&scan, "--")) {
        if (hf_begins_with(scan.text, name) &&
            (scan.size == size || scan.text[size] == '='))
            return true;
    }
    return false;
}

static void check_crontab(struct search *search,
                          const struct crontab_line *line)
{
    const struct crontab *crontab = line->crontab;

    if (crontab->why_ignored[0] && search->last_ignored != crontab) {
        search->last_ignored = crontab;
        report(search, line,
               phrase_of("cron ignores this file, because %s",
                         crontab->why_ignored)
                   .text,
               "correct that, or move the file away");
    }
}

static void check_line(struct search *search, const struct crontab_line *line)
{
    struct shell_scan scan = {.rest = line->command};
    bool is_piped_into;
    bool calls = line_call_find(&scan, &is_piped_into);
    bool is_whole = line->settings.has_lockrun_as_shell;
    const char *options = line->settings.options;
    const struct {
        bool applies;
        const char *found;
        const char *remedy;
    } mistakes[] = {
        {calls && !is_whole && (is_piped_into || goes_on_without_lock(scan)),
         "a part of the line is outside the lock, and runs or empties a file "
         "even if the job is skipped",
         "lock the whole line, with the full path of lockrun as SHELL or with "
         "lockrun -c 'LINE'"},
        {is_whole && *options && !has_option(options, "--class") &&
             !has_option(options, "--key"),
         "LOCKRUN_OPTIONS names no class, so the line runs on each host",
         "each LOCKRUN_OPTIONS= replaces the last; add --class=batch or "
         "--class=default"},
        {is_whole && (line->settings.shell[0] != '/' ||
                      access(line->settings.shell, X_OK)),
         "SHELL is not the full path of an installed lockrun, so the line does "
         "not run",
         "set it to what `command -v lockrun` prints"},
        {is_whole && !line->settings.real_shell[0] &&
             strcmp(basename(line->settings.replaced_shell), "sh") != 0,
         "SHELL=lockrun has replaced another shell, so /bin/sh runs the line",
         "name that shell in LOCKRUN_SHELL"},
        {is_whole && crontab_is_at_reboot(line),
         "an @reboot line is below SHELL=lockrun, so it may be skipped or keep "
         "its lock",
         "move it above SHELL="},
        /* An inner lockrun with --key is how different jobs exclude each other.
         */
        {is_whole && calls && !has_option(scan.rest, "--key"),
         "the line calls lockrun below SHELL=lockrun, so it takes two locks",
         "move it above SHELL="},
        {!is_whole && line->settings.options[0] && !calls &&
             !crontab_is_at_reboot(line),
         "LOCKRUN_OPTIONS is set, but SHELL is not lockrun, so the line runs "
         "without a lock",
         "set SHELL to the full path of lockrun, and name any other shell in "
         "LOCKRUN_SHELL; or move the line above those variables"},
        {is_whole && exit_status_is_replaced(line->command),
         EXIT_STATUS_REPLACED, "remove that ending, or put exit 1 into it"},
    };

    search->count += calls || is_whole;
    for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
        if (mistakes[i].applies)
            report(search, line, mistakes[i].found, mistakes[i].remedy);
    }
    if (calls || is_whole)
        check_crontab(search, line);
}

/* Without an arbiter each user has another store, so equal keys do no harm. */
static void check_users(const struct search *search,
                        const struct host_jobs *all,
                        const struct user_jobs *user)
{
    for (const struct user_jobs *other = all->users; other < user; other++) {
        for (size_t i = 0; i < user->count; i++) {
            const struct job_origin *origin =
                user_jobs_origin(other, user->jobs[i].key);

            if (origin)
                report(search, user->origins[i].line,
                       phrase_of("%s has the same key but another user, so one "
                                 "may be skipped",
                                 crontab_where(origin->line).text)
                           .text,
                       "give each its own name");
        }
    }
}

static void check_sync(const struct search *search,
                       const struct user_jobs *user)
{
    int64_t limit = user->sys->wall(user->sys).ns / 1000000000 - SYNC_LATE_S;
    struct stat about;

    if (user->count && user->jobs[0].since_ms / 1000 < limit &&
        (stat(phrase_of(HF_SCHEDULE_FOLDER "/%u", (unsigned)user->uid).text,
              &about) ||
         about.st_mtime < limit))
        report(
            search, user->origins[0].line,
            "lockctl cron sync has not read this crontab for 15 minutes",
            "check that cron is running, and that /etc/cron.d/holdfast exists");
}

enum hf_err cron_find_mistakes(const struct user_jobs *model, unsigned *count,
                               struct hf_error *error)
{
    bool has_arbiter = model->transport &&
                       hf_supports(model->transport, HF_FEATURE_MANY_HOSTS);
    const struct crontab_line *line = NULL;
    struct search search = {.model = model};
    struct host_jobs all;
    enum hf_err err = host_jobs_read(&all, model, error);

    while ((line = cron_host_next(&all.host, line)))
        check_line(&search, line);
    for (size_t i = 0; has_arbiter && i < all.count; i++) {
        check_users(&search, &all, &all.users[i]);
        check_sync(&search, &all.users[i]);
    }
    host_jobs_clear(&all);
    *count = search.count;
    return err;
}
