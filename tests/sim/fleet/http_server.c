/* SPDX-License-Identifier: Apache-2.0 */
/* The simulated HTTP server; see http_server.h. */
#include "tests/sim/fleet/http_server.h"

#include <stdlib.h>
#include <string.h>

#include "api/wire.h"
#include "tests/sim/fleet/task.h"

struct http_connection {
    struct hf_exchange exchange; /* Must be the first member. */
    TAILQ_ENTRY(http_connection) entry;
    struct http_server *server;
    struct socket *socket;
    struct hf_peer peer;
    struct hf_http_reader reader;
    /* The counter in which this connection is counted, or NULL. */
    unsigned int *counter;
    bool has_packets;
    bool is_with_node;
    bool is_last; /* The connection is closed after the next answer. */
};

static void close_connection(struct http_connection *connection)
{
    if (connection->counter)
        --*connection->counter;
    TAILQ_REMOVE(&connection->server->connections, connection, entry);
    socket_close(connection->socket);
    hf_http_reader_clear(&connection->reader);
    free(connection);
}

static void note_packet(struct socket *socket)
{
    struct http_connection *connection = socket->owner;

    connection->has_packets = true;
    task_wake(connection->server->task);
}

static void accept_client(struct socket *socket)
{
    static const struct hf_http_limits limits = {16384, HF_WIRE_REQUEST_MAX};
    struct http_connection *connection = world_alloc(sizeof(*connection));
    struct hf_peer *peer = &connection->peer;

    connection->server = socket->machine->listener;
    connection->socket = socket;
    socket->owner = connection;
    socket->on_packet = note_packet;
    hf_http_reader_init(&connection->reader, HF_HTTP_REQUEST, &limits);
    *peer = (struct hf_peer){.kind = HF_PEER_UNIX, .address = ""};
    if (socket->remote != socket->machine) {
        peer->kind = HF_PEER_TLS;
        if (!connection->server->ignores_certificates)
            peer->name = socket->remote->name;
        peer->is_ephemeral = socket->remote->is_ephemeral;
        peer->source = (unsigned int)socket->remote->index;
    }
    TAILQ_INSERT_TAIL(&connection->server->connections, connection, entry);
}

void http_server_open(struct http_server *server, struct machine *machine)
{
    *server = (struct http_server){.machine = machine, .task = task_current()};
    TAILQ_INIT(&server->connections);
    machine->listener = server;
    machine->accept = accept_client;
}

void http_server_close(struct http_server *server)
{
    server->machine->accept = NULL;
    while (!TAILQ_EMPTY(&server->connections))
        close_connection(TAILQ_FIRST(&server->connections));
}

/*
 * Process one packet. Returns the exchange if a request has arrived, or if the
 * client has gone while the arbiter was handling its request. Otherwise returns
 * NULL.
 */
static struct hf_exchange *take_packet(struct http_connection *connection)
{
    struct packet *packet = socket_receive(connection->socket);
    struct hf_exchange *exchange = &connection->exchange;
    const struct hf_http_message *message;
    bool was_with_node = connection->is_with_node;

    connection->has_packets = packet != NULL;
    if (!packet)
        return NULL;
    if (packet->kind == PACKET_CLOSED) {
        free(packet);
        connection->is_with_node = false;
        connection->is_last = true;
        exchange->event = HF_EXCHANGE_GONE;
        return was_with_node ? exchange : NULL;
    }
    hf_assert(!was_with_node);
    (void)hf_http_read(&connection->reader,
                       &message); /* This call discards the previous request. */
    hf_assert(
        !hf_http_reader_add(&connection->reader, packet->data, packet->size));
    hf_assert(hf_http_read(&connection->reader, &message) == HF_HTTP_WHOLE);
    free(packet);
    connection->is_with_node = true;
    *exchange = (struct hf_exchange){
        .event = HF_EXCHANGE_REQUEST,
        .request = message,
        .peer = &connection->peer,
        .connection = connection->socket->id,
        .asked_at = machine_steady(connection->server->machine),
    };
    return exchange;
}

static bool is_finished(const struct http_connection *connection)
{
    return !connection->is_with_node &&
           (connection->is_last || connection->server->is_draining);
}

struct hf_exchange *http_server_next(struct http_server *server)
{
    struct http_connection *next = TAILQ_FIRST(&server->connections);

    while (next) {
        struct http_connection *connection = next;
        struct hf_exchange *exchange = NULL;

        next = TAILQ_NEXT(connection, entry);
        if (connection->has_packets && !is_finished(connection))
            exchange = take_packet(connection);
        if (exchange)
            return exchange;
        if (is_finished(connection))
            close_connection(connection);
    }
    return NULL;
}

void http_server_drain(struct http_server *server)
{
    server->machine->accept = NULL;
    server->is_draining = true;
}

bool http_server_is_drained(const struct http_server *server)
{
    return server->is_draining && TAILQ_EMPTY(&server->connections);
}

bool http_server_is_open(const struct http_server *server, uint64_t id)
{
    const struct http_connection *connection;

    TAILQ_FOREACH(connection, &server->connections, entry)
    {
        if (connection->socket->id == id)
            return !connection->is_last;
    }
    return false;
}

void http_server_answer(struct hf_exchange *exchange, int status,
                        const struct hf_http_header *headers,
                        const struct hf_buf *body)
{
    struct http_connection *connection = (struct http_connection *)exchange;
    struct packet *packet = packet_new(PACKET_END, 0, body->data, body->size);

    hf_assert(connection->is_with_node);
    connection->is_with_node = false;
    packet->status = status;
    for (; headers && headers->name; headers++) {
        if (strcmp(headers->name, "Retry-After") == 0)
            packet->retry_after_s = (int)strtol(headers->value, NULL, 10);
    }
    socket_send(connection->socket, packet);
    if (is_finished(connection))
        task_wake(connection->server->task);
}

bool http_server_count(struct hf_exchange *exchange, unsigned int *counter,
                       unsigned int most)
{
    struct http_connection *connection = (struct http_connection *)exchange;

    if (!connection->counter && *counter < most) {
        connection->counter = counter;
        ++*counter;
    }
    connection->is_last |= !connection->counter;
    return connection->counter != NULL;
}
