/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the faults of this machine's crontabs; see host_faults.h. */
#include "cmd/lockctl/crontab/host_faults.h"

#include <sys/stat.h>

#include "client/job/cron.h"

enum { SYNC_LATE_S = 15 * 60 };

static void check_users(const struct host_jobs *all,
                        const struct user_jobs *user)
{
    for (const struct user_jobs *other = all->users; other < user; other++) {
        for (size_t i = 0; i < user->count; i++) {
            const struct job_origin *origin =
                user_jobs_origin(other, user->jobs[i].key);

            if (origin)
                fault_report(
                    &user->reporter, user->origins[i].line, FAULT_OTHER_USER,
                    phrase_of("%s has it too", crontab_where(origin->line).text)
                        .text);
        }
    }
}

static void check_sync(const struct user_jobs *user)
{
    int64_t limit = user->sys->wall(user->sys).ns / 1000000000 - SYNC_LATE_S;
    struct stat about;

    if (user->count && user->jobs[0].since_ms / 1000 < limit &&
        (stat(phrase_of(HF_SCHEDULE_FOLDER "/%u", (unsigned)user->uid).text,
              &about) ||
         about.st_mtime < limit))
        fault_report(
            &user->reporter, user->origins[0].line, FAULT_NOT_SYNCED,
            user->origins[0].line->crontab->daemon.kind->reads_system_files
                ? NULL
                : "this cron needs that line in root's crontab");
}

enum hf_err host_faults_find(const struct user_jobs *model, unsigned *count,
                             struct hf_error *error)
{
    bool has_arbiter = model->transport &&
                       hf_supports(model->transport, HF_FEATURE_MANY_HOSTS);
    struct host_jobs all;
    enum hf_err err = host_jobs_read(&all, model, error);

    *count = 0;
    for (size_t i = 0; i < all.count; i++) {
        *count += all.users[i].line_count;
        /* Without an arbiter there is no sync, and each user has another store,
         * so equal keys do no harm. */
        if (has_arbiter) {
            check_users(&all, &all.users[i]);
            check_sync(&all.users[i]);
        }
    }
    host_jobs_clear(&all);
    return err;
}
