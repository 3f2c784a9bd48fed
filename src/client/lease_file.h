/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A file for LOCK_STATE (state_file.h) if the store has none on this machine.
 * It is in memory, its owner holds a lock on it, and files whose owner was
 * killed are removed by a later run of the same user.
 */
#ifndef HF_CLIENT_LEASE_FILE_H
#define HF_CLIENT_LEASE_FILE_H

#include "base/sys.h"

struct hf_lease_file {
    int fd;     /* -1: none */
    char *path; /* NULL: none */
};

/* Returns 0 or -errno. */
int hf_lease_file_make(struct hf_lease_file *file, struct hf_sys *sys);
/* Remove the file. Does nothing if there is none. */
void hf_lease_file_end(struct hf_lease_file *file, struct hf_sys *sys);

#endif
