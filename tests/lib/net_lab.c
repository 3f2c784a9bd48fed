/* SPDX-License-Identifier: Apache-2.0 */
/* An HTTP server and its clients in one process, for tests; see net_lab.h. */
#include "tests/lib/net_lab.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "arbiter/net/state.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"

void net_lab_init(struct net_lab *lab)
{
    *lab = (struct net_lab){
        .options = {.limits = {.head_bytes_max = 1000, .body_bytes_max = 1000},
                    .connections_max = 8,
                    .connections_reserve = 2,
                    .unsent_bytes_max = 64 << 20,
                    .request_limit = hf_duration_ms(10000),
                    .idle_limit = hf_duration_ms(60000),
                    .send_limit = hf_duration_ms(5000)},
        .now = {1}};
}

void net_lab_start(struct net_lab *lab)
{
    struct hf_error error;

    lab->folder = folder_new();
    (void)snprintf(lab->path, sizeof(lab->path), "%s/socket", lab->folder);
    assert_int_equal(hf_server_new(&lab->options, &lab->server, &error), 0);
    assert_int_equal(
        hf_server_listen_unix(lab->server, lab->path, 0600, &error), 0);
}

void net_lab_stop(struct net_lab *lab)
{
    hf_server_close(lab->server);
    folder_free(lab->folder);
}

int net_lab_connect(struct net_lab *lab)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    assert_true(fd >= 0);
    memcpy(address.sun_path, lab->path, sizeof(lab->path));
    assert_int_equal(
        connect(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    return fd;
}

uint16_t net_lab_port(const struct hf_server *server)
{
    for (unsigned int i = server->listener_count; i--;) {
        struct sockaddr_in address = {0};
        socklen_t size = sizeof(address);

        assert_int_equal(getsockname(server->listeners[i].fd,
                                     (struct sockaddr *)&address, &size),
                         0);
        if (address.sin_family == AF_INET)
            return ntohs(address.sin_port);
    }
    return 0;
}

int net_lab_connect_port(uint16_t port, char address[64])
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(port),
                             .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(to);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&to, size), 0);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&to, &size), 0);
    (void)snprintf(address, 64, "127.0.0.1:%u", ntohs(to.sin_port));
    return fd;
}

int net_lab_listener(struct net_lab *lab)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_true(fd >= 0);
    memcpy(address.sun_path, lab->path, sizeof(lab->path));
    assert_int_equal(unlink(lab->path), 0);
    assert_int_equal(
        bind(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(fd, 10), 0);
    return fd;
}

void net_lab_send(int fd, const char *text)
{
    assert_int_equal(send(fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
}

struct hf_exchange *net_lab_next(struct net_lab *lab)
{
    struct pollfd ready = {.fd = hf_server_fd(lab->server), .events = POLLIN};

    /* Run the server as an event loop would, until it would have to wait. */
    for (int turn = 0; turn < 1000; turn++) {
        struct hf_exchange *exchange = hf_server_next(lab->server, lab->now);

        if (exchange)
            return exchange;
        if (poll(&ready, 1, 0) == 0 &&
            !hf_time_reached(hf_server_wake_at(lab->server), lab->now))
            return NULL;
    }
    fail_msg("the server has something to do, but does not do it");
    return NULL;
}

struct hf_exchange *net_lab_request(struct net_lab *lab, const char *what)
{
    struct hf_exchange *exchange = net_lab_next(lab);
    char found[NET_LAB_TEXT];

    assert_non_null(exchange);
    assert_int_equal(exchange->event, HF_EXCHANGE_REQUEST);
    assert_null(exchange->pending);
    (void)snprintf(found, sizeof(found), "%s %s", exchange->request->method,
                   exchange->request->path);
    assert_string_equal(found, what);
    return exchange;
}

void net_lab_quiet(struct net_lab *lab)
{
    assert_null(net_lab_next(lab));
}

void net_lab_pass(struct net_lab *lab, int64_t ms)
{
    lab->now = hf_time_add(lab->now, hf_duration_ms(ms));
    net_lab_quiet(lab);
}

int64_t net_lab_wakes_in_ms(struct net_lab *lab)
{
    return hf_duration_to_ms_up(
        hf_time_since(hf_server_wake_at(lab->server), lab->now));
}

void net_lab_answer(struct net_lab *lab, struct hf_exchange *exchange,
                    const char *body)
{
    hf_exchange_answer(exchange, 200, NULL, body, strlen(body), lab->now);
}

/* Append the answers in `reader` to `to`, in the format of net_lab_received. */
static void describe(struct hf_http_reader *reader, struct hf_buf *to)
{
    const struct hf_http_message *message;
    bool is_open = false;
    enum hf_http_got got;

    while ((got = hf_http_read(reader, &message)) == HF_HTTP_WHOLE ||
           got == HF_HTTP_PART) {
        if (!is_open)
            (void)hf_buf_printf(to, "%s%d ", to->size ? "|" : "",
                                message->status);
        (void)hf_buf_add(to, message->body, message->body_size);
        is_open = got == HF_HTTP_PART;
    }
    assert_int_not_equal(got, HF_HTTP_BAD);
    if (!hf_http_reader_is_empty(reader))
        (void)hf_buf_add_str(to, "...");
}

const char *net_lab_received(int fd, char to[NET_LAB_TEXT])
{
    static const struct hf_http_limits limits = {65536, 65536};
    struct hf_http_reader reader;
    struct hf_buf text;
    char bytes[4096];
    ssize_t done;

    hf_buf_init(&text, 1000000);
    hf_http_reader_init(&reader, HF_HTTP_RESPONSE, &limits);
    while ((done = recv(fd, bytes, sizeof(bytes), 0)) > 0) {
        assert_int_equal(hf_http_reader_add(&reader, bytes, (size_t)done), 0);
    }
    describe(&reader, &text);
    /*
     * ECONNRESET means that the server closed before it had read all our data.
     */
    if (done == 0 || errno == ECONNRESET)
        (void)hf_buf_add_str(&text, text.size ? "|end" : "end");
    else
        assert_int_equal(errno, EAGAIN);
    (void)snprintf(to, NET_LAB_TEXT, "%s", text.data ? text.data : "");
    hf_buf_clear(&text);
    hf_http_reader_clear(&reader);
    return to;
}
