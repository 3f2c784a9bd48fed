/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the state machine share. The shell uses only fsm.h. */
#ifndef LOCKRUN_STEPS_H
#define LOCKRUN_STEPS_H

#include "cmd/lockrun/fsm/fsm.h"

/* ---- phase.c ---- */

/* Changes the phase. Aborts the process if the move is not in the table. */
void fsm_move(struct fsm *fsm, enum phase to);
/* Queues an action. The step must not go on to change what the action reads. */
void fsm_emit(struct fsm *fsm, enum action action);
/* Returns the session's next event. */
enum hf_session_event fsm_session_event(struct fsm *fsm);
/* Takes a step towards the end of a session that was released or abandoned.
 * Returns true when it is over. */
bool fsm_await_session_end(struct fsm *fsm);
/* Frees the session, if there is one. */
void fsm_free_session(struct fsm *fsm);
/* Sets the result that the release records, with the status of the outcome. */
void fsm_set_result(struct fsm *fsm, enum hf_ending ending);
/* Whether the store and the options permit a job without a lock, provided that
 * its class does. */
bool fsm_can_fail_open(const struct fsm *fsm);

/* Each fsm_step_* takes one step in the phases that fsm.c lists for it. */

/* ---- acquiring.c ---- */

void fsm_step_connecting(struct fsm *fsm);
void fsm_step_acquiring(struct fsm *fsm);
void fsm_step_naming(struct fsm *fsm);
void fsm_step_leaving(struct fsm *fsm);
void fsm_step_refused(struct fsm *fsm);
void fsm_step_failed(struct fsm *fsm);
void fsm_step_failing_open(struct fsm *fsm);
void fsm_step_granted(struct fsm *fsm);
/* Gives up on the key because of the signal `number`. */
void fsm_end_wait(struct fsm *fsm, int number);

/* ---- delay.c ---- */

/* Lets the run belong to its scheduled time, once its key and period are known.
 * Returns false if it is delayed and must not run; it has then failed. */
bool fsm_apply_schedule(struct fsm *fsm);
/* After an outage, or a busy key: returns whether the run is delayed, and will
 * ask again. */
bool fsm_delay(struct fsm *fsm);
/* Like fsm_fail, but names the job and the wait if the run was delayed. */
void fsm_give_up(struct fsm *fsm, const struct hf_error *error);

/* ---- running.c ---- */

void fsm_step_starting(struct fsm *fsm);
void fsm_step_running(struct fsm *fsm);
void fsm_step_verifying(struct fsm *fsm);
void fsm_step_retrying(struct fsm *fsm);
void fsm_step_job_gone(struct fsm *fsm);
void fsm_step_releasing(struct fsm *fsm);

/* Whether a signal limits the release to fsm->resume_at. */
bool fsm_is_hurried(const struct fsm *fsm);

#endif
