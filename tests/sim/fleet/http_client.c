/* SPDX-License-Identifier: Apache-2.0 */
/* The simulated HTTP client; see http_client.h. */
#include "tests/sim/fleet/http_client.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/wire.h"
#include "client/remote/remote.h"
#include "tests/sim/fleet/proxy.h"
#include "tests/sim/fleet/task.h"

struct client_connection {
    TAILQ_ENTRY(client_connection) entry;
    struct socket *socket;
    size_t address;
    struct hf_http_call *call; /* NULL while the connection is idle. */
    bool is_up;
};

struct sim_client {
    struct hf_http_client http; /* Must be the first member. */
    struct machine *machine;
    struct machine *servers[SERVERS_MAX];
    struct task *task;
    const struct hf_http_header *headers;
    TAILQ_HEAD(, client_connection) connections;
};

static struct sim_client *own(struct hf_http_client *http)
{
    return (struct sim_client *)http;
}

static void close_connection(struct sim_client *client,
                             struct client_connection *connection)
{
    if (connection->call)
        connection->call->conn = NULL;
    TAILQ_REMOVE(&client->connections, connection, entry);
    socket_close(connection->socket);
    free(connection);
}

static void send_request(struct sim_client *client,
                         struct client_connection *connection)
{
    const struct hf_http_request *request = connection->call->request;
    struct hf_buf text = HF_BUF_INIT(2 * HF_WIRE_REQUEST_MAX);
    const struct hf_http_header epochs[] = {{HF_EPOCHS_HEADER, request->epochs},
                                            {NULL, NULL}};

    hf_assert(!hf_http_add_request(
        &text, request->method, request->target, "localhost",
        request->epochs ? epochs : client->headers, request->body,
        request->body ? strlen(request->body) : 0));
    if (!task_is_killed()) {
        world_log(DETAIL_VERBOSE, client->machine->name, "to %s: %s %s %s",
                  connection->socket->remote->name, request->method,
                  request->target, request->body ? request->body : "");
        proxy_observe(&text);
    }
    socket_send(connection->socket,
                packet_new(PACKET_DATA, 0, text.data, text.size));
    connection->call->is_sent = true;
    connection->call->progressed_at = machine_steady(client->machine);
    hf_buf_clear(&text);
}

static void take_answer(struct sim_client *client,
                        struct client_connection *connection,
                        const struct packet *packet)
{
    struct hf_http_call *call = connection->call;

    world_log(DETAIL_VERBOSE, client->machine->name, "from %s: %d %.4000s",
              connection->socket->remote->name, packet->status, packet->data);
    call->status = packet->status;
    call->retry_after = hf_duration_ms(1000 * packet->retry_after_s);
    (void)hf_buf_add(&call->answer, packet->data, packet->size);
    call->conn = NULL;
    connection->call = NULL;
}

static void take_packets(struct sim_client *client,
                         struct client_connection *connection)
{
    struct packet *packet;

    while ((packet = socket_receive(connection->socket))) {
        bool is_closed = packet->kind == PACKET_CLOSED;

        if (packet->kind == PACKET_ACCEPTED) {
            connection->is_up = true;
            send_request(client, connection);
        } else if (!is_closed) {
            take_answer(client, connection, packet);
        } else if (connection->call) {
            (void)hf_error_set(&connection->call->error, HF_ERR_UNAVAILABLE,
                               "%s", packet->text);
        }
        free(packet);
        if (is_closed) {
            close_connection(client, connection);
            return;
        }
    }
}

static void run(struct hf_http_client *http, struct hf_time now)
{
    struct client_connection *next = TAILQ_FIRST(&own(http)->connections);

    (void)now;
    while (next) {
        struct client_connection *connection = next;

        next = TAILQ_NEXT(connection, entry);
        take_packets(own(http), connection);
    }
}

static void wake_owner(struct socket *socket)
{
    task_wake(((struct sim_client *)socket->owner)->task);
}

static struct client_connection *find_idle(struct sim_client *client,
                                           size_t address)
{
    struct client_connection *connection;

    TAILQ_FOREACH(connection, &client->connections, entry)
    {
        if (connection->address == address && !connection->call)
            return connection;
    }
    return NULL;
}

static void submit(struct hf_http_client *http, struct hf_http_call *call,
                   struct hf_time now)
{
    struct sim_client *client = own(http);
    struct client_connection *connection = find_idle(client, call->address);

    (void)now;
    /*
     * Read pending packets, to notice if the server has closed the connection.
     */
    if (connection)
        take_packets(client, connection);
    while ((connection = find_idle(client, call->address)) &&
           http->reconnects[call->address])
        close_connection(client, connection);
    http->reconnects[call->address] = false;
    if (!connection) {
        connection = world_alloc(sizeof(*connection));
        connection->address = call->address;
        connection->socket =
            socket_connect(client->machine, client->servers[call->address],
                           wake_owner, client);
        TAILQ_INSERT_TAIL(&client->connections, connection, entry);
    }
    connection->call = call;
    call->conn = connection;
    call->stage = "connecting";
    if (connection->is_up)
        send_request(client, connection);
}

static void cancel(struct hf_http_client *http, struct hf_http_call *call)
{
    close_connection(own(http), call->conn);
}

void http_client_ask(struct hf_http_client *http, size_t address,
                     const struct hf_http_request *request, int64_t limit,
                     struct hf_http_call *call)
{
    struct hf_time unused = {0};
    int64_t until = world.now + limit;

    *call = (struct hf_http_call){.request = request, .address = address};
    hf_buf_init(&call->answer, HF_WIRE_ANSWER_MAX);
    submit(http, call, unused);
    while (call->conn && world.now < until && !task_is_killed()) {
        task_wait(until);
        run(http, unused);
    }
    if (call->conn)
        cancel(http, call);
}

static bool tell_arbiter(struct hf_http_client *http, size_t address,
                         const struct hf_http_request *request)
{
    struct hf_http_call call;

    http_client_ask(http, address, request, HF_HTTP_SEND_WAIT_MS * MS, &call);
    hf_buf_clear(&call.answer);
    return call.status && call.status < 500 && call.status != 401;
}

static void close_client(struct hf_http_client *http)
{
    while (!TAILQ_EMPTY(&own(http)->connections))
        close_connection(own(http), TAILQ_FIRST(&own(http)->connections));
    free(http);
}

static struct sim_client *client_new(struct machine *machine)
{
    static const struct hf_http_client_ops ops = {
        .submit = submit,
        .cancel = cancel,
        .run = run,
        .send_and_wait = tell_arbiter,
        .close = close_client,
    };
    struct sim_client *client = world_alloc(sizeof(*client));

    client->http.ops = &ops;
    client->http.fd = -1;
    client->http.wake_at = HF_TIME_NEVER;
    client->machine = machine;
    client->task = task_current();
    TAILQ_INIT(&client->connections);
    return client;
}

static void add_address(struct sim_client *client, struct machine *server)
{
    client->servers[client->http.endpoints.count] = server;
    client->http.addresses[client->http.endpoints.count++] = server->name;
}

struct hf_http_client *http_client_new(const struct host *host)
{
    struct sim_client *client = client_new(host->machine);
    size_t count = fleet.plan.server_count;

    for (size_t i = 0; i < count; i++)
        add_address(client,
                    fleet.servers[(host->first_server + i) % count].machine);
    return &client->http;
}

struct hf_http_client *http_client_to(const struct host *host,
                                      const struct server *server)
{
    struct sim_client *client = client_new(host->machine);

    add_address(client, server->machine);
    return &client->http;
}

struct hf_http_client *http_client_local(const struct server *server)
{
    struct sim_client *client = client_new(server->machine);

    client->http.is_local = true;
    add_address(client, server->machine);
    return &client->http;
}

void http_client_set_headers(struct hf_http_client *client,
                             const struct hf_http_header *headers)
{
    own(client)->headers = headers;
}

/* ---- the real transport -------------------------------------------------- */

/*
 * An owner id identifies one user on one machine. A simulated machine has only
 * one user, so the id is derived from the machine alone.
 */
static void read_owner_id(struct hf_sys *sys, uint8_t id[HF_OWNER_ID_SIZE])
{
    const struct machine *machine = (const struct machine *)sys;

    memset(id, (int)machine->index + 1, HF_OWNER_ID_SIZE);
}

/* Only the hosts that run jobs save epochs. Returns NULL for other machines. */
static struct hf_epochs *saved_epochs(const struct hf_sys *sys)
{
    for (size_t i = 0; i < fleet.plan.host_count; i++) {
        if (&fleet.hosts[i].machine->sys == sys)
            return &fleet.hosts[i].epochs;
    }
    return NULL;
}

static void load_epochs(struct hf_sys *sys, struct hf_epochs *epochs)
{
    const struct hf_epochs *saved = saved_epochs(sys);

    for (size_t i = 0; saved && i < saved->count; i++)
        (void)hf_epochs_raise(epochs, saved->at[i].store_id,
                              saved->at[i].epoch);
}

static void save_epochs(struct hf_sys *sys, const struct hf_epochs *epochs)
{
    struct hf_epochs *saved = saved_epochs(sys);

    if (saved)
        *saved = *epochs;
}

struct hf_transport *transport_new(struct machine *machine,
                                   struct hf_http_client *client)
{
    static const struct hf_remote_files files = {.read_owner_id = read_owner_id,
                                                 .load_epochs = load_epochs,
                                                 .save_epochs = save_epochs};
    struct hf_transport *transport;

    hf_assert(!hf_remote_new(&machine->sys, "the fleet", client, &files,
                             &transport, NULL));
    return transport;
}

bool transport_call(struct machine *machine, struct hf_transport *transport,
                    struct hf_request *request)
{
    const struct hf_transport_ops *ops = transport->ops;

    hf_request_clear(request);
    ops->submit(transport, request, machine_steady(machine),
                machine_wall(machine));
    while (
        !ops->next(transport, machine_steady(machine), machine_wall(machine))) {
        if (task_is_killed()) {
            ops->cancel(transport, request, machine_steady(machine),
                        machine_wall(machine));
            request->answer = HF_ANSWER_FAILED;
            break;
        }
        task_wait(machine_when(machine, ops->wake_at(transport)));
    }
    return request->answer != HF_ANSWER_FAILED;
}
