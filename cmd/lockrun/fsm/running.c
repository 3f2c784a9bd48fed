/* SPDX-License-Identifier: Apache-2.0 */
/* The phases from STARTING to RELEASING, in which the job has its key. */
#include "client/session/fail_open.h"
#include "cmd/lockrun/fsm/steps.h"
#include "cmd/lockrun/options/limits.h"

/* A release is tried for as long as the lease lasts, but only for this long
 * once a signal has asked lockrun to end. */
#define RELEASE_WHEN_STOPPED hf_duration_ms(12000)
/* The pauses of --retry double from the first to the longest. */
#define RETRY_PAUSE_FIRST hf_duration_ms(10000)
#define RETRY_PAUSE_MOST hf_duration_ms(300000)

/* Whether a job that holds the lock may keep running after its deadline, given
 * the present state of the session. */
static bool unlocked_may_continue(const struct fsm *fsm)
{
    return fsm->rules.fails_open && fsm_can_fail_open(fsm) &&
           fsm->protection != PROTECTION_LOST &&
           hf_fail_open_may_go_on(fsm->session);
}

struct hf_duration fsm_grace(const struct fsm *fsm)
{
    if (hf_session_token(fsm->session))
        return hf_session_deadline(fsm->session)->grace;
    return fsm->options->grace.is_given ? fsm->options->grace.duration
                                        : hf_deadline_default_grace(limits_ttl(
                                              fsm->options, &fsm->rules));
}

struct fsm_deadlines fsm_deadlines(const struct fsm *fsm)
{
    const struct hf_deadline *deadline = hf_session_deadline(fsm->session);

    /*
     * The guardian ends the job at the deadlines that we return. A job that
     * runs without a lock has no deadlines.
     *
     * A job also has none while renewals fail because the lock servers are
     * unreachable, if its class lets it continue without the lock in that
     * situation (unlocked.h). We lift the deadlines as soon as the renewals
     * fail. If we waited until the lease is lost, the guardian might already
     * have ended the job.
     */
    if (fsm_is_unlocked(fsm) || unlocked_may_continue(fsm))
        return (struct fsm_deadlines){HF_TIME_NEVER, HF_TIME_NEVER,
                                      HF_TIME_NEVER};
    return (struct fsm_deadlines){
        .term_at = hf_deadline_term_at(deadline),
        .kill_at = hf_deadline_kill_at(deadline),
        .expires_at = hf_time_add(deadline->sent_at, deadline->ttl),
    };
}

static void set_max_run(struct fsm *fsm)
{
    struct hf_duration most = hf_duration_ms(fsm->rules.hold_max_ms);

    fsm->max_run_at = HF_TIME_NEVER;
    if (fsm->options->max_run.is_given)
        fsm->max_run_at = hf_time_add(fsm->now, fsm->options->max_run.duration);
    else if (most.ns > 0)
        fsm->max_run_at = hf_time_add(fsm->now, most);
}

void fsm_step_starting(struct fsm *fsm)
{
    fsm->transport->wait_until.ns = 0;
    fsm->outcome.job_token = hf_session_token(fsm->session);
    /* --max-run counts from the grant, and covers all attempts. */
    if (!fsm->retries) {
        fsm->granted_at = fsm->now;
        set_max_run(fsm);
    }
    fsm_emit(fsm, ACTION_START_JOB);
}

void fsm_job_started(struct fsm *fsm)
{
    fsm_move(fsm, PHASE_RUNNING);
}

void fsm_clock_was_set(struct fsm *fsm)
{
    if (fsm->phase == PHASE_RUNNING)
        hf_session_renew_now(fsm->session);
}

/* The lease is ending: stops the job with `how`, or lets it go on unlocked. */
static void lose_lock(struct fsm *fsm, enum action how)
{
    if (unlocked_may_continue(fsm)) {
        fsm->protection = PROTECTION_UNLOCKED;
        fsm_emit(fsm, ACTION_REPORT_UNLOCKED);
    } else {
        fsm->protection = PROTECTION_LOST;
        fsm_emit(fsm, how);
    }
}

static void publish_lease(struct fsm *fsm)
{
    /* Once the job is being stopped because of its lease, the guardian's
     * deadline is no longer moved. */
    if (fsm->protection != PROTECTION_LOST)
        fsm_emit(fsm, ACTION_SET_DEADLINES);
    if (hf_session_token(fsm->session))
        fsm_emit(fsm, ACTION_WRITE_STATE);
}

/* Handles one event of the session. Returns false if there was none. */
static bool handle_session_event(struct fsm *fsm)
{
    enum hf_session_event event = fsm_session_event(fsm);

    if (fsm_is_unlocked(fsm))
        return event != HF_SESSION_NO_EVENT;
    if (event == HF_SESSION_DOUBT)
        fsm_emit(fsm, ACTION_REPORT_DOUBT);
    else if (event == HF_SESSION_RENEWED)
        fsm_emit(fsm, ACTION_REPORT_RENEWAL);
    else if (event == HF_SESSION_TERM)
        lose_lock(fsm, ACTION_TERMINATE_JOB);
    else if (event == HF_SESSION_KILL)
        lose_lock(fsm, ACTION_KILL_JOB);
    return event != HF_SESSION_NO_EVENT;
}

void fsm_step_running(struct fsm *fsm)
{
    if (handle_session_event(fsm))
        return;
    publish_lease(fsm);
    if (hf_time_reached(fsm->max_run_at, fsm->now)) {
        fsm->is_over_max_run = true;
        fsm->max_run_at = HF_TIME_NEVER;
        fsm_emit(fsm, ACTION_END_JOB);
    }
    fsm_emit(fsm, ACTION_WATCH_JOB);
}

/* Whether a crontab line has started the job, and a stop leaves its work
 * undone. That is not so for a service, or for a worker that cron keeps alive.
 */
static bool must_finish(const struct fsm *fsm)
{
    const struct lockrun_options *options = fsm->options;

    return (options->is_cron_shell || fsm->schedule.last_ms) &&
           !hf_job_run_is_endless(&fsm->job_run) &&
           options->verdict.index != VERDICT_SHELL;
}

/* Sets the verdict of a job that has ended by itself, or at somebody's request.
 * Returns the ending for the job's record. */
static enum hf_ending decide_verdict(struct fsm *fsm)
{
    struct outcome *outcome = &fsm->outcome;
    int request = outcome->job.end_request;

    if (outcome->ended_by)
        return HF_ENDING_SIGNAL;
    if (request && !outcome->status && must_finish(fsm)) {
        outcome->has_verdict = true;
        outcome->verdict.status = STATUS_SIGNAL + request;
        return HF_ENDING_SIGNAL;
    }
    /* The programs of a line that was told to stop may fail for that reason. */
    if (request || !outcome->job.has_verdict)
        return HF_ENDING_EXIT;
    outcome->has_verdict = true;
    outcome->verdict = outcome->job.verdict;
    return outcome->verdict.is_day_off ? HF_ENDING_UNKNOWN : HF_ENDING_EXIT;
}

/* Sets the exit status and its cause. Returns the ending for the job's record.
 */
static enum hf_ending decide_outcome(struct fsm *fsm)
{
    struct outcome *outcome = &fsm->outcome;
    int request = outcome->job.end_request;

    outcome->is_lost =
        outcome->job.was_ended_by_guardian ||
        (hf_session_is_lost(fsm->session) && !fsm_is_unlocked(fsm));
    if (outcome->is_lost) {
        outcome->status = hf_err_status(HF_ERR_LOST);
        outcome->cause = hf_err_name(HF_ERR_LOST);
        return HF_ENDING_LOST;
    }
    if (fsm->is_over_max_run) {
        outcome->status = STATUS_MAX_RUN;
        outcome->cause = "max-run";
        return HF_ENDING_MAX_RUN;
    }
    outcome->status = outcome->job.status;
    outcome->ended_by = outcome->job.died_of;
    /* Many jobs exit with 0 when they are told to stop, with their work undone.
     */
    if (request && !outcome->status && fsm->job_run.until_success) {
        outcome->status = STATUS_SIGNAL + request;
        outcome->ended_by = request;
    }
    outcome->is_planned_stop = request && fsm->job_run.is_service &&
                               outcome->status == STATUS_SIGNAL + request;
    if (outcome->is_planned_stop)
        return HF_ENDING_UNKNOWN;
    return decide_verdict(fsm);
}

static void conclude(struct fsm *fsm)
{
    fsm_set_result(fsm, fsm->ending);
    if (fsm->options->is_by_hand)
        fsm->outcome.status = outcome_verdict(&fsm->outcome);
    fsm_emit(fsm, ACTION_REPORT_OUTCOME);
    /* The key is never released while a process of the job is left. */
    if (fsm->outcome.job.has_survivors) {
        fsm_emit(fsm, ACTION_REPORT_SURVIVORS);
        fsm_move(fsm, PHASE_ENDING);
    } else {
        fsm_emit(fsm, ACTION_RECORD_JOB_GONE);
        fsm_move(fsm, PHASE_JOB_GONE);
    }
}

static bool may_retry(const struct fsm *fsm)
{
    const struct outcome *outcome = &fsm->outcome;

    return fsm->retries < fsm->options->retry.number &&
           outcome_verdict(outcome) && !outcome->cause &&
           fsm->protection == PROTECTION_HELD &&
           !outcome->job.was_told_to_end && !outcome->job.has_survivors;
}

static void end_attempt(struct fsm *fsm)
{
    fsm->ending = decide_outcome(fsm);
    fsm->delay = fsm->retries
                     ? hf_duration_min((struct hf_duration){2 * fsm->delay.ns},
                                       RETRY_PAUSE_MOST)
                     : RETRY_PAUSE_FIRST;
    fsm->resume_at = hf_time_add(fsm->now, fsm->delay);
    if (may_retry(fsm) && !hf_time_reached(fsm->max_run_at, fsm->resume_at)) {
        fsm_emit(fsm, ACTION_REPORT_ATTEMPT);
        fsm_move(fsm, PHASE_RETRYING);
    } else {
        conclude(fsm);
    }
}

/* If no further attempt can start, the run ends as its last one did. */
void fsm_step_retrying(struct fsm *fsm)
{
    enum hf_session_event event = fsm_session_event(fsm);

    if (event == HF_SESSION_TERM || event == HF_SESSION_KILL ||
        fsm->outcome.late_signal ||
        hf_time_reached(fsm->max_run_at, fsm->now)) {
        conclude(fsm);
    } else if (event != HF_SESSION_NO_EVENT) {
        return;
    } else if (!hf_time_reached(fsm->resume_at, fsm->now)) {
        fsm_emit(fsm, ACTION_WAIT);
    } else {
        fsm->retries++;
        fsm->outcome = (struct outcome){.status = 0};
        fsm_emit(fsm, ACTION_CLEAR_ATTEMPT);
        fsm_move(fsm, PHASE_STARTING);
    }
}

void fsm_job_ended(struct fsm *fsm, const struct job_end *end)
{
    struct hf_time kill_at =
        hf_deadline_kill_at(hf_session_deadline(fsm->session));

    fsm->outcome.job = *end;
    /*
     * If the job is gone and the deadline has passed, the job may not have
     * ended by itself. lockrun may have been stalled, while another holder took
     * the key and killed the job. lockrun must then exit with the status for a
     * lost lease, and not with that of the command. To find out, let the
     * session ask the store whether we still hold the key.
     */
    if (!end->has_survivors && hf_time_reached(kill_at, fsm->now))
        fsm_move(fsm, PHASE_VERIFYING);
    else
        end_attempt(fsm);
}

void fsm_step_verifying(struct fsm *fsm)
{
    if (handle_session_event(fsm))
        return;
    publish_lease(fsm);
    end_attempt(fsm);
}

static void end_after_job(struct fsm *fsm)
{
    if (fsm->outcome.is_lost)
        fsm_emit(fsm, ACTION_REPORT_LOST_JOB_GONE);
    fsm_move(fsm, PHASE_ENDING);
}

void fsm_step_job_gone(struct fsm *fsm)
{
    /*
     * If the job ran without a lock, skip the release in two cases. Either we
     * never got the key, or the arbiter is still unreachable, so that we would
     * wait for its answer in vain.
     */
    if (fsm_is_unlocked(fsm) && (!hf_session_is_lost(fsm->session) ||
                                 hf_session_in_doubt(fsm->session))) {
        end_after_job(fsm);
        return;
    }
    hf_session_release(fsm->session, fsm->now, fsm->wall);
    fsm->resume_at = hf_time_add(fsm->now, RELEASE_WHEN_STOPPED);
    fsm_move(fsm, PHASE_RELEASING);
}

bool fsm_is_hurried(const struct fsm *fsm)
{
    return fsm->phase == PHASE_RELEASING &&
           (fsm->outcome.late_signal || fsm->outcome.job.was_told_to_end ||
            fsm->outcome.ended_by) &&
           !hf_session_is_local(fsm->session);
}

void fsm_step_releasing(struct fsm *fsm)
{
    if (fsm_is_hurried(fsm) && hf_time_reached(fsm->resume_at, fsm->now)) {
        fsm_emit(fsm, ACTION_REPORT_RELEASE);
        end_after_job(fsm);
        return;
    }
    if (!fsm_await_session_end(fsm))
        return;
    fsm_emit(fsm, ACTION_REPORT_RELEASE);
    end_after_job(fsm);
}
