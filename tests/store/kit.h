/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tools of the conformance tests: an adapter for each store, and short
 * functions that submit a request and check its answer. Nothing here depends on
 * the store; where store.h leaves a choice, the adapter describes it.
 */
#ifndef HF_TESTS_STORE_KIT_H
#define HF_TESTS_STORE_KIT_H

#include "store/store.h"
#include "tests/lib/cmocka_all.h"

/* A store that no other test uses, and its clock. */
struct bench;

struct adapter;
/* What a process does before it is killed. It must not use cmocka. */
typedef void victim_fn(const struct adapter *adapter, struct bench *bench,
                       struct hf_store *store, void *shared);

struct adapter {
    const char *name;
    /* Clients remove lapsed leases; otherwise the store does so by itself. */
    bool takers_remove;
    /* How long after its TTL the store may remove a lease. */
    struct hf_span removal_max;
    /* How long a request may take. */
    struct hf_span delay_max;
    /* Renewing a lease with keys raises the revision. */
    bool renewals_write;
    /* The store does not keep all changes forever. */
    bool compacts;
    /* Create a new, empty store. */
    struct bench *(*make)(void);
    void (*drop)(struct bench *bench);
    /* Open another handle, as another process would. */
    struct hf_store *(*open)(struct bench *bench);
    struct hf_time (*now)(struct bench *bench);
    /* The wall clock that its changes have their time from; NULL: none. */
    struct hf_wall (*wall)(struct bench *bench);
    void (*pass)(struct bench *bench, struct hf_span span);
    /*
     * Run `script` in another process with its own handle, and kill that
     * process when it returns. Copies back what it has written to `shared`,
     * which has the size `bytes`.
     */
    void (*die)(struct bench *bench, victim_fn *script, void *shared,
                size_t bytes);
};

/* Each test has a new store and two handles of it. */
struct kit {
    const struct adapter *adapter;
    struct bench *bench;
    struct hf_store *a;
    struct hf_store *b;
};

int kit_setup(void **state);
int kit_teardown(void **state);
/* Run all suites with one store. Returns the number of failed tests. */
int kit_main(const struct adapter *adapter);

/* ---- time ---- */

void kit_pass_ms(struct kit *kit, int64_t ms);
/* Let enough time pass that the store has removed a lease of `ttl_ms`. */
void kit_pass_lapse(struct kit *kit, int64_t ttl_ms);

/* ---- requests ---- */

void kit_submit(struct kit *kit, struct hf_store *store,
                struct hf_store_request *request);
/* Wait for the next answered request of a handle, for a limited time. */
struct hf_store_request *kit_next(struct kit *kit, struct hf_store *store);
/* Wait for a while, and check that there is no answer. */
void kit_silent(struct kit *kit, struct hf_store *store);
/* Submit a request and wait for it. No other request may be outstanding. */
void kit_run(struct kit *kit, struct hf_store *store,
             struct hf_store_request *request);
void kit_run_on_bench(const struct adapter *adapter, struct bench *bench,
                      struct hf_store *store, struct hf_store_request *request);

/* ---- transactions ---- */

enum { TXN_CONDITIONS = 20, TXN_ACTIONS = 20, TXN_BRANCHES = 8 };

/* A transaction of a few branches, which are built one after the other. */
struct txn {
    struct hf_store_request request;
    struct hf_branch branches[TXN_BRANCHES];
    struct hf_condition conditions[TXN_BRANCHES][TXN_CONDITIONS];
    struct hf_action then[TXN_BRANCHES][TXN_ACTIONS];
    struct hf_action otherwise[TXN_BRANCHES][TXN_ACTIONS];
};

struct hf_bytes bytes_of(const char *text);
/* Start with one empty branch. The request must be new or cleared. */
void txn_begin(struct txn *txn);
/* Start the next branch. */
void txn_branch(struct txn *txn);
void txn_if_absent(struct txn *txn, const char *key);
void txn_if_unchanged(struct txn *txn, const char *key, uint64_t revision);
void txn_if_prefix_absent(struct txn *txn, const char *prefix);
/* Add to `then` of the current branch; the _else functions to `otherwise`. */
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
/* Run it and check that it is COMMITTED. Returns its revision. */
uint64_t txn_commit(struct kit *kit, struct hf_store *store, struct txn *txn);
/* Run it and check that it is FAILED (bad input) or REFUSED (bad lease). */
void txn_fail(struct kit *kit, struct hf_store *store, struct txn *txn);
void txn_refuse(struct kit *kit, struct hf_store *store, struct txn *txn);
/* The record that read number `place` of branch 0 has found, or NULL. */
const struct hf_record *txn_record(const struct txn *txn, size_t place);
void txn_end(struct txn *txn);

/* ---- requests with one step ---- */

/* Put one key. Returns its revision. */
uint64_t put(struct kit *kit, struct hf_store *store, const char *key,
             const char *value, hf_lease_id lease);
uint64_t delete_key(struct kit *kit, struct hf_store *store, const char *key);
uint64_t revision_now(struct kit *kit);

/* The result of a GET, copied into plain members. */
struct seen {
    bool exists;
    char value[64];
    uint64_t created;
    uint64_t changed;
    hf_lease_id lease;
};
struct seen get(struct kit *kit, struct hf_store *store, const char *key);
bool exists(struct kit *kit, struct hf_store *store, const char *key);
/* Put `key` if it is absent. Returns whether it was. */
bool take(struct kit *kit, struct hf_store *store, const char *key,
          hf_lease_id lease);

hf_lease_id grant(struct kit *kit, struct hf_store *store, int64_t ttl_ms);
/* Returns false if the lease is REFUSED. Any other failure fails the test. */
bool renew(struct kit *kit, struct hf_store *store, hf_lease_id lease);
bool revoke_lease(struct kit *kit, struct hf_store *store, hf_lease_id lease);

/* ---- watches ---- */

void watch_begin(struct hf_store_request *request, const char *prefix,
                 uint64_t after);
/* Check change number `index` of an answered watch. */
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
