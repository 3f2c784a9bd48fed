/* SPDX-License-Identifier: Apache-2.0 */
/*
 * For the tests of an arbiter's own store: a store in a new directory, with
 * clocks that the test controls, and short functions for requests. Works in
 * child processes too, where a failed check ends the process.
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
    char path[256];         /* folder/data/arbiter.db */
    int64_t ttl_max_ms;     /* as the arbiter's classes say */
    unsigned int grants;    /* asked for so far */
    struct hf_store *store; /* NULL: not open */
    struct hf_error error;  /* the last one */
};

int owner_lab_setup(void **state);
int owner_lab_teardown(void **state);
#define OWNER_TEST(name)                                                       \
    cmocka_unit_test_setup_teardown(name, owner_lab_setup, owner_lab_teardown)

/* End the process with file and line if the condition is false. */
#define must(condition)                                                        \
    ((condition) ? (void)0 : must_failed(__FILE__, __LINE__, #condition))
void must_failed(const char *file, int line, const char *condition)
    __attribute__((noreturn));

bool owner_try_open(struct owner_lab *lab);
void owner_open(struct owner_lab *lab);
void owner_close(struct owner_lab *lab);
/* Close and open it again. */
void owner_restart(struct owner_lab *lab);
/* Let time pass, while the loop runs all the time. */
void owner_pass_ms(struct owner_lab *lab, int64_t ms);

/* Submit a request and wait for it. */
enum hf_outcome owner_run(struct owner_lab *lab,
                          struct hf_store_request *request);
hf_lease_id owner_grant(struct owner_lab *lab, int64_t ttl_ms);
bool owner_renew(struct owner_lab *lab, hf_lease_id lease);
/* Put `key` if it is absent. *revision is 0 if it exists; it may be NULL. */
enum hf_outcome owner_take(struct owner_lab *lab, const char *key,
                           hf_lease_id lease, uint64_t *revision);
/* The same, but the key must be absent. Returns the revision. */
uint64_t owner_put(struct owner_lab *lab, const char *key, hf_lease_id lease);
enum hf_outcome owner_delete(struct owner_lab *lab, const char *key);
bool owner_has(struct owner_lab *lab, const char *key);
/* The answer of a request that changes nothing. */
struct hf_store_request owner_now(struct owner_lab *lab);

/* The directory of the database. Static storage. */
const char *owner_data(const struct owner_lab *lab);
void owner_empty(const char *folder);
/* Replace the contents of a directory by a copy of another, as `cp -a`. */
void owner_copy(const char *from, const char *to);
/* The same, but write to the files that exist: they stay the same files. */
void owner_copy_over(const char *from, const char *to);

#endif
