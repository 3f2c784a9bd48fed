/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The handle of an etcd store, and what its files call of each other. Only for
 * src/store/etcd. docs/internals/etcd-store.md explains the whole.
 */
#ifndef HF_STORE_ETCD_STATE_H
#define HF_STORE_ETCD_STATE_H

#include <etcd.pb-c.h>
#include <pthread.h>

#include "base/hash_table.h"
#include "base/timers.h"
#include "store/etcd/etcd.h"
#include "store/etcd/grpc.h"
#include "store/store.h"

struct hf_etcd;

/*
 * last_seen.c: what a handle remembers about its cluster, in memory and in its
 * state file. It is not on the cluster's disks, so a restore does not roll it
 * back. cluster.c compares the cluster with it. Only for src/store/etcd.
 */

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
    /* A seal, at identity.epoch_min, that is not in the cluster yet. */
    char failed[HF_ETCD_FAILED_SIZE];
};

struct hf_etcd_last_seen {
    struct hf_etcd_memory memory;
    char *path; /* NULL: there is no state file */
    int lock;   /* if there is one */
    bool is_dirty;
    struct hf_time save_at; /* not before */
    int64_t ttl_ms;         /* the longest of this minute */
    struct hf_time minute_ends;
    /* While there is a writer, `copy` and `status` belong to it. */
    bool has_writer;
    pthread_t writer;
    struct hf_etcd_memory copy;
    int status; /* 0 or -errno */
};

/* Lock and read the state file, or create it. Errors: CONFIG (it is in use or
 * cannot be read or written), DAMAGED, NOMEM. */
enum hf_err hf_etcd_last_seen_open(struct hf_etcd *etcd, const char *path,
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
/* A lease with this TTL is in use. */
void hf_etcd_last_seen_ttl(struct hf_etcd *etcd, int64_t ttl_ms);
/* A hash that is the same in every process. `seed` chains several. */
uint64_t hf_etcd_hash(uint64_t seed, const void *data, size_t size);

enum {
    /* etcd takes transactions of 128 operations and 1.5 MB by default. */
    HF_ETCD_TOGETHER_MAX = 100,
    HF_ETCD_REQUEST_MAX = 1536 * 1024,
    HF_ETCD_MEMBERS_MAX = 16,
    /* With more revocations on the way, no further page of leases is ended. */
    HF_ETCD_REVOKES_MAX = 32,
    HF_ETCD_BACKINGS_FIRST = 8 /* leases that can be granted at once */
};

/* ---- what is asked of etcd ----------------------------------------------- */

enum hf_task_kind {
    HF_TASK_TXN,     /* for a request: a transaction */
    HF_TASK_RENEW,   /* read or write the records of many leases */
    HF_TASK_END,     /* for a request: delete the record of a lease */
    HF_TASK_TIMERS,  /* end or adopt the leases whose timers have run out */
    HF_TASK_REVOKE,  /* revoke a backing lease */
    HF_TASK_BACKING, /* grant a backing lease */
    HF_TASK_KEEP,    /* keep backing leases alive */
    HF_TASK_BEAT,    /* write our heartbeat, and read those of the others */
    HF_TASK_SWEEP,   /* one page of the sweep */
    HF_TASK_LOOKUP,  /* read the records that deletes have removed */
    HF_TASK_SPACE,   /* how full is the database? */
    HF_TASK_WATCH,   /* the stream of all watches */
    HF_TASK_GUARD,   /* before a compaction: is it still our store? */
    HF_TASK_COMPACT, /* forget old changes */
    HF_TASK_CHECK,   /* a question of cluster.c */
    HF_TASK_BIND     /* one that writes */
};

/*
 * One call to etcd, or one request of the user, which may wait for a call. For
 * an outstanding request, `link` points to its task.
 */
struct hf_task {
    struct hf_rpc call; /* first */
    enum hf_task_kind kind;
    struct hf_store_request *request; /* NULL: none, or cancelled */
    struct hf_task *next;             /* in a list */
    struct hf_time since;
    void *memory;      /* what was read; goes to the request with the answer */
    uint64_t revision; /* of the answer; 0: it does not come from etcd */
    hf_lease_id lease;
    uint64_t kept;     /* a renewal: `kept` of its lease when it arrived */
    size_t index;      /* and its operation in the common transaction */
    bool is_reading;   /* it changes nothing, so it may be asked again */
    bool is_flat;      /* see txn.c */
    bool is_split;     /* the reads of all branches come first, see txn.c */
    bool is_wrapped;   /* its branches are children of one child */
    bool has_failed;   /* a condition of the whole has, see txn.c */
    bool is_compared;  /* a renewal: by a condition, not by a read */
    uint32_t narrowed; /* a bit for each read; see hf_etcd_narrow */
    bool is_wide;      /* ask for longer lists, see txn.c */
    bool is_chore;     /* a revocation that counts in `revokes` */
    size_t cost;       /* of one that counts in `revoking` instead */
    enum hf_task_probe {
        HF_PROBE_NOT,
        HF_PROBE_AGAIN,  /* read who the store is, then start again */
        HF_PROBE_COMMIT, /* or answer the request as COMMITTED */
        HF_PROBE_REFUSE  /* or as REFUSED (LEASE) */
    } probe;
    size_t branch_count;
    struct hf_etcd_use *uses; /* of leases */
    size_t use_count;
    struct hf_task *members; /* RENEW: the requests */
};

struct hf_task_list {
    struct hf_task *first;
    struct hf_task **end;
};

/* ---- leases -------------------------------------------------------------- */

/* A job needs its hold or its row in the queue, and a session record. */
enum { HF_ETCD_KEYS_KNOWN = 2 };

/*
 * A lease that this handle has granted, or whose record it has seen. Its id is
 * that of an etcd lease, the backing lease, times 65536, and the number of
 * times that the backing lease was used before.
 */
struct hf_etcd_lease {
    struct hf_timer timer; /* first; see take_timer in timekeeper.c */
    hf_lease_id id;
    int64_t ttl_ms;
    bool is_fixed;
    uint64_t changed; /* the newest revision of its record; 0: it has none */
    struct hf_etcd_peer *keeper; /* whom the record names; NULL: this handle */
    unsigned int sweep;          /* the last one that has seen it */

    /* The revision of our own write while we are its timekeeper; else 0. */
    uint64_t kept;
    bool has_lapsed;        /* the time of the revision `changed` has run out */
    uint64_t version;       /* see lease_version in store.h */
    unsigned int disturbed; /* by so many transactions without an answer */

    /* The rest is for a lease that was granted here. */
    bool is_own;
    bool has_record;
    bool is_moving;       /* a transaction creates or deletes the record */
    bool is_unsure;       /* what became of one is unknown */
    bool is_spoilt;       /* its backing lease must not be used again */
    unsigned int flights; /* transactions on the way that use it */
    uint64_t keys[HF_ETCD_KEYS_KNOWN]; /* hashes of those on it; 0: none */
};

/* Does only this handle know of it? */
static inline bool hf_etcd_is_private(const struct hf_etcd_lease *lease)
{
    return lease && lease->is_own && !lease->has_record && !lease->is_unsure;
}

/* Another handle of the same store, usually another arbiter. */
struct hf_etcd_peer {
    struct hf_etcd_peer *next;
    uint64_t name;
    size_t leases;        /* whose records name it */
    uint64_t heartbeat;   /* its revision; 0: there is none */
    struct hf_time since; /* it has stood still since then, */
    unsigned int missed;  /* while so many of ours were committed */
    bool is_dead;
};

/* How a transaction uses a lease. */
#define HF_USE_BY_MANY SIZE_MAX
struct hf_etcd_use {
    hf_lease_id lease;
    size_t branch;     /* BY_MANY: the whole transaction creates the record */
    bool is_otherwise; /* on that side */
    enum hf_etcd_use_kind {
        HF_USE_PUT,     /* puts keys on it */
        HF_USE_OPEN,    /* the same, and creates its record */
        HF_USE_CLOSE,   /* deletes its last keys, and its record */
        HF_USE_DISTURB, /* see struct hf_branch */
        HF_USE_EXPIRE,  /* these two are for timekeeper.c */
        HF_USE_ADOPT
    } kind;
    uint64_t kept; /* CLOSE, DISTURB: of the lease, when this was sent */
    size_t index;  /* CLOSE: where the answer says whether it did */
};

/* Reads all lease records, and then perhaps all keys, at one revision. */
struct hf_etcd_sweep {
    enum { HF_SWEEP_IDLE, HF_SWEEP_LEASES, HF_SWEEP_KEYS } step;
    unsigned int number;
    struct hf_task *task; /* the page that is on its way */
    uint64_t revision;
    char after[HF_STORE_KEY_BYTES_MAX]; /* the last key that was read */
    size_t after_size;
    struct hf_table backings; /* that have a record, or were revoked */
    struct hf_table changed;  /* hashes of keys that the live feed has had */
    struct hf_time began;
    struct hf_time page_at;
    struct hf_time leases_at; /* when the next one begins */
    struct hf_time keys_at;   /* the same for one that reads the keys */
    bool is_wide;             /* the next page must not be narrowed */
    bool reads_keys;
    bool keeps_alive; /* the backing leases are due for that */
    bool fills_cache;
    /* Requests for HF_LEASE_ALL that wait for the next one, and for this one.
     */
    struct hf_task_list waiting;
    struct hf_task_list served;
};

/* ---- the handle ---------------------------------------------------------- */

struct hf_etcd_member {
    uint64_t id;
};

/* Why the store is sealed, as its record says. */
struct hf_etcd_seal {
    char failed[HF_ETCD_FAILED_SIZE]; /* "": it is not */
    uint32_t last_seen; /* the last open epoch that the sealing handle saw */
    int64_t ttl_ms;     /* the longest TTL that it knew of */
};

/* One round of the questions of cluster.c. */
struct hf_etcd_round {
    enum hf_etcd_step {
        HF_STEP_NONE,
        HF_STEP_LOGIN,
        HF_STEP_VERSION,
        HF_STEP_FIRST, /* read the record of the store, and our heartbeat */
        HF_STEP_STATUS,
        HF_STEP_MEMBERS,
        HF_STEP_COMMIT, /* read our last put, at its revision */
        HF_STEP_LAST,   /* read the record again */
        HF_STEP_BIND,   /* write it, and begin again */
        HF_STEP_HEARTBEAT,
        HF_STEP_AGREE
    } step;
    struct hf_task *task; /* the question that is on its way */
    struct hf_time at;    /* NONE: begin the next round; AGREE: stop waiting */
    struct hf_time heartbeat_at;
    bool needs_login;
    uint64_t passed_on; /* the connection of the last good round */
    uint64_t term;      /* and its Raft term */

    /* What was known when it began. */
    uint64_t revision_seen;
    struct hf_etcd_commit commit;
    /* What it has found. */
    uint64_t revision; /* of the first read */
    uint64_t first_term;
    uint64_t changed;   /* revision of the record, or 0 */
    uint64_t heartbeat; /* revision of our heartbeat, or 0 */
    int64_t applied;    /* index in etcd's log */
    bool is_commit_lost;
    /* What BIND writes. */
    struct hf_store_identity identity;
    struct hf_etcd_seal seal;
};

struct hf_etcd {
    struct hf_store store;
    struct hf_sys *sys;
    struct hf_grpc *grpc;
    char *prefix;
    char *user;
    char *password_file;
    char password[1024];
    bool allow_unsafe;
    struct hf_time now;
    unsigned int calls; /* on the way, without the stream of watches */
    uint64_t commits;

    char notice[HF_ERROR_TEXT_MAX];
    char told[HF_ERROR_TEXT_MAX];

    /* cluster.c */
    uint64_t connection; /* the one that has been greeted, or is being */
    bool is_ready;       /* requests may be sent on it */
    struct hf_store_identity identity;
    uint8_t secret[HF_ETCD_SECRET_SIZE];
    bool is_unusable;
    uint64_t identity_revision; /* of its record */
    int64_t log_ahead;          /* see seal.c */
    uint64_t cluster;           /* its id, and its members */
    struct hf_etcd_member members[HF_ETCD_MEMBERS_MAX];
    size_t member_count;
    uint64_t revision; /* the newest that was seen */
    struct hf_etcd_round round;
    struct hf_etcd_last_seen last_seen;
    struct hf_etcd_agree *agree;
    struct hf_store_checks checks; /* see struct hf_store_traits */
    struct hf_time lost_leases_end;

    struct hf_task_list waiting;
    struct hf_task_list answered;
    struct hf_store_request *starved; /* no memory for a task */
    bool has_news;                    /* look at `waiting` again */
    struct hf_time give_up_at; /* the same, for those that wait too long */
    struct hf_time wake_at;
    char *scratch; /* for hf_build_begin */
    size_t scratch_size;

    /* renew.c; the first queue reads, the second one writes. */
    struct hf_etcd_renewals {
        struct hf_task_list list;
        size_t count;
        unsigned int flights;
        bool is_busy;
        struct hf_time sent_at;
    } renewals[2];
    struct hf_time compare_at; /* a condition has failed: use none before */
    struct hf_time slow_until; /* a renewal was slow: spare etcd until then */

    /* timekeeper.c */
    uint64_t name;              /* random, for each handle */
    struct hf_timers timers[2]; /* of leases, by `is_fixed` */
    uint64_t versions;          /* the last lease_version; 1 is reserved */
    bool has_timers_out;
    unsigned int revokes; /* on the way, and not for a request */
    /* The other revocations. Those of small leases, [0], pass the large. */
    struct hf_etcd_revoke_queue {
        struct hf_task_list waiting;
        size_t sent; /* the cost of those on the way */
    } revoke_queues[2];

    /* heartbeat.c */
    struct hf_etcd_peer *peers;
    struct hf_time beat_at;
    struct hf_time ask_until;   /* others keep leases, so we want their beats */
    struct hf_time asked_until; /* others want ours */
    bool is_beating;

    /* sample.c */
    ProtobufCBinaryData *samples;
    size_t sample_count;

    /* cache.c */
    struct hf_table seen; /* the lease of a key, by its hash */
    /* The same from the live feed alone, whose order is that of the commits. */
    struct hf_table attached;
    struct hf_table key_counts; /* of those, by lease */
    struct hf_table row_counts; /* and of those with "//", by entry */

    /* lease.c */
    struct hf_table leases; /* struct hf_etcd_lease by id */
    uint8_t hash_key[16];
    hf_lease_id *backings; /* the next ids of unused backing leases */
    size_t backing_count;
    size_t backing_room;
    size_t backings_asked;
    size_t backing_goal;        /* how many to have ready */
    struct hf_time backings_at; /* not before: etcd gave none */
    struct hf_time keep_at;     /* keep the backing leases alive */
    struct hf_table ended;   /* leases that have expired, but still have keys */
    struct hf_time ended_at; /* revoke them */

    struct hf_etcd_sweep sweep;

    /* space.c */
    struct hf_time compacted_at;
    struct hf_span compact_every; /* 0: the default */
    uint64_t compact_to;          /* next time */
    uint64_t compact_now;         /* if it is still our store */
    int64_t quota_bytes;
    struct hf_time space_at; /* ask again */
    bool is_half_full;
    bool has_alarm; /* NOSPACE: etcd takes no put at all */
    struct hf_store_status status;

    struct hf_feeds *feeds; /* watch.c */
};

/* ---- etcd.c: requests ---------------------------------------------------- */

struct hf_task *hf_task_new(struct hf_etcd *etcd, enum hf_task_kind kind,
                            const char *path);
/* Make it ready for another call. */
void hf_task_reset(struct hf_task *task, enum hf_task_kind kind,
                   const char *path);
void hf_task_free(struct hf_task *task);
void hf_task_append(struct hf_task_list *list, struct hf_task *task);
struct hf_task *hf_task_take(struct hf_task_list *list);
/* Start the call. */
void hf_task_send(struct hf_etcd *etcd, struct hf_task *task);
/* Start the request from the beginning; nothing was executed. */
void hf_task_again(struct hf_etcd *etcd, struct hf_task *task);
/* Is the store still the one that the request expects? */
bool hf_task_is_expected(const struct hf_etcd *etcd,
                         const struct hf_task *task);
/* Send a message and let it be the only one. False: no memory. */
bool hf_task_once(struct hf_etcd *etcd, struct hf_task *task,
                  const ProtobufCMessage *message);
/* Hand the request to the user. Frees nothing; the task is in a list then. */
void hf_task_answer(struct hf_etcd *etcd, struct hf_task *task,
                    enum hf_outcome outcome);
/* REFUSED, or COMMITTED if `refusal` is NOT. */
void hf_task_refuse(struct hf_etcd *etcd, struct hf_task *task,
                    enum hf_refusal refusal);
/* The call has failed: FAILED or UNKNOWN, as its end says. */
void hf_task_fail(struct hf_etcd *etcd, struct hf_task *task,
                  const struct hf_rpc *call);
/* This is the revision of the answer to `task`. */
void hf_etcd_see(struct hf_etcd *etcd, struct hf_task *task,
                 const Hf__Header *header);

/* ---- pb.c: messages ------------------------------------------------------ */

void *hf_etcd_alloc(void **memory, size_t size);
void hf_etcd_free(void **memory);
/* Add a message to the call. False: no memory, or it is too long. */
bool hf_etcd_pack(struct hf_rpc *call, const ProtobufCMessage *message);
/* Take the next message of the call, into `memory`. NULL: there is none, or it
 * is broken. */
void *hf_etcd_unpack(struct hf_rpc *call,
                     const ProtobufCMessageDescriptor *type, void **memory);

/* Build requests in memory that was allocated before. */
struct hf_build {
    const struct hf_etcd *etcd;
    char *at;
    size_t left;
};
/* Begin a message of at most `size` bytes, which lasts until the next call.
 * False: no memory. */
bool hf_build_begin(struct hf_etcd *etcd, struct hf_build *build, size_t size);
/* The same for a transaction of `count` small operations, which is executed
 * only if the record of the store is unchanged. NULL: no memory. */
Hf__TxnRequest *hf_build_guarded(struct hf_etcd *etcd, struct hf_build *build,
                                 size_t count);
/* Send it as the call of the task. With NULL, the call fails. */
void hf_task_send_txn(struct hf_etcd *etcd, struct hf_task *task,
                      const Hf__TxnRequest *txn);
/* The answer of a guarded transaction. NULL: the call has failed; if that is
 * because the store has changed, it counts as UNSENT. */
const Hf__TxnResponse *hf_task_guarded_answer(struct hf_etcd *etcd,
                                              struct hf_task *task);
/* Is the key "PREFIX" "area" and 16 hex digits? */
bool hf_etcd_id_of(const struct hf_etcd *etcd, const Hf__KeyValue *kv,
                   const char *area, uint64_t *id);
/* A read of all keys of an area. */
Hf__Op *hf_build_area(struct hf_build *build, const char *area);
void *hf_build_take(struct hf_build *build, size_t size);
/* "PREFIX" "area" "name" */
ProtobufCBinaryData hf_build_key(struct hf_build *build, const char *area,
                                 struct hf_bytes name);
/* What follows all keys that begin with `key`. */
ProtobufCBinaryData hf_build_end(struct hf_build *build,
                                 ProtobufCBinaryData key);
ProtobufCBinaryData hf_build_lease_key(struct hf_build *build, const char *area,
                                       hf_lease_id lease);
Hf__Op *hf_build_range(struct hf_build *build, ProtobufCBinaryData key);
Hf__Op *hf_build_put(struct hf_build *build, ProtobufCBinaryData key,
                     ProtobufCBinaryData value, hf_lease_id lease);
Hf__Op *hf_build_delete(struct hf_build *build, ProtobufCBinaryData key);
/* With room for so many compares and operations. */
Hf__TxnRequest *hf_build_txn(struct hf_build *build, size_t compares,
                             size_t successes, size_t failures);
Hf__Op *hf_build_txn_op(struct hf_build *build, Hf__TxnRequest *txn);
/* Add to a transaction, which must have the room. */
void hf_build_if(struct hf_build *build, Hf__TxnRequest *txn,
                 ProtobufCBinaryData key, Hf__CompareTarget target,
                 Hf__CompareResult result, uint64_t revision);
/* The bytes that one operation, or one compare, needs at most. */
enum { HF_BUILD_OP = 512 };

/* ---- txn.c --------------------------------------------------------------- */

/* False: it has to wait for another transaction of the same lease. */
bool hf_etcd_txn_send(struct hf_etcd *etcd, struct hf_task *task);
/* Read the identity and the revision, and go on as task->probe says. */
void hf_etcd_probe(struct hf_etcd *etcd, struct hf_task *task,
                   enum hf_task_probe probe);

/* ---- txn_use.c: what a transaction means for the leases of this handle ----
 */

/* Find out how the transaction uses leases. False: it has to wait. */
bool hf_etcd_uses_find(struct hf_etcd *etcd, struct hf_task *task);
/* It is on its way. */
void hf_etcd_uses_begin(struct hf_etcd *etcd, struct hf_task *task);
/* It was answered. `answer` NULL: not executed, or (`is_unsure`) unknown. */
void hf_etcd_uses_end(struct hf_etcd *etcd, struct hf_task *task,
                      const Hf__TxnResponse *answer, bool is_unsure);

/* ---- txn_read.c: from the answer to the branches ------------------------- */

void hf_etcd_txn_answer(struct hf_etcd *etcd, struct hf_task *task);
/* The answer of one branch: what it read, or (`is_last`) what it wrote. */
const Hf__TxnResponse *hf_etcd_branch_of(const struct hf_task *task,
                                         const Hf__TxnResponse *answer,
                                         size_t branch, bool is_last);
/* The answer to operation `index`; NULL if that is not a read. */
const Hf__RangeResponse *hf_etcd_range_at(const Hf__TxnResponse *answer,
                                          size_t index);
/* The same for a transaction; `answer` may be NULL. */
const Hf__TxnResponse *hf_etcd_txn_at(const Hf__TxnResponse *answer,
                                      size_t index);
/* Was that operation, or the first one in it, a delete that found a key? */
bool hf_etcd_has_deleted(const Hf__TxnResponse *answer, size_t index);
/* The record of the store, where a transaction has read it last; or NULL. */
const Hf__KeyValue *hf_etcd_identity_in(const Hf__TxnResponse *answer);
/* A record as the user knows it. False: it is none of the user's. */
bool hf_etcd_record(const struct hf_etcd *etcd, const Hf__KeyValue *from,
                    struct hf_record *to);

/* ---- lease.c: granting and revoking -------------------------------------- */

struct hf_etcd_lease *hf_etcd_lease_find(struct hf_etcd *etcd, hf_lease_id id);
/* The same, but only if this handle has granted it. */
struct hf_etcd_lease *hf_etcd_lease_own(struct hf_etcd *etcd, hf_lease_id id);
/* NULL: no memory. */
struct hf_etcd_lease *hf_etcd_lease_add(struct hf_etcd *etcd, hf_lease_id id);
void hf_etcd_lease_drop(struct hf_etcd *etcd, hf_lease_id id);
/* It has no record: use its backing lease again, or revoke that. */
void hf_etcd_lease_recycle(struct hf_etcd *etcd, struct hf_etcd_lease *lease);
/* Answer the request, or send it. False: it has to wait. */
bool hf_etcd_lease_grant(struct hf_etcd *etcd, struct hf_task *task);
bool hf_etcd_lease_revoke(struct hf_etcd *etcd, struct hf_task *task);
/* Revoke the backing lease of a lease that has no record any more; `task` has
 * the request that wants it, or is NULL. */
void hf_etcd_revoke_send(struct hf_etcd *etcd, hf_lease_id lease,
                         struct hf_task *task);
/* The watch has seen the put or the delete of ended/ID. */
void hf_etcd_ended_seen(struct hf_etcd *etcd, hf_lease_id id, bool is_gone);
/* Keep the backing leases of these records alive. */
void hf_etcd_keep_alive(struct hf_etcd *etcd, const Hf__RangeResponse *records);
void hf_etcd_backing_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_keep_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_end_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_revoke_answer(struct hf_etcd *etcd, struct hf_task *task);
/* Each function *_tend does what is due, and returns when to call it again. */
struct hf_time hf_etcd_leases_tend(struct hf_etcd *etcd);
/* Forget all leases, with their timers and timekeepers. */
void hf_etcd_leases_clear(struct hf_etcd *etcd);

/* ---- timekeeper.c: who ends a lease, and when ---------------------------- */

/* A put of the record, which names this handle. */
Hf__Op *hf_build_lease_put(struct hf_build *build,
                           const struct hf_etcd_lease *lease);
/* etcd has answered that put of `task`. */
void hf_etcd_lease_written(struct hf_etcd *etcd, struct hf_etcd_lease *lease,
                           const struct hf_task *task);
/* When the timekeeper looks at it next; HF_TIME_NEVER: not at all. */
void hf_etcd_set_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease,
                       struct hf_time at);
void hf_etcd_restart_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease);
/* A read or the watch shows this record. NULL: it is damaged, or no memory. */
struct hf_etcd_lease *hf_etcd_lease_seen(struct hf_etcd *etcd,
                                         const Hf__KeyValue *kv);
/* The lease had no record at this revision. */
void hf_etcd_lease_absent(struct hf_etcd *etcd, hf_lease_id id,
                          uint64_t revision);
/* Of the known leases that are not fixed; 0 if there are none. */
int64_t hf_etcd_longest_ttl_ms(const struct hf_etcd *etcd);
struct hf_time hf_etcd_timers_tend(struct hf_etcd *etcd);
void hf_etcd_timers_answer(struct hf_etcd *etcd, struct hf_task *task);

/* ---- renew.c: renewing and showing --------------------------------------- */

/* Answer the request, or queue it. False: it has to wait. */
bool hf_etcd_lease_renew(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_lease_show(struct hf_etcd *etcd, struct hf_task *task);
/* Answer a request for HF_LEASE_ALL from what is known. */
void hf_etcd_show_all(struct hf_etcd *etcd, struct hf_task *task);
struct hf_time hf_etcd_renew_tend(struct hf_etcd *etcd);
void hf_etcd_renew_answer(struct hf_etcd *etcd, struct hf_task *task);

/* ---- heartbeat.c: which timekeepers are alive? --------------------------- */

/* Find or add a peer. NULL: it is this handle, or there is no memory. */
struct hf_etcd_peer *hf_etcd_peer(struct hf_etcd *etcd, uint64_t name);
/* A read or the watch shows this key, which may be a heartbeat. */
void hf_etcd_beat_seen(struct hf_etcd *etcd, const Hf__KeyValue *kv);
struct hf_time hf_etcd_beat_tend(struct hf_etcd *etcd);
void hf_etcd_beat_answer(struct hf_etcd *etcd, struct hf_task *task);

/* ---- cache.c: what the store probably contains --------------------------- */

/* Never 0. */
uint64_t hf_etcd_key_hash(const struct hf_etcd *etcd, struct hf_bytes key);
/* See struct hf_store_traits. */
uint64_t hf_etcd_count_seen(const void *etcd, struct hf_bytes key);
int64_t hf_etcd_count_keys(const void *etcd, hf_lease_id lease);
/* The key is on this lease; 0: on none, or it does not exist. */
void hf_etcd_cache_set(struct hf_etcd *etcd, struct hf_bytes key,
                       hf_lease_id lease);
/* The sweep has read this record. */
void hf_etcd_cache_fill(struct hf_etcd *etcd, const struct hf_record *record);
/* The live feed has this event. */
void hf_etcd_cache_take(struct hf_etcd *etcd, const Hf__Event *event);
/* Events may have been missed. Nothing is known until all keys were read. */
void hf_etcd_cache_reset(struct hf_etcd *etcd);

/* ---- sample.c: where pages end ------------------------------------------- */

static inline struct hf_bytes hf_etcd_bytes(ProtobufCBinaryData data)
{
    return (struct hf_bytes){(const char *)data.data, data.len};
}

/* The watch or the sweep shows this key, or that it was deleted. */
void hf_etcd_sample(struct hf_etcd *etcd, const Hf__KeyValue *kv);
/* Move the end of a range with a limit closer, if many keys follow. True: then
 * an answer whose count is not above the limit may be incomplete. */
bool hf_etcd_narrow(const struct hf_etcd *etcd, Hf__RangeRequest *range);
void hf_etcd_samples_free(struct hf_etcd *etcd);

/* ---- space.c: the quota -------------------------------------------------- */

/* Ask for the size if that is due, and return when to call this again. */
struct hf_time hf_etcd_space_tend(struct hf_etcd *etcd);
void hf_etcd_space_answer(struct hf_etcd *etcd, struct hf_task *task);
/* Any call has ended, perhaps for lack of space. */
void hf_etcd_space_hear(struct hf_etcd *etcd, const struct hf_rpc *call);
/* True: there is no room for the request, and it was answered as FAILED. */
bool hf_etcd_space_refuses(struct hf_etcd *etcd, struct hf_task *task);

void hf_etcd_guard_answer(struct hf_etcd *etcd, struct hf_task *task);

/* ---- sweep.c: what the watch has missed, and what dead arbiters have left -
 */

/* There may be keys whose lease has no record. */
void hf_etcd_sweep_soon(struct hf_etcd *etcd);
/* Give up the one that is running; another one follows soon. */
void hf_etcd_sweep_abort(struct hf_etcd *etcd);
struct hf_time hf_etcd_sweep_tend(struct hf_etcd *etcd);
void hf_etcd_sweep_answer(struct hf_etcd *etcd, struct hf_task *task);

/* ---- cluster.c: which cluster is this? ----------------------------------- */

/* Ask the first questions on a new connection. */
void hf_etcd_greet(struct hf_etcd *etcd);
/* credentials.c. Errors: CONFIG, DENIED; then the old password stays. */
enum hf_err hf_etcd_read_password(struct hf_etcd *etcd, struct hf_error *error);
void hf_etcd_greet_answer(struct hf_etcd *etcd, struct hf_task *answered);
/* An answer shows the store's record; NULL: there is none. False: it is not
 * the one that is known, and everything has to be checked again. */
bool hf_etcd_identify(struct hf_etcd *etcd, const Hf__KeyValue *kv);
/* Send no request until everything has been checked again. */
void hf_etcd_doubt(struct hf_etcd *etcd);
/* Do what is due, and return when to call this again. */
struct hf_time hf_etcd_round_tend(struct hf_etcd *etcd);

/* ---- compare_members.c: do the members have the same data? --------------- */

void hf_etcd_agree_start(struct hf_etcd *etcd);
struct hf_time hf_etcd_agree_tend(struct hf_etcd *etcd);
bool hf_etcd_agree_is_running(const struct hf_etcd *etcd);
void hf_etcd_agree_stop(struct hf_etcd *etcd);

/* ---- seal.c: has data been lost? ----------------------------------------- */

enum hf_etcd_verdict {
    HF_VERDICT_USE,   /* the record is right, sealed or not */
    HF_VERDICT_WRITE, /* it has to be written first */
    HF_VERDICT_ERROR
};
/* Judge etcd->round and the record of the store; NULL: there is none. */
enum hf_etcd_verdict hf_etcd_judge(struct hf_etcd *etcd, const Hf__KeyValue *kv,
                                   struct hf_error *error);
/* Seal the store unless it is sealed. The text is "CHECK: what was found". */
void hf_etcd_seal(struct hf_etcd *etcd, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Does a transaction that puts this epoch into use write the record? */
static inline bool hf_etcd_is_new_epoch(const struct hf_etcd *etcd,
                                        uint32_t epoch)
{
    return epoch > etcd->identity.epoch_min ||
           (epoch == etcd->identity.epoch_min && etcd->checks.failed[0]);
}
/* The record with another epoch_min and no seal, for a transaction. With 0, the
 * record that the verdict WRITE asks for. */
ProtobufCBinaryData hf_etcd_identity_value(struct hf_build *build,
                                           uint32_t epoch_min);

/* ---- watch.c ------------------------------------------------------------- */

/* Answer a WATCH, or keep it until there is something to tell. */
void hf_etcd_watch_add(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_watch_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_lookup_answer(struct hf_etcd *etcd, struct hf_task *task);
/* Open the stream again, on a new connection, and end idle watches. */
struct hf_time hf_etcd_watch_tend(struct hf_etcd *etcd);
/* Are there watches that etcd does not tell anything at the moment? */
bool hf_etcd_watch_is_behind(const struct hf_etcd *etcd);
/* The store has lost data: what watches were told may not be true. */
void hf_etcd_watch_refuse_all(struct hf_etcd *etcd);
void hf_etcd_watch_free(struct hf_etcd *etcd);

#endif
