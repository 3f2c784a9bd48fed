/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The health probe of one shard. Every two seconds it sends a round of requests
 * to the lock service, as a client would. They show whether the store answers,
 * whether it is sealed, and how many locks are held. /readyz and /metrics
 * report the results.
 */
#ifndef ARBITER_SHARD_PROBE_H
#define ARBITER_SHARD_PROBE_H

#include "arbiter/platform/context.h"
#include "service/service.h"

/* The results of the most recent requests of the probe. */
struct probe_report {
    bool has_answer;
    struct hf_error trouble; /* the store's last error; code OK if none */
    /* The shard map assigns lock keys to clusters. This error says how the map
     * that the cluster has stored differs from the arbiter's map. Its code is
     * OK if the maps agree. */
    struct hf_error mismatch;
    bool has_map; /* the cluster has a map record */
    /* The cluster has the same shard map as this arbiter, and no keys are being
     * moved between clusters. */
    bool is_settled;
    bool is_moving; /* a move has begun in the cluster, and has not finished */
    struct hf_time moving_since; /* when this arbiter first saw that */
    /* The shard map that the cluster has stored. While keys are being moved
     * between clusters, this is the map from before the move. */
    struct hf_map map;
    struct hf_store_checks checks;
    bool is_sealed;
    uint32_t epoch;
    char store_id[33]; /* in hexadecimal; "" if there is no epoch record */
    uint64_t held;
    uint64_t waiting;
    uint64_t freezes;
};

struct probe;

/* Create a probe. `label` is the prefix of its log lines. All arguments must
 * outlive the probe. Returns NULL if out of memory. */
struct probe *probe_new(const struct arbiter_context *context,
                        struct hf_service *service,
                        const struct hf_map_config *config, const char *label);
/* Free the probe, which may be NULL. Close the service first. */
void probe_free(struct probe *probe);

/* Begin a round of requests if one is due. */
void probe_tick(struct probe *probe);
/* Return when probe_tick must be called next. */
struct hf_time probe_wake_at(const struct probe *probe);
/* Make the next round due now. Call this when the shard map or the epoch has
 * changed. */
void probe_refresh(struct probe *probe);
/* Offer the probe a request that the service has answered. Returns true if the
 * request was the probe's own, and has been handled. */
bool probe_handle_answer(struct probe *probe, const struct hf_request *request);

/* Return the probe's results. The probe owns the report, and updates it in
 * place. */
const struct probe_report *probe_report(const struct probe *probe);
/* Has the store taken 2.5 s or more for the last request, or for the current
 * one? */
bool probe_is_slow(const struct probe *probe);
/* Has the current request been unanswered for 5 s, or has the last request
 * failed with UNAVAILABLE? */
bool probe_is_unanswered(const struct probe *probe);
/* Is the store an etcd cluster that leaves the probe unanswered? An arbiter
 * cannot tell whether most members are down or it is cut off from them, and
 * PROBE_NO_MAJORITY describes both cases. */
bool probe_lacks_majority(const struct probe *probe);
#define PROBE_NO_MAJORITY "no majority of etcd's members answers this arbiter"
/* Check that the shard can renew sessions and, if `for_grants` is set, also
 * grant keys. Errors: UNAVAILABLE, SEALED, and those of the store. */
enum hf_err probe_check(const struct probe *probe, bool for_grants,
                        struct hf_error *why);

#endif
