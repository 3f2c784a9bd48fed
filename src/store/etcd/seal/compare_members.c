/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Do the members have the same data? They can differ while all of them report
 * that they are healthy. Each address gets a short connection of its own and
 * two linearizable reads: the member must have reached a revision that another
 * one has shown, and have the same keys at that revision. A member that is down
 * or lags does not answer, which proves nothing.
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

/* Keys in one comparison. The next one goes on from there. */
enum { PAGE = 2000, KEY_SIZE = HF_STORE_KEY_BYTES_MAX + 8 };

struct member {
    struct hf_grpc *grpc; /* NULL: done */
    struct hf_rpc call;
    enum { CONNECTING, REVISION, KEYS, AGREES } step;
    uint64_t id;
};

struct hf_etcd_agree {
    uint64_t revision;
    char from[KEY_SIZE]; /* the first key of the page, without the prefix */
    size_t from_size;
    char next[KEY_SIZE]; /* and of the next page */
    size_t next_size;
    uint8_t end[KEY_SIZE + 200]; /* of the range, with the prefix */
    size_t end_size;             /* 0: not chosen yet */
    bool is_narrowed;
    char first[48];  /* the address that answered first */
    uint64_t digest; /* of its answer */
    uint32_t agreeing;
    size_t open; /* members that are not done */
    struct member members[HF_ENDPOINTS_MAX];
};

static void finish(struct hf_etcd_agree *agree, struct member *member)
{
    if (!member->grpc)
        return;
    if (hf_grpc_any(member->grpc))
        hf_grpc_cancel(member->grpc, &member->call);
    hf_grpc_close(member->grpc);
    hf_rpc_clear(&member->call);
    member->grpc = NULL;
    agree->open--;
}

/* Ask the next question. False: no memory. */
static bool send_read(struct hf_etcd *etcd, struct member *member)
{
    struct hf_etcd_agree *agree = etcd->agree;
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
        op->range->revision = (int64_t)agree->revision;
        op = hf_build_range(
            &build,
            hf_build_key(&build, "",
                         (struct hf_bytes){agree->from, agree->from_size}));
        op->range->range_end = hf_build_end(
            &build, hf_build_key(&build, "", (struct hf_bytes){0}));
        op->range->revision = (int64_t)agree->revision;
        op->range->limit = PAGE;
        if (!agree->end_size) { /* all members must get the same one */
            agree->is_narrowed = hf_etcd_narrow(etcd, op->range);
            agree->end_size = op->range->range_end.len;
            memcpy(agree->end, op->range->range_end.data, agree->end_size);
        }
        op->range->range_end =
            (ProtobufCBinaryData){agree->end_size, agree->end};
        txn->success[txn->n_success++] = op;
    }
    hf_rpc_clear(&member->call);
    hf_rpc_init(&member->call, "/etcdserverpb.KV/Txn", false);
    (void)hf_rpc_pack(&member->call, &txn->base);
    hf_etcd_free(&memory);
    member->call.is_out_over = true;
    hf_grpc_start(member->grpc, &member->call, etcd->now);
    return true;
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
    struct hf_etcd_agree *agree = etcd->agree;
    ProtobufCBinaryData last = {agree->is_narrowed ? agree->end_size : 0,
                                agree->end};
    size_t skip = strlen(etcd->prefix);

    agree->next_size = 0;
    if (page->n_kvs == PAGE)
        last = page->kvs[PAGE - 1]->key;
    if (last.len > skip && last.len - skip <= KEY_SIZE) {
        agree->next_size = last.len - skip;
        memcpy(agree->next, last.data + skip, agree->next_size);
    }
}

static void compare(struct hf_etcd *etcd, struct member *member,
                    const Hf__TxnResponse *answer)
{
    struct hf_etcd_agree *agree = etcd->agree;
    const Hf__RangeResponse *record = hf_etcd_range_at(answer, 0);
    const Hf__RangeResponse *page = hf_etcd_range_at(answer, 1);
    const char *address = hf_grpc_member(member->grpc);
    uint64_t digest;

    if (!record || !page)
        return;
    digest = digest_of(digest_of(0, record), page);
    if (!agree->agreeing) {
        snprintf(agree->first, sizeof(agree->first), "%.47s", address);
        agree->digest = digest;
        turn_page(etcd, page);
    } else if (digest != agree->digest) {
        hf_etcd_seal(etcd, "agreement: %s and %.47s have different data",
                     agree->first, address);
        return;
    }
    /* One member can have several addresses. */
    member->id = answer->header->member_id;
    for (size_t i = 0; i < HF_ENDPOINTS_MAX; i++) {
        if (agree->members[i].step == AGREES &&
            agree->members[i].id == member->id)
            return;
    }
    member->step = AGREES;
    agree->agreeing++;
}

/* False: this member is done. */
static bool answered(struct hf_etcd *etcd, struct member *member, void **memory)
{
    const Hf__TxnResponse *answer = NULL;
    const char *address = hf_grpc_member(member->grpc);

    if (member->call.end != HF_RPC_ANSWERED)
        return false;
    /* A member forgets our token when it restarts. */
    if (member->call.status == HF_RPC_UNAUTHENTICATED)
        etcd->round.needs_login = true;
    if (member->call.status == HF_RPC_OK)
        answer = hf_etcd_unpack(&member->call, &hf__txn_response__descriptor,
                                memory);
    if (!answer || !answer->header)
        return false;
    if (answer->header->cluster_id != etcd->cluster)
        snprintf(etcd->notice, sizeof(etcd->notice),
                 "etcd at %s belongs to another cluster than %s: correct the "
                 "addresses of the store",
                 address, hf_grpc_member(etcd->grpc));
    else if ((uint64_t)answer->header->revision < etcd->agree->revision)
        hf_etcd_seal(etcd, "agreement: %.47s lacks changes that %.47s has",
                     address, hf_grpc_member(etcd->grpc));
    else if (member->step == REVISION)
        return send_read(etcd, member);
    else
        compare(etcd, member, answer);
    return false;
}

/* False: this member is done. */
static bool go_on(struct hf_etcd *etcd, struct member *member)
{
    while (hf_grpc_next(member->grpc, etcd->now)) {
        void *memory = NULL;
        bool has_more =
            member->call.end == HF_RPC_OPEN || answered(etcd, member, &memory);

        hf_etcd_free(&memory);
        if (!has_more)
            return false;
    }
    if (member->step == CONNECTING && hf_grpc_connection(member->grpc))
        return send_read(etcd, member);
    return !hf_grpc_why(member->grpc)[0];
}

bool hf_etcd_agree_is_running(const struct hf_etcd *etcd)
{
    return etcd->agree && etcd->agree->open;
}

struct hf_time hf_etcd_agree_tend(struct hf_etcd *etcd)
{
    struct hf_time at = HF_TIME_NEVER;

    if (!hf_etcd_agree_is_running(etcd))
        return at;
    for (size_t i = 0; i < HF_ENDPOINTS_MAX; i++) {
        struct member *member = &etcd->agree->members[i];

        if (member->grpc && go_on(etcd, member))
            at = hf_time_min(at, hf_grpc_wake_at(member->grpc));
        else
            finish(etcd->agree, member);
    }
    if (!etcd->agree->open)
        etcd->checks.members_agree = etcd->agree->agreeing;
    return at;
}

void hf_etcd_agree_stop(struct hf_etcd *etcd)
{
    for (size_t i = 0; etcd->agree && i < HF_ENDPOINTS_MAX; i++)
        finish(etcd->agree, &etcd->agree->members[i]);
}

void hf_etcd_agree_start(struct hf_etcd *etcd)
{
    size_t count = hf_grpc_endpoint_count(etcd->grpc);
    struct hf_etcd_agree *agree;

    if (count == 1) {
        etcd->checks.members_agree = 1;
        return;
    }
    if (!etcd->agree)
        etcd->agree = calloc(1, sizeof(*etcd->agree));
    agree = etcd->agree;
    if (!agree || agree->open)
        return;
    agree->revision = etcd->revision;
    agree->agreeing = 0;
    agree->end_size = 0;
    agree->from_size = agree->next_size;
    memcpy(agree->from, agree->next, agree->next_size);
    for (size_t i = 0; i < count; i++) {
        struct member *member = &agree->members[i];

        *member = (struct member){.grpc = hf_grpc_beside(etcd->grpc, i)};
        hf_rpc_init(&member->call, "", false);
        agree->open += member->grpc != NULL;
    }
}
