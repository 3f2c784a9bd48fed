/* SPDX-License-Identifier: Apache-2.0 */
/* Counters of the arbiter, and their text for Prometheus. */
#ifndef ARBITER_METRICS_H
#define ARBITER_METRICS_H

#include "api/request.h"
#include "arbiter/cardinality.h"
#include "base/buf.h"
#include "base/time.h"

struct arbiter;

/* One row more than there are kinds, for requests that are none of them. */
enum {
    ARBITER_KINDS = HF_REQUEST_COUNT + 1,
    ARBITER_STATUSES = 21,
    ARBITER_BUCKETS = 12
};

struct arbiter_metrics {
    struct cardinality cardinality;
    uint64_t waits_granted;
    uint64_t waits_given_up;
    uint64_t answers[ARBITER_KINDS][ARBITER_STATUSES];
    /* Requests that did not wait for a key, by how long they took. */
    uint64_t took[ARBITER_KINDS][ARBITER_BUCKETS + 1];
    int64_t took_ns[ARBITER_KINDS];
    uint64_t over_quota[HF_QUOTA_KINDS];
    uint64_t full;     /* refused because of overload */
    uint64_t limited;  /* refused by the limit of an identity */
    uint64_t reloads;  /* of classes and certificates */
    uint64_t failures; /* of them: nothing was changed */
};

void arbiter_count(struct arbiter_metrics *metrics, enum hf_request_kind kind,
                   int status);
void arbiter_count_time(struct arbiter_metrics *metrics,
                        enum hf_request_kind kind, struct hf_span took);
/* Count the answer to an ACQUIRE. */
void arbiter_count_acquire(struct arbiter *arbiter,
                           const struct hf_request *request, int status);
/* Append all metrics. Errors: those of the buffer. */
enum hf_err arbiter_metrics_print(const struct arbiter *arbiter,
                                  struct hf_buf *to);
/* "acquire", "epoch-show"; "other" for HF_REQUEST_COUNT. */
void arbiter_kind_name(enum hf_request_kind kind, char to[32]);

/* One more, for lockctl doctor. `expires` is in seconds since 1970. */
void arbiter_metrics_print_caller(int64_t expires, struct hf_buf *to);

#endif
