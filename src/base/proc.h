/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads /proc: small files, and what the kernel says about a process. The
 * process ids in /proc are those of the pid namespace in which it was mounted.
 * Use those ids only if hf_proc_is_ours returns true; otherwise the same number
 * means different processes in /proc and in our own namespace.
 */
#ifndef HF_BASE_PROC_H
#define HF_BASE_PROC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

/*
 * Read up to `room` - 1 bytes of a file, and add a NUL. Returns the number of
 * bytes, or -errno.
 */
ssize_t hf_proc_read(const char *path, char *to, size_t room);

/* Like hf_proc_read, with `path` relative to the directory `dir`. */
ssize_t hf_proc_read_at(int dir, const char *path, char *to, size_t room);

/* Return whether /proc is mounted and shows our own pid namespace. */
bool hf_proc_is_ours(void);

struct hf_proc_status {
    /* The state of the first thread, as in ps(1): R S D T t Z X I. */
    char state;
    bool is_over; /* all threads have exited */
    /*
     * The first thread has exited, is exiting, or has a SIGKILL pending, so it
     * runs no more of the program's code. Other threads may go on running.
     */
    bool is_thread_ending;
    pid_t parent;
    uint64_t start; /* the start time, in clock ticks since boot */
    char name[64];  /* the program's name, as truncated by the kernel */
};

/*
 * Read the state of a process. `pid` may also be the id of any thread; `state`
 * and `is_thread_ending` then describe that thread instead of the first one.
 * Returns false if there is no such process, or if /proc hides it.
 */
bool hf_proc_status(pid_t pid, struct hf_proc_status *about);

/*
 * Detect a reused pid. `age_ms` is the age of a record that names the pid.
 * Returns true if the process started more than a second after that record was
 * written, so that it cannot be the process that the record means. The result
 * is also true if the clock cannot be read.
 *
 * The process's age includes any time in which the machine was suspended,
 * whereas `age_ms` may leave that time out. So after a suspension this function
 * may miss a reused pid, but it never reports a reuse by mistake.
 */
bool hf_proc_is_younger(const struct hf_proc_status *about, int64_t age_ms);

/*
 * Rename this process to "NAME of pid PID", where `name` has at most 15 bytes.
 * A search for the original name or arguments, as by pkill(1), then no longer
 * finds it. This is for helpers that must survive when their program is killed
 * by name. Call it only in a child after fork.
 */
void hf_proc_rename(const char *name, pid_t pid);

/*
 * Return the process that holds a flock(2) on this file, according to
 * proc_locks(5), or 0 if it cannot be found. On btrfs it is never found,
 * because stat(2) reports another device number there than /proc/locks does.
 */
pid_t hf_proc_flock_holder(const struct stat *about);

#endif
