/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a job without a lock while no arbiter can grant or refuse the lock; see
 * unlocked.h. */
#include "cmd/lockrun/acquire/unlocked.h"

#include "client/remote/remote_rules.h"
#include "cmd/lockrun/run/run.h"
#include "cmd/lockrun/run/run_event.h"

void run_save_rules(struct run *run)
{
    const char *store_name = run->fsm.transport->name;
    struct hf_error error;

    if (hf_rules_remember(run->sys, store_name, &run->fsm.rules, &error))
        say(&run->say,
            "jobs of class %s may not start while the arbiter is away: %s",
            run->fsm.rules.name, error.text);
}

void run_forget_rules(struct run *run)
{
    hf_rules_forget(run->sys, run->fsm.transport->name,
                    run->options->class_name);
}

void run_recall_rules(struct run *run)
{
    struct hf_class rules = {.name = ""};

    if (hf_rules_recall(run->sys, run->fsm.transport->name,
                        run->options->class_name, &rules))
        fsm_set_rules(&run->fsm, &rules);
}

void run_report_unlocked(struct run *run)
{
    const char *reason = hf_session_error(run->fsm.session)->text;
    struct hf_error error;

    say(&run->say,
        "%s: running WITHOUT A LOCK, because class %s has quorum_loss: open "
        "(%s)",
        run_name(run), run->fsm.rules.name, reason);
    run_event_reason(run, EVENT_UNLOCKED, reason);
    if (hf_rules_record(run->sys, run->fsm.transport->name, run->fsm.key,
                        reason, &error))
        say(&run->say, "this run is not recorded: %s", error.text);
}
