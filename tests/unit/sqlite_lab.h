/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fixture for the tests of the embedded SQLite store: a store in a new
 * directory, clocks and system calls that the test controls, and helpers for
 * requests. Most helpers abort the process if they find an unexpected result,
 * so they also work in child processes, where cmocka's assertions do not.
 *
 * These are the main files of the store (docs/internals/sqlite-store.md lists
 * all). The database, DB, has the keys. The superblock, DB.mark, has an upper
 * bound on the revisions issued so far. The commit record, DB.run/head, notes
 * the last commit. Each lease has a session file, DB.run/s-LEASE, which
 * describes the lease and lists its keys.
 */
#ifndef HF_TESTS_SQLITE_LAB_H
#define HF_TESTS_SQLITE_LAB_H

#include <sys/types.h>

#include "store/sqlite/sqlite.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"
#include "tests/lib/sys_fake.h"

struct lab {
    struct sys_fake fake;
    char *folder;
    char path[256];        /* The database: FOLDER/db. */
    struct hf_error error; /* The most recent error. */
};

/* Setup for cmocka: *state becomes a struct lab. */
int lab_setup(void **state);
/*
 * Teardown for cmocka: remove the directory, and free the fixture. This closes
 * no handles.
 */
int lab_teardown(void **state);
#define LAB_TEST(name)                                                         \
    cmocka_unit_test_setup_teardown(name, lab_setup, lab_teardown)

/* If the condition is false, print the file and the line, and abort. */
#define must(condition)                                                        \
    ((condition) ? (void)0 : must_failed(__FILE__, __LINE__, #condition))
/* Print the place and the text of a failed `must`, and abort. */
void must_failed(const char *file, int line, const char *condition)
    __attribute__((noreturn));

/* ---- handles ---- */

/* Open a handle. Returns NULL on failure, with the reason in lab->error. */
struct hf_store *lab_try_open(struct lab *lab);
/* Like lab_try_open, but abort on failure. Close the handle with lab_close. */
struct hf_store *lab_open(struct lab *lab);
/* Open a read-only handle. */
struct hf_store *lab_open_read_only(struct lab *lab);
/* Close a handle, which must not be NULL. */
void lab_close(struct hf_store *store);

/* ---- requests ---- */

/*
 * Submit a request, wait for its answer, and return the outcome. The reason for
 * a failure is copied to lab->error.
 */
enum hf_outcome lab_run(struct lab *lab, struct hf_store *store,
                        struct hf_store_request *request);
/* Request a lease, which must be granted, and return its id. */
hf_lease_id lab_grant(struct lab *lab, struct hf_store *store, int64_t ttl_ms);
/* Like lab_grant, but also set *fd to the descriptor of the session file. */
hf_lease_id lab_grant_fd(struct lab *lab, struct hf_store *store,
                         int64_t ttl_ms, int *fd);
/* Renew a lease, and return the outcome. */
enum hf_outcome lab_renew(struct lab *lab, struct hf_store *store,
                          hf_lease_id lease);
/* Revoke a lease, and return the outcome. */
enum hf_outcome lab_revoke(struct lab *lab, struct hf_store *store,
                           hf_lease_id lease);
/*
 * Tell the store the phase and the cgroup of the lease's job, and return the
 * outcome.
 */
enum hf_outcome lab_phase(struct lab *lab, struct hf_store *store,
                          hf_lease_id lease, enum hf_lease_phase phase,
                          const char *cgroup);
/*
 * Return what the store can prove about whether the lease's holder lives. The
 * request must succeed.
 */
enum hf_lease_proof lab_proof(struct lab *lab, struct hf_store *store,
                              hf_lease_id lease);

/*
 * Put `key` if it is absent, and return the outcome. *held tells whether the
 * key was absent, and *revision receives the answer's revision. Both pointers
 * may be NULL.
 */
enum hf_outcome lab_try_take(struct lab *lab, struct hf_store *store,
                             const char *key, hf_lease_id lease, bool *held,
                             uint64_t *revision);
/*
 * Like lab_try_take, but the transaction must commit. Returns whether the key
 * was absent, and so was put.
 */
bool lab_take(struct lab *lab, struct hf_store *store, const char *key,
              hf_lease_id lease);
/* Put `key`, which must be absent, and return the revision of the put. */
uint64_t lab_put(struct lab *lab, struct hf_store *store, const char *key,
                 hf_lease_id lease);
/* Delete `key`, and return the outcome. */
enum hf_outcome lab_release(struct lab *lab, struct hf_store *store,
                            const char *key);
/* Returns the revision of the last put of a key, or 0 if it does not exist. */
uint64_t lab_changed(struct lab *lab, struct hf_store *store, const char *key);
/* Return whether `key` exists. */
bool lab_exists(struct lab *lab, struct hf_store *store, const char *key);
/* Return the store's identity, read with an empty transaction. */
struct hf_store_identity lab_identity(struct lab *lab, struct hf_store *store);
/* Return the store's revision, read with an empty transaction. */
uint64_t lab_revision(struct lab *lab, struct hf_store *store);
/*
 * Put the key "epoch" in a transaction that raises the store's epoch_min to
 * `number`. epoch_min is the lowest value that the store allows for the epoch.
 */
enum hf_outcome lab_bring_epoch(struct lab *lab, struct hf_store *store,
                                uint32_t number);

/*
 * Put `key` under a new lease of one minute, and tell the store that the
 * lease's job has started. Returns the lease.
 */
hf_lease_id lab_hold(struct lab *lab, struct hf_store *store, const char *key);
/*
 * Check that the store still works after it was damaged. The caller has put the
 * key "held" through the handle `holder`, under `lease`. That key must still be
 * taken, and a put of another key must get a revision above `before`. `holder`
 * must then be able to renew the lease and release the key.
 */
void lab_check_goes_on(struct lab *lab, struct hf_store *holder,
                       hf_lease_id lease, uint64_t before);
/*
 * Check that the store has exactly one notice (a message for the user about a
 * repair), and that the notice is a single line that contains `part`.
 */
void lab_expect_notice(struct hf_store *store, const char *part);

/* ---- files ---- */

/*
 * Return the path of the database with `suffix` appended, such as "", ".mark",
 * ".run", "-journal" or ".run/head". The result is overwritten after four more
 * calls.
 */
const char *lab_file(const struct lab *lab, const char *suffix);
/*
 * Copy the file `from` to `to`. If `to` exists, it is overwritten in place and
 * keeps its inode.
 */
void lab_copy(const char *from, const char *to);
/* Replace the database with a copy of lab_file(suffix), by a rename. */
void lab_put_back(const struct lab *lab, const char *suffix);
/* Overwrite part of a file. A negative offset `at` counts from the end. */
void lab_scribble(const char *path, off_t at, const void *bytes, size_t size);
/* The number of files in the store's directory whose name contains `part`. */
unsigned int lab_count_files(const struct lab *lab, const char *part);

/* ---- processes ---- */

/*
 * lab_die runs a script in a child process, and waits for that child. When the
 * script returns, the child kills itself with SIGKILL.
 */
typedef void lab_script(struct lab *lab, void *argument);
void lab_die(struct lab *lab, lab_script *script, void *argument);
/*
 * Run a script in a child process that lives until lab_end kills it. Returns
 * the child's pid once the script has called lab_ready.
 */
pid_t lab_start(struct lab *lab, lab_script *script, void *argument);
/* Called by the script: notify the parent, and sleep until killed. */
void lab_ready(struct lab *lab);
/* Kill a child from lab_start with SIGKILL, and wait for it. */
void lab_end(pid_t pid);

#endif
