/* SPDX-License-Identifier: Apache-2.0 */
/* The period in which a job runs only once; see once.h. */
#include "cmd/lockrun/options/once.h"

#include <inttypes.h>
#include <string.h>

#include "cli/date.h"
#include "client/job/period.h"

/* Returns the period that the option or the class names, HF_PERIOD_OFF, or 0.
 */
static int64_t named_period(const struct lockrun_options *options,
                            const struct hf_class *rules)
{
    return options->once_per_ms ? options->once_per_ms : rules->once_per_ms;
}

/* Returns the option by which the job is meant to run several times, or NULL.
 */
static const char *option_for_many_runs(const struct lockrun_options *options,
                                        const struct hf_class *rules)
{
    if (options->mode == HF_SHARED)
        return "--shared";
    if (options->slots.is_given || rules->slots ||
        hf_key_slot(options->full_key))
        return "--slots";
    return options->restarts ? "--restart" : NULL;
}

enum hf_err once_check(const struct lockrun_options *options,
                       const struct hf_class *rules, struct hf_error *error)
{
    const char *option = option_for_many_runs(options, rules);
    bool has_period = named_period(options, rules) > 0;

    if (options->is_until_success && !named_period(options, rules))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "--until-success needs a period, such as --once-per=day");
    if (!has_period || !option)
        return HF_ERR_OK;
    if (options->once_per_ms)
        return hf_error_set(error, HF_ERR_USAGE,
                            "--once-per allows one run, and %s allows several: "
                            "use only one of them",
                            option);
    return hf_error_set(error, HF_ERR_USAGE,
                        "class %s allows one run (once_per), and %s allows "
                        "several: add --once-per=off",
                        rules->name, option);
}

bool once_has_default_period(const struct lockrun_options *options,
                             const struct hf_class *rules)
{
    return !named_period(options, rules) &&
           hf_class_has_default_period(rules) &&
           !option_for_many_runs(options, rules);
}

void once_set_period(const struct lockrun_options *options,
                     const struct hf_class *rules, struct hf_job_run *run)
{
    int64_t period_ms = named_period(options, rules);

    run->may_repeat = once_has_default_period(options, rules);
    if (run->may_repeat)
        period_ms = HF_PERIOD_MINUTE;
    run->period_ms = period_ms == HF_PERIOD_OFF ? 0 : period_ms;
    run->period_start_ms =
        run->period_ms ? hf_period_start(run->period_ms, run->started_ms) : 0;
    run->until_success =
        options->is_by_hand || (run->period_ms && options->is_until_success);
    /* A standby waits for as long as the service runs on another host. */
    run->is_service = options->restarts ||
                      (!run->period_ms && !options->is_by_hand &&
                       options->wait.duration.ns == HF_DURATION_FOREVER.ns);
    run->is_worker =
        options->expect_every.is_given && !options->expect_every.duration.ns;
    run->warn_after_ms = hf_duration_to_ms_up(options->warn_after.duration);
    if (options->warn_after.is_given && !run->warn_after_ms)
        run->warn_after_ms = HF_WARN_OFF;
}

bool once_is_other_job(const struct lockrun_options *options,
                       const struct hf_acquire_out *answer)
{
    return answer->is_other_job && !options->job_name[0];
}

struct hf_hold_info once_earlier_run(const struct hf_acquire_out *answer,
                                     struct hf_wall now)
{
    const struct hf_job_start *earlier = &answer->earlier;
    struct hf_hold_info info = {
        .who = hf_holder_of_start(earlier),
        .age_ms = hf_add_saturated(now.ns / 1000000, -earlier->run.started_ms),
    };

    return info;
}

void once_describe_duplicate(const struct lockrun_options *options,
                             const struct hf_job_run *run,
                             const struct hf_acquire_out *answer,
                             struct hf_buf *to)
{
    const struct hf_holder who =
        once_earlier_run(answer, (struct hf_wall){0}).who;

    if (run->period_ms)
        (void)hf_buf_printf(
            to, "has had its run (once per %s%s): ",
            hf_period_print(run->period_ms).text,
            run->until_success ? ", with one attempt in a minute" : "");
    else
        (void)hf_buf_add_str(to, "has had its run: ");
    (void)hf_buf_printf(to, "%s was started on %s at %s",
                        who.program[0] ? who.program : "a program",
                        hf_holder_host(&who),
                        hf_date_print(who.since_wall_ms).text);
    if (once_is_other_job(options, answer))
        (void)hf_buf_printf(
            to,
            " (uid %" PRIu32 ", once per %s), which is another program, user "
            "or period; different jobs need different keys",
            who.uid, hf_period_print(answer->earlier.run.period_ms).text);
}
