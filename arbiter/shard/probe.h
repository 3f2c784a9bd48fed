/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The health probe of one shard. Every few seconds it asks the lock service, as
 * a client would, whether the store answers, whether it is sealed, and how much
 * is held. /readyz and /metrics show what it has found.
 */
#ifndef ARBITER_SHARD_PROBE_H
#define ARBITER_SHARD_PROBE_H

#include "arbiter/platform/context.h"
#include "service/service.h"

/* What the last answers said. */
struct probe_report {
    bool has_answer;
    struct hf_error trouble;  /* with the store; code OK: none */
    struct hf_error mismatch; /* of the shard maps; code OK: none */
    bool has_map;             /* the cluster has a map record */
    bool is_settled;          /* it has our map, and no move is going on */
    struct hf_map map;        /* in its record: the map before a move */
    struct hf_store_checks checks;
    bool is_sealed;
    uint32_t epoch;
    char store_id[33]; /* in hexadecimal; "": there is no epoch record */
    uint64_t held;
    uint64_t waiting;
    uint64_t freezes;
    struct hf_expectations expected;
};

struct probe;

/* All arguments must outlive the probe. `label` begins its lines of the log.
 * NULL: out of memory. */
struct probe *probe_new(const struct arbiter_context *context,
                        struct hf_service *service,
                        const struct hf_map_config *config, const char *label);
/* Close the service first. `probe` may be NULL. */
void probe_free(struct probe *probe);

/* Begin a round of questions if one is due. */
void probe_tick(struct probe *probe);
struct hf_time probe_wake_at(const struct probe *probe);
/* Make the next round due now, because the shard map has changed. */
void probe_refresh(struct probe *probe);
/* True: this answer of the service was for the probe, which has consumed it. */
bool probe_take_answer(struct probe *probe, const struct hf_request *request);

/* The probe owns the report, and updates it in place. */
const struct probe_report *probe_report(const struct probe *probe);
/* Does the store need seconds for an answer? */
bool probe_is_slow(const struct probe *probe);
/* Has its question been open for seconds, or has the last one got no answer? */
bool probe_is_unanswered(const struct probe *probe);
/* Can the shard renew sessions, and with `for_grants` also grant keys? Errors,
 * which say why not: UNAVAILABLE, SEALED, and those of the store. */
enum hf_err probe_check(const struct probe *probe, bool for_grants,
                        struct hf_error *why);

#endif
