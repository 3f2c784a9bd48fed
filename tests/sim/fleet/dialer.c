/* SPDX-License-Identifier: Apache-2.0 */
/* gRPC channels from an arbiter to simulated etcd; see dialer.h. */
#include "tests/sim/fleet/dialer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash_table.h"
#include "base/words.h"
#include "tests/sim/fleet/task.h"

struct sim_dialer {
    struct hf_dialer dialer; /* Must be the first member. */
    struct machine *machine;
    struct task *task;
    /* The endpoint whose name is being looked up, or NULL. */
    struct hf_endpoint *unresolved;
    struct hf_time resolved_at;
};

struct sim_channel {
    struct hf_channel channel; /* Must be the first member. */
    struct task *task;
    struct socket *socket;
    struct hf_rpc_list *ready;
    enum hf_channel_state state;
    /* The calls in flight, indexed by their stream id. */
    struct hf_table calls;
    int32_t last_stream;
};

static struct sim_channel *own(struct hf_channel *channel)
{
    return (struct sim_channel *)channel;
}

/* ---- channels ------------------------------------------------------------ */

static void cancel(struct hf_channel *channel, struct hf_rpc *call)
{
    if (call->stream <= 0)
        return;
    (void)hf_table_remove(&own(channel)->calls, (uint64_t)call->stream);
    socket_send(own(channel)->socket,
                packet_new(PACKET_CANCEL, call->stream, NULL, 0));
    call->stream = -1;
}

static void take_for_call(struct sim_channel *channel,
                          const struct packet *packet)
{
    struct hf_rpc *call =
        hf_table_find(&channel->calls, (uint64_t)packet->stream);
    char status[8];

    if (!call)
        return;
    if (packet->kind == PACKET_DATA) {
        /* As the real channel does, reset the stream of a message that is too
         * long. */
        if (!hf_rpc_add_data(call, (const uint8_t *)packet->data,
                             packet->size)) {
            cancel(&channel->channel, call);
            hf_rpc_close(call, false);
        }
    } else {
        snprintf(status, sizeof(status), "%d", packet->status);
        hf_rpc_add_header(call, "grpc-status", strlen("grpc-status"), status,
                          strlen(status));
        hf_rpc_add_header(call, "grpc-message", strlen("grpc-message"),
                          packet->text, strlen(packet->text));
        (void)hf_table_remove(&channel->calls, (uint64_t)packet->stream);
        call->stream = -1;
        hf_rpc_close(call, false);
    }
    hf_rpc_set_ready(channel->ready, call);
}

static enum hf_channel_state run(struct hf_channel *base, bool *has_received)
{
    struct sim_channel *channel = own(base);
    struct packet *packet;

    while ((packet = socket_receive(channel->socket))) {
        if (packet->kind == PACKET_CLOSED) {
            snprintf(base->why, sizeof(base->why), "%s", packet->text);
            channel->state = HF_CHANNEL_FAILED;
        } else if (packet->kind == PACKET_ACCEPTED) {
            channel->state = HF_CHANNEL_UP;
        } else {
            *has_received = true;
            take_for_call(channel, packet);
        }
        free(packet);
    }
    return channel->state;
}

static bool has_output(const struct hf_channel *channel)
{
    (void)channel;
    return false;
}

static void resume(struct hf_channel *channel, struct hf_rpc *call)
{
    struct packet *packet;

    if (call->stream <= 0 || !call->out.size)
        return;
    packet =
        packet_new(PACKET_DATA, call->stream, call->out.data, call->out.size);
    packet->text = call->path;
    socket_send(own(channel)->socket, packet);
    hf_buf_reset(&call->out);
}

static bool start(struct hf_channel *channel, struct hf_rpc *call,
                  const char *token)
{
    (void)token;
    call->stream = ++own(channel)->last_stream;
    hf_assert(hf_table_add(&own(channel)->calls, (uint64_t)call->stream, call));
    resume(channel, call);
    return true;
}

static void ping(struct hf_channel *channel)
{
    socket_send(own(channel)->socket, packet_new(PACKET_PING, 0, NULL, 0));
}

static void close_channel(struct hf_channel *channel)
{
    socket_close(own(channel)->socket);
    hf_table_clear(&own(channel)->calls);
    free(channel);
}

static const struct hf_channel_ops channel_ops = {
    .run = run,
    .has_output = has_output,
    .start = start,
    .resume = resume,
    .cancel = cancel,
    .ping = ping,
    .close = close_channel,
};

/* ---- the dialer ---------------------------------------------------------- */

static void wake_owner(struct socket *socket)
{
    task_wake(((struct sim_channel *)socket->owner)->task);
}

/*
 * Open a channel. In the simulator, endpoint->address holds the index of the
 * member's machine.
 */
static struct hf_channel *dial(struct hf_dialer *base,
                               const struct hf_endpoint *endpoint,
                               struct hf_rpc_list *ready,
                               char why[HF_CHANNEL_WHY_SIZE])
{
    struct sim_dialer *dialer = (struct sim_dialer *)base;
    struct sim_channel *channel = world_alloc(sizeof(*channel));
    size_t index;

    (void)why;
    memcpy(&index, &endpoint->address, sizeof(index));
    channel->channel.ops = &channel_ops;
    channel->task = dialer->task;
    channel->ready = ready;
    channel->socket = socket_connect(dialer->machine, &world.machines[index],
                                     wake_owner, channel);
    return &channel->channel;
}

static bool resolve(struct hf_dialer *base, struct hf_time now)
{
    struct sim_dialer *dialer = (struct sim_dialer *)base;

    if (!dialer->unresolved || !hf_time_reached(dialer->resolved_at, now))
        return false;
    dialer->unresolved->address_size = sizeof(dialer->machine->index);
    dialer->unresolved = NULL;
    return true;
}

static struct hf_time resolve_at(const struct hf_dialer *base)
{
    const struct sim_dialer *dialer = (const struct sim_dialer *)base;

    return dialer->unresolved ? dialer->resolved_at : HF_TIME_NEVER;
}

static void refresh(struct hf_dialer *dialer)
{
    (void)dialer;
}

static enum hf_err reload(struct hf_dialer *dialer, struct hf_error *error)
{
    (void)dialer;
    (void)error;
    return HF_ERR_OK;
}

static int64_t certificate_expires(const struct hf_dialer *dialer)
{
    (void)dialer;
    return 0;
}

static void close_dialer(struct hf_dialer *dialer)
{
    free(dialer);
}

static void add_endpoint(struct hf_endpoint_list *list,
                         const struct machine *member)
{
    struct hf_endpoint *endpoint = &list->at[list->count++];

    memcpy(&endpoint->address, &member->index, sizeof(member->index));
    endpoint->address_size = sizeof(member->index);
    snprintf(endpoint->authority, sizeof(endpoint->authority), "%s",
             member->name);
}

/* The URL of a simulated member is the name of its machine. */
static bool set_left_out(struct hf_dialer *dialer, const char *urls)
{
    dialer->left_out.count = 0;
    for (size_t i = 0; i < world.machine_count; i++) {
        if (hf_word_index(urls, ",", world.machines[i].name) >= 0)
            add_endpoint(&dialer->left_out, &world.machines[i]);
    }
    return true;
}

static const struct hf_dialer_ops dialer_ops = {
    .dial = dial,
    .resolve = resolve,
    .resolve_at = resolve_at,
    .refresh = refresh,
    .set_left_out = set_left_out,
    .reload = reload,
    .certificate_expires = certificate_expires,
    .close = close_dialer,
};

struct hf_dialer *dialer_new(struct machine *machine, struct cluster *cluster,
                             size_t first, int64_t lookup_time)
{
    struct sim_dialer *dialer = world_alloc(sizeof(*dialer));
    struct hf_endpoint_list *endpoints = &dialer->dialer.endpoints;

    dialer->dialer.ops = &dialer_ops;
    dialer->dialer.fd = -1;
    dialer->machine = machine;
    dialer->task = task_current();
    for (size_t i = 0; i < cluster->member_count; i++) {
        size_t member = (first + i) % cluster->member_count;

        add_endpoint(endpoints, cluster->members[member].machine);
        if (member == 0 && lookup_time) {
            dialer->unresolved = &endpoints->at[i];
            dialer->unresolved->address_size = 0;
            dialer->resolved_at.ns = machine_steady(machine).ns + lookup_time;
        }
    }
    return &dialer->dialer;
}
