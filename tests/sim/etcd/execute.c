/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads, transactions, leases and compaction in the model of etcd.
 *
 * A transaction is executed in the same three steps as in etcd. First all
 * comparisons, including those of nested transactions, are evaluated on the
 * state before the transaction. Then the chosen operations are validated.
 * Finally they are executed in order, and a read sees the writes before it.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "store/etcd/grpc/rpc.h"
#include "tests/sim/etcd/history.h"

enum { OPS_MAX = 128 /* The default of etcd's --max-txn-ops. */ };

static const struct etcd_status ok = {HF_RPC_OK, ""};
static const struct etcd_status compacted = {
    HF_RPC_OUT_OF_RANGE,
    "etcdserver: mvcc: required revision has been compacted"};
static const struct etcd_status future = {
    HF_RPC_OUT_OF_RANGE,
    "etcdserver: mvcc: required revision is a future revision"};
static const struct etcd_status no_lease = {
    HF_RPC_NOT_FOUND, "etcdserver: requested lease not found"};
static const struct etcd_status lease_exists = {
    HF_RPC_FAILED_PRECONDITION, "etcdserver: lease already exists"};
static const struct etcd_status no_key = {HF_RPC_INVALID_ARGUMENT,
                                          "etcdserver: key not found"};
static const struct etcd_status duplicate = {
    HF_RPC_INVALID_ARGUMENT, "etcdserver: duplicate key given in txn request"};
static const struct etcd_status too_many = {
    HF_RPC_INVALID_ARGUMENT, "etcdserver: too many operations in txn request"};
static const struct etcd_status no_space = {
    HF_RPC_RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"};

/* One request that is being executed. */
struct execution {
    struct etcd_data *data;
    int64_t before; /* The revision of the data before the request. */
    /* The request has written something, at the revision `before` + 1. */
    bool has_written;
    /* The allocations for the answer, which are freed together at the end. */
    void **blocks;
    size_t block_count;
    size_t block_room;
};

static void *allocate(struct execution *run, size_t size)
{
    if (!HF_ARRAY_RESERVE(run->blocks, run->block_count, run->block_room))
        abort();
    return run->blocks[run->block_count++] = history_alloc(size);
}

static int64_t current(const struct execution *run)
{
    return run->before + run->has_written;
}

/*
 * Return the next key of the range that exists at `revision`, or NULL. The
 * search begins at the index *at, which is advanced past the key.
 */
static Hf__KeyValue *next_in_range(const struct etcd_data *data, size_t *at,
                                   ProtobufCBinaryData from,
                                   ProtobufCBinaryData end, int64_t revision)
{
    while (*at < data->key_count &&
           history_in_range(data->keys[*at]->kv.key, from, end)) {
        Hf__KeyValue *kv = history_at(data, (*at)++, revision);

        if (kv)
            return kv;
    }
    return NULL;
}

static const Hf__KeyValue *get(const struct execution *run,
                               ProtobufCBinaryData key)
{
    size_t at = history_find(run->data, key);

    return next_in_range(run->data, &at, key, (ProtobufCBinaryData){0, NULL},
                         current(run));
}

static struct etcd_lease *find_lease(const struct etcd_data *data, int64_t id)
{
    for (size_t i = 0; i < data->lease_count; i++) {
        if (data->leases[i].id == id)
            return &data->leases[i];
    }
    return NULL;
}

/* ---- operations ---------------------------------------------------------- */

static struct etcd_status check_range(const struct execution *run,
                                      const Hf__RangeRequest *range)
{
    if (range->revision > run->before)
        return future;
    if (range->revision > 0 && range->revision < run->data->compacted)
        return compacted;
    return ok;
}

/*
 * An insertion sort is used because it is stable: keys that were created in the
 * same revision stay in the order of their names.
 */
static void sort_by_creation(Hf__KeyValue **kvs, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        Hf__KeyValue *kv = kvs[i];
        size_t at = i;

        for (; at && kvs[at - 1]->create_revision > kv->create_revision; at--)
            kvs[at] = kvs[at - 1];
        kvs[at] = kv;
    }
}

static Hf__RangeResponse *do_range(struct execution *run,
                                   const Hf__RangeRequest *range)
{
    int64_t revision = range->revision > 0 ? range->revision : current(run);
    Hf__RangeResponse *answer = allocate(run, sizeof(*answer));
    size_t first = history_find(run->data, range->key);
    size_t at = first;
    Hf__KeyValue *kv;

    hf__range_response__init(answer);
    while (
        next_in_range(run->data, &at, range->key, range->range_end, revision))
        answer->count++;
    if (range->count_only || !answer->count)
        return answer;
    answer->kvs = allocate(run, (size_t)answer->count * sizeof(*answer->kvs));
    at = first;
    while ((kv = next_in_range(run->data, &at, range->key, range->range_end,
                               revision)))
        answer->kvs[answer->n_kvs++] = kv;
    if (range->sort_target == HF__SORT_TARGET__SORT_CREATE)
        sort_by_creation(answer->kvs, answer->n_kvs);
    if (range->limit > 0)
        answer->n_kvs = MIN(answer->n_kvs, (size_t)range->limit);
    return answer;
}

static struct etcd_status check_put(const struct execution *run,
                                    const Hf__PutRequest *put)
{
    if ((put->ignore_value || put->ignore_lease) && !get(run, put->key))
        return no_key;
    return put->lease && !find_lease(run->data, put->lease) ? no_lease : ok;
}

static void do_put(struct execution *run, const Hf__PutRequest *put)
{
    const Hf__KeyValue *old = get(run, put->key);
    Hf__KeyValue kv = HF__KEY_VALUE__INIT;

    kv.key = put->key;
    kv.value = old && put->ignore_value ? old->value : put->value;
    kv.lease = old && put->ignore_lease ? old->lease : put->lease;
    kv.mod_revision = run->before + 1;
    kv.create_revision = old ? old->create_revision : kv.mod_revision;
    kv.version = old ? old->version + 1 : 1;
    history_append(run->data, false, &kv);
    run->has_written = true;
}

static void delete_key(struct execution *run, ProtobufCBinaryData key)
{
    Hf__KeyValue kv = HF__KEY_VALUE__INIT;

    kv.key = key;
    kv.mod_revision = run->before + 1;
    history_append(run->data, true, &kv);
    run->has_written = true;
}

static Hf__DeleteResponse *do_delete(struct execution *run,
                                     const Hf__DeleteRequest *range)
{
    Hf__DeleteResponse *answer = allocate(run, sizeof(*answer));
    size_t at = history_find(run->data, range->key);
    const Hf__KeyValue *kv;

    hf__delete_response__init(answer);
    while ((kv = next_in_range(run->data, &at, range->key, range->range_end,
                               current(run)))) {
        delete_key(run, kv->key);
        answer->deleted++;
    }
    return answer;
}

/* ---- checks of a transaction that do not depend on the data -------------- */

static bool has_too_many(const Hf__TxnRequest *txn, size_t allowed)
{
    size_t widest = MAX(txn->n_compare, MAX(txn->n_success, txn->n_failure));

    if (widest > allowed)
        return true;
    for (size_t i = 0; i < txn->n_success + txn->n_failure; i++) {
        const Hf__Op *op = i < txn->n_success
                               ? txn->success[i]
                               : txn->failure[i - txn->n_success];

        if (op->is_case == HF__OP__IS_TXN &&
            has_too_many(op->txn, allowed - widest))
            return true;
    }
    return false;
}

static bool writes_key(const Hf__Op *op, ProtobufCBinaryData key);

static bool any_writes_key(Hf__Op *const *ops, size_t count,
                           ProtobufCBinaryData key)
{
    for (size_t i = 0; i < count; i++) {
        if (writes_key(ops[i], key))
            return true;
    }
    return false;
}

/*
 * Return whether `op` may put or delete `key`. Both branches of a nested
 * transaction count.
 */
static bool writes_key(const Hf__Op *op, ProtobufCBinaryData key)
{
    switch (op->is_case) {
    case HF__OP__IS_PUT:
        return history_in_range(key, op->put->key,
                                (ProtobufCBinaryData){0, NULL});
    case HF__OP__IS_DELETE:
        return history_in_range(key, op->delete_->key, op->delete_->range_end);
    case HF__OP__IS_TXN:
        return any_writes_key(op->txn->success, op->txn->n_success, key) ||
               any_writes_key(op->txn->failure, op->txn->n_failure, key);
    default:
        return false;
    }
}

/*
 * Return whether `op` may put a key that `other` may put or delete. If `other`
 * is NULL, return whether `op` may put any key.
 */
static bool puts_key_of(const Hf__Op *op, const Hf__Op *other)
{
    if (op->is_case == HF__OP__IS_PUT)
        return !other || writes_key(other, op->put->key);
    if (op->is_case != HF__OP__IS_TXN)
        return false;
    for (size_t i = 0; i < op->txn->n_success; i++) {
        if (puts_key_of(op->txn->success[i], other))
            return true;
    }
    for (size_t i = 0; i < op->txn->n_failure; i++) {
        if (puts_key_of(op->txn->failure[i], other))
            return true;
    }
    return false;
}

static bool has_duplicate(const Hf__TxnRequest *txn);

static bool side_has_duplicate(Hf__Op *const *ops, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (ops[i]->is_case == HF__OP__IS_TXN && has_duplicate(ops[i]->txn))
            return true;
        for (size_t j = 0; j < count; j++) {
            if (i != j && puts_key_of(ops[i], ops[j]))
                return true;
        }
    }
    return false;
}

/*
 * Return whether the transaction may write a key twice. The success branch and
 * the failure branch may write the same key, since only one of them is
 * executed.
 */
static bool has_duplicate(const Hf__TxnRequest *txn)
{
    return side_has_duplicate(txn->success, txn->n_success) ||
           side_has_duplicate(txn->failure, txn->n_failure);
}

/* ---- transactions -------------------------------------------------------- */

static bool holds_for(const Hf__Compare *compare, const Hf__KeyValue *kv)
{
    int64_t wanted = 0;
    int64_t found = kv->version;

    if (compare->target == HF__COMPARE_TARGET__COMPARE_CREATE) {
        wanted = compare->create_revision;
        found = kv->create_revision;
    } else if (compare->target == HF__COMPARE_TARGET__COMPARE_MOD) {
        wanted = compare->mod_revision;
        found = kv->mod_revision;
    }
    if (compare->result == HF__COMPARE_RESULT__COMPARE_GREATER)
        return found > wanted;
    if (compare->result == HF__COMPARE_RESULT__COMPARE_LESS)
        return found < wanted;
    return found == wanted;
}

/*
 * Return whether the comparison holds for all keys in its range. An empty range
 * is compared like one key whose version and revisions are 0.
 */
static bool holds(const struct execution *run, const Hf__Compare *compare)
{
    static const Hf__KeyValue absent = HF__KEY_VALUE__INIT;
    size_t at = history_find(run->data, compare->key);
    const Hf__KeyValue *kv;
    bool is_empty = true;

    while ((kv = next_in_range(run->data, &at, compare->key, compare->range_end,
                               run->before))) {
        if (!holds_for(compare, kv))
            return false;
        is_empty = false;
    }
    return !is_empty || holds_for(compare, &absent);
}

/*
 * Evaluate the comparisons, and select the success or the failure branch. The
 * comparisons use the state before the request, so the request's own writes do
 * not change the result.
 */
static bool choose(const struct execution *run, const Hf__TxnRequest *txn,
                   Hf__Op *const **ops, size_t *count)
{
    bool succeeds = true;

    for (size_t i = 0; succeeds && i < txn->n_compare; i++)
        succeeds = holds(run, txn->compare[i]);
    *ops = succeeds ? txn->success : txn->failure;
    *count = succeeds ? txn->n_success : txn->n_failure;
    return succeeds;
}

static struct etcd_status check_txn(const struct execution *run,
                                    const Hf__TxnRequest *txn)
{
    struct etcd_status status = ok;
    Hf__Op *const *ops;
    size_t count;

    (void)choose(run, txn, &ops, &count);
    for (size_t i = 0; !status.code && i < count; i++) {
        if (ops[i]->is_case == HF__OP__IS_RANGE)
            status = check_range(run, ops[i]->range);
        else if (ops[i]->is_case == HF__OP__IS_PUT)
            status = check_put(run, ops[i]->put);
        else if (ops[i]->is_case == HF__OP__IS_TXN)
            status = check_txn(run, ops[i]->txn);
    }
    return status;
}

static Hf__TxnResponse *do_txn(struct execution *run, const Hf__TxnRequest *txn)
{
    Hf__TxnResponse *answer = allocate(run, sizeof(*answer));
    Hf__OpResponse *results;
    Hf__Op *const *ops;

    hf__txn_response__init(answer);
    answer->succeeded = choose(run, txn, &ops, &answer->n_responses);
    answer->responses =
        allocate(run, answer->n_responses * sizeof(*answer->responses));
    results = allocate(run, answer->n_responses * sizeof(*results));
    for (size_t i = 0; i < answer->n_responses; i++) {
        Hf__OpResponse *result = answer->responses[i] = &results[i];

        hf__op_response__init(result);
        if (ops[i]->is_case == HF__OP__IS_RANGE) {
            result->is_case = HF__OP_RESPONSE__IS_RANGE;
            result->range = do_range(run, ops[i]->range);
        } else if (ops[i]->is_case == HF__OP__IS_DELETE) {
            result->is_case = HF__OP_RESPONSE__IS_DELETE;
            result->delete_ = do_delete(run, ops[i]->delete_);
        } else if (ops[i]->is_case == HF__OP__IS_TXN) {
            result->is_case = HF__OP_RESPONSE__IS_TXN;
            result->txn = do_txn(run, ops[i]->txn);
        } else {
            do_put(run, ops[i]->put);
        }
    }
    return answer;
}

/* ---- methods ------------------------------------------------------------- */

static struct etcd_status serve_range(struct execution *run, Hf__Header *header,
                                      const Hf__RangeRequest *range,
                                      struct hf_buf *to)
{
    struct etcd_status status = check_range(run, range);
    Hf__RangeResponse *answer;

    if (status.code)
        return status;
    answer = do_range(run, range);
    answer->header = header;
    etcd_frame(&answer->base, to);
    return ok;
}

static struct etcd_status serve_txn(struct execution *run, Hf__Header *header,
                                    Hf__TxnRequest *txn, struct hf_buf *to)
{
    Hf__Op whole = {.is_case = HF__OP__IS_TXN, .txn = txn};
    struct etcd_status status;
    Hf__TxnResponse *answer;

    if (has_too_many(txn, OPS_MAX))
        return too_many;
    if (has_duplicate(txn))
        return duplicate;
    if (run->data->has_alarm && puts_key_of(&whole, NULL))
        return no_space;
    status = check_txn(run, txn);
    if (status.code)
        return status;
    answer = do_txn(run, txn);
    header->revision = current(run);
    answer->header = header;
    etcd_frame(&answer->base, to);
    return ok;
}

/*
 * Send an answer that has only a header. This serves all methods whose other
 * fields Holdfast does not read.
 */
static struct etcd_status answer_header(Hf__Header *header, struct hf_buf *to)
{
    Hf__LeaseRevokeResponse answer = HF__LEASE_REVOKE_RESPONSE__INIT;

    answer.header = header;
    etcd_frame(&answer.base, to);
    return ok;
}

static struct etcd_status serve_compact(struct etcd_data *data,
                                        Hf__Header *header,
                                        const Hf__CompactRequest *compact,
                                        struct hf_buf *to)
{
    if (compact->revision <= data->compacted)
        return compacted;
    if (compact->revision > data->revision)
        return future;
    data->compacted = compact->revision;
    return answer_header(header, to);
}

static struct etcd_status serve_grant(struct etcd_data *data,
                                      Hf__Header *header,
                                      const Hf__LeaseGrantRequest *grant,
                                      struct hf_buf *to)
{
    if (data->has_alarm)
        return no_space;
    if (find_lease(data, grant->id))
        return lease_exists;
    if (!HF_ARRAY_RESERVE(data->leases, data->lease_count, data->lease_room))
        abort();
    data->leases[data->lease_count++] =
        (struct etcd_lease){grant->id, grant->ttl, data->now_ms};
    return answer_header(header, to);
}

static struct etcd_status serve_revoke(struct execution *run,
                                       Hf__Header *header,
                                       const Hf__LeaseRevokeRequest *revoke,
                                       struct hf_buf *to)
{
    struct etcd_data *data = run->data;
    struct etcd_lease *lease = find_lease(data, revoke->id);

    if (!lease)
        return no_lease;
    *lease = data->leases[--data->lease_count];
    for (size_t i = 0; i < data->key_count; i++) {
        if (!data->keys[i]->is_delete && data->keys[i]->kv.lease == revoke->id)
            delete_key(run, data->keys[i]->kv.key);
    }
    header->revision = current(run);
    return answer_header(header, to);
}

static struct etcd_status serve_keep_alive(struct etcd_data *data,
                                           Hf__Header *header,
                                           const Hf__LeaseKeepAlive *keep,
                                           struct hf_buf *to)
{
    Hf__LeaseKeepAliveResponse answer = HF__LEASE_KEEP_ALIVE_RESPONSE__INIT;
    struct etcd_lease *lease = find_lease(data, keep->id);

    answer.header = header;
    answer.id = keep->id;
    if (lease) {
        lease->renewed_ms = data->now_ms;
        answer.ttl = lease->ttl_s;
    }
    etcd_frame(&answer.base, to);
    return ok;
}

/*
 * The remaining time is rounded down, as in etcd. One millisecond is subtracted
 * first, because in reality some time has always passed since the renewal.
 */
static struct etcd_status
serve_time_to_live(const struct etcd_data *data, Hf__Header *header,
                   const Hf__LeaseTimeToLiveRequest *request, struct hf_buf *to)
{
    Hf__LeaseTimeToLiveResponse answer = HF__LEASE_TIME_TO_LIVE_RESPONSE__INIT;
    const struct etcd_lease *lease = find_lease(data, request->id);

    answer.header = header;
    answer.ttl = -1;
    if (lease)
        answer.ttl =
            (lease->renewed_ms + 1000 * lease->ttl_s - data->now_ms - 1) / 1000;
    etcd_frame(&answer.base, to);
    return ok;
}

static struct etcd_status serve(struct execution *run, Hf__Header *header,
                                const struct etcd_request *request,
                                struct hf_buf *to)
{
    void *message = request->message;

    switch (request->method) {
    case ETCD_RANGE:
        return serve_range(run, header, message, to);
    case ETCD_TXN:
        return serve_txn(run, header, message, to);
    case ETCD_COMPACT:
        return serve_compact(run->data, header, message, to);
    case ETCD_LEASE_GRANT:
        return serve_grant(run->data, header, message, to);
    case ETCD_LEASE_REVOKE:
        return serve_revoke(run, header, message, to);
    case ETCD_LEASE_KEEP_ALIVE:
        return serve_keep_alive(run->data, header, message, to);
    case ETCD_LEASE_TIME_TO_LIVE:
        return serve_time_to_live(run->data, header, message, to);
    default:
        return (struct etcd_status){HF_RPC_UNIMPLEMENTED, "unknown method"};
    }
}

struct etcd_status etcd_data_execute(struct etcd_data *data,
                                     const Hf__Header *member,
                                     const struct etcd_request *request,
                                     struct hf_buf *answer)
{
    struct execution run = {.data = data, .before = data->revision};
    Hf__Header header = *member;
    struct etcd_status status;

    if (etcd_access_of(request) == ETCD_LOCAL)
        run.before = member->revision;
    header.revision = run.before;
    status = serve(&run, &header, request, answer);
    data->revision += run.has_written;
    while (run.block_count)
        free(run.blocks[--run.block_count]);
    free(run.blocks);
    return status;
}
