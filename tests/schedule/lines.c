/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints what lockctl takes each crontab line of this machine for, as
 * tests/schedule/crons reads it: the verdict, the schedule, the minutes of its
 * spread, SHELL, LOCKRUN_OPTIONS and the command.
 */
#include <stdio.h>

#include "cmd/lockctl/crontab/host.h"

static const char *verdict_of(const struct crontab_line *line)
{
    if (line->crontab->why_ignored[0])
        return "ignored";
    if (line->flaw)
        return "flawed";
    return line->is_cut ? "cut" : "loaded";
}

int main(void)
{
    const struct crontab_line *line = NULL;
    struct cron_host host;
    struct hf_error error;
    enum hf_err err = cron_host_read(&host, &error);

    while (!err && (line = cron_host_next(&host, line))) {
        struct crontab_times times = crontab_times_of(line);

        printf("%s\1%s\1%lld\1%s\1%s\1", verdict_of(line), times.schedule,
               (long long)times.spread_minutes, line->settings.shell,
               line->settings.options);
        /* The command of a bad line may have been taken for time fields. */
        printf("%s%s\n", line->flaw ? line->schedule : "", line->command);
    }
    cron_host_clear(&host);
    return err != HF_ERR_OK;
}
