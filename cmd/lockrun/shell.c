/* SPDX-License-Identifier: Apache-2.0 */
/* The main loop of lockrun; see shell.h. */
#include "cmd/lockrun/shell.h"

#include "cmd/lockrun/acquire/get_key.h"
#include "cmd/lockrun/acquire/unlocked.h"
#include "cmd/lockrun/finish/finish.h"
#include "cmd/lockrun/prepare/line.h"
#include "cmd/lockrun/prepare/not_started.h"
#include "cmd/lockrun/prepare/prepare.h"
#include "cmd/lockrun/supervise/retry.h"
#include "cmd/lockrun/supervise/supervise.h"

static void (*const performers[ACTION_EXIT + 1])(struct run *) = {
    [ACTION_WAIT] = run_wait_for_store,
    [ACTION_REPORT_ERROR] = run_report_error,
    [ACTION_PREPARE] = run_prepare,
    [ACTION_SLEEP_JITTER] = run_sleep_jitter,
    [ACTION_CAPTURE_SIGNALS] = run_capture_signals,
    [ACTION_OPEN_STORE] = run_open_store,
    [ACTION_OPEN_SESSION] = run_open_session,
    [ACTION_CHECK_LINE] = run_check_line,
    [ACTION_CHOOSE_KEY] = run_choose_key,
    [ACTION_LIST_SLOTS] = run_list_slots,
    [ACTION_AWAIT_DYING_HOLDER] = run_await_dying_holder,
    [ACTION_FIND_OUTER] = run_find_outer,
    [ACTION_LOOK_UP_OUTER] = run_look_up_outer,
    [ACTION_JOIN_OUTER] = run_join_outer,
    [ACTION_REPORT_WAITING] = run_report_waiting,
    [ACTION_REPORT_WAITING_FOR_SLOT] = run_report_waiting_for_slot,
    [ACTION_REPORT_PLACE_LOST] = run_report_place_lost,
    [ACTION_REPORT_RETRY] = run_report_retry,
    [ACTION_REPORT_DELAY] = run_report_delay,
    [ACTION_REPORT_SIGNAL] = run_report_signal,
    [ACTION_REPORT_BUSY] = run_report_busy,
    [ACTION_SEND_EXPECT] = run_send_expect,
    [ACTION_SAVE_RULES] = run_save_rules,
    [ACTION_FORGET_RULES] = run_forget_rules,
    [ACTION_RECALL_RULES] = run_recall_rules,
    [ACTION_REPORT_UNLOCKED] = run_report_unlocked,
    [ACTION_START_JOB] = run_start_job,
    [ACTION_WATCH_JOB] = run_watch_job,
    [ACTION_SET_DEADLINES] = run_set_deadlines,
    [ACTION_WRITE_STATE] = run_write_state,
    [ACTION_REPORT_DOUBT] = run_report_doubt,
    [ACTION_REPORT_RENEWAL] = run_report_renewal,
    [ACTION_TERMINATE_JOB] = run_terminate_job,
    [ACTION_KILL_JOB] = run_kill_job,
    [ACTION_END_JOB] = run_end_job,
    [ACTION_REPORT_ATTEMPT] = run_report_attempt,
    [ACTION_CLEAR_ATTEMPT] = run_clear_attempt,
    [ACTION_REPORT_OUTCOME] = run_report_outcome,
    [ACTION_REPORT_SURVIVORS] = run_report_survivors,
    [ACTION_RECORD_JOB_GONE] = run_record_job_gone,
    [ACTION_REPORT_RELEASE] = run_report_release,
    [ACTION_REPORT_LOST_JOB_GONE] = run_report_lost_job_gone,
    [ACTION_FINISH] = run_finish,
    [ACTION_REPORT_RESTART] = run_report_restart,
    [ACTION_PAUSE] = run_pause,
    [ACTION_EXIT] = run_exit,
};

_Noreturn void run_command(struct hf_sys *sys,
                           const struct lockrun_options *options,
                           unsigned int closed)
{
    struct run run = {
        .sys = sys,
        .options = options,
        .closed = closed,
        .signals = {.fd = -1},
    };

    signals_begin(&run.signals);
    fsm_init(&run.fsm, options);
    for (;;) {
        enum action action;

        run_read_clocks(&run);
        action = fsm_next(&run.fsm);
        if (run.fsm.session)
            run_print_trace(&run);
        if (action == ACTION_NONE)
            continue;
        /* Read the clocks again, because a renewal may have taken a while. */
        run_read_clocks(&run);
        performers[action](&run);
    }
}
