/* SPDX-License-Identifier: Apache-2.0 */
#include "arbiter/net/server.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "arbiter/net/conn.h"

/* One turn, until hf_server_next returns NULL, is some 10 ms at most. */
enum {
    EVENTS_MAX = 128,
    TURN_POLLS = 16,
    TURN_STEPS = 1024,
    HANDSHAKE_STEPS = 128
};

/* After the last answer, a client has this time to close the connection. */
#define ENDING_LIMIT hf_span_ms(2000)

void hf_server_options_init(struct hf_server_options *options)
{
    *options = (struct hf_server_options){
        /* Envoy limits all headers to 60 KiB, but real ones have under 4. */
        .limits = {.head_bytes_max = 16384, .body_bytes_max = 65536},
        .connections_max = 10000,
        .connections_reserve = 1000,
        .unsent_bytes_max = HF_OUT_MAX,
        /* For a TLS handshake on a slow line: longer than clients wait. */
        .request_limit = hf_span_ms(30000),
        /* Longer than renewals are apart, so that each holder keeps its
         * connection. */
        .idle_limit = hf_span_ms(120000),
        .send_limit = hf_span_ms(15000),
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

/* Take the first connection that has something to do, while its rank has some
 * of this turn left. */
static struct hf_conn *next_ready(struct hf_server *server)
{
    for (int rank = 0; rank < HF_RANKS; rank++) {
        struct hf_conn_list *list = &server->ready[rank];
        struct hf_conn *conn = list->first;

        if (!conn || server->spent[rank] >= TURN_STEPS)
            continue;
        server->spent[rank] += conn->tls && !conn->has_asked && !conn->is_lost
                                   ? HANDSHAKE_STEPS
                                   : 1;
        list->first = conn->next_ready;
        if (!list->first)
            list->last = NULL;
        conn->is_ready = false;
        return conn;
    }
    return NULL;
}

static bool has_ready(const struct hf_server *server)
{
    return server->ready[HF_RANK_KNOWN].first ||
           server->ready[HF_RANK_NEW].first ||
           server->ready[HF_RANK_CROWD].first;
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
            hf_conn_lose(server->states[state].first);
    for (begin_turn(server); has_ready(server); begin_turn(server))
        hf_conn_free(next_ready(server));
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

static struct hf_span limit_of(const struct hf_server *server,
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
    return HF_SPAN_FOREVER;
}

/* When the time of the first connection there is over. */
static struct hf_time end_of(const struct hf_server *server,
                             enum hf_conn_state state)
{
    const struct hf_conn *first = server->states[state].first;

    return first ? hf_time_add(first->since, limit_of(server, state))
                 : HF_TIME_NEVER;
}

struct hf_time hf_server_wake_at(const struct hf_server *server)
{
    struct hf_time at = server->is_paused ? server->resume_at : HF_TIME_NEVER;

    if (has_ready(server))
        return (struct hf_time){0};
    for (int state = 0; state < HF_CONN_STATES; state++)
        at = hf_time_min(at, end_of(server, state));
    return at;
}

static void end_late(struct hf_server *server, struct hf_time now)
{
    for (int state = 0; state < HF_CONN_STATES; state++)
        while (hf_time_reached(end_of(server, state), now)) {
            struct hf_conn *conn = server->states[state].first;

            if (state != HF_CONN_ENDING && state != HF_CONN_IDLE)
                server->count.late++;
            if (state == HF_CONN_RECEIVING &&
                !hf_http_reader_is_empty(&conn->reader))
                hf_exchange_refuse(conn, 408, "the request took too long", now);
            if (server->states[state].first != conn)
                continue;
            if (state == HF_CONN_RECEIVING && conn->is_last)
                hf_conn_end(conn, now);
            else
                hf_conn_lose(conn);
        }
}

/* ---- too many ----------------------------------------------------------- */

void hf_server_drain(struct hf_server *server, struct hf_time now)
{
    static const enum hf_conn_state states[] = {HF_CONN_IDLE,
                                                HF_CONN_RECEIVING};

    server->is_draining = true;
    hf_listener_empty_all(server, now);
    hf_listener_close_all(server);
    /* See whether a request has just arrived; if not, `receive` closes. */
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
           !has_ready(server);
}

/* ---- one connection ----------------------------------------------------- */

/* Hand a complete request to the caller. */
static bool ask(struct hf_conn *conn, const struct hf_http_message *request,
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
            hf_conn_lose(conn);
            return false;
        }
        conn->is_known = true;
    }
    /* Or a stolen certificate would count for as long as its connection is
     * kept. This request is served, since a proxy could not repeat it. */
    if (conn->peer.expires && conn->peer.expires <= time(NULL))
        conn->is_last = true;
    conn->server->count.requests++;
    conn->server->newcomers[conn->peer.source] -= !conn->has_asked;
    conn->has_asked = conn->is_with_caller = true;
    conn->exchange.request = request;
    conn->exchange.asked_at = now;
    conn->exchange.news = HF_EXCHANGE_REQUEST;
    hf_conn_settle(conn, now);
    /* If the client has left already, that is the next news. */
    if (conn->is_hung_up)
        hf_conn_set_ready(conn);
    return true;
}

/* Read until there is a request. */
static bool receive(struct hf_conn *conn, struct hf_time now)
{
    struct hf_server *server = conn->server;
    const struct hf_http_limits *limits = &server->options.limits;
    const struct hf_http_message *request;
    size_t room = limits->head_bytes_max + limits->body_bytes_max;
    enum hf_http_got got;
    ssize_t done;

    if (room > sizeof(server->in))
        room = sizeof(server->in);
    for (int reads = 0;; reads++) {
        got = hf_http_read(&conn->reader, &request);
        if (got == HF_HTTP_WHOLE)
            return ask(conn, request, now);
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
        if (reads == 2) { /* others have their turn in between */
            server->spent[HF_RANK_KNOWN] += 16;
            hf_conn_set_ready(conn);
            break;
        }
        done = hf_conn_read(conn, server->in, room);
        if (done == -EAGAIN) {
            conn->can_read = false;
            break;
        }
        if (done <= 0 ||
            hf_http_reader_add(&conn->reader, server->in, (size_t)done)) {
            hf_conn_lose(conn);
            return false;
        }
        /* A short read means that the socket is empty. More bytes, or the end,
         * are a new event. */
        if (!conn->tls && (size_t)done < room && !conn->is_hung_up)
            conn->can_read = false;
    }
    hf_conn_settle(conn, now);
    if (server->is_draining && hf_http_reader_is_empty(&conn->reader))
        hf_conn_end(conn, now);
    return false;
}

/* Throw away what a client still sends after the last answer. */
static void discard(struct hf_conn *conn)
{
    ssize_t done = recv(conn->fd, conn->server->in, sizeof(conn->server->in),
                        MSG_DONTWAIT);

    if (done > 0)
        hf_conn_set_ready(conn); /* others have their turn in between */
    else if (done == 0 || (errno != EAGAIN && errno != EINTR))
        hf_conn_lose(conn);
}

/* Do what is possible. Returns whether there is news for the caller. */
static bool run(struct hf_conn *conn, struct hf_time now)
{
    if (conn->state == HF_CONN_ENDING) {
        discard(conn);
        return false;
    }
    hf_conn_flush(conn, now);
    if (conn->is_lost)
        return false;
    if (conn->is_with_caller) {
        if (conn->is_hung_up)
            hf_conn_lose(conn);
        return false;
    }
    if (hf_conn_unsent(conn) > 0)
        return false;
    if (conn->is_last) {
        hf_conn_end(conn, now);
        return false;
    }
    return receive(conn, now);
}

/* ---- the loop ----------------------------------------------------------- */

/* Ask the kernel what has happened. */
static void poll_all(struct hf_server *server, struct hf_time now)
{
    struct epoll_event events[EVENTS_MAX];
    int count = epoll_wait(server->epoll, events, EVENTS_MAX, 0);

    server->polls = count < EVENTS_MAX ? TURN_POLLS : server->polls + 1;
    /* Nothing may be freed before all events were seen. */
    for (int i = 0; i < count; i++) {
        struct hf_conn *conn = events[i].data.ptr;

        if (hf_listener_is_one(server, events[i].data.ptr))
            continue;
        if (events[i].events & ~(uint32_t)EPOLLOUT)
            conn->can_read = true;
        if (events[i].events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR))
            conn->is_hung_up = true;
        hf_conn_set_ready(conn);
    }
    for (int i = 0; i < count; i++)
        if (hf_listener_is_one(server, events[i].data.ptr))
            hf_listener_accept(server, events[i].data.ptr, now);
}

/* Do what is due at this time. Returns whether that gave us something to do. */
static bool pass_time(struct hf_server *server, struct hf_time now)
{
    bool was_busy = has_ready(server);

    end_late(server, now);
    while (server->unsent > server->options.unsent_bytes_max &&
           server->states[HF_CONN_SENDING].first)
        hf_conn_shed(server->states[HF_CONN_SENDING].first, now);
    if (server->is_paused && hf_time_reached(server->resume_at, now)) {
        hf_listener_resume(server);
        poll_all(server, now);
    }
    return !was_busy && has_ready(server);
}

struct hf_exchange *hf_server_next(struct hf_server *server, struct hf_time now)
{
    struct hf_conn *conn;

    if (server->gone)
        hf_conn_free(server->gone);
    server->gone = NULL;
    for (;;) {
        conn = next_ready(server);
        if (!conn) {
            /* First hear the clients: one may have done its part in time. */
            if (server->polls < TURN_POLLS) {
                poll_all(server, now);
            } else if (!pass_time(server, now)) {
                begin_turn(server);
                return NULL;
            }
        } else if (!conn->is_lost) {
            if (run(conn, now))
                return &conn->exchange;
        } else if (!conn->is_with_caller) {
            hf_conn_free(conn);
        } else {
            server->gone = conn;
            conn->exchange.news = HF_EXCHANGE_GONE;
            return &conn->exchange;
        }
    }
}
