/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the crontab line of a run; see line.h. */
#include "cmd/lockrun/prepare/line.h"

#include "cli/shell_words.h"
#include "client/job/cron.h"
#include "client/job/starter.h"
#include "cmd/lockrun/holder/place.h"
#include "cmd/lockrun/options/job_key.h"

/* Looks for our line in the schedule file. Of a line with --key, that may know
 * only the first words, if the shell computes the others. */
static struct hf_cron_line look_up(const struct run *run)
{
    const struct lockrun_options *options = run->options;
    uint64_t ids[SHELL_WORDS_MAX + 1];
    char folder[PATH_MAX];
    size_t count = 0;

    if (!program_folder(folder))
        folder[0] = '\0';
    for (; options->key && count < SHELL_WORDS_MAX; count++)
        ids[count] = job_line_id(options, folder, count);
    ids[count++] = job_line_id(options, folder, SIZE_MAX);
    return hf_cron_find_line(ids, count, run->fsm.job_run.started_ms);
}

/* Whether we merely borrow the key of a job. In doubt we do not, or that job's
 * failures could go unrecorded. */
static bool is_bystander(const struct lockrun_options *options,
                         const struct hf_cron_line *line)
{
    struct hf_starter starter;

    if (!options->key || options->is_cron_shell || line->is_listed)
        return false;
    if (place_is_in_job())
        return true;
    starter = hf_starter_find();
    return !starter.is_cron && !starter.is_unit && !starter.is_timer &&
           !starter.is_hidden;
}

void run_find_line(struct run *run)
{
    struct hf_job_run job_run = run->fsm.job_run;
    struct hf_cron_line line;

    if (!hf_supports(run->fsm.transport, HF_FEATURE_MANY_HOSTS) ||
        run->options->is_by_hand)
        return;
    line = look_up(run);
    job_run.is_bystander = is_bystander(run->options, &line);
    fsm_set_job_run(&run->fsm, &job_run);
    if (!line.is_listed || !hf_cron_is_parent(run->options->is_cron_shell))
        return;
    run->may_start_too_late = line.may_start_too_late;
    if (line.times.last_ms)
        fsm_set_schedule(&run->fsm, line.times);
}

void run_check_line(struct run *run)
{
    if (!look_up(run).is_listed)
        fsm_line_removed(&run->fsm);
}
