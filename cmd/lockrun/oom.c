/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockrun/run.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/proc.h"
#include "base/words.h"

#define VERSION_1 "/sys/fs/cgroup/memory"
#define VERSION_2 "/sys/fs/cgroup"

/* Reads oom_kill from a file of lines "name number". -1: not there. */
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

static bool find(struct memory *memory, const char *root, const char *group,
                 const char *file)
{
    char path[PATH_MAX];
    int size = snprintf(path, sizeof(path), "%s%s/%s", root,
                        group[1] ? group : "", file);

    if (size < 0 || (size_t)size >= sizeof(path))
        return false;
    memory->kills = read_count(path);
    if (memory->kills >= 0)
        memory->path = strdup(path);
    return memory->path != NULL;
}

/* In a container /proc may show the group's path on the host, while the group
 * itself is mounted as the root. */
static void find_one(struct memory *memory, const char *root, const char *group,
                     const char *file)
{
    if (!find(memory, root, group, file))
        (void)find(memory, root, "/", file);
}

void memory_begin(struct memory *memory)
{
    char text[8192];
    char *rest = text;
    const char *group_2 = NULL;

    if (hf_proc_read("/proc/self/cgroup", text, sizeof(text)) < 0)
        return;
    /* "number:controllers:group"; of version 2: "0::group". */
    while (rest) {
        char *group = strsep(&rest, "\n");
        char *list;

        (void)strsep(&group, ":");
        list = strsep(&group, ":");
        if (group && !*list) {
            group_2 = group;
        } else if (group && hf_word_index(list, ",", "memory") >= 0) {
            find_one(memory, VERSION_1, group, "memory.oom_control");
            return;
        }
    }
    if (group_2)
        find_one(memory, VERSION_2, group_2, "memory.events");
}

bool memory_ran_out(const struct memory *memory)
{
    return memory->path && read_count(memory->path) > memory->kills;
}

void memory_clear(struct memory *memory)
{
    free(memory->path);
    memory->path = NULL;
}
