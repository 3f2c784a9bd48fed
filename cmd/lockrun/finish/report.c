/* SPDX-License-Identifier: Apache-2.0 */
/* Reports a run that failed or was refused; see report.h. */
#include "cmd/lockrun/finish/report.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/escape.h"
#include "client/job/starter.h"
#include "cmd/lockrun/holder/naming.h"
#include "cmd/lockrun/messages/system_log.h"
#include "cmd/lockrun/run/run.h"

/* An entry fits into the 8 KB that syslog daemons accept. */
enum {
    REASON_SIZE = 1024,
    TEXT_SIZE = REASON_SIZE + 16 + HF_OUTPUT_SIZE,
    ENTRY_SIZE = TEXT_SIZE + 1024
};
/* A collector that is stuck on a disk must not keep the hook from starting. */
enum { TAIL_WAIT_MS = 5000 };

#define JOURNAL_SOCKET "/run/systemd/journal/socket"

static void check_log(const struct run *run, const char *path, int errnum)
{
    if (errnum)
        say(&run->say, "--log: cannot write to %s: %s", path, strerror(errnum));
}

/* Appends the output to the text of a log entry, with "|" between its lines. */
static void add_output(char text[TEXT_SIZE], const char *tail)
{
    char *end = text + strlen(text);

    if (!*tail)
        return;
    snprintf(end, (size_t)(text + TEXT_SIZE - end), "; output: %s", tail);
    while ((end = strchr(end, '\n')))
        *end = end[1] ? '|' : '\0';
}

/* Returns the holder that this run is or would have been, for its names. */
static struct hf_holder describe_run(const struct run *run)
{
    struct hf_holder who = {.program = ""};

    if (run->program.absolute)
        naming_holder(run->options, &run->program, &who);
    return who;
}

/* Writes to the log of --log. Without that, writes to syslog if there is one,
 * and leaves out the job's output, which may have secrets. */
static void write_log(const struct run *run, bool is_refused, int status)
{
    bool has_failed =
        status && !is_refused && !run->fsm.outcome.is_planned_stop;
    const char *event = has_failed ? "failure" : "output";
    int priority = has_failed ? LOG_ERR : LOG_NOTICE;
    struct hf_holder who = describe_run(run);
    const char *program = run->options->line && who.program[0]
                              ? who.program
                              : run->options->command[0];
    char entry[ENTRY_SIZE];
    char text[TEXT_SIZE];

    if (is_refused) {
        event = "busy";
        snprintf(entry, sizeof(entry), "%s; nothing was run", run->reason);
    } else if (!has_failed) {
        snprintf(entry, sizeof(entry), "%s has exited with %d", run->fsm.key,
                 status);
    } else {
        snprintf(entry, sizeof(entry), "%.600s failed: %s",
                 run->fsm.key[0] ? run->fsm.key : program, run->reason);
    }
    /* Escape the text, so that a newline in a holder's note cannot start
     * another field of the journal entry. */
    hf_escape_cut(text, REASON_SIZE, entry, strlen(entry));
    if (!run->options->log.is_given) {
        (void)system_log_write(priority, text);
        return;
    }
    add_output(text, run->output.tail);
    if (run->options->log.index == LOG_TO_SYSLOG) {
        check_log(run, SYSLOG_SOCKET, system_log_write(priority, text));
        return;
    }
    snprintf(entry, sizeof(entry),
             "MESSAGE=%s\nPRIORITY=%d\nSYSLOG_IDENTIFIER=lockrun\n"
             "LOCK_KEY=%s\nLOCK_EVENT=%s\nLOCK_STATUS=%d\n",
             text, priority, run->fsm.key, event, status);
    check_log(run, JOURNAL_SOCKET, system_log_send(JOURNAL_SOCKET, entry));
}

static void explain_status(struct run *run, int status)
{
    const struct outcome *outcome = &run->fsm.outcome;
    const char *program = outcome->verdict.program;
    struct hf_duration ran =
        hf_duration_ms(hf_duration_to_ms_up(run->fsm.outcome.run_time));
    char name[16];

    if (outcome->has_verdict && outcome->job.end_request)
        snprintf(run->reason, sizeof(run->reason), "stopped by SIG%s after %s",
                 signal_name(outcome->job.end_request, name),
                 hf_duration_print(ran).text);
    else if (run->fsm.outcome.ended_by && run->fsm.outcome.cause)
        snprintf(run->reason, sizeof(run->reason),
                 "got SIG%s before the job had started",
                 signal_name(run->fsm.outcome.ended_by, name));
    else if (run->fsm.outcome.ended_by)
        snprintf(run->reason, sizeof(run->reason), "killed by SIG%s after %s",
                 signal_name(run->fsm.outcome.ended_by, name),
                 hf_duration_print(ran).text);
    else
        snprintf(run->reason, sizeof(run->reason),
                 "%s%sexited with %d after %s", program, *program ? " " : "",
                 status, hf_duration_print(ran).text);
}

static void send_output(struct run *run)
{
    struct hf_request request = {.kind = HF_REQUEST_OUTPUT_PUT,
                                 .in.output.token = run->fsm.outcome.job_token};
    struct hf_error error;

    memcpy(request.key, run->fsm.key, sizeof(request.key));
    request.in.output.text = run->output.tail;
    if (run_call(run, &request, &error))
        say(&run->say, "%s: the output is not recorded: %s", run_name(run),
            error.text);
    hf_request_clear(&request);
}

void report_output(struct run *run, int status)
{
    const struct hf_class *rules = &run->fsm.rules;
    bool is_logged = run->options->log.index != LOG_TO_NONE;

    if (!run->output.pid)
        return;
    output_decide(&run->output, status != 0);
    if (status == 0 && !is_logged && !rules->keep_all_output)
        return;
    output_read_tail(&run->output, TAIL_WAIT_MS);
    if ((status ? rules->keep_output : rules->keep_all_output) &&
        run->is_released && run->output.tail[0])
        send_output(run);
    /* Nobody has asked for this output in the log or in a hook. */
    if (!run->output.is_held || (status == 0 && !is_logged))
        run->output.tail[0] = '\0';
}

/*
 * Waits until the collector is done, or a signal arrives. Returns whether a
 * failed job has printed anything.
 */
static bool finish_output(struct run *run)
{
    bool is_done = false;

    while (!is_done && !run->fsm.outcome.late_signal)
        is_done = run_wait_for(run, run->output.fd, POLLRDHUP, HF_TIME_NEVER);
    output_read_tail(&run->output, 0);
    close(run->output.fd);
    return run->output.tail[0];
}

/* Cron sends a mail only if there is output, so a failure needs a line. */
static void say_failure(const struct run *run, const char *remark)
{
    struct hf_holder who = describe_run(run);

    say(&run->say, "%s failed on %s%s: %s",
        run->options->job_name[0] ? run->fsm.key : who.program, who.host,
        remark, run->reason);
}

/* Whether a failure that only the exit status shows needs a line. Under cron,
 * further failures in a row need none. */
static bool needs_line(const struct run *run, bool is_under_cron)
{
    const struct outcome *outcome = &run->fsm.outcome;

    if (is_under_cron)
        return !run->follows_failure;
    return outcome->verdict.program[0] &&
           (!outcome->status || run->options->is_by_hand);
}

static void start_failure_hook(struct run *run, int status)
{
    const struct outcome *outcome = &run->fsm.outcome;
    struct hf_holder who = describe_run(run);
    struct environment_event event = {
        .reason = run->reason,
        .status = status,
        .cause = outcome->cause ? outcome->cause : "command",
        .job_token = outcome->job_token,
        .output = run->output.tail,
        .program = who.program,
        .line = run->options->line,
    };

    hooks_failure(&run->hooks, &event);
}

void report_end(struct run *run, int status)
{
    bool is_refused =
        run_is_paused(run) ||
        (run->fsm.outcome.cause &&
         strcmp(run->fsm.outcome.cause, hf_err_name(HF_ERR_BUSY)) == 0);
    bool has_failed =
        status != 0 && !is_refused && !run->fsm.outcome.is_planned_stop;
    /* If run->reason is set, the failure has already been printed. */
    bool is_silent = has_failed && !run->reason[0];
    bool is_under_cron =
        has_failed && !run->options->is_by_hand &&
        (run->options->is_cron_shell || hf_starter_find().is_cron);
    bool is_logged = run->options->log.is_given
                         ? run->options->log.index != LOG_TO_NONE
                         : is_under_cron;

    if (is_silent)
        explain_status(run, status);
    /* If the run failed before it asked for its key, run->fsm.key is empty. The
     * log and the failure hook then get the key that the line names, if any. */
    if (!run->fsm.key[0] && (run->options->on_failure || is_logged))
        fsm_set_key(&run->fsm, run->options->full_key);
    if ((has_failed || is_refused || run->output.tail[0]) && is_logged)
        write_log(run, is_refused, status);
    if (has_failed)
        start_failure_hook(run, status);
    if (run->output.pid && !finish_output(run) && is_silent &&
        run->output.is_held)
        say_failure(run, " and printed nothing");
    else if (is_silent && needs_line(run, is_under_cron))
        say_failure(run, "");
    else if (run->fsm.outcome.verdict.is_day_off && run->options->is_by_hand)
        say(&run->say,
            "the line's test of the date has skipped its work today");
}
