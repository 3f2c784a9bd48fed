/* SPDX-License-Identifier: Apache-2.0 */
/* One connection of the HTTP server: its state, and its buffered I/O. */
#include "arbiter/net/conn.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "arbiter/net/ready.h"

/* ---- lists -------------------------------------------------------------- */

static void leave_state(struct hf_conn *conn)
{
    struct hf_conn_list *list = &conn->server->states[conn->state];

    if (conn->before)
        conn->before->after = conn->after;
    else
        list->first = conn->after;
    if (conn->after)
        conn->after->before = conn->before;
    else
        list->last = conn->before;
    if (conn->state == HF_CONN_IDLE)
        conn->server->count.idle--;
    else if (conn->state == HF_CONN_WAITING)
        conn->server->count.waiting--;
}

static void enter_state(struct hf_conn *conn, enum hf_conn_state state,
                        struct hf_time now)
{
    struct hf_conn_list *list = &conn->server->states[state];

    conn->state = state;
    conn->since = now;
    conn->before = list->last;
    conn->after = NULL;
    if (list->last)
        list->last->after = conn;
    else
        list->first = conn;
    list->last = conn;
    if (state == HF_CONN_IDLE)
        conn->server->count.idle++;
    else if (state == HF_CONN_WAITING)
        conn->server->count.waiting++;
}

static void move_to_state(struct hf_conn *conn, enum hf_conn_state state,
                          struct hf_time now)
{
    leave_state(conn);
    enter_state(conn, state, now);
}

static enum hf_conn_state state_of(const struct hf_conn *conn)
{
    if (conn->state == HF_CONN_ENDING)
        return HF_CONN_ENDING;
    if (hf_conn_unsent(conn) > 0)
        return HF_CONN_SENDING;
    if (conn->is_with_caller)
        return conn->may_wait ? HF_CONN_WAITING : HF_CONN_ASKED;
    if (!conn->has_asked || !hf_http_reader_is_empty(&conn->reader))
        return HF_CONN_RECEIVING;
    return HF_CONN_IDLE;
}

void hf_conn_update_state(struct hf_conn *conn, struct hf_time now)
{
    enum hf_conn_state state = state_of(conn);

    if (!conn->is_lost && state != conn->state)
        move_to_state(conn, state, now);
}

void hf_conn_uncount_newcomer(struct hf_conn *conn)
{
    if (conn->has_asked)
        return;
    conn->server->newcomers[conn->peer.source]--;
    conn->server->all_newcomers--;
}

/* ---- opening and closing ------------------------------------------------- */

struct hf_conn *hf_conn_new(struct hf_server *server, int fd,
                            struct hf_tls *tls, struct hf_time now)
{
    struct hf_conn *conn = calloc(1, sizeof(*conn));
    /* The socket is registered edge-triggered, so that requests need no
     * epoll_ctl calls. EPOLLOUT is added only while output is buffered, because
     * a Unix socket would report EPOLLOUT every time the client reads
     * something. With TLS it is always on, because a read may have to write,
     * and TCP reports it again only after the socket has been full. */
    struct epoll_event event = {.events = EPOLLIN | EPOLLRDHUP | EPOLLET |
                                          (tls ? EPOLLOUT : 0),
                                .data = {.ptr = conn}};

    if (conn && tls)
        conn->tls = hf_tls_conn_new(tls, fd);
    if (!conn || (tls && !conn->tls) ||
        epoll_ctl(server->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
        if (conn)
            hf_tls_conn_free(conn->tls);
        free(conn);
        (void)close(fd);
        return NULL;
    }
    conn->server = server;
    conn->fd = fd;
    conn->read_at = now;
    conn->exchange.connection = server->count.accepted;
    conn->exchange.peer = &conn->peer;
    hf_http_reader_init(&conn->reader, HF_HTTP_REQUEST,
                        &server->options.limits);
    hf_buf_init(&conn->out, HF_OUT_MAX);
    enter_state(conn, HF_CONN_RECEIVING, now);
    server->count.connections++;
    return conn;
}

void hf_conn_free(struct hf_conn *conn)
{
    hf_assert(conn->is_lost && !conn->queue);
    hf_tls_conn_free(conn->tls);
    hf_http_reader_clear(&conn->reader);
    hf_buf_clear(&conn->out);
    free(conn);
}

void hf_conn_close(struct hf_conn *conn)
{
    if (conn->is_lost)
        return;
    if (conn->tls)
        hf_tls_conn_end(conn->tls);
    leave_state(conn);
    /* close(2) alone would leave the socket in the epoll set while a child
     * process has a copy of the descriptor. */
    (void)epoll_ctl(conn->server->epoll, EPOLL_CTL_DEL, conn->fd, NULL);
    (void)close(conn->fd);
    conn->is_lost = true;
    conn->server->count.connections--;
    hf_conn_uncount_newcomer(conn);
    conn->server->unsent -= hf_conn_unsent(conn);
    (void)hf_table_remove(&conn->server->waited, conn->exchange.connection);
    if (conn->counter)
        --*conn->counter;
    /* There is room for a new connection now, so end any pause in accepting. */
    conn->server->resume_at = (struct hf_time){0};
    /* Its memory must not wait for the handshakes that are queued before it. */
    if (!conn->has_asked)
        hf_conn_clear_ready(conn);
    hf_conn_set_ready(conn);
}

/* ---- bytes -------------------------------------------------------------- */

ssize_t hf_conn_read(struct hf_conn *conn, void *to, size_t size)
{
    ssize_t done;

    if (conn->tls)
        return hf_tls_conn_read(conn->tls, to, size);
    do
        done = recv(conn->fd, to, size, 0);
    while (done < 0 && errno == EINTR);
    return done < 0 ? -errno : done;
}

static ssize_t write_some(struct hf_conn *conn, const void *from, size_t size)
{
    ssize_t done;

    if (conn->tls)
        return hf_tls_conn_write(conn->tls, from, size);
    do
        done = send(conn->fd, from, size, MSG_NOSIGNAL);
    while (done < 0 && errno == EINTR);
    return done < 0 ? -errno : done;
}

/* Write until everything is sent or the socket is full. Returns the number of
 * bytes written, or -errno. */
static ssize_t write_all(struct hf_conn *conn, const char *from, size_t size)
{
    size_t total = 0;

    while (total < size) {
        ssize_t done = write_some(conn, from + total, size - total);

        if (done == -EAGAIN)
            break;
        if (done <= 0)
            return done < 0 ? done : -EPIPE;
        total += (size_t)done;
    }
    return (ssize_t)total;
}

size_t hf_conn_unsent(const struct hf_conn *conn)
{
    return conn->out.size - conn->sent;
}

/* Turn EPOLLOUT on or off. It wakes the server when the client has read some of
 * the output. With TLS it stays on; see hf_conn_new. */
static void watch_writes(struct hf_conn *conn, bool is_watched)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLRDHUP | EPOLLET |
                                          (is_watched ? EPOLLOUT : 0),
                                .data = {.ptr = conn}};

    if (!conn->tls &&
        epoll_ctl(conn->server->epoll, EPOLL_CTL_MOD, conn->fd, &event) != 0)
        hf_conn_close(conn);
}

void hf_conn_send(struct hf_conn *conn, const struct hf_buf *bytes,
                  struct hf_time now)
{
    bool is_first = hf_conn_unsent(conn) == 0;
    ssize_t done = 0;

    if (conn->is_lost)
        return;
    if (is_first)
        done = write_all(conn, bytes->data, bytes->size);
    if (done < 0 || hf_buf_add(&conn->out, bytes->data + done,
                               bytes->size - (size_t)done)) {
        hf_conn_close(conn);
        return;
    }
    conn->server->unsent += bytes->size - (size_t)done;
    if (is_first && hf_conn_unsent(conn) > 0)
        watch_writes(conn, true);
    else if (is_first)
        hf_buf_clear(&conn->out);
    hf_conn_update_state(conn, now);
}

void hf_conn_flush(struct hf_conn *conn, struct hf_time now)
{
    size_t unsent = hf_conn_unsent(conn);
    ssize_t done;

    if (conn->is_lost || unsent == 0)
        return;
    done = write_all(conn, conn->out.data + conn->sent, unsent);
    if (done < 0) {
        hf_conn_close(conn);
        return;
    }
    if (done == 0)
        return;
    conn->sent += (size_t)done;
    conn->server->unsent -= (size_t)done;
    unsent -= (size_t)done;
    if (unsent == 0) {
        conn->sent = 0;
        hf_buf_clear(&conn->out);
        watch_writes(conn, false);
        hf_conn_update_state(conn, now);
        return;
    }
    if (conn->sent >= unsent) {
        memmove(conn->out.data, conn->out.data + conn->sent, unsent);
        conn->out.size = unsent;
        conn->sent = 0;
    }
    /* The client is making progress, so restart its send timeout. */
    move_to_state(conn, HF_CONN_SENDING, now);
}

void hf_conn_shut_down(struct hf_conn *conn, struct hf_time now)
{
    if (conn->is_lost || conn->state == HF_CONN_ENDING)
        return;
    if (conn->tls)
        hf_tls_conn_end(conn->tls);
    /* Use shutdown(2) here. After close(2), the kernel would discard our answer
     * if the client is still sending. */
    (void)shutdown(conn->fd, SHUT_WR);
    move_to_state(conn, HF_CONN_ENDING, now);
    hf_conn_set_ready(conn);
}
