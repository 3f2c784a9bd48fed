/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what has started this process; see client/job/starter.h. */
#include "client/job/starter.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/proc.h"
#include "base/words.h"
#include "client/job/cron_kind.h"

enum { SHELLS_MAX = 4, ANCESTORS_MAX = 256 };

/* `busybox crond` has the name of its program, and not that of its applet. */
bool hf_process_is_cron(pid_t pid, const char *name)
{
    char path[32], words[256];
    ssize_t size;

    if (strcmp(name, "busybox") != 0)
        return hf_cron_has_name(name);
    snprintf(path, sizeof(path), "/proc/%d/cmdline", (int)pid);
    size = hf_proc_read(path, words, sizeof(words));
    return size > 0 && (size_t)size > strlen(words) &&
           strcmp(words + strlen(words) + 1, "crond") == 0;
}

bool hf_cron_is_parent(bool if_hidden)
{
    struct hf_proc_status about = {.parent = getppid()};

    for (int i = 0; i <= SHELLS_MAX && about.parent; i++) {
        pid_t pid = about.parent;

        if (!hf_proc_status(pid, &about))
            return if_hidden;
        if (!hf_is_among(about.name, HF_SHELLS))
            return hf_process_is_cron(pid, about.name);
    }
    return false;
}

/* A shell that runs a script has the script's name. */
static bool is_shell(pid_t pid, const char *name)
{
    char link[32], program[PATH_MAX] = "";

    snprintf(link, sizeof(link), "/proc/%d/exe", (int)pid);
    return hf_is_among(name, HF_SHELLS) ||
           (readlink(link, program, sizeof(program) - 1) > 0 &&
            hf_is_among(basename(program), HF_SHELLS " busybox"));
}

/* `pid` is the last of ourselves and the shells above us. The variables alone
 * do not tell, since all descendants of a unit inherit them. */
static bool is_command_of_unit(pid_t pid, const char *name_of_parent)
{
    const char *started = getenv("SYSTEMD_EXEC_PID"); /* since systemd 248 */

    if (started)
        return strtol(started, NULL, 10) == pid;
    return getenv("INVOCATION_ID") && strcmp(name_of_parent, "systemd") == 0;
}

/* If /proc hides cron, or the shell that it started has left us behind with &,
 * cron's unit may still be in the name of our cgroup. */
static void read_cgroup(struct hf_starter *starter)
{
    char text[4096] = "";

    (void)hf_proc_read("/proc/self/cgroup", text, sizeof(text));
    starter->is_anacron |= strstr(text, "/anacron.service") != NULL;
    starter->is_cron |= starter->is_anacron || strstr(text, "/cron.service") ||
                        strstr(text, "/crond.service");
}

struct hf_starter hf_starter_find(void)
{
    const char *trigger = getenv("TRIGGER_UNIT");
    struct hf_starter starter = {.is_timer =
                                     trigger && strstr(trigger, ".timer")};
    pid_t child = getpid(), pid = getppid();
    bool are_shells = true;

    for (int i = 0; pid && !starter.is_hidden && i < ANCESTORS_MAX; i++) {
        struct hf_proc_status about;

        if (!hf_proc_status(pid, &about)) {
            about = (struct hf_proc_status){.name = ""};
            starter.is_hidden = true;
        }
        starter.is_anacron |= strcmp(about.name, "anacron") == 0;
        starter.is_cron |=
            starter.is_anacron || hf_process_is_cron(pid, about.name);
        starter.is_unit |= are_shells && is_command_of_unit(child, about.name);
        are_shells = are_shells && is_shell(pid, about.name);
        child = pid;
        pid = about.parent;
    }
    if (!starter.is_cron)
        read_cgroup(&starter);
    return starter;
}
