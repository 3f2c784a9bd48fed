/* SPDX-License-Identifier: Apache-2.0 */
#include "store/check.h"
#include "store/owner/state.h"

/* ---- conditions ---- */

static bool condition_holds(struct hf_owner *owner,
                            const struct hf_condition *condition)
{
    sqlite3_stmt *row;

    if (condition->kind == HF_IF_PREFIX_ABSENT)
        return !hf_owner_row(
            owner, hf_owner_sql_prefix(owner, HF_OWNER_ANY, condition->key));
    row = hf_owner_sql_key(owner, HF_OWNER_GET, condition->key);
    if (!hf_owner_row(owner, row))
        return condition->kind == HF_IF_ABSENT;
    return condition->kind == HF_IF_UNCHANGED &&
           (uint64_t)sqlite3_column_int64(row, 2) == condition->revision;
}

static bool branch_holds(struct hf_owner *owner, const struct hf_branch *branch)
{
    for (size_t i = 0; i < branch->condition_count; i++) {
        if (!condition_holds(owner, &branch->conditions[i]))
            return false;
    }
    return true;
}

static const struct hf_action *side_of(const struct hf_branch *branch,
                                       size_t *count)
{
    *count = branch->held ? branch->then_count : branch->otherwise_count;
    return branch->held ? branch->then : branch->otherwise;
}

/* ---- may it be written? ---- */

static void pause_answer(struct hf_owner *owner,
                         struct hf_store_request *request, struct hf_time now)
{
    int64_t left_ms = hf_span_to_ms_up(hf_time_since(owner->paused_until, now));

    request->outcome = HF_OUTCOME_FAILED;
    (void)hf_error_set(&request->error, HF_ERR_UNAVAILABLE,
                       "the arbiter's store lost its latest data: earlier jobs "
                       "may still be running, so new locks are granted in "
                       "%lld s",
                       (long long)((left_ms + 999) / 1000));
}

/* After a loss, no lease gets a key that it does not have yet. */
static bool is_paused_for(struct hf_owner *owner, const struct hf_action *put)
{
    sqlite3_stmt *row;

    if (!owner->meta.pause_ms)
        return false;
    row = hf_owner_sql_key(owner, HF_OWNER_GET, put->key);
    return !hf_owner_row(owner, row) ||
           (hf_lease_id)sqlite3_column_int64(row, 3) != put->lease;
}

/* Check all puts that would be executed. False: the answer says why not. */
static bool may_put(struct hf_owner *owner, struct hf_store_request *request,
                    const struct hf_branch *branch, struct hf_time now)
{
    size_t count;
    const struct hf_action *actions = side_of(branch, &count);

    for (size_t i = 0; i < count; i++) {
        if (actions[i].kind != HF_DO_PUT || !actions[i].lease)
            continue;
        if (!hf_owner_lease_find(owner, actions[i].lease)) {
            request->outcome = HF_OUTCOME_REFUSED;
            request->refusal = HF_REFUSED_LEASE;
            return false;
        }
        if (is_paused_for(owner, &actions[i])) {
            pause_answer(owner, request, now);
            return false;
        }
    }
    return true;
}

/* ---- reads ---- */

bool hf_owner_record(struct hf_store_request *request, struct hf_bytes key,
                     sqlite3_stmt *row, int column, struct hf_record *to)
{
    struct hf_bytes value = hf_owner_column(row, column);

    *to = (struct hf_record){
        .key = {hf_store_copy(request, key.data, key.size), key.size},
        .value = {hf_store_copy(request, value.data, value.size), value.size},
        .created = (uint64_t)sqlite3_column_int64(row, column + 1),
        .changed = (uint64_t)sqlite3_column_int64(row, column + 2),
        .lease = (hf_lease_id)sqlite3_column_int64(row, column + 3)};
    return to->key.data && to->value.data;
}

static bool read_list(struct hf_owner *owner, struct hf_store_request *request,
                      const struct hf_action *action,
                      struct hf_action_result *result)
{
    sqlite3_stmt *row = hf_owner_sql_prefix(owner, HF_OWNER_COUNT, action->key);
    struct hf_record *records;
    size_t room;

    if (!hf_owner_row(owner, row))
        return true; /* SQLite failed, which the caller sees */
    result->count = (uint64_t)sqlite3_column_int64(row, 0);
    room = result->count < action->limit ? result->count : action->limit;
    if (!room || action->kind == HF_DO_COUNT)
        return true;
    records = hf_store_alloc(request, room * sizeof(*records));
    row = hf_owner_sql_prefix(
        owner, action->kind == HF_DO_LIST ? HF_OWNER_LIST : HF_OWNER_RANGE,
        action->key);
    sqlite3_bind_int64(row, 3, (int64_t)room + 1);
    if (action->kind == HF_DO_RANGE) {
        sqlite3_bind_blob(row, 4, action->value.size ? action->value.data : "",
                          (int)action->value.size, SQLITE_STATIC);
        result->count = 0;
    }
    while (records && hf_owner_row(owner, row)) {
        result->count += action->kind == HF_DO_RANGE;
        if (result->record_count < room &&
            !hf_owner_record(request, hf_owner_column(row, 0), row, 1,
                             &records[result->record_count++]))
            return false;
    }
    result->records = records;
    return records != NULL;
}

static bool read_key(struct hf_owner *owner, struct hf_store_request *request,
                     const struct hf_action *action,
                     struct hf_action_result *result)
{
    sqlite3_stmt *row = hf_owner_sql_key(owner, HF_OWNER_GET, action->key);
    struct hf_record *record;

    if (!hf_owner_row(owner, row))
        return true;
    record = hf_store_alloc(request, sizeof(*record));
    if (!record || !hf_owner_record(request, action->key, row, 0, record))
        return false;
    result->records = record;
    result->record_count = 1;
    return true;
}

/* Returns false if there is no memory. */
static bool read_branch(struct hf_owner *owner,
                        struct hf_store_request *request,
                        struct hf_branch *branch)
{
    size_t count;
    const struct hf_action *actions = side_of(branch, &count);
    struct hf_action_result *results;
    bool is_read = true;

    if (!count)
        return true;
    results = hf_store_alloc(request, count * sizeof(*results));
    if (!results)
        return false;
    for (size_t i = 0; is_read && i < count; i++) {
        if (actions[i].kind == HF_DO_GET)
            is_read = read_key(owner, request, &actions[i], &results[i]);
        else if (actions[i].kind > HF_DO_GET)
            is_read = read_list(owner, request, &actions[i], &results[i]);
    }
    branch->results = results;
    return is_read;
}

/* ---- writes ---- */

static bool write_branch(struct hf_owner *owner, const struct hf_branch *branch,
                         uint64_t revision)
{
    size_t count;
    const struct hf_action *actions = side_of(branch, &count);
    bool is_done = true;

    for (size_t i = 0; is_done && i < count; i++) {
        const struct hf_action *action = &actions[i];

        if (action->kind == HF_DO_PUT) {
            const struct hf_owner_lease *lease =
                hf_owner_lease_find(owner, action->lease);

            is_done = hf_owner_put(owner, action, lease ? lease->ttl_ms : 0,
                                   revision);
        } else if (action->kind == HF_DO_DELETE ||
                   action->kind == HF_DO_DELETE_PREFIX) {
            is_done =
                hf_owner_delete(owner, action->key,
                                action->kind == HF_DO_DELETE_PREFIX, revision);
        }
    }
    return is_done;
}

bool hf_owner_txn(struct hf_owner *owner, struct hf_store_request *request,
                  struct hf_time now)
{
    struct hf_branch *branches = request->branches;
    uint64_t revision = hf_owner_next_revision(owner);

    for (size_t i = 0; i < request->branch_count; i++)
        branches[i].held = branch_holds(owner, &branches[i]);
    for (size_t i = 0; i < request->branch_count; i++) {
        if (!may_put(owner, request, &branches[i], now))
            return !owner->rc;
    }
    for (size_t i = 0; i < request->branch_count; i++) {
        if (!read_branch(owner, request, &branches[i])) {
            request->outcome = HF_OUTCOME_FAILED;
            (void)hf_error_set(&request->error, HF_ERR_NOMEM,
                               "no memory for what was read");
            return !owner->rc;
        }
    }
    if (owner->rc) /* what was read may be wrong */
        return false;
    for (size_t i = 0; i < request->branch_count; i++) {
        if (!write_branch(owner, &branches[i], revision))
            return false;
    }
    if (owner->meta.revision == revision &&
        request->epoch > owner->meta.identity.epoch_min)
        owner->meta.identity.epoch_min = request->epoch;
    request->outcome = HF_OUTCOME_COMMITTED;
    return true;
}
