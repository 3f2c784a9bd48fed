/* SPDX-License-Identifier: Apache-2.0 */
#include "store/etcd/grpc.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/retry.h"
#include "store/etcd/grpc_state.h"
#include "store/etcd/h2.h"
#include "store/etcd/resolver.h"

enum { RETRY_MS = 100 };

/* Last resorts. etcd itself gives up a call after 7 s, unless it is tuned. */
#define CALL_LIMIT hf_span_ms(30000)
#define CONNECT_LIMIT hf_span_ms(10000)
/* For hf_grpc_beside. No request fails if these run out. */
#define SIDE_CALL_LIMIT hf_span_ms(4000)
#define SIDE_CONNECT_LIMIT hf_span_ms(2000)
/* etcd cuts clients that ping more often than every 5 s. */
#define PING_AFTER hf_span_ms(10000)
#define PONG_LIMIT hf_span_ms(5000)

/* The allowed moves. */
#define TO(state) (1U << (state))
static const unsigned int moves[] = {
    [WAITING] = TO(CONNECTING),
    [CONNECTING] = TO(UP) | TO(WAITING),
    [UP] = TO(ENDING) | TO(WAITING),
    [ENDING] = TO(WAITING),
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

struct hf_rpc *hf_grpc_take_ready(struct hf_grpc *grpc)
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

static void move(struct hf_grpc *grpc, enum grpc_state to)
{
    hf_assert(moves[grpc->state] & TO(to));
    hf_assert((grpc->h2 != NULL) == (to == UP || to == ENDING));
    grpc->state = to;
}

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
void hf_grpc_fail(struct hf_grpc *grpc, const char *why, struct hf_time now)
{
    size_t count = grpc->endpoints.count;
    uint64_t seed = (uint64_t)now.ns;
    struct hf_span pause = {0};

    hf_endpoint_describe(&grpc->member, why, grpc->why, sizeof(grpc->why));
    disconnect(grpc);
    if (!grpc->is_side)
        hf_resolver_refresh(grpc->resolver);
    if (++grpc->failures % count == 0)
        pause = hf_retry_backoff(grpc->failures / count, &seed);
    move(grpc, WAITING);
    grpc->until = hf_time_add(now, pause);
}

static void fail_errno(struct hf_grpc *grpc, int errnum, struct hf_time now)
{
    char why[200];

    hf_connection_explain(&grpc->connection, errnum, why, sizeof(why));
    hf_grpc_fail(grpc, why, now);
}

static void connect_next(struct hf_grpc *grpc, struct hf_time now)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLET};
    int status;

    move(grpc, CONNECTING);
    grpc->member =
        grpc->endpoints.at[grpc->next_endpoint++ % grpc->endpoints.count];
    if (!grpc->member.address_size) {
        hf_grpc_fail(grpc, "cannot look up the name", now);
        return;
    }
    status = hf_connection_open(&grpc->connection, &grpc->member, grpc->tls);
    if (!status &&
        epoll_ctl(grpc->epoll, EPOLL_CTL_ADD, grpc->connection.fd, &event))
        status = -errno;
    if (status) {
        fail_errno(grpc, -status, now);
        return;
    }
    grpc->until =
        hf_time_add(now, grpc->is_side ? SIDE_CONNECT_LIMIT : CONNECT_LIMIT);
    grpc->progress = now;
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
            hf_grpc_fail(grpc, why, now);
        else
            fail_errno(grpc, -status, now);
        return;
    }
    grpc->h2 =
        hf_h2_new(grpc, grpc->member.authority, grpc->endpoints.is_https);
    if (!grpc->h2) {
        hf_grpc_fail(grpc, "no memory for a connection", now);
        return;
    }
    move(grpc, UP);
    grpc->generation++;
    grpc->term = 0;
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
            hf_grpc_fail(grpc, "an error in HTTP/2", now);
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
            hf_grpc_fail(grpc, "an error in HTTP/2", now);
        } else {
            grpc->heard = now;
            grpc->has_pinged = false;
            grpc->failures = 0;
        }
    }
}

/* ---- time ---------------------------------------------------------------- */

struct hf_rpc *hf_grpc_oldest(const struct hf_grpc *grpc)
{
    struct hf_rpc *call = grpc->calls;

    while (call && (call->is_stream || call->end != HF_RPC_OPEN))
        call = call->next;
    return call;
}

static struct hf_time ping_at(const struct hf_grpc *grpc)
{
    /* While calls are open, grpc_failover.c tells slow from dead. */
    struct hf_span limit = hf_grpc_oldest(grpc) ? CALL_LIMIT : PONG_LIMIT;

    return grpc->has_pinged ? hf_time_add(grpc->pinged, limit)
                            : hf_time_add(grpc->heard, PING_AFTER);
}

/* A write that went to the old leader would be answered only after 7 s. */
bool hf_grpc_has_new_leader(const struct hf_grpc *grpc,
                            const struct hf_rpc *call)
{
    return call->term && call->term < grpc->term;
}

static struct hf_time limit_of(const struct hf_grpc *grpc,
                               const struct hf_rpc *call)
{
    if (hf_grpc_has_new_leader(grpc, call))
        return hf_time_add(hf_time_add(call->started, OVERDUE), grpc->slowest);
    return hf_time_add(call->started,
                       grpc->is_side ? SIDE_CALL_LIMIT : CALL_LIMIT);
}

/* End one call as lost. The others, and the connection, go on. */
static void give_up(struct hf_grpc *grpc, struct hf_rpc *call)
{
    hf_endpoint_describe(&grpc->member,
                         hf_grpc_has_new_leader(grpc, call)
                             ? "the leader changed before it answered"
                             : "no answer in time",
                         call->why, sizeof(call->why));
    hf_h2_cancel(grpc->h2, call);
    grpc->has_new = true;
    hf_rpc_close(call, false);
    hf_grpc_heard(grpc, call);
}

static void check_times(struct hf_grpc *grpc, struct hf_time now)
{
    struct hf_rpc *call = hf_grpc_oldest(grpc);

    if (call && hf_time_reached(limit_of(grpc, call), now)) {
        give_up(grpc, call);
    } else if (grpc->state == ENDING && !call) {
        hf_grpc_fail(grpc, "the connection takes no more calls", now);
    } else if (grpc->h2 && hf_time_reached(ping_at(grpc), now)) {
        if (grpc->has_pinged) {
            hf_grpc_fail(grpc, "it does not answer a ping", now);
            return;
        }
        hf_h2_ping(grpc->h2);
        grpc->has_pinged = true;
        grpc->pinged = now;
        flush(grpc, now);
    }
}

struct hf_time hf_grpc_step_at(const struct hf_grpc *grpc)
{
    const struct hf_rpc *call = hf_grpc_oldest(grpc);
    struct hf_time at = grpc->until;

    if (grpc->ready || (grpc->h2 && grpc->can_write && grpc->has_new))
        return (struct hf_time){0};
    if (grpc->h2)
        at = ping_at(grpc);
    return call ? hf_time_min(at, limit_of(grpc, call)) : at;
}

void hf_grpc_step(struct hf_grpc *grpc, struct hf_time now)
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
            hf_grpc_fail(grpc, "no connection in time", now);
    }
    flush(grpc, now);
    receive(grpc, now);
    flush(grpc, now); /* what HTTP/2 answers by itself */
    if (grpc->state == UP && hf_h2_is_ending(grpc->h2))
        move(grpc, ENDING);
    check_times(grpc, now);
}

/* ---- the handle ---------------------------------------------------------- */

static struct hf_grpc *new_handle(const struct hf_endpoint_list *endpoints)
{
    struct hf_grpc *grpc = calloc(1, sizeof(*grpc));

    if (!grpc)
        return NULL;
    grpc->endpoints = *endpoints;
    grpc->connection.fd = -1;
    grpc->calls_end = &grpc->calls;
    grpc->ready_end = &grpc->ready;
    grpc->probe_key = "/";
    hf_rpc_init(&grpc->probe, "", false);
    grpc->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (grpc->epoll >= 0)
        return grpc;
    free(grpc);
    return NULL;
}

struct hf_grpc *hf_grpc_new(const struct hf_endpoint_list *endpoints,
                            struct hf_connection_tls *tls)
{
    struct hf_grpc *grpc = new_handle(endpoints);

    if (!grpc) {
        hf_connection_tls_free(tls);
        return NULL;
    }
    grpc->tls = tls;
    grpc->resolver = hf_resolver_new(endpoints, grpc->epoll);
    if (grpc->resolver)
        return grpc;
    hf_grpc_close(grpc);
    return NULL;
}

void hf_grpc_set_probe_key(struct hf_grpc *grpc, const char *key)
{
    grpc->probe_key = key;
}

enum hf_err hf_grpc_reload(struct hf_grpc *grpc, struct hf_error *error)
{
    hf_resolver_refresh(grpc->resolver);
    return grpc->tls ? hf_connection_tls_reload(grpc->tls, error) : HF_ERR_OK;
}

int64_t hf_grpc_certificate_expires(const struct hf_grpc *grpc)
{
    return grpc->tls ? hf_connection_tls_expires(grpc->tls) : 0;
}

size_t hf_grpc_endpoint_count(const struct hf_grpc *grpc)
{
    return grpc->endpoints.count;
}

struct hf_grpc *hf_grpc_beside(const struct hf_grpc *grpc, size_t endpoint)
{
    struct epoll_event event = {.events = EPOLLIN};
    struct hf_grpc *other = new_handle(&grpc->endpoints);

    if (!other)
        return NULL;
    other->endpoints.at[0] = grpc->endpoints.at[endpoint];
    other->endpoints.count = 1;
    other->tls = grpc->tls;
    other->is_side = true;
    other->probe_key = grpc->probe_key;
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
    hf_grpc_stop_search(&grpc->search);
    hf_resolver_free(grpc->resolver);
    hf_rpc_clear(&grpc->probe);
    if (!grpc->is_side)
        hf_connection_tls_free(grpc->tls);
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
    return grpc->member.authority;
}

const char *hf_grpc_why(const struct hf_grpc *grpc)
{
    return grpc->why;
}

void hf_grpc_leave(struct hf_grpc *grpc, const char *why, struct hf_time now)
{
    if (!grpc->h2)
        return;
    hf_grpc_fail(grpc, why, now);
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
    call->started = now;
    call->term = grpc->term;
    call_append(grpc, call);
    grpc->has_new = true;
    if (grpc->state == UP && !call->out.failed) {
        if (hf_h2_start(grpc->h2, call, grpc->token ? grpc->token : ""))
            return;
        move(grpc, ENDING); /* the stream ids are used up after 2^30 calls */
    }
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
    return grpc->calls == &grpc->probe ? grpc->probe.next : grpc->calls;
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
