/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The policy barrier is a part of a cluster's epoch record (see
 * core/epoch/seal.h). The barrier names the newest policy and the classes that
 * this policy changes.
 *
 * The barrier keeps an arbiter that has not yet loaded the newest policy from
 * granting by outdated rules. Every grant requires the epoch record to be
 * unchanged. So once a barrier is written, the arbiter's next grant fails, and
 * the arbiter reads the record and finds the barrier. It then grants nothing in
 * the changed classes until it has the new policy. See
 * docs/internals/policy.md.
 */
#ifndef HF_CORE_POLICY_BARRIER_H
#define HF_CORE_POLICY_BARRIER_H

#include <stdbool.h>
#include <stdint.h>

/*
 * A policy is identified by its timestamp `at_ms`, which rises with each
 * `lockctl policy apply`. A barrier of zeros declares no class to be outdated.
 */
struct hf_policy_barrier {
    /* The newest policy, which may not have been stored yet. */
    int64_t at_ms;
    int64_t before_ms; /* the policy that it replaces */
    /* The hf_policy_barrier_bit of each class in which the two policies may
     * differ. */
    uint64_t classes;
};

/*
 * Return the bit of a class, chosen by a hash of its name. Several classes may
 * have the same bit.
 */
uint64_t hf_policy_barrier_bit(const char *class_name);

/*
 * Return whether the barrier shows that this class may have changed since the
 * policy with the timestamp `at_ms`.
 */
bool hf_policy_barrier_outdates(const struct hf_policy_barrier *barrier,
                                int64_t at_ms, const char *class_name);

/*
 * Return the barrier that a policy change must write. `wanted` describes that
 * change alone, and `stored` is the barrier that is in the store now. The
 * result is `wanted`, unless `stored` names a policy newer than the one that
 * the change replaces. In that case the result covers both barriers.
 */
struct hf_policy_barrier
hf_policy_barrier_merge(const struct hf_policy_barrier *stored,
                        const struct hf_policy_barrier *wanted);

#endif
