/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the daemon, which is the platform of its node. */
#ifndef ARBITER_DAEMON_DAEMON_H
#define ARBITER_DAEMON_DAEMON_H

#include "arbiter/daemon/cert_expiry.h"
#include "arbiter/daemon/oidc.h"
#include "arbiter/net/server.h"
#include "arbiter/node/node.h"

struct daemon {
    struct arbiter_platform platform; /* first */
    const struct arbiter_options *options;
    bool is_on_etcd;
    struct arbiter_node *node;

    /* The stores of the node's shards, which own them. */
    struct daemon_store {
        struct hf_store *store;
        char label[SHARD_LABEL_SIZE];
    } stores[HF_CLUSTERS_MAX];
    size_t store_count;

    struct hf_server *server;
    struct hf_tls *tls;            /* NULL: nothing listens with TLS */
    struct hf_time tls_checked_at; /* whether its files have changed */
    /* Why the files could not be read, and when to log that. Code OK: they
     * could, or it has been logged. */
    struct hf_error tls_trouble;
    struct hf_time tls_trouble_due;
    struct arbiter_oidc oidc;
    struct arbiter_oidc kubernetes[ARBITER_KUBERNETES_MAX]; /* as in options */
    struct arbiter_expiry expiry;
    int worker_event; /* an eventfd, with which workers wake the loop */
    bool is_draining;
    uint64_t reloads;         /* of classes and certificates */
    uint64_t reload_failures; /* of them: nothing was changed */
};

/* The functions of daemon->platform. */
extern const struct arbiter_platform_ops daemon_platform_ops;

#endif
