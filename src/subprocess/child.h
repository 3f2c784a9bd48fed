/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs other programs for lockctl and for the arbiter's set-up commands. If the
 * caller is killed, the programs that it started are killed too.
 */
#ifndef HF_SUBPROCESS_CHILD_H
#define HF_SUBPROCESS_CHILD_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"

#define CHILD_ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

/* How to run a program, and its result. Members that are not needed must be
 * zero. The descriptors are borrowed. */
struct child {
    /* A file for standard input, which is read from its start; 0 for no
     * input. */
    int in;
    /* The descriptor for standard output. If it is 0, child_run puts the start
     * of the output into `text`. */
    int out;
    /* For child_start: the descriptor for standard error; 0 means `out`. */
    int log;
    /* Variables to set: a name, its value, and so on, ending with NULL. */
    const char *const *variables;
    /* The program is part of Holdfast, so look for it next to lockctl before
     * searching PATH. */
    bool is_ours;
    /* Remove the variables of etcd, Holdfast and systemd from the program's
     * environment. */
    bool is_isolated;
    /* The cause of a failure is in the first line of the program's standard
     * error, not in the last. */
    bool explains_first;
    /* Set by child_run: the exit status as in a shell, or -1 if the program was
     * not started. */
    int status;
    char text[4096];
    char messages[4096]; /* Set by child_run: the end of standard error. */
};

/* Runs a program and waits for it. If its exit status is not 0, returns
 * UNAVAILABLE with the last line of its standard error as the message. */
enum hf_err child_run(struct child *child, const char *const *argv,
                      struct hf_error *error);
/* Starts a program without waiting for it. Returns the pid, or -1. */
pid_t child_start(const struct child *child, const char *const *argv);
/*
 * Calls `function` in a child process, and returns its error. The function can
 * change files, but not the caller's memory. After `limit_s` seconds the child
 * is killed, and the error is UNAVAILABLE and says that `what` does not answer.
 */
enum hf_err child_call(enum hf_err (*function)(const void *argument,
                                               struct hf_error *error),
                       const void *argument, const char *what, int limit_s,
                       struct hf_error *error);
/* Kills a child and waits for it. Does nothing unless `pid` is positive. */
void child_stop(pid_t pid);
/* Sets and returns an UNAVAILABLE error for the failed program `name`, with the
 * last line of the file `log` as the message. */
enum hf_err child_explain(const char *name, int log, struct hf_error *error);

/*
 * Creates a file in memory with the `size` bytes of `data`, for secrets that a
 * program is to read or write. The caller closes *fd, which is 0 after an
 * error. Errors: UNAVAILABLE.
 */
enum hf_err child_memory_file(const void *data, size_t size, int *fd,
                              struct hf_error *error);

/* Appends `before` unchanged, and then `text` quoted as one word for a
 * shell. */
void child_add_quoted(struct hf_buf *to, const char *before, const char *text);

#endif
