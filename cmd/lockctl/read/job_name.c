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
    struct phrase name = {""};

    hf_key_base_name(key, name.text);
    return name;
}

struct phrase job_without_host(const char *operand)
{
    const char *host = job_is_name(operand) ? strstr(operand, " on ") : NULL;

    return host && host != operand
               ? phrase_of("%.*s", (int)(host - operand), operand)
               : phrase_of("%s", operand);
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

    if (strcmp(job_name_of(job->last.key).text, name) == 0 ||
        strcmp(job->name, name) == 0)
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

/* If this host has a job of its own among `jobs`, drops those of other hosts.
 * The store must be closed. */
static void prefer_own(struct lockctl *ctl, struct history_jobs *jobs)
{
    char own[HF_KEY_SIZE];
    struct hf_error ignored;
    bool has_own = false;
    size_t kept = 0;
    size_t size;

    /* The key of any command begins with local/IDENTITY/MACHINE. */
    if (jobs->count < 2 || operand_key(ctl, "/any", own, &ignored) ||
        !hf_key_is_of_other(own, "nobody"))
        return;
    size = hf_key_namespace_size(own);
    size += 1 + strcspn(own + size + 1, "/");
    own[size] = '\0';
    for (size_t i = 0; i < jobs->count; i++)
        has_own |= hf_key_is_below(jobs->list[i].info.last.key, own);
    if (!has_own)
        return;
    for (size_t i = 0; i < jobs->count; i++) {
        const struct hf_job_info *job = &jobs->list[i].info;

        if (!job->name[0] || hf_key_is_below(job->last.key, own))
            jobs->list[kept++] = jobs->list[i];
    }
    jobs->count = kept;
}

static enum hf_err choose_key(const struct history_jobs *jobs, const char *name,
                              char key[HF_KEY_SIZE], struct hf_error *error)
{
    if (!jobs->count && strchr(name, ' '))
        return hf_error_set(error, HF_ERR_USAGE,
                            "no job is known as %s; lockctl jobs lists them",
                            name);
    for (size_t i = 0; i < jobs->count; i++) {
        const struct hf_job_info *job = &jobs->list[i].info;
        struct phrase found = without_slot(job->last.key);

        if (i > 0 && strcmp(key, found.text) != 0) {
            const char *first = hf_job_name(&jobs->list->info);
            bool names_differ = job->name[0] && strcmp(first, job->name) != 0;

            return hf_error_set(
                error, HF_ERR_USAGE,
                "%s may mean %s or %s; give one of these as one argument", name,
                names_differ ? first : key,
                names_differ ? job->name : found.text);
        }
        memcpy(key, found.text, strlen(found.text) + 1);
    }
    return HF_ERR_OK;
}

enum hf_err job_operand(struct lockctl *ctl, const char *operand,
                        char key[HF_KEY_SIZE], bool *is_exact_key,
                        struct hf_error *error)
{
    const struct phrase name = job_without_host(operand);
    const struct job_query query = {.states = hf_job_all_states,
                                    .search = name.text};
    enum hf_err err = operand_keys(ctl, name.text, key, is_exact_key, error);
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
    jobs_keep_named(&history.jobs, operand);
    prefer_own(ctl, &history.jobs);
    ctl->is_quiet = false;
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
