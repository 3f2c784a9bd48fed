/* SPDX-License-Identifier: Apache-2.0 */
/* Finds jobs by name; see name.h. */
#include "cmd/lockctl/read/job_name.h"

#include <stdio.h>
#include <string.h>

#include "base/spelling.h"
#include "base/words.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/read/jobs.h"

enum { NEAR_SEARCHED = 2000, NEAR_SHOWN = 3 };

static struct phrase without_slot(const char *key)
{
    size_t size =
        hf_key_slot(key) ? (size_t)(strrchr(key, '/') - key) : strlen(key);

    return phrase_of("%.*s", (int)size, key);
}

struct phrase job_name_of(const char *key)
{
    struct phrase job = without_slot(key);
    char *hash = job.text + hf_key_command_size(job.text);

    /* A person may call a job line-items. */
    if (*hash && strspn(hash + strlen("/line-"), "0123456789abcdef") ==
                     HF_KEY_HASH_SIZE - 1)
        *hash = '\0';
    return phrase_of("%s", basename(job.text));
}

bool job_is_name(const char *operand)
{
    return *operand && !strchr(operand, '/');
}

static bool runs_program(const char *programs, const char *name)
{
    struct phrase copy = phrase_of("%s", programs);

    for (char *rest = copy.text; rest;) {
        if (strcmp(basename(strsep(&rest, ", ")), name) == 0)
            return true;
    }
    return false;
}

/* The higher the result, the better `name` fits the job. It is 0 if it does
 * not. */
static int rate(const struct hf_job_info *job, const char *name)
{
    bool is_retired = job->state == HF_JOB_RETIRED;

    if (strcmp(job_name_of(job->last.key).text, name) == 0)
        return is_retired ? 2 : 3;
    return !is_retired && (runs_program(job->last.who.program, name) ||
                           runs_program(job->running.program, name));
}

void jobs_keep_named(struct history_jobs *jobs, const char *name)
{
    size_t kept = 0;
    int best = 1;

    for (size_t i = 0; i < jobs->count; i++) {
        int rating = rate(&jobs->list[i].info, name);

        if (rating > best) {
            best = rating;
            kept = 0;
        }
        if (rating == best)
            jobs->list[kept++] = jobs->list[i];
    }
    jobs->count = kept;
}

static enum hf_err choose_key(const struct history_jobs *jobs, const char *name,
                              char key[HF_KEY_SIZE], struct hf_error *error)
{
    for (size_t i = 0; i < jobs->count; i++) {
        struct phrase found = without_slot(jobs->list[i].info.last.key);

        if (i > 0 && strcmp(key, found.text) != 0)
            return hf_error_set(error, HF_ERR_USAGE,
                                "%s may mean %s or %s; give the whole key, as "
                                "lockctl jobs %s lists it",
                                name, key, found.text, name);
        memcpy(key, found.text, strlen(found.text) + 1);
    }
    return HF_ERR_OK;
}

enum hf_err job_operand(struct lockctl *ctl, const char *operand,
                        char key[HF_KEY_SIZE], bool *is_exact_key,
                        struct hf_error *error)
{
    const struct job_query query = {.states = hf_job_all_states,
                                    .search = operand};
    enum hf_err err = operand_keys(ctl, operand, key, is_exact_key, error);
    struct history history = {.key = ""};
    struct hf_jobs_out summary;

    if (err || !job_is_name(operand))
        return err;
    /* The command prints the notes when it opens the store itself. */
    ctl->is_quiet = true;
    err = lockctl_open(ctl, true, error);
    if (!err)
        err = jobs_read(ctl, &query, &history, &summary, error);
    lockctl_close(ctl);
    ctl->is_quiet = false;
    jobs_keep_named(&history.jobs, operand);
    if (!err)
        err = choose_key(&history.jobs, operand, key, error);
    history_clear(&history);
    return err;
}

enum hf_err job_operand_key(struct lockctl *ctl, const char *operand,
                            char key[HF_KEY_SIZE], struct hf_error *error)
{
    bool is_exact_key;

    return job_is_name(operand)
               ? job_operand(ctl, operand, key, &is_exact_key, error)
               : operand_key(ctl, operand, key, error);
}

bool jobs_exist_below(struct lockctl *ctl, const char *prefix)
{
    const struct job_query query = {.enough = NEAR_SEARCHED,
                                    .skips_other_users = true};
    struct history history = {.key = prefix};
    struct hf_jobs_out summary;
    struct hf_error ignored;
    bool exist = jobs_read(ctl, &query, &history, &summary, &ignored);

    for (size_t i = 0; i < history.jobs.count; i++)
        exist |= hf_key_is_below(history.jobs.list[i].info.last.key, prefix);
    history_clear(&history);
    return exist;
}

static bool is_near(const char *key, const char *name)
{
    struct phrase known = job_name_of(key);
    struct hf_spelling spelling;

    hf_spelling_begin(&spelling, name);
    hf_spelling_offer(&spelling, known.text);
    return spelling.best || strcasestr(key, name);
}

struct phrase jobs_near(struct lockctl *ctl, const char *operand)
{
    const struct job_query query = {.enough = NEAR_SEARCHED,
                                    .skips_other_users = true};
    const char *name = basename(operand);
    struct history history = {.key = ""};
    struct phrase keys = {""};
    struct hf_jobs_out summary;
    struct hf_error ignored;
    unsigned shown = 0;

    if (*name)
        (void)jobs_read(ctl, &query, &history, &summary, &ignored);
    for (size_t i = 0; i < history.jobs.count && shown < NEAR_SHOWN; i++) {
        const char *key = history.jobs.list[i].info.last.key;

        if (is_near(key, name))
            keys = phrase_of("%s%s%s", keys.text, shown++ ? " or " : "", key);
    }
    history_clear(&history);
    return shown ? phrase_of("did you mean %s?", keys.text)
                 : phrase_of("lockctl jobs lists them");
}
