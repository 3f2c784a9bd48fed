/* SPDX-License-Identifier: Apache-2.0 */
/* What an arbiter counts about its answers. arbiter/node/metrics.c prints it.
 */
#ifndef ARBITER_REPLY_COUNTERS_H
#define ARBITER_REPLY_COUNTERS_H

#include "api/request.h"
#include "arbiter/reply/cardinality.h"
#include "service/classes.h"

enum {
    /* One row more than there are kinds, for requests that are none of them. */
    COUNTER_KINDS = HF_REQUEST_COUNT + 1,
    COUNTER_STATUSES = 21,
    COUNTER_BUCKETS = 12,
    COUNTER_NAME_SIZE = 32
};

/* The HTTP statuses that an arbiter sends. The last, 0, stands for all others.
 */
extern const int counter_statuses[COUNTER_STATUSES];
/* The upper limit of each bucket of `took`, in microseconds. */
extern const int64_t counter_limits_us[COUNTER_BUCKETS];

/* Starts zeroed. */
struct counters {
    struct cardinality cardinality;
    uint64_t waits_granted;
    uint64_t waits_given_up;
    uint64_t answers[COUNTER_KINDS][COUNTER_STATUSES];
    /* Requests that did not wait for a key, by how long they took. */
    uint64_t took[COUNTER_KINDS][COUNTER_BUCKETS + 1];
    double took_s[COUNTER_KINDS];
    uint64_t over_quota[HF_QUOTA_KINDS];
};

void counters_add_answer(struct counters *counters, enum hf_request_kind kind,
                         int status);
void counters_add_time(struct counters *counters, enum hf_request_kind kind,
                       struct hf_span took);
/* Count what is special about the answer to an ACQUIRE. */
void counters_add_acquire(struct counters *counters,
                          const struct hf_classes *classes,
                          const struct hf_request *request, int status,
                          struct hf_time now);
/* "acquire", "epoch-show"; "other" for HF_REQUEST_COUNT. */
void counters_name_kind(enum hf_request_kind kind, char to[COUNTER_NAME_SIZE]);

#endif
