/* SPDX-License-Identifier: Apache-2.0 */
/* The history file of `lockctl shell`; see history.h. */
#include "cmd/lockctl/shell/history.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FOLDER "holdfast"
#define NAME "lockctl_history"

/* Whether the file belongs to us, and nobody else can write to it. */
static bool is_ours(const struct stat *about)
{
    return about->st_uid == geteuid() &&
           !(about->st_mode & (S_IWGRP | S_IWOTH));
}

/*
 * Opens the subdirectory `name` of the directory *at, closes *at, and stores
 * the new descriptor in *at. With `is_last`, `name` must not be a symbolic
 * link. Returns 0 or an errno.
 *
 * A missing subdirectory is created only if its parent belongs to us and nobody
 * else can write to the parent. The reason is that under sudo, HOME may still
 * be the calling user's home, and we must not leave files owned by root there.
 */
static int enter_folder(int *at, const char *name, bool is_last)
{
    struct stat about;
    int next = -1;
    int errnum = 0;

    if (fstat(*at, &about))
        errnum = errno;
    else if (is_ours(&about))
        (void)mkdirat(*at, name, 0700);
    if (!errnum) {
        next = openat(*at, name,
                      O_RDONLY | O_DIRECTORY | O_CLOEXEC |
                          (is_last ? O_NOFOLLOW : 0));
        errnum = next < 0 ? errno : 0;
    }
    (void)close(*at);
    *at = next;
    return errnum;
}

/*
 * Opens the directory of the history file. On failure, returns -1 and puts the
 * errno in *errnum. If neither XDG_STATE_HOME nor HOME is an absolute path,
 * returns -1 and sets *errnum to 0.
 */
static int open_folder(struct shell_history *history, int *errnum)
{
    static const char *const below_home[] = {".local", "state", NULL};
    const char *state = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");
    bool has_state = state && *state == '/';
    const char *const *name;
    int folder;

    *errnum = 0;
    if (!has_state && (!home || *home != '/'))
        return -1;
    snprintf(history->path, sizeof(history->path), "%s%s/" FOLDER "/" NAME,
             has_state ? state : home, has_state ? "" : "/.local/state");
    folder = open(has_state ? state : home, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0)
        *errnum = errno;
    for (name = below_home; folder >= 0 && !has_state && *name; name++)
        *errnum = enter_folder(&folder, *name, false);
    if (folder >= 0)
        *errnum = enter_folder(&folder, FOLDER, true);
    return folder;
}

enum hf_err shell_history_open(struct shell_history *history,
                               struct hf_error *error)
{
    struct stat about;
    int errnum;
    int folder;
    int fd;

    memset(history, 0, sizeof(*history));
    folder = open_folder(history, &errnum);
    if (folder < 0 && errnum == 0)
        return HF_ERR_OK;
    if (folder < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                  "no history is kept: %.300s", history->path);
    /* Do not block if the file is a FIFO, and do not follow a symbolic link. */
    fd = openat(folder, NAME,
                O_RDWR | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK |
                    O_CLOEXEC,
                0600);
    errnum = errno;
    (void)close(folder);
    if (fd < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                  "no history is kept: %.300s", history->path);
    if (fstat(fd, &about) || !S_ISREG(about.st_mode) || !is_ours(&about) ||
        fchmod(fd, 0600)) {
        (void)close(fd);
        return hf_error_set(error, HF_ERR_DENIED,
                            "no history is kept: %.300s is not a regular file "
                            "that only you can write",
                            history->path);
    }
    history->file = fdopen(fd, "a+");
    if (!history->file) {
        (void)close(fd);
        return hf_error_set(error, HF_ERR_NOMEM,
                            "out of memory for the history");
    }
    (void)fseek(history->file, 0, SEEK_SET);
    return HF_ERR_OK;
}

bool shell_history_next(struct shell_history *history, char **buffer,
                        size_t *size)
{
    ssize_t got;

    if (!history->file)
        return false;
    got = getline(buffer, size, history->file);
    if (got < 0)
        return false;
    if (got > 0 && (*buffer)[got - 1] == '\n')
        (*buffer)[got - 1] = '\0';
    history->lines++;
    return true;
}

/*
 * Drops the older half of the history. The file is rewritten in place, because
 * other shells may have it open. Lines that they add in the meantime may be
 * lost.
 */
static void drop_older_half(struct shell_history *history)
{
    size_t skip = history->lines - HISTORY_LINES_MAX / 2;
    char *line = NULL;
    char *kept = NULL;
    size_t kept_size = 0;
    size_t size = 0;
    FILE *to = open_memstream(&kept, &kept_size);

    (void)fseek(history->file, 0, SEEK_SET);
    while (to && getline(&line, &size, history->file) > 0) {
        if (skip > 0)
            skip--;
        else
            (void)fputs(line, to);
    }
    free(line);
    if (to && fclose(to) == 0 && ftruncate(fileno(history->file), 0) == 0) {
        (void)fwrite(kept, 1, kept_size, history->file);
        history->lines = HISTORY_LINES_MAX / 2;
    }
    free(kept);
}

void shell_history_add(struct shell_history *history, const char *line)
{
    if (!history->file)
        return;
    if (fprintf(history->file, "%s\n", line) > 0)
        history->lines++;
    if (history->lines > HISTORY_LINES_MAX)
        drop_older_half(history);
    (void)fflush(history->file);
}

void shell_history_close(struct shell_history *history)
{
    if (history->file)
        (void)fclose(history->file);
    history->file = NULL;
}
