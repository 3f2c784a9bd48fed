/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The stores of an arbiter. A shard is one store with the lock service on it.
 * An arbiter has one shard, or one for each etcd cluster that its settings
 * name; docs/internals/shards.md says how keys are divided among them.
 */
#ifndef ARBITER_SHARD_SHARD_H
#define ARBITER_SHARD_SHARD_H

#include "arbiter/shard/probe.h"
#include "arbiter/trail/trail.h"
#include "service/service.h"

enum { SHARD_LABEL_SIZE = HF_CLUSTER_NAME_SIZE + 16 };

struct shard {
    struct hf_service *service;
    struct hf_map_config config;
    struct probe *probe;
    struct trail *trail;
    char label[SHARD_LABEL_SIZE];
    struct hf_time connected_at; /* the last time that it was seen to be */
};

/* In the order of their names. */
struct shard_list {
    struct shard at[HF_CLUSTERS_MAX];
    size_t count;
};

/* What the platform has opened for one shard. */
struct shard_setup {
    struct hf_store *store;
    struct hf_map_config config;
    /* The secret that signs session ids. The store of an etcd cluster owns its
     * secret and may change it; `session_key_at` then points there. */
    uint8_t session_key[HF_SIPHASH_KEY_SIZE];
    const uint8_t *session_key_at;
    const char *trail_path; /* is copied */
};

/* What begins the messages about a shard: "cluster NAME: ", or "". */
void shard_label(const struct hf_map_config *config, char to[SHARD_LABEL_SIZE]);

/*
 * Add a shard to the list. The shard takes over setup->store, also if this
 * fails. `context` and `classes` must outlive the list.
 * Errors: NOMEM, UNAVAILABLE (no thread for the trail).
 */
enum hf_err shard_list_add(struct shard_list *shards,
                           const struct arbiter_context *context,
                           const struct hf_core_classes *classes,
                           const struct shard_setup *setup,
                           struct hf_error *error);
/* Close all stores. Requests that have not been answered are forgotten. */
void shard_list_close(struct shard_list *shards);

/* Run the shard, and return the next request of a client that its service has
 * answered, or NULL. Call it until it returns NULL. */
struct hf_request *shard_next_answer(struct shard *shard,
                                     const struct arbiter_context *context);
/* When the shard has to run even if no descriptor is readable. */
struct hf_time shard_wake_at(const struct shard *shard);

const struct hf_store_traits *shard_traits(const struct shard *shard);
/* False: etcd cannot be used at the moment, so the session key of the shard may
 * be outdated. */
bool shard_is_connected(const struct shard *shard);
/* Has the store been out of reach for some seconds? Then the arbiter does not
 * answer for the store: its clients must ask another arbiter. Errors:
 * UNAVAILABLE; NOSPACE or SUSPENDED if etcd answers but may not be used. */
enum hf_err shard_check_contact(const struct shard *shard, struct hf_time now,
                                struct hf_error *error);
/* Does etcd answer so slowly that a waiter would be better off at another
 * arbiter? Errors: SUSPENDED. */
enum hf_err shard_check_speed(const struct shard *shard,
                              struct hf_error *error);

#endif
