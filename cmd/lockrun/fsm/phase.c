/* SPDX-License-Identifier: Apache-2.0 */
/* The moves between phases, and what all phases share; see steps.h. */
#include <stdio.h>
#include <string.h>

#include "cmd/lockrun/fsm/steps.h"

void fsm_move(struct fsm *fsm, enum phase to)
{
#define TO(phase) (1u << PHASE_##phase)
    static const unsigned moves[] = {
        [PHASE_NEW] = TO(CONNECTING) | TO(ENDING),
        [PHASE_CONNECTING] = TO(READING_RULES) | TO(ENDING),
        [PHASE_READING_RULES] = TO(NAMING) | TO(CHOOSING_SLOT) | TO(FAILED) |
                                TO(CONNECTING) | TO(LEAVING) | TO(ENDING),
        [PHASE_NAMING] = TO(ASKING) | TO(CHOOSING_SLOT) | TO(ENDING),
        [PHASE_CHOOSING_SLOT] = TO(ASKING) | TO(LEAVING) | TO(ENDING),
        [PHASE_ASKING] = TO(GRANTED) | TO(REFUSED) | TO(FAILED) |
                         TO(CONNECTING) | TO(LEAVING) | TO(ENDING),
        [PHASE_LEAVING] = TO(ENDING),
        [PHASE_REFUSED] = TO(CONNECTING) | TO(ENDING),
        [PHASE_FAILED] = TO(FAILING_OPEN) | TO(CONNECTING) | TO(ENDING),
        [PHASE_FAILING_OPEN] = TO(STARTING) | TO(ENDING),
        [PHASE_GRANTED] = TO(STARTING),
        [PHASE_STARTING] = TO(RUNNING) | TO(JOB_GONE),
        [PHASE_RUNNING] =
            TO(VERIFYING) | TO(RETRYING) | TO(JOB_GONE) | TO(ENDING),
        [PHASE_VERIFYING] = TO(RETRYING) | TO(JOB_GONE),
        [PHASE_RETRYING] = TO(STARTING) | TO(JOB_GONE),
        [PHASE_JOB_GONE] = TO(RELEASING) | TO(ENDING),
        [PHASE_RELEASING] = TO(ENDING),
        [PHASE_ENDING] = TO(FINISHED),
        [PHASE_FINISHED] = TO(PAUSING) | TO(OVER),
        [PHASE_PAUSING] = TO(NEW) | TO(OVER),
        [PHASE_OVER] = 0,
    };
#undef TO

    hf_assert(moves[fsm->phase] & 1u << to);
    fsm->phase = to;
}

void fsm_emit(struct fsm *fsm, enum action action)
{
    hf_assert(fsm->action_count < FSM_ACTIONS_MAX);
    fsm->actions[fsm->action_count++] = action;
}

void fsm_set_time(struct fsm *fsm, struct hf_time now, struct hf_wall wall)
{
    fsm->now = now;
    fsm->wall = wall;
}

void fsm_set_transport(struct fsm *fsm, struct hf_transport *transport)
{
    fsm->transport = transport;
}

void fsm_set_schedule(struct fsm *fsm, struct hf_schedule_times schedule)
{
    fsm->schedule = schedule;
}

void fsm_set_rules(struct fsm *fsm, const struct hf_class *rules)
{
    fsm->rules = *rules;
}

void fsm_set_key(struct fsm *fsm, const char *key)
{
    snprintf(fsm->key, sizeof(fsm->key), "%s", key);
}

void fsm_set_job_run(struct fsm *fsm, const struct hf_job_run *job_run)
{
    fsm->job_run = *job_run;
}

enum hf_session_event fsm_session_event(struct fsm *fsm)
{
    return hf_session_next(fsm->session, fsm->now, fsm->wall);
}

bool fsm_await_session_end(struct fsm *fsm)
{
    enum hf_session_event event = fsm_session_event(fsm);

    if (event == HF_SESSION_NO_EVENT)
        fsm_emit(fsm, ACTION_WAIT);
    return event == HF_SESSION_RELEASED || event == HF_SESSION_ENDED ||
           event == HF_SESSION_FAILED;
}

void fsm_free_session(struct fsm *fsm)
{
    hf_session_free(fsm->session, fsm->now, fsm->wall);
    fsm->session = NULL;
}

void fsm_set_result(struct fsm *fsm, enum hf_ending ending)
{
    const struct outcome *outcome = &fsm->outcome;
    struct hf_result result = {
        .ending = (int)ending,
        .status = (uint32_t)outcome_verdict(outcome),
        .shell_disagrees = fsm->job_run.until_success &&
                           !outcome->status != !outcome_verdict(outcome),
        .ran_ms = hf_time_since(fsm->now, fsm->granted_at).ns / 1000000,
        .waited_ms = hf_time_since(fsm->granted_at, fsm->asked_at).ns / 1000000,
    };

    memcpy(result.failed_program, outcome->verdict.program,
           sizeof(result.failed_program));
    hf_session_set_result(fsm->session, &result);
}

bool fsm_can_fail_open(const struct fsm *fsm)
{
    /* A job with --restart never starts without a lock. It is a service that
     * does not exit, so a second copy would keep running after the outage. */
    return hf_supports(fsm->transport, HF_FEATURE_FAIL_OPEN) &&
           !fsm->options->restarts;
}

bool fsm_is_unlocked(const struct fsm *fsm)
{
    return fsm->protection == PROTECTION_UNLOCKED;
}

void fsm_abort(struct fsm *fsm, int status, const char *cause)
{
    fsm->action_count = 0;
    fsm->outcome.status = status;
    fsm->outcome.cause = cause;
    if (fsm->phase != PHASE_STARTING) {
        fsm_move(fsm, PHASE_ENDING);
        return;
    }
    /* An earlier attempt has used up the period. */
    fsm_set_result(fsm, fsm->retries ? HF_ENDING_EXIT : HF_ENDING_NOT_STARTED);
    fsm_emit(fsm, ACTION_RECORD_JOB_GONE);
    fsm_move(fsm, PHASE_JOB_GONE);
}

void fsm_fail(struct fsm *fsm, const struct hf_error *error)
{
    fsm->error = *error;
    fsm->outcome.was_refused = fsm->key[0] && (error->code == HF_ERR_FROZEN ||
                                               error->code == HF_ERR_QUOTA);
    fsm_abort(fsm, hf_err_status(error->code), hf_err_name(error->code));
    fsm_emit(fsm, ACTION_REPORT_ERROR);
}
