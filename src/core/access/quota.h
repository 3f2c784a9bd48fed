/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Quotas limit the holds, the waiters and the request rate of a namespace (the
 * first two segments of a key). The store counts the records of the namespace,
 * and the core adds the writes that it has admitted since that count; see
 * docs/decisions.md. Private to the core.
 *
 * Arrays of two counters are indexed by HF_QUOTA_HOLDS and HF_QUOTA_WAITERS.
 */
#ifndef HF_CORE_QUOTA_H
#define HF_CORE_QUOTA_H

#include "core/txn.h"

struct hf_core;
struct hf_op;

/*
 * The core remembers this many namespaces. At the limit, a new namespace
 * replaces the least recently used one that has no request in progress. If
 * there is none, the list grows beyond the limit.
 */
enum { HF_SPACES_MAX = 512 };

/*
 * Counting a namespace takes three reads: exclusive holds, shared holds and
 * waiters.
 */
enum { HF_COUNT_READS = 3, HF_COUNT_PATH_SIZE = 16 + HF_NAMESPACE_SIZE };

/* The quota state of a namespace in which a class with a quota was used. */
struct hf_space {
    struct hf_space *next; /* the next less recently used namespace */
    char name[HF_NAMESPACE_SIZE];
    /* The class that was last used in the namespace. */
    char class_name[HF_CLASS_NAME_SIZE];
    /* The number of operations that point to this struct. */
    size_t users;
    /* How many writes the core has admitted in total, and how many of these the
     * store has answered. */
    uint64_t admitted[2];
    uint64_t answered[2];
    /* `counted` is the result of the store's last count, and `counted_at` is
     * when it arrived. `in_count` is the value that `answered` had when the
     * core asked for that count. Those writes were finished by then, so the
     * count reflects them. It may miss the other admitted writes. */
    uint64_t counted[2];
    uint64_t in_count[2];
    struct hf_time counted_at;
    /* The state of the rate limit. Each admitted request moves this time ahead
     * by 1 s / rate. A request is refused if it would move this time more than
     * a second into the future. */
    struct hf_time paid_until;
    uint64_t refused;
    char paths[HF_COUNT_READS][HF_COUNT_PATH_SIZE];
};

/* The quota state of one ACQUIRE. */
struct hf_admission {
    struct hf_space *space; /* NULL if the class has no quota */
    int64_t limits[HF_QUOTA_KINDS];
    /* A copy of space->answered from when our count was sent. */
    uint64_t answered[2];
    /* The element of space->answered to increment when our write is answered,
     * or NULL. */
    uint64_t *pending;
    /* The index of the first counting read in the transaction; 0 if it has
     * none. */
    size_t counts_at;
    unsigned recounts;
    bool has_paid; /* The request has been charged to the rate limit. */
};

/*
 * Find or create the state of the key's namespace. This may evict a namespace
 * that has no users. Returns NULL if out of memory.
 */
struct hf_space *hf_space_use(struct hf_core *core, const char *key,
                              const struct hf_class *class);

/* Free the state of all namespaces. */
void hf_spaces_clear(struct hf_core *core);

/*
 * Add the reads that count the namespace `name`, and return the index of the
 * first. Their prefixes are stored in `paths`, which must stay valid until the
 * answer.
 */
size_t hf_space_add_count(struct hf_txn *txn, const char *name,
                          char paths[HF_COUNT_READS][HF_COUNT_PATH_SIZE]);

/*
 * Get the result of the counting reads at index `at`: the number of holds
 * (including shares) and of waiters.
 */
void hf_space_get_count(const struct hf_txn *txn, size_t at, uint64_t used[2]);

/*
 * Charge a request other than ACQUIRE to the rate limit of its namespace. If
 * the limit is reached, fails the operation and returns false.
 */
bool hf_quota_pay(struct hf_op *op, const struct hf_class *class);

/* ---- for ACQUIRE; these do nothing if the class has no quota ------------ */

/*
 * Attach the operation to its namespace. If out of memory, fails the operation
 * and returns false.
 */
bool hf_quota_begin(struct hf_op *op, const struct hf_class *class);

/*
 * An ACQUIRE reads the key before it writes a hold or a waiter. Add the reads
 * that count the namespace to that read, unless a recent count is good enough.
 */
void hf_quota_count(struct hf_op *op);

/*
 * After that read, return whether the quota allows another record of this kind,
 * HOLDS or WAITERS. If not, the operation has failed, or will read again.
 */
bool hf_quota_admits(struct hf_op *op, enum hf_quota_kind kind);

/* Detach the operation, which is ending, from its namespace. */
void hf_quota_end(struct hf_op *op);

#endif
