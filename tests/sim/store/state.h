/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data of the simulated store: keys, leases and the log of changes, and the
 * functions that modify them. Outstanding requests and their faults are in
 * sim.c; only the faults of leases are implemented here. Private to
 * tests/sim/store.
 *
 * The "world's time" is the true simulated time, from which the clock of the
 * store may deviate.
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
    struct sim_lease *lease; /* NULL if the key has no lease. */
    struct sim_key *before;  /* The links in the list of the lease's keys. */
    struct sim_key *behind;
};

struct sim_lease {
    hf_lease_id id;
    int64_t ttl_ms;
    struct hf_time lapses; /* When the lease expires, in the world's time. */
    /* When the store removes the lease, or NEVER if that is left to clients. */
    struct hf_time removal;
    /* The number of the process that was granted the lease. */
    uint32_t process;
    enum hf_lease_phase phase;
    struct hf_lease_left left;
    bool has_cgroup;
    /*
     * The revision of the last transaction that changed the lease's keys in a
     * way that its client must learn of (`disturbs` in store/store.h).
     */
    uint64_t disturbed;
    struct sim_key *keys;
};

/* What a real kernel would know about a process that has opened a handle. */
struct sim_process {
    bool ended;
    bool tree_dead;
};

struct sim_entry {
    /* The key and the value in `change` point into the two blobs below. */
    struct hf_change change;
    struct sim_blob *key;
    struct sim_blob *value;
};

/* The log of changes. Entries are numbered from 0, and no number is reused. */
struct sim_log {
    struct sim_entry *entries;
    /* The index in `entries` of the entry with the number `first`. */
    size_t start;
    size_t count;
    size_t room;
    uint64_t first;
    /* The number of the entry that hf_sim_world_committed returns next. */
    uint64_t next_unread;
    /* The number of the oldest entry that watches can still see. */
    uint64_t watch;
};

/* The arrays are sorted: keys by their bytes, leases by id. */
struct sim_state {
    struct hf_sim_options options;
    struct hf_sim_random random;
    struct hf_time now;
    struct hf_store_identity identity;
    uint64_t revision;
    /* The highest revision that was ever issued, even before a restore. */
    uint64_t revision_top;
    uint64_t compacted;
    uint64_t commits;

    struct sim_key **keys;
    size_t key_count;
    size_t key_room;
    struct sim_lease **leases;
    size_t lease_count;
    size_t lease_room;
    /* Counts all leases ever granted, so that no id is reused. */
    uint64_t leases_granted;
    /* No lease is due for removal before this time. */
    struct hf_time removal_hint;

    struct sim_process *processes; /* Process number n is at the index n - 1. */
    size_t process_count;
    size_t process_room;

    struct sim_log log;
    struct sim_key **found; /* Scratch space in which a LIST sorts its keys. */
    size_t found_room;
};

/*
 * Check the result of an allocation: return `memory`, or abort if it is NULL.
 */
void *sim_memory(void *memory);
/*
 * Make room for one more element of `size` bytes in an array that has `count`
 * elements and the capacity *room. Returns the array, which may have moved.
 */
void *sim_grow(void *array, size_t count, size_t *room, size_t size);

/*
 * Return a new blob with one reference. It holds a copy of `bytes`, followed by
 * a NUL that its size does not count.
 */
struct sim_blob *sim_blob_new(struct hf_bytes bytes);
/* Add a reference to the blob, and return the blob. */
struct sim_blob *sim_blob_keep(struct sim_blob *blob);
/* Drop a reference, and free the blob if that was the last one. */
void sim_blob_drop(struct sim_blob *blob);
/* Return the blob's bytes, which are valid as long as the blob is. */
struct hf_bytes sim_blob_bytes(const struct sim_blob *blob);

/* Initialize an empty store, with an id that is derived from options->seed. */
void sim_state_init(struct sim_state *state,
                    const struct hf_sim_options *options);
/* Free everything that the state owns, and zero the state. */
void sim_state_clear(struct sim_state *state);

/* Index of the first key that is not less than `key`. */
size_t sim_key_place(const struct sim_state *state, struct hf_bytes key);
/* Return the key with these bytes, or NULL if it does not exist. */
struct sim_key *sim_key_find(const struct sim_state *state,
                             struct hf_bytes key);
/* Return whether `key` begins with `prefix`, which may be empty. */
bool sim_has_prefix(struct hf_bytes key, struct hf_bytes prefix);
/* Return the key as a record, whose bytes point into the key's blobs. */
struct hf_record sim_key_record(const struct sim_key *key);
/* Allocate the next revision. Call this only if the data really changes. */
uint64_t sim_next_revision(struct sim_state *state);
/*
 * Create or overwrite a key at `revision`, and log the change. The bytes are
 * copied. `lease` becomes the key's lease, and may be NULL.
 */
void sim_key_put(struct sim_state *state, struct hf_bytes key,
                 struct hf_bytes value, struct sim_lease *lease,
                 uint64_t revision);
/*
 * Delete and free `key`, and log the change at `revision`. `by_lease` says
 * whether the end of its lease is the cause.
 */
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

/* Return the lease with this id, or NULL if it does not exist. */
struct sim_lease *sim_lease_find(const struct sim_state *state, hf_lease_id id);
/*
 * Grant a lease to `process`, and return it. The state owns the lease. A TTL
 * below the option ttl_min_ms is raised to that minimum.
 */
struct sim_lease *sim_lease_new(struct sim_state *state, uint32_t process,
                                int64_t ttl_ms);
/* Restart the TTL of the lease from the current time. */
void sim_lease_renew(struct sim_state *state, struct sim_lease *lease);
/* Remove a lease and its keys. If it has keys, that takes a new revision. */
void sim_lease_end(struct sim_state *state, struct sim_lease *lease);
/*
 * Return what the store can prove about whether the lease's holder lives. A
 * store that is not local always yields HF_PROOF_NONE.
 */
enum hf_lease_proof sim_lease_proof(const struct sim_state *state,
                                    const struct sim_lease *lease);
/*
 * Return the milliseconds until the lease expires, by the store's clock. The
 * result is negative if the lease has expired.
 */
int64_t sim_lease_remaining_ms(const struct sim_state *state,
                               const struct sim_lease *lease);
/*
 * Return whether `process` may remove the lease. Three things must be true. The
 * store leaves the removal of leases to its clients. The lease belongs to
 * another process. And the lease has expired, or its holder is provably dead.
 */
bool sim_lease_may_be_removed(const struct sim_state *state,
                              const struct sim_lease *lease, uint32_t process);
/* Remove the leases whose `removal` time has come. */
void sim_leases_due(struct sim_state *state);
/*
 * `process` has ended. Remove those of its leases that have no keys, unless the
 * store expires leases by itself.
 */
void sim_leases_orphaned(struct sim_state *state, uint32_t process);
/* Insert a copy of a lease, without its keys; for restores. */
struct sim_lease *sim_lease_insert(struct sim_state *state,
                                   const struct sim_lease *lease);

/* Execute a transaction of `process`, and fill in its answer (txn.c). */
void sim_txn(struct sim_state *state, uint32_t process,
             struct hf_store_request *request);

#endif
