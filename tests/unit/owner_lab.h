/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fixture for the tests of an arbiter's own SQLite store: a store in a new
 * directory, clocks that the test controls, and helpers for requests. A helper
 * that finds an unexpected result aborts the process, so the helpers also work
 * in child processes, where cmocka's assertions do not.
 */
#ifndef HF_TESTS_OWNER_LAB_H
#define HF_TESTS_OWNER_LAB_H

#include "store/sqlite/sqlite.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/sys_fake.h"

enum { OWNER_TTL_MS = 30000 };

struct owner_lab {
    struct sys_fake fake;
    char *folder;
    char path[256];      /* The database: FOLDER/data/arbiter.db. */
    int64_t ttl_max_ms;  /* The longest TTL that the arbiter's classes allow. */
    unsigned int grants; /* How many grants the test has requested so far. */
    struct hf_store *store; /* NULL while the store is not open. */
    struct hf_error error;  /* The most recent error. */
};

/*
 * Setup for cmocka: *state becomes a struct owner_lab, with a new directory.
 * The store is not open yet.
 */
int owner_lab_setup(void **state);
/*
 * Teardown for cmocka: close the store, remove its directory, and free the
 * fixture.
 */
int owner_lab_teardown(void **state);
#define OWNER_TEST(name)                                                       \
    cmocka_unit_test_setup_teardown(name, owner_lab_setup, owner_lab_teardown)

/* If the condition is false, print the file and the line, and abort. */
#define must(condition)                                                        \
    ((condition) ? (void)0 : must_failed(__FILE__, __LINE__, #condition))
/* Print the place and the text of a failed `must`, and abort. */
void must_failed(const char *file, int line, const char *condition)
    __attribute__((noreturn));

/*
 * Open the store, which must not be open, as lab->store. Returns false on
 * failure, with the reason in lab->error.
 */
bool owner_try_open(struct owner_lab *lab);
/* Like owner_try_open, but abort on failure. */
void owner_open(struct owner_lab *lab);
/* Close the store if it is open, and set lab->store to NULL. */
void owner_close(struct owner_lab *lab);
/* Close the store, and open it again. */
void owner_restart(struct owner_lab *lab);
/*
 * Advance the clock by `ms` in small steps and run the store after each, as a
 * running arbiter would.
 */
void owner_pass_ms(struct owner_lab *lab, int64_t ms);

/* Submit a request, wait for its answer, and return the outcome. */
enum hf_outcome owner_run(struct owner_lab *lab,
                          struct hf_store_request *request);
/* Request a lease, which must be granted, and return its id. */
hf_lease_id owner_grant(struct owner_lab *lab, int64_t ttl_ms);
/*
 * Renew a lease. Returns true if the request is COMMITTED, and false if it is
 * REFUSED. Any other outcome aborts.
 */
bool owner_renew(struct owner_lab *lab, hf_lease_id lease);
/*
 * Put `key` if it is absent. Unless `revision` is NULL, it receives the
 * revision of the put, or 0 if the key already existed.
 */
enum hf_outcome owner_take(struct owner_lab *lab, const char *key,
                           hf_lease_id lease, uint64_t *revision);
/* Put `key`, which must be absent, and return the revision of the put. */
uint64_t owner_put(struct owner_lab *lab, const char *key, hf_lease_id lease);
/* Delete `key`, and return the outcome. */
enum hf_outcome owner_delete(struct owner_lab *lab, const char *key);
/* Return whether `key` exists. */
bool owner_has(struct owner_lab *lab, const char *key);
/*
 * Run an empty transaction. Returns the answered request, which has the store's
 * revision and its struct hf_store_identity.
 */
struct hf_store_request owner_now(struct owner_lab *lab);

/* Return the directory of the database, in static storage. */
const char *owner_data(const struct owner_lab *lab);
/* Replace `folder` and all its contents with a new, empty directory. */
void owner_empty(const char *folder);
/* Replace the contents of the directory `to` with a `cp -a` copy of `from`. */
void owner_copy(const char *from, const char *to);
/*
 * Copy the contents of `from` into the directory `to`, without emptying `to`
 * first. A file that exists in both is overwritten in place and keeps its
 * inode. A file that exists only in `to` remains.
 */
void owner_copy_over(const char *from, const char *to);

#endif
