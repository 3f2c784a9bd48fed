/* SPDX-License-Identifier: Apache-2.0 */
/* What grpc.c (one connection) and grpc_failover.c (which member) share. */
#ifndef HF_STORE_ETCD_GRPC_STATE_H
#define HF_STORE_ETCD_GRPC_STATE_H

#include "store/etcd/grpc/grpc.h"

/* From this age of a call on, the member is probed. */
#define OVERDUE hf_span_ms(500)

enum grpc_state {
    WAITING,    /* for the next attempt */
    CONNECTING, /* TCP, then TLS */
    UP,
    ENDING /* after GOAWAY or the last stream id: open calls only finish */
};

/* While the member makes no progress, each address is probed beside it. */
struct search {
    struct hf_grpc *sides[HF_ENDPOINTS_MAX];
    size_t count;
    const struct hf_grpc *winner; /* the first that has answered */
    struct hf_time won_at;
};

struct hf_grpc {
    struct hf_dialer *dialer;
    bool is_side; /* see hf_grpc_beside: the dialer is borrowed */
    size_t next_endpoint;
    struct hf_endpoint member; /* that is used or tried; fixed for a side */

    enum grpc_state state;
    struct hf_channel *channel; /* NULL while WAITING */
    uint64_t generation;        /* the number of the newest one */
    unsigned int failures;      /* in a row */
    struct hf_time until;       /* WAITING: try again; CONNECTING: give up */
    struct hf_time heard;       /* when something arrived */
    struct hf_time pinged;      /* if since then */
    bool has_pinged;
    char why[400];
    char *token;

    struct hf_time progress; /* the last sign that the member has a quorum */
    uint64_t term;           /* the newest that this connection has shown */
    struct hf_span slowest;
    struct hf_time slowest_until;
    struct hf_rpc probe; /* a linearizable read */
    struct hf_time probe_at;
    bool has_quick_probe; /* of a side: its last probe was answered quickly */
    bool is_lagging;      /* every probe since lagging_since was very slow */
    struct hf_time lagging_since;
    const char *probe_key;
    struct hf_time check_at;
    struct search search;

    struct hf_rpc *calls; /* in the order of their start */
    struct hf_rpc **calls_end;
    struct hf_rpc_list ready;
};

/* Has the current channel finished connecting? */
static inline bool hf_grpc_is_open(const struct hf_grpc *grpc)
{
    return grpc->state == UP || grpc->state == ENDING;
}

/* Connect, move bytes and apply the time limits; and when that is due. */
void hf_grpc_step(struct hf_grpc *grpc, struct hf_time now);
struct hf_time hf_grpc_step_at(const struct hf_grpc *grpc);
/* End the connection and its calls. */
void hf_grpc_fail(struct hf_grpc *grpc, const char *why, struct hf_time now);
/* Start no more calls on the connection, which must be UP, and end it when its
 * open calls have finished. */
void hf_grpc_drain(struct hf_grpc *grpc);
/* A call that has a new message or is over, or NULL. It may be the probe. */
struct hf_rpc *hf_grpc_take_ready(struct hf_grpc *grpc);
/* The oldest open call that has a time limit, or NULL. */
struct hf_rpc *hf_grpc_oldest(const struct hf_grpc *grpc);
/* Has there been an election since the call began? */
bool hf_grpc_has_new_leader(const struct hf_grpc *grpc,
                            const struct hf_rpc *call);
/* Close the connections of a search. */
void hf_grpc_stop_search(struct search *search);

#endif
