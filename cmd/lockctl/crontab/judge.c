/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the faults of one line or file; see judge.h. */
#include "cmd/lockctl/crontab/judge.h"

#include <string.h>
#include <unistd.h>

#include "base/words.h"
#include "cmd/lockctl/crontab/exit_status.h"
#include "cmd/lockctl/crontab/outside_lock.h"
#include "cmd/lockrun/options/job_key.h"
#include "cmd/lockrun/options/once.h"

struct check {
    bool applies;
    enum cron_fault fault;
};

static void report_all(const struct crontab_line *line,
                       const struct check *checks, size_t count,
                       const struct cron_reporter *to)
{
    for (size_t i = 0; i < count; i++) {
        if (checks[i].applies)
            fault_report(to, line, checks[i].fault, NULL);
    }
}

void judge_file(const struct crontab_line *line, const struct cron_reporter *to)
{
    const struct crontab *crontab = line->crontab;
    const struct check checks[] = {
        {crontab->is_utf16, FAULT_UTF16},
        {crontab->is_too_large, FAULT_TOO_LARGE},
        {crontab->has_byte_order_mark, FAULT_BYTE_ORDER_MARK},
        {crontab->has_carriage_returns, FAULT_CARRIAGE_RETURNS},
        {crontab->daemon.is_systemd && crontab->lockrun_number,
         FAULT_SYSTEMD_CRON},
        {crontab->daemon.is_unknown, FAULT_UNKNOWN_CRON},
    };

    report_all(line, checks, sizeof(checks) / sizeof(*checks), to);
    if (crontab->why_ignored[0])
        fault_report(to, line, FAULT_IGNORED_FILE, crontab->why_ignored);
    else if (crontab->why_dropped[0])
        fault_report(to, line, FAULT_DROPPED_VARIABLE, crontab->why_dropped);
}

/* ---- whether a line runs, and is watched --------------------------------- */

/* Whether hosts share the line's key, and only one is meant to run it. */
static bool is_for_fleet(const struct judged_line *judged)
{
    return judged->class && job_class_is_for_fleet(judged->class) &&
           !judged->place.is_one_host && !judged->has_other_store;
}

const char *judge_why_unwatched(const struct judged_line *judged)
{
    static const struct hf_class no_slots = {.slots = 0};
    const struct line_call *call = judged->call;
    const struct lockrun_options *options = &call->call.options;
    const char *zone = crontab_zone_of(judged->line);

    if (call->kind == LINE_CALL_UNKNOWN || call->is_conditional)
        return call->why.text;
    if (judged->has_other_store)
        return "it has another store or other settings than this host";
    if (!call->start.schedule[0])
        return "its schedule is not understood";
    if (*zone && !cron_zone_is_safe(zone))
        return "CRON_TZ is not the name of a zone";
    if (options->mode == HF_SHARED || options->restarts ||
        limits_slots(options, judged->class ? judged->class : &no_slots))
        return "it has --shared, --slots or --restart";
    return NULL;
}

void judge_report_unwatched(const struct judged_line *judged, const char *why,
                            const struct cron_reporter *to)
{
    const struct crontab_line *line = judged->line;

    if (crontab_is_at_reboot(line))
        return;
    if (is_for_fleet(judged) &&
        once_has_default_period(&judged->call->call.options, judged->class))
        fault_report(to, line, FAULT_MAY_RUN_TWICE, why);
    else if (!strstr(line->command, "--expect-every") &&
             !(line->settings.has_lockrun_as_shell &&
               strstr(line->settings.options, "--expect-every")))
        fault_report(to, line, FAULT_UNWATCHED, why);
}

static bool judge_call(const struct judged_line *judged,
                       const struct cron_reporter *to)
{
    const struct line_call *call = judged->call;
    struct place place = judged->place;
    struct hf_error error = call->why;
    const char *why;

    if (call->kind == LINE_CALL_NONE)
        return true;
    if (judged->has_left_fleet) {
        fault_report(to, judged->line, FAULT_LOCAL_STORE, NULL);
        return true;
    }
    place.is_scheduled = true;
    place.may_start_too_late = call->start.may_be_too_late;
    if (call->kind == LINE_CALL_REFUSED ||
        (judged->class &&
         limits_check(&call->call.options, judged->class, &place, &error))) {
        fault_report(to, judged->line, FAULT_REFUSED, error.text);
        return false;
    }
    why = judge_why_unwatched(judged);
    if (why)
        judge_report_unwatched(judged, why, to);
    return true;
}

/* ---- the text of a line -------------------------------------------------- */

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

/* Like has_option, for the words of LOCKRUN_OPTIONS. */
static bool has_word(const struct shell_words *words, const char *name)
{
    for (size_t i = 0; i < words->count; i++) {
        const char *rest = words->words[i];

        if (hf_accept(&rest, name) && (!*rest || *rest == '='))
            return true;
    }
    return false;
}

static bool is_never_due(const char *schedule)
{
    static const struct hf_zone utc = {.count = 1};

    return *schedule &&
           hf_schedule_next(schedule, &utc, 0) == HF_SCHEDULE_NEVER;
}

/* `inner` is at the line's own call of lockrun, if it has one. */
static void judge_whole_line(const struct judged_line *judged,
                             const struct shell_scan *inner,
                             const struct cron_reporter *to)
{
    const struct crontab_line *line = judged->line;
    const struct crontab_settings *settings = &line->settings;
    const struct shell_words *words = &judged->call->call.words;
    bool has_no_class = words->count && !has_word(words, "--class") &&
                        !has_word(words, "--key");
    struct hidden_failures hidden =
        exit_status_hides(line->command, settings->real_shell);
    const struct check checks[] = {
        {has_no_class,
         settings->has_had_namespace ? FAULT_CLASS_REPLACED : FAULT_NO_CLASS},
        {settings->shell[0] != '/' ||
             (judged->may_look_at_files && access(settings->shell, X_OK)),
         FAULT_MISSING_SHELL},
        {!settings->real_shell[0] &&
             strcmp(basename(settings->replaced_shell), "sh") != 0,
         FAULT_SHELL_REPLACED},
        {crontab_is_at_reboot(line), FAULT_REBOOT_BELOW},
        /* An inner lockrun with --key is how different jobs exclude each other.
         */
        {inner && !has_option(inner->rest, "--key"), FAULT_TWO_LOCKS},
        {is_never_due(judged->call->start.schedule), FAULT_NEVER_DUE},
        {hidden.by_ending, FAULT_STATUS_REPLACED},
        {hidden.by_sequence, FAULT_HIDDEN_SEQUENCE},
        {hidden.by_pipe, FAULT_HIDDEN_PIPELINE},
        {hidden.by_background, FAULT_BACKGROUND},
    };

    report_all(line, checks, sizeof(checks) / sizeof(*checks), to);
}

/* Somebody may have set SHELL back on purpose, but not above a named line. */
static void judge_unlocked_line(const struct crontab_line *line,
                                const struct cron_reporter *to)
{
    char name[JOB_NAME_SIZE];

    (void)job_name_read(line->command, name, NULL);
    fault_report(to, line,
                 name[0] || !line->crontab->lockrun_number
                     ? FAULT_NAMED_WITHOUT_LOCK
                     : FAULT_WITHOUT_LOCK,
                 NULL);
}

/* Returns false if cron does not run the line as it is written. A flaw that
 * spoils the whole file is a fault of that file. */
static bool judge_form(const struct crontab_line *line,
                       const struct cron_reporter *to)
{
    if (line->flaw && !line->crontab->daemon.kind->is_all_or_nothing)
        fault_report(to, line, FAULT_MISREAD_LINE,
                     phrase_of("it %s", line->flaw).text);
    else if (line->is_cut)
        fault_report(to, line, FAULT_CUT_LINE, NULL);
    else if (line->settings.cron_tz[0] && !*crontab_zone_of(line))
        fault_report(to, line, FAULT_IGNORED_ZONE, NULL);
    return crontab_is_sound(line);
}

bool judge_line(const struct judged_line *judged,
                const struct cron_reporter *to)
{
    const struct crontab_line *line = judged->line;
    struct shell_scan scan = {.rest = line->command};
    bool is_piped_into;
    bool calls = line_call_find(&scan, &is_piped_into);
    bool runs;

    if (!judge_form(line, to))
        return false;
    runs = judge_call(judged, to);
    if (line->settings.has_lockrun_as_shell)
        judge_whole_line(judged, calls ? &scan : NULL, to);
    else if (calls && is_for_fleet(judged) && outside_lock_empties_result(scan))
        fault_report(to, line, FAULT_EMPTIES_RESULT, NULL);
    else if (calls && (is_piped_into || outside_lock_goes_on(scan)))
        fault_report(to, line, FAULT_OUTSIDE_LOCK, NULL);
    else if (!calls && line->settings.options[0] && !crontab_is_at_reboot(line))
        judge_unlocked_line(line, to);
    return runs;
}
