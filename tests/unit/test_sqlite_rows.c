/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the embedded store with rows that have correct checksums but random
 * contents. Anybody who may write the database, such as another member of its
 * group, can create such rows. They must not crash any process or give away the
 * key of a running job, and revisions must still rise.
 */
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>

#include "store/sqlite/db.h"
#include "store/sqlite/record.h"
#include "tests/unit/sqlite_lab.h"

enum { TTL_MS = 60000, ROUNDS = 120, ROWS_MAX = 6, BYTES_MAX = 6000 };

struct maker {
    uint64_t seed;
    struct hf_db db;
    hf_lease_id lease;
};

/* Return a random number below `limit`, from Vigna's xorshift64* generator. */
static uint64_t below(struct maker *maker, uint64_t limit)
{
    maker->seed ^= maker->seed >> 12;
    maker->seed ^= maker->seed << 25;
    maker->seed ^= maker->seed >> 27;
    return (maker->seed * UINT64_C(2685821657736338717) >> 16) % limit;
}

static void scribble(struct maker *maker, uint8_t *to, size_t size)
{
    for (size_t i = 0; i < size; i++)
        to[i] = (uint8_t)below(maker, 256);
}

/* Return a random number of a random magnitude. */
static uint64_t number(struct maker *maker)
{
    uint64_t any = below(maker, UINT64_MAX);

    return any >> below(maker, 64);
}

/*
 * Add a random row with the store's own functions, which compute its checksum
 * but do not validate it.
 */
static void add_row(struct maker *maker)
{
    static const size_t sizes[] = {0, 1, 3, 40, 600, 1024, 1025, 2000, 5000};
    struct hf_db *db = &maker->db;
    uint8_t bytes[BYTES_MAX];
    struct hf_record record = {.key.data = (char *)bytes,
                               .value.data = (char *)bytes};

    scribble(maker, bytes, sizeof(bytes));
    /*
     * Let half of the keys begin with "one//". If such a key is cut to 3 bytes
     * it is "one", which the test later tries to take. If it is longer, it is
     * an entry in the wait queue of "one".
     */
    if (below(maker, 2))
        memcpy(bytes, "one//", 5);
    record.key.size = sizes[below(maker, sizeof(sizes) / sizeof(sizes[0]))];
    record.value.size = below(maker, below(maker, 4) ? 200 : BYTES_MAX);
    record.created = number(maker);
    record.changed = number(maker);
    record.lease = below(maker, 2) ? maker->lease : number(maker);
    db->revision = 1 + number(maker);
    if (below(maker, 3)) {
        hf_db_put(db, record, (int64_t)number(maker));
    } else {
        HF_EXECUTE(db, "REPLACE INTO watcher VALUES(?,?)",
                   below(maker, 4) ? HF_BLOB(record.key) : HF_INT(7),
                   HF_INT(record.created));
        db->meta.watchers++;
    }
    /*
     * Ignore errors: the write above may have read an invalid row that an
     * earlier call added.
     */
    hf_db_clear_error(db);
}

static void plant(struct lab *lab, struct maker *maker)
{
    static const struct hf_db_mode mode = {.history_max = 1000};
    struct hf_db *db = &maker->db;

    *db =
        (struct hf_db){.mode = &mode, .sys = &lab->fake.sys, .path = lab->path};
    must(hf_db_connect(db, NULL));
    must(hf_db_exec(db, "PRAGMA journal_mode=MEMORY; PRAGMA synchronous=OFF"));
    must(hf_db_begin(db) && hf_db_read_meta(db));
    for (uint64_t rows = 1 + below(maker, ROWS_MAX); rows > 0; rows--)
        add_row(maker);
    db->meta.leases = db->committed.leases;
    must(hf_db_commit(db));
    hf_db_disconnect(db);
}

/*
 * Make each kind of request that a client makes. They may fail, but must not
 * crash or give away the key "held".
 */
static void live(struct lab *lab)
{
    struct hf_store *store = lab_try_open(lab);
    struct hf_store_request watch = {.kind = HF_STORE_WATCH};
    struct hf_store_request grant = {.kind = HF_STORE_LEASE_GRANT,
                                     .ttl_ms = TTL_MS};
    bool held = false;

    if (!store) {
        assert_true(lab->error.text[0] != '\0');
        return;
    }
    (void)lab_run(lab, store, &grant);
    (void)lab_try_take(lab, store, "held", 0, &held, NULL);
    assert_false(held);
    (void)lab_try_take(lab, store, "one", grant.lease, NULL, NULL);
    hf_store_submit(store, &watch, lab->fake.steady);
    (void)hf_store_next(store, lab->fake.steady);
    store->ops->cancel(store, &watch);
    hf_store_request_clear(&watch);
    if (grant.outcome == HF_OUTCOME_COMMITTED) {
        (void)lab_renew(lab, store, grant.lease);
        (void)lab_release(lab, store, "one");
        (void)lab_revoke(lab, store, grant.lease);
    }
    hf_store_request_clear(&grant);
    lab_close(store);
}

static void invalid_rows_crash_no_process(void **state)
{
    struct lab *lab = *state;

    for (uint64_t round = 1; round <= ROUNDS; round++) {
        struct maker maker = {.seed = round * UINT64_C(0x9e3779b97f4a7c15)};
        struct hf_store *holder;
        uint64_t revision;

        folder_free(lab->folder);
        lab->folder = folder_new();
        snprintf(lab->path, sizeof(lab->path), "%s/db", lab->folder);
        holder = lab_open(lab);
        maker.lease = lab_grant(lab, holder, TTL_MS);
        revision = lab_put(lab, holder, "held", maker.lease);
        plant(lab, &maker);
        live(lab);
        live(lab);
        if (lab_renew(lab, holder, maker.lease) != HF_OUTCOME_COMMITTED)
            fail_msg("round %d: %s", (int)round, lab->error.text);
        assert_true(lab_exists(lab, holder, "held"));
        if (lab_revoke(lab, holder, maker.lease) != HF_OUTCOME_COMMITTED)
            fail_msg("round %d: %s", (int)round, lab->error.text);
        assert_true(lab_put(lab, holder, "after", 0) > revision);
        assert_int_equal(lab_release(lab, holder, "after"),
                         HF_OUTCOME_COMMITTED);
        lab_close(holder);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(invalid_rows_crash_no_process),
    };

    return cmocka_run_group_tests_name("embedded store, rows", tests, NULL,
                                       NULL);
}
