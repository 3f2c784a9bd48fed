/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockfence held: tells a job whether its lease is still valid. It reads only
 * the state file that lockrun keeps for the job (LOCK_STATE) and a clock. Jobs
 * call it in tight loops, so it opens no store and no configuration, and a test
 * counts its system calls.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/token.h"
#include "client/session/state_file.h"
#include "cmd/lockfence/frame.h"

enum { HELD = 0, NOT_HELD = 1, CANNOT_TELL = 2 };

static int cannot_tell(const struct lockfence_run *run, const char *why)
{
    if (!run->options->quiet)
        frame_warn(why);
    return CANNOT_TELL;
}

/*
 * Whether the token in the state file differs from this process's LOCK_TOKEN.
 * If it does, the file describes another acquisition, and says nothing about
 * our lease.
 */
static bool is_of_other_grant(const struct hf_state_file *state)
{
    const char *text = getenv("LOCK_TOKEN");
    uint64_t token;

    return text && hf_token_parse(text, strlen(text), &token) &&
           token != state->token;
}

static int answer_from_state(const struct lockfence_run *run,
                             const struct hf_state_file *state)
{
    struct hf_sys *sys = run->sys;
    struct hf_time now;
    struct hf_time needed_until;
    uint8_t boot[HF_BOOT_ID_SIZE];

    if (state->state != HF_STATE_HELD && state->state != HF_STATE_DOUBT)
        return NOT_HELD;
    if (state->counts_suspension)
        hf_sys_count_suspension(sys);
    now = sys->steady(sys);
    if (sys->boot_id(sys, boot) < 0)
        return cannot_tell(
            run, "cannot read the boot id (/proc/sys/kernel/random/boot_id)");
    if (memcmp(boot, state->boot_id, sizeof(boot)) != 0 ||
        is_of_other_grant(state))
        return NOT_HELD;
    needed_until = hf_time_add(now, run->options->held.margin.duration);
    return hf_time_reached(state->deadline, needed_until) ? NOT_HELD : HELD;
}

/*
 * Find an open descriptor that this process has inherited from the job, and
 * that refers to the deleted file `path`. Returns -1 if there is none.
 */
static int find_deleted(const char *path)
{
    DIR *folder = opendir("/proc/self/fd");
    const struct dirent *entry;
    size_t size = strlen(path);
    int found = -1;

    while (folder && found < 0 && (entry = readdir(folder))) {
        char link[PATH_MAX];
        ssize_t length =
            readlinkat(dirfd(folder), entry->d_name, link, sizeof(link) - 1);

        if (length < 0)
            continue;
        link[length] = '\0';
        if (!strncmp(link, path, size) && !strcmp(link + size, " (deleted)"))
            found = (int)strtol(entry->d_name, NULL, 10);
    }
    if (folder)
        closedir(folder);
    return found;
}

static bool has_folder(const char *path)
{
    const char *slash = strrchr(path, '/');
    char folder[PATH_MAX];

    snprintf(folder, sizeof(folder), "%.*s", slash ? (int)(slash - path) : 0,
             path);
    return !folder[0] || !access(folder, F_OK);
}

/*
 * Return the exit status for the case that the state file is missing. Usually
 * lockrun has removed it because the lease has ended. But a cleanup program may
 * also have removed it; for example, systemd removes a user's files from
 * /dev/shm when the user logs out. So the answer is "cannot tell" in two cases.
 * In the first, we have inherited a descriptor of the deleted file, and the
 * file still shows a valid lease. In the second, we have no such descriptor,
 * and the file's whole directory is gone. In all other cases, the answer is
 * "not held".
 */
static int answer_without_file(const struct lockfence_run *run,
                               const char *path)
{
    int fd = find_deleted(path);
    struct hf_state_file state;
    bool is_over;

    if (fd < 0)
        is_over = has_folder(path);
    else
        is_over = hf_state_file_read(run->sys, fd, &state, NULL) ||
                  answer_from_state(run, &state) != HELD;

    if (is_over)
        return NOT_HELD;
    return cannot_tell(run, "cannot tell: somebody has deleted the file that "
                            "LOCK_STATE names. lockrun creates it again when "
                            "it renews the lease");
}

static int answer_held(const struct lockfence_run *run)
{
    const char *path = getenv("LOCK_STATE");
    struct hf_sys *sys = run->sys;
    struct hf_error error;
    struct hf_state_file state;
    int answer;
    int fd;

    if (!path || !path[0])
        return cannot_tell(
            run,
            "cannot tell: LOCK_STATE is not set. Either lockrun did not start "
            "this job, or it could not write to /dev/shm, "
            "or something in between dropped the environment (sudo: "
            "--preserve-env=LOCK_TOKEN,LOCK_KEY,LOCK_SESSION,LOCK_STATE; ssh: "
            "not possible from another host; docker exec: -e LOCK_STATE, and "
            "the directory of the file as a volume)");
    /* With O_NONBLOCK, a FIFO of that name cannot block the open. */
    fd = sys->open(sys, AT_FDCWD, path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0);
    if (fd == -ENOENT)
        return answer_without_file(run, path);
    if (fd < 0) {
        hf_error_set_errno(&error, HF_ERR_UNAVAILABLE, -fd,
                           "LOCK_STATE: %.300s", path);
        return cannot_tell(run, error.text);
    }
    if (hf_state_file_read(sys, fd, &state, &error))
        answer = cannot_tell(run, error.text);
    else
        answer = answer_from_state(run, &state);
    sys->close(sys, fd);
    return answer;
}

enum hf_err command_held(const struct lockfence_run *run)
{
    *run->answer = answer_held(run);
    return HF_ERR_OK;
}
