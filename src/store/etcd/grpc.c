/* SPDX-License-Identifier: Apache-2.0 */
#include "store/etcd/grpc.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/retry.h"
#include "store/etcd/h2.h"
#include "store/etcd/resolver.h"
#include "store/etcd/state.h"

enum { OUT_SIZE = 65536, IN_SIZE = 65536, RETRY_MS = 100 };

/* From this age of a call on, the member is probed. */
#define OVERDUE hf_span_ms(500)
#define CHECK_EVERY hf_span_ms(50)
#define PROBE_EVERY hf_span_ms(200)
/* An election takes up to this long. No member is left sooner for another. */
#define PATIENCE hf_span_ms(2000)
/* The slowest call of this period adds to PATIENCE, up to SLOWEST_MAX. */
#define SLOWEST_FOR hf_span_ms(10000)
#define SLOWEST_MAX hf_span_ms(6000)
/* Last resorts. etcd itself gives up a call after 7 s, unless it is tuned. */
#define CALL_LIMIT hf_span_ms(30000)
#define CONNECT_LIMIT hf_span_ms(10000)
/* For hf_grpc_beside. No request fails if these run out. */
#define SIDE_CALL_LIMIT hf_span_ms(4000)
#define SIDE_CONNECT_LIMIT hf_span_ms(2000)
/* etcd cuts clients that ping more often than every 5 s. */
#define PING_AFTER hf_span_ms(10000)
#define PONG_LIMIT hf_span_ms(5000)

enum grpc_state {
    WAITING,    /* for the next attempt */
    CONNECTING, /* TCP, then TLS */
    UP,
    ENDING /* after GOAWAY: open calls finish, and no new one starts */
};

/* The allowed moves. */
#define TO(state) (1U << (state))
static const unsigned int moves[] = {
    [WAITING] = TO(CONNECTING),
    [CONNECTING] = TO(UP) | TO(WAITING),
    [UP] = TO(ENDING) | TO(WAITING),
    [ENDING] = TO(WAITING),
};

/* While the member makes no progress, each address is probed beside it. */
struct search {
    struct hf_grpc *sides[HF_ENDPOINTS_MAX];
    size_t count;
    const struct hf_grpc *winner; /* the first that has answered */
    struct hf_time won_at;
};

struct hf_grpc {
    struct hf_endpoint_list endpoints;
    size_t next_endpoint;
    struct hf_endpoint member; /* that is used or tried */
    struct hf_resolver *resolver;
    struct hf_connection_tls *tls;
    bool is_side; /* see hf_grpc_beside: no resolver, and `tls` is borrowed */
    int epoll;

    enum grpc_state state;
    struct hf_connection connection;
    struct hf_h2 *h2;
    uint64_t generation;   /* the number of the newest one */
    unsigned int failures; /* in a row */
    struct hf_time until;  /* WAITING: try again; CONNECTING: give up */
    struct hf_time heard;  /* when something arrived */
    struct hf_time pinged; /* if since then */
    bool has_pinged;
    bool can_read;
    bool can_write;
    bool has_new; /* something was added that may have to be sent */
    char why[400];
    char *token;

    struct hf_time progress; /* the last sign that the member has a quorum */
    uint64_t term;           /* the newest that this connection has shown */
    struct hf_span slowest;
    struct hf_time slowest_until;
    struct hf_rpc probe; /* a linearizable read */
    struct hf_time probe_at;
    const char *probe_key;
    struct hf_time check_at;
    struct search search;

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
static void fail(struct hf_grpc *grpc, const char *why, struct hf_time now)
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
    fail(grpc, why, now);
}

static void connect_next(struct hf_grpc *grpc, struct hf_time now)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLET};
    int status;

    move(grpc, CONNECTING);
    grpc->member =
        grpc->endpoints.at[grpc->next_endpoint++ % grpc->endpoints.count];
    if (!grpc->member.address_size) {
        fail(grpc, "cannot look up the name", now);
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
            fail(grpc, why, now);
        else
            fail_errno(grpc, -status, now);
        return;
    }
    grpc->h2 =
        hf_h2_new(grpc, grpc->member.authority, grpc->endpoints.is_https);
    if (!grpc->h2) {
        fail(grpc, "no memory for a connection", now);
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

/* A write that went to the old leader would be answered only after 7 s. */
static bool has_lost_its_leader(const struct hf_grpc *grpc,
                                const struct hf_rpc *call)
{
    return call->term && call->term < grpc->term;
}

static struct hf_time limit_of(const struct hf_grpc *grpc,
                               const struct hf_rpc *call)
{
    if (has_lost_its_leader(grpc, call))
        return hf_time_add(hf_time_add(call->started, OVERDUE), grpc->slowest);
    return hf_time_add(call->started,
                       grpc->is_side ? SIDE_CALL_LIMIT : CALL_LIMIT);
}

/* End one call as lost. The others, and the connection, go on. */
static void give_up(struct hf_grpc *grpc, struct hf_rpc *call)
{
    hf_endpoint_describe(&grpc->member,
                         has_lost_its_leader(grpc, call)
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
    struct hf_rpc *call = oldest(grpc);

    if (call && hf_time_reached(limit_of(grpc, call), now)) {
        give_up(grpc, call);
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

static struct hf_time look_at(const struct hf_grpc *grpc)
{
    const struct hf_rpc *call = oldest(grpc);
    struct hf_time at = grpc->until;

    if (grpc->ready || (grpc->h2 && grpc->can_write && grpc->has_new))
        return (struct hf_time){0};
    if (grpc->h2)
        at = ping_at(grpc);
    return call ? hf_time_min(at, limit_of(grpc, call)) : at;
}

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
        move(grpc, ENDING);
    check_times(grpc, now);
}

/* ---- slow or dead? ------------------------------------------------------- */

/* Every answer of etcd begins with a short header, as field 1. 0: it has none.
 */
static uint64_t term_of(const struct hf_rpc *call)
{
    struct hf_rpc copy = *call; /* the caller takes the message later */
    const uint8_t *data;
    Hf__Header *header;
    uint64_t term;
    size_t size;

    if (!hf_rpc_take(&copy, &data, &size) || size < 2 || data[0] != 0x0a ||
        data[1] > size - 2)
        return 0;
    header = hf__header__unpack(NULL, data[1], data + 2);
    term = header ? header->raft_term : 0;
    hf__header__free_unpacked(header, NULL);
    return term;
}

/* A member that is cut off still tells its status, but serves no keys. One that
 * wants a login first gets the benefit of the doubt. */
static bool shows_progress(const struct hf_rpc *call)
{
    return call->end == HF_RPC_ANSWERED && strstr(call->path, ".KV/") &&
           (call->status == HF_RPC_OK ||
            call->status == HF_RPC_UNAUTHENTICATED ||
            call->status == HF_RPC_INVALID_ARGUMENT);
}

static void note_delay(struct hf_grpc *grpc, struct hf_time since,
                       struct hf_time now)
{
    struct hf_span delay = hf_time_since(now, since);

    if (delay.ns < grpc->slowest.ns &&
        !hf_time_reached(grpc->slowest_until, now))
        return;
    grpc->slowest = delay.ns < SLOWEST_MAX.ns ? delay : SLOWEST_MAX;
    grpc->slowest_until = hf_time_add(now, SLOWEST_FOR);
}

static void learn(struct hf_grpc *grpc, const struct hf_rpc *call,
                  struct hf_time now)
{
    uint64_t term;

    if (!shows_progress(call))
        return;
    grpc->progress = now;
    term = term_of(call);
    if (term > grpc->term)
        grpc->term = term;
    if (!has_lost_its_leader(grpc, call))
        note_delay(grpc, call->started, now);
}

static void send_probe(struct hf_grpc *grpc, struct hf_time now)
{
    Hf__RangeRequest message;

    if (grpc->state != UP || grpc->probe.link ||
        !hf_time_reached(grpc->probe_at, now))
        return;
    grpc->probe_at = hf_time_add(now, PROBE_EVERY);
    hf__range_request__init(&message);
    message.key.data = (uint8_t *)(uintptr_t)grpc->probe_key;
    message.key.len = strlen(grpc->probe_key);
    hf_rpc_clear(&grpc->probe);
    hf_rpc_init(&grpc->probe, "/etcdserverpb.KV/Range", false);
    (void)hf_etcd_pack(&grpc->probe, &message.base);
    grpc->probe.is_out_over = true;
    hf_grpc_start(grpc, &grpc->probe, now);
}

static void stop_search(struct search *search)
{
    while (search->count)
        hf_grpc_close(search->sides[--search->count]);
    search->winner = NULL;
}

/* The member's own address takes part: perhaps only the connection is dead. */
static void run_search(struct hf_grpc *grpc, struct hf_time now)
{
    struct search *search = &grpc->search;

    hf_resolver_refresh(grpc->resolver);
    while (search->count < grpc->endpoints.count) {
        struct hf_grpc *side = hf_grpc_beside(grpc, search->count);

        if (!side)
            break;
        search->sides[search->count++] = side;
    }
    for (size_t i = 0; i < search->count; i++) {
        struct hf_grpc *side = search->sides[i];

        look(side, now);
        if (take_ready(side) && shows_progress(&side->probe) &&
            !search->winner) {
            search->winner = side;
            search->won_at = now;
        }
        if (!search->winner)
            send_probe(side, now);
    }
}

/* Since when the oldest call, or the attempt to connect, waits; or NEVER. */
static struct hf_time waiting_since(const struct hf_grpc *grpc)
{
    const struct hf_rpc *call = oldest(grpc);

    if (grpc->state == CONNECTING)
        return grpc->progress;
    return call ? call->started : HF_TIME_NEVER;
}

/* Leave a member that makes no progress, once another one does. */
static void check_member(struct hf_grpc *grpc, struct hf_time now)
{
    struct search *search = &grpc->search;
    struct hf_time since = waiting_since(grpc);
    struct hf_time slow_at;

    if (hf_time_reached(hf_time_add(since, OVERDUE), now))
        send_probe(grpc, now);
    if (since.ns < grpc->progress.ns)
        since = grpc->progress;
    slow_at = grpc->h2 ? hf_time_add(since, grpc->slowest) : since;
    if (!hf_time_reached(hf_time_add(slow_at, OVERDUE), now)) {
        stop_search(search);
        return;
    }
    hf_endpoint_describe(&grpc->member,
                         grpc->h2 ? "no answer so far" : "no connection so far",
                         grpc->why, sizeof(grpc->why));
    run_search(grpc, now);
    if (!search->winner)
        return;
    if (grpc->h2) {
        /* After a stall of the whole cluster, all answer at about one time. */
        if (!hf_time_reached(hf_time_add(search->won_at, PROBE_EVERY), now) ||
            !hf_time_reached(hf_time_add(slow_at, PATIENCE), now))
            return;
        note_delay(grpc, since, now); /* the next one may be as slow */
    }
    fail(grpc, "no answer in time", now);
    grpc->next_endpoint =
        hf_endpoints_find(&grpc->endpoints, &search->winner->member);
    grpc->until = now;
    stop_search(search);
}

/* ---- the handle ---------------------------------------------------------- */

struct hf_time hf_grpc_wake_at(const struct hf_grpc *grpc)
{
    struct hf_time check_at = hf_time_add(waiting_since(grpc), OVERDUE);
    struct hf_time at = look_at(grpc);

    if (grpc->is_side)
        return at;
    if (check_at.ns < grpc->check_at.ns)
        check_at = grpc->check_at;
    for (size_t i = 0; i < grpc->search.count; i++)
        at = hf_time_min(at, look_at(grpc->search.sides[i]));
    return hf_time_min(hf_time_min(at, check_at),
                       hf_resolver_wake_at(grpc->resolver));
}

/* The next call of the caller's that is ready. */
static struct hf_rpc *take_call(struct hf_grpc *grpc, struct hf_time now)
{
    struct hf_rpc *call;

    do {
        call = take_ready(grpc);
        if (call)
            learn(grpc, call, now);
    } while (call == &grpc->probe);
    return call;
}

struct hf_rpc *hf_grpc_next(struct hf_grpc *grpc, struct hf_time now)
{
    struct hf_rpc *call = take_call(grpc, now);

    if (call)
        return call;
    look(grpc, now);
    call = take_call(grpc, now);
    if (call || grpc->is_side)
        return call;
    if (hf_resolver_step(grpc->resolver, &grpc->endpoints, now)) {
        stop_search(&grpc->search);
        grpc->failures = 0;
        if (grpc->state == WAITING)
            grpc->until = now;
    }
    grpc->check_at = hf_time_add(now, CHECK_EVERY);
    check_member(grpc, now);
    return take_call(grpc, now);
}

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
    stop_search(&grpc->search);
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
    call->started = now;
    call->term = grpc->term;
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
