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
#include "client/command_key.h"
#include "cmd/lockctl/cron/crontab.h"

struct line_hash {
    char text[HF_COMMAND_HASH_SIZE];
};

struct indexed_line {
    char *where;
    char *command;
    /* The note of its runs, up to the directory. It is "" if the crontab sets
     * HOME, so that the directory does not depend on the machine. */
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

/* Finds the directory in which cron starts the line, as lockrun sees it. The
 * lines of users who are not in /etc/passwd are matched by the note instead. */
static bool find_folder(const struct crontab_line *line, char folder[PATH_MAX])
{
    const struct passwd *user;
    FILE *users;
    bool is_found;

    if (line->home[0])
        return realpath(line->home, folder);
    users = fopen("/etc/passwd", "re");
    if (!users)
        return false;
    while ((user = fgetpwent(users)) && strcmp(user->pw_name, line->user) != 0)
        continue;
    is_found = user && realpath(user->pw_dir, folder);
    (void)fclose(users);
    return is_found;
}

static void add_line(void *context, const struct crontab_line *line)
{
    struct line_index *index = context;
    struct indexed_line entry = {.note = ""};
    char folder[PATH_MAX];

    if (!line->has_lockrun_as_shell ||
        !HF_ARRAY_RESERVE(index->lines, index->count, index->capacity))
        return;
    if (!line->home[0])
        snprintf(entry.note, sizeof(entry.note), HF_CRON_NOTE, line->user, "");
    if (!find_folder(line, folder))
        folder[0] = '\0';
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

    return line->note[0] && hf_begins_with(run->who.note, line->note) &&
           has_hash(run->key, hash_line(line->command, folder, secret));
}

const char *line_index_find(const struct line_index *index,
                            const struct hf_job_info *job)
{
    for (size_t i = 0; i < index->count; i++) {
        const struct indexed_line *line = &index->lines[i];

        if (has_hash(job->last.key, line->for_fleet) ||
            has_hash(job->last.key, line->for_host))
            return line->where;
    }
    /* This comes second, because a crontab may have the same line again below
     * HOME=. That is another job, and must not be taken for the first. */
    for (size_t i = 0; i < index->count; i++) {
        const struct indexed_line *line = &index->lines[i];

        if (matches_by_note(line, &job->last, fleet_secret) ||
            matches_by_note(line, &job->last, index->machine.secret))
            return line->where;
    }
    return NULL;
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
