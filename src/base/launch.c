/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, starts and waits for Holdfast's other programs; see base/launch.h. */
#include "base/launch.h"

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static bool find_sibling(const char *name, char path[PATH_MAX])
{
    char *slash = hf_own_path(path) ? strrchr(path, '/') : NULL;

    if (!slash || strlen(path) + strlen(name) >= PATH_MAX)
        return false;
    memcpy(slash + 1, name, strlen(name) + 1);
    return access(path, X_OK) == 0;
}

bool hf_own_path(char path[PATH_MAX])
{
    ssize_t size = readlink("/proc/self/exe", path, PATH_MAX - 1);
    char *suffix;

    if (size < 0)
        return false;
    path[size] = '\0';
    suffix = strrchr(path, ' ');
    if (suffix && strcmp(suffix, " (deleted)") == 0)
        *suffix = '\0';
    return true;
}

const char *hf_helper_path(const char *name, char path[PATH_MAX])
{
    if (!find_sibling(name, path))
        snprintf(path, PATH_MAX, "%s/%s", HELPER_FOLDER, name);
    return path;
}

void hf_exec_tool(const char *const *argv)
{
    char *const *words = (char *const *)(uintptr_t)argv;
    char path[PATH_MAX];

    if (find_sibling(argv[0], path))
        execv(path, words);
    execvp(argv[0], words);
}

int hf_wait_child(pid_t child)
{
    int status;

    if (TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) < 0)
        return -1;
    return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}
