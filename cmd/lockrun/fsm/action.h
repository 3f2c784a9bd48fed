/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The actions that the state machine (fsm.h) asks of its shell. An action has
 * no arguments: the shell reads them from struct fsm. "Answer" names the event
 * that the shell must report before it calls fsm_next again. Until the job has
 * started, it may answer any action with fsm_fail or fsm_abort instead.
 */
#ifndef LOCKRUN_ACTION_H
#define LOCKRUN_ACTION_H

enum action {
    /* Nothing to do. The step may have taken time, so read the clocks. */
    ACTION_NONE,
    /* Sleep until fsm_wake_at, or until a session needs attention. Report a
     * signal that asks for the end with fsm_signal. */
    ACTION_WAIT,
    ACTION_REPORT_ERROR, /* The run fails with fsm->error. */

    /* ---- before the request ---- */
    /* Begin a run, and find its program. Answer: fsm_prepared. */
    ACTION_PREPARE,
    ACTION_SLEEP_JITTER, /* Sleep for fsm->delay. */
    /* From now on, signals must not end the process by themselves. */
    ACTION_CAPTURE_SIGNALS,
    /* Answer: fsm_set_transport, and fsm_set_schedule for a listed line. */
    ACTION_OPEN_STORE,
    ACTION_OPEN_SESSION, /* Answer: fsm_open_session. */

    /* ---- getting the key ---- */
    /* These three maintain the host's copy of the rules of a class that has
     * `quorum_loss: open`. If there is a copy, the last is answered with
     * fsm_set_rules. */
    ACTION_SAVE_RULES,
    ACTION_FORGET_RULES,
    ACTION_RECALL_RULES,
    /* Check the options against fsm->rules. Answer: fsm_set_key and
     * fsm_set_job_run. */
    ACTION_CHOOSE_KEY,
    /* If the line of a delayed run has left the host's crontabs, answer with
     * fsm_line_removed. */
    ACTION_CHECK_LINE,
    ACTION_SEND_EXPECT, /* Send fsm_expect_request. It may fail. */
    /* Send slots_list_request. Answer: fsm_slots_listed or fsm_outer_found. */
    ACTION_LIST_SLOTS,
    /* If the holder has just been killed, wait briefly for its job to end, and
     * then answer with fsm_holder_died. */
    ACTION_AWAIT_DYING_HOLDER,
    /* If we run inside the job that holds the key, answer with fsm_outer_found.
     * The first looks at the session's answer, and the second asks the store.
     */
    ACTION_FIND_OUTER,
    ACTION_LOOK_UP_OUTER,
    /* Run the command under the outer hold. This returns only if it fails. */
    ACTION_JOIN_OUTER,
    ACTION_REPORT_WAITING,
    ACTION_REPORT_WAITING_FOR_SLOT,
    ACTION_REPORT_PLACE_LOST,
    ACTION_REPORT_RETRY,    /* No arbiter has answered, but time is left. */
    ACTION_REPORT_DELAY,    /* The run has begun to be delayed. */
    ACTION_REPORT_SIGNAL,   /* A signal has ended the wait. */
    ACTION_REPORT_BUSY,     /* The key is taken, or the run is a duplicate. */
    ACTION_REPORT_UNLOCKED, /* The job starts or continues without a lock. */

    /* ---- the job ---- */
    /* Answer: fsm_job_started, or fsm_signal if a signal came first. */
    ACTION_START_JOB,
    /* Like ACTION_WAIT, but signals go to the job. When the job is over, answer
     * with fsm_job_ended. */
    ACTION_WATCH_JOB,
    ACTION_SET_DEADLINES, /* Give fsm_deadlines to the guardian. */
    ACTION_WRITE_STATE,   /* Let the job see the state of its lease. */
    ACTION_REPORT_DOUBT,
    ACTION_REPORT_RENEWAL,
    ACTION_TERMINATE_JOB, /* Send SIGTERM, because of the lease. */
    ACTION_KILL_JOB,      /* Send SIGKILL, because of the lease. */
    /* The job has run for too long: send SIGTERM, and SIGKILL after fsm_grace.
     */
    ACTION_END_JOB,
    /* An attempt of --retry has failed, and the next begins after fsm->delay.
     */
    ACTION_REPORT_ATTEMPT,
    ACTION_CLEAR_ATTEMPT,    /* The next begins now, so discard the last. */
    ACTION_REPORT_OUTCOME,   /* fsm->outcome now says how the job has ended. */
    ACTION_REPORT_SURVIVORS, /* Some processes could not be killed. */
    ACTION_RECORD_JOB_GONE,  /* No process is left, or none was started. */
    ACTION_REPORT_RELEASE,   /* The session's error says whether it failed. */
    ACTION_REPORT_LOST_JOB_GONE,

    /* ---- the end ---- */
    /* Close fsm->transport, if any, report the outcome, and wait for hooks. */
    ACTION_FINISH,
    ACTION_REPORT_RESTART, /* The next run begins after fsm->delay. */
    /* Like ACTION_WAIT, between two runs, when there is no session. */
    ACTION_PAUSE,
    ACTION_EXIT /* Exit as fsm->outcome says. This is the last action. */
};

#endif
