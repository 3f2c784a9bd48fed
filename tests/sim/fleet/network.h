/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulated network between the machines. Connections behave like TCP
 * connections: their packets arrive in order or not at all. While a link is
 * cut, its packets are queued. They arrive when the link is restored, even if
 * their sender closed the connection long before.
 *
 * A "task" is a coroutine that simulates a process (task.h).
 */
#ifndef TESTS_SIM_FLEET_NETWORK_H
#define TESTS_SIM_FLEET_NETWORK_H

#include "base/buf.h"
#include "tests/sim/fleet/world.h"

enum packet_kind {
    PACKET_CONNECT,  /* Opens a connection. Sockets never receive this kind. */
    PACKET_ACCEPTED, /* The connection is established. */
    /* The connection was refused, reset or closed. No packet follows. */
    PACKET_CLOSED,
    PACKET_DATA,
    /* Ends one stream. When a server sends it, it carries a status. */
    PACKET_END,
    PACKET_CANCEL, /* Cancels one stream. */
    PACKET_PING
};

struct packet {
    struct packet *next;
    int64_t due;
    enum packet_kind kind;
    int32_t stream;
    int status;
    int retry_after_s;
    /* A static string: the path of a gRPC call, or the reason for a failure. */
    const char *text;
    size_t size;
    char data[];
};

/* One end of a connection. */
struct socket {
    struct machine *machine;
    struct machine *remote;
    uint64_t id; /* Identifies the connection. Ids are never reused. */
    /*
     * The user of the socket sets `on_packet` and `owner`. `on_packet` is
     * called whenever a packet becomes available to socket_receive.
     */
    void (*on_packet)(struct socket *socket);
    void *owner;
};

/*
 * The network path from one machine to another, in one direction. Each fault
 * adds to these values when it begins and subtracts when it ends, so faults can
 * overlap.
 */
struct link {
    int cuts;     /* While this is above 0, no packet gets through. */
    int refusals; /* While this is above 0, new connections are refused. */
    /* Added to the normal latency, which is a fraction of a millisecond. */
    int64_t delay;
    /* Added to the time that the receiving machine needs for a handshake. */
    int64_t handshake_time;
    /*
     * Whether the handshakes of this link wait only for each other, and when
     * the last of them is done. A real arbiter puts the handshakes of an
     * address that floods it into a separate queue (HF_RANK_CROWD).
     */
    bool has_own_queue;
    int64_t handshakes_end_at;
};

/* Allocate a packet with a copy of `data`, which may be NULL if `size` is 0. */
struct packet *packet_new(enum packet_kind kind, int32_t stream,
                          const void *data, size_t size);

/*
 * Begin to connect. The first packet that the socket receives is
 * PACKET_ACCEPTED or PACKET_CLOSED. The socket belongs to the current task; see
 * network_hang_up.
 */
struct socket *socket_connect(struct machine *from, struct machine *to,
                              void (*on_packet)(struct socket *socket),
                              void *owner);
/* Send `packet` to the peer. The network takes ownership of the packet. */
void socket_send(struct socket *socket, struct packet *packet);
/* Return the next packet that has arrived, or NULL. The caller frees it. */
struct packet *socket_receive(struct socket *socket);
/*
 * Close the socket, which must not be used afterwards. Packets that were
 * already sent are still delivered.
 */
void socket_close(struct socket *socket);

/* Return the link from `from` to `to`, which the caller may change. */
struct link *network_link(const struct machine *from, const struct machine *to);
/* Resume the delivery of queued packets. Call this when a cut has ended. */
void network_retransmit(void);
/*
 * Reset all connections between the machines `a` and `b`, or all connections of
 * `a` if `b` is NULL. Packets in flight are lost.
 */
void network_reset(const struct machine *a, const struct machine *b);
/*
 * Close the connections that `task` has opened, as the kernel does when a
 * process dies. Whatever the task sends on them afterwards is dropped.
 */
void network_hang_up(const struct task *task);
/* Like network_hang_up, for the connections that `machine` has accepted. */
void network_hang_up_accepted(const struct machine *machine);
/* Free the connections that remain at the end of the simulation. */
void network_end(void);

#endif
