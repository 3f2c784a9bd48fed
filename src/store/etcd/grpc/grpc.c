/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The connection to one etcd member: connecting, reconnecting, pings, and the
 * time limits of calls. grpc_failover.c decides when to switch to another
 * member. See grpc.h.
 */
#include "store/etcd/grpc/grpc.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/retry.h"
#include "store/etcd/grpc/grpc_state.h"

enum { RETRY_MS = 100 };

/*
 * The time limits for a call and for an attempt to connect. They are only a
 * last resort. With its default settings, etcd itself gives up a call after 7
 * s, and grpc_failover.c leaves a silent member earlier if another one answers.
 */
#define CALL_LIMIT hf_duration_ms(30000)
#define CONNECT_LIMIT hf_duration_ms(10000)
/*
 * Shorter limits for the extra connections that hf_grpc_beside opens to test or
 * compare members. Those connections carry no client request, so no request
 * fails when these limits expire.
 */
#define SIDE_CALL_LIMIT hf_duration_ms(4000)
#define SIDE_CONNECT_LIMIT hf_duration_ms(2000)
/*
 * A ping is sent when nothing has arrived for PING_AFTER. That time must not be
 * much shorter, because etcd disconnects clients that ping more often than
 * every 5 s.
 */
#define PING_AFTER hf_duration_ms(10000)
#define PONG_LIMIT hf_duration_ms(5000)

/* For each state of the connection, the states that may follow it. */
#define TO(state) (1U << (state))
static const unsigned int moves[] = {
    [WAITING] = TO(CONNECTING) | TO(WAITING),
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

struct hf_rpc *hf_grpc_take_ready(struct hf_grpc *grpc)
{
    struct hf_rpc *call = grpc->ready.first;

    if (!call)
        return NULL;
    grpc->ready.first = call->next_ready;
    if (!grpc->ready.first)
        grpc->ready.end = &grpc->ready.first;
    call->is_ready = false;
    if (call->end != HF_RPC_OPEN)
        call_remove(grpc, call);
    return call;
}

/* ---- connections --------------------------------------------------------- */

static void move(struct hf_grpc *grpc, enum grpc_state to)
{
    hf_assert(moves[grpc->state] & TO(to));
    hf_assert((grpc->channel != NULL) == (to != WAITING));
    grpc->state = to;
}

static void disconnect(struct hf_grpc *grpc)
{
    if (grpc->channel)
        grpc->channel->ops->close(grpc->channel);
    grpc->channel = NULL;
    for (struct hf_rpc *call = grpc->calls; call; call = call->next) {
        if (call->end != HF_RPC_OPEN)
            continue;
        call->stream = -1;
        if (!call->why[0])
            snprintf(call->why, sizeof(call->why), "%.255s", grpc->why);
        hf_rpc_close(call, false);
        hf_rpc_set_ready(&grpc->ready, call);
    }
}

/*
 * After a connection has failed, the next attempt to connect goes to the next
 * member. Once all members have failed in a row, the next attempt is delayed by
 * a backoff.
 */
void hf_grpc_fail(struct hf_grpc *grpc, const char *why, struct hf_time now)
{
    size_t count = hf_grpc_endpoint_count(grpc);
    uint64_t seed = (uint64_t)now.ns;
    struct hf_duration pause = {0};

    hf_endpoint_describe(&grpc->member, why, grpc->why, sizeof(grpc->why));
    disconnect(grpc);
    if (!grpc->is_side)
        grpc->dialer->ops->refresh(grpc->dialer);
    if (++grpc->failures % count == 0)
        pause = hf_retry_backoff(grpc->failures / count, &seed);
    move(grpc, WAITING);
    grpc->until = hf_time_add(now, pause);
}

static void connect_next(struct hf_grpc *grpc, struct hf_time now)
{
    struct hf_dialer *dialer = grpc->dialer;
    char why[HF_CHANNEL_WHY_SIZE] = "cannot look up the name";

    if (!grpc->is_side)
        grpc->member = dialer->endpoints
                           .at[grpc->next_endpoint++ % dialer->endpoints.count];
    if (grpc->member.address_size)
        grpc->channel =
            dialer->ops->dial(dialer, &grpc->member, &grpc->ready, why);
    if (!grpc->channel) {
        hf_grpc_fail(grpc, why, now);
        return;
    }
    move(grpc, CONNECTING);
    grpc->until =
        hf_time_add(now, grpc->is_side ? SIDE_CONNECT_LIMIT : CONNECT_LIMIT);
    grpc->progress = now;
}

static void run_channel(struct hf_grpc *grpc, struct hf_time now)
{
    bool has_received = false;
    enum hf_channel_state state =
        grpc->channel->ops->run(grpc->channel, &has_received);

    if (has_received) {
        grpc->heard = now;
        grpc->has_pinged = false;
        grpc->failures = 0;
    }
    if (state == HF_CHANNEL_FAILED) {
        hf_grpc_fail(grpc, grpc->channel->why, now);
        return;
    }
    if (state == HF_CHANNEL_CONNECTING) {
        if (hf_time_reached(grpc->until, now))
            hf_grpc_fail(grpc, "no connection in time", now);
        return;
    }
    if (grpc->state == CONNECTING) {
        move(grpc, UP);
        grpc->generation++;
        grpc->term = 0;
        grpc->is_lagging = false;
        grpc->heard = now;
        grpc->has_pinged = false;
    }
    if (grpc->state == UP && state == HF_CHANNEL_ENDING)
        move(grpc, ENDING);
}

void hf_grpc_drain(struct hf_grpc *grpc)
{
    move(grpc, ENDING);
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
    /* An unanswered ping closes the connection, which fails all open calls. So
     * allow more time for the answer while calls are open. In the meantime
     * grpc_failover.c probes the members, and switches if another one works. */
    struct hf_duration limit = hf_grpc_oldest(grpc) ? CALL_LIMIT : PONG_LIMIT;

    return grpc->has_pinged ? hf_time_add(grpc->pinged, limit)
                            : hf_time_add(grpc->heard, PING_AFTER);
}

/*
 * A call that was started before a Raft election gets a short time limit from
 * limit_of. etcd may have forwarded the call to the old leader, and would then
 * take 7 s to report the failure.
 */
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

/* End one call as lost. The connection and its other calls continue. */
static void give_up(struct hf_grpc *grpc, struct hf_rpc *call)
{
    hf_endpoint_describe(&grpc->member,
                         hf_grpc_has_new_leader(grpc, call)
                             ? "the leader changed before it answered"
                             : "no answer in time",
                         call->why, sizeof(call->why));
    grpc->channel->ops->cancel(grpc->channel, call);
    hf_rpc_close(call, false);
    hf_rpc_set_ready(&grpc->ready, call);
}

static void check_times(struct hf_grpc *grpc, struct hf_time now)
{
    struct hf_rpc *call = hf_grpc_oldest(grpc);

    if (call && hf_time_reached(limit_of(grpc, call), now)) {
        give_up(grpc, call);
    } else if (grpc->state == ENDING && !call) {
        hf_grpc_fail(grpc, "the connection takes no more calls", now);
    } else if (hf_grpc_is_open(grpc) && hf_time_reached(ping_at(grpc), now)) {
        if (grpc->has_pinged) {
            hf_grpc_fail(grpc, "it does not answer a ping", now);
            return;
        }
        grpc->channel->ops->ping(grpc->channel);
        grpc->has_pinged = true;
        grpc->pinged = now;
        run_channel(grpc, now);
    }
}

struct hf_time hf_grpc_step_at(const struct hf_grpc *grpc)
{
    const struct hf_rpc *call = hf_grpc_oldest(grpc);
    struct hf_time at = grpc->until;

    if (grpc->ready.first ||
        (grpc->channel && grpc->channel->ops->has_output(grpc->channel)))
        return (struct hf_time){0};
    if (hf_grpc_is_open(grpc))
        at = ping_at(grpc);
    return call ? hf_time_min(at, limit_of(grpc, call)) : at;
}

void hf_grpc_step(struct hf_grpc *grpc, struct hf_time now)
{
    if (grpc->state == WAITING && hf_time_reached(grpc->until, now))
        connect_next(grpc, now);
    if (grpc->channel)
        run_channel(grpc, now);
    check_times(grpc, now);
}

/* ---- the handle ---------------------------------------------------------- */

static struct hf_grpc *new_handle(struct hf_dialer *dialer)
{
    struct hf_grpc *grpc = calloc(1, sizeof(*grpc));

    if (!grpc)
        return NULL;
    grpc->dialer = dialer;
    grpc->calls_end = &grpc->calls;
    grpc->ready.end = &grpc->ready.first;
    grpc->probe_key = "/";
    grpc->probe_delay.ns = INT64_MAX;
    hf_rpc_init(&grpc->probe, "", false);
    return grpc;
}

struct hf_grpc *hf_grpc_new(struct hf_dialer *dialer)
{
    struct hf_grpc *grpc = new_handle(dialer);

    if (!grpc)
        dialer->ops->close(dialer);
    return grpc;
}

void hf_grpc_set_probe_key(struct hf_grpc *grpc, const char *key)
{
    grpc->probe_key = key;
}

enum hf_err hf_grpc_reload(struct hf_grpc *grpc, struct hf_error *error)
{
    grpc->dialer->ops->refresh(grpc->dialer);
    return grpc->dialer->ops->reload(grpc->dialer, error);
}

int64_t hf_grpc_certificate_expires(const struct hf_grpc *grpc)
{
    return grpc->dialer->ops->certificate_expires(grpc->dialer);
}

struct hf_chain_expiry hf_grpc_member_expiry(const struct hf_grpc *grpc)
{
    return grpc->channel ? grpc->channel->expiry : (struct hf_chain_expiry){0};
}

size_t hf_grpc_endpoint_count(const struct hf_grpc *grpc)
{
    return grpc->is_side ? 1 : grpc->dialer->endpoints.count;
}

size_t hf_grpc_authority_count(const struct hf_grpc *grpc)
{
    const struct hf_endpoint_list *list = &grpc->dialer->endpoints;
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) {
        size_t first = 0;

        while (strcmp(list->at[first].authority, list->at[i].authority) != 0)
            first++;
        count += first == i;
    }
    return count;
}

struct hf_grpc *hf_grpc_beside(const struct hf_grpc *grpc,
                               const struct hf_endpoint *endpoint)
{
    struct hf_grpc *other = new_handle(grpc->dialer);

    if (!other)
        return NULL;
    other->is_side = true;
    other->member = *endpoint;
    other->probe_key = grpc->probe_key;
    if (hf_grpc_set_auth_token(other, grpc->auth_token ? grpc->auth_token : ""))
        return other;
    hf_grpc_close(other);
    return NULL;
}

void hf_grpc_close(struct hf_grpc *grpc)
{
    if (grpc->channel)
        grpc->channel->ops->close(grpc->channel);
    hf_grpc_stop_search(&grpc->search);

    hf_rpc_clear(&grpc->probe);
    if (!grpc->is_side)
        grpc->dialer->ops->close(grpc->dialer);
    free(grpc->auth_token);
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
    if (!hf_grpc_is_open(grpc))
        return;
    hf_grpc_fail(grpc, why, now);
    /* Pause before the next attempt. All members may give the same bad answer
     * immediately, and that must not become a busy loop. */
    if (hf_time_reached(grpc->until, now))
        grpc->until = hf_time_add(now, hf_duration_ms(RETRY_MS));
}

bool hf_grpc_set_auth_token(struct hf_grpc *grpc, const char *auth_token)
{
    free(grpc->auth_token);
    grpc->auth_token = strdup(auth_token);
    return grpc->auth_token != NULL;
}

int hf_grpc_fd(const struct hf_grpc *grpc)
{
    return grpc->dialer->fd;
}

/* ---- calls --------------------------------------------------------------- */

void hf_grpc_start(struct hf_grpc *grpc, struct hf_rpc *call,
                   struct hf_time now)
{
    call->started = now;
    call->term = grpc->term;
    call_append(grpc, call);
    if (grpc->state == UP && !call->out.failed) {
        if (grpc->channel->ops->start(grpc->channel, call,
                                      grpc->auth_token ? grpc->auth_token : ""))
            return;
        /*
         * The channel could not start the call, so start no more calls on it.
         * One possible cause is that a connection runs out of HTTP/2 stream ids
         * after 2^30 calls.
         */
        move(grpc, ENDING);
    }
    snprintf(call->why, sizeof(call->why), "%.255s",
             call->out.failed ? "the request is too long" : grpc->why);
    hf_rpc_close(call, true);
    hf_rpc_set_ready(&grpc->ready, call);
}

void hf_grpc_send(struct hf_grpc *grpc, struct hf_rpc *call)
{
    if (hf_grpc_is_open(grpc))
        grpc->channel->ops->resume(grpc->channel, call);
}

struct hf_rpc *hf_grpc_any(const struct hf_grpc *grpc)
{
    return grpc->calls == &grpc->probe ? grpc->probe.next : grpc->calls;
}

void hf_grpc_cancel(struct hf_grpc *grpc, struct hf_rpc *call)
{
    struct hf_rpc **link = &grpc->ready.first;

    if (hf_grpc_is_open(grpc))
        grpc->channel->ops->cancel(grpc->channel, call);
    call_remove(grpc, call);
    if (!call->is_ready)
        return;
    while (*link != call)
        link = &(*link)->next_ready;
    *link = call->next_ready;
    if (!*link)
        grpc->ready.end = link;
    call->is_ready = false;
}

struct hf_dialer *hf_grpc_dialer(struct hf_grpc *grpc)
{
    return grpc->dialer;
}
