/* SPDX-License-Identifier: Apache-2.0 */
/* HTTP over the Unix socket of an arbiter. lockrun is linked statically, so it
 * has no other library for this than src/http/http.c. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "client/http.h"
#include "http/http.h"

enum { HEAD_MAX = 16384, ANSWER_MAX = 1 << 20, READ_SIZE = 16384 };

struct conn {
    int fd;
    bool has_served;           /* an answer has arrived through it before */
    bool is_full;              /* the socket takes no more bytes for now */
    struct hf_http_call *call; /* NULL: idle */
    struct hf_http_reader reader;
    struct hf_buf out;
    size_t sent;
    struct conn *next;
};

struct socket_client {
    struct hf_http_client client; /* first */
    struct sockaddr_un address;
    struct conn *conns;
};

static struct socket_client *own(struct hf_http_client *client)
{
    return (struct socket_client *)client;
}

/* ---- connections --------------------------------------------------------- */

static void conn_free(struct socket_client *client, struct conn *conn)
{
    struct conn **at = &client->conns;

    while (*at != conn)
        at = &(*at)->next;
    *at = conn->next;
    if (conn->call)
        conn->call->conn = NULL;
    /* Closing is not enough while a child has a copy of the descriptor. */
    if (client->client.fd >= 0)
        (void)epoll_ctl(client->client.fd, EPOLL_CTL_DEL, conn->fd, NULL);
    close(conn->fd);
    hf_http_reader_clear(&conn->reader);
    hf_buf_clear(&conn->out);
    free(conn);
}

/* Returns 0 or an errno. */
static int watch(struct socket_client *client, struct conn *conn, int how,
                 bool is_full)
{
    struct epoll_event event = {
        .events = is_full ? EPOLLIN | EPOLLOUT : EPOLLIN, .data.ptr = conn};

    if (how == EPOLL_CTL_MOD && conn->is_full == is_full)
        return 0;
    conn->is_full = is_full;
    return epoll_ctl(client->client.fd, how, conn->fd, &event) ? errno : 0;
}

/* NULL: errno says why. */
static struct conn *conn_new(struct socket_client *client)
{
    static const struct hf_http_limits limits = {HEAD_MAX, ANSWER_MAX};
    struct conn *conn = calloc(1, sizeof(*conn));
    int errnum;

    if (!conn)
        return NULL;
    hf_http_reader_init(&conn->reader, HF_HTTP_RESPONSE, &limits);
    hf_buf_init(&conn->out, ANSWER_MAX);
    conn->next = client->conns;
    client->conns = conn;
    conn->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    /* A Unix socket connects at once, or fails with EAGAIN if too many wait. */
    if (conn->fd >= 0 &&
        connect(conn->fd, (const struct sockaddr *)&client->address,
                sizeof(client->address)) == 0 &&
        watch(client, conn, EPOLL_CTL_ADD, false) == 0)
        return conn;
    errnum = errno;
    conn_free(client, conn);
    errno = errnum;
    return NULL;
}

/* ---- answers ------------------------------------------------------------- */

static void failed(struct hf_http_call *call, int errnum)
{
    (void)hf_error_set(&call->error, HF_ERR_UNAVAILABLE, "%s",
                       strerror(errnum));
}

static void start(struct socket_client *client, struct hf_http_call *call);

/* The connection ended before the answer did. */
static void broken(struct socket_client *client, struct conn *conn, int errnum)
{
    struct hf_http_call *call = conn->call;
    bool was_idle = conn->has_served && hf_http_reader_is_empty(&conn->reader);

    conn_free(client, conn);
    if (call && was_idle)
        start(client, call);
    else if (call)
        failed(call, errnum);
}

/* ---- sending ------------------------------------------------------------- */

/* Returns 0 or an errno. */
static int send_more(struct socket_client *client, struct conn *conn)
{
    while (conn->sent < conn->out.size) {
        ssize_t sent =
            send(conn->fd, conn->out.data + conn->sent,
                 conn->out.size - conn->sent, MSG_NOSIGNAL | MSG_DONTWAIT);

        if (sent < 0 && errno == EAGAIN)
            return watch(client, conn, EPOLL_CTL_MOD, true);
        if (sent < 0 && errno != EINTR)
            return errno;
        if (sent > 0)
            conn->sent += (size_t)sent;
    }
    return watch(client, conn, EPOLL_CTL_MOD, false);
}

static enum hf_err write_request(const struct hf_http_request *request,
                                 struct hf_buf *to)
{
    static const struct hf_http_header json[] = {
        {"Content-Type", "application/json"}, {NULL, NULL}};

    hf_buf_reset(to);
    return hf_http_add_request(to, request->method, request->target,
                               "localhost", request->body ? json : NULL,
                               request->body,
                               request->body ? strlen(request->body) : 0);
}

static void start(struct socket_client *client, struct hf_http_call *call)
{
    struct conn *conn = client->conns;
    int errnum;

    while (conn && conn->call)
        conn = conn->next;
    if (!conn)
        conn = conn_new(client);
    if (!conn) {
        failed(call, errno);
        return;
    }
    conn->call = call;
    call->conn = conn;
    conn->sent = 0;
    call->is_sent = true;
    errnum = write_request(call->request, &conn->out) ? ENOMEM
                                                      : send_more(client, conn);
    if (errnum)
        broken(client, conn, errnum);
}

static void socket_submit(struct hf_http_client *client,
                          struct hf_http_call *call, struct hf_time now)
{
    (void)now;
    start(own(client), call);
}

static void socket_cancel(struct hf_http_client *client,
                          struct hf_http_call *call)
{
    conn_free(own(client), call->conn);
}

/* There is no other address. */
static bool socket_tell(struct hf_http_client *client, size_t address,
                        const struct hf_http_request *request)
{
    struct conn *conn = conn_new(own(client));

    (void)address;
    if (!conn)
        return true;
    if (!write_request(request, &conn->out) && !send_more(own(client), conn))
        (void)poll(&(struct pollfd){.fd = conn->fd, .events = POLLIN}, 1,
                   HF_HTTP_TELL_MS);
    conn_free(own(client), conn);
    return true;
}

/* ---- receiving ----------------------------------------------------------- */

static void take_message(struct socket_client *client, struct conn *conn,
                         const struct hf_http_message *message)
{
    struct hf_http_call *call = conn->call;
    const char *after = hf_http_header(message, "retry-after");
    bool is_kept = message->is_kept;

    hf_buf_reset(&call->answer);
    if (hf_buf_add(&call->answer, message->body, message->body_size)) {
        broken(client, conn, ENOMEM);
        return;
    }
    call->status = message->status;
    if (after)
        call->retry_after =
            hf_span_ms(1000 * (uint16_t)strtoul(after, NULL, 10));
    call->conn = NULL;
    conn->call = NULL;
    conn->has_served = true;
    /* Nothing may follow before the next request. */
    if (!is_kept || hf_http_read(&conn->reader, &message) != HF_HTTP_MORE ||
        !hf_http_reader_is_empty(&conn->reader))
        conn_free(client, conn);
}

static void receive(struct socket_client *client, struct conn *conn)
{
    const struct hf_http_message *message;
    char bytes[READ_SIZE];
    ssize_t size = recv(conn->fd, bytes, sizeof(bytes), MSG_DONTWAIT);

    if (size < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (size <= 0 || !conn->call) {
        broken(client, conn, size < 0 ? errno : ECONNRESET);
        return;
    }
    if (hf_http_reader_add(&conn->reader, bytes, (size_t)size)) {
        broken(client, conn, ENOMEM);
        return;
    }
    switch (hf_http_read(&conn->reader, &message)) {
    case HF_HTTP_MORE:
        return;
    case HF_HTTP_WHOLE:
        take_message(client, conn, message);
        return;
    case HF_HTTP_PART:
    case HF_HTTP_BAD:
        broken(client, conn, EPROTO);
        return;
    }
}

static void socket_run(struct hf_http_client *client, struct hf_time now)
{
    struct socket_client *self = own(client);
    struct epoll_event event;

    (void)now;
    while (epoll_wait(client->fd, &event, 1, 0) == 1) {
        struct conn *conn = event.data.ptr;
        int errnum = event.events & EPOLLOUT ? send_more(self, conn) : 0;

        if (errnum)
            broken(self, conn, errnum);
        else if (event.events & ~(uint32_t)EPOLLOUT)
            receive(self, conn);
    }
}

static void socket_close(struct hf_http_client *client)
{
    /* First, so that a child that does this leaves its parent's set alone. */
    close(client->fd);
    client->fd = -1;
    while (own(client)->conns)
        conn_free(own(client), own(client)->conns);
    free(client);
}

static const struct hf_http_client_ops socket_ops = {
    .submit = socket_submit,
    .cancel = socket_cancel,
    .run = socket_run,
    .tell = socket_tell,
    .close = socket_close,
};

struct hf_http_client *hf_socket_client_new(const char *path)
{
    struct socket_client *client = calloc(1, sizeof(*client));

    if (!client)
        return NULL;
    hf_assert(strlen(path) < sizeof(client->address.sun_path));
    client->client.ops = &socket_ops;
    client->address.sun_family = AF_UNIX;
    memcpy(client->address.sun_path, path, strlen(path) + 1);
    client->client.addresses[0] = client->address.sun_path;
    client->client.endpoints.count = 1;
    client->client.is_local = true;
    client->client.wake_at = HF_TIME_NEVER;
    client->client.fd = epoll_create1(EPOLL_CLOEXEC);
    if (client->client.fd >= 0)
        return &client->client;
    free(client);
    return NULL;
}
