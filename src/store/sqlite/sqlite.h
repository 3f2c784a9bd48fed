/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The embedded store: SQLite, shared by many processes of one kernel, without a
 * daemon. docs/internals/embedded-store.md describes how it works. Used by
 * src/client/local.c and by tests.
 */
#ifndef HF_STORE_SQLITE_SQLITE_H
#define HF_STORE_SQLITE_SQLITE_H

#include "base/sys.h"
#include "store/store.h"

struct hf_sqlite_options {
    /* Absolute path of the database; NULL: the default path of this user. */
    const char *path;
    /* How long to wait for transactions of other processes (the gate). */
    struct hf_span gate_limit;
    /* Open what exists and change nothing: do not create or repair anything. A
     * store that does not exist then looks like an empty one. */
    bool read_only;
    /* With read_only: refuse the same places and modes as a writer would. */
    bool is_strict;
};

/*
 * Open a store, and create it if it does not exist (unless read_only). The
 * caller owns *store and closes it with ops->close. Blocks for up to
 * gate_limit. Errors: UNAVAILABLE (the place cannot be used, its locks do not
 * work, another process held the gate too long),
 * DENIED (owner, mode), NOSPACE, DAMAGED, NOMEM, USAGE (invalid path).
 */
enum hf_err hf_sqlite_open(struct hf_sys *sys,
                           const struct hf_sqlite_options *options,
                           struct hf_store **store, struct hf_error *error);

/*
 * Write the default path of the store of `uid` to `to`, which has `size` bytes.
 * The path depends on the user id alone. Nothing needs to be open.
 */
enum hf_err hf_sqlite_place(uid_t uid, char *to, size_t size);

/*
 * Return a sentence for the user about what was found and repaired (a damaged
 * file that was set aside, an older copy, a lost mark) when the store was
 * opened or since then, or NULL. Each notice is returned once.
 */
const char *hf_sqlite_notice(struct hf_store *store);

/*
 * Open PATH.SUFFIX with the checks and the mode of the store's own files. It is
 * created unless the store is read-only; *fd is -1 if it does not exist. The
 * caller closes it. Errors: DENIED, NOSPACE, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_sqlite_open_beside(struct hf_store *store, const char *suffix,
                                  int *fd, struct hf_error *error);

/*
 * Functions for an open session file (state_fd of a granted lease). Any process
 * of this kernel may call them; they use neither the gate nor the database.
 * Both return 0 or -errno: -EBADMSG if the file is damaged, -ESTALE if it was
 * deleted but not marked as ended, so that it proves nothing.
 *
 * Has somebody ended the lease: revoked it, or taken its keys after it lapsed?
 */
int hf_sqlite_lease_has_ended(struct hf_sys *sys, int state_fd,
                              bool *has_ended);
/* Write a phase in place of the process that granted the lease, which must not
 * do so at the same time. The recorded cgroup stays. */
int hf_sqlite_job_phase(struct hf_sys *sys, int state_fd,
                        enum hf_lease_phase phase);

#endif
