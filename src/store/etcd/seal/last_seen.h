/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a handle remembers about its cluster, in memory and in a local state
 * file. That file is not on the cluster's disks, so restoring the cluster does
 * not roll it back. seal.c detects lost data by comparing the cluster with
 * these values. Only for src/store/etcd; state.h explains the other terms.
 */
#ifndef HF_STORE_ETCD_SEAL_LAST_SEEN_H
#define HF_STORE_ETCD_SEAL_LAST_SEEN_H

#include "base/durable_file.h"
#include "store/store.h"

struct hf_etcd;

enum { HF_ETCD_PREFIX_MAX = 200 };
enum { HF_ETCD_FAILED_SIZE = sizeof(((struct hf_store_checks *)0)->failed) };

/* A put that etcd has acknowledged. */
struct hf_etcd_commit {
    /* the key, without the store's prefix */
    char key[HF_STORE_KEY_BYTES_MAX + 8];
    uint64_t revision; /* 0 if no put is remembered */
    uint64_t size;
    uint64_t hash; /* the hash of the first `size` bytes of the value */
};

/* The content of the state file. */
struct hf_etcd_memory {
    uint32_t version;
    /* A random number that identifies this state file. It names this arbiter in
     * the roster, and in its key heartbeat/NAME. */
    uint64_t name;
    /* The identity of the store. Its epoch_min is 0 if no store is known
     * yet. */
    struct hf_store_identity identity;
    /* When this handle last saw the store, no epoch had been started in it, and
     * it had never been sealed. */
    bool is_unused;
    /* The id of the etcd cluster that has the store, and the number of its
     * members. The id is 0 while the store is unknown or unused. */
    uint64_t cluster;
    uint32_t members;
    int64_t restored_at_ms; /* of that cluster; see struct hf_etcd_copy */
    /* The id of a cluster that was still running when the store had been
     * restored into another one, or 0. That cluster is never used again. */
    uint64_t superseded_cluster;
    /* The store in `cluster` is sealed, because another cluster has it too. */
    bool is_one_of_two;
    char
        prefix[HF_ETCD_PREFIX_MAX + 1]; /* "" in the file of an older release */
    uint32_t open_epoch; /* the last epoch that was seen without a seal */
    uint64_t revision;   /* the newest revision that was seen */
    /* The revision at which we last wrote our canary key, a key that exists
     * only to reveal a rollback (cluster.h). */
    uint64_t canary;
    struct hf_etcd_commit commit; /* our newest acknowledged put */
    int64_t ttl_ms; /* the longest TTL in use in the last minute or two */
    /* The longest TTL of any renewable lease that this arbiter has ever
     * granted. The value is saved before the grant. After a crash the saved
     * `ttl_ms` may be outdated, so `ttl_ms` is then raised to this value. */
    int64_t ttl_max_ms;
    bool is_closed; /* the arbiter has stopped cleanly */
    /* The largest number of arbiters in the roster (roster.h) in the last
     * minute or two. */
    uint32_t arbiters;
    /* The text of the check that failed, if this handle has sealed the store
     * but has not yet written the seal to the cluster. Otherwise "". While this
     * text is set, identity.epoch_min is the raised value that the seal will
     * write, or 0 if this handle knows no epoch yet. */
    char failed[HF_ETCD_FAILED_SIZE];
};

struct hf_etcd_last_seen {
    struct hf_etcd_memory memory;
    struct hf_durable_file *file; /* NULL if there is no state file */
    /* A hash of the host name and the path of the state file; see roster.h. */
    uint64_t place;
    bool is_loaded;
    bool is_saving;
    bool is_dirty;
    struct hf_time save_at; /* the earliest time for the next background save */
    int64_t ttl_ms;         /* the longest TTL in the current minute */
    uint32_t arbiters;      /* the largest roster in the current minute */
    struct hf_time minute_ends;
};

/*
 * Read the state file, or create it. Does nothing if the handle has no state
 * file. `host` is the `host` of struct hf_etcd_options. Errors: CONFIG (the
 * file cannot be read or written, or is of another prefix), DAMAGED.
 */
enum hf_err hf_etcd_last_seen_open(struct hf_etcd *etcd, const char *host,
                                   struct hf_error *error);
/*
 * Save the state file with `is_closed` set, which shows a clean stop, and close
 * it. Blocks.
 */
void hf_etcd_last_seen_close(struct hf_etcd *etcd);
/*
 * Write the state file now, and wait for the disk. A failure is only reported
 * through hf_etcd_notice.
 */
void hf_etcd_last_seen_save(struct hf_etcd *etcd);
/*
 * Save the state file in the background if that is due. Returns when to call
 * this function again.
 */
struct hf_time hf_etcd_last_seen_tick(struct hf_etcd *etcd);

/*
 * Remember a put that etcd has acknowledged at `revision`, if it is the newest
 * one and its key is printable ASCII. The full key is `area` followed by `key`,
 * and the stored value begins with `value`.
 */
void hf_etcd_last_seen_put(struct hf_etcd *etcd, const char *area,
                           struct hf_bytes key, struct hf_bytes value,
                           uint64_t revision);
/*
 * Remember a put of this committed transaction. The branches of the request
 * must already have their answers.
 */
void hf_etcd_last_seen_txn(struct hf_etcd *etcd,
                           const struct hf_store_request *request,
                           uint64_t revision);
/* Remember that a renewal has written the record of `lease` at `revision`. */
void hf_etcd_last_seen_renewal(struct hf_etcd *etcd, hf_lease_id lease,
                               uint64_t revision);
/*
 * Call this before granting a renewable lease. If `ttl_ms` exceeds the
 * remembered `ttl_max_ms`, this function saves the new maximum in the state
 * file and waits for the disk. Errors: SUSPENDED if the state file cannot be
 * written; the lease must not be granted then.
 */
enum hf_err hf_etcd_last_seen_allow_ttl(struct hf_etcd *etcd, int64_t ttl_ms,
                                        struct hf_error *error);
/* Remember that a lease with this TTL is in use. */
void hf_etcd_last_seen_ttl(struct hf_etcd *etcd, int64_t ttl_ms);
/*
 * Remember that the roster of the unsealed store has `count` arbiters. After a
 * loss of data, the remembered count tells how many arbiters must report their
 * longest TTL, so it must not be too low.
 *
 * A higher count therefore takes effect at once, but a lower count only after a
 * minute or two. Each new epoch starts a new roster, which the arbiters join
 * one by one. This arbiter may have read the roster while it was still short,
 * and others may have joined it and granted leases since.
 */
void hf_etcd_last_seen_arbiters(struct hf_etcd *etcd, uint32_t count);
/*
 * Return a hash that is the same in every process. To hash several pieces of
 * data, pass the previous result as `seed`.
 */
uint64_t hf_etcd_hash(uint64_t seed, const void *data, size_t size);

#endif
