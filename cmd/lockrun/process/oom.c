/* SPDX-License-Identifier: Apache-2.0 */
/* Detects kills by the kernel's OOM killer; see oom.h. */
#include "cmd/lockrun/process/oom.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/proc.h"
#include "base/words.h"

#define VERSION_1 "/sys/fs/cgroup/memory"
#define VERSION_2 "/sys/fs/cgroup"

/* Returns the value of oom_kill in a cgroup file whose lines are "name number",
 * or -1 if it cannot be read. */
static int64_t read_count(const char *path)
{
    static const char name[] = "oom_kill ";
    char text[512];
    const char *line;

    if (hf_proc_read(path, text, sizeof(text)) < 0)
        return -1;
    for (line = text; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, name, sizeof(name) - 1) == 0)
            return strtoll(line + sizeof(name) - 1, NULL, 10);
    }
    return -1;
}

static bool try_counter_file(struct oom_counter *oom_counter, const char *root,
                             const char *group, const char *file)
{
    char path[PATH_MAX];
    int size = snprintf(path, sizeof(path), "%s%s/%s", root,
                        group[1] ? group : "", file);

    if (size < 0 || (size_t)size >= sizeof(path))
        return false;
    oom_counter->kills = read_count(path);
    if (oom_counter->kills >= 0)
        oom_counter->path = strdup(path);
    return oom_counter->path != NULL;
}

/*
 * Looks for the counter in our cgroup, and then at the root of the hierarchy.
 * The second attempt is for containers: a container may have our cgroup mounted
 * as the root, while /proc still shows the path that the cgroup has on the
 * host.
 */
static void find_counter_file(struct oom_counter *oom_counter, const char *root,
                              const char *group, const char *file)
{
    if (!try_counter_file(oom_counter, root, group, file))
        (void)try_counter_file(oom_counter, root, "/", file);
}

void oom_counter_begin(struct oom_counter *oom_counter)
{
    char text[8192];
    char *rest = text;
    const char *group_2 = NULL;

    if (hf_proc_read("/proc/self/cgroup", text, sizeof(text)) < 0)
        return;
    /* Each line is "number:controllers:group". The line for cgroup version 2
     * has no controllers: "0::group". */
    while (rest) {
        char *group = strsep(&rest, "\n");
        char *list;

        (void)strsep(&group, ":");
        list = strsep(&group, ":");
        if (group && !*list) {
            group_2 = group;
        } else if (group && hf_word_index(list, ",", "memory") >= 0) {
            find_counter_file(oom_counter, VERSION_1, group,
                              "memory.oom_control");
            return;
        }
    }
    if (group_2)
        find_counter_file(oom_counter, VERSION_2, group_2, "memory.events");
}

bool oom_counter_has_risen(const struct oom_counter *oom_counter)
{
    return oom_counter->path &&
           read_count(oom_counter->path) > oom_counter->kills;
}

void oom_counter_clear(struct oom_counter *oom_counter)
{
    free(oom_counter->path);
    oom_counter->path = NULL;
}
