/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The policy stamp is a part of a cluster's epoch record (see core/seal.h). The
 * stamp names the newest policy (the set of lock classes) and the classes that
 * this policy changes. Every grant is conditional on the epoch record, so an
 * arbiter that still has older rules for a class notices the stamp, and grants
 * nothing in that class. See docs/internals/policy.md.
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
 * Return the stamp to write if the store has `stored` and a policy change wants
 * to write `wanted`.
 */
struct hf_stamp hf_stamp_merge(const struct hf_stamp *stored,
                               const struct hf_stamp *wanted);

#endif
