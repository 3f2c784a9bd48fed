/* SPDX-License-Identifier: Apache-2.0 */
/* Finds mistakes in crontabs; see mistakes.h. */
#include "cmd/lockctl/cron/mistakes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fnv.h"
#include "base/hash_table.h"
#include "base/words.h"
#include "cli/shell_line.h"
#include "cli/shell_words.h"
#include "cmd/lockctl/cluster/child.h"

struct search {
    cron_mistake_fn *report;
    void *context;
    unsigned count;
    /* Where each job was first seen (allocated), by the hash of its name. */
    struct hf_table jobs;
    uint64_t checked_options; /* the hash of the last LOCKRUN_OPTIONS */
};

/* Moves `scan` to the line's first call of lockrun. Returns false if it has
 * none. Sets *is_piped_into if that call reads another program's output. */
static bool find_lockrun(struct shell_scan *scan, bool *is_piped_into)
{
    *is_piped_into = false;
    while (shell_scan_next(scan)) {
        if (scan->kind == SHELL_SEPARATOR)
            *is_piped_into = shell_scan_is(scan, "|");
        if (shell_scan_runs(scan, "lockrun"))
            return true;
    }
    return false;
}

/* Whether the rest of the line starts a program, or empties a file. */
static bool goes_on_without_lock(struct shell_scan scan)
{
    bool truncates = false;

    while (shell_scan_next(&scan)) {
        if (scan.kind == SHELL_REDIRECTION)
            truncates = shell_scan_is(&scan, "> 1> >| &>");
        if (scan.kind == SHELL_TARGET && truncates &&
            !hf_begins_with(scan.text, "/dev/"))
            return true;
        if (scan.kind == SHELL_PROGRAM &&
            !shell_scan_is(&scan, "true : fi done } lockrun"))
            return true;
    }
    return false;
}

/* What the options of a call of lockrun say about its lock. */
struct lock {
    /* The values of --class, --key and --store as they are written, or "". */
    char class_name[64];
    char key[128];
    char store[128];
};

/* If the current word is the option `name`, copies its value. */
static void read_option(struct shell_scan *scan, const char *name, char *value,
                        size_t size)
{
    size_t skip = strlen(name);

    if (!hf_begins_with(scan->text, name))
        return;
    if (scan->text[skip] == '=')
        skip++;
    else if (scan->size == skip && shell_scan_next(scan))
        skip = 0;
    else
        return;
    snprintf(value, size, "%.*s", (int)(scan->size - skip), scan->text + skip);
}

static struct lock read_lock(const char *options)
{
    struct shell_scan scan = {.rest = options};
    struct lock lock = {.key = ""};

    while (shell_scan_next(&scan) && scan.kind != SHELL_SEPARATOR &&
           !shell_scan_is(&scan, "--")) {
        read_option(&scan, "--class", lock.class_name, sizeof(lock.class_name));
        read_option(&scan, "--key", lock.key, sizeof(lock.key));
        read_option(&scan, "--store", lock.store, sizeof(lock.store));
    }
    return lock;
}

static bool is_for_fleet(const char *options)
{
    struct lock lock = read_lock(options);

    return !lock.store[0] &&
           (lock.key[0] || strcmp(lock.class_name, "batch") == 0);
}

bool cron_line_is_for_fleet(const struct crontab_line *line)
{
    struct shell_scan scan = {.rest = line->command};
    bool is_piped_into;

    return (line->has_lockrun_as_shell && is_for_fleet(line->options)) ||
           (find_lockrun(&scan, &is_piped_into) && is_for_fleet(scan.rest));
}

static void check_equal_lines(struct search *search,
                              const struct crontab_line *line)
{
    const struct lock lock = read_lock(line->options);
    const char *const parts[] = {line->user, line->home, lock.class_name,
                                 lock.key, lock.key[0] ? "" : line->command};
    uint64_t hash = HF_FNV_START;
    char found[512];
    char *first;

    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        hash = hf_fnv(hash, parts[i], strlen(parts[i]) + 1);
    first = hf_table_find(&search->jobs, hash | 1);
    if (first) {
        snprintf(found, sizeof(found),
                 "its %s equals that of %s, so both are one job",
                 lock.key[0] ? "--key" : "command", first);
        search->report(
            search->context, line->where, found,
            lock.key[0]
                ? "if they are two jobs, take --key out of LOCKRUN_OPTIONS"
                : "if they are two jobs, end one line with a comment, "
                  "such as # weekly");
        return;
    }
    first = strdup(line->where);
    if (first && !hf_table_add(&search->jobs, hash | 1, first))
        free(first);
}

/* Lets lockrun parse these options. They may be another user's, so it must not
 * act on them. With --explain it opens no store and starts no program. */
static enum hf_err parse_options(const char *options, struct hf_error *error)
{
    const char *argv[SHELL_WORDS_MAX + 5] = {"lockrun", "--explain=0"};
    struct child child = {.is_ours = true};
    struct shell_words words = {.count = 0};
    enum hf_err err =
        shell_words_split(&words, options, strlen(options), error);

    for (size_t i = 0; !err && i < words.count; i++)
        argv[2 + i] = words.words[i];
    /* Cron appends these too. */
    argv[2 + words.count] = "-c";
    argv[3 + words.count] = ":";
    if (!err && child_run(&child, argv, error) &&
        child.status == hf_err_status(HF_ERR_USAGE))
        err = HF_ERR_USAGE;
    shell_words_clear(&words);
    return err;
}

/* Reports invalid LOCKRUN_OPTIONS at the first of the lines that have them. */
static void check_options(struct search *search,
                          const struct crontab_line *line)
{
    uint64_t hash = hf_fnv(HF_FNV_START, line->options, strlen(line->options));
    struct hf_error error;

    hash = hf_fnv(hash, line->where, strcspn(line->where, ":"));
    if (hash != search->checked_options && parse_options(line->options, &error))
        search->report(
            search->context, line->where, error.text,
            "correct LOCKRUN_OPTIONS; no line below it runs until then");
    search->checked_options = hash;
}

/* An inner lockrun with --key is how different jobs exclude each other. */
static bool is_inner_lock(const char *options)
{
    struct lock lock = read_lock(options);

    return lock.key[0] && strcmp(lock.class_name, "batch") != 0;
}

static void check_line(void *context, const struct crontab_line *line)
{
    struct search *search = context;
    struct shell_scan scan = {.rest = line->command};
    bool is_piped_into;
    bool calls = find_lockrun(&scan, &is_piped_into);
    bool is_whole = line->has_lockrun_as_shell;
    const struct lock whole = read_lock(line->options);
    const struct {
        bool applies;
        const char *found;
        const char *remedy;
    } mistakes[] = {
        {calls && !is_whole && (is_piped_into || goes_on_without_lock(scan)),
         "a part of the line is outside the lock, and runs or empties a file "
         "even if the job is skipped",
         "lock the whole line, with the full path of lockrun as SHELL or with "
         "lockrun -c 'LINE'"},
        {is_whole && !line->options[0],
         "SHELL is lockrun, but LOCKRUN_OPTIONS is not set, so the line does "
         "not run",
         "set it above the line, to --class=batch or --class=default"},
        {is_whole && line->options[0] && !whole.class_name[0] && !whole.key[0],
         "LOCKRUN_OPTIONS names no class, so the line runs on each host",
         "each LOCKRUN_OPTIONS= replaces the last; add --class=batch or "
         "--class=default"},
        {is_whole && (line->shell[0] != '/' || access(line->shell, X_OK)),
         "SHELL is not the full path of an installed lockrun, so the line does "
         "not run",
         "set it to what `command -v lockrun` prints"},
        {is_whole && !line->real_shell[0] &&
             strcmp(basename(line->replaced_shell), "sh") != 0,
         "SHELL=lockrun has replaced another shell, so /bin/sh runs the line",
         "name that shell in LOCKRUN_SHELL"},
        {is_whole && line->is_at_reboot,
         "an @reboot line is below SHELL=lockrun, so it may be skipped or keep "
         "its lock",
         "move it above SHELL="},
        {is_whole && calls && !is_inner_lock(scan.rest),
         "the line calls lockrun below SHELL=lockrun, so it takes two locks",
         "move it above SHELL="},
        {!is_whole && line->options[0] && !calls && !line->is_at_reboot,
         "LOCKRUN_OPTIONS is set, but SHELL is not lockrun, so the line runs "
         "without a lock",
         "set SHELL to the full path of lockrun, and name any other shell in "
         "LOCKRUN_SHELL; or move the line above those variables"},
    };

    search->count += calls || is_whole;
    for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
        if (mistakes[i].applies)
            search->report(search->context, line->where, mistakes[i].found,
                           mistakes[i].remedy);
    }
    if (is_whole) {
        check_options(search, line);
        check_equal_lines(search, line);
    }
}

unsigned cron_find_mistakes(cron_mistake_fn *report, void *context)
{
    struct search search = {.report = report, .context = context};
    char *where;

    crontabs_visit(check_line, &search);
    for (size_t at = 0; (where = hf_table_next(&search.jobs, &at));)
        free(where);
    hf_table_clear(&search.jobs);
    return search.count;
}
