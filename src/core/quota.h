/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Quotas: may a namespace have another hold or waiter? The store counts its
 * records, and the core adds the writes that it has admitted since; see
 * docs/internals/limits.md. Private to the core.
 */
#ifndef HF_CORE_QUOTA_H
#define HF_CORE_QUOTA_H

#include "core/record.h"
#include "core/txn.h"

struct hf_core;

/* Namespaces that the core remembers, unless more are being asked for. */
enum { HF_SPACES_MAX = 512 };
/* The reads that count one namespace: holds, shares, waiters, minimum holds. */
enum { HF_COUNT_READS = 4, HF_COUNT_PATH_SIZE = 16 + HF_NAMESPACE_SIZE };

/* A namespace in which a class with a quota was used. */
struct hf_space {
    struct hf_space *next; /* was used less recently */
    char name[HF_NAMESPACE_SIZE];
    char class_name[HF_CLASS_NAME_SIZE]; /* that used it last */
    size_t users;                        /* operations that point here */
    /* Writes of holds and of waiters: admitted, and of those, answered. */
    uint64_t admitted[2];
    uint64_t answered[2];
    /* The last count, and `answered` when it was sent. */
    uint64_t counted[2];
    uint64_t in_count[2];
    struct hf_time counted_at;
    struct hf_time paid_until; /* each admission adds 1 s / rate */
    uint64_t refused;
    char paths[HF_COUNT_READS][HF_COUNT_PATH_SIZE];
};

/* The part of an ACQUIRE that concerns its quota. */
struct hf_admission {
    struct hf_space *space; /* NULL: no quota applies */
    int64_t limits[HF_QUOTA_KINDS];
    uint64_t answered[2]; /* of the space, when the count was sent */
    uint64_t *pending;    /* which of them our write will raise, or NULL */
    size_t counts_at;     /* index of the first counting read; 0: none */
    unsigned recounts;
    bool has_paid; /* its part of the rate */
};

/* Find or create the namespace of the key, which may free one without users.
 * NULL if out of memory. */
struct hf_space *hf_space_use(struct hf_core *core, const char *key,
                              const struct hf_class *class);
void hf_spaces_clear(struct hf_core *core);
/* Add the reads that count a namespace; they use `paths`. Returns their index
 * for hf_space_counted, which sets the number of holds and of waiters. */
size_t hf_space_count(struct hf_txn *txn, const char *name,
                      char paths[HF_COUNT_READS][HF_COUNT_PATH_SIZE]);
void hf_space_counted(const struct hf_txn *txn, size_t at, uint64_t used[2]);

/* For other requests than ACQUIRE: take a part of the rate of the namespace.
 * False: the operation has failed and ended. */
bool hf_quota_pay(struct hf_op *op, const struct hf_class *class);

/* ---- for ACQUIRE; without a quota they do nothing ---- */

/* False: the operation has failed and ended. */
bool hf_quota_begin(struct hf_op *op, const struct hf_class *class);
/* Add the counting reads to a transaction that only reads. */
void hf_quota_count(struct hf_op *op);
/* After that: may a record be put? `kind` is HOLDS or WAITERS. False: the
 * operation has failed and ended, or will start again. */
bool hf_quota_admits(struct hf_op *op, enum hf_quota_kind kind);
void hf_quota_end(struct hf_op *op);

#endif
