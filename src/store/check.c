/* SPDX-License-Identifier: Apache-2.0 */
/* Validation of store requests, and other helpers for stores. See check.h. */
#include "store/check.h"

#include <string.h>

enum { TTL_MS_MIN = 1000, TTL_MS_MAX = 24 * 60 * 60 * 1000 };

static enum hf_err invalid_request(struct hf_error *error, const char *what)
{
    return hf_error_set(error, HF_ERR_USAGE, "store request: %s", what);
}

static bool is_write(const struct hf_action *action)
{
    switch (action->kind) {
    case HF_DO_PUT:
    case HF_DO_DELETE:
    case HF_DO_DELETE_PREFIX:
        return true;
    case HF_DO_GET:
    case HF_DO_LIST:
    case HF_DO_RANGE:
    case HF_DO_COUNT:
        return false;
    }
    return false;
}

static bool is_missing(struct hf_bytes bytes)
{
    return bytes.size && !bytes.data;
}

static enum hf_err check_condition(const struct hf_condition *condition,
                                   struct hf_error *error)
{
    if (condition->kind != HF_IF_ABSENT && condition->kind != HF_IF_UNCHANGED &&
        condition->kind != HF_IF_PREFIX_ABSENT)
        return invalid_request(error, "unknown kind of condition");
    if (is_missing(condition->key) ||
        (!condition->key.size && condition->kind != HF_IF_PREFIX_ABSENT))
        return invalid_request(error, "a condition without a key");
    if (condition->key.size > HF_STORE_KEY_BYTES_MAX)
        return invalid_request(error, "the key of a condition is too long");
    return HF_ERR_OK;
}

static enum hf_err check_action(const struct hf_action *action,
                                struct hf_error *error)
{
    bool prefix = hf_action_has_prefix(action);

    if ((unsigned int)action->kind > HF_DO_COUNT)
        return invalid_request(error, "unknown kind of action");
    if (is_missing(action->key) || (!action->key.size && !prefix))
        return invalid_request(error, "an action without a key");
    if (action->key.size > HF_STORE_KEY_BYTES_MAX)
        return invalid_request(error, "the key of an action is too long");
    if (action->kind == HF_DO_PUT &&
        (is_missing(action->value) ||
         action->value.size > HF_STORE_VALUE_BYTES_MAX))
        return invalid_request(error, "the value is missing or too long");
    if (action->kind == HF_DO_RANGE &&
        (is_missing(action->value) ||
         action->value.size > HF_STORE_KEY_BYTES_MAX))
        return invalid_request(error,
                               "the start of a range is missing or too long");
    if ((action->kind == HF_DO_LIST || action->kind == HF_DO_RANGE) &&
        (action->limit < 1 || action->limit > HF_STORE_LIST_MAX))
        return invalid_request(error, "the limit of a list is out of range");
    return HF_ERR_OK;
}

static enum hf_err check_side(const struct hf_action *actions, size_t count,
                              struct hf_error *error)
{
    if (count > HF_STORE_ACTIONS_MAX)
        return invalid_request(error,
                               "too many actions on one side of a branch");
    if (count && !actions)
        return invalid_request(error, "the actions of a branch are missing");
    for (size_t i = 0; i < count; i++) {
        enum hf_err err = check_action(&actions[i], error);

        if (err)
            return err;
    }
    return HF_ERR_OK;
}

static enum hf_err check_branch(const struct hf_branch *branch,
                                struct hf_error *error)
{
    enum hf_err err;

    if (branch->condition_count > HF_STORE_CONDITIONS_MAX)
        return invalid_request(error, "too many conditions in one branch");
    if (branch->condition_count && !branch->conditions)
        return invalid_request(error, "the conditions of a branch are missing");
    for (size_t i = 0; i < branch->condition_count; i++) {
        err = check_condition(&branch->conditions[i], error);
        if (err)
            return err;
    }
    err = check_side(branch->then, branch->then_count, error);
    if (err)
        return err;
    return check_side(branch->otherwise, branch->otherwise_count, error);
}

/* ---- no key is written twice ----------------------------------------------
 */

/*
 * An iterator over all actions of a transaction. Each branch of the transaction
 * has two lists of actions, and `side` selects a list: 0 and 1 are `then` and
 * `otherwise` of the first branch, 2 and 3 are those of the second, and so on.
 */
struct place {
    const struct hf_store_request *request;
    size_t side;
    size_t action;
};

/*
 * Advance `place` to the next put or delete, which may be at its current
 * position. Returns that action, or NULL if there is none.
 */
static const struct hf_action *write_at(struct place *place)
{
    while (place->side < 2 * place->request->branch_count) {
        const struct hf_branch *branch =
            &place->request->branches[place->side / 2];
        bool is_then = place->side % 2 == 0;
        const struct hf_action *actions =
            is_then ? branch->then : branch->otherwise;
        size_t count = is_then ? branch->then_count : branch->otherwise_count;

        for (; place->action < count; place->action++) {
            if (is_write(&actions[place->action]))
                return &actions[place->action];
        }
        place->side++;
        place->action = 0;
    }
    return NULL;
}

/* Returns whether `action` also writes the key that `other` names. */
static bool covers(const struct hf_action *action,
                   const struct hf_action *other)
{
    return action->kind == HF_DO_DELETE_PREFIX
               ? hf_bytes_has_prefix(other->key, action->key)
               : hf_bytes_is_equal(other->key, action->key);
}

/*
 * Check that no key is written twice. Comparing all pairs of writes is fast
 * enough, because there are few of them, and it needs no memory.
 */
static enum hf_err check_no_double_write(const struct hf_store_request *request,
                                         struct hf_error *error)
{
    struct place left = {.request = request};
    const struct hf_action *a;

    for (; (a = write_at(&left)); left.action++) {
        struct place right = left;
        const struct hf_action *b;

        for (right.action++; (b = write_at(&right)); right.action++) {
            if (covers(a, b) || covers(b, a))
                return invalid_request(error,
                                       "the transaction writes a key twice");
        }
    }
    return HF_ERR_OK;
}

static enum hf_err check_txn(const struct hf_store_request *request,
                             struct hf_error *error)
{
    if (request->branch_count > HF_STORE_BRANCHES_MAX)
        return invalid_request(error, "too many branches in one transaction");
    if (request->branch_count && !request->branches)
        return invalid_request(error,
                               "the branches of a transaction are missing");
    for (size_t i = 0; i < request->branch_count; i++) {
        enum hf_err err = check_branch(&request->branches[i], error);

        if (err)
            return err;
    }
    return check_no_double_write(request, error);
}

static enum hf_err check_lease(const struct hf_store_request *request,
                               struct hf_error *error)
{
    return request->lease ? HF_ERR_OK
                          : invalid_request(error, "the lease is missing");
}

static enum hf_err check_phase(const struct hf_store_request *request,
                               struct hf_error *error)
{
    if ((unsigned int)request->phase > HF_PHASE_GONE)
        return invalid_request(error, "unknown lease phase");
    return check_lease(request, error);
}

static enum hf_err check_watch(const struct hf_store_request *request,
                               struct hf_error *error)
{
    if (is_missing(request->prefix) ||
        request->prefix.size > HF_STORE_KEY_BYTES_MAX)
        return invalid_request(error,
                               "the prefix of a watch is missing or too long");
    return HF_ERR_OK;
}

enum hf_err hf_store_request_check(const struct hf_store_request *request,
                                   struct hf_error *error)
{
    switch (request->kind) {
    case HF_STORE_TXN:
        return check_txn(request, error);
    case HF_STORE_LEASE_GRANT:
        if (request->ttl_ms < TTL_MS_MIN || request->ttl_ms > TTL_MS_MAX)
            return invalid_request(error, "the TTL of a lease is out of range");
        return HF_ERR_OK;
    case HF_STORE_LEASE_RENEW:
    case HF_STORE_LEASE_REVOKE:
    case HF_STORE_LEASE_SHOW:
        return check_lease(request, error);
    case HF_STORE_LEASE_PHASE:
        return check_phase(request, error);
    case HF_STORE_WATCH:
        return check_watch(request, error);
    }
    return invalid_request(error, "unknown kind of request");
}

static bool side_writes(const struct hf_action *actions, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (is_write(&actions[i]))
            return true;
    }
    return false;
}

bool hf_store_txn_writes(const struct hf_store_request *request)
{
    for (size_t i = 0; i < request->branch_count; i++) {
        const struct hf_branch *branch = &request->branches[i];

        if (side_writes(branch->then, branch->then_count) ||
            side_writes(branch->otherwise, branch->otherwise_count))
            return true;
    }
    return false;
}

void hf_store_answer_reset(struct hf_store_request *request)
{
    hf_store_request_clear(request);
    request->refusal = HF_REFUSED_NOT;
    request->error.code = HF_ERR_OK;
    request->error.text[0] = '\0';
    request->revision = 0;
    request->identity = (struct hf_store_identity){.epoch_min = 0};
    request->remaining_ms = 0;
    request->is_upper_bound = false;
    request->lease_version = 0;
    request->proof = HF_PROOF_NONE;
    request->state_path = NULL;
    request->state_fd = -1;
    request->changes = NULL;
    request->change_count = 0;
    request->compacted = 0;
    if (request->kind == HF_STORE_LEASE_SHOW) {
        request->phase = HF_PHASE_NOTHING_STARTED;
        request->left = (struct hf_lease_left){.wall_ms = 0};
    }
}

int hf_bytes_compare(struct hf_bytes a, struct hf_bytes b)
{
    size_t size = a.size < b.size ? a.size : b.size;
    int order = size ? memcmp(a.data, b.data, size) : 0;

    return order ? order : (a.size > b.size) - (a.size < b.size);
}
