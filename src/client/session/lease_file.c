/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates lease files, in which a job can read how long its lease is valid, and
 * removes the files that killed lockrun processes have left; see lease_file.h.
 */
#include "client/session/lease_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/hex.h"

/* /dev/shm is available to every user even without a login session, unlike
 * /run/user. */
#define FOLDER "/dev/shm"
#define PREFIX "holdfast-lease-"
enum { RANDOM_BYTES = 16 };
/* On average, only one in this many runs of lockrun looks for stale files,
 * because that search opens the file of every running job. */
enum { SWEEP_ONE_IN = 64 };

/* Remove a file if it belongs to our user and no process has it locked. */
static void remove_if_stale(struct hf_sys *sys, const char *path)
{
    int fd =
        sys->open(sys, AT_FDCWD, path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, 0);
    struct stat about;

    if (fd < 0)
        return;
    if (sys->fstat(sys, fd, &about) == 0 && about.st_uid == geteuid() &&
        sys->try_lock(sys, fd, HF_LOCK_EXCLUSIVE) == 0)
        (void)sys->unlink(sys, AT_FDCWD, path);
    (void)sys->close(sys, fd);
}

static void remove_stale_files(struct hf_sys *sys)
{
    DIR *folder = opendir(FOLDER);
    const struct dirent *entry;

    while (folder && (entry = readdir(folder))) {
        char path[sizeof(FOLDER "/") + sizeof(entry->d_name)];

        if (strncmp(entry->d_name, PREFIX, sizeof(PREFIX) - 1) != 0)
            continue;
        snprintf(path, sizeof(path), FOLDER "/%s", entry->d_name);
        remove_if_stale(sys, path);
    }
    if (folder)
        closedir(folder);
}

/*
 * The file's name is random, so no other user can have created the file in
 * advance. Another lockrun may mistake our new file for a stale one before we
 * have locked it. We then find the file locked, or already removed, and create
 * a new file.
 */
int hf_lease_file_make(struct hf_lease_file *file, struct hf_sys *sys)
{
    uint8_t random[RANDOM_BYTES];
    char name[2 * RANDOM_BYTES + 1];
    struct stat about;
    int err;

    *file = (struct hf_lease_file){.fd = -1};
    do {
        hf_lease_file_end(file, sys);
        err = sys->random(sys, random, sizeof(random));
        if (err)
            return err;
        hf_hex(random, sizeof(random), name);
        if (asprintf(&file->path, FOLDER "/" PREFIX "%s", name) < 0) {
            file->path = NULL;
            return -ENOMEM;
        }
        file->fd = sys->open(sys, AT_FDCWD, file->path,
                             O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW, 0644);
        err = file->fd < 0 ? file->fd
                           : sys->try_lock(sys, file->fd, HF_LOCK_EXCLUSIVE);
        if (!err)
            err = sys->fstat(sys, file->fd, &about);
    } while (err == -EWOULDBLOCK || (!err && about.st_nlink == 0));
    if (err)
        hf_lease_file_end(file, sys);
    else if (random[0] % SWEEP_ONE_IN == 0)
        remove_stale_files(sys);
    return err;
}

void hf_lease_file_end(struct hf_lease_file *file, struct hf_sys *sys)
{
    if (file->fd >= 0) {
        (void)sys->unlink(sys, AT_FDCWD, file->path);
        (void)sys->close(sys, file->fd);
    }
    free(file->path);
    *file = (struct hf_lease_file){.fd = -1};
}
