/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The store contract: everything that the lock service needs from a store. A
 * store holds keys and values, and offers transactions, leases, revisions and
 * watches. It knows nothing about locks.
 *
 * You can implement a store from this file alone. tests/store is the
 * conformance suite that every store must pass. src/service owns a store;
 * src/core only uses the types, to describe the requests that it wants sent.
 *
 * Terms
 *   handle       An open `struct hf_store`. One store may have many handles, in
 *                one process or in many.
 *   revision     A number that rises with every change of the store. Each
 *                record knows the revisions that created and last changed it.
 *   outstanding  A request is outstanding from `submit` until `next` returns it
 *                or `cancel` forgets it.
 *
 * Calls. The caller fills in a `struct hf_store_request`, passes it to `submit`
 * and gets the same request back from `next`, with the answer filled in. That
 * is so even if the store has the answer before `submit` returns. All calls on
 * a handle come from one thread, and a store never calls back. No call blocks
 * for longer than one transaction on a local disk takes, plus the wait for
 * other processes that are using the store (see `stand_until`).
 *
 * Order. Outstanding requests of one handle may be executed and answered in any
 * order. A request that is submitted after `next` returned another one sees
 * everything that the other one did. Every change is visible to all handles as
 * soon as it is committed.
 *
 * Memory. The caller owns the request and everything that its input points to,
 * and must not touch them while the request is outstanding. What the answer
 * points to belongs to the request and is valid until `hf_store_request_clear`
 * or the next `submit` of the same request.
 */
#ifndef HF_STORE_STORE_H
#define HF_STORE_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/err.h"
#include "base/time.h"

/*
 * Limits. Every store accepts requests within them and answers FAILED to all
 * others (hf_store_request_check in store/check.h does this check). A key has 1
 * to KEY_BYTES_MAX bytes of any value; keys are ordered as unsigned bytes. A
 * prefix may be empty: it then matches every key.
 */
enum {
    HF_STORE_KEY_BYTES_MAX = 1024,
    HF_STORE_VALUE_BYTES_MAX = 16384,
    HF_STORE_CONDITIONS_MAX = 16, /* per branch */
    HF_STORE_ACTIONS_MAX = 16,    /* per branch and side */
    HF_STORE_BRANCHES_MAX = 64,
    HF_STORE_LIST_MAX = 1024 /* the highest `limit` of a LIST */
};

/* Borrowed bytes. Keys and values may contain any byte, including NUL. */
struct hf_bytes {
    const char *data;
    size_t size;
};

static inline bool hf_bytes_has_prefix(struct hf_bytes key,
                                       struct hf_bytes prefix)
{
    return key.size >= prefix.size &&
           (!prefix.size || !memcmp(key.data, prefix.data, prefix.size));
}

static inline bool hf_bytes_is_equal(struct hf_bytes a, struct hf_bytes b)
{
    return a.size == b.size && hf_bytes_has_prefix(a, b);
}

/* Identifies a lease within one store; 0 means "no lease". */
typedef uint64_t hf_lease_id;
/* For LEASE_SHOW, if the store has the trait `shows_all_leases`: `remaining_ms`
 * is then how long any lease that has keys and is not fixed may still last. */
#define HF_LEASE_ALL UINT64_MAX

enum hf_store_kind {
    HF_STORE_TXN,
    HF_STORE_LEASE_GRANT,
    HF_STORE_LEASE_RENEW,
    HF_STORE_LEASE_REVOKE,
    HF_STORE_LEASE_SHOW,
    HF_STORE_LEASE_PHASE,
    HF_STORE_WATCH
};

/*
 * How a request ended.
 *
 * COMMITTED  The store did what was asked. For a transaction: it decided the
 *            branches, and `revision` is the revision of what they wrote.
 * REFUSED    The store understood the request, declined it, and changed nothing
 *            that was asked for. `refusal` gives the reason. A transaction is
 *            refused as a whole if a put that would be executed names a lease
 *            that does not exist.
 * UNKNOWN    The request may have been executed, may be executed later, or
 *            never: a timeout, a change of leader, a failed commit. Reading the
 *            store does not settle it. Never the outcome of LEASE_SHOW,
 *            LEASE_PHASE or WATCH.
 * FAILED     The request was not executed and never will be; `error` says why.
 *            Invalid input (a limit exceeded, an unknown kind, a missing key or
 *            lease) is FAILED with the code USAGE.
 */
enum hf_outcome {
    HF_OUTCOME_COMMITTED,
    HF_OUTCOME_REFUSED,
    HF_OUTCOME_UNKNOWN,
    HF_OUTCOME_FAILED
};

/* Why a request was REFUSED. */
enum hf_refusal {
    HF_REFUSED_NOT,       /* it was not */
    HF_REFUSED_LEASE,     /* the lease does not exist (any more) */
    HF_REFUSED_COMPACTED, /* the changes up to `compacted` are not kept */
    HF_REFUSED_IDENTITY   /* the store is not the one that `expect` names */
};

/* ---- transaction ---------------------------------------------------- */

/*
 * A transaction has branches, which are decided independently. If all
 * conditions of a branch hold (or it has none), its `then` actions are
 * executed, otherwise its `otherwise` actions. Conditions and reads see the
 * state before the transaction.
 *
 * A transaction counts as a writing one if any side of any branch has a put or
 * a delete, whether that side is executed or not. A transaction without
 * branches changes nothing: it asks for the revision and the identity.
 */
enum hf_condition_kind {
    HF_IF_ABSENT,       /* `key` does not exist */
    HF_IF_UNCHANGED,    /* `key` exists and was last changed at `revision` */
    HF_IF_PREFIX_ABSENT /* no key begins with `key` */
};

struct hf_condition {
    enum hf_condition_kind kind;
    struct hf_bytes key;
    uint64_t revision; /* UNCHANGED */
};

enum hf_action_kind {
    HF_DO_PUT,           /* create or overwrite `key`, attach it to `lease` */
    HF_DO_DELETE,        /* delete `key`; not an error if it does not exist */
    HF_DO_DELETE_PREFIX, /* delete every key that begins with `key` */
    HF_DO_GET,           /* read `key` */
    /* Read at most `limit` of the keys that begin with `key`, in the order of
       their creation; keys created by the same revision are in byte order.
       `count` is the number of all such keys. The store may read them all to
       find the oldest, so this is for queues. */
    HF_DO_LIST,
    /* The same in byte order, of those that are greater than `value`. `count`
       is above the number of records if there are more. */
    HF_DO_RANGE,
    HF_DO_COUNT /* only count the keys that begin with `key` */
};

struct hf_action {
    enum hf_action_kind kind;
    struct hf_bytes key;
    struct hf_bytes value; /* PUT, RANGE; may be empty */
    hf_lease_id lease;     /* PUT: the lease that the key is attached to from
                              now on, or 0. Any lease that the store knows,
                              whichever handle granted it */
    uint32_t limit;        /* LIST, RANGE: 1 to HF_STORE_LIST_MAX */
};

static inline bool hf_action_reads(const struct hf_action *action)
{
    return action->kind >= HF_DO_GET;
}

/* Is its `key` a prefix? */
static inline bool hf_action_has_prefix(const struct hf_action *action)
{
    return action->kind == HF_DO_DELETE_PREFIX || action->kind > HF_DO_GET;
}

/* A key as stored. */
struct hf_record {
    struct hf_bytes key;
    struct hf_bytes value;
    uint64_t created;  /* revision that created it; it has existed since */
    uint64_t changed;  /* revision of its last put */
    hf_lease_id lease; /* 0: attached to none */
};

/* What a read found; empty for other actions. */
struct hf_action_result {
    const struct hf_record *records;
    size_t record_count;
    uint64_t count; /* see enum hf_action_kind */
};

/*
 * One branch. A transaction must not write a key twice: no two puts or deletes,
 * on whichever sides of whichever branches, may name the same key (FAILED). A
 * DELETE_PREFIX names every possible key that begins with it.
 */
struct hf_branch {
    const struct hf_condition *conditions;
    size_t condition_count;
    const struct hf_action *then;
    size_t then_count;
    const struct hf_action *otherwise;
    size_t otherwise_count;

    /*
     * Unless 0: the client of this lease must learn what `then` does, because
     * it takes a key from the lease or puts a message on it. See
     * `lease_version`.
     */
    hf_lease_id disturbs;
    /* A hint: that lease is about to be revoked. */
    bool is_last;
    /* The store may treat its conditions as failed although they hold, as in a
     * weak compare-and-swap. The caller then asks again without this. */
    bool is_weak;

    /* Answer. */
    bool held; /* all conditions held: `then` was executed */
    /* One for each action of the executed side, in the same order; NULL if that
     * side has no actions. */
    const struct hf_action_result *results;
};

/* ---- watch ------------------------------------------------------------ */

/* One executed put, or one key that a delete removed. */
struct hf_change {
    bool is_delete;
    /* Deleted because its lease lapsed or was revoked. A store need not report
     * that for a lease that was granted with `is_fixed`. */
    bool by_lease;
    uint64_t revision;
    /* The wall clock at the commit, as the client that wrote it read it; 0: the
     * store does not know. It may jump, unlike revisions. */
    int64_t wall_ms;
    /* After a put, or before a delete (`changed` too is that of before). */
    struct hf_record record;
};

/* ---- lease --------------------------------------------------------------- */

/*
 * A client creates a lease with a TTL, attaches keys to it by puts, and renews
 * it. A lease that is not renewed within its TTL *lapses*, and the store then
 * *removes* it: it deletes all keys of the lease in one revision. Watches
 * report these deletes with `by_lease`. The removal has a revision of its own;
 * a transaction that triggers it writes at a later one, and the removal may
 * stay even if that transaction is REFUSED.
 *
 * When. Not before the TTL has passed since the store received the last
 * renewal; or immediately, if the kernel proves that every process of the lease
 * is dead (see hf_lease_phase). While a job may still be running on this
 * kernel, the lease may lapse up to a second late.
 *
 * Who removes a lapsed lease depends on the store:
 *   - Without a server process, the next client that wants the keys does.
 *     Before a writing transaction evaluates its conditions, it removes the
 *     lapsed leases of other handles that have a key which a condition names,
 *     or which begins with the prefix that a condition names. So a lapsed lease
 *     of another handle never makes an ABSENT condition fail. Until it is
 *     removed a lapsed lease can be renewed, and its own handle can put keys on
 *     it.
 *   - A server removes it by itself, some time after the TTL. Until then the
 *     keys of the lapsed lease are in everybody's way.
 * In both cases the keys exist until the removal. Reading removes nothing, and
 * a transaction never removes a lease that its own handle granted.
 *
 * LEASE_REVOKE removes a lease and its keys immediately, in one revision.
 *
 * Every handle may show, renew, revoke and put on a lease that has keys. A
 * lease without keys may be known only to the handle that granted it, and ends
 * with that handle. Lease ids are never reused.
 */

/*
 * What the client of a lease has running. The handle that granted the lease
 * reports each step with LEASE_PHASE (another handle is REFUSED). From the
 * phase and from the kernel the store can tell that all processes of a lease
 * are dead before the lease lapses. A new lease is in the phase
 * NOTHING_STARTED, in which the death of the client alone frees it: so report
 * STARTED *before* starting a job. A store whose clients run on other kernels
 * answers COMMITTED and ignores the phase; there the clock alone ends a lease.
 */
enum hf_lease_phase {
    HF_PHASE_NOTHING_STARTED, /* only the client itself is running */
    HF_PHASE_STARTED, /* a job may be running; `cgroup` is the absolute path of
                         the directory of its own cgroup, or NULL */
    HF_PHASE_LEFT,    /* the command has exited, but processes that it started
                         may still be running; `cgroup` is not changed */
    HF_PHASE_GONE     /* the kernel reported that nothing of the job is left */
};

/* In the phase LEFT: when the command ended, and its exit status (128+n for a
 * signal). All zero in the other phases. */
struct hf_lease_left {
    int64_t wall_ms;
    int32_t status;
};

/* ---- request ----------------------------------------------------------- */

/*
 * Which store answered. `id` is random and identifies a store for as long as it
 * exists; a store that starts afresh, knowing nothing of a former one, has a
 * new id.
 *
 * `epoch_min` is the lowest epoch under which the revisions of this store are
 * known not to repeat: within one `id` and `epoch_min`, a revision names one
 * change and no other. It begins with 1; in an arbiter's own store with 100, so
 * that tokens rise when a team moves to an arbiter. A store that may have
 * forgotten revisions which it issued (for example because an older copy of it
 * was restored) must raise it, durably, before it sends the next answer.
 * Restoring a copy from before such a raise requires another raise.
 * Transactions can raise it as well, see `epoch`.
 */
struct hf_store_identity {
    uint8_t id[16];
    uint32_t epoch_min;
};

/* Size of the client's part of a lease's state file, see `state_path`. */
enum { HF_STORE_STATE_BYTES = 512 };

struct hf_store_request {
    /* ---- input ---- */
    enum hf_store_kind kind;
    /*
     * The store that the caller expects. With `expect.epoch_min` 0 any store
     * will do. Otherwise the store compares id and epoch_min with its own at
     * the moment when it executes the request; if they differ it answers
     * REFUSED (IDENTITY) and has done nothing. This way no grant is written
     * under an epoch that a repair of the store has just outdated.
     */
    struct hf_store_identity expect;

    /* TXN */
    struct hf_branch *branches;
    size_t branch_count;
    /* A hint: no branch writes what another one reads. */
    bool are_independent;
    /*
     * The epoch that this transaction puts into use, or 0. If the transaction
     * writes, the store first raises its epoch_min to at least this value,
     * durably. Whatever it loses later, it then still knows which epochs have
     * been used.
     */
    uint32_t epoch;
    /*
     * A hint: the caller will submit another request as soon as it has this
     * answer, and calls `next` until that returns NULL, without waiting for
     * anything in between. A store may keep its lock until then instead of
     * acquiring it twice.
     */
    bool more;
    /* An operator wants it, so it may use the last space of the store. */
    bool by_operator;

    /* Any kind: how long to wait, at most, for other processes that are using
     * the store; a moment on the steady clock. 0: the store's own limit. A
     * store that does not block in `submit` may ignore it. */
    struct hf_time stand_until;

    /* LEASE_*: GRANT needs ttl_ms, the others need lease. */
    hf_lease_id lease;
    int64_t ttl_ms;            /* 1 s to 24 h, otherwise FAILED */
    enum hf_lease_phase phase; /* LEASE_PHASE; also an answer of LEASE_SHOW */
    struct hf_lease_left left; /* the same */
    const char *cgroup;        /* LEASE_PHASE; may be NULL */
    bool is_fixed; /* LEASE_GRANT, a hint: it will never be renewed */
    bool may_lag;  /* LEASE_SHOW: the answer is only shown to people */
    /* LEASE_RENEW: HF_IF_UNCHANGED, or no key. See `lease_version`. */
    struct hf_condition guard;

    /* WATCH: report changes of keys that begin with `prefix`, of revisions
     * above `after`. `after` may be a revision that the store has not reached
     * yet. */
    struct hf_bytes prefix;
    uint64_t after;
    /* WATCH: unless 0, the store may answer without a change, if there is none
     * up to this revision. */
    uint64_t until;
    /*
     * WATCH, a hint: `prefix` is one whole key, which existed at `after`, and
     * the caller only wants to be woken. The store may then leave out the
     * changes. With OR_FIRST it may also answer if that key is the oldest of
     * those that are equal to it up to the first "//".
     */
    enum hf_wake {
        HF_WAKE_NOT,
        HF_WAKE_CHANGED,
        HF_WAKE_CHANGED_OR_FIRST
    } wake;

    /* ---- answer ---- */
    enum hf_outcome outcome;
    enum hf_refusal refusal;
    struct hf_error error; /* FAILED and UNKNOWN */
    /*
     * COMMITTED and REFUSED: for a transaction that changed something, the
     * revision of that change; for a WATCH with changes see below; otherwise
     * the newest revision of the store, read at the same moment as `identity`.
     * FAILED and UNKNOWN: both are zero.
     *
     * A revision rises by 1 or more with each change, and never falls within
     * one identity. What changes nothing does not raise it: a transaction that
     * executed no action or deleted only keys that did not exist, or a lease
     * without keys. Renewing a lease that has keys may raise it. The answer to
     * a request for a lease without keys may have an older revision, but none
     * older than what this handle has returned before.
     */
    uint64_t revision;
    struct hf_store_identity identity;

    /*
     * LEASE_GRANT  `lease` (never 0) and `ttl_ms` as granted: a store may raise
     *              the TTL. If the clients share a kernel (`traits.local`) also
     *              `state_path`, a file that exists as long as the lease, and
     *              `state_fd`, a locked descriptor of it, which the store owns.
     *              The first HF_STORE_STATE_BYTES bytes of the file belong to
     *              the client. Without such a file: NULL and -1.
     * LEASE_RENEW  `ttl_ms`.
     * LEASE_SHOW   `ttl_ms`, `remaining_ms`, `proof`, and `phase` and `left` as
     *              last reported (NOTHING_STARTED if the store ignores phases).
     * TXN          If it FAILED only because the store takes no new keys for a
     *              while: `remaining_ms`, for how long at most. Otherwise 0.
     */
    int64_t remaining_ms; /* below 0: lapsed, but not removed yet */
    bool is_upper_bound;  /* of remaining_ms: another handle keeps the time */
    /*
     * LEASE_RENEW. If an earlier renewal of the lease by this handle had the
     * same number, then `guard` holds, and no branch that disturbs the lease
     * was executed between the two. So what the caller has read after that one
     * is still true. 1: `guard` holds, and no such branch was ever executed. 0
     * promises nothing, and a store may always answer it.
     */
    uint64_t lease_version;
    enum hf_lease_proof {
        HF_PROOF_NONE,  /* the kernel proves nothing: only the clock counts */
        HF_PROOF_LIVES, /* a process of the lease is alive */
        HF_PROOF_DEAD   /* no process of the lease is alive */
    } proof;
    const char *state_path;
    int state_fd;

    /*
     * WATCH. An answer has at least one change: all those with a revision above
     * `after` and up to `revision`, each once, in the order of their revisions
     * (in any order within one revision). To continue, submit the request again
     * with `after` = `revision`. A watch without anything to report stays
     * outstanding.
     *
     * REFUSED (COMPACTED): the store no longer has all changes since `after`,
     * only those above `compacted`. The caller must read the keys afresh and
     * watch from the revision of that read. The store also ends every
     * outstanding watch in this way when a new store or an older copy takes the
     * place of its data; `compacted` then has no meaning.
     */
    const struct hf_change *changes;
    size_t change_count;
    uint64_t compacted;

    /* ---- for the store's use; zero before the first submit ---- */
    void *memory;                  /* holds the answer, see hf_store_alloc */
    struct hf_store_request *link; /* next request in a list of the store */
    uint32_t tag;
};

/* ---- the store itself ---------------------------------------------------- */

/*
 * What a cluster's checks for lost data have found. No grant rests on this: a
 * failed check seals the store through `epoch_min`.
 */
struct hf_store_checks {
    char failed[160];        /* "NAME: what was found"; "" if not sealed */
    uint32_t witness_here;   /* last open epoch that this handle saw, or 0 */
    uint32_t witness_sealer; /* the same for the handle that sealed the store */
    bool has_state_file;     /* witness_here survives a restart */
    /* While it is sealed: so many arbiters have not said which leases they
     * remember. */
    uint32_t unheard;
    struct hf_time sealed_at; /* when this handle has noticed the seal */
    uint32_t members;         /* of the cluster, without learners */
    uint32_t members_agree;   /* that had the same data when last compared */
};

/* How a store is at the moment, for health checks. */
struct hf_store_status {
    char no_grants[200]; /* why it takes no new key on a lease; "": it does */
    /* Only of etcd, as its member has last reported them; else empty and 0. */
    char version[32];
    uint64_t bytes_used;
    uint64_t bytes_quota;
};

/* What the core must know about the store. Constant while it is open. */
struct hf_store_traits {
    /* A transaction whose conditions fail costs no commit, so there is no need
     * to read first. */
    bool cheap_conflict;
    /* All clients run on this kernel: a late holder may ask the store before it
     * gives up. */
    bool local;
    /* The store itself knows which epochs are safe (`epoch_min`), because one
     * machine has all its data: a missing or outdated epoch record is written
     * without an operator. */
    bool keeps_epoch;
    bool shows_all_leases; /* see HF_LEASE_ALL */
    /*
     * May be NULL. A guess that costs no request: 1 if this key is on a lease;
     * if it ends with "//", the number of such keys that begin with it. Only
     * the cost of a request may depend on it, not a decision.
     */
    uint64_t (*count_seen)(const void *context, struct hf_bytes key);
    /* May be NULL. The same kind of guess: how many keys are on this lease,
     * whichever handles have put them there? At least 1 while it exists. -1:
     * not known at the moment. */
    int64_t (*count_keys)(const void *context, hf_lease_id lease);
    /* NULL: always. False while a cluster cannot be reached, or has yet to pass
     * its checks for lost data. */
    bool (*is_connected)(const void *context);
    /* May be NULL. For a handle that is about to be closed: tell the other
     * handles how much time its leases have left. Call it, and `next`, until it
     * returns true. */
    bool (*hand_over)(void *context);
    void *context;
    /* May be NULL. The store owns it and keeps it up to date. */
    const struct hf_store_status *status;
    /* Only a cluster has these two. The store owns what they point to and keeps
     * it up to date. After a failed check, holders may rely on leases that the
     * cluster has lost, until `lost_leases_end`; or for longer, if
     * checks->unheard. */
    const struct hf_store_checks *checks;
    const struct hf_time *lost_leases_end;
};

struct hf_store;

/* The functions of a store. All are required, except `end`. */
struct hf_store_ops {
    /*
     * Accept a request that is not outstanding. Never fails: errors are
     * reported in the answer, as FAILED. `now` is the steady clock
     * (base/time.h) as read in this turn of the caller's loop.
     */
    void (*submit)(struct hf_store *store, struct hf_store_request *request,
                   struct hf_time now);
    /*
     * Forget a request: `next` will not return it. It may be executed all the
     * same, once. The caller must cancel an outstanding request before it frees
     * its memory, and must still clear its answer. Does nothing if the request
     * is not outstanding.
     */
    void (*cancel)(struct hf_store *store, struct hf_store_request *request);
    /* Return an answered request, or NULL if none is ready. */
    struct hf_store_request *(*next)(struct hf_store *store,
                                     struct hf_time now);
    /* A descriptor that is readable when `next` may have an answer; -1 if only
     * `wake_at` tells. It stays the same until the store is closed. */
    int (*fd)(struct hf_store *store);
    /* When to call `next` even if `fd` is not readable, or HF_TIME_NEVER. */
    struct hf_time (*wake_at)(struct hf_store *store);
    /* Free the handle. Leases with keys continue until they lapse. Outstanding
     * requests are forgotten; answers that `next` has returned stay valid until
     * they are cleared. */
    void (*close)(struct hf_store *store);
    /* A faster `close` for a process that is about to exit: release only what
     * other processes can see, and leave memory and descriptors to the kernel.
     * NULL: the caller uses `close`. */
    void (*end)(struct hf_store *store);
};

/* The first member of every store's own struct. */
struct hf_store {
    const struct hf_store_ops *ops;
    struct hf_store_traits traits;
};

static inline void hf_store_submit(struct hf_store *store,
                                   struct hf_store_request *request,
                                   struct hf_time now)
{
    store->ops->submit(store, request, now);
}

static inline struct hf_store_request *hf_store_next(struct hf_store *store,
                                                     struct hf_time now)
{
    return store->ops->next(store, now);
}

/*
 * Free the memory of an answer and zero the fields that are for the store's
 * use. The input is neither read nor changed. The request must not be
 * outstanding. This and the next two functions are in store/request.c; all
 * stores share them.
 */
void hf_store_request_clear(struct hf_store_request *request);
/* For stores: allocate `size` zeroed bytes that live as long as the answer.
 * Returns NULL if memory ran out. */
void *hf_store_alloc(struct hf_store_request *request, size_t size);
/* For stores: the same, with a copy of `size` bytes and a NUL after them. */
char *hf_store_copy(struct hf_store_request *request, const void *bytes,
                    size_t size);

#endif
