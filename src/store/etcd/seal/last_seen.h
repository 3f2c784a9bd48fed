/* SPDX-License-Identifier: Apache-2.0 */
/* What a handle remembers about its cluster, in memory and in its state file.
 * That is not on the cluster's disks, so a restore does not roll it back.
 * seal.c compares the cluster with it. Only for src/store/etcd. */
#ifndef HF_STORE_ETCD_SEAL_LAST_SEEN_H
#define HF_STORE_ETCD_SEAL_LAST_SEEN_H

#include "base/durable_file.h"
#include "store/store.h"

struct hf_etcd;

enum { HF_ETCD_FAILED_SIZE = sizeof(((struct hf_store_checks *)0)->failed) };

/* A put that etcd has acknowledged. */
struct hf_etcd_commit {
    char key[HF_STORE_KEY_BYTES_MAX + 8]; /* without the prefix */
    uint64_t revision;                    /* 0: there is none */
    uint64_t size;
    uint64_t hash; /* of the first `size` bytes of the value */
};

/* The content of the state file. */
struct hf_etcd_memory {
    uint32_t version;
    uint64_t name;                     /* random; names the heartbeat key */
    struct hf_store_identity identity; /* epoch_min 0: nothing is known */
    uint32_t open_epoch;               /* the last that was seen unsealed */
    uint64_t revision;                 /* the newest that was seen */
    uint64_t heartbeat;                /* the revision of the last one */
    struct hf_etcd_commit commit;      /* the newest */
    int64_t ttl_ms;                    /* the longest of the last minutes */
    /* No lease that this arbiter has granted was longer. That is saved before
     * the grant, so it stands in for `ttl_ms` after a crash. */
    int64_t ttl_max_ms;
    bool is_closed;    /* the arbiter has stopped cleanly */
    uint32_t arbiters; /* the most in a roster of the last minutes */
    /* A seal, at identity.epoch_min, that is not in the cluster yet. */
    char failed[HF_ETCD_FAILED_SIZE];
};

struct hf_etcd_last_seen {
    struct hf_etcd_memory memory;
    struct hf_durable_file *file; /* NULL: there is no state file */
    uint64_t place;               /* of that file; see roster.h */
    bool is_loaded;
    bool is_saving;
    bool is_dirty;
    struct hf_time save_at; /* not before */
    int64_t ttl_ms;         /* the longest of this minute */
    uint32_t arbiters;      /* the most of this minute */
    struct hf_time minute_ends;
};

/* Read the state file, or create it. `host` is that of the options. Errors:
 * CONFIG (the file cannot be read or written), DAMAGED. */
enum hf_err hf_etcd_last_seen_open(struct hf_etcd *etcd, const char *host,
                                   struct hf_error *error);
void hf_etcd_last_seen_close(struct hf_etcd *etcd);
/* Write the state file now, and wait for the disk. A failure is a notice. */
void hf_etcd_last_seen_save(struct hf_etcd *etcd);
/* Save if that is due, and return when to call this again. */
struct hf_time hf_etcd_last_seen_tend(struct hf_etcd *etcd);

/* The key `area` `key` was put at `revision`; its value begins with `value`. */
void hf_etcd_last_seen_put(struct hf_etcd *etcd, const char *area,
                           struct hf_bytes key, struct hf_bytes value,
                           uint64_t revision);
/* This transaction, whose branches have their answers, was committed. */
void hf_etcd_last_seen_txn(struct hf_etcd *etcd,
                           const struct hf_store_request *request,
                           uint64_t revision);
void hf_etcd_last_seen_renewal(struct hf_etcd *etcd, hf_lease_id lease,
                               uint64_t revision);
/* Call this before a lease is granted. It waits for the disk if no lease so far
 * was that long. Errors: SUSPENDED, if the state file cannot be written. */
enum hf_err hf_etcd_last_seen_allow_ttl(struct hf_etcd *etcd, int64_t ttl_ms,
                                        struct hf_error *error);
/* A lease with this TTL is in use. */
void hf_etcd_last_seen_ttl(struct hf_etcd *etcd, int64_t ttl_ms);
/* The roster of the open epoch has so many arbiters. A lower count is
 * remembered only after a minute, because each advance empties the roster, and
 * the others may join again and grant before this arbiter has noticed. */
void hf_etcd_last_seen_arbiters(struct hf_etcd *etcd, uint32_t count);
/* A hash that is the same in every process. `seed` chains several. */
uint64_t hf_etcd_hash(uint64_t seed, const void *data, size_t size);

#endif
