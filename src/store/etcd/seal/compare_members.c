/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the data of the etcd members, which can differ even though all of
 * them report that they are healthy. The handle connects briefly to each
 * address, and sends two linearizable reads. The first checks that the member
 * has reached the newest revision that the handle knows. The second reads a
 * page of keys at that revision, which must be the same on all members.
 *
 * A member that merely lags answers a linearizable read only after it has
 * caught up. So an answer with an older revision shows that the member has lost
 * changes. If a member does not answer, that is not treated as a failed check.
 *
 * The members that a restore has left out get only the first read, which shows
 * whether they have a second cluster of the store (split_brain.h).
 */
#include "store/etcd/seal/compare_members.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/etcd/pb.h"
#include "store/etcd/seal/last_seen.h"
#include "store/etcd/seal/seal.h"
#include "store/etcd/state.h"
#include "store/etcd/txn/txn_read.h"
#include "store/etcd/watch/sample.h"

/* One comparison covers PAGE keys. The next comparison continues after them. */
enum { PAGE = 2000, KEY_SIZE = HF_STORE_KEY_BYTES_MAX + 8 };

struct member {
    struct hf_grpc *grpc; /* NULL when this member is finished */
    struct hf_rpc call;
    enum { CONNECTING, REVISION, KEYS, AGREES, SEALING } step;
    uint64_t id;
    bool is_of_other_cluster;
    bool is_left_out;
    struct hf_store_member result; /* set when this member is finished */
};

struct hf_etcd_comparison {
    uint64_t revision;
    /* The first key of this page, without the store's prefix. */
    char from[KEY_SIZE];
    size_t from_size;
    char next[KEY_SIZE]; /* the first key of the next page */
    size_t next_size;
    /* The end of the range that is read, with the store's prefix. */
    uint8_t end[KEY_SIZE + 200];
    size_t end_size; /* 0 until the end has been chosen */
    bool is_narrowed;
    char first[48];  /* the address that answered first */
    uint64_t digest; /* the hash of that member's answer */
    uint32_t agreeing;
    size_t open; /* how many members are not finished */
    /* How many host names were still being looked up at the start. */
    size_t lookups;
    struct member members[HF_ENDPOINTS_MAX];
    /* The results of the last complete comparison, for status.members. */
    struct hf_store_member published[HF_ENDPOINTS_MAX];
};

static struct hf_store_member describe_member(const struct hf_grpc *grpc,
                                              bool has_answered)
{
    struct hf_chain_expiry expiry = hf_grpc_member_expiry(grpc);
    struct hf_store_member result = {.has_answered = has_answered,
                                     .certificate_expires = expiry.certificate,
                                     .ca_expires = expiry.ca};

    snprintf(result.address, sizeof(result.address), "%s",
             hf_grpc_member(grpc));
    snprintf(result.why, sizeof(result.why), "%s", hf_grpc_why(grpc));
    return result;
}

/* Put the results into the store's status. A name with several IP addresses
 * gets one entry, and has answered if any of the addresses has. */
static void publish_results(struct hf_etcd *etcd)
{
    struct hf_store_member *published = etcd->comparison->published;
    size_t count = 0;

    for (size_t i = 0; i < HF_ENDPOINTS_MAX; i++) {
        const struct hf_store_member *result =
            &etcd->comparison->members[i].result;
        size_t at = 0;

        if (!result->address[0] || etcd->comparison->members[i].is_left_out)
            continue;
        while (at < count &&
               strcmp(published[at].address, result->address) != 0)
            at++;
        if (at == count)
            published[count++] = *result;
        else if (result->has_answered)
            published[at] = *result;
    }
    etcd->status.members = published;
    etcd->status.member_count = count;
    etcd->checks.members_agree = etcd->comparison->agreeing;
}

static void finish_member(struct hf_etcd_comparison *comparison,
                          struct member *member)
{
    if (!member->grpc)
        return;
    member->result = describe_member(member->grpc, member->id != 0);
    if (member->is_of_other_cluster)
        snprintf(member->result.why, sizeof(member->result.why),
                 "etcd at %.100s belongs to another cluster",
                 hf_grpc_member(member->grpc));
    if (hf_grpc_any(member->grpc))
        hf_grpc_cancel(member->grpc, &member->call);
    hf_grpc_close(member->grpc);
    hf_rpc_clear(&member->call);
    member->grpc = NULL;
    comparison->open--;
}

static void send_txn(struct hf_etcd *etcd, struct member *member,
                     const Hf__TxnRequest *txn)
{
    hf_rpc_clear(&member->call);
    hf_rpc_init(&member->call, "/etcdserverpb.KV/Txn", false);
    (void)hf_rpc_pack(&member->call, &txn->base);
    member->call.is_out_over = true;
    hf_grpc_start(member->grpc, &member->call, etcd->now);
}

/*
 * Send the member its next read: first for its revision, and then for the page
 * of keys. Returns false if memory ran out.
 */
static bool send_read(struct hf_etcd *etcd, struct member *member)
{
    struct hf_etcd_comparison *comparison = etcd->comparison;
    struct hf_build build = {.etcd = etcd, .left = 8 * HF_BUILD_OP + KEY_SIZE};
    void *memory = NULL;
    Hf__TxnRequest *txn;
    Hf__Op *op;

    build.at = hf_etcd_alloc(&memory, build.left);
    if (!build.at)
        return false;
    member->step = member->step == CONNECTING ? REVISION : KEYS;
    txn = hf_build_txn(&build, 0, 2, 0);
    op = hf_build_range(&build,
                        hf_build_key(&build, "store", (struct hf_bytes){0}));
    txn->success[txn->n_success++] = op;
    if (member->step == KEYS) {
        op->range->revision = (int64_t)comparison->revision;
        op = hf_build_range(
            &build, hf_build_key(&build, "",
                                 (struct hf_bytes){comparison->from,
                                                   comparison->from_size}));
        op->range->range_end = hf_build_end(
            &build, hf_build_key(&build, "", (struct hf_bytes){0}));
        op->range->revision = (int64_t)comparison->revision;
        op->range->limit = PAGE;
        if (!comparison->end_size) {
            /* Choose the end of the range only once, because all members must
             * read the same range. */
            comparison->is_narrowed = hf_etcd_narrow(etcd, op->range);
            comparison->end_size = op->range->range_end.len;
            memcpy(comparison->end, op->range->range_end.data,
                   comparison->end_size);
        }
        op->range->range_end =
            (ProtobufCBinaryData){comparison->end_size, comparison->end};
        txn->success[txn->n_success++] = op;
    }
    send_txn(etcd, member, txn);
    hf_etcd_free(&memory);
    return true;
}

/*
 * Seal the member's cluster, unless its store record is no longer `kv`. If that
 * fails, the next comparison tries again. Returns false if memory ran out.
 */
static bool send_seal(struct hf_etcd *etcd, struct member *member,
                      const Hf__KeyValue *kv, const char *failed,
                      uint32_t epoch_min)
{
    struct hf_build build = {.etcd = etcd, .left = 16 * HF_BUILD_OP};
    ProtobufCBinaryData key, value;
    void *memory = NULL;
    Hf__TxnRequest *txn;

    build.at = hf_etcd_alloc(&memory, build.left);
    if (!build.at)
        return false;
    member->step = SEALING;
    key = hf_build_key(&build, "store", (struct hf_bytes){0});
    value = hf_etcd_sealed_value(&build, kv, failed, epoch_min);
    txn = hf_build_txn(&build, 1, 1, 0);
    hf_build_if(&build, txn, key, HF__COMPARE_TARGET__COMPARE_MOD,
                HF__COMPARE_RESULT__COMPARE_EQUAL, (uint64_t)kv->mod_revision);
    txn->success[txn->n_success++] = hf_build_put(&build, key, value, 0);
    if (value.len)
        send_txn(etcd, member, txn);
    hf_etcd_free(&memory);
    return value.len != 0;
}

static uint64_t digest_of(uint64_t digest, const Hf__RangeResponse *range)
{
    for (size_t i = 0; i < range->n_kvs; i++) {
        const Hf__KeyValue *kv = range->kvs[i];
        const int64_t numbers[] = {kv->create_revision, kv->mod_revision,
                                   kv->lease};

        digest = hf_etcd_hash(digest, kv->key.data, kv->key.len);
        digest = hf_etcd_hash(digest, kv->value.data, kv->value.len);
        digest = hf_etcd_hash(digest, numbers, sizeof(numbers));
    }
    return hf_etcd_hash(digest, &range->count, sizeof(range->count));
}

static void turn_page(struct hf_etcd *etcd, const Hf__RangeResponse *page)
{
    struct hf_etcd_comparison *comparison = etcd->comparison;
    ProtobufCBinaryData last = {
        comparison->is_narrowed ? comparison->end_size : 0, comparison->end};
    size_t skip = strlen(etcd->prefix);

    comparison->next_size = 0;
    if (page->n_kvs == PAGE)
        last = page->kvs[PAGE - 1]->key;
    if (last.len > skip && last.len - skip <= KEY_SIZE) {
        comparison->next_size = last.len - skip;
        memcpy(comparison->next, last.data + skip, comparison->next_size);
    }
}

static void compare_page(struct hf_etcd *etcd, struct member *member,
                         const Hf__TxnResponse *answer)
{
    struct hf_etcd_comparison *comparison = etcd->comparison;
    const Hf__RangeResponse *record = hf_etcd_range_at(answer, 0);
    const Hf__RangeResponse *page = hf_etcd_range_at(answer, 1);
    const char *address = hf_grpc_member(member->grpc);
    uint64_t digest;

    if (!record || !page)
        return;
    digest = digest_of(digest_of(0, record), page);
    if (!comparison->agreeing) {
        snprintf(comparison->first, sizeof(comparison->first), "%.47s",
                 address);
        comparison->digest = digest;
        turn_page(etcd, page);
    } else if (digest != comparison->digest) {
        hf_etcd_seal(etcd, "agreement: %s and %.47s have different data",
                     comparison->first, address);
        return;
    }
    /* One member can have several addresses, so count each member id only
     * once. */
    member->id = answer->header->member_id;
    for (size_t i = 0; i < HF_ENDPOINTS_MAX; i++) {
        if (comparison->members[i].step == AGREES &&
            comparison->members[i].id == member->id)
            return;
    }
    member->step = AGREES;
    comparison->agreeing++;
}

/* Handle a copy of our store, whose store record is `kv`. Returns true if
 * another call was sent to the member. */
static bool handle_copy(struct hf_etcd *etcd, struct member *member,
                        const Hf__Header *header, const Hf__KeyValue *kv,
                        const struct hf_etcd_copy *copy)
{
    enum hf_etcd_resolution resolution =
        hf_etcd_resolve_split_brain(etcd, copy, hf_grpc_member(member->grpc));

    if (resolution != HF_ETCD_SWITCHED && !member->is_left_out)
        hf_grpc_avoid(etcd->grpc, header->cluster_id, header->member_id);
    if (resolution == HF_ETCD_RAISE_OTHER)
        return send_seal(etcd, member, kv, HF_ETCD_EPOCH_WAS_USED,
                         etcd->identity.epoch_min);
    return resolution == HF_ETCD_SEAL_OTHER &&
           send_seal(etcd, member, kv, HF_ETCD_REPLACED, 0);
}

/* Returns true if another call was sent to the member. */
static bool handle_other_cluster(struct hf_etcd *etcd, struct member *member,
                                 const Hf__TxnResponse *answer)
{
    const Hf__RangeResponse *record = hf_etcd_range_at(answer, 0);
    const Hf__Header *header = answer->header;
    struct hf_etcd_copy copy;

    member->is_of_other_cluster = true;
    if (record && record->n_kvs &&
        hf_etcd_read_copy(etcd, header->cluster_id, record->kvs[0], &copy)) {
        copy.is_left_out = member->is_left_out;
        return handle_copy(etcd, member, header, record->kvs[0], &copy);
    }
    if (member->is_left_out)
        return false;
    snprintf(etcd->notice, sizeof(etcd->notice),
             "etcd at %s belongs to another cluster than %s: correct the "
             "addresses of the store",
             hf_grpc_member(member->grpc), hf_grpc_member(etcd->grpc));
    /* A new arbiter remembers no cluster, so the stray member may be the one
     * that it has happened to connect to. */
    if (etcd->last_seen.memory.is_unused &&
        2 * etcd->member_count < hf_grpc_authority_count(etcd->grpc)) {
        hf_grpc_avoid(etcd->grpc, etcd->cluster, etcd->round.member_id);
        hf_grpc_leave(etcd->grpc, "it is a cluster of its own", etcd->now);
        hf_etcd_require_round(etcd);
    } else {
        hf_grpc_avoid(etcd->grpc, header->cluster_id, header->member_id);
    }
    return false;
}

/*
 * Handle the end of a member's call. Returns true if another call was sent, and
 * false if this member is finished.
 */
static bool handle_answer(struct hf_etcd *etcd, struct member *member,
                          void **memory)
{
    const Hf__TxnResponse *answer = NULL;
    const char *address = hf_grpc_member(member->grpc);

    if (member->call.end != HF_RPC_ANSWERED || member->step == SEALING)
        return false;
    /* A member forgets our login token when it restarts, so log in again in the
     * next round of checks (cluster.h). */
    if (member->call.status == HF_RPC_UNAUTHENTICATED && !member->is_left_out)
        etcd->round.needs_login = true;
    if (member->call.status == HF_RPC_OK)
        answer = hf_etcd_unpack(&member->call, &hf__txn_response__descriptor,
                                memory);
    if (!answer || !answer->header)
        return false;
    if (answer->header->cluster_id != etcd->cluster)
        return handle_other_cluster(etcd, member, answer);
    if (member->is_left_out)
        return false;
    if ((uint64_t)answer->header->revision < etcd->comparison->revision)
        hf_etcd_seal(etcd, "agreement: %.47s lacks changes that %.47s has",
                     address, hf_grpc_member(etcd->grpc));
    else if (member->step == REVISION)
        return send_read(etcd, member);
    else
        compare_page(etcd, member, answer);
    return false;
}

/*
 * Run the connection to one member. Returns false if this member is finished.
 */
static bool run_member(struct hf_etcd *etcd, struct member *member)
{
    while (hf_grpc_next(member->grpc, etcd->now)) {
        void *memory = NULL;
        bool has_more = member->call.end == HF_RPC_OPEN ||
                        handle_answer(etcd, member, &memory);

        hf_etcd_free(&memory);
        if (!has_more)
            return false;
    }
    if (member->step == CONNECTING && hf_grpc_connection(member->grpc))
        return send_read(etcd, member);
    return !hf_grpc_why(member->grpc)[0];
}

static size_t lookups_in(const struct hf_endpoint_list *list)
{
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++)
        count += !list->at[i].address_size && !list->at[i].look_up_error;
    return count;
}

/* Returns how many host names have had no answer yet. */
static size_t count_lookups(const struct hf_etcd *etcd)
{
    const struct hf_dialer *dialer = hf_grpc_dialer(etcd->grpc);

    return lookups_in(&dialer->endpoints) + lookups_in(&dialer->left_out);
}

bool hf_etcd_comparison_is_running(const struct hf_etcd *etcd)
{
    return etcd->comparison &&
           (etcd->comparison->open || etcd->comparison->lookups);
}

bool hf_etcd_comparison_awaits_lookup(const struct hf_etcd *etcd)
{
    return etcd->comparison && etcd->comparison->lookups;
}

struct hf_time hf_etcd_comparison_tick(struct hf_etcd *etcd)
{
    struct hf_time at = HF_TIME_NEVER;

    if (!hf_etcd_comparison_is_running(etcd))
        return at;
    /* Begin again with the new address. Otherwise a slow name server would let
     * an arbiter serve without having looked for a second cluster there. */
    if (count_lookups(etcd) < etcd->comparison->lookups) {
        hf_etcd_comparison_stop(etcd);
        hf_etcd_comparison_start(etcd);
    }
    for (size_t i = 0; i < HF_ENDPOINTS_MAX; i++) {
        struct member *member = &etcd->comparison->members[i];

        if (member->grpc && run_member(etcd, member))
            at = hf_time_min(at, hf_grpc_wake_at(member->grpc));
        else
            finish_member(etcd->comparison, member);
    }
    if (!etcd->comparison->open)
        publish_results(etcd);
    return at;
}

void hf_etcd_comparison_stop(struct hf_etcd *etcd)
{
    if (!etcd->comparison)
        return;
    for (size_t i = 0; i < HF_ENDPOINTS_MAX; i++)
        finish_member(etcd->comparison, &etcd->comparison->members[i]);
    etcd->comparison->lookups = 0;
}

static void add_member(struct hf_etcd *etcd, const struct hf_endpoint *endpoint,
                       bool is_left_out)
{
    struct hf_etcd_comparison *comparison = etcd->comparison;
    struct member *member;

    if (comparison->open == HF_ENDPOINTS_MAX)
        return;
    member = &comparison->members[comparison->open];
    *member = (struct member){.grpc = hf_grpc_beside(etcd->grpc, endpoint),
                              .is_left_out = is_left_out};
    hf_rpc_init(&member->call, "", false);
    comparison->open += member->grpc != NULL;
}

void hf_etcd_comparison_start(struct hf_etcd *etcd)
{
    const struct hf_dialer *dialer = hf_grpc_dialer(etcd->grpc);
    size_t count = hf_grpc_endpoint_count(etcd->grpc);
    struct hf_etcd_comparison *comparison;

    if (!etcd->comparison)
        etcd->comparison = calloc(1, sizeof(*etcd->comparison));
    comparison = etcd->comparison;
    if (!comparison || comparison->open)
        return;
    memset(comparison->members, 0, sizeof(comparison->members));
    comparison->lookups = count_lookups(etcd);
    if (count == 1 && !dialer->left_out.count) {
        comparison->members[0].result = describe_member(etcd->grpc, true);
        comparison->agreeing = 1;
        publish_results(etcd);
        return;
    }
    comparison->revision = etcd->revision;
    comparison->agreeing = 0;
    comparison->end_size = 0;
    comparison->from_size = comparison->next_size;
    memcpy(comparison->from, comparison->next, comparison->next_size);
    for (size_t i = 0; i < count; i++)
        add_member(etcd, &dialer->endpoints.at[i], false);
    for (size_t i = 0; i < dialer->left_out.count; i++) {
        const struct hf_endpoint *endpoint = &dialer->left_out.at[i];

        if (hf_endpoints_find(&dialer->endpoints, endpoint) == count)
            add_member(etcd, endpoint, true);
    }
}
