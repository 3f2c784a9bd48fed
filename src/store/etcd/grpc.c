/* SPDX-License-Identifier: Apache-2.0 */
#include "store/etcd/grpc.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "store/etcd/h2.h"

enum { OUT_SIZE = 65536, IN_SIZE = 65536, RETRY_MS = 100, RETRY_MAX_MS = 2000 };

/* A write through a follower whose leader has died is answered after 7 s, and
 * by then another member could have executed the next one. */
#define CALL_LIMIT hf_span_ms(4000)
/* An election takes up to this long. If answers were quick until now, it is
 * more likely that the member is cut off than that the cluster is slow. */
#define QUICK_LIMIT hf_span_ms(2000)
#define SLOW_FOR hf_span_ms(10000)
/* For the first round after a failure: the next member may be the dead one. */
#define RECONNECT_LIMIT hf_span_ms(500)
#define CONNECT_LIMIT hf_span_ms(2000)
/* etcd cuts clients that ping more often than every 5 s. */
#define PING_AFTER hf_span_ms(10000)
#define PONG_LIMIT hf_span_ms(5000)

enum grpc_state { WAITING, CONNECTING, UP, ENDING };

struct hf_grpc {
    struct hf_endpoints endpoints;
    size_t endpoint; /* that is used or tried */
    struct hf_connection_tls *tls;
    bool borrows_tls;
    int epoll;

    enum grpc_state state;
    struct hf_connection connection;
    struct hf_h2 *h2;
    uint64_t generation;       /* the number of the newest one */
    unsigned int failures;     /* in a row */
    struct hf_time until;      /* WAITING: try again; CONNECTING: give up */
    struct hf_time heard;      /* when something arrived */
    struct hf_time pinged;     /* if since then */
    struct hf_time slow_until; /* calls get the whole CALL_LIMIT */
    bool has_pinged;
    bool can_read;
    bool can_write;
    bool has_new; /* something was added that may have to be sent */
    char why[400];
    char *token;

    struct hf_rpc *calls; /* in the order of their start */
    struct hf_rpc **calls_end;
    struct hf_rpc *ready;
    struct hf_rpc **ready_end;

    char out[OUT_SIZE]; /* for the server; the first `sent` bytes are gone */
    size_t out_size;
    size_t sent;
    uint8_t in[IN_SIZE];
};

/* ---- lists --------------------------------------------------------------- */

static void call_append(struct hf_grpc *grpc, struct hf_rpc *call)
{
    call->next = NULL;
    call->link = grpc->calls_end;
    *grpc->calls_end = call;
    grpc->calls_end = &call->next;
}

static void call_remove(struct hf_grpc *grpc, struct hf_rpc *call)
{
    if (!call->link)
        return;
    *call->link = call->next;
    if (call->next)
        call->next->link = call->link;
    else
        grpc->calls_end = call->link;
    call->link = NULL;
}

void hf_grpc_heard(struct hf_grpc *grpc, struct hf_rpc *call)
{
    if (call->is_ready)
        return;
    call->is_ready = true;
    call->next_ready = NULL;
    *grpc->ready_end = call;
    grpc->ready_end = &call->next_ready;
}

static struct hf_rpc *take_ready(struct hf_grpc *grpc)
{
    struct hf_rpc *call = grpc->ready;

    if (!call)
        return NULL;
    grpc->ready = call->next_ready;
    if (!grpc->ready)
        grpc->ready_end = &grpc->ready;
    call->is_ready = false;
    if (call->end != HF_RPC_OPEN)
        call_remove(grpc, call);
    return call;
}

/* ---- connections --------------------------------------------------------- */

static void disconnect(struct hf_grpc *grpc)
{
    hf_h2_free(grpc->h2);
    grpc->h2 = NULL;
    hf_connection_close(&grpc->connection);
    grpc->out_size = grpc->sent = 0;
    for (struct hf_rpc *call = grpc->calls; call; call = call->next) {
        if (call->end != HF_RPC_OPEN)
            continue;
        call->stream = -1;
        if (!call->why[0])
            snprintf(call->why, sizeof(call->why), "%.255s", grpc->why);
        hf_rpc_close(call, false);
        hf_grpc_heard(grpc, call);
    }
}

/* Go on with the next member; after a whole round without success, later. */
static void fail(struct hf_grpc *grpc, const char *why, struct hf_time now)
{
    int64_t pause = 0;

    snprintf(grpc->why, sizeof(grpc->why), "etcd at %s: %s",
             grpc->endpoints.at[grpc->endpoint].authority, why);
    disconnect(grpc);
    grpc->endpoint = (grpc->endpoint + 1) % grpc->endpoints.count;
    if (++grpc->failures >= grpc->endpoints.count) {
        unsigned int rounds = grpc->failures / (unsigned)grpc->endpoints.count;

        pause = rounds > 5 ? RETRY_MAX_MS : RETRY_MS << (rounds - 1);
    }
    grpc->state = WAITING;
    grpc->until = hf_time_add(now, hf_span_ms(pause));
}

static void fail_errno(struct hf_grpc *grpc, int errnum, struct hf_time now)
{
    fail(grpc, errnum ? strerror(errnum) : "the connection was closed", now);
}

static void connect_next(struct hf_grpc *grpc, struct hf_time now)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLET};
    int status = hf_connection_open(
        &grpc->connection, &grpc->endpoints.at[grpc->endpoint], grpc->tls);

    if (!status &&
        epoll_ctl(grpc->epoll, EPOLL_CTL_ADD, grpc->connection.fd, &event))
        status = -errno;
    if (status) {
        fail_errno(grpc, -status, now);
        return;
    }
    grpc->state = CONNECTING;
    grpc->until = hf_time_add(now, grpc->failures && grpc->failures <
                                                         grpc->endpoints.count
                                       ? RECONNECT_LIMIT
                                       : CONNECT_LIMIT);
    grpc->can_read = grpc->can_write = false;
}

static void connected(struct hf_grpc *grpc, struct hf_time now)
{
    char why[300] = "";
    int status = hf_connection_ready(&grpc->connection, why, sizeof(why));

    if (status == -EAGAIN)
        return;
    if (status) {
        if (why[0])
            fail(grpc, why, now);
        else
            fail_errno(grpc, -status, now);
        return;
    }
    grpc->h2 = hf_h2_new(grpc, grpc->endpoints.at[grpc->endpoint].authority,
                         grpc->endpoints.is_https);
    if (!grpc->h2) {
        fail(grpc, "no memory for a connection", now);
        return;
    }
    grpc->state = UP;
    grpc->generation++;
    grpc->heard = now;
    grpc->has_pinged = false;
    grpc->can_read = grpc->can_write = true;
}

/* ---- bytes --------------------------------------------------------------- */

/* Fill `out` with what HTTP/2 has to say. */
static bool gather(struct hf_grpc *grpc)
{
    const uint8_t *data;
    ssize_t size;

    if (grpc->sent < grpc->out_size)
        return true;
    grpc->sent = grpc->out_size = 0;
    /* One frame has 16 KB at most, and its head. */
    while (OUT_SIZE - grpc->out_size > 20000) {
        size = hf_h2_give(grpc->h2, &data);
        if (size <= 0)
            return !size;
        hf_assert((size_t)size <= OUT_SIZE - grpc->out_size);
        memcpy(grpc->out + grpc->out_size, data, (size_t)size);
        grpc->out_size += (size_t)size;
    }
    return true;
}

static void flush(struct hf_grpc *grpc, struct hf_time now)
{
    while (grpc->h2 && grpc->can_write) {
        ssize_t put;

        if (!gather(grpc)) {
            fail(grpc, "an error in HTTP/2", now);
            return;
        }
        if (grpc->sent == grpc->out_size) {
            grpc->has_new = false;
            return;
        }
        put = hf_connection_write(&grpc->connection, grpc->out + grpc->sent,
                                  grpc->out_size - grpc->sent);
        if (put >= 0)
            grpc->sent += (size_t)put;
        else if (put == -EAGAIN)
            grpc->can_write = false;
        else
            fail_errno(grpc, (int)-put, now);
    }
}

static void receive(struct hf_grpc *grpc, struct hf_time now)
{
    while (grpc->h2 && grpc->can_read) {
        ssize_t got =
            hf_connection_read(&grpc->connection, grpc->in, sizeof(grpc->in));

        if (got == -EAGAIN) {
            grpc->can_read = false;
        } else if (got <= 0) {
            fail_errno(grpc, (int)-got, now);
        } else if (!hf_h2_take(grpc->h2, grpc->in, (size_t)got)) {
            fail(grpc, "an error in HTTP/2", now);
        } else {
            grpc->heard = now;
            grpc->has_pinged = false;
            grpc->failures = 0;
        }
    }
}

/* ---- time ---------------------------------------------------------------- */

/* The oldest call that has a time limit. */
static struct hf_rpc *oldest(const struct hf_grpc *grpc)
{
    struct hf_rpc *call = grpc->calls;

    while (call && (call->is_stream || call->end != HF_RPC_OPEN))
        call = call->next;
    return call;
}

static struct hf_time ping_at(const struct hf_grpc *grpc)
{
    return grpc->has_pinged ? hf_time_add(grpc->pinged, PONG_LIMIT)
                            : hf_time_add(grpc->heard, PING_AFTER);
}

static void check_times(struct hf_grpc *grpc, struct hf_time now)
{
    const struct hf_rpc *call = oldest(grpc);

    if (call && hf_time_reached(call->until, now)) {
        grpc->slow_until = hf_time_add(now, SLOW_FOR);
        fail(grpc, "no answer in time", now);
    } else if (grpc->state == ENDING && !call) {
        fail(grpc, "the server is going away", now);
    } else if (grpc->h2 && hf_time_reached(ping_at(grpc), now)) {
        if (grpc->has_pinged) {
            fail(grpc, "it does not answer a ping", now);
            return;
        }
        hf_h2_ping(grpc->h2);
        grpc->has_pinged = true;
        grpc->pinged = now;
        flush(grpc, now);
    }
}

struct hf_time hf_grpc_wake_at(const struct hf_grpc *grpc)
{
    const struct hf_rpc *call = oldest(grpc);
    struct hf_time at = grpc->until;

    if (grpc->ready || (grpc->h2 && grpc->can_write && grpc->has_new))
        return (struct hf_time){0};
    if (grpc->h2)
        at = ping_at(grpc);
    return call ? hf_time_min(at, call->until) : at;
}

/* ---- the handle ---------------------------------------------------------- */

static void look(struct hf_grpc *grpc, struct hf_time now)
{
    struct epoll_event event;

    if (epoll_wait(grpc->epoll, &event, 1, 0) == 1) {
        grpc->can_read = true;
        grpc->can_write = true;
    }
    if (grpc->state == WAITING && hf_time_reached(grpc->until, now))
        connect_next(grpc, now);
    if (grpc->state == CONNECTING) {
        connected(grpc, now);
        if (grpc->state == CONNECTING && hf_time_reached(grpc->until, now))
            fail(grpc, "no connection in time", now);
    }
    flush(grpc, now);
    receive(grpc, now);
    flush(grpc, now); /* what HTTP/2 answers by itself */
    if (grpc->state == UP && hf_h2_is_ending(grpc->h2))
        grpc->state = ENDING;
    check_times(grpc, now);
}

struct hf_rpc *hf_grpc_next(struct hf_grpc *grpc, struct hf_time now)
{
    if (!grpc->ready)
        look(grpc, now);
    return take_ready(grpc);
}

struct hf_grpc *hf_grpc_new(const struct hf_endpoints *endpoints,
                            struct hf_connection_tls *tls)
{
    struct hf_grpc *grpc = calloc(1, sizeof(*grpc));

    if (!grpc) {
        hf_connection_tls_free(tls);
        return NULL;
    }
    grpc->endpoints = *endpoints;
    grpc->tls = tls;
    grpc->connection.fd = -1;
    grpc->calls_end = &grpc->calls;
    grpc->ready_end = &grpc->ready;
    grpc->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (grpc->epoll >= 0)
        return grpc;
    hf_grpc_close(grpc);
    return NULL;
}

size_t hf_grpc_endpoint_count(const struct hf_grpc *grpc)
{
    return grpc->endpoints.count;
}

struct hf_grpc *hf_grpc_beside(const struct hf_grpc *grpc, size_t endpoint)
{
    struct epoll_event event = {.events = EPOLLIN};
    struct hf_grpc *other = hf_grpc_new(&grpc->endpoints, NULL);

    if (!other)
        return NULL;
    other->endpoints.at[0] = grpc->endpoints.at[endpoint];
    other->endpoints.count = 1;
    other->tls = grpc->tls;
    other->borrows_tls = true;
    if (hf_grpc_set_token(other, grpc->token ? grpc->token : "") &&
        !epoll_ctl(grpc->epoll, EPOLL_CTL_ADD, other->epoll, &event))
        return other;
    hf_grpc_close(other);
    return NULL;
}

void hf_grpc_close(struct hf_grpc *grpc)
{
    hf_h2_free(grpc->h2);
    hf_connection_close(&grpc->connection);
    if (!grpc->borrows_tls)
        hf_connection_tls_free(grpc->tls);
    if (grpc->epoll >= 0)
        (void)close(grpc->epoll);
    free(grpc->token);
    free(grpc);
}

uint64_t hf_grpc_connection(const struct hf_grpc *grpc)
{
    return grpc->state == UP ? grpc->generation : 0;
}

const char *hf_grpc_member(const struct hf_grpc *grpc)
{
    return grpc->endpoints.at[grpc->endpoint].authority;
}

const char *hf_grpc_why(const struct hf_grpc *grpc)
{
    return grpc->why;
}

void hf_grpc_leave(struct hf_grpc *grpc, const char *why, struct hf_time now)
{
    if (!grpc->h2)
        return;
    fail(grpc, why, now);
    /* All members may give the same bad answer at once, again and again. */
    if (hf_time_reached(grpc->until, now))
        grpc->until = hf_time_add(now, hf_span_ms(RETRY_MS));
}

bool hf_grpc_set_token(struct hf_grpc *grpc, const char *token)
{
    free(grpc->token);
    grpc->token = strdup(token);
    return grpc->token != NULL;
}

int hf_grpc_fd(const struct hf_grpc *grpc)
{
    return grpc->epoll;
}

/* ---- calls --------------------------------------------------------------- */

void hf_grpc_start(struct hf_grpc *grpc, struct hf_rpc *call,
                   struct hf_time now)
{
    bool is_quick =
        grpc->endpoints.count > 1 && hf_time_reached(grpc->slow_until, now);

    if (!call->is_stream)
        call->until = hf_time_add(now, is_quick ? QUICK_LIMIT : CALL_LIMIT);
    call_append(grpc, call);
    grpc->has_new = true;
    if (grpc->state == UP && !call->out.failed &&
        hf_h2_start(grpc->h2, call, grpc->token ? grpc->token : ""))
        return;
    snprintf(call->why, sizeof(call->why), "%.255s",
             call->out.failed ? "the request is too long" : grpc->why);
    hf_rpc_close(call, true);
    hf_grpc_heard(grpc, call);
}

void hf_grpc_send(struct hf_grpc *grpc, struct hf_rpc *call)
{
    grpc->has_new = true;
    if (grpc->h2)
        hf_h2_resume(grpc->h2, call);
}

struct hf_rpc *hf_grpc_any(const struct hf_grpc *grpc)
{
    return grpc->calls;
}

void hf_grpc_cancel(struct hf_grpc *grpc, struct hf_rpc *call)
{
    struct hf_rpc **link = &grpc->ready;

    grpc->has_new = true;
    if (grpc->h2)
        hf_h2_cancel(grpc->h2, call);
    call_remove(grpc, call);
    if (!call->is_ready)
        return;
    while (*link != call)
        link = &(*link)->next_ready;
    *link = call->next_ready;
    if (!*link)
        grpc->ready_end = link;
    call->is_ready = false;
}
