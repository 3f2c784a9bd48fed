/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Provides a private scratch folder for the files of a cluster command. A
 * helper process removes the folder, even if lockctl is killed.
 */
#ifndef HF_SUBPROCESS_SCRATCH_H
#define HF_SUBPROCESS_SCRATCH_H

#include <sys/types.h>

#include "base/err.h"

/* The size of a buffer for a path in the scratch folder, or for an option that
 * contains such a path. */
enum { SCRATCH_PATH_SIZE = 512 };

/* A temporary folder with mode 0700 in TMPDIR or /var/tmp. Initialise the
 * struct to all zero. */
struct scratch {
    char path[SCRATCH_PATH_SIZE / 2];
    pid_t cleaner; /* the process that removes the folder */
    int pipe;      /* the cleaner acts when this is closed */
};

/* Creates the folder and starts its cleaner. Errors: UNAVAILABLE. */
enum hf_err scratch_init(struct scratch *scratch, struct hf_error *error);
/* Opens the file `name` in the folder for reading and writing, and creates it
 * if necessary. The caller closes *fd. Errors: UNAVAILABLE. */
enum hf_err scratch_open(const struct scratch *scratch, const char *name,
                         int *fd, struct hf_error *error);
/* Removes the folder, and waits until that is done. Does nothing if
 * scratch_init has not succeeded. */
void scratch_clear(struct scratch *scratch);

#endif
