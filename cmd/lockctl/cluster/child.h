/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs other programs for the cluster commands, and gives them a private
 * folder. Neither outlives lockctl, however that ends. All calls block.
 */
#ifndef LOCKCTL_CLUSTER_CHILD_H
#define LOCKCTL_CLUSTER_CHILD_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"

#define CHILD_ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Start with zeros. Descriptors are borrowed. */
struct child {
    int in;           /* a file, read from its start; 0: no input */
    int out;          /* 0: child_run puts the start of the output in `text` */
    bool is_ours;     /* of Holdfast: look near lockctl before PATH */
    bool is_isolated; /* without the variables of etcd and Holdfast */
    int status;       /* of child_run; as in a shell; -1: not started */
    char text[4096];
};

/* Error: UNAVAILABLE unless the status is 0, with the program's last words. */
enum hf_err child_run(struct child *child, const char *const *argv,
                      struct hf_error *error);
/* Do not wait. Both outputs go to `child->out`. Returns the pid, or -1. */
pid_t child_start(const struct child *child, const char *const *argv);
/* Kill it and wait for that. Does nothing unless `pid` is above 0. */
void child_stop(pid_t pid);
/* UNAVAILABLE, with the last line of the file `log`. */
enum hf_err child_explain(const char *name, int log, struct hf_error *error);

/* Append `before`, and `text` as one word for a shell. */
void child_add_quoted(struct hf_buf *to, const char *before, const char *text);

/* Room for a path in the folder, or for an option with such a path. */
enum { SCRATCH_PATH_SIZE = 512 };

/* A folder with mode 0700 in TMPDIR or /var/tmp. Start with zeros. */
struct scratch {
    char path[SCRATCH_PATH_SIZE / 2];
    pid_t cleaner;
    int pipe;
};

/* Error: UNAVAILABLE. */
enum hf_err scratch_init(struct scratch *scratch, struct hf_error *error);
void scratch_clear(struct scratch *scratch);

#endif
