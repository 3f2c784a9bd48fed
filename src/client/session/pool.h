/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which client sessions (session.h) share a lease. A *group* is the
 * client sessions under one lease, which the lock service sees as one session
 * with many keys. A *pool* is all the groups on one transport.
 *
 * This module only keeps the records. session.c sends the requests, and is the
 * only other module that uses the members of a group.
 */
#ifndef HF_CLIENT_POOL_H
#define HF_CLIENT_POOL_H

#include "client/session/holds.h"
#include "client/transport.h"

struct hf_session;

struct hf_group {
    struct hf_group *next;
    struct hf_pool *pool;
    uint64_t number; /* groups are numbered from 1, and listed, by age */
    /* The key that decides in which etcd cluster the lease is. */
    char first_key[HF_KEY_SIZE];
    size_t key_count;
    size_t bytes; /* the size of a renewal that lists all the keys */
    /* The lease is no longer renewed, and no session may join. */
    bool is_retired;

    struct hf_session *sessions;
    struct hf_session_ref ref;
    bool local; /* the store is on this machine */
    struct hf_lease lease;
    struct hf_holds holds;
    struct hf_hold_ref *listed; /* the list of holds in the last renewal */
    size_t listed_room;         /* how many elements `listed` has */

    /* Each *_in_flight flag is true while the transport has that request. */
    struct hf_request open;
    struct hf_request renew;
    bool open_in_flight;
    bool renew_in_flight;
};

/* To make a pool, set `transport` and leave the rest zero. A pool without
 * sessions owns no memory. Only one thread may use a pool and its sessions. */
struct hf_pool {
    struct hf_transport *transport;
    struct hf_group *groups;
    uint64_t group_count; /* the number of groups ever created */
    /* The last release or withdrawal has failed. */
    bool has_release_failed;
};

/* Reserve room for `key` in the oldest group that has some and whose number is
 * above `after`, or else in a new group (rule L8 of docs/protocol.md). Returns
 * the group, or NULL if out of memory. */
struct hf_group *hf_pool_reserve(struct hf_pool *pool, const char *key,
                                 uint64_t after);
/* Give the room of `key` back. The group is freed with its last key, and must
 * then have no request in flight. */
void hf_group_unreserve(struct hf_group *group, const char *key);
/* List the holds of the group in `renew`, which must not be in flight. Returns
 * false if out of memory, which cannot happen to a group of one key. */
bool hf_group_list_holds(struct hf_group *group);

#endif
