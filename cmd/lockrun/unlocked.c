/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockrun/run.h"

#include "client/fail_open.h"
#include "client/remote_rules.h"

void unlocked_learn(struct run *run)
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
    /* A second copy of a service would never end. */
    if (!hf_fail_open_may_start(run->session, run->knows_holder) ||
        run->options->restarts)
        return false;
    return run->rules.name[0]
               ? run->rules.fails_open
               : hf_rules_recall(run->sys, store_name, class_name, &run->rules);
}

bool unlocked_may_go_on(const struct run *run)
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
