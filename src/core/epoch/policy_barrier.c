/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares and merges policy barriers; see core/epoch/policy_barrier.h. A
 * barrier names the newest policy, and the classes that this policy changes.
 */
#include "core/epoch/policy_barrier.h"

#include <string.h>
#include <sys/param.h>

#include "base/fnv.h"

uint64_t hf_policy_barrier_bit(const char *class_name)
{
    return UINT64_C(1) << hf_fnv(HF_FNV_START, class_name, strlen(class_name)) %
                              64;
}

bool hf_policy_barrier_outdates(const struct hf_policy_barrier *barrier,
                                int64_t at_ms, const char *class_name)
{
    return at_ms < barrier->at_ms &&
           (at_ms < barrier->before_ms ||
            barrier->classes & hf_policy_barrier_bit(class_name));
}

struct hf_policy_barrier
hf_policy_barrier_merge(const struct hf_policy_barrier *stored,
                        const struct hf_policy_barrier *wanted)
{
    if (stored->at_ms <= wanted->before_ms)
        return *wanted;
    /* Another policy change is in progress, and we cannot know which of the two
     * will be stored. So the barrier must list the changed classes of both. */
    return (struct hf_policy_barrier){
        .at_ms = MAX(stored->at_ms, wanted->at_ms),
        .before_ms = MAX(stored->before_ms, wanted->before_ms),
        .classes = stored->classes | wanted->classes};
}
