/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The addresses of etcd members, and TCP connections to them. See connection.h.
 */
#include "store/etcd/net/connection.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "store/etcd/net/connection_tls.h"

/*
 * How long the kernel retransmits unacknowledged data before it ends the
 * connection (TCP_USER_TIMEOUT).
 */
enum { USER_TIMEOUT_MS = 10000 };

/* ---- endpoints ----------------------------------------------------------- */

static enum hf_err bad_endpoint(const char *text, int size,
                                struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_USAGE,
                        "\"%.*s\" is no member of an etcd cluster: use "
                        "http://HOST:PORT or https://HOST:PORT",
                        size, text);
}

/*
 * Parse "HOST:PORT" or "[ADDRESS]:PORT" into `endpoint`. Returns false if the
 * text has neither form.
 */
static bool parse_authority(const char *text, size_t size,
                            struct hf_endpoint *endpoint)
{
    const char *colon;
    size_t host_size;

    if (!size || size >= sizeof(endpoint->authority))
        return false;
    memcpy(endpoint->authority, text, size);
    endpoint->authority[size] = '\0';
    colon = strrchr(endpoint->authority, ':');
    if (!colon || !colon[1] || colon[1 + strspn(colon + 1, "0123456789")])
        return false;
    text = endpoint->authority;
    host_size = (size_t)(colon - text);
    if (host_size > 2 && text[0] == '[' && text[host_size - 1] == ']') {
        text++;
        host_size -= 2;
    }
    if (!host_size || host_size >= sizeof(endpoint->host))
        return false;
    memcpy(endpoint->host, text, host_size);
    endpoint->host[host_size] = '\0';
    return true;
}

void hf_endpoint_look_up(const struct hf_endpoint *name, int flags,
                         struct hf_endpoint_list *to)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICSERV | flags};
    const char *port = strrchr(name->authority, ':') + 1;
    struct addrinfo *found;
    int status = getaddrinfo(name->host, port, &hints, &found);

    to->at[0] = *name;
    to->at[0].address_size = 0;
    to->at[0].look_up_error = status ? gai_strerror(status) : NULL;
    to->count = status ? 1 : 0;
    if (status)
        return;
    for (const struct addrinfo *one = found;
         one && to->count < HF_ENDPOINTS_MAX; one = one->ai_next) {
        struct hf_endpoint *endpoint = &to->at[to->count++];

        *endpoint = *name;
        memcpy(&endpoint->address, one->ai_addr, one->ai_addrlen);
        endpoint->address_size = one->ai_addrlen;
        if (getnameinfo(one->ai_addr, one->ai_addrlen, endpoint->numeric,
                        sizeof(endpoint->numeric), NULL, 0,
                        NI_NUMERICHOST) != 0)
            endpoint->numeric[0] = '\0';
    }
    freeaddrinfo(found);
}

enum hf_err hf_endpoints_read(const char *text,
                              struct hf_endpoint_list *endpoints,
                              struct hf_error *error)
{
    memset(endpoints, 0, sizeof(*endpoints));
    for (const char *end; *text; text = *end ? end + 1 : end) {
        struct hf_endpoint endpoint = {.address_size = 0};
        size_t size = strcspn(text, ",");
        bool is_https = strncmp(text, "https://", 8) == 0;
        size_t skip = is_https ? 8 : 7;
        struct hf_endpoint_list found;

        end = text + size;
        if (size && end[-1] == '/')
            size--;
        if ((!is_https && strncmp(text, "http://", 7) != 0) || size < skip)
            return bad_endpoint(text, (int)size, error);
        if (!parse_authority(text + skip, size - skip, &endpoint))
            return bad_endpoint(text, (int)size, error);
        if (endpoints->count && endpoints->is_https != is_https)
            return hf_error_set(error, HF_ERR_USAGE,
                                "the members of an etcd cluster must be all "
                                "http or all https");
        endpoints->is_https = is_https;
        if (endpoints->count == HF_ENDPOINTS_MAX)
            return hf_error_set(error, HF_ERR_USAGE,
                                "name at most %d members of an etcd cluster",
                                HF_ENDPOINTS_MAX);
        hf_endpoint_look_up(&endpoint, AI_NUMERICHOST, &found);
        endpoints->at[endpoints->count++] =
            found.at[0].address_size ? found.at[0] : endpoint;
    }
    return endpoints->count ? HF_ERR_OK : bad_endpoint("", 0, error);
}

/* ---- connections --------------------------------------------------------- */

int hf_connection_open(struct hf_connection *connection,
                       const struct hf_endpoint *endpoint,
                       struct hf_connection_tls *tls)
{
    const unsigned int timeout = USER_TIMEOUT_MS;
    const int yes = 1;
    int errnum = 0;

    connection->ssl = NULL;
    connection->fd = socket(endpoint->address.ss_family,
                            SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (connection->fd < 0)
        return -errno;
    (void)setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &yes,
                     sizeof(yes));
    (void)setsockopt(connection->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout,
                     sizeof(timeout));
    if (connect(connection->fd, (const struct sockaddr *)&endpoint->address,
                endpoint->address_size) != 0 &&
        errno != EINPROGRESS)
        errnum = errno;
    if (!errnum && tls) {
        connection->ssl =
            hf_connection_tls_start(tls, connection->fd, endpoint->host);
        if (!connection->ssl)
            errnum = ENOMEM;
    }
    if (errnum)
        hf_connection_close(connection);
    return -errnum;
}

void hf_connection_close(struct hf_connection *connection)
{
    if (connection->ssl)
        hf_connection_tls_end(connection->ssl);
    if (connection->fd >= 0)
        (void)close(connection->fd);
    connection->ssl = NULL;
    connection->fd = -1;
}

int hf_connection_ready(struct hf_connection *connection, char *why,
                        size_t size)
{
    struct sockaddr_storage peer;
    socklen_t peer_size = sizeof(peer);
    int errnum = 0;
    socklen_t errnum_size = sizeof(errnum);

    if (getsockopt(connection->fd, SOL_SOCKET, SO_ERROR, &errnum,
                   &errnum_size) != 0)
        return -errno;
    if (errnum)
        return -errnum;
    if (getpeername(connection->fd, (struct sockaddr *)&peer, &peer_size) != 0)
        return errno == ENOTCONN ? -EAGAIN : -errno;
    return connection->ssl
               ? hf_connection_tls_handshake(connection->ssl, why, size)
               : 0;
}

ssize_t hf_connection_read(struct hf_connection *connection, void *to,
                           size_t size)
{
    ssize_t got;

    if (connection->ssl)
        return hf_connection_tls_read(connection->ssl, to, size);
    got = TEMP_FAILURE_RETRY(recv(connection->fd, to, size, 0));
    return got < 0 ? -errno : got;
}

ssize_t hf_connection_write(struct hf_connection *connection, const void *from,
                            size_t size)
{
    ssize_t put;

    if (connection->ssl)
        return hf_connection_tls_write(connection->ssl, from, size);
    put = TEMP_FAILURE_RETRY(send(connection->fd, from, size, MSG_NOSIGNAL));
    return put < 0 ? -errno : put;
}

void hf_connection_explain(const struct hf_connection *connection, int errnum,
                           char *why, size_t size)
{
    if (!connection->ssl ||
        !hf_connection_tls_explain(connection->ssl, why, size))
        snprintf(why, size, "%s",
                 errnum ? strerror(errnum) : "the connection was closed");
}
