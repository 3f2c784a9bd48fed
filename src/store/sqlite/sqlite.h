/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The implementation of store.h on SQLite; see docs/internals/sqlite-store.md.
 * It has two modes. In embedded mode, many processes of one kernel use the
 * database directly, without a daemon. In owner mode, one arbiter owns the
 * database and serves all clients.
 */
#ifndef HF_STORE_SQLITE_SQLITE_H
#define HF_STORE_SQLITE_SQLITE_H

#include "base/sys.h"
#include "store/store.h"

struct hf_sqlite_options {
    /* The absolute path of the database, or NULL for this user's default
     * path. */
    const char *path;
    /* How long to wait for the store lock, which other processes hold during
     * their transactions. Unless `read_only` is set, the wait is repeated, up
     * to 30 times in all, as long as other processes commit. */
    struct hf_duration lock_limit;
    /* Open what exists and change nothing: do not create or repair anything. A
     * store that does not exist then looks like an empty one. */
    bool read_only;
    /* With `read_only`, refuse the same paths and file modes that a writing
     * handle would refuse. */
    bool is_strict;
};

/*
 * Open a store in embedded mode. Unless `read_only` is set, the store is
 * created if it does not exist. The caller owns *store and closes it with
 * ops->close. May block; see `lock_limit`.
 *
 * Errors: UNAVAILABLE (the path cannot be used, its locks do not work, or
 * another process held the store lock too long), DENIED (owner or mode),
 * NOSPACE, DAMAGED, NOMEM, USAGE (invalid path).
 */
enum hf_err hf_sqlite_open(struct hf_sys *sys,
                           const struct hf_sqlite_options *options,
                           struct hf_store **store, struct hf_error *error);

struct hf_owner_options {
    /* Absolute path of the database. Its directory must exist. */
    const char *path;
    /* The longest TTL that a job may have; 0 means 24 hours. After a loss of
     * data, no lease gets a new key for this long. */
    int64_t ttl_max_ms;
    /* The caller knows that a store has existed at this path. A missing
     * database then counts as a loss of data. */
    bool was_used;
};

/*
 * Open a store in owner mode. The errors are those of hf_sqlite_open, and BUSY
 * if another process has the store open. `error` must not be NULL. Each call of
 * `next` commits everything that was submitted since the previous call. So
 * submit all requests of one turn of the event loop before calling `next`.
 */
enum hf_err hf_owner_open(struct hf_sys *sys,
                          const struct hf_owner_options *options,
                          struct hf_store **store, struct hf_error *error);
/*
 * Return how many commits have changed something since this store was opened in
 * owner mode.
 */
uint64_t hf_owner_commits(const struct hf_store *store);

/*
 * Write the default path of the store of `uid` to `to`, which has `size` bytes.
 * The path depends on the user id alone. Nothing needs to be open.
 */
enum hf_err hf_sqlite_default_path(uid_t uid, char *to, size_t size);

/*
 * Return a message for the user about what was found and repaired since the
 * store was opened, or NULL. Examples are a damaged database that was moved
 * aside, and a database that was replaced by an older copy. Each message is
 * returned once.
 */
const char *hf_sqlite_notice(struct hf_store *store);

/*
 * Open the file whose path is that of the database followed by `suffix`, with
 * the same checks and mode as the store's own files. Only for embedded mode.
 * The file is created unless the store is read-only; *fd is -1 if it does not
 * exist. The caller closes *fd. Errors: DENIED, NOSPACE, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_sqlite_open_beside(struct hf_store *store, const char *suffix,
                                  int *fd, struct hf_error *error);

/*
 * In embedded mode each lease has a session file, and LEASE_GRANT returns its
 * descriptor as `state_fd`. The last two functions work on that descriptor. Any
 * process of this kernel may call them, and they neither lock nor read the
 * database. Both return 0 or -errno. -EBADMSG means that the file is damaged.
 * -ESTALE means that the file was deleted without being marked as ended, so
 * that it proves nothing.
 *
 * hf_sqlite_lease_has_ended sets *has_ended if the lease was revoked or
 * removed, or if the lease has expired and another process has since asked for
 * its keys.
 */
int hf_sqlite_lease_has_ended(struct hf_sys *sys, int state_fd,
                              bool *has_ended);
/*
 * Record a new phase of the lease, which says whether its job has started or
 * ended, on behalf of the process that granted the lease. That process must not
 * write a phase at the same time. The recorded cgroup is not changed.
 */
int hf_sqlite_job_phase(struct hf_sys *sys, int state_fd,
                        enum hf_lease_phase phase);

#endif
