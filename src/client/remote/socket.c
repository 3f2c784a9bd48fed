/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HTTP client for the Unix socket of an arbiter. It uses our own HTTP code
 * in src/http, because lockrun is linked statically and without libcurl.
 */
#include "client/remote/socket.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "http/http.h"

enum { HEAD_MAX = 16384, ANSWER_MAX = 1 << 20, READ_SIZE = 16384 };

struct conn {
    int fd;
    bool has_served;           /* the connection has carried an answer before */
    bool is_full;              /* the socket's send buffer is full */
    struct hf_http_call *call; /* NULL while the connection is idle */
    struct hf_http_reader reader;
    struct hf_buf out;
    size_t sent;
    struct conn *next;
};

struct socket_client {
    struct hf_http_client client; /* must be first */
    struct sockaddr_un address;
    struct conn *conns;
};

static struct socket_client *socket_client_of(struct hf_http_client *client)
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
    /* close(2) alone would leave the socket in the epoll set while a child
     * process has a copy of the descriptor. */
    if (client->client.fd >= 0)
        (void)epoll_ctl(client->client.fd, EPOLL_CTL_DEL, conn->fd, NULL);
    close(conn->fd);
    hf_http_reader_clear(&conn->reader);
    hf_buf_clear(&conn->out);
    free(conn);
}

/* Register the connection with epoll, or update it. EPOLLOUT is included only
 * if `is_full`. Returns 0 or an errno. */
static int watch_conn(struct socket_client *client, struct conn *conn, int how,
                      bool is_full)
{
    struct epoll_event event = {
        .events = is_full ? EPOLLIN | EPOLLOUT : EPOLLIN, .data.ptr = conn};

    if (how == EPOLL_CTL_MOD && conn->is_full == is_full)
        return 0;
    conn->is_full = is_full;
    return epoll_ctl(client->client.fd, how, conn->fd, &event) ? errno : 0;
}

/* Open a new connection. Returns NULL and sets errno on failure. */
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
    /* A non-blocking connect to a Unix socket succeeds or fails at once. If the
     * backlog is full, it fails with EAGAIN. */
    if (conn->fd >= 0 &&
        connect(conn->fd, (const struct sockaddr *)&client->address,
                sizeof(client->address)) == 0 &&
        watch_conn(client, conn, EPOLL_CTL_ADD, false) == 0)
        return conn;
    errnum = errno;
    conn_free(client, conn);
    errno = errnum;
    return NULL;
}

/* ---- answers ------------------------------------------------------------- */

static void fail_call(struct hf_http_call *call, int errnum)
{
    (void)hf_error_set(&call->error, HF_ERR_UNAVAILABLE, "%s",
                       strerror(errnum));
}

static void start_call(struct socket_client *client, struct hf_http_call *call);

/* The connection has failed before a complete answer arrived. If it was a
 * reused connection and nothing was received, the arbiter has probably closed
 * it as idle, so send the request again. */
static void handle_broken_conn(struct socket_client *client, struct conn *conn,
                               int errnum)
{
    struct hf_http_call *call = conn->call;
    bool was_idle = conn->has_served && hf_http_reader_is_empty(&conn->reader);

    if (call && was_idle && conn->sent > 0)
        call->was_resent = true;
    conn_free(client, conn);
    if (call && was_idle)
        start_call(client, call);
    else if (call)
        fail_call(call, errnum);
}

/* ---- sending ------------------------------------------------------------- */

/* Send as much of the request as the socket accepts. Returns 0 or an errno. */
static int send_more(struct socket_client *client, struct conn *conn)
{
    while (conn->sent < conn->out.size) {
        ssize_t sent =
            send(conn->fd, conn->out.data + conn->sent,
                 conn->out.size - conn->sent, MSG_NOSIGNAL | MSG_DONTWAIT);

        if (sent < 0 && errno == EAGAIN)
            return watch_conn(client, conn, EPOLL_CTL_MOD, true);
        if (sent < 0 && errno != EINTR)
            return errno;
        if (sent > 0)
            conn->sent += (size_t)sent;
    }
    return watch_conn(client, conn, EPOLL_CTL_MOD, false);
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

static void start_call(struct socket_client *client, struct hf_http_call *call)
{
    struct conn *conn = client->conns;
    int errnum;

    while (conn && conn->call)
        conn = conn->next;
    if (!conn)
        conn = conn_new(client);
    if (!conn) {
        fail_call(call, errno);
        return;
    }
    conn->call = call;
    call->conn = conn;
    conn->sent = 0;
    call->is_sent = true;
    errnum = write_request(call->request, &conn->out) ? ENOMEM
                                                      : send_more(client, conn);
    if (errnum)
        handle_broken_conn(client, conn, errnum);
}

static void socket_submit(struct hf_http_client *client,
                          struct hf_http_call *call, struct hf_time now)
{
    (void)now;
    start_call(socket_client_of(client), call);
}

static void socket_cancel(struct hf_http_client *client,
                          struct hf_http_call *call)
{
    conn_free(socket_client_of(client), call->conn);
}

/* This always returns true, because there is no other address that the caller
 * could try. */
static bool socket_send_and_wait(struct hf_http_client *client, size_t address,
                                 const struct hf_http_request *request)
{
    struct conn *conn = conn_new(socket_client_of(client));

    (void)address;
    if (!conn)
        return true;
    if (!write_request(request, &conn->out) &&
        !send_more(socket_client_of(client), conn))
        (void)poll(&(struct pollfd){.fd = conn->fd, .events = POLLIN}, 1,
                   HF_HTTP_SEND_WAIT_MS);
    conn_free(socket_client_of(client), conn);
    return true;
}

/* ---- receiving ----------------------------------------------------------- */

static void handle_message(struct socket_client *client, struct conn *conn,
                           const struct hf_http_message *message)
{
    struct hf_http_call *call = conn->call;
    const char *after = hf_http_header(message, "retry-after");
    bool is_kept = message->is_kept;

    hf_buf_reset(&call->answer);
    if (hf_buf_add(&call->answer, message->body, message->body_size)) {
        handle_broken_conn(client, conn, ENOMEM);
        return;
    }
    call->status = message->status;
    if (after)
        call->retry_after =
            hf_duration_ms(1000 * (uint16_t)strtoul(after, NULL, 10));
    call->conn = NULL;
    conn->call = NULL;
    conn->has_served = true;
    /* Reuse the connection only if the server allows it and has sent nothing
     * after the answer. */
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
        handle_broken_conn(client, conn, size < 0 ? errno : ECONNRESET);
        return;
    }
    if (hf_http_reader_add(&conn->reader, bytes, (size_t)size)) {
        handle_broken_conn(client, conn, ENOMEM);
        return;
    }
    switch (hf_http_read(&conn->reader, &message)) {
    case HF_HTTP_MORE:
        return;
    case HF_HTTP_WHOLE:
        handle_message(client, conn, message);
        return;
    case HF_HTTP_PART:
    case HF_HTTP_BAD:
        handle_broken_conn(client, conn, EPROTO);
        return;
    }
}

static void socket_run(struct hf_http_client *client, struct hf_time now)
{
    struct socket_client *self = socket_client_of(client);
    struct epoll_event event;

    (void)now;
    while (epoll_wait(client->fd, &event, 1, 0) == 1) {
        struct conn *conn = event.data.ptr;
        int errnum = event.events & EPOLLOUT ? send_more(self, conn) : 0;

        if (errnum)
            handle_broken_conn(self, conn, errnum);
        else if (event.events & ~(uint32_t)EPOLLOUT)
            receive(self, conn);
    }
}

static void socket_close(struct hf_http_client *client)
{
    /* Close the epoll descriptor first, so that conn_free does not call
     * epoll_ctl. A forked child shares the epoll set with its parent, so
     * epoll_ctl in the child would remove the parent's sockets from the set. */
    close(client->fd);
    client->fd = -1;
    while (socket_client_of(client)->conns)
        conn_free(socket_client_of(client), socket_client_of(client)->conns);
    free(client);
}

static const struct hf_http_client_ops socket_ops = {
    .submit = socket_submit,
    .cancel = socket_cancel,
    .run = socket_run,
    .send_and_wait = socket_send_and_wait,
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
