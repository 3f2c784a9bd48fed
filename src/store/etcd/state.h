/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The handle of an etcd store, with the state of each of its modules. Only for
 * src/store/etcd. docs/internals/etcd-store.md explains the design.
 *
 * Terms that all these modules use:
 * - handle: one open store. Each arbiter has one for each cluster.
 * - store record: the key PREFIX/store, which holds the identity of the store.
 *   A write to the user's keys or to a lease record is executed only if the
 *   store record is unchanged.
 * - lease record: the key PREFIX/lease/ID. A lease that has keys is valid for
 *   as long as this key exists.
 * - backing lease: the etcd lease to which the keys of one of our leases are
 *   attached. It only serves to delete those keys together.
 * - timekeeper: the handle that wrote a lease record last. It runs the timer of
 *   that lease. If it dies, another handle adopts the lease: it becomes the
 *   timekeeper.
 * - fixed-term lease (`is_fixed`): a lease that is never renewed.
 * - round: a series of checks that the cluster has not lost data.
 * - seal: the state after a failed check. Nothing is granted or renewed until
 *   an operator starts a higher epoch.
 * - sweep: a periodic scan of all lease records, and sometimes of all keys.
 * - queue: the keys that are equal up to their first "//", such as those of the
 *   clients that wait for one lock.
 * - page: one call to etcd that handles a batch of items, such as 100 renewals
 *   or 500 keys.
 */
#ifndef HF_STORE_ETCD_STATE_H
#define HF_STORE_ETCD_STATE_H

#include "base/hash_table.h"
#include "base/timers.h"
#include "store/etcd/etcd.h"
#include "store/etcd/grpc/grpc.h"
#include "store/etcd/lease/sweep.h"
#include "store/etcd/retention.h"
#include "store/etcd/seal/cluster.h"
#include "store/store.h"

enum {
    /* The most operations that are put into one page. By default etcd accepts
     * 128 operations in a transaction. */
    HF_ETCD_PAGE_OPS_MAX = 100,
    HF_ETCD_MEMBERS_MAX = 16,
    /* While more than this many revocations are in flight outside
     * `revoke_queues`, no further leases are expired or adopted. */
    HF_ETCD_REVOKES_MAX = 32,
    /* How many backing leases are granted in advance at first. */
    HF_ETCD_BACKINGS_FIRST = 8
};

struct hf_etcd_member {
    uint64_t id;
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
    unsigned int calls; /* calls in flight, not counting the watch stream */
    uint64_t commits;

    char notice[HF_ERROR_TEXT_MAX];
    char last_notice[HF_ERROR_TEXT_MAX];
    struct hf_time log_refusal_at; /* no refused call is logged before this */

    /* ---- the state of the checks for lost data (seal/) ---- */
    /* The number of the connection on which a round of checks has been started.
     * Setting it to 0 forces a new round. */
    uint64_t connection;
    /* The connection has passed its round of checks, so requests may be
     * sent. */
    bool is_ready;
    struct hf_store_identity identity;
    uint8_t secret[HF_ETCD_SECRET_SIZE];
    bool is_unusable;
    uint64_t identity_revision; /* the last revision of the store record */
    /* etcd's applied Raft index minus its revision. Only a restore makes this
     * difference fall, so seal.c uses it to detect restores. */
    int64_t log_ahead;
    uint64_t cluster; /* etcd's cluster id */
    struct hf_etcd_member members[HF_ETCD_MEMBERS_MAX];
    size_t member_count;
    /* The names of `members`, and the same from the last round that found the
     * store in service; see hf_etcd_servers. */
    char member_names[HF_ETCD_SERVERS_SIZE];
    char servers[HF_ETCD_SERVERS_SIZE];
    /* The URLs that the dialer has as left out; see split_brain.h. */
    char left_out[HF_LEFT_OUT_SIZE];
    uint64_t revision; /* the newest revision seen in any answer */
    struct hf_etcd_round round;
    struct hf_etcd_last_seen last_seen;
    struct hf_etcd_comparison *comparison;
    struct hf_store_checks checks; /* what the checks have found */
    /* After a seal, the time until which clients may still rely on leases that
     * the cluster has lost. */
    struct hf_time lost_leases_end;

    struct hf_task_list waiting;  /* requests that cannot be started yet */
    struct hf_task_list answered; /* requests that `next` can return */
    /* Requests that have failed because there was no memory for a task. */
    struct hf_store_request *starved;
    /* Something has changed, so try again to start the requests in
     * `waiting`. */
    bool recheck_waiting;
    /* When to go through `waiting` anyway, to fail the requests that have
     * waited too long. */
    struct hf_time give_up_at;
    struct hf_time wake_at;
    char *scratch; /* the buffer of hf_build_begin */
    size_t scratch_size;

    /* The queues of renew.c. Requests in queue 0 read their lease record, and
     * those in queue 1 write it. */
    struct hf_etcd_renewals {
        struct hf_task_list list;
        size_t count;
        unsigned int in_flight;
        bool is_busy;
        struct hf_time sent_at;
    } renewals[2];
    /* Renewals share one transaction, in which each normally checks its lease
     * record with a compare. One failed compare fails the whole transaction. So
     * after such a failure, renewals read their records instead, until this
     * time. */
    struct hf_time compare_at;
    /* A renewal was slow. Until this time, background work is throttled to
     * relieve etcd. */
    struct hf_time slow_until;

    /* ---- the state of timekeeper.c ---- */
    /* A random number that identifies this handle in lease records. */
    uint64_t name;
    /* The timers of all leases, indexed by their `is_fixed`. */
    struct hf_timers timers[2];
    /* A lease gets a new version when its client must read its keys again
     * (`lease_version` in store.h). This is the last version that was given
     * out. Version 1 is reserved for leases for which that was never
     * necessary. */
    uint64_t versions;
    bool is_turn_of_fixed; /* which of `timers` is served next */
    bool has_timers_in_flight;
    struct hf_time timers_sent_at;
    /* A call to expire or adopt leases has failed. Until this time the handle
     * sends no heartbeat, so that other handles take over its leases. */
    struct hf_time timers_fail_until;
    /* The handle is about to close: it writes the remaining time of its leases
     * into their records for the other handles (the hand-over), and neither
     * expires nor adopts any lease. */
    bool is_leaving;
    unsigned int hand_overs; /* pages of the hand-over that are in flight */
    /* Background revocations in flight that have bypassed `revoke_queues`. */
    unsigned int revokes;
    /* All other revocations of backing leases are throttled by these queues.
     * Queue 0 is for leases with few keys, so that they do not wait behind the
     * large leases in queue 1. */
    struct hf_etcd_revoke_queue {
        struct hf_task_list waiting;
        size_t sent; /* the total cost of the revocations in flight */
    } revoke_queues[2];

    /* ---- the state of heartbeat.c ---- */
    struct hf_etcd_peer *peers;
    struct hf_time beat_at;
    unsigned int beats; /* heartbeats in flight */
    bool is_granting_heartbeat;

    /* A sorted sample of the keys in etcd, used to shorten range reads
     * (sample.c). */
    ProtobufCBinaryData *samples;
    size_t sample_count;

    /* ---- the state of cache.c ---- */
    /* The lease of each key, by the hash of the key. All keys of a queue share
     * one entry. Both the watch and the answers to transactions update it. */
    struct hf_table seen;
    /* The lease of each key, like `seen`, but with a separate entry for every
     * key of a queue. The two tables of counts below are derived from this
     * table. The counts are right only if changes are applied in the order of
     * their commits, and the answers to transactions may arrive in another
     * order. So this table is updated only from the watch and the sweep. */
    struct hf_table attached;
    struct hf_table key_counts; /* the number of `attached` keys by lease */
    /* The number of `attached` keys in each queue. The index is the hash of the
     * queue's key prefix, which ends with "//". */
    struct hf_table row_counts;

    /* ---- the state of lease.c ---- */
    struct hf_table leases; /* struct hf_etcd_lease by id */
    uint8_t hash_key[16];
    /* The pool of unused backing leases. Each entry is one of our lease ids:
     * the id of the next lease that will use that backing lease. */
    hf_lease_id *backings;
    size_t backing_count;
    size_t backing_room;
    size_t backings_asked;
    size_t backing_goal; /* how many unused backing leases to keep ready */
    /* etcd has failed to grant a backing lease. Do not ask again before this
     * time. */
    struct hf_time backings_at;
    /* when to send keep-alives for the backing leases */
    struct hf_time keep_at;
    /* The ids of leases that have expired, but whose backing lease has not been
     * revoked yet. */
    struct hf_table ended;
    struct hf_time ended_at; /* when to revoke the leases in `ended` */

    struct hf_etcd_sweep sweep;

    /* ---- the state of space.c ---- */
    uint64_t changes; /* how many changes of keys the live feed has reported */
    struct hf_retention retention;
    struct hf_time compacted_at;      /* by age */
    struct hf_duration compact_every; /* 0 means the default period */
    uint64_t compact_to;              /* the revision for the next compaction */
    /* The revision for the current compaction, which waits until etcd confirms
     * that the store record is unchanged. */
    uint64_t compact_now;
    /* How many compactions etcd has refused since anybody last compacted it,
     * and the revision that the first of them asked for. */
    unsigned int compact_refusals;
    uint64_t refused_revision;
    char compact_refusal[256]; /* etcd's last reason; "" after a success */
    int64_t quota_bytes;
    struct hf_time space_at; /* when to ask etcd for its size again */
    bool is_half_full;
    bool has_alarm; /* etcd has raised its NOSPACE alarm and accepts no put. */
    struct hf_store_status status;

    struct hf_feeds *feeds; /* the state of watch.c */
};

#endif
