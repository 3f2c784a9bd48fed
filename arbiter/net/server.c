/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The event loop of the HTTP server: polls the connections, reads their
 * requests, and enforces the time limits.
 *
 * "The caller" is the code that uses server.h and answers the requests. An
 * exchange (struct hf_exchange) is one request that is waiting for its answer.
 */
#include "arbiter/net/server.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "arbiter/net/conn.h"
#include "arbiter/net/exchange.h"
#include "arbiter/net/listen.h"
#include "arbiter/net/ready.h"

/* These limits keep one turn (the calls of hf_server_next until it returns
 * NULL) to about 10 ms. Work is counted in steps: serving a connection once
 * costs one step, and a read with TLS costs another step for each STEP_NS that
 * it takes. */
enum { EVENTS_MAX = 128, TURN_POLLS = 16, STEP_NS = 10000 };

/* How long a client may take to close the connection after the last answer. */
#define ENDING_LIMIT hf_duration_ms(2000)

void hf_server_options_init(struct hf_server_options *options)
{
    *options = (struct hf_server_options){
        /* The limit for headers is below Envoy's 60 KiB. It is enough, because
         * real requests have less than 4 KiB of headers. */
        .limits = {.head_bytes_max = 16384, .body_bytes_max = 65536},
        .connections_max = 10000,
        .connections_reserve = 1000,
        .unsent_bytes_max = HF_OUT_MAX,
        /* This allows for a TLS handshake on a slow link. It is longer than our
         * clients wait for an answer. */
        .request_limit = hf_duration_ms(30000),
        /* This is longer than the interval between renewals, so that a lock
         * holder keeps its connection. */
        .idle_limit = hf_duration_ms(120000),
        .send_limit = hf_duration_ms(15000),
    };
}

enum hf_err hf_server_new(const struct hf_server_options *options,
                          struct hf_server **to, struct hf_error *error)
{
    struct hf_server *server = calloc(1, sizeof(*server));

    if (!server)
        return hf_error_set(error, HF_ERR_NOMEM, "server: out of memory");
    server->options = *options;
    hf_buf_init(&server->scratch, HF_OUT_MAX);
    server->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (server->epoll < 0) {
        free(server);
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "server: epoll_create1");
    }
    *to = server;
    return HF_ERR_OK;
}

static void begin_turn(struct hf_server *server)
{
    memset(server->spent, 0, sizeof(server->spent));
    server->polls = 0;
}

void hf_server_close(struct hf_server *server)
{
    if (!server)
        return;
    hf_listener_close_all(server);
    for (int state = 0; state < HF_CONN_STATES; state++)
        while (server->states[state].first)
            hf_conn_close(server->states[state].first);
    for (begin_turn(server); hf_ready_any(server); begin_turn(server))
        hf_conn_free(hf_ready_next(server, (struct hf_time){0}));
    if (server->gone)
        hf_conn_free(server->gone);
    (void)close(server->epoll);
    hf_buf_clear(&server->scratch);
    hf_table_clear(&server->waited);
    free(server);
}

int hf_server_fd(const struct hf_server *server)
{
    return server->epoll;
}

bool hf_server_is_open(const struct hf_server *server, uint64_t connection)
{
    return hf_table_find(&server->waited, connection) != NULL;
}

void hf_server_count(const struct hf_server *server,
                     struct hf_server_count *count)
{
    *count = server->count;
}

/* ---- time --------------------------------------------------------------- */

static struct hf_duration limit_of(const struct hf_server *server,
                                   enum hf_conn_state state)
{
    switch (state) {
    case HF_CONN_RECEIVING:
        return server->options.request_limit;
    case HF_CONN_IDLE:
        return server->options.idle_limit;
    case HF_CONN_SENDING:
        return server->options.send_limit;
    case HF_CONN_ENDING:
        return ENDING_LIMIT;
    case HF_CONN_ASKED:
    case HF_CONN_WAITING:
    case HF_CONN_STATES:
        break;
    }
    return HF_DURATION_FOREVER;
}

/* Return when the oldest connection in this state times out. */
static struct hf_time next_timeout(const struct hf_server *server,
                                   enum hf_conn_state state)
{
    const struct hf_conn *first = server->states[state].first;

    return first ? hf_time_add(first->since, limit_of(server, state))
                 : HF_TIME_NEVER;
}

struct hf_time hf_server_wake_at(const struct hf_server *server)
{
    struct hf_time at = server->is_paused ? server->resume_at : HF_TIME_NEVER;

    if (hf_ready_any(server))
        return (struct hf_time){0};
    for (int state = 0; state < HF_CONN_STATES; state++)
        at = hf_time_min(at, next_timeout(server, state));
    return at;
}

static void close_timed_out(struct hf_server *server, struct hf_time now)
{
    for (int state = 0; state < HF_CONN_STATES; state++)
        while (hf_time_reached(next_timeout(server, state), now)) {
            struct hf_conn *conn = server->states[state].first;

            if (state != HF_CONN_ENDING && state != HF_CONN_IDLE)
                server->count.late++;
            if (state == HF_CONN_RECEIVING &&
                !hf_http_reader_is_empty(&conn->reader))
                hf_exchange_refuse(conn, 408, "the request took too long", now);
            if (server->states[state].first != conn)
                continue;
            if (state == HF_CONN_RECEIVING && conn->is_last)
                hf_conn_shut_down(conn, now);
            else
                hf_conn_close(conn);
        }
}

/* ---- shutting down ------------------------------------------------------- */

void hf_server_drain(struct hf_server *server, struct hf_time now)
{
    static const enum hf_conn_state states[] = {HF_CONN_IDLE,
                                                HF_CONN_RECEIVING};

    server->is_draining = true;
    hf_listener_accept_backlog(server, now);
    hf_listener_close_all(server);
    /* Try one more read on each of these connections, since a request may just
     * have arrived. If there is no request, read_request closes the
     * connection. */
    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
        for (struct hf_conn *conn = server->states[states[i]].first; conn;
             conn = conn->after) {
            conn->can_read = true;
            hf_conn_set_ready(conn);
        }
}

bool hf_server_is_drained(const struct hf_server *server)
{
    return server->is_draining && server->count.connections == 0 &&
           !hf_ready_any(server);
}

/* ---- one connection ----------------------------------------------------- */

/* Prepare the exchange for a complete request. Returns true if the exchange is
 * to be returned to the caller, and false if the client was refused. */
static bool deliver_request(struct hf_conn *conn,
                            const struct hf_http_message *request,
                            struct hf_time now)
{
    if (conn->tls && !conn->is_known) {
        enum hf_err err = hf_tls_conn_peer(conn->tls, &conn->peer);

        if (err == HF_ERR_DENIED) {
            hf_exchange_refuse(conn, 403,
                               "the client certificate is expired, that of a "
                               "CA, or has an invalid SPIFFE name",
                               now);
            return false;
        }
        if (err) {
            hf_conn_close(conn);
            return false;
        }
        conn->is_known = true;
    }
    /* If the client's certificate has expired, close the connection after this
     * answer. Otherwise a stolen certificate would work for as long as its
     * connection stays open. This request is still served, because a proxy that
     * forwarded it could not send it again. */
    if (conn->peer.expires && conn->peer.expires <= time(NULL))
        conn->is_last = true;
    conn->server->count.requests++;
    hf_conn_uncount_newcomer(conn);
    conn->pieces = 0;
    conn->has_asked = conn->is_with_caller = true;
    conn->exchange.request = request;
    conn->exchange.asked_at = now;
    conn->exchange.event = HF_EXCHANGE_REQUEST;
    hf_conn_update_state(conn, now);
    /* If the client has already hung up, process the connection again, so that
     * the caller next gets the event HF_EXCHANGE_GONE. */
    if (conn->is_hung_up)
        hf_conn_set_ready(conn);
    return true;
}

static int64_t monotonic_ns(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

/* Read up to `size` bytes into server->in, like hf_conn_read, and charge the
 * work of TLS to the connection's queue. That work is measured, because it
 * depends on the algorithms and certificates that the client chooses. */
static ssize_t read_and_charge(struct hf_conn *conn, size_t size)
{
    struct hf_server *server = conn->server;
    int64_t began = conn->tls ? monotonic_ns() : 0;
    ssize_t done = hf_conn_read(conn, server->in, size);

    if (conn->tls)
        server->spent[server->serving] += (monotonic_ns() - began) / STEP_NS;
    return done;
}

/* Read from the socket until a request is complete. Returns true if there is a
 * request for the caller. */
static bool read_request(struct hf_conn *conn, struct hf_time now)
{
    struct hf_server *server = conn->server;
    const struct hf_http_limits *limits = &server->options.limits;
    const struct hf_http_message *request;
    size_t room = limits->head_bytes_max + limits->body_bytes_max;
    enum hf_http_got got;
    ssize_t done;

    if (room > sizeof(server->in))
        room = sizeof(server->in);
    if (conn->can_read)
        conn->pieces++;
    for (int reads = 0;; reads++) {
        got = hf_http_read(&conn->reader, &request);
        if (got == HF_HTTP_WHOLE)
            return deliver_request(conn, request, now);
        if (got == HF_HTTP_BAD) {
            server->count.refused++;
            hf_exchange_refuse(conn, conn->reader.status, conn->reader.why,
                               now);
            return false;
        }
        if (hf_http_reader_must_continue(&conn->reader))
            hf_exchange_continue(conn, now);
        if (!conn->can_read || conn->is_lost)
            break;
        if (reads == 2) {
            /* Continue later, so that one connection cannot starve the
             * others. */
            server->spent[server->serving] += 16;
            hf_conn_set_ready(conn);
            break;
        }
        conn->read_at = now;
        done = read_and_charge(conn, room);
        if (done == -EINTR) {
            hf_conn_set_ready(conn);
            break;
        }
        if (done == -EAGAIN) {
            conn->can_read = false;
            break;
        }
        if (done <= 0 ||
            hf_http_reader_add(&conn->reader, server->in, (size_t)done)) {
            hf_conn_close(conn);
            return false;
        }
        /* After a short read the socket is empty. epoll reports a new event
         * when more bytes arrive or the client closes. */
        if (!conn->tls && (size_t)done < room && !conn->is_hung_up)
            conn->can_read = false;
    }
    hf_conn_update_state(conn, now);
    if (server->is_draining && hf_http_reader_is_empty(&conn->reader))
        hf_conn_shut_down(conn, now);
    return false;
}

/* Read and discard what a client still sends after the last answer. */
static void discard_input(struct hf_conn *conn)
{
    ssize_t done = recv(conn->fd, conn->server->in, sizeof(conn->server->in),
                        MSG_DONTWAIT);

    if (done > 0)
        /* Read the rest later, so that other connections are served in
         * between. */
        hf_conn_set_ready(conn);
    else if (done == 0 || (errno != EAGAIN && errno != EINTR))
        hf_conn_close(conn);
}

/* Do the I/O that is possible on this connection. Returns true if there is a
 * new request for the caller. */
static bool serve_connection(struct hf_conn *conn, struct hf_time now)
{
    if (conn->state == HF_CONN_ENDING) {
        discard_input(conn);
        return false;
    }
    hf_conn_flush(conn, now);
    if (conn->is_lost)
        return false;
    if (conn->is_with_caller) {
        if (conn->is_hung_up)
            hf_conn_close(conn);
        return false;
    }
    if (hf_conn_unsent(conn) > 0)
        return false;
    if (conn->is_last) {
        hf_conn_shut_down(conn, now);
        return false;
    }
    return read_request(conn, now);
}

/* ---- the loop ----------------------------------------------------------- */

/* Fetch a batch of events from epoll, queue their connections for processing,
 * and accept new clients. */
static void poll_all(struct hf_server *server, struct hf_time now)
{
    struct epoll_event events[EVENTS_MAX];
    int count = epoll_wait(server->epoll, events, EVENTS_MAX, 0);

    server->polls = count < EVENTS_MAX ? TURN_POLLS : server->polls + 1;
    /* Handle the events of connections first. Accepting a client can close
     * another connection to make room, and the choice of that connection must
     * take these events into account. */
    for (int i = 0; i < count; i++) {
        struct hf_conn *conn = events[i].data.ptr;

        if (hf_is_listener(server, events[i].data.ptr))
            continue;
        if ((events[i].events & ~(uint32_t)EPOLLOUT) ||
            (conn->tls && hf_tls_conn_wants_write(conn->tls)))
            conn->can_read = true;
        if (events[i].events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR))
            conn->is_hung_up = true;
        /* Spend no handshake on a client that has gone. */
        if (conn->is_hung_up && conn->tls && !conn->has_asked)
            hf_conn_close(conn);
        else
            hf_conn_set_ready(conn);
    }
    for (int i = 0; i < count; i++)
        if (hf_is_listener(server, events[i].data.ptr))
            hf_listener_accept(server, events[i].data.ptr, now);
}

/* Enforce the time limits and the limit of buffered output, and resume
 * accepting clients if a pause in accepting is over. Returns true if the queues
 * of connections with work to do were empty before this call, and are not empty
 * now. */
static bool enforce_limits(struct hf_server *server, struct hf_time now)
{
    bool was_busy = hf_ready_any(server);

    close_timed_out(server, now);
    while (server->unsent > server->options.unsent_bytes_max &&
           server->states[HF_CONN_SENDING].first)
        hf_conn_shed(server->states[HF_CONN_SENDING].first, now);
    if (server->is_paused && hf_time_reached(server->resume_at, now)) {
        hf_listener_resume(server);
        poll_all(server, now);
    }
    return !was_busy && hf_ready_any(server);
}

struct hf_exchange *hf_server_next(struct hf_server *server, struct hf_time now)
{
    struct hf_conn *conn;

    if (server->gone)
        hf_conn_free(server->gone);
    server->gone = NULL;
    for (;;) {
        conn = hf_ready_next(server, now);
        if (!conn) {
            /* Poll before enforcing the time limits, so that a connection does
             * not time out although its data has arrived in time. */
            if (server->polls < TURN_POLLS) {
                poll_all(server, now);
            } else if (!enforce_limits(server, now)) {
                begin_turn(server);
                return NULL;
            }
        } else if (!conn->is_lost) {
            if (serve_connection(conn, now))
                return &conn->exchange;
        } else if (!conn->is_with_caller) {
            hf_conn_free(conn);
        } else {
            server->gone = conn;
            conn->exchange.event = HF_EXCHANGE_GONE;
            return &conn->exchange;
        }
    }
}
