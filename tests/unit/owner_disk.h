/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A SQLite VFS for the tests of the store that a single arbiter keeps for
 * itself. It counts writes and syncs, and can make a chosen call fail, or kill
 * the process at a chosen call. It offers no shared memory, so the tests also
 * show that the store needs none.
 */
#ifndef HF_TESTS_OWNER_DISK_H
#define HF_TESTS_OWNER_DISK_H

#include <stdbool.h>

struct owner_disk {
    unsigned int syncs;
    unsigned int calls; /* The number of writes, truncates and syncs so far. */
    /* Call number `fails_at` fails. If this is 0, no call fails. */
    unsigned int fails_at;
    bool fails_always; /* All calls after `fails_at` fail too. */
    bool fails_sync;   /* The next sync fails. */
    bool has_failed;
    int code; /* The SQLite error code that a failing call returns. */
    /* Unless this is 0, the process is killed before call number `kills_at`. */
    unsigned int kills_at;
};

/*
 * Make this VFS the default for all databases that are opened from now on.
 * Returns its counters and settings, reset to zero, which the test may change.
 */
struct owner_disk *owner_disk_install(void);
/*
 * Count a write that does not go through SQLite. Like any other counted call,
 * it kills the process if its number is `kills_at`.
 */
void owner_disk_call(void);
/* Reset all counters, and make call number `nth` fail with the error `code`. */
void owner_disk_fail(struct owner_disk *disk, unsigned int nth, int code);

#endif
