/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interface to the kernel: clocks, boot id, random bytes and files. main
 * passes a `struct hf_sys *` down to everything that needs it. Tests pass their
 * own (tests/lib/sys_fake.h), with clocks, boot id and failures under their
 * control. The code in src/core does no I/O, and never uses this interface.
 *
 * Functions for files return 0 or more on success and -errno on failure, so
 * that the error is not lost if a later call overwrites errno. They restart on
 * EINTR unless noted otherwise. None of them allocates memory.
 */
#ifndef HF_BASE_SYS_H
#define HF_BASE_SYS_H

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "base/time.h"

enum { HF_BOOT_ID_SIZE = 16 };
#define HF_BOOT_ID_PATH "/proc/sys/kernel/random/boot_id"

enum hf_lock_mode { HF_LOCK_SHARED, HF_LOCK_EXCLUSIVE };

struct hf_sys {
    /*
     * CLOCK_MONOTONIC without the offset of the time namespace, so that all
     * containers on a kernel read the same clock; CLOCK_BOOTTIME after
     * hf_sys_count_suspension.
     */
    struct hf_time (*steady)(struct hf_sys *sys);
    struct hf_wall (*wall)(struct hf_sys *sys);
    /* Return whether the kernel reports the wall clock as synchronized. */
    bool (*wall_is_trusted)(struct hf_sys *sys);
    /* Get the random id of this boot; returns 0 or -errno. This also fails if
     * the offset of the time namespace is unknown, because `steady` would then
     * be wrong. */
    int (*boot_id)(struct hf_sys *sys, uint8_t id[HF_BOOT_ID_SIZE]);
    /* Fill `to` with random bytes from the kernel; returns 0 or -errno. */
    int (*random)(struct hf_sys *sys, void *to, size_t bytes);

    /* openat(2) relative to `dir` (or AT_FDCWD) with O_CLOEXEC added. */
    int (*open)(struct hf_sys *sys, int dir, const char *path, int flags,
                mode_t mode);
    int (*close)(struct hf_sys *sys, int fd);
    /* Reads `bytes` bytes; fewer only at the end of the file. */
    ssize_t (*pread)(struct hf_sys *sys, int fd, void *to, size_t bytes,
                     off_t offset);
    /* Writes all bytes or fails. */
    ssize_t (*pwrite)(struct hf_sys *sys, int fd, const void *from,
                      size_t bytes, off_t offset);
    int (*truncate)(struct hf_sys *sys, int fd, off_t size);
    int (*fsync)(struct hf_sys *sys, int fd);
    int (*rename)(struct hf_sys *sys, int from_dir, const char *from,
                  int to_dir, const char *to);
    int (*unlink)(struct hf_sys *sys, int dir, const char *path);
    int (*mkdir)(struct hf_sys *sys, int dir, const char *path, mode_t mode);
    int (*mkfifo)(struct hf_sys *sys, int dir, const char *path, mode_t mode);
    int (*fstat)(struct hf_sys *sys, int fd, struct stat *to);
    /* fstatat(2) with AT_SYMLINK_NOFOLLOW. */
    int (*lstat)(struct hf_sys *sys, int dir, const char *path,
                 struct stat *to);
    int (*fchmod)(struct hf_sys *sys, int fd, mode_t mode);
    int (*fchown)(struct hf_sys *sys, int fd, uid_t uid, gid_t gid);
    /* Get the magic number of the file system (f_type of statfs(2)); returns 0
     * or -errno. */
    int (*fs_type)(struct hf_sys *sys, int fd, uint64_t *type);
    /* flock(2) without waiting; returns 0, -EWOULDBLOCK or another -errno. */
    int (*try_lock)(struct hf_sys *sys, int fd, enum hf_lock_mode mode);
    /*
     * flock(2) with a time limit; returns 0, -ETIMEDOUT or another -errno. If
     * the lock is free this is one system call. Otherwise it waits in the
     * kernel and is interrupted by an interval timer. The previous timer and
     * SIGALRM disposition are restored; if that timer has expired in the
     * meantime, it fires right afterwards. Only for the main thread.
     */
    int (*lock)(struct hf_sys *sys, int fd, enum hf_lock_mode mode,
                struct hf_duration limit);
    int (*unlock)(struct hf_sys *sys, int fd);

    /* `steady` keeps running while the machine is suspended. */
    bool counts_suspension;
    /* hf_open has opened a store. The store relies on `steady`, so
     * `counts_suspension` must not change any more. */
    bool has_store;
    /* Private to the real implementation: the offset of this time namespace,
     * read when `steady` is first called. */
    bool offset_is_known;
    int64_t offset_ns;
    /* The cached id of this boot. */
    bool boot_is_known;
    uint8_t boot[HF_BOOT_ID_SIZE];
};

/* Set up the real implementation. There is nothing to release. */
void hf_sys_init_real(struct hf_sys *sys);

/*
 * Switch `steady` to a clock that keeps running while the machine is suspended.
 * That is needed for a lease from a remote lock server, because such a lease
 * keeps running out while this machine is suspended. Times from before the
 * switch cannot be compared with later times.
 */
void hf_sys_count_suspension(struct hf_sys *sys);

/*
 * Like poll(2) for at most 7 descriptors, but wait until `steady` reaches `at`,
 * which may be HF_TIME_NEVER. If `steady` keeps running while the machine is
 * suspended, the suspended time counts towards the wait. (The timeout of poll
 * would leave that time out.) A signal ends the wait, with all `revents` 0.
 */
void hf_sys_poll(struct hf_sys *sys, struct pollfd *fds, size_t count,
                 struct hf_time at);

#endif
