/* SPDX-License-Identifier: Apache-2.0 */
/* Finds related lines of a crontab; see relatives.h. */
#include "cmd/lockctl/cron/relatives.h"

#include <stdlib.h>
#include <string.h>

#include "base/fnv.h"
#include "base/hash_table.h"
#include "cli/shell_line.h"

/* Returns the first line that was given with this id, or NULL if out of memory.
 */
static const struct crontab_line *
first_with(struct hf_table *firsts, uint64_t id, struct crontab_line *line)
{
    const struct crontab_line *first = hf_table_find(firsts, id);

    if (first)
        return first;
    return hf_table_add(firsts, id, line) ? line : NULL;
}

static uint64_t id_of_work(const struct crontab_line *line)
{
    uint64_t id = hf_fnv_text(HF_FNV_START, line->command);

    return hf_fnv_text(hf_fnv_text(id, line->user), line->input);
}

static bool find_equals(const struct crontab *crontab,
                        bool (*may_be_equal)(const struct crontab_line *),
                        struct relatives *all)
{
    struct hf_table firsts = {.count = 0};
    bool is_done = true;

    for (size_t i = 0; is_done && i < crontab->count; i++) {
        struct crontab_line *line = &crontab->lines[i];

        all[i].first_equal = line;
        if (!line->command)
            hf_table_clear(&firsts);
        else if (may_be_equal(line))
            all[i].first_equal = first_with(&firsts, id_of_work(line), line);
        is_done = all[i].first_equal != NULL;
    }
    hf_table_clear(&firsts);
    return is_done;
}

/* Returns the first path in the command that seems to be a lock file, or "". */
static struct phrase lock_file_of(const char *command)
{
    struct shell_scan scan = {.rest = command};
    bool has_wrapper = false;

    while (shell_scan_next(&scan)) {
        struct phrase word = phrase_of("%.*s", (int)scan.size, scan.text);

        if (scan.kind == SHELL_WORD &&
            (strstr(word.text, ".lock") ||
             (has_wrapper && strchr(word.text, '/'))))
            return word;
        has_wrapper |= shell_scan_is(&scan, "flock lckdo setlock");
    }
    return (struct phrase){""};
}

static bool find_lock_files(const struct crontab *crontab,
                            struct relatives *all)
{
    struct hf_table firsts = {.count = 0};
    bool is_done = true;

    /* First each line points to the first line with its file. That line itself
     * points to the next with another command. */
    for (size_t i = 0; is_done && i < crontab->count; i++) {
        struct crontab_line *line = &crontab->lines[i];
        struct phrase file = lock_file_of(line->command ? line->command : "");
        const struct crontab_line *first;

        if (!file.text[0])
            continue;
        first = first_with(&firsts, hf_fnv_text(HF_FNV_START, file.text), line);
        is_done = first != NULL;
        if (!first || first == line)
            continue;
        all[i].same_lock_file = first;
        if (!all[first - crontab->lines].same_lock_file &&
            strcmp(first->command, line->command) != 0)
            all[first - crontab->lines].same_lock_file = line;
    }
    /* Then the lines with the first one's command follow it. */
    for (size_t i = 0; is_done && i < crontab->count; i++) {
        const struct crontab_line *first = all[i].same_lock_file;

        if (first && strcmp(first->command, crontab->lines[i].command) == 0)
            all[i].same_lock_file = all[first - crontab->lines].same_lock_file;
    }
    hf_table_clear(&firsts);
    return is_done;
}

struct relatives *
relatives_find(const struct crontab *crontab,
               bool (*may_be_equal)(const struct crontab_line *))
{
    struct relatives *all = calloc(crontab->count + 1, sizeof(*all));

    if (all && find_equals(crontab, may_be_equal, all) &&
        find_lock_files(crontab, all))
        return all;
    free(all);
    return NULL;
}
