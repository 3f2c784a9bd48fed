/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the crontab line of a job; see line_index.h. */
#include "cmd/lockctl/cron/line_index.h"

#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/words.h"
#include "client/job/command_key.h"
#include "cmd/lockctl/cron/crontab.h"

struct line_hash {
    char text[HF_COMMAND_HASH_SIZE];
};

struct indexed_line {
    char *where;
    char *command;
    /* The note of its runs, up to the directory. */
    char note[HF_NOTE_SIZE];
    struct line_hash for_fleet;
    struct line_hash for_host;
};

static const uint8_t fleet_secret[HF_SIPHASH_KEY_SIZE];

/* The result is "" if there is no memory. */
static struct line_hash hash_line(const char *line, const char *folder,
                                  const uint8_t secret[HF_SIPHASH_KEY_SIZE])
{
    char *const command[] = HF_COMMAND_OF_LINE(line);
    struct line_hash hash = {""};

    (void)hf_command_hash(command, folder, secret, hash.text, NULL);
    return hash;
}

/*
 * Finds the directory in which cron starts the line, or "". Symbolic links are
 * not resolved, because the owner of a crontab could make that take very long.
 * If the result is wrong, the job is still matched by its note.
 */
static void find_folder(const struct crontab_line *line, char folder[PATH_MAX])
{
    FILE *users = line->home[0] ? NULL : fopen("/etc/passwd", "re");
    const struct passwd *user;

    snprintf(folder, PATH_MAX, "%s", line->home);
    if (!users)
        return;
    while (!folder[0] && (user = fgetpwent(users))) {
        if (strcmp(user->pw_name, line->user) == 0)
            snprintf(folder, PATH_MAX, "%s", user->pw_dir);
    }
    (void)fclose(users);
}

static void add_line(void *context, const struct crontab_line *line)
{
    struct line_index *index = context;
    struct indexed_line entry = {.note = ""};
    char folder[PATH_MAX];

    if (!line->has_lockrun_as_shell ||
        !HF_ARRAY_RESERVE(index->lines, index->count, index->capacity))
        return;
    snprintf(entry.note, sizeof(entry.note), HF_CRON_NOTE, line->user, "");
    find_folder(line, folder);
    entry.for_fleet = hash_line(line->command, folder, fleet_secret);
    entry.for_host = hash_line(line->command, folder, index->machine.secret);
    entry.where = strdup(line->where);
    entry.command = strdup(line->command);
    if (!entry.where || !entry.command) {
        free(entry.where);
        free(entry.command);
        return;
    }
    index->lines[index->count++] = entry;
}

void line_index_read(struct line_index *index)
{
    (void)hf_machine_read(&index->machine, NULL);
    crontabs_visit(add_line, index);
}

static bool has_hash(const char *key, struct line_hash hash)
{
    return hash.text[0] && strstr(key, hash.text);
}

/* Whether the job is this line in the directory that the job's note names. */
static bool matches_by_note(const struct indexed_line *line,
                            const struct hf_hold_info *run,
                            const uint8_t secret[HF_SIPHASH_KEY_SIZE])
{
    const char *folder = run->who.note + strlen(line->note);

    return hf_begins_with(run->who.note, line->note) &&
           has_hash(run->key, hash_line(line->command, folder, secret));
}

/*
 * Returns how well the line fits the run, or 0 if it does not. Several lines
 * may have the same text. The one in the right directory fits best, and then
 * the one of the right user.
 */
static int rate_line(const struct line_index *index,
                     const struct indexed_line *line,
                     const struct hf_hold_info *run)
{
    bool has_folder = has_hash(run->key, line->for_fleet) ||
                      has_hash(run->key, line->for_host);
    bool has_user = matches_by_note(line, run, fleet_secret) ||
                    matches_by_note(line, run, index->machine.secret);

    return 2 * has_folder + has_user;
}

const char *line_index_find(const struct line_index *index,
                            const struct hf_job_info *job)
{
    const char *where = NULL;
    int best = 0;

    for (size_t i = 0; i < index->count; i++) {
        int rating = rate_line(index, &index->lines[i], &job->last);

        if (rating > best) {
            best = rating;
            where = index->lines[i].where;
        }
    }
    return where;
}

void line_index_clear(struct line_index *index)
{
    for (size_t i = 0; i < index->count; i++) {
        free(index->lines[i].where);
        free(index->lines[i].command);
    }
    free(index->lines);
    *index = (struct line_index){.lines = NULL};
}
