/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of the simulated store: keys, leases, the log of changes, and how
 * transactions change them. Has no outstanding requests, and no faults except
 * those of leases: these are in sim.c. Private to tests/sim/store.
 */
#ifndef HF_SIM_STORE_STATE_H
#define HF_SIM_STORE_STATE_H

#include "tests/sim/store/random.h"
#include "tests/sim/store/sim.h"

/* Reference-counted bytes, shared by keys, the log and snapshots. */
struct sim_blob {
    uint32_t refs;
    uint32_t size;
    char data[];
};

struct sim_lease;

struct sim_key {
    struct sim_blob *key;
    struct sim_blob *value;
    uint64_t created;
    uint64_t changed;
    struct sim_lease *lease; /* NULL for none */
    struct sim_key *before;  /* links in the list of the lease's keys */
    struct sim_key *behind;
};

struct sim_lease {
    hf_lease_id id;
    int64_t ttl_ms;
    struct hf_time lapses;  /* in the world's time */
    struct hf_time removal; /* when advance removes it; NEVER: clients do */
    uint32_t process;       /* the one that granted it */
    enum hf_lease_phase phase;
    struct hf_lease_left left;
    bool has_cgroup;
    uint64_t disturbed; /* the revision that did that last */
    struct sim_key *keys;
};

/* What the kernel knows about a process that opened a handle. */
struct sim_process {
    bool ended;
    bool tree_dead;
};

struct sim_entry {
    struct hf_change change; /* its bytes are in the two blobs */
    struct sim_blob *key;
    struct sim_blob *value;
};

/* Entries are numbered from 0 and numbers are never reused. */
struct sim_log {
    struct sim_entry *entries;
    size_t start; /* index in `entries` of the entry with number `first` */
    size_t count;
    size_t room;
    uint64_t first;
    uint64_t told;  /* number of the next entry for the oracle */
    uint64_t watch; /* number of the first entry that watches can see */
};

/* The arrays are sorted: keys by their bytes, leases by id. */
struct sim_state {
    struct hf_sim_options options;
    struct hf_sim_random random;
    struct hf_time now;
    struct hf_store_identity identity;
    uint64_t revision;
    uint64_t revision_top; /* the highest ever, whatever was restored */
    uint64_t compacted;
    uint64_t commits;

    struct sim_key **keys;
    size_t key_count;
    size_t key_room;
    struct sim_lease **leases;
    size_t lease_count;
    size_t lease_room;
    uint64_t leases_granted;     /* ever: ids are never reused */
    struct hf_time removal_hint; /* no lease is removed before this */

    struct sim_process *processes; /* the index is the number - 1 */
    size_t process_count;
    size_t process_room;

    struct sim_log log;
    struct sim_key **found; /* where LIST sorts */
    size_t found_room;
};

/* Returns the pointer; aborts if it is NULL. */
void *sim_memory(void *memory);
/* Make room for one more element in an array that has room for `room`. */
void *sim_grow(void *array, size_t count, size_t *room, size_t size);

struct sim_blob *sim_blob_new(struct hf_bytes bytes);
struct sim_blob *sim_blob_keep(struct sim_blob *blob);
void sim_blob_drop(struct sim_blob *blob);
struct hf_bytes sim_blob_bytes(const struct sim_blob *blob);

void sim_state_init(struct sim_state *state,
                    const struct hf_sim_options *options);
void sim_state_clear(struct sim_state *state);

/* Index of the first key that is not less than `key`. */
size_t sim_key_place(const struct sim_state *state, struct hf_bytes key);
struct sim_key *sim_key_find(const struct sim_state *state,
                             struct hf_bytes key);
bool sim_has_prefix(struct hf_bytes key, struct hf_bytes prefix);
struct hf_record sim_key_record(const struct sim_key *key);
/* Take the next revision. Call this only if something certainly changes. */
uint64_t sim_next_revision(struct sim_state *state);
void sim_key_put(struct sim_state *state, struct hf_bytes key,
                 struct hf_bytes value, struct sim_lease *lease,
                 uint64_t revision);
void sim_key_delete(struct sim_state *state, struct sim_key *key,
                    uint64_t revision, bool by_lease);
/* Insert a key as it is, without logging it; for restores. */
void sim_key_insert(struct sim_state *state, const struct sim_key *key,
                    struct sim_lease *lease);
/* Delete all keys and leases, without logging it. */
void sim_state_empty(struct sim_state *state);
/* The entry with this number, which must still be in the log. */
const struct sim_entry *sim_log_entry(const struct sim_log *log,
                                      uint64_t number);
/* Hide all changes up to now from watches. */
void sim_log_compact(struct sim_state *state);

struct sim_lease *sim_lease_find(const struct sim_state *state, hf_lease_id id);
struct sim_lease *sim_lease_new(struct sim_state *state, uint32_t process,
                                int64_t ttl_ms);
/* Start its TTL again from now. */
void sim_lease_renew(struct sim_state *state, struct sim_lease *lease);
/* Remove a lease and its keys, in a revision of their own if it has any. */
void sim_lease_end(struct sim_state *state, struct sim_lease *lease);
enum hf_lease_proof sim_lease_proof(const struct sim_state *state,
                                    const struct sim_lease *lease);
int64_t sim_lease_remaining_ms(const struct sim_state *state,
                               const struct sim_lease *lease);
/* May `process` remove the lease? It must have ended, and be another's. */
bool sim_lease_is_takers(const struct sim_state *state,
                         const struct sim_lease *lease, uint32_t process);
/* Remove the leases whose time for that has come. */
void sim_leases_due(struct sim_state *state);
/* `process` has ended. If clients remove leases, its leases without
 * keys end. */
void sim_leases_orphaned(struct sim_state *state, uint32_t process);
/* Insert a copy of a lease, without its keys; for restores. */
struct sim_lease *sim_lease_insert(struct sim_state *state,
                                   const struct sim_lease *lease);

/* Execute and answer a transaction of `process` (sim/txn.c). */
void sim_txn(struct sim_state *state, uint32_t process,
             struct hf_store_request *request);

#endif
