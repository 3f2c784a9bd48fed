/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the faults of this machine's crontabs; see host_faults.h. */
#include "cmd/lockctl/crontab/host_faults.h"

#include <sys/stat.h>

#include "base/fnv.h"
#include "client/job/cron.h"

enum { SYNC_LATE_S = 15 * 60 };

/* `first_users` has the first user of each key, by the key's hash. Errors:
 * NOMEM. */
static enum hf_err check_users(struct hf_table *first_users,
                               struct user_jobs *user, struct hf_error *error)
{
    for (size_t i = 0; i < user->count; i++) {
        const char *key = user->jobs[i].key;
        uint64_t id = hf_fnv_text(HF_FNV_START, key);
        const struct user_jobs *first = hf_table_find(first_users, id);
        const struct job_origin *origin =
            first && first != user ? user_jobs_origin(first, key) : NULL;

        if (origin)
            fault_report(
                &user->reporter, user->origins[i].line, FAULT_OTHER_USER,
                phrase_of("%s has it too", crontab_where(origin->line).text)
                    .text);
        if (!first && !hf_table_add(first_users, id, user))
            return hf_error_set(error, HF_ERR_NOMEM,
                                "out of memory for the jobs");
    }
    return HF_ERR_OK;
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

enum hf_err host_faults_among_users(struct host_jobs *all,
                                    struct hf_error *error)
{
    struct hf_table first_users = {.count = 0};
    enum hf_err err = HF_ERR_OK;

    for (size_t i = 0; !err && i < all->count; i++)
        err = check_users(&first_users, &all->users[i], error);
    hf_table_clear(&first_users);
    return err;
}

enum hf_err host_faults_find(const struct user_jobs *model, unsigned *count,
                             struct hf_error *error)
{
    /* Without an arbiter there is no sync, and each user has another store, so
     * equal keys do no harm. */
    bool has_arbiter = model->transport &&
                       hf_supports(model->transport, HF_FEATURE_MANY_HOSTS);
    struct host_jobs all;
    enum hf_err err = host_jobs_read(&all, model, error);

    if (has_arbiter && host_faults_among_users(&all, error))
        err = error->code;
    *count = 0;
    for (size_t i = 0; i < all.count; i++) {
        *count += all.users[i].line_count;
        if (has_arbiter)
            check_sync(&all.users[i]);
    }
    host_jobs_clear(&all);
    return err;
}
