/* SPDX-License-Identifier: Apache-2.0 */
/* The step of each phase, and the beginning and the end of a run; see fsm.h. */
#include "cmd/lockrun/fsm/fsm.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "cmd/lockrun/fsm/restart.h"
#include "cmd/lockrun/fsm/steps.h"
#include "cmd/lockrun/options/limits.h"

void fsm_init(struct fsm *fsm, const struct lockrun_options *options)
{
    *fsm = (struct fsm){
        .options = options,
        .phase = PHASE_NEW,
        .resume_at = {INT64_MIN},
        .began_at = HF_TIME_NEVER,
        .max_run_at = HF_TIME_NEVER,
    };
}

static bool is_first_run(const struct fsm *fsm)
{
    return fsm->back_off.ns == 0;
}

static void step_new(struct fsm *fsm)
{
    fsm_emit(fsm, ACTION_PREPARE);
}

void fsm_prepared(struct fsm *fsm, uint64_t random)
{
    struct hf_duration most = fsm->options->jitter.duration;

    fsm->random = random;
    if (most.ns > 0 && is_first_run(fsm)) {
        fsm->delay.ns = (int64_t)(random % ((uint64_t)most.ns + 1));
        fsm_emit(fsm, ACTION_SLEEP_JITTER);
    }
    if (fsm->options->restarts)
        fsm_emit(fsm, ACTION_CAPTURE_SIGNALS);
    fsm_move(fsm, PHASE_CONNECTING);
}

void fsm_address_record(const struct fsm *fsm, struct hf_request *request)
{
    snprintf(request->class_name, sizeof(request->class_name), "%s",
             fsm->options->class_name);
    snprintf(request->key, sizeof(request->key), "%s",
             fsm->slots.count ? fsm->slots.key : fsm->key);
    /*
     * With --slots, the runs of a job are listed under the keys that they hold,
     * KEY/slot-N, and never under KEY itself. This record must be listed with
     * those runs, so it gets the key KEY/slot-1.
     */
    if (limits_slots(fsm->options, &fsm->rules)) {
        size_t size = strlen(request->key);

        snprintf(request->key + size, HF_KEY_SIZE - size, HF_KEY_SLOT "1");
    }
}

static bool has_succeeded(const struct fsm *fsm)
{
    return fsm->protection != PROTECTION_NO_JOB &&
           !outcome_verdict(&fsm->outcome);
}

void fsm_expect_request(const struct fsm *fsm, struct hf_request *request)
{
    *request = (struct hf_request){.kind = HF_REQUEST_EXPECT};
    request->in.acquire.has_succeeded = has_succeeded(fsm);
    request->in.acquire.was_refused = fsm->outcome.was_refused;
    request->in.acquire.every_ms =
        hf_duration_to_ms_up(fsm->options->expect_every.duration);
    if (!request->in.acquire.every_ms)
        request->in.acquire.every_ms = HF_EXPECT_OFF;
    fsm_address_record(fsm, request);
}

static bool has_unrecorded_outcome(const struct fsm *fsm)
{
    /* The release records a success, unless the job held no key, had a day off,
     * or held a slot: what is expected of all slots is in the first's record.
     */
    if (has_succeeded(fsm))
        return fsm->slots.count || fsm_is_unlocked(fsm) ||
               fsm->outcome.verdict.is_day_off;
    return fsm->outcome.was_refused;
}

static void step_ending(struct fsm *fsm)
{
    if (fsm->protection != PROTECTION_NO_JOB)
        fsm->outcome.run_time = hf_time_since(fsm->now, fsm->granted_at);
    fsm_free_session(fsm);
    if (fsm->options->expect_every.is_given && has_unrecorded_outcome(fsm))
        fsm_emit(fsm, ACTION_SEND_EXPECT);
    fsm_emit(fsm, ACTION_FINISH);
    fsm_move(fsm, PHASE_FINISHED);
}

static void step_finished(struct fsm *fsm)
{
    /* A first run that fails before it turns to the store has not captured the
     * signals, which the pause needs. */
    bool can_pause = !is_first_run(fsm) || fsm->has_tried_store;

    fsm->transport = NULL;
    if (!fsm->options->restarts || !can_pause ||
        !restart_is_allowed(&fsm->outcome)) {
        fsm_move(fsm, PHASE_OVER);
        return;
    }
    fsm->delay = restart_delay(&fsm->back_off, fsm->outcome.run_time,
                               (uint8_t)fsm->random);
    fsm->resume_at = hf_time_add(fsm->now, fsm->delay);
    fsm_emit(fsm, ACTION_REPORT_RESTART);
    /* Pause at least once, however late it gets, so that signals are read. */
    fsm_emit(fsm, ACTION_PAUSE);
    fsm_move(fsm, PHASE_PAUSING);
}

static void step_pausing(struct fsm *fsm)
{
    struct hf_duration back_off = fsm->back_off;

    if (!hf_time_reached(fsm->resume_at, fsm->now)) {
        fsm_emit(fsm, ACTION_PAUSE);
        return;
    }
    fsm_move(fsm, PHASE_NEW);
    fsm_init(fsm, fsm->options);
    fsm->back_off = back_off;
}

static void step_over(struct fsm *fsm)
{
    fsm_emit(fsm, ACTION_EXIT);
}

static void step(struct fsm *fsm)
{
    static void (*const steps[])(struct fsm *) = {
        [PHASE_NEW] = step_new,
        [PHASE_CONNECTING] = fsm_step_connecting,
        [PHASE_READING_RULES] = fsm_step_acquiring,
        [PHASE_NAMING] = fsm_step_naming,
        [PHASE_CHOOSING_SLOT] = fsm_step_acquiring,
        [PHASE_ASKING] = fsm_step_acquiring,
        [PHASE_LEAVING] = fsm_step_leaving,
        [PHASE_REFUSED] = fsm_step_refused,
        [PHASE_FAILED] = fsm_step_failed,
        [PHASE_FAILING_OPEN] = fsm_step_failing_open,
        [PHASE_GRANTED] = fsm_step_granted,
        [PHASE_STARTING] = fsm_step_starting,
        [PHASE_RUNNING] = fsm_step_running,
        [PHASE_VERIFYING] = fsm_step_verifying,
        [PHASE_RETRYING] = fsm_step_retrying,
        [PHASE_JOB_GONE] = fsm_step_job_gone,
        [PHASE_RELEASING] = fsm_step_releasing,
        [PHASE_ENDING] = step_ending,
        [PHASE_FINISHED] = step_finished,
        [PHASE_PAUSING] = step_pausing,
        [PHASE_OVER] = step_over,
    };

    steps[fsm->phase](fsm);
}

enum action fsm_next(struct fsm *fsm)
{
    enum action first;

    if (!fsm->action_count)
        step(fsm);
    if (!fsm->action_count)
        return ACTION_NONE;
    first = fsm->actions[0];
    fsm->action_count--;
    memmove(fsm->actions, fsm->actions + 1, fsm->action_count * sizeof(first));
    return first;
}

struct hf_time fsm_wake_at(const struct fsm *fsm)
{
    struct hf_time at;

    if (!fsm->session)
        return fsm->resume_at;
    at = hf_session_wake_at(fsm->session);
    if (fsm->phase == PHASE_CHOOSING_SLOT)
        at = hf_time_min(at, fsm->slots.poll_at);
    if (fsm->phase == PHASE_RUNNING)
        at = hf_time_min(at, fsm->max_run_at);
    if (fsm->phase == PHASE_RETRYING || fsm_is_hurried(fsm))
        at = hf_time_min(at, fsm->resume_at);
    return at;
}

void fsm_signal(struct fsm *fsm, int number)
{
    struct outcome *outcome = &fsm->outcome;

    /* A signal to reload a service goes to its standbys too. */
    if (fsm->options->restarts && number != SIGTERM && number != SIGINT &&
        number != SIGQUIT)
        return;
    if (fsm_is_acquiring(fsm) || fsm->phase == PHASE_CONNECTING ||
        fsm->phase == PHASE_NAMING || fsm->phase == PHASE_REFUSED) {
        fsm_end_wait(fsm, number);
    } else if (fsm->phase == PHASE_STARTING) {
        outcome->ended_by = number;
        fsm_abort(fsm, STATUS_SIGNAL + number, "signal");
    } else if (fsm->phase == PHASE_PAUSING) {
        outcome->ended_by = number;
        outcome->status = STATUS_SIGNAL + number;
        fsm_move(fsm, PHASE_OVER);
    } else if (!outcome->late_signal) {
        outcome->late_signal = number;
    }
}

void fsm_hooks_interrupted(struct fsm *fsm, int number)
{
    fsm->outcome.late_signal = number;
    /* A ^C while we wait for hooks must also abort the script that called
     * lockrun. */
    if (number == SIGINT) {
        fsm->outcome.ended_by = SIGINT;
        fsm->outcome.cause = "signal";
        fsm->outcome.status = STATUS_SIGNAL + SIGINT;
    }
}
