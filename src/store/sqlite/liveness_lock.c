/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Liveness locks let a process that finds an outdated database see that running
 * jobs rely on newer data; see liveness_lock.h. A handle whose leases have keys
 * holds read locks on two bytes of the store's directory, and on two bytes of
 * its parent. One offset encodes the revision that the handle relies on, and
 * the other its longest TTL. All users and containers see these locks, whatever
 * happens to the files.
 */
#include "store/sqlite/liveness_lock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/proc.h"
#include "store/sqlite/embedded.h"

enum level { FOLDER, PARENT };

/* The offsets for TTLs begin above the highest possible revision. */
#define TTL_AT HF_DB_REVISION_END
/*
 * The longest TTL that a lock can show. The limit is lower for the parent
 * directory, because usually every user can lock that directory, and could fake
 * a long TTL in this way.
 */
static const uint64_t ttl_max_ms[] = {[FOLDER] = 86400000, [PARENT] = 3600000};

static int open_level(struct hf_sqlite *sq, enum level level)
{
    return sq->sys->open(sq->sys, sq->folder_fd, level == PARENT ? ".." : ".",
                         O_RDONLY | O_DIRECTORY, 0);
}

/*
 * Return the first offset of this store's locks. Several stores may share a
 * directory, so the offsets are divided into 32768 ranges, and a hash of the
 * store's name selects one range.
 */
static uint64_t base_of(const struct hf_sqlite *sq, enum level level)
{
    const char *name = sq->paths.name;

    if (level == PARENT)
        name =
            sq->db.path + (strrchr(sq->paths.folder, '/') - sq->paths.folder);
    return hf_db_checksum(name, strlen(name), 4) >> 49 << 48;
}

static int lock_byte(int fd, uint64_t at)
{
    struct flock lock = {.l_type = F_RDLCK, .l_start = (off_t)at, .l_len = 1};

    return fcntl(fd, F_OFD_SETLK, &lock) ? -errno : 0;
}

/*
 * Lock the byte for `revision` and the byte for `ttl_ms`, in the store's
 * directory or in its parent. Returns the descriptor that holds the locks, or
 * -errno.
 */
static int lock_level(struct hf_sqlite *sq, enum level level, uint64_t revision,
                      uint64_t ttl_ms)
{
    uint64_t base = base_of(sq, level);
    int fd = open_level(sq, level);
    int got;

    if (fd < 0)
        return fd;
    if (ttl_ms > ttl_max_ms[level])
        ttl_ms = ttl_max_ms[level];
    got = lock_byte(fd, base + TTL_AT + ttl_ms);
    if (!got)
        got = lock_byte(fd, base + revision);
    if (got)
        sq->sys->close(sq->sys, fd);
    return got ? got : fd;
}

bool hf_sqlite_liveness_lock(struct hf_sqlite *sq, uint64_t revision,
                             int64_t ttl_ms)
{
    int folder = lock_level(sq, FOLDER, revision, (uint64_t)ttl_ms);
    int parent;

    if (folder < 0)
        return hf_sqlite_check_call(&sq->db, folder, "lock", sq->paths.folder);
    /* A failure here is ignored, because we may not be allowed to read the
     * parent. */
    parent = lock_level(sq, PARENT, revision, (uint64_t)ttl_ms);
    hf_sqlite_liveness_unlock(sq);
    sq->liveness_fds[FOLDER] = folder;
    sq->liveness_fds[PARENT] = parent;
    sq->liveness = revision;
    return true;
}

void hf_sqlite_liveness_unlock(struct hf_sqlite *sq)
{
    for (int level = FOLDER; sq->liveness && level <= PARENT; level++) {
        if (sq->liveness_fds[level] >= 0)
            sq->sys->close(sq->sys, sq->liveness_fds[level]);
    }
    sq->liveness = 0;
}

/*
 * Return the highest n, with 0 < n < end, for which the byte at + n is locked,
 * or 0 if there is none. The kernel only tells whether a range contains any
 * lock, so this is a binary search. If a query fails, its range counts as
 * locked.
 */
static uint64_t highest_locked(struct hf_sqlite *sq, enum level level,
                               uint64_t at, uint64_t end)
{
    int fd = level == PARENT ? open_level(sq, PARENT) : sq->folder_fd;
    uint64_t low = 0;

    at += base_of(sq, level);
    while (fd >= 0 && low + 1 < end) {
        uint64_t from = low ? low + (end - low) / 2 : 1;
        struct flock lock = {.l_type = F_WRLCK,
                             .l_start = (off_t)(at + from),
                             .l_len = (off_t)(end - from)};

        if (fcntl(fd, F_OFD_GETLK, &lock) || lock.l_type != F_UNLCK)
            low = from;
        else
            end = from;
    }
    if (level == PARENT && fd >= 0)
        sq->sys->close(sq->sys, fd);
    return low;
}

uint64_t hf_sqlite_live_revision(struct hf_sqlite *sq, bool above, uint64_t end)
{
    uint64_t folder = highest_locked(sq, FOLDER, 0, end);
    uint64_t parent = above ? highest_locked(sq, PARENT, 0, end) : 0;

    return folder > parent ? folder : parent;
}

/* ---- ignoring the locks of other users ---- */

/* The inode number of the PID namespace in which all processes are visible. */
#define INITIAL_PID_NAMESPACE 0xeffffffcU

/*
 * The state of a search in /proc for the highest n < end for which a process of
 * our user has locked the byte at + n.
 */
struct proc_search {
    uint64_t at;
    uint64_t end;
    uint64_t most; /* the highest n that any process has locked */
    ino_t ino;     /* the inode number of the locked directory */
    uint64_t found;
    long pid; /* the process being examined, or 0 before the first */
};

/*
 * Handle an error while examining a process. If the process still exists, we
 * cannot rule out that it holds a liveness lock. To be safe, we then assume
 * that it holds the lock with the highest offset. EACCES is an exception,
 * because most machines have processes that even their own user cannot examine,
 * such as ssh-agent. After EACCES the process is ignored, unless its name
 * contains "lockrun" or cannot be read.
 */
static void handle_search_error(struct proc_search *search, int errnum)
{
    struct hf_proc_status about;

    if (errnum == EACCES && hf_proc_status((pid_t)search->pid, &about) &&
        !strstr(about.name, "lockrun"))
        return;
    if (errnum && errnum != ENOENT && errnum != ESRCH)
        search->found = search->most;
}

/*
 * Return the next numeric entry of a directory in /proc, or -1 if there is none
 * or the search is finished.
 */
static long next_number(struct proc_search *search, DIR *folder)
{
    while (search->found < search->most) {
        const struct dirent *entry;

        errno = 0;
        entry = readdir(folder);
        if (!entry) {
            handle_search_error(search, errno);
            break;
        }
        if (entry->d_name[0] >= '0' && entry->d_name[0] <= '9')
            return strtol(entry->d_name, NULL, 10);
    }
    return -1;
}

static bool is_our_folder(const struct proc_search *search, long pid, long fd)
{
    struct stat about;
    char path[64];

    snprintf(path, sizeof(path), "/proc/%ld/fd/%ld", pid, fd);
    return stat(path, &about) ? errno != ENOENT : about.st_ino == search->ino;
}

static void search_descriptor(struct proc_search *search, long pid, long fd)
{
    char path[64];
    char text[512];
    const char *next;
    ssize_t got;

    snprintf(path, sizeof(path), "/proc/%ld/fdinfo/%ld", pid, fd);
    got = hf_proc_read(path, text, sizeof(text));
    if (got < 0) {
        handle_search_error(search, (int)-got);
        return;
    }
    /* Another user could lock the directory, and then run a setuid program of
     * our user that inherits the descriptor. The lock would then seem to be
     * ours. But a descriptor is inherited only if it lacks O_CLOEXEC, and the
     * descriptors of real liveness locks always have that flag. So ignore
     * descriptors without it. */
    next = strstr(text, "flags:");
    if (!next || !(strtoul(next + strlen("flags:"), NULL, 8) & O_CLOEXEC))
        return;
    /* The lines have the form "lock: N: OFDLCK ADVISORY READ -1
     * MAJOR:MINOR:INODE START END". INODE is not used, because on overlayfs it
     * may differ from what stat(2) reports. */
    while ((next = strstr(next + 1, "OFDLCK "))) {
        const char *last = memrchr(next, ' ', strcspn(next, "\n"));
        uint64_t n = last ? strtoull(last, NULL, 10) - search->at : 0;

        if (n < search->end && n > search->found &&
            is_our_folder(search, pid, fd))
            search->found = n;
    }
}

static void search_process(struct proc_search *search, long pid)
{
    struct stat about;
    char path[64];
    DIR *folder;
    long fd;

    search->pid = pid;
    snprintf(path, sizeof(path), "/proc/%ld", pid);
    if (!stat(path, &about) && about.st_uid != geteuid())
        return;
    snprintf(path, sizeof(path), "/proc/%ld/fdinfo", pid);
    folder = opendir(path);
    if (!folder) {
        handle_search_error(search, errno);
        return;
    }
    while ((fd = next_number(search, folder)) >= 0)
        search_descriptor(search, pid, fd);
    closedir(folder);
}

/*
 * Like highest_locked, but ignore locks that are known to belong to other
 * users. Anybody who can read a directory can lock it, and a lock does not show
 * its owner. But a store that is not shared with a group has only one user. So
 * if we can see all processes of that user and none of them holds a given lock,
 * that lock belongs to another user.
 */
static uint64_t highest_of_ours(struct hf_sqlite *sq, enum level level,
                                uint64_t at, uint64_t end)
{
    struct proc_search search = {.at = base_of(sq, level) + at,
                                 .end = end,
                                 .most = highest_locked(sq, level, at, end)};
    struct stat about;
    DIR *folder;

    if (!search.most || sq->group || stat("/proc/self/ns/pid", &about) ||
        about.st_ino != INITIAL_PID_NAMESPACE ||
        sq->sys->lstat(sq->sys, sq->folder_fd, level == PARENT ? ".." : ".",
                       &about) ||
        !(about.st_mode & (S_IRGRP | S_IROTH)))
        return search.most;
    search.ino = about.st_ino;
    folder = opendir("/proc");
    if (!folder)
        return search.most;
    /* A holder moves its liveness lock by locking a new descriptor and closing
     * the old one. A single pass that runs at that moment could miss both, so
     * search twice. */
    for (int round = 0; round < 2; round++) {
        long pid;

        rewinddir(folder);
        while ((pid = next_number(&search, folder)) >= 0)
            search_process(&search, pid);
    }
    closedir(folder);
    return search.found;
}

uint64_t hf_sqlite_trusted_revision(struct hf_sqlite *sq, bool above)
{
    uint64_t folder = highest_of_ours(sq, FOLDER, 0, HF_DB_REVISION_END);
    uint64_t parent =
        above ? highest_of_ours(sq, PARENT, 0, HF_DB_REVISION_END) : 0;

    return folder > parent ? folder : parent;
}

int64_t hf_sqlite_trusted_ttl_ms(struct hf_sqlite *sq)
{
    uint64_t folder =
        highest_of_ours(sq, FOLDER, TTL_AT, ttl_max_ms[FOLDER] + 1);
    uint64_t parent =
        highest_of_ours(sq, PARENT, TTL_AT, ttl_max_ms[PARENT] + 1);

    return (int64_t)(folder > parent ? folder : parent);
}

uint64_t hf_sqlite_parent_ino(struct hf_sqlite *sq)
{
    int fd = open_level(sq, PARENT);
    struct stat about;
    int got;

    if (fd < 0)
        return 0;
    got = sq->sys->fstat(sq->sys, fd, &about);
    sq->sys->close(sq->sys, fd);
    return got ? 0 : about.st_ino;
}
