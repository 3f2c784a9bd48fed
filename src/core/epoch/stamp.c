/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares and merges policy stamps; see core/epoch/stamp.h. A stamp names the
 * newest policy, and the classes that this policy changes.
 */
#include "core/epoch/stamp.h"

#include <string.h>
#include <sys/param.h>

#include "base/fnv.h"

uint64_t hf_stamp_bit(const char *class_name)
{
    return UINT64_C(1) << hf_fnv(HF_FNV_START, class_name, strlen(class_name)) %
                              64;
}

bool hf_stamp_outdates(const struct hf_stamp *stamp, int64_t at_ms,
                       const char *class_name)
{
    return at_ms < stamp->at_ms && (at_ms < stamp->before_ms ||
                                    stamp->classes & hf_stamp_bit(class_name));
}

struct hf_stamp hf_stamp_merge(const struct hf_stamp *stored,
                               const struct hf_stamp *wanted)
{
    if (stored->at_ms <= wanted->before_ms)
        return *wanted;
    /* Another policy change is in progress, and we cannot know which of the two
     * will be stored. So the stamp must list the changed classes of both. */
    return (struct hf_stamp){.at_ms = MAX(stored->at_ms, wanted->at_ms),
                             .before_ms =
                                 MAX(stored->before_ms, wanted->before_ms),
                             .classes = stored->classes | wanted->classes};
}
