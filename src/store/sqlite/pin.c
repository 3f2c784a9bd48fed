/* SPDX-License-Identifier: Apache-2.0 */
#include "store/sqlite/pin.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

enum level { FOLDER, PARENT };

/* TTLs have the offsets that revisions never reach. */
#define TTL_AT HF_SQLITE_REVISION_END
/* Usually everybody can lock the parent, so less is believed there. */
static const uint64_t ttl_max_ms[] = {[FOLDER] = 86400000, [PARENT] = 3600000};

static int open_level(struct hf_sqlite *sq, enum level level)
{
    return sq->sys->open(sq->sys, sq->folder_fd, level == PARENT ? ".." : ".",
                         O_RDONLY | O_DIRECTORY, 0);
}

/* Stores may share a directory: the name selects one of 32768 ranges. */
static uint64_t base_of(const struct hf_sqlite *sq, enum level level)
{
    const char *name = sq->place.name;

    if (level == PARENT)
        name = sq->place.path +
               (strrchr(sq->place.folder, '/') - sq->place.folder);
    return hf_sqlite_sum(name, strlen(name), 4) >> 49 << 48;
}

static int lock_byte(int fd, uint64_t at)
{
    struct flock lock = {.l_type = F_RDLCK, .l_start = (off_t)at, .l_len = 1};

    return fcntl(fd, F_OFD_SETLK, &lock) ? -errno : 0;
}

/* Returns the descriptor that has the locks, or -errno. */
static int pin_level(struct hf_sqlite *sq, enum level level, uint64_t revision,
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

enum hf_err hf_sqlite_pin(struct hf_sqlite *sq, uint64_t revision,
                          int64_t ttl_ms, struct hf_error *error)
{
    int folder = pin_level(sq, FOLDER, revision, (uint64_t)ttl_ms);
    int parent;

    if (folder < 0)
        return hf_sqlite_place_error(error, -folder, "lock", sq->place.folder,
                                     "");
    /* We may not be allowed to read it. */
    parent = pin_level(sq, PARENT, revision, (uint64_t)ttl_ms);
    hf_sqlite_unpin(sq);
    sq->pin_fds[FOLDER] = folder;
    sq->pin_fds[PARENT] = parent;
    sq->pinned = revision;
    return HF_ERR_OK;
}

void hf_sqlite_unpin(struct hf_sqlite *sq)
{
    for (int level = FOLDER; sq->pinned && level <= PARENT; level++) {
        if (sq->pin_fds[level] >= 0)
            sq->sys->close(sq->sys, sq->pin_fds[level]);
    }
    sq->pinned = 0;
}

/* The highest n, 0 < n < end, for which byte at + n is locked; 0: none. The
 * kernel only tells whether a range has any lock, so bisect. What it does not
 * answer counts as locked. */
static uint64_t highest(struct hf_sqlite *sq, enum level level, uint64_t at,
                        uint64_t end)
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

uint64_t hf_sqlite_pinned(struct hf_sqlite *sq, bool above, uint64_t end)
{
    uint64_t folder = highest(sq, FOLDER, 0, end);
    uint64_t parent = above ? highest(sq, PARENT, 0, end) : 0;

    return folder > parent ? folder : parent;
}

int64_t hf_sqlite_pinned_ttl_ms(struct hf_sqlite *sq)
{
    uint64_t folder = highest(sq, FOLDER, TTL_AT, ttl_max_ms[FOLDER] + 1);
    uint64_t parent = highest(sq, PARENT, TTL_AT, ttl_max_ms[PARENT] + 1);

    return (int64_t)(folder > parent ? folder : parent);
}

uint64_t hf_sqlite_pin_parent(struct hf_sqlite *sq)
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
