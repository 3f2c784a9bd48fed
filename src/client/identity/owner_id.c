/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a random id for each user in a file on a tmpfs; see owner_id.h. */
#include "client/identity/owner_id.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/siphash.h"

/* The folders to try, in order. /run/user is not among them because cron jobs
 * do not have it. /dev/shm comes second because a logout can empty it
 * (RemoveIPC in logind.conf), but it is the only tmpfs in most containers. */
static const char *const folders[] = {"/run/lock", "/dev/shm"};

/* Open a folder. Returns its descriptor, or -1 if it is missing or is not on a
 * tmpfs. */
static int open_tmpfs(struct hf_sys *sys, const char *path)
{
    int folder = sys->open(sys, AT_FDCWD, path, O_PATH | O_DIRECTORY, 0);
    uint64_t type;

    if (folder < 0)
        return -1;
    if (!sys->fs_type(sys, folder, &type) && type == TMPFS_MAGIC)
        return folder;
    (void)sys->close(sys, folder);
    return -1;
}

/* Return whether `fd` is a regular file that only our user can access. The
 * check is needed because another user could have created the file before
 * us. */
static bool is_private(struct hf_sys *sys, int fd)
{
    struct stat about;

    return !sys->fstat(sys, fd, &about) && S_ISREG(about.st_mode) &&
           about.st_uid == geteuid() && !(about.st_mode & 077) &&
           about.st_nlink == 1;
}

/* Read the value, writing one first if the file is empty. Concurrent processes
 * need no lock: each appends its own value, and then all use the first value in
 * the file. */
static bool read_or_create(struct hf_sys *sys, int fd,
                           uint8_t value[HF_OWNER_ID_SIZE])
{
    if (sys->pread(sys, fd, value, HF_OWNER_ID_SIZE, 0) == HF_OWNER_ID_SIZE)
        return true;
    /* The file was opened with O_APPEND, so on Linux pwrite appends and ignores
     * the offset. */
    return !sys->random(sys, value, HF_OWNER_ID_SIZE) &&
           sys->pwrite(sys, fd, value, HF_OWNER_ID_SIZE, 0) >= 0 &&
           sys->pread(sys, fd, value, HF_OWNER_ID_SIZE, 0) == HF_OWNER_ID_SIZE;
}

static bool read_value(struct hf_sys *sys, const char *path,
                       uint8_t value[HF_OWNER_ID_SIZE])
{
    int folder = open_tmpfs(sys, path);
    char name[32];
    bool has_value;
    int fd;

    if (folder < 0)
        return false;
    snprintf(name, sizeof(name), "holdfast-owner-%u", (unsigned)geteuid());
    fd = sys->open(sys, folder, name,
                   O_RDWR | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK, 0600);
    (void)sys->close(sys, folder);
    if (fd < 0)
        return false;
    has_value = is_private(sys, fd) && read_or_create(sys, fd, value);
    (void)sys->close(sys, fd);
    return has_value;
}

/* Compute the id from the value in the file and the host name. Two machines can
 * have the same value: a container may share a tmpfs with its host, and a
 * virtual machine may be cloned together with its memory. The host name tells
 * such machines apart. */
static void mix_host_name(const uint8_t value[HF_OWNER_ID_SIZE],
                          uint8_t id[HF_OWNER_ID_SIZE])
{
    struct utsname here = {0};
    uint64_t hash;

    _Static_assert((int)HF_OWNER_ID_SIZE == (int)HF_SIPHASH_KEY_SIZE, "a key");
    (void)uname(&here);
    hash = hf_siphash(value, here.nodename, strlen(here.nodename));
    memcpy(id, value, HF_OWNER_ID_SIZE);
    memcpy(id, &hash, sizeof(hash));
}

void hf_owner_id_read(struct hf_sys *sys, uint8_t id[HF_OWNER_ID_SIZE])
{
    uint8_t value[HF_OWNER_ID_SIZE];

    memset(id, 0, HF_OWNER_ID_SIZE);
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        if (read_value(sys, folders[i], value)) {
            mix_host_name(value, id);
            return;
        }
    }
}
