/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Executes a transaction of store.h on the database; see txn.h. A transaction
 * consists of branches, each with its own conditions and actions. The
 * conditions, the checks of puts and the reads of all branches come first, and
 * then the writes.
 */
#include "store/sqlite/txn.h"

#include "store/sqlite/answer.h"
#include "store/sqlite/db.h"
#include "store/sqlite/record.h"

void *hf_db_alloc(struct hf_db *db, struct hf_store_request *request,
                  size_t size)
{
    void *memory = hf_store_alloc(request, size);

    if (!memory)
        hf_db_check(db, SQLITE_NOMEM);
    return memory;
}

void hf_db_copy(struct hf_db *db, struct hf_store_request *request,
                struct hf_record *record)
{
    struct hf_bytes *key = &record->key;
    struct hf_bytes *value = &record->value;

    key->data = hf_store_copy(request, key->data, key->size);
    value->data = hf_store_copy(request, value->data, value->size);
    if (!key->data || !value->data)
        hf_db_check(db, SQLITE_NOMEM);
}

bool hf_db_find(struct hf_db *db, const struct hf_condition *condition,
                struct hf_db_row *row)
{
    struct hf_bytes key = condition->key;

    if (condition->kind == HF_IF_PREFIX_ABSENT)
        return hf_db_next(db, hf_db_range(db, key, key), row);
    return hf_db_get(db, key, row);
}

static bool condition_holds(struct hf_db *db,
                            const struct hf_condition *condition)
{
    struct hf_db_row row;
    bool found = hf_db_find(db, condition, &row);

    if (condition->kind == HF_IF_UNCHANGED)
        return found && row.record.changed == condition->revision;
    return !found;
}

/*
 * After a loss of data, a holder that the store no longer knows of may still be
 * running, so no lock is granted for a grace period. Returns whether that
 * forbids this put. A put that creates a key, or moves a key to another lease,
 * is forbidden unless mode->admits allows it.
 *
 * A transaction that stores a new epoch is always allowed, because it grants no
 * lock. Forbidding it would also block the running holders, which cannot renew
 * their leases until the new epoch is stored.
 */
static bool is_barred_by_grace(struct hf_db *db, const struct hf_action *put)
{
    struct hf_db_row row;

    if (db->meta.grace_until <= db->now.ns || db->epoch)
        return false;
    if (hf_db_get(db, put->key, &row) &&
        (!put->lease || put->lease == row.record.lease))
        return false;
    return !db->mode->admits(db, put);
}

/*
 * Check that a put may be executed, and set the request's outcome if it may
 * not. Returns the TTL of the put's lease, or 0 if it has none.
 */
static int64_t check_put(struct hf_db *db, struct hf_store_request *request,
                         const struct hf_action *put)
{
    int64_t ttl_ms = put->lease ? db->mode->lease_ttl_ms(db, put->lease) : 0;

    if (is_barred_by_grace(db, put)) {
        struct hf_duration left = {db->meta.grace_until - db->now.ns};

        request->outcome = HF_OUTCOME_FAILED;
        request->remaining_ms = hf_duration_to_ms_up(left);
        hf_error_set(&request->error, HF_ERR_SUSPENDED,
                     "%s was lost or replaced: earlier jobs may still be "
                     "running; new locks are granted in %lld s at the latest",
                     db->store.traits.local ? db->path : "the arbiter's store",
                     (long long)((request->remaining_ms + 999) / 1000));
    } else if (put->lease && !ttl_ms) {
        hf_db_refuse(request, HF_REFUSED_LEASE);
    }
    return ttl_ms;
}

static void read_many(struct hf_db *db, struct hf_store_request *request,
                      const struct hf_action *action,
                      struct hf_action_result *result)
{
    bool is_range = action->kind == HF_DO_RANGE;
    sqlite3_stmt *rows = is_range
                             ? hf_db_range(db, action->key, action->value)
                             : hf_db_oldest(db, action->key, action->limit + 1);
    struct hf_record *records = NULL;
    struct hf_db_row row;

    while (hf_db_next(db, rows, &row)) {
        if (is_range && hf_bytes_is_equal(row.record.key, action->value))
            continue;
        if (++result->count > action->limit)
            break;
        if (!records)
            records =
                hf_db_alloc(db, request, action->limit * sizeof(*records));
        hf_db_copy(db, request, &row.record);
        if (records)
            records[result->record_count++] = row.record;
    }
    result->records = records;
    if (!is_range && result->count > action->limit)
        result->count = hf_db_count(db, action->key);
}

void hf_db_result(struct hf_db *db, struct hf_store_request *request,
                  const struct hf_record *record,
                  struct hf_action_result *result)
{
    struct hf_record *copy = hf_db_alloc(db, request, sizeof(*copy));

    if (!copy)
        return;
    *copy = *record;
    hf_db_copy(db, request, copy);
    *result = (struct hf_action_result){copy, 1, 1};
}

const struct hf_action *hf_db_side(const struct hf_branch *branch,
                                   size_t *count)
{
    *count = branch->held ? branch->then_count : branch->otherwise_count;
    return branch->held ? branch->then : branch->otherwise;
}

/*
 * Do everything in a branch that must see the state before the transaction:
 * evaluate its conditions, check its puts and execute its reads.
 */
static void read_branch(struct hf_db *db, struct hf_store_request *request,
                        struct hf_branch *branch,
                        int64_t ttls_ms[HF_STORE_ACTIONS_MAX])
{
    struct hf_action_result *results;
    const struct hf_action *action;
    struct hf_db_row row;
    size_t count;

    memset(ttls_ms, 0, HF_STORE_ACTIONS_MAX * sizeof(*ttls_ms));
    branch->held = true;
    for (size_t i = 0; branch->held && i < branch->condition_count; i++)
        branch->held = condition_holds(db, &branch->conditions[i]);
    action = hf_db_side(branch, &count);
    results = count ? hf_db_alloc(db, request, count * sizeof(*results)) : NULL;
    branch->results = results;
    for (size_t i = 0; results && i < count; i++, action++) {
        if (action->kind == HF_DO_PUT &&
            request->outcome == HF_OUTCOME_COMMITTED)
            ttls_ms[i] = check_put(db, request, action);
        else if (action->kind == HF_DO_GET && hf_db_get(db, action->key, &row))
            hf_db_result(db, request, &row.record, &results[i]);
        else if (action->kind == HF_DO_LIST || action->kind == HF_DO_RANGE)
            read_many(db, request, action, &results[i]);
        else if (action->kind == HF_DO_COUNT)
            results[i].count = hf_db_count(db, action->key);
    }
}

/* Execute a put or a delete. For a put, `ttl_ms` is the TTL of its lease. */
static void write_action(struct hf_db *db, const struct hf_action *action,
                         int64_t ttl_ms)
{
    struct hf_bytes key = action->key;
    struct hf_record record = {key, action->value, .lease = action->lease};
    struct hf_db_row row;

    if (action->kind == HF_DO_PUT) {
        hf_db_put(db, record, ttl_ms);
    } else if (action->kind == HF_DO_DELETE && hf_db_get(db, key, &row)) {
        hf_db_delete(db, &row, HF_DB_DELETE);
    } else if (action->kind == HF_DO_DELETE_PREFIX) {
        while (hf_db_next(db, hf_db_range(db, key, key), &row))
            hf_db_delete(db, &row, HF_DB_DELETE);
    }
}

void hf_db_txn(struct hf_db *db, struct hf_store_request *request)
{
    /* The TTLs are read before any write. A TTL is stored only with the keys of
     * its lease, and the transaction may delete the last key of a lease before
     * it puts another. */
    int64_t ttls_ms[HF_STORE_BRANCHES_MAX][HF_STORE_ACTIONS_MAX];
    size_t branches = request->branch_count;

    db->revision = 0;
    db->epoch = request->epoch;
    for (size_t i = 0; i < branches; i++)
        read_branch(db, request, &request->branches[i], ttls_ms[i]);
    for (size_t i = 0; i < branches && request->outcome == HF_OUTCOME_COMMITTED;
         i++) {
        size_t count;
        const struct hf_action *side =
            hf_db_side(&request->branches[i], &count);

        for (size_t j = 0; j < count && hf_db_ok(db); j++)
            write_action(db, &side[j], ttls_ms[i][j]);
    }
    db->epoch = 0;
}
