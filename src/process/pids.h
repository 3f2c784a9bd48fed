/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A set of process ids, in which tree.c and cgroup.c collect the processes of a
 * job.
 */
#ifndef HF_PROCESS_PIDS_H
#define HF_PROCESS_PIDS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Linux has at most this many processes, because pids are below 2^22. */
enum { PIDS_MAX = 1 << 22 };

struct pids {
    /* The pids in the order in which they were added. pids_remove changes the
     * order. */
    pid_t *list;
    size_t count;
    size_t room;
    /* Some pids are missing, because memory or descriptors ran out, or because
     * a list in /proc or in a cgroup was too long to be read whole. */
    bool is_incomplete;
};

/*
 * Adds a pid to the set; an all-zero struct is an empty set. Does nothing if
 * the pid is already there or is not positive. Sets `is_incomplete` if memory
 * runs out.
 */
void pids_add(struct pids *pids, pid_t pid);
/* Returns whether the pid is in the set. */
bool pids_has(const struct pids *pids, pid_t pid);
/* Returns whether each pid of `others` is in `pids`. */
bool pids_has_all(const struct pids *pids, const struct pids *others);
/* Removes a pid, if it is in the set. The last pid takes its place in
 * `list`. */
void pids_remove(struct pids *pids, pid_t pid);
/* Adds the pids in `text`, separated by blanks or newlines. */
void pids_add_text(struct pids *pids, const char *text);
/*
 * Call this when a source of pids could not be read. Sets `is_incomplete` if
 * the errno value `errnum` means that memory or descriptors ran out. Any other
 * error is taken to mean that the source is gone, or is hidden from us.
 */
void pids_note_error(struct pids *pids, int errnum);
/*
 * Adds the pids that a file lists; `dir` and `path` are as for openat(2). Reads
 * at most 64 KiB, and sets `is_incomplete` if the file fills that space.
 * Returns false if the file cannot be read, after calling pids_note_error.
 */
bool pids_add_file(struct pids *pids, int dir, const char *path);
/* Frees the memory and leaves an empty set. */
void pids_clear(struct pids *pids);

#endif
