/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates the file in which a job can read how long its lease is valid (see
 * state_file.h). The job finds its path in the variable LOCK_STATE. This module
 * is used only with a remote store, because a local store provides such a file
 * itself. The file is in /dev/shm, and the process that created it holds a lock
 * on it. If that process is killed, the file stays until a later run by the
 * same user finds it unlocked and removes it. On average, one of every 64 runs
 * looks for such files.
 */
#ifndef HF_CLIENT_LEASE_FILE_H
#define HF_CLIENT_LEASE_FILE_H

#include "base/sys.h"

struct hf_lease_file {
    int fd;     /* -1 if there is no file */
    char *path; /* NULL if there is no file */
};

/* Create and lock a file with a random name. Returns 0 or -errno. */
int hf_lease_file_make(struct hf_lease_file *file, struct hf_sys *sys);
/* Remove and close the file. This does nothing if there is no file. */
void hf_lease_file_end(struct hf_lease_file *file, struct hf_sys *sys);

#endif
