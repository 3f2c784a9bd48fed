/* SPDX-License-Identifier: Apache-2.0 */
/* The simulated network; see network.h. */
#include "tests/sim/fleet/network.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "tests/sim/fleet/task.h"

struct queue {
    struct packet *first;
    struct packet *last;
};

struct endpoint {
    /* Delivers the oldest packet in `out`. Must be the first member. */
    struct event delivery;
    struct socket socket;
    struct connection *connection;
    struct endpoint *peer;
    struct queue out; /* Packets on their way to the peer. */
    struct queue in;  /* Packets that have arrived, but have not been read. */
    /* The socket is in use, and its user still has to close it. */
    bool is_owned;
    bool has_sent_all; /* No further packet is sent to the peer. */
    bool has_got_all;  /* No further packet is accepted from the peer. */
};

struct connection {
    TAILQ_ENTRY(connection) entry;
    struct endpoint client;
    struct endpoint server;
    const struct task *opener;
    struct hf_sim_random random;
    /* deliver() is using the connection, so it must not be freed. */
    bool is_delivering;
};

static TAILQ_HEAD(,
                  connection) connections = TAILQ_HEAD_INITIALIZER(connections);
static struct link links[MACHINES_MAX][MACHINES_MAX];
static uint64_t last_id;

static struct endpoint *endpoint_of(struct socket *socket)
{
    return (void *)((char *)socket - offsetof(struct endpoint, socket));
}

struct link *network_link(const struct machine *from, const struct machine *to)
{
    return &links[from->index][to->index];
}

static struct link *link_of(const struct endpoint *end)
{
    return network_link(end->socket.machine, end->socket.remote);
}

/* ---- queues -------------------------------------------------------------- */

struct packet *packet_new(enum packet_kind kind, int32_t stream,
                          const void *data, size_t size)
{
    struct packet *packet = world_alloc(sizeof(*packet) + size + 1);

    packet->kind = kind;
    packet->stream = stream;
    packet->size = size;
    if (size)
        memcpy(packet->data, data, size);
    return packet;
}

static void push(struct queue *queue, struct packet *packet)
{
    packet->next = NULL;
    if (queue->first)
        queue->last->next = packet;
    else
        queue->first = packet;
    queue->last = packet;
}

static struct packet *pop(struct queue *queue)
{
    struct packet *packet = queue->first;

    if (packet)
        queue->first = packet->next;
    return packet;
}

static void drop_all(struct queue *queue)
{
    while (queue->first)
        free(pop(queue));
}

/* ---- delivery ------------------------------------------------------------ */

static void free_connection(struct connection *connection)
{
    struct endpoint *ends[] = {&connection->client, &connection->server};

    for (size_t i = 0; i < 2; i++) {
        event_set(&ends[i]->delivery, NEVER);
        drop_all(&ends[i]->out);
        drop_all(&ends[i]->in);
    }
    TAILQ_REMOVE(&connections, connection, entry);
    free(connection);
}

static void free_if_unused(struct connection *connection)
{
    if (!connection->is_delivering && !connection->client.is_owned &&
        !connection->server.is_owned && !connection->client.out.first)
        free_connection(connection);
}

static void send_packet(struct endpoint *end, struct packet *packet)
{
    if (end->has_sent_all) {
        free(packet);
        return;
    }
    end->has_sent_all = packet->kind == PACKET_CLOSED;
    packet->due = MAX(packet->due, world.now) + link_of(end)->delay +
                  between(&end->connection->random, MS / 10, MS / 2);
    if (!end->out.first)
        event_set(&end->delivery, packet->due);
    push(&end->out, packet);
}

static void send_closed(struct endpoint *end, const char *why)
{
    struct packet *packet = packet_new(PACKET_CLOSED, 0, NULL, 0);

    packet->text = why;
    send_packet(end, packet);
}

/* Queue the handshake of a new connection, and return when it will be done. */
static int64_t queue_handshake(const struct socket *socket)
{
    struct machine *machine = socket->machine;
    struct link *link = network_link(socket->remote, machine);
    int64_t *end_at = link->has_own_queue ? &link->handshakes_end_at
                                          : &machine->handshakes_end_at;

    if (socket->remote == machine)
        return world.now;
    *end_at = MAX(*end_at, world.now) + machine->handshake_time +
              link->handshake_time;
    return *end_at;
}

static void take_connect(struct endpoint *server)
{
    struct machine *machine = server->socket.machine;
    struct packet *accepted;

    if (!machine->accept || link_of(server->peer)->refusals) {
        send_closed(server, "Connection refused");
        return;
    }
    server->is_owned = true;
    accepted = packet_new(PACKET_ACCEPTED, 0, NULL, 0);
    accepted->due = queue_handshake(&server->socket);
    send_packet(server, accepted);
    machine->accept(&server->socket);
}

static void arrive(struct endpoint *end, struct packet *packet)
{
    if (packet->kind == PACKET_CONNECT)
        take_connect(end);
    if (packet->kind == PACKET_CONNECT || !end->is_owned || end->has_got_all) {
        free(packet);
        return;
    }
    end->has_got_all = packet->kind == PACKET_CLOSED;
    push(&end->in, packet);
    end->socket.on_packet(&end->socket);
}

static void deliver(struct event *event)
{
    struct endpoint *end = (struct endpoint *)event;
    struct connection *connection = end->connection;

    if (link_of(end)->cuts)
        return; /* network_retransmit resumes the delivery. */
    connection->is_delivering = true;
    while (end->out.first && end->out.first->due <= world.now)
        arrive(end->peer, pop(&end->out));
    connection->is_delivering = false;
    if (end->out.first)
        event_set(event, end->out.first->due);
    free_if_unused(connection);
}

void network_retransmit(void)
{
    struct connection *connection;

    TAILQ_FOREACH(connection, &connections, entry)
    {
        struct endpoint *ends[] = {&connection->client, &connection->server};

        for (size_t i = 0; i < 2; i++) {
            if (ends[i]->out.first && !event_is_set(&ends[i]->delivery))
                event_set(&ends[i]->delivery,
                          world.now + between(&connection->random, 0, SECOND));
        }
    }
}

/* ---- sockets ------------------------------------------------------------- */

static void set_up(struct endpoint *end, struct connection *connection,
                   struct endpoint *peer, struct machine *machine,
                   struct machine *remote)
{
    end->delivery.run = deliver;
    end->socket =
        (struct socket){.machine = machine, .remote = remote, .id = last_id};
    end->connection = connection;
    end->peer = peer;
}

struct socket *socket_connect(struct machine *from, struct machine *to,
                              void (*on_packet)(struct socket *socket),
                              void *owner)
{
    struct connection *connection = world_alloc(sizeof(*connection));
    struct endpoint *client = &connection->client;

    last_id++;
    from->connections_opened++;
    set_up(client, connection, &connection->server, from, to);
    set_up(&connection->server, connection, client, to, from);
    connection->opener = task_current();
    connection->random.state = hf_sim_random_next(&from->random);
    TAILQ_INSERT_TAIL(&connections, connection, entry);
    client->is_owned = true;
    client->socket.on_packet = on_packet;
    client->socket.owner = owner;
    client->has_sent_all = task_current() && task_is_killed();
    send_packet(client, packet_new(PACKET_CONNECT, 0, NULL, 0));
    return &client->socket;
}

void socket_send(struct socket *socket, struct packet *packet)
{
    send_packet(endpoint_of(socket), packet);
}

struct packet *socket_receive(struct socket *socket)
{
    return pop(&endpoint_of(socket)->in);
}

static void hang_up(struct endpoint *end)
{
    send_closed(end, "the connection was closed");
}

void socket_close(struct socket *socket)
{
    struct endpoint *end = endpoint_of(socket);

    hang_up(end);
    end->is_owned = false;
    free_if_unused(end->connection);
}

void network_hang_up(const struct task *task)
{
    struct connection *connection;

    TAILQ_FOREACH(connection, &connections, entry)
    {
        if (connection->opener == task && connection->client.is_owned)
            hang_up(&connection->client);
    }
}

void network_hang_up_accepted(const struct machine *machine)
{
    struct connection *connection;

    TAILQ_FOREACH(connection, &connections, entry)
    {
        if (connection->server.socket.machine == machine &&
            connection->server.is_owned)
            hang_up(&connection->server);
    }
}

/*
 * Reset one end. The reset reaches the peer as an ordinary packet, so it does
 * not get through a link that is cut.
 */
static void reset(struct endpoint *end)
{
    drop_all(&end->out);
    end->has_sent_all = false;
    send_closed(end, "Connection reset by peer");
}

void network_reset(const struct machine *a, const struct machine *b)
{
    struct connection *connection;

    TAILQ_FOREACH(connection, &connections, entry)
    {
        const struct machine *from = connection->client.socket.machine;
        const struct machine *to = connection->client.socket.remote;

        if ((from == a && (!b || to == b)) || (to == a && (!b || from == b))) {
            reset(&connection->client);
            reset(&connection->server);
        }
    }
}

void network_end(void)
{
    while (!TAILQ_EMPTY(&connections))
        free_connection(TAILQ_FIRST(&connections));
}
