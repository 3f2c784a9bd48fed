/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The stamp in the epoch record of a cluster says which policy a grant must
 * rest on. Every grant compares that record, so an arbiter with older rules for
 * a class grants nothing in it. See docs/internals/policy.md. Pure.
 */
#ifndef HF_CORE_STAMP_H
#define HF_CORE_STAMP_H

#include <stdbool.h>
#include <stdint.h>

/* Policies are named by their `at_ms`, which rises with each apply. All zero:
 * none. */
struct hf_stamp {
    int64_t at_ms;     /* the newest policy; it may not have been written yet */
    int64_t before_ms; /* the one that it replaces */
    uint64_t classes;  /* the bits of the classes in which the two may differ */
};

/* Several classes may share a bit. */
uint64_t hf_stamp_bit(const char *class_name);
/* May the rules of the class in the policy `at_ms` be outdated? */
bool hf_stamp_outdates(const struct hf_stamp *stamp, int64_t at_ms,
                       const char *class_name);
/* What to store if `stored` is there, and an apply wants to put `wanted`. */
struct hf_stamp hf_stamp_merge(const struct hf_stamp *stored,
                               const struct hf_stamp *wanted);

#endif
