/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The SQLite store, see docs/internals/sqlite-store.md. In shared mode many
 * processes of one kernel use it without a daemon. In owner mode one arbiter
 * has it and serves everybody else.
 */
#ifndef HF_STORE_SQLITE_SQLITE_H
#define HF_STORE_SQLITE_SQLITE_H

#include "base/sys.h"
#include "store/store.h"

struct hf_sqlite_options {
    /* Absolute path of the database; NULL: the default path of this user. */
    const char *path;
    /* How long to wait for transactions of other processes (the store lock). */
    struct hf_span lock_limit;
    /* Open what exists and change nothing: do not create or repair anything. A
     * store that does not exist then looks like an empty one. */
    bool read_only;
    /* With read_only: refuse the same paths and modes as a writer would. */
    bool is_strict;
};

/*
 * Open a store in shared mode, and create it if it does not exist (unless
 * read_only). The caller owns *store and closes it with ops->close. Blocks for
 * up to lock_limit. Errors: UNAVAILABLE (the path cannot be used, its locks do
 * not work, another process held the store lock too long), DENIED (owner,
 * mode), NOSPACE, DAMAGED, NOMEM, USAGE (invalid path).
 */
enum hf_err hf_sqlite_open(struct hf_sys *sys,
                           const struct hf_sqlite_options *options,
                           struct hf_store **store, struct hf_error *error);

struct hf_owner_options {
    /* Absolute path of the database. Its directory must exist. */
    const char *path;
    /* The longest TTL that a job may have; 0: 24 hours. After a loss of data no
     * lease gets a new key for this long. */
    int64_t ttl_max_ms;
    /* The caller knows that there was a store. A missing one is then a loss. */
    bool was_used;
};

/*
 * The same in owner mode; also BUSY if another process has it open. `error`
 * must not be NULL. `next` commits everything that was submitted since its last
 * call at once. So submit all requests of a turn of the loop first.
 */
enum hf_err hf_owner_open(struct hf_sys *sys,
                          const struct hf_owner_options *options,
                          struct hf_store **store, struct hf_error *error);
/* How many commits have written something since it was opened. */
uint64_t hf_owner_commits(const struct hf_store *store);

/*
 * Write the default path of the store of `uid` to `to`, which has `size` bytes.
 * The path depends on the user id alone. Nothing needs to be open.
 */
enum hf_err hf_sqlite_default_path(uid_t uid, char *to, size_t size);

/*
 * Return a sentence for the user about what was found and repaired (a damaged
 * file that was quarantined, an older copy, a lost superblock) when the store
 * was opened or since then, or NULL. Each notice is returned once.
 */
const char *hf_sqlite_notice(struct hf_store *store);

/*
 * Open PATH with a suffix, with the checks and the mode of the store's own
 * files. It is created unless the store is read-only; *fd is -1 if it does not
 * exist. The caller closes it. Errors: DENIED, NOSPACE, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_sqlite_open_beside(struct hf_store *store, const char *suffix,
                                  int *fd, struct hf_error *error);

/*
 * Functions for an open session file (state_fd of a granted lease). Any process
 * of this kernel may call them; they use neither the store lock nor the
 * database. Both return 0 or -errno: -EBADMSG if the file is damaged, -ESTALE
 * if it was deleted but not marked as ended, so that it proves nothing.
 *
 * Has somebody revoked the lease, or asked for its keys since it lapsed?
 */
int hf_sqlite_lease_has_ended(struct hf_sys *sys, int state_fd,
                              bool *has_ended);
/* Write a phase in place of the process that granted the lease, which must not
 * do so at the same time. The recorded cgroup stays. */
int hf_sqlite_job_phase(struct hf_sys *sys, int state_fd,
                        enum hf_lease_phase phase);

#endif
