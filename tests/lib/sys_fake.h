/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A struct hf_sys (the table of functions through which our code reaches the
 * operating system) for tests. The test controls the clocks, boot id and random
 * bytes. Calls are counted by kind; a chosen call fails with a chosen errno;
 * and writes fail after a given number of bytes. Everything else uses the real
 * file system. Pass `&fake.sys` to the code under test; the members from
 * `steady` to `space` can be changed at any time.
 *
 * To try every failure of an operation:
 *
 *     for (unsigned int n = 1;; n++) {
 *         sys_fake_fail(&fake, FAKE_ANY, n, EIO);
 *         err = function_under_test(&fake.sys);
 *         if (!sys_fake_end(&fake))
 *             break; // it makes fewer than n calls: all have been tried
 *         ... check err and the files ...
 *     }
 *
 * sys_fake_die instead simulates a process that dies just before its nth call.
 */
#ifndef HF_TESTS_SYS_FAKE_H
#define HF_TESTS_SYS_FAKE_H

#include "base/sys.h"

/* The calls that can fail. Reading the clocks always works. */
enum fake_call {
    FAKE_ANY, /* Stands for any call in sys_fake_fail and sys_fake_die. */
    FAKE_BOOT_ID,
    FAKE_RANDOM,
    FAKE_OPEN,
    FAKE_CLOSE,
    FAKE_PREAD,
    FAKE_PWRITE,
    FAKE_TRUNCATE,
    FAKE_FSYNC,
    FAKE_RENAME,
    FAKE_UNLINK,
    FAKE_MKDIR,
    FAKE_MKFIFO,
    FAKE_FSTAT,
    FAKE_LSTAT,
    FAKE_FCHMOD,
    FAKE_FCHOWN,
    FAKE_FS_TYPE,
    FAKE_TRY_LOCK,
    FAKE_LOCK,
    FAKE_UNLOCK,
    FAKE_CALLS
};

struct sys_fake {
    struct hf_sys sys;
    struct hf_sys real;

    /*
     * The test may set these. Initially the machine has been up for 1000 s, the
     * date is 2026-06-01, and the wall clock is trusted.
     */
    struct hf_time steady;
    struct hf_wall wall;
    /* Both clocks advance by this much each time that either is read. */
    struct hf_duration tick;
    bool wall_is_trusted;
    uint8_t boot_id[HF_BOOT_ID_SIZE];
    uint64_t seed; /* The state of the generator of random bytes. */
    /* If not 0, fs_type returns this instead of the real type. */
    uint64_t fs_type;
    /* The number of bytes that can still be written; below 0: no limit. A write
     * that reaches the limit writes what fits, and fails with ENOSPC. Extending
     * a file with truncate needs no space, as on a real disk. */
    int64_t space;

    /*
     * The number of calls of each kind since sys_fake_init, sys_fake_fail or
     * sys_fake_die. count[FAKE_ANY] is their sum.
     */
    unsigned int count[FAKE_CALLS];

    /* ---- private ---- */
    enum fake_call fails;
    /* The number of the call that fails, or 0 if none does. */
    unsigned int fails_at;
    bool is_death;
    bool has_failed;
    int errnum;
};

/*
 * Initialize the fake with fixed clocks, a fixed boot id and the seed 1. No
 * failure is scheduled.
 */
void sys_fake_init(struct sys_fake *fake);

/* Advance both clocks by `duration`. */
void sys_fake_pass(struct sys_fake *fake, struct hf_duration duration);

/*
 * Reset the counts, and make the nth call of the kind `call` fail with
 * `errnum`. That call has no effect, except that a failing close still closes
 * its descriptor. Other calls are not affected.
 */
void sys_fake_fail(struct sys_fake *fake, enum fake_call call, unsigned int nth,
                   int errnum);
/*
 * Like sys_fake_fail, but every later call of any kind fails too, as if the
 * process had died. A close still frees its descriptor.
 */
void sys_fake_die(struct sys_fake *fake, enum fake_call call, unsigned int nth);
/*
 * Stop making calls fail, but keep the counts. Returns whether a call was made
 * to fail.
 */
bool sys_fake_end(struct sys_fake *fake);

#endif
