/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A channel to one etcd member. It moves bytes between HTTP/2 (h2.c) and the
 * socket (connection.c). See channel.h.
 */
#include "store/etcd/net/channel.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "store/etcd/net/h2.h"

enum {
    OUT_SIZE = 65536,
    IN_SIZE = 65536,
    /* The largest HTTP/2 frame: 16 KB and its header, rounded up. */
    FRAME_SIZE_MAX = 20000
};

struct tcp_channel {
    struct hf_channel channel; /* must be the first member */
    struct hf_endpoint endpoint;
    bool is_https;
    struct hf_rpc_list *ready;
    struct hf_connection connection;
    int epoll;        /* watches only the socket, edge-triggered */
    struct hf_h2 *h2; /* NULL until the connection is established */
    bool has_failed;
    bool can_read;
    bool can_write;
    bool has_new; /* Something was passed to HTTP/2 that may have to be sent. */

    size_t out_size;
    size_t sent; /* how many bytes of `out` have been sent */
    char out[OUT_SIZE];
    uint8_t in[IN_SIZE];
};

static struct tcp_channel *tcp_of(struct hf_channel *channel)
{
    return (struct tcp_channel *)channel;
}

static void fail(struct tcp_channel *tcp, const char *why)
{
    snprintf(tcp->channel.why, sizeof(tcp->channel.why), "%s", why);
    tcp->has_failed = true;
}

static void fail_errno(struct tcp_channel *tcp, int errnum)
{
    hf_connection_explain(&tcp->connection, errnum, tcp->channel.why,
                          sizeof(tcp->channel.why));
    tcp->has_failed = true;
}

static void finish_connecting(struct tcp_channel *tcp)
{
    char why[HF_CHANNEL_WHY_SIZE] = "";
    int status = hf_connection_ready(&tcp->connection, why, sizeof(why));

    if (status == -EAGAIN)
        return;
    if (status && why[0]) {
        fail(tcp, why);
    } else if (status) {
        fail_errno(tcp, -status);
    } else {
        tcp->channel.expiry = hf_connection_expiry(&tcp->connection);
        tcp->h2 = hf_h2_new(tcp->ready, tcp->endpoint.authority, tcp->is_https);
        tcp->can_read = tcp->can_write = true;
        if (!tcp->h2)
            fail(tcp, "no memory for a connection");
    }
}

/*
 * If `out` has been sent completely, refill it with pending HTTP/2 frames.
 * Returns false after a fatal error of HTTP/2.
 */
static bool fill_output(struct tcp_channel *tcp)
{
    if (tcp->sent < tcp->out_size)
        return true;
    tcp->sent = tcp->out_size = 0;
    while (OUT_SIZE - tcp->out_size > FRAME_SIZE_MAX) {
        const uint8_t *data;
        ssize_t size = hf_h2_give(tcp->h2, &data);

        if (size <= 0)
            return !size;
        hf_assert((size_t)size <= OUT_SIZE - tcp->out_size);
        memcpy(tcp->out + tcp->out_size, data, (size_t)size);
        tcp->out_size += (size_t)size;
    }
    return true;
}

static void flush(struct tcp_channel *tcp)
{
    while (!tcp->has_failed && tcp->can_write) {
        ssize_t put;

        if (!fill_output(tcp)) {
            fail(tcp, "an error in HTTP/2");
            return;
        }
        if (tcp->sent == tcp->out_size) {
            tcp->has_new = false;
            return;
        }
        put = hf_connection_write(&tcp->connection, tcp->out + tcp->sent,
                                  tcp->out_size - tcp->sent);
        if (put >= 0)
            tcp->sent += (size_t)put;
        else if (put == -EAGAIN)
            tcp->can_write = false;
        else
            fail_errno(tcp, (int)-put);
    }
}

static void receive(struct tcp_channel *tcp, bool *has_received)
{
    while (!tcp->has_failed && tcp->can_read) {
        ssize_t got =
            hf_connection_read(&tcp->connection, tcp->in, sizeof(tcp->in));

        if (got == -EAGAIN)
            tcp->can_read = false;
        else if (got <= 0)
            fail_errno(tcp, (int)-got);
        else if (!hf_h2_take(tcp->h2, tcp->in, (size_t)got))
            fail(tcp, "an error in HTTP/2");
        else
            *has_received = true;
    }
}

static enum hf_channel_state run(struct hf_channel *channel, bool *has_received)
{
    struct tcp_channel *tcp = tcp_of(channel);
    struct epoll_event event;

    if (epoll_wait(tcp->epoll, &event, 1, 0) == 1)
        tcp->can_read = tcp->can_write = true;
    if (!tcp->h2)
        finish_connecting(tcp);
    if (tcp->h2) {
        flush(tcp);
        receive(tcp, has_received);
        /* Send the frames with which HTTP/2 itself replies, such as
         * acknowledgements. */
        flush(tcp);
    }
    if (tcp->has_failed)
        return HF_CHANNEL_FAILED;
    if (!tcp->h2)
        return HF_CHANNEL_CONNECTING;
    return hf_h2_is_ending(tcp->h2) ? HF_CHANNEL_ENDING : HF_CHANNEL_UP;
}

static bool has_output(const struct hf_channel *channel)
{
    const struct tcp_channel *tcp = (const struct tcp_channel *)channel;

    return tcp->has_new && tcp->can_write;
}

static bool start(struct hf_channel *channel, struct hf_rpc *call,
                  const char *token)
{
    tcp_of(channel)->has_new = true;
    return hf_h2_start(tcp_of(channel)->h2, call, token);
}

static void resume(struct hf_channel *channel, struct hf_rpc *call)
{
    tcp_of(channel)->has_new = true;
    hf_h2_resume(tcp_of(channel)->h2, call);
}

static void cancel(struct hf_channel *channel, struct hf_rpc *call)
{
    tcp_of(channel)->has_new = true;
    hf_h2_cancel(tcp_of(channel)->h2, call);
}

static void ping(struct hf_channel *channel)
{
    tcp_of(channel)->has_new = true;
    hf_h2_ping(tcp_of(channel)->h2);
}

static void close_channel(struct hf_channel *channel)
{
    struct tcp_channel *tcp = tcp_of(channel);

    hf_h2_free(tcp->h2);
    hf_connection_close(&tcp->connection);
    if (tcp->epoll >= 0)
        (void)close(tcp->epoll);
    free(tcp);
}

static const struct hf_channel_ops tcp_ops = {
    .run = run,
    .has_output = has_output,
    .start = start,
    .resume = resume,
    .cancel = cancel,
    .ping = ping,
    .close = close_channel,
};

/*
 * Start to connect the socket, and register it with epoll. Returns 0 or an
 * errno.
 */
static int open_socket(struct tcp_channel *tcp, struct hf_connection_tls *tls,
                       int outer_epoll)
{
    struct epoll_event edges = {.events = EPOLLIN | EPOLLOUT | EPOLLET};
    struct epoll_event readable = {.events = EPOLLIN};
    int status;

    tcp->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (tcp->epoll < 0)
        return errno;
    status = hf_connection_open(&tcp->connection, &tcp->endpoint, tls);
    if (status)
        return -status;
    if (epoll_ctl(tcp->epoll, EPOLL_CTL_ADD, tcp->connection.fd, &edges) ||
        epoll_ctl(outer_epoll, EPOLL_CTL_ADD, tcp->epoll, &readable))
        return errno;
    return 0;
}

struct hf_channel *hf_channel_dial(const struct hf_endpoint *endpoint,
                                   struct hf_connection_tls *tls, int epoll,
                                   struct hf_rpc_list *ready,
                                   char why[HF_CHANNEL_WHY_SIZE])
{
    struct tcp_channel *tcp = calloc(1, sizeof(*tcp));
    int errnum;

    if (!tcp) {
        snprintf(why, HF_CHANNEL_WHY_SIZE, "no memory for a connection");
        return NULL;
    }
    tcp->channel.ops = &tcp_ops;
    tcp->endpoint = *endpoint;
    tcp->is_https = tls != NULL;
    tcp->ready = ready;
    tcp->connection.fd = -1;
    errnum = open_socket(tcp, tls, epoll);
    if (!errnum)
        return &tcp->channel;
    hf_connection_explain(&tcp->connection, errnum, why, HF_CHANNEL_WHY_SIZE);
    close_channel(&tcp->channel);
    return NULL;
}
