/* SPDX-License-Identifier: Apache-2.0 */
/* Provides a scratch folder; see scratch.h. */
#include "subprocess/scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/launch.h"

/*
 * The cleaner is a shell that removes the folder when its pipe from lockctl is
 * closed, which also happens if lockctl is killed. The cleaner tries a second
 * time if necessary, because the children of a killed lockctl may still be
 * writing files for a moment.
 */
enum hf_err scratch_init(struct scratch *scratch, struct hf_error *error)
{
    const char *top = getenv("TMPDIR");
    int ends[2];

    if (!top || *top != '/')
        top = "/var/tmp";
    snprintf(scratch->path, sizeof(scratch->path), "%s/lockctl.XXXXXX", top);
    if (pipe2(ends, O_CLOEXEC))
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot make a pipe");
    if (!mkdtemp(scratch->path)) {
        (void)hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                 "cannot make a folder in %s (TMPDIR)", top);
        close(ends[0]);
        close(ends[1]);
        return error->code;
    }
    scratch->cleaner = fork();
    if (scratch->cleaner == 0) {
        if (setsid() >= 0 && dup2(ends[0], STDIN_FILENO) >= 0)
            execl("/bin/sh", "sh", "-c",
                  "trap '' TERM; read -r line; rm -rf \"$0\" 2>/dev/null || "
                  "{ sleep 2; rm -rf \"$0\"; }",
                  scratch->path, (char *)NULL);
        _exit(127);
    }
    close(ends[0]);
    scratch->pipe = ends[1];
    if (scratch->cleaner > 0)
        return HF_ERR_OK;
    close(ends[1]);
    (void)rmdir(scratch->path);
    return hf_error_set(error, HF_ERR_UNAVAILABLE, "cannot start a process");
}

enum hf_err scratch_open(const struct scratch *scratch, const char *name,
                         int *fd, struct hf_error *error)
{
    char path[SCRATCH_PATH_SIZE];

    snprintf(path, sizeof(path), "%s/%s", scratch->path, name);
    *fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (*fd < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot open %s", path);
    return HF_ERR_OK;
}

void scratch_clear(struct scratch *scratch)
{
    if (scratch->cleaner <= 0)
        return;
    close(scratch->pipe);
    (void)hf_wait_child(scratch->cleaner);
    scratch->cleaner = 0;
}
