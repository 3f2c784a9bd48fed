/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The policy stamp is a part of a cluster's epoch record (see
 * core/epoch/seal.h). The stamp names the newest policy and the classes that
 * this policy changes.
 *
 * The stamp keeps an arbiter that has not yet loaded the newest policy from
 * granting by outdated rules. Every grant requires the epoch record to be
 * unchanged. So once a stamp is written, the arbiter's next grant fails, and
 * the arbiter reads the record and finds the stamp. It then grants nothing in
 * the changed classes until it has the new policy. See
 * docs/internals/policy.md.
 */
#ifndef HF_CORE_STAMP_H
#define HF_CORE_STAMP_H

#include <stdbool.h>
#include <stdint.h>

/*
 * A policy is identified by its timestamp `at_ms`, which rises with each
 * `lockctl policy apply`. A stamp of zeros declares no class to be outdated.
 */
struct hf_stamp {
    /* The newest policy, which may not have been stored yet. */
    int64_t at_ms;
    int64_t before_ms; /* the policy that it replaces */
    /* The hf_stamp_bit of each class in which the two policies may differ. */
    uint64_t classes;
};

/*
 * Return the bit of a class, chosen by a hash of its name. Several classes may
 * have the same bit.
 */
uint64_t hf_stamp_bit(const char *class_name);

/*
 * Return whether the stamp shows that this class may have changed since the
 * policy with the timestamp `at_ms`.
 */
bool hf_stamp_outdates(const struct hf_stamp *stamp, int64_t at_ms,
                       const char *class_name);

/*
 * Return the stamp that a policy change must write. `wanted` describes that
 * change alone, and `stored` is the stamp that is in the store now. The result
 * is `wanted`, unless `stored` names a policy newer than the one that the
 * change replaces. In that case the result covers both stamps.
 */
struct hf_stamp hf_stamp_merge(const struct hf_stamp *stored,
                               const struct hf_stamp *wanted);

#endif
