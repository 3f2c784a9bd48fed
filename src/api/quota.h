/* SPDX-License-Identifier: Apache-2.0 */
/* The answer to QUOTA: how much of its quota each namespace uses. */
#ifndef HF_API_QUOTA_H
#define HF_API_QUOTA_H

#include "api/class.h"
#include "api/key.h"
#include "api/shard_map.h"

/* The size of "tenant/namespace/" with its NUL. */
enum { HF_NAMESPACE_SIZE = 2 * HF_KEY_SEGMENT_MAX + 3 };

struct hf_quota_info {
    /* The namespace. It is "" if this entry stands for a class that has a quota
     * but is not in use. */
    char name[HF_NAMESPACE_SIZE];
    char class_name[HF_CLASS_NAME_SIZE];
    char cluster[HF_CLUSTER_NAME_SIZE];
    int64_t limits[HF_QUOTA_KINDS];
    uint64_t used[2]; /* the numbers of holds and of waiters */
    /* How many requests this arbiter has refused for the quota. */
    uint64_t refused;
};

struct hf_quota_out {
    struct hf_quota_info *items;
    size_t count;
    bool more;
};

#endif
