/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The network between the machines, with connections that behave like TCP's.
 * Packets of one connection arrive in order or not at all. While a link is cut
 * they are kept, and they arrive when it has healed, even if their sender has
 * closed the connection long ago.
 */
#ifndef TESTS_SIM_FLEET_NETWORK_H
#define TESTS_SIM_FLEET_NETWORK_H

#include "base/buf.h"
#include "tests/sim/fleet/world.h"

enum packet_kind {
    PACKET_CONNECT,  /* only the network sees these */
    PACKET_ACCEPTED, /* the connection is up */
    PACKET_CLOSED,   /* refused, reset or closed; nothing follows */
    PACKET_DATA,
    PACKET_END,    /* of one stream; from a server, with a status */
    PACKET_CANCEL, /* of one stream */
    PACKET_PING
};

struct packet {
    struct packet *next;
    int64_t due;
    enum packet_kind kind;
    int32_t stream;
    int status;
    int retry_after_s;
    const char *text; /* static: the path of a call, or why it has failed */
    size_t size;
    char data[];
};

/* One end of a connection. */
struct socket {
    struct machine *machine;
    struct machine *remote;
    uint64_t id; /* of the connection; never repeats */
    /* Set these two. `on_packet` is called when socket_receive has something.
     */
    void (*on_packet)(struct socket *socket);
    void *owner;
};

/* One direction between two machines. Faults count up and down, so they can
 * overlap. */
struct link {
    int cuts;      /* packets do not get through */
    int refusals;  /* connections are refused */
    int64_t delay; /* besides the usual fraction of a millisecond */
};

/* With a copy of the data, which may be NULL. */
struct packet *packet_new(enum packet_kind kind, int32_t stream,
                          const void *data, size_t size);

/* Start to connect. The first packet says whether that has worked. The socket
 * belongs to the current task; see network_hang_up. */
struct socket *socket_connect(struct machine *from, struct machine *to,
                              void (*on_packet)(struct socket *socket),
                              void *owner);
/* Takes over the packet. */
void socket_send(struct socket *socket, struct packet *packet);
/* The next packet that has arrived, which the caller frees; or NULL. */
struct packet *socket_receive(struct socket *socket);
/* The socket must not be used afterwards. What was sent is still delivered. */
void socket_close(struct socket *socket);

struct link *network_link(const struct machine *from, const struct machine *to);
/* Call this when a cut has ended. */
void network_retransmit(void);
/* Reset all connections between two machines; what is on its way is lost. With
 * `b` NULL, all connections of `a`. */
void network_reset(const struct machine *a, const struct machine *b);
/* A process has died: its kernel ends the connections that this task has
 * opened. Whatever the task sends on them afterwards is dropped. */
void network_hang_up(const struct task *task);
/* The same for the connections that a machine has accepted. */
void network_hang_up_accepted(const struct machine *machine);
/* Free what is left at the end of the world. */
void network_end(void);

#endif
