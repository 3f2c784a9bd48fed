/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The handle of an etcd store, with the state of each of its modules. Only for
 * src/store/etcd. docs/internals/etcd-store.md explains the whole.
 */
#ifndef HF_STORE_ETCD_STATE_H
#define HF_STORE_ETCD_STATE_H

#include "base/hash_table.h"
#include "base/timers.h"
#include "store/etcd/etcd.h"
#include "store/etcd/grpc/grpc.h"
#include "store/etcd/lease/sweep.h"
#include "store/etcd/seal/cluster.h"
#include "store/store.h"

enum {
    /* etcd takes transactions of 128 operations by default. */
    HF_ETCD_TOGETHER_MAX = 100,
    HF_ETCD_MEMBERS_MAX = 16,
    /* With more revocations on the way, no further page of leases is ended. */
    HF_ETCD_REVOKES_MAX = 32,
    HF_ETCD_BACKINGS_FIRST = 8 /* leases that can be granted at once */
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
    bool is_turn_of_fixed;      /* which of the two is looked at next */
    bool has_timers_out;
    struct hf_time timers_sent_at;
    struct hf_time timers_fail_until; /* the last page has failed just before */
    bool is_leaving;         /* it hands its leases over, and adopts none */
    unsigned int hand_overs; /* pages on their way */
    unsigned int revokes;    /* on the way, and not for a request */
    /* The other revocations. Those of small leases, [0], pass the large. */
    struct hf_etcd_revoke_queue {
        struct hf_task_list waiting;
        size_t sent; /* the cost of those on the way */
    } revoke_queues[2];

    /* heartbeat.c */
    struct hf_etcd_peer *peers;
    struct hf_time beat_at;
    unsigned int beats; /* on their way */
    bool is_granting_heartbeat;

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

#endif
