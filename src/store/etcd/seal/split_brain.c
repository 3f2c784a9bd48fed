/* SPDX-License-Identifier: Apache-2.0 */
/* Leaves one of two clusters of a store in service; see split_brain.h. */
#include "store/etcd/seal/split_brain.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/words.h"
#include "store/etcd/seal/seal.h"
#include "store/etcd/state.h"

void hf_etcd_follow_left_out(struct hf_etcd *etcd, const Hf__KeyValue *kv)
{
    struct hf_dialer *dialer = hf_grpc_dialer(etcd->grpc);
    char value[HF_LEFT_OUT_SIZE] = "";
    const char *urls = "";
    char own_id[24];

    snprintf(own_id, sizeof(own_id), "%" PRIu64 " ", etcd->cluster);
    if (kv && kv->value.len && kv->value.len < sizeof(value))
        memcpy(value, kv->value.data, kv->value.len);
    /* The list does not count in a copy of the data. A drill would otherwise
     * find the real cluster at members that were added again, and seal it. */
    if (hf_begins_with(value, own_id))
        urls = value + strlen(own_id);
    etcd->status.has_left_out = urls[0] != '\0';
    if (strcmp(urls, etcd->left_out) != 0 &&
        dialer->ops->set_left_out(dialer, urls))
        snprintf(etcd->left_out, sizeof(etcd->left_out), "%s", urls);
}

static bool is_newer(const struct hf_etcd_copy *one,
                     const struct hf_etcd_copy *other)
{
    if (one->restored_at_ms != other->restored_at_ms)
        return one->restored_at_ms > other->restored_at_ms;
    /* Two restores of the same data get the same time if both clocks are behind
     * that of the restore before. */
    if (one->restored_at_ms)
        return one->cluster > other->cluster;
    /* Version 0.10.0 did not record the time of a restore. */
    return !one->is_sealed &&
           one->epoch_min > other->epoch_min - other->is_sealed;
}

void hf_etcd_take_seal_along(struct hf_etcd *etcd)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;

    snprintf(memory->failed, sizeof(memory->failed), HF_ETCD_EPOCH_WAS_USED);
}

static void switch_to(struct hf_etcd *etcd, const struct hf_etcd_copy *newer,
                      const char *address)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;

    snprintf(etcd->notice, sizeof(etcd->notice),
             "the store was restored to %s, so its old cluster at %s is no "
             "longer used: stop that etcd, or add its server again",
             address, hf_grpc_member(etcd->grpc));
    hf_etcd_take_seal_along(etcd);
    if (!newer->is_sealed)
        memory->superseded_cluster = etcd->cluster;
    memory->cluster = newer->cluster;
    etcd->round.has_split_brain = true;
    hf_etcd_last_seen_save(etcd);
    hf_etcd_require_round(etcd);
    hf_grpc_leave(etcd->grpc, "a restore has replaced its cluster", etcd->now);
}

static enum hf_etcd_resolution
resolve_as_older(struct hf_etcd *etcd, const struct hf_etcd_copy *own,
                 const struct hf_etcd_copy *newer, const char *address)
{
    /* Seal first, because that also stops the arbiters that cannot reach the
     * newer cluster. The round that writes the seal meets that cluster again.
     */
    if (!own->is_sealed) {
        hf_etcd_seal(etcd, HF_ETCD_REPLACED);
        return HF_ETCD_STAY;
    }
    /* The restore has not finished, so the operator may yet give it up. */
    if (newer->is_sealed && newer->epoch_min >= own->epoch_min)
        return HF_ETCD_STAY;
    if (newer->is_left_out)
        return newer->epoch_min < own->epoch_min ? HF_ETCD_RAISE_OTHER
                                                 : HF_ETCD_STAY;
    switch_to(etcd, newer, address);
    return HF_ETCD_SWITCHED;
}

static void resolve_as_newer(struct hf_etcd *etcd,
                             const struct hf_etcd_copy *own,
                             const struct hf_etcd_copy *older)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    /* The epoch_min of a sealed store has not been used yet. */
    uint32_t used = older->epoch_min - older->is_sealed;

    etcd->round.has_split_brain |= !older->is_sealed;
    if (used >= own->epoch_min) {
        hf_etcd_seal_above(etcd, used, HF_ETCD_EPOCH_WAS_USED);
    } else if (!own->is_sealed &&
               memory->superseded_cluster != older->cluster) {
        memory->superseded_cluster = older->cluster;
        hf_etcd_last_seen_save(etcd);
    }
}

enum hf_etcd_resolution hf_etcd_resolve_split_brain(
    struct hf_etcd *etcd, const struct hf_etcd_copy *other, const char *address)
{
    const struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    const struct hf_etcd_copy own = {.cluster = etcd->cluster,
                                     .restored_at_ms = memory->restored_at_ms,
                                     .epoch_min = memory->identity.epoch_min,
                                     .is_sealed =
                                         etcd->checks.failed[0] != '\0'};

    /* A seal must be written first. The next round compares the members again.
     */
    if (memory->failed[0])
        return HF_ETCD_STAY;
    if (is_newer(other, &own))
        return resolve_as_older(etcd, &own, other, address);
    if (!is_newer(&own, other))
        return HF_ETCD_STAY;
    resolve_as_newer(etcd, &own, other);
    return other->is_sealed ? HF_ETCD_STAY : HF_ETCD_SEAL_OTHER;
}
