/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the processes of a holder in /proc; see process.h. */
#include "cmd/lockctl/context/process.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/host_name.h"
#include "base/proc.h"

/* Whether the holder is in our pid namespace. The host name must match too,
 * because the initial pid namespace has the same number on all machines. */
static bool is_here(const struct hf_holder *who)
{
    struct stat about;

    return hf_host_name_is_ours(who->host) &&
           !stat("/proc/self/ns/pid", &about) &&
           about.st_ino == who->pid_namespace;
}

/* Whether the process exists although /proc does not show it, as happens for
 * other users' processes with hidepid. */
static bool is_hidden(pid_t pid)
{
    struct hf_proc_status about;

    return !hf_proc_status(pid, &about) && (!kill(pid, 0) || errno == EPERM);
}

static void add_process(struct process_tree *tree, uint32_t pid)
{
    struct hf_proc_status about;
    struct process *process = &tree->list[tree->count];

    if (tree->count == PROCESSES_MAX) {
        tree->more = true;
    } else if (hf_proc_status((pid_t)pid, &about)) {
        process->pid = pid;
        process->state = about.state;
        memcpy(process->name, about.name, sizeof(process->name));
        tree->count++;
    }
}

static void add_children(struct process_tree *tree, uint32_t pid)
{
    char path[64];
    char text[4096];
    char *at = text;

    snprintf(path, sizeof(path), "/proc/%u/task/%u/children", (unsigned)pid,
             (unsigned)pid);
    if (hf_proc_read(path, text, sizeof(text)) < 0)
        return;
    for (;;) {
        char *end;
        unsigned long child = strtoul(at, &end, 10);

        if (end == at || tree->more)
            return;
        at = end;
        add_process(tree, (uint32_t)child);
    }
}

/* Whether the process was started with this LOCK_SESSION in its environment.
 * Returns false if we may not read its environment. */
static bool process_has_session(uint32_t pid, const char *session)
{
    char wanted[128];
    char path[64];
    FILE *file;
    char *line = NULL;
    size_t room = 0;
    bool has = false;

    snprintf(wanted, sizeof(wanted), "LOCK_SESSION=%s", session);
    snprintf(path, sizeof(path), "/proc/%u/environ", (unsigned)pid);
    file = fopen(path, "re");
    if (!file)
        return false;
    while (!has && getdelim(&line, &room, '\0', file) > 0)
        has = strcmp(line, wanted) == 0;
    free(line);
    fclose(file);
    return has;
}

static void add_session_processes(struct process_tree *tree,
                                  const char *session)
{
    const struct dirent *entry;
    DIR *proc = opendir("/proc");

    while (proc && (entry = readdir(proc))) {
        uint32_t pid = (uint32_t)strtoul(entry->d_name, NULL, 10);

        if (pid != 0 && process_has_session(pid, session))
            add_process(tree, pid);
    }
    if (proc)
        closedir(proc);
}

void process_tree_read(const struct hf_hold_info *info,
                       struct process_tree *tree)
{
    const struct hf_holder *who = &info->who;
    struct hf_proc_status about;

    memset(tree, 0, sizeof(*tree));
    if (who->pid == 0 || info->is_foreign || !hf_proc_is_ours() ||
        !is_here(who))
        return;
    tree->is_hidden = is_hidden((pid_t)who->pid);
    if (tree->is_hidden)
        return;
    tree->has_lost_holder = !hf_proc_status((pid_t)who->pid, &about) ||
                            about.is_over ||
                            hf_proc_is_younger(&about, info->age_ms);
    if (tree->has_lost_holder) {
        add_session_processes(tree, who->session);
        return;
    }
    add_process(tree, who->pid);
    /* Add all descendants, level by level. The list grows during the loop. */
    for (size_t i = 0; i < tree->count; i++)
        add_children(tree, tree->list[i].pid);
}
