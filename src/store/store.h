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
 *   epoch        The upper part of a fencing token; the lower part is a
 *                revision. A higher epoch keeps tokens rising when revisions
 *                may repeat, as after a restore from a backup.
 *   job          The processes that a client runs while it holds a lock.
 *   lapsed       A lease has lapsed if it was not renewed within its TTL.
 *   arbiter      The lock server. Clients on one machine can do without it, by
 *                opening a local store themselves.
 *
 * Calls. The caller fills in a `struct hf_store_request`, passes it to `submit`
 * and gets the same request back from `next`, with the answer filled in. That
 * is so even if the store has the answer before `submit` returns. All calls on
 * a handle come from one thread, and a store never calls back. A store on a
 * local disk may block: for the transaction itself, while other processes are
 * using the store (`block_until` limits that wait), and for a few seconds while
 * the job of a lapsed lease is being killed.
 *
 * Order. Outstanding requests of one handle may be executed and answered in any
 * order. If request B is submitted after `next` has returned request A, then B
 * sees all effects of A. Every change is visible to all handles as soon as it
 * is committed.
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
 * Limits. Every store answers FAILED to a request that exceeds them
 * (hf_store_request_check in store/check.h does this check). The etcd store
 * also fails a transaction of more than 1.5 MB. A key consists of 1 to
 * KEY_BYTES_MAX arbitrary bytes; keys are ordered as unsigned bytes. A prefix
 * may be empty: it then matches every key.
 */
enum {
    HF_STORE_KEY_BYTES_MAX = 1024,
    HF_STORE_VALUE_BYTES_MAX = 16384,
    HF_STORE_CONDITIONS_MAX = 16, /* in one branch */
    HF_STORE_ACTIONS_MAX = 16, /* in `then` or in `otherwise` of one branch */
    HF_STORE_BRANCHES_MAX = 64,
    HF_STORE_LIST_MAX = 1024 /* the highest `limit` of a LIST or RANGE */
};

/*
 * A reader of changes that wants to continue after a restart must save its
 * place at least once in this many revisions. A store that compacts its history
 * under load leaves room for that.
 */
enum { HF_STORE_CHECKPOINT_REVISIONS = 1000 };

/*
 * A string of bytes that this struct points to but does not own. Keys and
 * values may contain any byte, including NUL.
 */
struct hf_bytes {
    const char *data;
    size_t size;
};

/* Return whether `key` begins with `prefix`, which may be empty. */
static inline bool hf_bytes_has_prefix(struct hf_bytes key,
                                       struct hf_bytes prefix)
{
    return key.size >= prefix.size &&
           (!prefix.size || !memcmp(key.data, prefix.data, prefix.size));
}

/* Return whether both have the same size and the same bytes. */
static inline bool hf_bytes_is_equal(struct hf_bytes a, struct hf_bytes b)
{
    return a.size == b.size && hf_bytes_has_prefix(a, b);
}

/* The key in which src/core keeps the current epoch. It is read after each
 * renewal, so a store may want to cache it. */
#define HF_STORE_EPOCH_KEY "holdfast/epoch"

static inline bool hf_is_epoch_key(struct hf_bytes key)
{
    return hf_bytes_is_equal(
        key,
        (struct hf_bytes){HF_STORE_EPOCH_KEY, sizeof(HF_STORE_EPOCH_KEY) - 1});
}

/* Identifies a lease within one store; 0 means "no lease". */
typedef uint64_t hf_lease_id;
/*
 * A special lease id for LEASE_SHOW, if the store has the trait
 * `shows_all_leases`. In the answer, `remaining_ms` is then the longest time
 * that any lease may still last. This ignores leases without keys, and leases
 * that were granted with `is_fixed` (never renewed).
 */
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
    HF_REFUSED_NOT,   /* the request was not refused */
    HF_REFUSED_LEASE, /* the lease does not exist, or no longer exists */
    /* The watch needs changes that the store has discarded: those up to the
     * revision `compacted`. */
    HF_REFUSED_COMPACTED,
    HF_REFUSED_IDENTITY /* the store is not the one that `expect` names */
};

/* ---- transaction ---------------------------------------------------- */

/*
 * A transaction has branches, which are decided independently. If all
 * conditions of a branch hold (or it has none), its `then` actions are
 * executed, otherwise its `otherwise` actions. Conditions and reads see the
 * state before the transaction.
 *
 * `then` and `otherwise` are the two sides of a branch. A transaction counts as
 * writing if any side has a put or a delete, whether that side is executed or
 * not. A transaction without branches changes nothing: it asks for the revision
 * and the identity.
 */
enum hf_condition_kind {
    HF_IF_ABSENT,       /* `key` does not exist */
    HF_IF_UNCHANGED,    /* `key` exists and was last changed at `revision` */
    HF_IF_PREFIX_ABSENT /* no key begins with `key` */
};

struct hf_condition {
    enum hf_condition_kind kind;
    struct hf_bytes key;
    uint64_t revision; /* used only by HF_IF_UNCHANGED */
};

enum hf_action_kind {
    HF_DO_PUT, /* Create or overwrite `key`, and attach the key to `lease`. */
    HF_DO_DELETE,        /* delete `key`; not an error if it does not exist */
    HF_DO_DELETE_PREFIX, /* delete every key that begins with `key` */
    HF_DO_GET,           /* read `key` */
    /* Read at most `limit` of the keys that begin with `key`, in the order of
     * their creation. Keys created by the same revision are in byte order. In
     * the result, `count` is the number of all keys with the prefix. The store
     * may have to read all of them to find the oldest, so use this action only
     * for queues. */
    HF_DO_LIST,
    /* Read at most `limit` of the keys that begin with `key` and are greater
     * than `value`, in byte order. If more such keys exist, `count` in the
     * result is greater than `record_count`. */
    HF_DO_RANGE,
    HF_DO_COUNT /* only count the keys that begin with `key` */
};

struct hf_action {
    enum hf_action_kind kind;
    struct hf_bytes key;
    /* For PUT, the new value. For RANGE, the key after which to start. It may
     * be empty. */
    struct hf_bytes value;
    /* For PUT: the lease that the key is attached to from now on, or 0 for no
     * lease. This may be any lease that the store knows, whichever handle
     * granted it. */
    hf_lease_id lease;
    uint32_t limit; /* for LIST and RANGE: 1 to HF_STORE_LIST_MAX */
};

/* Return whether the action is a read rather than a write. */
static inline bool hf_action_reads(const struct hf_action *action)
{
    return action->kind >= HF_DO_GET;
}

/*
 * Returns whether the action treats `key` as a prefix rather than as one key.
 */
static inline bool hf_action_has_prefix(const struct hf_action *action)
{
    return action->kind == HF_DO_DELETE_PREFIX || action->kind > HF_DO_GET;
}

/* A key and its value, as they are stored. */
struct hf_record {
    struct hf_bytes key;
    struct hf_bytes value;
    /* The revision that created the key. The key has existed ever since. */
    uint64_t created;
    uint64_t changed;  /* the revision of the last put of the key */
    hf_lease_id lease; /* the lease of the key, or 0 if it has none */
};

/* What a reading action found. The result of a put or a delete is empty. */
struct hf_action_result {
    const struct hf_record *records;
    size_t record_count;
    /* For LIST and COUNT, the number of all keys with the prefix. For RANGE,
     * greater than `record_count` if more keys follow. */
    uint64_t count;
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

    /* The lease that `then` disturbs, or 0. A branch disturbs a lease if it
     * changes the keys of the lease in a way that the client of the lease must
     * learn of. For example, the branch deletes a key of the lease, or attaches
     * a key that carries a message for the client. The next renewal of that
     * lease then does not return the same `lease_version` as before. */
    hf_lease_id disturbs;
    /* A hint that the lease whose id is in `disturbs` is about to be
     * revoked. */
    bool is_last;
    /* Allows the store to treat the conditions as failed even though they hold,
     * as in a weak compare-and-swap. If that happens, the caller submits the
     * branch again without this flag. */
    bool is_weak;

    /* The store fills in the remaining members as its answer. */
    bool held; /* all conditions held, so `then` was executed */
    /* One result for each action that was executed (`then` or `otherwise`), in
     * the same order. NULL if that list has no actions. */
    const struct hf_action_result *results;
};

/* ---- watch ------------------------------------------------------------ */

/* A change that a watch reports: a put, or the deletion of one key. */
struct hf_change {
    bool is_delete;
    /* The key was deleted because its lease lapsed or was revoked. A store need
     * not set this for a lease that was granted with `is_fixed`. */
    bool by_lease;
    uint64_t revision;
    /* The wall-clock time of the commit, as read by the client that wrote the
     * change, or 0 if the store does not know it. Unlike revisions, this time
     * may jump. */
    int64_t wall_ms;
    /* For a put, the record as it is after the change. For a delete, the record
     * as it was before the change, including its revision `changed`. */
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
 * Unless a lease is revoked, the store keeps it for at least the TTL after
 * receiving its last renewal. But if the kernel proves that every process of
 * the lease is dead, the store may remove the lease immediately (see
 * hf_lease_phase). If the lease's job may still be running on this kernel, the
 * store may wait about two seconds for the job to be killed before it removes
 * the lease.
 *
 * Who removes a lapsed lease depends on the store:
 *   - Without a server process, the next client that wants the keys does.
 *     Before a writing transaction evaluates its conditions, it looks at the
 *     keys that the conditions name, directly or by prefix. If such a key is on
 *     a lapsed lease of another handle, the transaction removes that lease. So
 *     a lapsed lease of another handle never makes an ABSENT condition fail.
 *     Until it is removed a lapsed lease can be renewed, and its own handle can
 *     put keys on it.
 *   - A server removes it by itself, some time after the TTL. Until then the
 *     keys of the lapsed lease still make ABSENT conditions fail.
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
 * The phase of a lease says which processes its client may have running. The
 * client reports each new phase with LEASE_PHASE, on the handle that granted
 * the lease (another handle is REFUSED). By combining the phase with what the
 * kernel reports, the store can tell that all processes of a lease are dead
 * before the lease lapses. A new lease is in the phase NOTHING_STARTED, in
 * which the death of the client is enough to end the lease. So report STARTED
 * *before* starting a job. A store whose clients run on other kernels answers
 * COMMITTED and ignores the phase; there the clock alone ends a lease.
 */
enum hf_lease_phase {
    HF_PHASE_NOTHING_STARTED, /* only the client itself is running */
    /* A job may be running. In the request, `cgroup` is the absolute path of
     * the job's own cgroup directory, or NULL. */
    HF_PHASE_STARTED,
    /* The command has exited, but processes that it started may still be
     * running. The cgroup that was reported with STARTED stays in force. */
    HF_PHASE_LEFT,
    HF_PHASE_GONE /* the kernel reported that nothing of the job is left */
};

/* In the phase LEFT: when the command ended, and its exit status (128+n for a
 * signal). All zero in the other phases. */
struct hf_lease_left {
    int64_t wall_ms;
    int32_t status;
};

/* ---- request ----------------------------------------------------------- */

/*
 * The first epoch of a new store, in an arbiter's SQLite file and on etcd. A
 * local store begins with epoch 1. The epoch is the upper part of a fencing
 * token, so tokens rise when a team moves from a local store to an arbiter's
 * SQLite file, and from there to etcd.
 */
enum { HF_FIRST_EPOCH_SQLITE = 100, HF_FIRST_EPOCH_ETCD = 1000 };

/*
 * Which store answered. `id` is random and identifies a store for as long as it
 * exists; a store that starts afresh, knowing nothing of a former one, has a
 * new id.
 *
 * `epoch_min` is the lowest epoch under which the revisions of this store are
 * known not to repeat: within one `id` and `epoch_min`, a revision names one
 * change and no other. It begins with the store's first epoch. A store that may
 * have forgotten revisions which it issued (for example because an older copy
 * of it was restored) must raise `epoch_min`, durably, before it sends the next
 * answer. Restoring a copy from before such a raise requires another raise. A
 * transaction can raise `epoch_min` as well, by setting `epoch` in its request.
 */
struct hf_store_identity {
    uint8_t id[16];
    uint32_t epoch_min;
};

/*
 * The number of bytes at the start of a lease's state file that belong to the
 * client. LEASE_GRANT returns the path of that file in `state_path`.
 */
enum { HF_STORE_STATE_BYTES = 512 };

struct hf_store_request {
    /* ---- input ---- */
    enum hf_store_kind kind;
    /*
     * The store that the caller expects. With `expect.epoch_min` 0 any store
     * will do. Otherwise the store compares id and epoch_min with its own at
     * the moment when it executes the request; if they differ it answers
     * REFUSED (IDENTITY) and has done nothing. So if a repair of the store has
     * just raised epoch_min, a request that was built for the old epoch cannot
     * grant a lock.
     */
    struct hf_store_identity expect;

    /* The input of a transaction (HF_STORE_TXN). */
    struct hf_branch *branches;
    size_t branch_count;
    /* A hint that no branch writes a key that another branch reads. */
    bool are_independent;
    /* The epoch that this transaction puts into use, or 0. If the transaction
     * writes, the store first raises its epoch_min to at least this value,
     * durably. So the store still knows which epochs have been used if it loses
     * data later. */
    uint32_t epoch;
    /* A hint that the caller will submit another request as soon as it has this
     * answer. The caller also promises to call `next` until `next` returns
     * NULL, without waiting for anything in between. A store may then keep its
     * lock from one request to the next, rather than acquire it twice. */
    bool more;
    /* An operator has asked for this transaction, so it may use the space that
     * a nearly full store keeps in reserve. */
    bool by_operator;
    /* What the transaction writes must be on disk before it is reported as
     * COMMITTED. Only a store that does not sync every commit needs this. */
    bool is_durable;

    /* For every kind of request: the time on the steady clock until which the
     * store may block while other processes are using it. With 0 the store
     * applies its own limit. A store that does not block in `submit` may ignore
     * this member. */
    struct hf_time block_until;

    /* The input of lease requests. LEASE_GRANT needs `ttl_ms`, and all other
     * lease requests need `lease`. */
    hf_lease_id lease;
    int64_t ttl_ms; /* 1 s to 24 h; any other value makes the request FAILED */
    /* `phase` and `left` are the input of LEASE_PHASE, and also part of the
     * answer to LEASE_SHOW. */
    enum hf_lease_phase phase;
    struct hf_lease_left left;
    const char *cgroup; /* for LEASE_PHASE; may be NULL */
    /* For LEASE_GRANT: a hint that the lease will never be renewed. */
    bool is_fixed;
    /* For LEASE_SHOW: the answer is only displayed to people, so the store may
     * give a slightly outdated one. */
    bool may_lag;
    /* For LEASE_RENEW: an HF_IF_UNCHANGED condition on a key that the caller
     * relies on. An empty key means no condition. The lease is renewed whether
     * or not the condition holds. If the condition does not hold, the answer
     * has a `lease_version` (see below) that tells the caller to read the keys
     * of the lease again. */
    struct hf_condition guard;

    /* WATCH: report changes of keys that begin with `prefix`, of revisions
     * above `after`. `after` may be a revision that the store has not reached
     * yet. */
    struct hf_bytes prefix;
    uint64_t after;
    /* For WATCH: a revision, or 0 for none. If no matching change exists up to
     * this revision, the store may give an answer that has no changes. A local
     * store does so as soon as it has reached the revision. */
    uint64_t until;
    /* For WATCH: a hint that `prefix` is one whole key, which existed at the
     * revision `after`, and that the caller only wants to be woken when the key
     * changes. The store may then leave the changes out of its answer. With
     * HF_WAKE_CHANGED_OR_FIRST the store may also answer when the key is the
     * oldest in its queue. A queue consists of the keys that are equal up to
     * their first "//". */
    enum hf_wake {
        HF_WAKE_NOT,
        HF_WAKE_CHANGED,
        HF_WAKE_CHANGED_OR_FIRST
    } wake;

    /* ---- answer ---- */
    enum hf_outcome outcome;
    enum hf_refusal refusal;
    struct hf_error error; /* set if the outcome is FAILED or UNKNOWN */
    /*
     * If the outcome is COMMITTED or REFUSED, `revision` is the newest revision
     * of the store, read at the same moment as `identity`. There are two
     * exceptions. For a transaction that changed something, it is the revision
     * of that change. For a WATCH with changes, see `changes` below. If the
     * outcome is FAILED or UNKNOWN, both members are zero.
     *
     * The revision rises by 1 or more with each change, and never falls within
     * one identity. A request that changes nothing does not raise it. Examples
     * are a transaction that executed no action or deleted only keys that did
     * not exist, and any request for a lease without keys. Renewing a lease
     * that has keys may raise the revision. The answer to a request for a lease
     * without keys may have an outdated revision, but never one below what this
     * handle has returned before.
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
    /* Negative if the lease has lapsed but has not been removed yet. */
    int64_t remaining_ms;
    /* True if `remaining_ms` is only an upper bound. That happens when another
     * handle runs the timer of the lease, so that this handle does not know
     * when the lease was last renewed. */
    bool is_upper_bound;
    /*
     * For LEASE_RENEW: tells the caller whether it has to read the keys of the
     * lease again.
     * - If an earlier renewal of the lease by this handle returned the same
     *   number, then `guard` holds, and no branch that disturbs the lease was
     *   executed between the two renewals. So whatever the caller read after
     *   the earlier renewal is still true.
     * - The value 1 means that `guard` holds, and that no branch has ever
     *   disturbed the lease.
     * - The value 0 promises nothing. A store may always answer 0.
     */
    uint64_t lease_version;
    enum hf_lease_proof {
        /* The kernel proves nothing, so only the TTL can end the lease. */
        HF_PROOF_NONE,
        HF_PROOF_LIVES, /* a process of the lease is alive */
        HF_PROOF_DEAD   /* no process of the lease is alive */
    } proof;
    const char *state_path;
    int state_fd;

    /*
     * WATCH. An answer has at least one change, unless `until` or `wake` allows
     * an empty one. It has all changes with a revision above `after` and up to
     * `revision`, each once, in the order of their revisions (in any order
     * within one revision). To continue, submit the request again with `after`
     * = `revision`. A watch without anything to report stays outstanding.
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
 * What the checks for lost data have found on a cluster. A failed check seals
 * the store: nothing is granted or renewed until an operator starts a higher
 * epoch. This struct only reports the seal. The store enforces the seal by
 * raising `epoch_min` above the epoch that is in use.
 */
struct hf_store_checks {
    /* The check that sealed the store, as "NAME: what was found". Empty if the
     * store is not sealed. */
    char failed[160];
    /* The last epoch that this handle saw while the store was not sealed, or
     * 0. */
    uint32_t last_seen_here;
    /* The last epoch that the handle which sealed the store saw before the
     * seal, or 0. */
    uint32_t last_seen_sealer;
    /* This handle can write the local file in which it remembers what it has
     * seen of the cluster, so `last_seen_here` survives a restart. */
    bool has_state_file;
    /* While the store is sealed, each arbiter reports the longest TTL that it
     * remembers, so that it is known how long lost leases may last. This is the
     * number of arbiters that have not reported yet. */
    uint32_t unheard;
    struct hf_time sealed_at; /* when this handle noticed the seal */
    uint32_t members; /* the number of cluster members, without learners */
    /* How many members had the same data when they were last compared. */
    uint32_t members_agree;
};

/* `failed` begins with this if two etcd clusters have had the same store. */
#define HF_CHECK_TWO_CLUSTERS "two-clusters: "

/*
 * The key below etcd's prefix in which a restore lists the members that it and
 * earlier restores have left out. The value is "ID URL,URL,...", where ID is
 * the decimal id of the restored cluster. It is shorter than HF_LEFT_OUT_SIZE.
 */
#define HF_LEFT_OUT_KEY "left-out"
enum { HF_LEFT_OUT_SIZE = 1024 };

/* What the last comparison of a cluster's data has shown of one member. */
struct hf_store_member {
    char address[272]; /* HOST:PORT, as it is configured */
    bool has_answered; /* with the same data as the other members */
    char why[160];     /* why the connection has failed, or "" */
    /* When its certificate expires, and when the first of the CAs above that
     * certificate does. In seconds since 1970, or 0 if unknown. */
    int64_t certificate_expires;
    int64_t ca_expires;
};

/* The current condition of a store, for health checks. */
struct hf_store_status {
    /* Why the store currently refuses new keys on leases, or "" if it accepts
     * them. */
    char no_grants[200];
    /* How long calls to etcd have been open without a sign that the member has
     * a quorum, as of the last call of `next`. It is 0 in other stores. */
    struct hf_duration silence;
    /* What an etcd member last reported. Other stores leave these three members
     * empty and 0. */
    char version[32];
    uint64_t bytes_used;
    uint64_t bytes_quota;
    /* Why etcd has refused several compactions in a row, while nobody else has
     * compacted it either; or NULL. The store owns the text. */
    const char *no_compaction;
    /* The members of a cluster, once they have been compared. The store owns
     * the list, and cannot update it while the cluster has no quorum. */
    const struct hf_store_member *members;
    size_t member_count;
    /* When an arbiter met a cluster that a restore had replaced, in ms since
     * 1970, or 0. A new epoch or a new number of members resets it. */
    int64_t met_at_ms;
    /* The last restore has left out some of the former members. */
    bool has_left_out;
};

/*
 * What the lock logic in src/core must know about the store. These values do
 * not change while the store is open.
 */
struct hf_store_traits {
    /* A transaction whose conditions fail costs no commit, so there is no need
     * to read first. */
    bool cheap_conflict;
    /* All clients run on this kernel. So a holder whose renewal is late may
     * still ask the store before it gives its lock up. */
    bool local;
    /* The store itself knows which epochs are safe (`epoch_min`), because all
     * its data is on one machine. So if the key in which src/core keeps the
     * current epoch is missing or outdated, src/core may write that key without
     * waiting for an operator. */
    bool keeps_epoch;
    /* A WATCH with HF_WAKE_CHANGED_OR_FIRST is answered within seconds once no
     * key ahead of it in the queue has a live, unexpired lease, even if a
     * wake-up is lost. So its caller need not poll. */
    bool watches_queues;
    bool shows_all_leases; /* LEASE_SHOW accepts HF_LEASE_ALL */
    /* Estimates, without a request to the store, whether `key` exists on a
     * lease (1) or not (0). If `key` ends with "//", it estimates the number of
     * such keys that begin with `key`. The estimate may be wrong, so use it
     * only to choose the cheaper request, never to decide anything. May be
     * NULL. */
    uint64_t (*count_seen)(const void *context, struct hf_bytes key);
    /* Estimates how many keys are on the lease, whichever handles have put them
     * there. Returns at least 1 while the lease exists, and -1 if there is no
     * estimate at the moment. Like `count_seen` it may be wrong, and it may be
     * NULL. */
    int64_t (*count_keys)(const void *context, hf_lease_id lease);
    /* Returns false while a cluster cannot be reached, or has not yet passed
     * its checks for lost data. NULL means that the store is always
     * connected. */
    bool (*is_connected)(const void *context);
    /* Tells the other handles how much time the leases of this handle have
     * left. Before closing the handle, call this function and `next` in turn
     * until this function returns true. May be NULL. */
    bool (*hand_over)(void *context);
    void *context;
    /* The store owns the status and keeps it up to date. May be NULL. */
    const struct hf_store_status *status;
    /* Only a store on a cluster sets these two pointers. The store owns the
     * data that they point to, and keeps it up to date. If the checks find that
     * the cluster has lost data, jobs may still be running under leases that
     * the cluster has lost. `lost_leases_end` is the time by which all those
     * leases have lapsed. It is computed from the longest TTL that any arbiter
     * has reported. So it may be too early while some arbiters have not
     * reported (checks->unheard is not 0). */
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
    /* Forget a request, so that `next` will not return it. The store may still
     * execute the request, at most once. The caller must cancel an outstanding
     * request before it frees its memory, and must still call
     * hf_store_request_clear. Does nothing if the request is not
     * outstanding. */
    void (*cancel)(struct hf_store *store, struct hf_store_request *request);
    /* Return an answered request, or NULL if none is ready. */
    struct hf_store_request *(*next)(struct hf_store *store,
                                     struct hf_time now);
    /* Return a descriptor that is readable when `next` may have an answer, or
     * -1 if the caller only needs `wake_at`. The descriptor stays the same
     * until the store is closed. */
    int (*fd)(struct hf_store *store);
    /* Return the time at which to call `next` even if `fd` is not readable, or
     * HF_TIME_NEVER if there is no such time. */
    struct hf_time (*wake_at)(struct hf_store *store);
    /* Free the handle. Leases with keys continue until they lapse. Outstanding
     * requests are forgotten; answers that `next` has returned stay valid until
     * they are cleared. */
    void (*close)(struct hf_store *store);
    /* A faster `close` for a process that is about to exit. It releases only
     * what other processes can see, and leaves memory and descriptors to the
     * kernel. If this is NULL, the caller uses `close`. */
    void (*end)(struct hf_store *store);
};

/* The first member of every store's own struct. */
struct hf_store {
    const struct hf_store_ops *ops;
    struct hf_store_traits traits;
};

/* Submit a request; see `submit` in struct hf_store_ops. */
static inline void hf_store_submit(struct hf_store *store,
                                   struct hf_store_request *request,
                                   struct hf_time now)
{
    store->ops->submit(store, request, now);
}

/* Return an answered request or NULL; see `next` in struct hf_store_ops. */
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
/*
 * For stores: copy `size` bytes into memory that lives as long as the answer,
 * and append a NUL. Returns NULL if memory ran out.
 */
char *hf_store_copy(struct hf_store_request *request, const void *bytes,
                    size_t size);

#endif
