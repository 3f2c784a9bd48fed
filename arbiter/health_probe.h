/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asks the lock service every few seconds how it is, as a client would: is the
 * store there, is it sealed, how much is held. /readyz and /metrics show it.
 */
#ifndef ARBITER_HEALTH_PROBE_H
#define ARBITER_HEALTH_PROBE_H

#include "api/request.h"
#include "base/sys.h"

struct arbiter;
struct arbiter_shard;

struct arbiter_probe {
    struct hf_request request;
    bool is_asked; /* the service has the request */
    struct hf_time asked_at;
    struct hf_time next_at;
    /* What the last answers said. */
    struct hf_error trouble;  /* code OK: none */
    struct hf_error mismatch; /* of the shard maps; code OK: none */
    bool has_map;             /* the cluster has a map record */
    bool is_settled;          /* it has our map, and no move is going on */
    struct hf_map map;        /* in its record: that before a move */
    bool has_answer;
    struct hf_store_checks checks;
    bool is_sealed;
    uint32_t epoch;
    uint64_t held;
    uint64_t waiting;
    uint64_t uncounted; /* rounds since those two were read */
    uint64_t freezes;
    struct hf_expectations expected; /* the probe owns the items */
    uint64_t unlisted;               /* rounds since they were read */
};

/* Ask if it is time to. */
void arbiter_probe_tick(struct arbiter *arbiter, struct arbiter_shard *shard);
/* Is this answer the probe's? Then it is used up. */
bool arbiter_probe_answered(struct arbiter *arbiter,
                            struct arbiter_shard *shard,
                            const struct hf_request *request);
/* Can locks be granted? If not, `why` says why. */
bool arbiter_is_ready(const struct arbiter *arbiter, struct hf_error *why);
/* The same for renewals, in at least one cluster. */
bool arbiter_can_renew(const struct arbiter *arbiter, struct hf_error *why);

#endif
