/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a replaced cluster from one stray member; see cluster_id.h. */
#include "store/etcd/seal/cluster_id.h"

#include <string.h>
#include <sys/param.h>

#include "store/etcd/seal/last_seen.h"
#include "store/etcd/state.h"

/* Record that `address` has shown the id `cluster`. Returns how many addresses
 * have shown that id. */
static size_t add_id(struct hf_etcd_other_ids *ids, const char *address,
                     uint64_t cluster)
{
    uint64_t hash = hf_etcd_hash(0, address, strlen(address));
    size_t agreeing = 0;
    size_t at = 0;

    while (at < ids->count && ids->at[at].address != hash)
        at++;
    if (at < HF_ENDPOINTS_MAX) {
        ids->at[at].address = hash;
        ids->at[at].cluster = cluster;
        ids->count = MAX(ids->count, at + 1);
    }
    for (size_t i = 0; i < ids->count; i++)
        agreeing += ids->at[i].cluster == cluster;
    return agreeing;
}

static enum hf_err refuse_member(struct hf_etcd *etcd, const char *why,
                                 struct hf_error *error)
{
    etcd->is_ready = false;
    hf_grpc_avoid(etcd->grpc, etcd->round.cluster_id, etcd->round.member_id);
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "%s see \"another cluster id\" in arbiter(8)", why);
}

enum hf_err hf_etcd_check_cluster_id(struct hf_etcd *etcd, uint64_t expected,
                                     size_t members, struct hf_error *error)
{
    struct hf_etcd_round *round = &etcd->round;
    /* The settings may list fewer addresses than there are members, or also the
     * addresses of former members. */
    size_t voters = MIN(hf_grpc_authority_count(etcd->grpc), members);

    if (round->cluster_id == etcd->last_seen.memory.superseded_cluster)
        return refuse_member(etcd, "a restore has replaced its cluster;",
                             error);
    if (round->cluster_id == expected ||
        2 * add_id(&round->other_ids, hf_grpc_member(etcd->grpc),
                   round->cluster_id) >
            voters)
        return HF_ERR_OK;
    return refuse_member(
        etcd, "it belongs to another cluster; if that has replaced ours,",
        error);
}
