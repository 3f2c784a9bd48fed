/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a job without a lock while no arbiter (lock server) can grant or refuse
 * the lock; see unlocked.h. */
#include "cmd/lockrun/unlocked.h"

#include "client/fail_open.h"
#include "client/remote_rules.h"
#include "cmd/lockrun/run.h"
#include "cmd/lockrun/run_event.h"

void unlocked_save_rules(struct run *run)
{
    const char *store_name = run->transport->name;
    struct hf_error error;

    if (!hf_supports(run->transport, HF_FEATURE_FAIL_OPEN))
        return;
    if (!run->rules.fails_open)
        hf_rules_forget(run->sys, store_name, run->rules.name);
    else if (hf_rules_remember(run->sys, store_name, &run->rules, &error))
        say(&run->say,
            "jobs of class %s may not start while the arbiter is away: %s",
            run->rules.name, error.text);
}

bool unlocked_may_start(struct run *run)
{
    const char *class_name = run->options->class_name;
    const char *store_name = run->transport->name;

    if (!hf_supports(run->transport, HF_FEATURE_FAIL_OPEN))
        return false;
    if (hf_fail_open_is_withdrawn(run->session))
        hf_rules_forget(run->sys, store_name, class_name);
    /* A job with --restart never starts without a lock. It is a service that
     * does not exit, so a second copy would keep running after the outage. */
    if (!hf_fail_open_may_start(run->session, run->has_begun_waiting) ||
        run->options->restarts)
        return false;
    if (run->rules.name[0])
        return run->rules.fails_open;
    return hf_rules_recall(run->sys, store_name, class_name, &run->rules);
}

bool unlocked_may_continue(const struct run *run)
{
    return run->rules.fails_open &&
           hf_supports(run->transport, HF_FEATURE_FAIL_OPEN) &&
           !run->options->restarts && !run->is_stopping &&
           hf_fail_open_may_go_on(run->session);
}

void unlocked_begin(struct run *run)
{
    const char *reason = hf_session_error(run->session)->text;
    struct hf_error error;

    run->is_unlocked = true;
    say(&run->say,
        "%s: running WITHOUT A LOCK, because class %s has quorum_loss: open "
        "(%s)",
        run_name(run), run->rules.name, reason);
    run_event_reason(run, EVENT_UNLOCKED, reason);
    if (hf_rules_record(run->sys, run->transport->name, run->key, reason,
                        &error))
        say(&run->say, "this run is not recorded: %s", error.text);
}
