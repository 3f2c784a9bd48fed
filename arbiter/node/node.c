/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the modules of one arbiter, and runs its steps; see node.h. */
#include "arbiter/node/node.h"

#include <stdlib.h>

#include "api/wire.h"
#include "arbiter/identity/identity.h"
#include "arbiter/node/pages.h"
#include "arbiter/node/state.h"

static void read_clocks(struct arbiter_context *context)
{
    struct hf_sys *sys = context->platform->sys;

    context->now = sys->steady(sys);
    context->wall = sys->wall(sys);
}

enum hf_err arbiter_node_new(struct arbiter_platform *platform,
                             const struct arbiter_options *options,
                             bool is_on_etcd, const struct policy_files *files,
                             struct arbiter_node **made, struct hf_error *error)
{
    struct arbiter_node *node = calloc(1, sizeof(*node));

    *made = node;
    if (!node) {
        policy_files_close(files);
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    }
    node->context.platform = platform;
    node->context.options = options;
    node->context.is_on_etcd = is_on_etcd;
    read_clocks(&node->context);
    if (context_random(&node->context, node->context.hash_key,
                       sizeof(node->context.hash_key), error)) {
        policy_files_close(files);
        return error->code;
    }
    if (policy_open(&node->context, &node->shards, files, &node->policy, error))
        return error->code;
    node->replier.context = &node->context;
    node->replier.policy = node->policy;
    return HF_ERR_OK;
}

int64_t arbiter_node_ttl_max_ms(const struct arbiter_node *node)
{
    return policy_ttl_max_ms(node->policy);
}

const struct arbiter_access *
arbiter_node_access(const struct arbiter_node *node, int64_t *at_ms)
{
    *at_ms = policy_current(node->policy)->at_ms;
    return policy_access(&node->context, policy_current(node->policy));
}

enum hf_err arbiter_node_add_shard(struct arbiter_node *node,
                                   const struct shard_setup *setup,
                                   struct hf_error *error)
{
    return shard_list_add(&node->shards, &node->context,
                          &policy_classes(node->policy)->known, setup, error);
}

enum hf_err arbiter_node_start(struct arbiter_node *node,
                               unsigned int connections, struct hf_error *error)
{
    struct dispatch_modules modules = {
        .context = &node->context,
        .policy = node->policy,
        .shards = &node->shards,
        .replier = &node->replier,
    };

    node->admission =
        admission_new(&node->context, &node->shards, node->policy, connections);
    modules.admission = node->admission;
    node->dispatcher = dispatch_new(&modules);
    if (!node->admission || !node->dispatcher)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    return HF_ERR_OK;
}

void arbiter_node_close(struct arbiter_node *node)
{
    if (!node)
        return;
    shard_list_close(&node->shards);
    dispatch_free(node->dispatcher);
    admission_free(node->admission);
    policy_close(node->policy);
    free(node);
}

/*
 * Refuse an https client that has no verified credentials. There are two
 * exceptions: a host that is enrolling to get its certificate, and a Kubernetes
 * pod whose token cannot be checked at present, if the pod uses an existing
 * session. Returns true if the request was refused.
 *
 * The connection of a client without verified credentials is closed after the
 * answer, even if the request is served. So the client needs a new connection
 * for each request. That limits the load it can cause, because the server gives
 * new connections only a small share of its time.
 */
static bool refuse_unenrolled(struct arbiter_node *node,
                              struct hf_exchange *exchange)
{
    struct arbiter_platform *platform = node->context.platform;
    enum hf_request_kind kind;
    unsigned int none = 0;
    struct hf_error error;
    enum hf_err err = identity_read_pod_token(
        &node->context, policy_current(node->policy), exchange, &error);

    if (!identity_is_unenrolled(exchange))
        return false;
    (void)platform->ops->count_connection(platform, exchange, &none, 0);
    kind = hf_wire_kind(exchange->request);
    if (exchange->pod.state == HF_POD_UNCHECKED &&
        identity_is_proved_by_session(kind))
        return false;
    if (!err && kind != HF_REQUEST_COUNT &&
        hf_request_rows[kind].sender == HF_SENDER_UNKNOWN)
        return false;
    if (!err)
        (void)hf_error_set(&error, HF_ERR_DENIED,
                           "not authenticated: the arbiter needs a client "
                           "certificate; see lockctl host enroll");
    reply_error(&node->replier, exchange,
                error.code == HF_ERR_DENIED ? 401 : 503, &error);
    return true;
}

void arbiter_node_receive(struct arbiter_node *node,
                          struct hf_exchange *exchange, struct hf_time now)
{
    struct hf_error error;

    node->context.now = now;
    if (exchange->event == HF_EXCHANGE_GONE)
        dispatch_disconnect(node->dispatcher, exchange);
    else if (!refuse_unenrolled(node, exchange) &&
             admission_enqueue(node->admission, exchange, &error))
        reply_error(&node->replier, exchange, 0, &error);
}

static void serve_admitted(struct arbiter_node *node,
                           const struct admitted *admitted)
{
    if (admitted->refusal.code) {
        reply_error(&node->replier, admitted->exchange, 0, &admitted->refusal);
        admission_end(node->admission, admitted->ticket);
    } else if (pages_serve(node, admitted->exchange)) {
        admission_end(node->admission, admitted->ticket);
    } else {
        dispatch_request(node->dispatcher, admitted->exchange,
                         admitted->ticket);
    }
}

struct hf_time arbiter_node_step(struct arbiter_node *node)
{
    struct hf_sys *sys = node->context.platform->sys;
    struct admitted admitted;
    struct hf_time wake_at;

    /*
     * Read the clocks again, because the process may have been paused since
     * `now` was last set. With an outdated `now`, a lease could get a start
     * time from before the client sent its request. The lease would then expire
     * while the client still relies on it.
     */
    read_clocks(&node->context);
    admission_begin_turn(node->admission);
    while (admission_next(node->admission, &admitted)) {
        serve_admitted(node, &admitted);
        node->context.now = sys->steady(sys);
    }
    wake_at = dispatch_tick(node->dispatcher);
    return hf_time_min(wake_at, admission_wake_at(node->admission));
}

void arbiter_node_drain(struct arbiter_node *node)
{
    node->context.is_draining = true;
}

bool arbiter_node_hand_over(struct arbiter_node *node)
{
    bool is_done = true;

    for (size_t i = 0; i < node->shards.count; i++) {
        const struct hf_store_traits *traits =
            shard_traits(&node->shards.at[i]);

        if (traits->hand_over && !traits->hand_over(traits->context))
            is_done = false;
    }
    return is_done;
}

enum hf_err arbiter_node_reload_policy(struct arbiter_node *node,
                                       struct hf_error *error)
{
    read_clocks(&node->context);
    return policy_reload(node->policy, error);
}
