/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The modules that make up one arbiter. This header is private to arbiter/node.
 */
#ifndef ARBITER_NODE_STATE_H
#define ARBITER_NODE_STATE_H

#include "arbiter/admission/admission.h"
#include "arbiter/dispatch/dispatch.h"
#include "arbiter/reply/reply.h"

struct arbiter_node {
    struct arbiter_context context;
    struct shard_list shards;
    struct policy *policy;
    struct replier replier;
    struct admission *admission;
    struct dispatcher *dispatcher;
};

#endif
