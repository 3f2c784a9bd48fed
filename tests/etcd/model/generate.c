/* SPDX-License-Identifier: Apache-2.0 */
/* Generates random requests for etcd; see generate.h. */
#include "tests/etcd/model/generate.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"

enum { LEASES = 4, LEASE_TTL_S = 86400, DEPTH_MAX = 2, OPS_MAX = 128 };

/*
 * There must be at most twelve keys. With more, etcd's sort no longer keeps the
 * order of keys that were created in the same revision. Holdfast's etcd store
 * does not rely on that order, but the comparison would fail.
 */
static const char *const keys[] = {"a",   "a/",  "a/1", "a/2", "a/3", "a0",
                                   "b/1", "b/2", "b/3", "c",   "c/1", "d"};
enum { KEYS = sizeof(keys) / sizeof(keys[0]) };

static void *allocate(struct generator *generator, size_t size)
{
    void *block = calloc(1, size ? size : 1);

    if (!block || !HF_ARRAY_RESERVE(generator->blocks, generator->block_count,
                                    generator->block_room))
        abort();
    generator->blocks[generator->block_count++] = block;
    return block;
}

static void *new_message(struct generator *generator,
                         const ProtobufCMessageDescriptor *descriptor)
{
    void *message = allocate(generator, descriptor->sizeof_message);

    protobuf_c_message_init(descriptor, message);
    return message;
}

void generator_clear(struct generator *generator)
{
    while (generator->block_count)
        free(generator->blocks[--generator->block_count]);
    free(generator->blocks);
    generator->blocks = NULL;
    generator->block_room = 0;
}

/* ---- values -------------------------------------------------------------- */

static int64_t between(struct generator *generator, int64_t least, int64_t most)
{
    return hf_sim_random_range(&generator->random, least, most);
}

static bool one_in(struct generator *generator, int64_t count)
{
    return between(generator, 1, count) == 1;
}

static ProtobufCBinaryData bytes_of(const char *text)
{
    return (ProtobufCBinaryData){strlen(text), (uint8_t *)(uintptr_t)text};
}

/* Choose either a single key, or a range of keys. */
static void choose_keys(struct generator *generator, ProtobufCBinaryData *key,
                        ProtobufCBinaryData *end)
{
    int64_t first = between(generator, 0, KEYS - 1);
    int64_t after = between(generator, first + 1, KEYS);

    *key = bytes_of(keys[first]);
    if (one_in(generator, 2))
        *end = bytes_of(after == KEYS ? "e" : keys[after]);
}

/*
 * Choose a revision, usually a recent one. It may have been compacted, or lie
 * in the future.
 */
static int64_t choose_revision(struct generator *generator)
{
    int64_t back = between(generator, -2, one_in(generator, 3) ? 40 : 5);

    return MAX(1, generator->revision - back);
}

/* ---- operations ---------------------------------------------------------- */

static Hf__RangeRequest *new_range(struct generator *generator)
{
    Hf__RangeRequest *range =
        new_message(generator, &hf__range_request__descriptor);

    choose_keys(generator, &range->key, &range->range_end);
    if (one_in(generator, 3))
        range->limit = between(generator, 1, 4);
    if (generator->may_reads_fail && one_in(generator, 3))
        range->revision = choose_revision(generator);
    if (one_in(generator, 3)) {
        range->sort_order = HF__SORT_ORDER__SORT_ASCEND;
        range->sort_target = HF__SORT_TARGET__SORT_CREATE;
    }
    range->count_only = one_in(generator, 6);
    range->serializable = one_in(generator, 4);
    return range;
}

static Hf__PutRequest *new_put(struct generator *generator)
{
    static const char *const values[] = {"", "x", "y", "a longer value"};
    Hf__PutRequest *put = new_message(generator, &hf__put_request__descriptor);

    put->key = bytes_of(keys[between(generator, 0, KEYS - 1)]);
    put->ignore_value = put->ignore_lease =
        !generator->may_reads_fail && one_in(generator, 8);
    if (put->ignore_value)
        return put;
    put->value = bytes_of(values[between(generator, 0, 3)]);
    if (!generator->may_reads_fail && one_in(generator, 2))
        put->lease = between(generator, 1, LEASES);
    return put;
}

static Hf__Compare *new_compare(struct generator *generator)
{
    Hf__Compare *compare = new_message(generator, &hf__compare__descriptor);
    int64_t revision = one_in(generator, 3) ? 0 : choose_revision(generator);

    choose_keys(generator, &compare->key, &compare->range_end);
    compare->result =
        (Hf__CompareResult)between(generator, HF__COMPARE_RESULT__COMPARE_EQUAL,
                                   HF__COMPARE_RESULT__COMPARE_LESS);
    if (one_in(generator, 2)) {
        compare->target = HF__COMPARE_TARGET__COMPARE_CREATE;
        compare->with_case = HF__COMPARE__WITH_CREATE_REVISION;
        compare->create_revision = revision;
    } else {
        compare->target = HF__COMPARE_TARGET__COMPARE_MOD;
        compare->with_case = HF__COMPARE__WITH_MOD_REVISION;
        compare->mod_revision = revision;
    }
    return compare;
}

static Hf__TxnRequest *new_txn(struct generator *generator, int depth);

static Hf__Op *new_op(struct generator *generator, int depth, bool must_read)
{
    Hf__Op *op = new_message(generator, &hf__op__descriptor);
    int64_t choice = must_read ? 0 : between(generator, 0, 9);

    if (choice < 3) {
        op->is_case = HF__OP__IS_RANGE;
        op->range = new_range(generator);
    } else if (choice == 3) {
        op->is_case = HF__OP__IS_DELETE;
        op->delete_ = new_message(generator, &hf__delete_request__descriptor);
        choose_keys(generator, &op->delete_->key, &op->delete_->range_end);
    } else if (choice < 6 && depth < DEPTH_MAX) {
        op->is_case = HF__OP__IS_TXN;
        op->txn = new_txn(generator, depth + 1);
    } else {
        op->is_case = HF__OP__IS_PUT;
        op->put = new_put(generator);
    }
    return op;
}

/*
 * Generate up to three operations, or in rare cases about as many as etcd
 * allows in one transaction.
 */
static Hf__Op **new_ops(struct generator *generator, int depth, size_t *count)
{
    bool is_wide = one_in(generator, 100);
    Hf__Op **ops;

    *count = (size_t)(is_wide ? between(generator, OPS_MAX - 4, OPS_MAX + 1)
                              : between(generator, 0, 3));
    ops = allocate(generator, *count * sizeof(*ops));
    for (size_t i = 0; i < *count; i++) {
        ops[i] = new_op(generator, depth, is_wide && i > 0);
        if (is_wide && i > 0)
            /*
             * Make this operation read at the current revision. If each of so
             * many operations had a random revision, at least one would nearly
             * always be invalid, and the request would fail.
             */
            ops[i]->range->revision = 0;
    }
    return ops;
}

static Hf__TxnRequest *new_txn(struct generator *generator, int depth)
{
    Hf__TxnRequest *txn = new_message(generator, &hf__txn_request__descriptor);

    txn->n_compare = (size_t)between(generator, 0, 2);
    txn->compare = allocate(generator, txn->n_compare * sizeof(*txn->compare));
    for (size_t i = 0; i < txn->n_compare; i++)
        txn->compare[i] = new_compare(generator);
    txn->success = new_ops(generator, depth, &txn->n_success);
    txn->failure = new_ops(generator, depth, &txn->n_failure);
    return txn;
}

/* ---- requests ------------------------------------------------------------ */

static struct etcd_request new_lease_request(struct generator *generator)
{
    int64_t id = between(generator, 1, LEASES);
    int64_t choice = between(generator, 0, 6);
    Hf__LeaseGrantRequest *grant;

    if (choice == 0) {
        Hf__LeaseRevokeRequest *revoke =
            new_message(generator, &hf__lease_revoke_request__descriptor);

        revoke->id = id;
        return (struct etcd_request){ETCD_LEASE_REVOKE, &revoke->base};
    }
    if (choice == 1) {
        Hf__LeaseKeepAlive *keep =
            new_message(generator, &hf__lease_keep_alive__descriptor);

        keep->id = id;
        return (struct etcd_request){ETCD_LEASE_KEEP_ALIVE, &keep->base};
    }
    if (choice == 2) {
        Hf__LeaseTimeToLiveRequest *ask =
            new_message(generator, &hf__lease_time_to_live_request__descriptor);

        ask->id = id;
        return (struct etcd_request){ETCD_LEASE_TIME_TO_LIVE, &ask->base};
    }
    grant = new_message(generator, &hf__lease_grant_request__descriptor);
    grant->id = id;
    grant->ttl = LEASE_TTL_S;
    return (struct etcd_request){ETCD_LEASE_GRANT, &grant->base};
}

/*
 * Generate a message for the watch stream. A cancellation names one of the last
 * two watches, which may already have ended.
 */
static Hf__WatchRequest *new_watch_request(struct generator *generator)
{
    Hf__WatchRequest *request =
        new_message(generator, &hf__watch_request__descriptor);
    int64_t choice = between(generator, 0, 5);

    if (choice == 0) {
        Hf__WatchCreate *create =
            new_message(generator, &hf__watch_create__descriptor);

        choose_keys(generator, &create->key, &create->range_end);
        create->start_revision = choose_revision(generator);
        create->fragment = one_in(generator, 2);
        create->watch_id = ++generator->watch_id;
        request->is_case = HF__WATCH_REQUEST__IS_CREATE;
        request->create = create;
    } else if (choice < 4) {
        int64_t back = between(generator, 0, 1);

        request->is_case = HF__WATCH_REQUEST__IS_CANCEL;
        request->cancel = new_message(generator, &hf__watch_cancel__descriptor);
        request->cancel->watch_id = MAX(1, generator->watch_id - back);
    } else {
        request->is_case = HF__WATCH_REQUEST__IS_PROGRESS;
        request->progress =
            new_message(generator, &hf__watch_progress__descriptor);
    }
    return request;
}

struct etcd_request generate(struct generator *generator)
{
    int64_t choice = between(generator, 0, 99);
    Hf__CompactRequest *compact;

    generator_clear(generator);
    generator->may_reads_fail = one_in(generator, 3);
    if (choice < 65)
        return (struct etcd_request){ETCD_TXN, &new_txn(generator, 0)->base};
    if (choice < 78)
        return (struct etcd_request){ETCD_RANGE, &new_range(generator)->base};
    if (choice < 88)
        return new_lease_request(generator);
    if (choice < 98)
        return (struct etcd_request){ETCD_WATCH,
                                     &new_watch_request(generator)->base};
    compact = new_message(generator, &hf__compact_request__descriptor);
    compact->revision = choose_revision(generator);
    return (struct etcd_request){ETCD_COMPACT, &compact->base};
}
