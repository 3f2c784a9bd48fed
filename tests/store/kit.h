/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers for the conformance tests, which check that a store keeps the
 * contract of store/store.h. Each kind of store supplies a struct adapter.
 * Where store.h leaves a choice to the store, the adapter says what its store
 * does. The helpers that check an answer fail the current test if the answer is
 * not the expected one.
 *
 * A transaction has one or more "branches". Each branch has conditions, a list
 * of actions for the case that they hold (`then`), and a list for the case that
 * they do not (`otherwise`).
 */
#ifndef HF_TESTS_STORE_KIT_H
#define HF_TESTS_STORE_KIT_H

#include "store/store.h"
#include "tests/lib/cmocka_all.h"

/*
 * One store that belongs to a single test, and its clock. Each adapter defines
 * this struct for itself.
 */
struct bench;

struct adapter;
/*
 * The actions of a process that is killed afterwards. The function may run in a
 * child process, so it must not use cmocka's assertions.
 */
typedef void victim_fn(const struct adapter *adapter, struct bench *bench,
                       struct hf_store *store, void *shared);

struct adapter {
    const char *name;
    /*
     * True if an expired lease is removed by a client that wants one of its
     * keys; false if the store removes it by itself.
     */
    bool takers_remove;
    /* The longest time after its TTL that the store takes to remove a lease. */
    struct hf_duration removal_max;
    /* The longest time that a request takes. */
    struct hf_duration delay_max;
    /* Renewing a lease that has keys raises the revision. */
    bool renewals_write;
    /*
     * The store discards old changes, so a watch cannot start arbitrarily
     * early.
     */
    bool compacts;
    /* Create a new, empty store. */
    struct bench *(*make)(void);
    void (*drop)(struct bench *bench);
    /* Open another handle, as another process would. */
    struct hf_store *(*open)(struct bench *bench);
    struct hf_time (*now)(struct bench *bench);
    /*
     * Read the wall clock with which the store stamps its changes. NULL if the
     * store records no times.
     */
    struct hf_wall (*wall)(struct bench *bench);
    void (*pass)(struct bench *bench, struct hf_duration duration);
    /*
     * Run `script` in another process with its own handle, and kill that
     * process when the script returns. The `bytes` bytes at `shared` are copied
     * back from that process. An adapter may instead run the script in the same
     * process, and simulate the death.
     */
    void (*die)(struct bench *bench, victim_fn *script, void *shared,
                size_t bytes);
};

/* The fixture of each test: a new store, and two handles on that store. */
struct kit {
    const struct adapter *adapter;
    struct bench *bench;
    struct hf_store *a;
    struct hf_store *b;
};

/* Setup for cmocka: *state becomes a struct kit with a new store. */
int kit_setup(void **state);
/*
 * Teardown for cmocka: close each handle that is not NULL, drop the store, and
 * free the kit.
 */
int kit_teardown(void **state);
/* Run all suites on the adapter's store. Returns the number of failed tests. */
int kit_main(const struct adapter *adapter);

/* ---- time ---- */

/* Let `ms` milliseconds pass on the store's clock. */
void kit_pass_ms(struct kit *kit, int64_t ms);
/*
 * Advance the clock until a lease of `ttl_ms` has expired, and the store has
 * had time to remove it.
 */
void kit_pass_lapse(struct kit *kit, int64_t ttl_ms);

/* ---- requests ---- */

/* Submit a request at the current time, without waiting for its answer. */
void kit_submit(struct kit *kit, struct hf_store *store,
                struct hf_store_request *request);
/* Return the next answered request of a handle. The wait is limited. */
struct hf_store_request *kit_next(struct kit *kit, struct hf_store *store);
/* Wait for a while, and check that the handle delivers no answer. */
void kit_silent(struct kit *kit, struct hf_store *store);
/*
 * Submit a request and wait for its answer. No other request of the handle may
 * be outstanding.
 */
void kit_run(struct kit *kit, struct hf_store *store,
             struct hf_store_request *request);
/*
 * Like kit_run, but it needs no kit and aborts if the answer does not come, so
 * it also works in a child process.
 */
void kit_run_on_bench(const struct adapter *adapter, struct bench *bench,
                      struct hf_store *store, struct hf_store_request *request);

/* ---- transactions ---- */

enum { TXN_CONDITIONS = 20, TXN_ACTIONS = 20, TXN_BRANCHES = 8 };

/* A builder for a transaction. The functions below add to its last branch. */
struct txn {
    struct hf_store_request request;
    struct hf_branch branches[TXN_BRANCHES];
    struct hf_condition conditions[TXN_BRANCHES][TXN_CONDITIONS];
    struct hf_action then[TXN_BRANCHES][TXN_ACTIONS];
    struct hf_action otherwise[TXN_BRANCHES][TXN_ACTIONS];
};

/* Return the bytes of `text` without its NUL. They are not copied. */
struct hf_bytes bytes_of(const char *text);
/*
 * Begin a transaction with one empty branch. `txn` must be new, or have been
 * ended with txn_end.
 */
void txn_begin(struct txn *txn);
/* Start the next branch. */
void txn_branch(struct txn *txn);
/* Add the condition that `key` does not exist. */
void txn_if_absent(struct txn *txn, const char *key);
/* Add the condition that `key` was last changed at `revision`. */
void txn_if_unchanged(struct txn *txn, const char *key, uint64_t revision);
/* Add the condition that no key begins with `prefix`. */
void txn_if_prefix_absent(struct txn *txn, const char *prefix);
/*
 * Add an action to the `then` list of the current branch. The functions whose
 * names end in _else add to its `otherwise` list.
 */
void txn_put(struct txn *txn, const char *key, const char *value,
             hf_lease_id lease);
void txn_put_else(struct txn *txn, const char *key, const char *value,
                  hf_lease_id lease);
void txn_delete(struct txn *txn, const char *key);
void txn_delete_else(struct txn *txn, const char *key);
void txn_delete_prefix(struct txn *txn, const char *prefix);
void txn_get(struct txn *txn, const char *key);
void txn_get_else(struct txn *txn, const char *key);
void txn_range(struct txn *txn, const char *prefix, const char *after,
               uint32_t limit);
void txn_count(struct txn *txn, const char *prefix);
void txn_list(struct txn *txn, const char *prefix, uint32_t limit);
/* Run the transaction, check that it is COMMITTED, and return its revision. */
uint64_t txn_commit(struct kit *kit, struct hf_store *store, struct txn *txn);
/*
 * Run the transaction and check that it is FAILED, as for invalid input
 * (txn_fail), or REFUSED, as for an unknown lease (txn_refuse).
 */
void txn_fail(struct kit *kit, struct hf_store *store, struct txn *txn);
void txn_refuse(struct kit *kit, struct hf_store *store, struct txn *txn);
/*
 * Return the record that action number `place` of the first branch has read, or
 * NULL if it found none.
 */
const struct hf_record *txn_record(const struct txn *txn, size_t place);
/* Free the transaction's answer, including the records that it has read. */
void txn_end(struct txn *txn);

/* ---- requests with one step ---- */

/* Put one key, and return the revision of the commit. */
uint64_t put(struct kit *kit, struct hf_store *store, const char *key,
             const char *value, hf_lease_id lease);
/* Delete one key, and return the revision of the commit. */
uint64_t delete_key(struct kit *kit, struct hf_store *store, const char *key);
/* Return the store's current revision, read through the handle kit->b. */
uint64_t revision_now(struct kit *kit);

/* The result of a GET, copied so that it outlives the request. */
struct seen {
    bool exists;
    char value[64];
    uint64_t created;
    uint64_t changed;
    hf_lease_id lease;
};
/* Read one key. If it exists, its value must fit into struct seen. */
struct seen get(struct kit *kit, struct hf_store *store, const char *key);
/* Return whether `key` exists. */
bool exists(struct kit *kit, struct hf_store *store, const char *key);
/* Put `key` if it does not exist yet, and return whether it was put. */
bool take(struct kit *kit, struct hf_store *store, const char *key,
          hf_lease_id lease);

/*
 * Request a lease, check that it is granted for at least `ttl_ms`, and return
 * its id.
 */
hf_lease_id grant(struct kit *kit, struct hf_store *store, int64_t ttl_ms);
/*
 * Renew or revoke a lease. Returns false if the request is REFUSED because the
 * lease does not exist. Any other failure fails the test.
 */
bool renew(struct kit *kit, struct hf_store *store, hf_lease_id lease);
bool revoke_lease(struct kit *kit, struct hf_store *store, hf_lease_id lease);

/* ---- watches ---- */

/*
 * Initialize `request` as a watch for changes under `prefix` after the revision
 * `after`. This neither submits the request nor copies `prefix`.
 */
void watch_begin(struct hf_store_request *request, const char *prefix,
                 uint64_t after);
/*
 * Check that change number `index` in the answer of a watch has these values.
 */
void expect_change(const struct hf_store_request *watch, size_t index,
                   const char *key, bool is_delete, bool by_lease,
                   uint64_t revision);

/* ---- the suites ---- */

extern const struct CMUnitTest suite_txn[], suite_list[], suite_identity[],
    suite_lease[], suite_lapse[], suite_takers[], suite_watch[],
    suite_request[], suite_together[];
extern const size_t suite_txn_count, suite_list_count, suite_identity_count,
    suite_lease_count, suite_lapse_count, suite_takers_count, suite_watch_count,
    suite_request_count, suite_together_count;

#define KIT_TEST(name)                                                         \
    cmocka_unit_test_setup_teardown(name, kit_setup, kit_teardown)

#endif
