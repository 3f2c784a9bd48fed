/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cgroup in which a job runs while it holds a lock; see cgroup.h. The path
 * of the cgroup comes from the session file.
 */
#include "store/sqlite/cgroup.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "store/sqlite/session.h"

#define CGROUP2_MAGIC UINT64_C(0x63677270)
/* The prefix of the cgroups that lockrun creates (process/cgroup.c). */
#define PREFIX "/holdfast-"
/*
 * How long to wait for killed processes. They exit at once unless they hang in
 * the kernel. The limit is short because this process keeps the database locked
 * meanwhile, so all other processes wait too.
 */
#define KILL_LIMIT hf_duration_ms(1000)

/*
 * Write the path of the parent directory to `to`. Returns false if the parent
 * is the root, or if its path does not fit.
 */
static bool parent_of(const char *path, char *to, size_t size)
{
    const char *slash = strrchr(path, '/');

    if (!slash || slash == path || (size_t)(slash - path) >= size)
        return false;
    memcpy(to, path, (size_t)(slash - path));
    to[slash - path] = '\0';
    return true;
}

void hf_sqlite_cgroup_identify(struct hf_sqlite *sq, const char *path,
                               struct hf_sqlite_job *job)
{
    char parent[HF_SQLITE_CGROUP_MAX];
    struct stat own;
    struct stat above;

    if (!parent_of(path, parent, sizeof(parent)) ||
        sq->sys->lstat(sq->sys, AT_FDCWD, path, &own) ||
        sq->sys->lstat(sq->sys, AT_FDCWD, parent, &above))
        return;
    job->cgroup_ino = own.st_ino;
    job->cgroup_parent_ino = above.st_ino;
}

static bool is_same_parent(struct hf_sqlite *sq, const char *path,
                           uint64_t parent_ino)
{
    char parent[HF_SQLITE_CGROUP_MAX];
    struct stat about;
    uint64_t magic = 0;
    int fd;

    if (!parent_ino || !parent_of(path, parent, sizeof(parent)))
        return false;
    fd = sq->sys->open(sq->sys, AT_FDCWD, parent,
                       O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
    if (fd < 0)
        return false;
    if (sq->sys->fs_type(sq->sys, fd, &magic) ||
        sq->sys->fstat(sq->sys, fd, &about))
        magic = 0;
    sq->sys->close(sq->sys, fd);
    return magic == CGROUP2_MAGIC && about.st_ino == parent_ino;
}

static int open_file(struct hf_sqlite *sq, const char *path, const char *name,
                     int flags)
{
    char file[HF_SQLITE_CGROUP_MAX + 16];

    snprintf(file, sizeof(file), "%s/%s", path, name);
    return sq->sys->open(sq->sys, AT_FDCWD, file, flags | O_NOFOLLOW, 0);
}

static bool says_empty(struct hf_sqlite *sq, int events)
{
    char text[256];
    ssize_t got = sq->sys->pread(sq->sys, events, text, sizeof(text) - 1, 0);

    /* ENODEV means that the cgroup has been removed, which is possible only if
     * it was empty. */
    if (got < 0)
        return got == -ENODEV;
    text[got] = '\0';
    return strstr(text, "populated 0") != NULL;
}

bool hf_sqlite_cgroup_is_empty(struct hf_sqlite *sq, const char *path,
                               const struct hf_sqlite_job *job)
{
    struct stat about;
    bool is_empty;
    int got;
    int fd;

    if (!job->cgroup_size || !is_same_parent(sq, path, job->cgroup_parent_ino))
        return false;
    got = sq->sys->lstat(sq->sys, AT_FDCWD, path, &about);
    if (got == -ENOENT || (!got && about.st_ino != job->cgroup_ino))
        return true;
    if (got)
        return false;
    fd = open_file(sq, path, "cgroup.events", O_RDONLY);
    if (fd < 0)
        return false;
    is_empty = says_empty(sq, fd);
    sq->sys->close(sq->sys, fd);
    return is_empty;
}

static bool may_be_killed(struct hf_sqlite *sq, const char *path,
                          const struct hf_sqlite_job *job, uid_t uid)
{
    const char *slash = strrchr(path, '/');
    struct stat about;

    return job->cgroup_size && slash &&
           !strncmp(slash, PREFIX, sizeof(PREFIX) - 1) &&
           is_same_parent(sq, path, job->cgroup_parent_ino) &&
           !sq->sys->lstat(sq->sys, AT_FDCWD, path, &about) &&
           about.st_ino == job->cgroup_ino && about.st_uid == uid;
}

static bool wait_until_empty(struct hf_sqlite *sq, int events)
{
    struct hf_sys *sys = sq->sys;
    struct hf_time until = hf_time_add(sys->steady(sys), KILL_LIMIT);
    struct pollfd change = {.fd = events, .events = POLLPRI};

    while (!says_empty(sq, events)) {
        if (hf_time_reached(until, sys->steady(sys)))
            return false;
        hf_sys_poll(sys, &change, 1, until);
    }
    return true;
}

bool hf_sqlite_cgroup_kill(struct hf_sqlite *sq, const char *path,
                           const struct hf_sqlite_job *job,
                           const struct stat *file)
{
    struct hf_sys *sys = sq->sys;
    bool is_empty = true;
    ssize_t put = -1;
    int events;
    int fd = -1;

    if (!may_be_killed(sq, path, job, file->st_uid))
        return true;
    events = open_file(sq, path, "cgroup.events", O_RDONLY);
    /* Do not kill if other users can write the session file. They could have
     * written into it the path of any cgroup that belongs to a job of the
     * file's owner. */
    if (!(file->st_mode & (S_IWGRP | S_IWOTH)))
        fd = open_file(sq, path, "cgroup.kill", O_WRONLY);
    if (fd >= 0) {
        put = sys->pwrite(sys, fd, "1", 1, 0);
        sys->close(sys, fd);
    }
    if (events >= 0) {
        is_empty =
            put > 0 ? wait_until_empty(sq, events) : says_empty(sq, events);
        sys->close(sys, events);
    }
    return is_empty;
}
