/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of a gRPC handle, and the internal functions that grpc.c offers to
 * grpc_failover.c. grpc.c runs one connection, and grpc_failover.c chooses the
 * etcd member. To test members it sends probes (linearizable reads) through
 * side handles, which are extra handles that each connect to one fixed address.
 */
#ifndef HF_STORE_ETCD_GRPC_STATE_H
#define HF_STORE_ETCD_GRPC_STATE_H

#include "store/etcd/grpc/grpc.h"

/* When a call has waited this long, the member is probed with a read. */
#define OVERDUE hf_duration_ms(500)

enum grpc_state {
    WAITING,    /* for the next attempt to connect */
    CONNECTING, /* the TCP and TLS handshakes are in progress */
    UP,
    /* The server has sent GOAWAY, the stream ids are used up, or we are
     * switching to a faster member. Open calls may finish, but no new call can
     * start. */
    ENDING
};

/*
 * The search for a working member. While the current member does not answer or
 * is very slow, each address is probed with a read. Each probe uses a side
 * handle, a separate gRPC handle with its own connection (hf_grpc_beside).
 */
struct search {
    struct hf_grpc *sides[HF_ENDPOINTS_MAX];
    size_t count;
    const struct hf_grpc *winner; /* the first side handle that got an answer */
    struct hf_time won_at;
};

struct hf_grpc {
    struct hf_dialer *dialer;
    /* This handle comes from hf_grpc_beside, and does not own the dialer. */
    bool is_side;
    size_t next_endpoint;
    /* The member that is connected or being tried. A side handle never changes
     * it. */
    struct hf_endpoint member;

    enum grpc_state state;
    struct hf_channel *channel; /* NULL while WAITING */
    uint64_t generation;        /* the number of the newest connection */
    unsigned int failures;      /* failed connections in a row */
    /* In the state WAITING, when to try again. In CONNECTING, when to give
     * up. */
    struct hf_time until;
    struct hf_time heard;  /* when bytes last arrived */
    struct hf_time pinged; /* when a ping was sent, if `has_pinged` */
    bool has_pinged;
    char why[400];
    char *auth_token;

    /* When the member last showed that it has a quorum. If it has not shown
     * that on this connection, when the attempt to connect began. */
    struct hf_time progress;
    uint64_t term; /* the newest Raft term seen on this connection */
    struct hf_duration slowest;
    struct hf_time slowest_until;
    struct hf_rpc probe; /* the linearizable read that tests the member */
    struct hf_time probe_at;
    /* How long the last successful probe took. The value is INT64_MAX ns until
     * a probe has shown that the member has a quorum. On a side handle, each
     * failed probe sets the value to INT64_MAX ns again. */
    struct hf_duration probe_delay;
    /* The member has answered every probe since lagging_since very slowly. */
    bool is_lagging;
    struct hf_time lagging_since;
    const char *probe_key;
    struct hf_time check_at;
    struct search search;
    /* The ids from hf_grpc_avoid. The first is 0 if no member is avoided. */
    uint64_t avoided_cluster;
    uint64_t avoided_member;

    struct hf_rpc *calls; /* all calls, in the order in which they started */
    struct hf_rpc **calls_end;
    struct hf_rpc_list ready;
};

/* Returns whether the current channel has finished connecting. */
static inline bool hf_grpc_is_open(const struct hf_grpc *grpc)
{
    return grpc->state == UP || grpc->state == ENDING;
}

/*
 * hf_grpc_step connects, sends, receives, and enforces the time limits.
 * hf_grpc_step_at returns when it must be called next.
 */
void hf_grpc_step(struct hf_grpc *grpc, struct hf_time now);
struct hf_time hf_grpc_step_at(const struct hf_grpc *grpc);
/*
 * Close the connection, and end its open calls as lost, for the reason `why`.
 */
void hf_grpc_fail(struct hf_grpc *grpc, const char *why, struct hf_time now);
/* Start no more calls on the connection, which must be UP, and end it when its
 * open calls have finished. */
void hf_grpc_drain(struct hf_grpc *grpc);
/*
 * Take the next call that has a new message or has ended, or return NULL. The
 * call may be the handle's own probe.
 */
struct hf_rpc *hf_grpc_take_ready(struct hf_grpc *grpc);
/* Return the oldest open call that is not a stream, or NULL. */
struct hf_rpc *hf_grpc_oldest(const struct hf_grpc *grpc);
/* Returns whether a Raft election has been noticed since the call started. */
bool hf_grpc_has_new_leader(const struct hf_grpc *grpc,
                            const struct hf_rpc *call);
/* Close the side handles of a search. */
void hf_grpc_stop_search(struct search *search);

#endif
