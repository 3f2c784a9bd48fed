/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The listening sockets of the HTTP server: opens them (hf_server_listen_* in
 * server.h), accepts connections, and makes room when there are too many.
 */
#include "arbiter/net/listen.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "arbiter/net/conn.h"
#include "arbiter/net/exchange.h"
#include "arbiter/net/ready.h"

/*
 * BACKLOG is large because a thousand jobs may start in the same second.
 * ACCEPT_MAX is how many connections are accepted at once, before the existing
 * connections are served again. FIRST_INHERITED_FD is the first descriptor that
 * systemd passes; see sd_listen_fds(3).
 */
enum { BACKLOG = 4096, ACCEPT_MAX = 64, FIRST_INHERITED_FD = 3 };

/* How long to stop accepting when the server is full and no connection can be
 * closed to make room. */
#define ACCEPT_PAUSE hf_duration_ms(100)

union address {
    struct sockaddr any;
    struct sockaddr_un un;
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
};

/* ---- addresses ---------------------------------------------------------- */

/* Parse a numeric IPv4 or IPv6 address. Returns the size of the socket address,
 * or 0 if the text is invalid. */
static socklen_t parse_address(const char *text, uint16_t port,
                               union address *to)
{
    memset(to, 0, sizeof(*to));
    if (inet_pton(AF_INET, text, &to->in.sin_addr) == 1) {
        to->in.sin_family = AF_INET;
        to->in.sin_port = htons(port);
        return sizeof(to->in);
    }
    if (inet_pton(AF_INET6, text, &to->in6.sin6_addr) == 1) {
        to->in6.sin6_family = AF_INET6;
        to->in6.sin6_port = htons(port);
        return sizeof(to->in6);
    }
    return 0;
}

static bool is_loopback(const union address *address)
{
    if (address->any.sa_family == AF_INET)
        return ntohl(address->in.sin_addr.s_addr) >> 24 == 127;
    return address->any.sa_family == AF_INET6 &&
           IN6_IS_ADDR_LOOPBACK(&address->in6.sin6_addr);
}

static void print_address(const union address *address, char *to, size_t room)
{
    char text[INET6_ADDRSTRLEN] = "";

    if (address->any.sa_family == AF_INET) {
        (void)inet_ntop(AF_INET, &address->in.sin_addr, text, sizeof(text));
        (void)snprintf(to, room, "%s:%u", text, ntohs(address->in.sin_port));
    } else if (address->any.sa_family == AF_INET6) {
        (void)inet_ntop(AF_INET6, &address->in6.sin6_addr, text, sizeof(text));
        (void)snprintf(to, room, "[%s]:%u", text,
                       ntohs(address->in6.sin6_port));
    }
}

/* ---- listeners ---------------------------------------------------------- */

static enum hf_err add_listener(struct hf_server *server, int fd,
                                struct hf_tls *tls, char *path,
                                struct hf_error *error)
{
    struct hf_listener *listener = &server->listeners[server->listener_count];
    struct epoll_event event = {.events = EPOLLIN, .data = {.ptr = listener}};
    struct stat found = {0};

    if (server->listener_count == HF_LISTENERS_MAX)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "too many addresses to listen on (%d at most)",
                            HF_LISTENERS_MAX);
    if (epoll_ctl(server->epoll, EPOLL_CTL_ADD, fd, &event) != 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot wait for connections");
    if (path)
        (void)lstat(path, &found);
    *listener = (struct hf_listener){.fd = fd,
                                     .tls = tls,
                                     .path = path,
                                     .device = found.st_dev,
                                     .inode = found.st_ino};
    server->listener_count++;
    return HF_ERR_OK;
}

static enum hf_err listen_error(int errnum, const char *what,
                                struct hf_error *error)
{
    return hf_error_set_errno(
        error,
        errnum == EACCES || errnum == EPERM ? HF_ERR_DENIED : HF_ERR_CONFIG,
        errnum, "cannot listen on %s", what);
}

/* Remove the file of a Unix socket if no process listens on it. Returns 0 if
 * the path is now free, or else an errno. */
static int remove_stale(const union address *address, socklen_t size)
{
    struct stat found;
    int errnum;
    int fd;

    if (lstat(address->un.sun_path, &found) != 0)
        return errno == ENOENT ? 0 : errno;
    if (!S_ISSOCK(found.st_mode))
        return EEXIST;
    fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return errno;
    errnum = connect(fd, &address->any, size) == 0 ? EADDRINUSE : errno;
    (void)close(fd);
    /* EAGAIN means that a process is listening, but its backlog is full. */
    if (errnum != ECONNREFUSED)
        return errnum == EAGAIN ? EADDRINUSE : errnum;
    return unlink(address->un.sun_path) == 0 ? 0 : errno;
}

/* Create a listening Unix socket. Returns its descriptor, or -errno. */
static int open_unix(const union address *address, socklen_t size, mode_t mode)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int errnum;

    if (fd < 0)
        return -errno;
    /* bind creates the file with the mode from fchmod, reduced by the umask, so
     * the file is never more open than `mode`. chmod then restores the bits
     * that the umask has removed. */
    if (fchmod(fd, mode) == 0 && bind(fd, &address->any, size) == 0 &&
        chmod(address->un.sun_path, mode) == 0 && listen(fd, BACKLOG) == 0)
        return fd;
    errnum = errno;
    (void)close(fd);
    return -errnum;
}

enum hf_err hf_server_listen_unix(struct hf_server *server, const char *path,
                                  mode_t mode, struct hf_error *error)
{
    union address address = {.un = {.sun_family = AF_UNIX}};
    size_t size = strlen(path);
    enum hf_err err;
    char *copy;
    int fd;

    if (size == 0 || size >= sizeof(address.un.sun_path))
        return hf_error_set(error, HF_ERR_USAGE,
                            "%s: the path of a socket has 1 to %zu bytes", path,
                            sizeof(address.un.sun_path) - 1);
    memcpy(address.un.sun_path, path, size + 1);
    fd = -remove_stale(&address, sizeof(address.un));
    if (fd == 0)
        fd = open_unix(&address, sizeof(address.un), mode);
    if (fd < 0)
        return listen_error(-fd, path, error);
    copy = strdup(path);
    err = copy ? add_listener(server, fd, NULL, copy, error)
               : hf_error_set(error, HF_ERR_NOMEM, "%s: out of memory", path);
    if (err) {
        free(copy);
        (void)close(fd);
        (void)unlink(path);
    }
    return err;
}

/* Set the TCP options of a listening socket. Accepted sockets inherit them. */
static void set_tcp_options(int fd)
{
    static const struct {
        int level;
        int name;
        int value;
    } options[] = {
        /* Without this, Nagle's algorithm can delay an answer by 40 ms. */
        {IPPROTO_TCP, TCP_NODELAY, 1},
        /* TCP keepalives detect a dead client machine within a minute. */
        {SOL_SOCKET, SO_KEEPALIVE, 1},
        {IPPROTO_TCP, TCP_KEEPIDLE, 30},
        {IPPROTO_TCP, TCP_KEEPINTVL, 10},
        {IPPROTO_TCP, TCP_KEEPCNT, 3},
    };

    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
        (void)setsockopt(fd, options[i].level, options[i].name,
                         &options[i].value, sizeof(options[i].value));
}

static enum hf_err check_loopback_only(const union address *address,
                                       struct hf_error *error)
{
    char text[64] = "";

    if (is_loopback(address))
        return HF_ERR_OK;
    print_address(address, text, sizeof(text));
    return hf_error_set(error, HF_ERR_CONFIG,
                        "%s: TLS is needed, except on 127.0.0.1 and ::1", text);
}

enum hf_err hf_server_check_address(const char *text, uint16_t port,
                                    bool has_tls, struct hf_error *error)
{
    union address address;

    if (parse_address(text, port, &address) == 0)
        return hf_error_set(error, HF_ERR_USAGE,
                            "%s is not an IPv4 or IPv6 address", text);
    return has_tls ? HF_ERR_OK : check_loopback_only(&address, error);
}

static enum hf_err add_tcp(struct hf_server *server, int fd, struct hf_tls *tls,
                           struct hf_error *error)
{
    union address address = {0};
    socklen_t size = sizeof(address);

    if (getsockname(fd, &address.any, &size) != 0)
        return listen_error(errno, "a socket", error);
    if (!tls && check_loopback_only(&address, error))
        return error->code;
    set_tcp_options(fd);
    return add_listener(server, fd, tls, NULL, error);
}

enum hf_err hf_server_listen_tls(struct hf_server *server, const char *text,
                                 uint16_t port, struct hf_tls *tls,
                                 struct hf_error *error)
{
    union address address;
    socklen_t size = parse_address(text, port, &address);
    char what[64] = "";
    enum hf_err err;
    int one = 1;
    int fd;

    if (size == 0)
        return hf_server_check_address(text, port, tls != NULL, error);
    print_address(&address, what, sizeof(what));
    fd = socket(address.any.sa_family,
                SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return listen_error(errno, what, error);
    /* Without SO_REUSEADDR, a restarted arbiter could not bind until its old
     * connections have left TIME_WAIT. */
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    if (bind(fd, &address.any, size) != 0 || listen(fd, BACKLOG) != 0)
        err = listen_error(errno, what, error);
    else
        err = add_tcp(server, fd, tls, error);
    if (err)
        (void)close(fd);
    return err;
}

/* ---- sockets from systemd ----------------------------------------------- */

int hf_server_inherited_sockets(void)
{
    const char *pid = getenv("LISTEN_PID");
    const char *fds = getenv("LISTEN_FDS");
    long count = 0;

    if (pid && fds && strtol(pid, NULL, 10) == (long)getpid())
        count = strtol(fds, NULL, 10);
    (void)unsetenv("LISTEN_PID");
    (void)unsetenv("LISTEN_FDS");
    (void)unsetenv("LISTEN_FDNAMES");
    return count > 0 && count <= HF_LISTENERS_MAX ? (int)count : 0;
}

enum hf_err hf_server_listen_fd(struct hf_server *server, int fd,
                                struct hf_tls *tls, struct hf_error *error)
{
    union address address = {0};
    socklen_t size = sizeof(address);
    socklen_t int_size = sizeof(int);
    int flags = fcntl(fd, F_GETFL);
    int is_listening = 0;
    enum hf_err err;

    if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &is_listening, &int_size) !=
            0 ||
        !is_listening || getsockname(fd, &address.any, &size) != 0 ||
        fcntl(fd, F_SETFL, flags | O_NONBLOCK) != 0 ||
        fcntl(fd, F_SETFD, FD_CLOEXEC) != 0)
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "descriptor %d is not a socket that listens", fd);
    else if (address.any.sa_family != AF_UNIX)
        err = add_tcp(server, fd, tls, error);
    else if (tls)
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "descriptor %d: a Unix socket cannot have TLS", fd);
    else
        err = add_listener(server, fd, NULL, NULL, error);
    if (err)
        (void)close(fd);
    return err;
}

/* ---- accepting ---------------------------------------------------------- */

bool hf_is_listener(const struct hf_server *server, const void *what)
{
    for (unsigned int i = 0; i < server->listener_count; i++)
        if (what == &server->listeners[i])
            return true;
    return false;
}

static void watch_all(struct hf_server *server, uint32_t events)
{
    for (unsigned int i = 0; i < server->listener_count; i++) {
        struct hf_listener *listener = &server->listeners[i];
        struct epoll_event event = {.events = events,
                                    .data = {.ptr = listener}};

        (void)epoll_ctl(server->epoll, EPOLL_CTL_MOD, listener->fd, &event);
    }
}

void hf_listener_resume(struct hf_server *server)
{
    server->is_paused = false;
    watch_all(server, EPOLLIN);
}

/* Stop accepting for a while. New clients wait in the kernel's backlog. */
static void pause_all(struct hf_server *server, struct hf_time now)
{
    if (!server->is_paused)
        watch_all(server, 0);
    server->is_paused = true;
    server->resume_at = hf_time_add(now, ACCEPT_PAUSE);
}

static void identify_peer(struct hf_conn *conn, const union address *address)
{
    struct ucred who = {.uid = (uid_t)-1, .gid = (gid_t)-1};
    socklen_t size = sizeof(who);

    if (address->any.sa_family == AF_UNIX || address->any.sa_family == 0) {
        (void)getsockopt(conn->fd, SOL_SOCKET, SO_PEERCRED, &who, &size);
        (void)gethostname(conn->peer.host, sizeof(conn->peer.host));
        conn->peer.kind = HF_PEER_UNIX;
    } else {
        conn->peer.kind = conn->tls ? HF_PEER_TLS : HF_PEER_TCP;
        print_address(address, conn->address, sizeof(conn->address));
    }
    conn->peer.uid = who.uid;
    conn->peer.gid = who.gid;
    conn->peer.pid = who.pid;
    conn->peer.address = conn->address;
    conn->peer.source = who.uid;
    for (const char *at = conn->address; strchr(at, ':'); at++)
        conn->peer.source = conn->peer.source * 31 + (unsigned char)*at;
    conn->peer.source %= HF_SOURCES;
    conn->server->newcomers[conn->peer.source]++;
    conn->server->all_newcomers++;
}

/* When the server is full, it may close a connection that has spent longer than
 * this on sending its request. */
#define SLOW_REQUEST hf_duration_ms(1000)
/* make_room examines at most this many connections in the state RECEIVING, to
 * find one for which is_suspect is true. */
enum { SILENT_SEARCHED = 128 };

/* Would this many connections without a request be a large part of all? */
static bool is_flood(const struct hf_server *server, unsigned int newcomers)
{
    return newcomers > HF_CROWD + server->options.connections_max / 4;
}

/*
 * Has this connection never sent a request, and is it unlikely to send one?
 * That is so if it has fallen silent, if it keeps sending something else, or if
 * its source (a user or an IP address) has opened many such connections. A
 * connection whose input is waiting for the server is not silent.
 */
static bool is_suspect(const struct hf_conn *conn, struct hf_time now)
{
    const struct hf_server *server = conn->server;
    bool is_silent =
        !conn->can_read &&
        hf_time_reached(hf_time_add(conn->read_at, SLOW_REQUEST), now);
    bool is_from_flood = is_flood(server, server->newcomers[conn->peer.source]);

    return !conn->has_asked &&
           (is_silent || hf_conn_is_slow(conn) || is_from_flood);
}

/* Close the least important connection, to make room for a new one. Returns
 * false if no connection may be closed. */
static bool make_room(struct hf_server *server, struct hf_time now)
{
    static const enum hf_conn_state order[] = {
        HF_CONN_ENDING, HF_CONN_IDLE, HF_CONN_RECEIVING, HF_CONN_WAITING};
    struct hf_conn *silent = server->states[HF_CONN_RECEIVING].first;

    for (int i = 0; silent && i < SILENT_SEARCHED;
         i++, silent = silent->after) {
        if (is_suspect(silent, now)) {
            hf_conn_shed(silent, now);
            return true;
        }
    }
    /* Another client would only lengthen the queue of handshakes. An idle
     * holder that made room for it would have to join that queue to renew. */
    if (is_flood(server, server->all_newcomers))
        return false;
    for (size_t i = 0; i < sizeof(order) / sizeof(order[0]); i++) {
        struct hf_conn *conn = server->states[order[i]].first;

        /* Skip idle connections whose next request has just arrived. */
        while (conn && order[i] == HF_CONN_IDLE && conn->can_read)
            conn = conn->after;
        if (!conn ||
            (order[i] == HF_CONN_RECEIVING &&
             !hf_time_reached(hf_time_add(conn->since, SLOW_REQUEST), now)))
            continue;
        hf_conn_shed(conn, now);
        return true;
    }
    return false;
}

void hf_listener_accept(struct hf_server *server, struct hf_listener *listener,
                        struct hf_time now)
{
    for (int i = 0; i < ACCEPT_MAX && !server->is_paused; i++) {
        union address address = {0};
        socklen_t size = sizeof(address);
        struct hf_conn *conn;
        int fd;

        if (server->count.connections >= server->options.connections_max) {
            /* The server is full. Close a connection to make room, but only in
             * the first iteration, for which epoll has told us that a client is
             * waiting. In a later iteration, we might close a connection and
             * then find no client to accept. */
            if (i == 0 && !make_room(server, now))
                pause_all(server, now);
            if (i > 0 || server->is_paused)
                return;
        }
        fd = accept4(listener->fd, &address.any, &size,
                     SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0) {
            /*
             * These errors mean that we are out of descriptors or memory. Any
             * other error only concerns a client that has already disconnected.
             */
            if ((errno == EMFILE || errno == ENFILE || errno == ENOBUFS ||
                 errno == ENOMEM) &&
                !make_room(server, now))
                pause_all(server, now);
            return;
        }
        server->count.accepted++;
        conn = hf_conn_new(server, fd, listener->tls, now);
        if (conn)
            identify_peer(conn, &address);
    }
}

void hf_listener_accept_backlog(struct hf_server *server, struct hf_time now)
{
    for (unsigned int i = 0; i < server->listener_count; i++) {
        uint64_t before;

        do {
            before = server->count.accepted;
            if (server->count.connections < server->options.connections_max)
                hf_listener_accept(server, &server->listeners[i], now);
        } while (server->count.accepted != before);
    }
}

void hf_listener_close_all(struct hf_server *server)
{
    for (unsigned int i = 0; i < server->listener_count; i++) {
        struct hf_listener *listener = &server->listeners[i];
        struct stat found;

        /* Remove the socket file only if it is still ours. Another server may
         * have replaced it. */
        if (listener->path && lstat(listener->path, &found) == 0 &&
            found.st_dev == listener->device && found.st_ino == listener->inode)
            (void)unlink(listener->path);
        free(listener->path);
        /* close(2) alone would leave the socket in the epoll set, because
         * systemd keeps a copy of each socket that it has passed to us. */
        (void)epoll_ctl(server->epoll, EPOLL_CTL_DEL, listener->fd, NULL);
        (void)close(listener->fd);
    }
    server->listener_count = 0;
}
