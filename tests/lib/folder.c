/* SPDX-License-Identifier: Apache-2.0 */
/* Temporary directories for tests; see folder.h. */
#include "tests/lib/folder.h"

#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"

char *folder_new(void)
{
    const char *base = getenv("TMPDIR");
    struct timespec now;
    char *parent;
    char *path;

    /*
     * The pid and the time make the name unique, since one process cannot
     * create two directories in the same nanosecond.
     */
    clock_gettime(CLOCK_MONOTONIC, &now);
    if (asprintf(&parent, "%s/hf-test-%d-%lld%09ld",
                 base && *base ? base : "/tmp", (int)getpid(),
                 (long long)now.tv_sec, now.tv_nsec) < 0)
        parent = NULL;
    hf_assert(parent != NULL && mkdir(parent, 0700) == 0);
    hf_assert(chmod(parent, 0755) == 0);
    if (asprintf(&path, "%s/d", parent) < 0)
        path = NULL;
    hf_assert(path != NULL && mkdir(path, 0700) == 0);
    free(parent);
    return path;
}

static int remove_one(const char *path, const struct stat *about, int flag,
                      struct FTW *place)
{
    (void)about;
    (void)flag;
    (void)place;
    return remove(path);
}

void folder_remove(const char *path)
{
    if (nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) != 0)
        fprintf(stderr, "cannot remove %s: %s\n", path, strerror(errno));
}

void folder_free(char *path)
{
    folder_remove(dirname(path));
    free(path);
}

unsigned int folder_count(const char *path)
{
    DIR *folder = opendir(path);
    unsigned int count = 0;

    hf_assert(folder != NULL);
    while (readdir(folder))
        count++;
    closedir(folder);
    return count;
}
