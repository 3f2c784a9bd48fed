/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the arbiter's HTTP server, with real sockets and a simulated clock. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/lib/cmocka_all.h"
#include "tests/lib/net_lab.h"

struct pending_request {
    int number;
};

#define GET(path) "GET " path " HTTP/1.1\r\nHost: a\r\n\r\n"
#define REFUSED(status, why)                                                   \
    status " {\"title\":\"usage\",\"status\":" status ",\"detail\":\"" why     \
           "\",\"code\":\"usage\"}"

static char text[NET_LAB_TEXT];

static int setup(void **state)
{
    static struct net_lab lab;

    net_lab_init(&lab);
    *state = &lab;
    return 0;
}

static int teardown(void **state)
{
    net_lab_stop(*state);
    return 0;
}

/* ---- requests and answers ----------------------------------------------- */

static void a_connection_is_used_again(void **state)
{
    struct net_lab *lab = *state;
    struct hf_exchange *exchange;
    struct hf_server_count count;
    int fd;

    net_lab_start(lab);
    fd = net_lab_connect(lab);
    net_lab_quiet(lab);
    for (int i = 0; i < 3; i++) {
        net_lab_send(fd, "PUT /a?b=c HTTP/1.1\r\nHost: a\r\n"
                         "Content-Length: 2\r\n\r\nhi");
        exchange = net_lab_request(lab, "PUT /a");
        assert_memory_equal(exchange->request->query, "b\0c", 4);
        assert_memory_equal(exchange->request->body, "hi", 2);
        assert_int_equal(exchange->peer->kind, HF_PEER_UNIX);
        assert_int_equal(exchange->peer->uid, getuid());
        assert_int_equal(exchange->peer->gid, getgid());
        assert_int_equal(exchange->peer->pid, getpid());
        assert_null(exchange->peer->name);
        net_lab_quiet(lab);
        net_lab_answer(lab, exchange, "yes");
        assert_string_equal(net_lab_received(fd, text), "200 yes");
        net_lab_quiet(lab);
    }
    hf_server_count(lab->server, &count);
    assert_int_equal(count.connections, 1);
    assert_int_equal(count.idle, 1);
    assert_int_equal(count.accepted, 1);
    assert_int_equal(count.requests, 3);
    (void)close(fd);
    net_lab_quiet(lab);
    hf_server_count(lab->server, &count);
    assert_int_equal(count.connections, 0);
    assert_int_equal(count.idle, 0);
}

static void requests_that_arrive_together_are_answered_in_order(void **state)
{
    struct net_lab *lab = *state;
    struct hf_exchange *exchange;
    int fd;

    net_lab_start(lab);
    fd = net_lab_connect(lab);
    net_lab_send(fd, GET("/1") GET("/2") "GET /3 HT");
    exchange = net_lab_request(lab, "GET /1");
    net_lab_quiet(lab);
    net_lab_answer(lab, exchange, "1");
    exchange = net_lab_request(lab, "GET /2");
    net_lab_quiet(lab);
    net_lab_send(fd,
                 "TP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n" GET("/4"));
    net_lab_quiet(lab);
    net_lab_answer(lab, exchange, "2");
    net_lab_answer(lab, net_lab_request(lab, "GET /3"), "3");
    /*
     * The client has marked the third request as its last, so the server
     * closes.
     */
    net_lab_quiet(lab);
    assert_string_equal(net_lab_received(fd, text), "200 1|200 2|200 3|end");
    (void)close(fd);
}

static void a_request_may_arrive_byte_by_byte(void **state)
{
    static const char request[] = GET("/a");
    struct net_lab *lab = *state;
    int fd;

    net_lab_start(lab);
    fd = net_lab_connect(lab);
    for (size_t i = 0; i < sizeof(request) - 1; i++) {
        net_lab_quiet(lab);
        assert_int_equal(send(fd, request + i, 1, 0), 1);
    }
    net_lab_answer(lab, net_lab_request(lab, "GET /a"), "a");
    assert_string_equal(net_lab_received(fd, text), "200 a");
    (void)close(fd);
}

static void old_and_odd_requests_are_answered(void **state)
{
    struct net_lab *lab = *state;
    int fd;

    net_lab_start(lab);
    fd = net_lab_connect(lab);
    net_lab_send(fd, "GET /a HTTP/1.0\r\n\r\n");
    net_lab_answer(lab, net_lab_request(lab, "GET /a"), "a");
    net_lab_quiet(lab);
    assert_string_equal(net_lab_received(fd, text), "200 a|end");
    (void)close(fd);
    /* The answer to HEAD has a Content-Length, but no body. */
    fd = net_lab_connect(lab);
    net_lab_send(fd, "HEAD /a HTTP/1.1\r\nHost: a\r\n\r\n");
    net_lab_answer(lab, net_lab_request(lab, "HEAD /a"), "hello");
    assert_int_equal(recv(fd, text, sizeof(text), 0),
                     strlen("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n"));
    (void)close(fd);
    net_lab_quiet(lab);
}

/* The client sends "Expect: 100-continue", as `curl -T` does. */
static void a_client_may_wait_before_it_sends_the_body(void **state)
{
    struct net_lab *lab = *state;
    int fd;

    net_lab_start(lab);
    fd = net_lab_connect(lab);
    for (int i = 0; i < 2; i++) {
        static const char go[] = "HTTP/1.1 100 Continue\r\n\r\n";

        net_lab_send(fd, "PUT /a HTTP/1.1\r\nHost: a\r\n"
                         "Expect: 100-continue\r\nContent-Length: 2\r\n\r\n");
        net_lab_quiet(lab);
        assert_int_equal(recv(fd, text, sizeof(text), 0), strlen(go));
        assert_memory_equal(text, go, strlen(go));
        net_lab_send(fd, "h");
        net_lab_quiet(lab);
        net_lab_send(fd, "i");
        net_lab_answer(lab, net_lab_request(lab, "PUT /a"), "a");
        assert_string_equal(net_lab_received(fd, text), "200 a");
    }
    /* The server sends no "100 Continue" if the body has already arrived. */
    net_lab_send(fd, "PUT /a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n"
                     "Content-Length: 2\r\n\r\nhi");
    net_lab_answer(lab, net_lab_request(lab, "PUT /a"), "a");
    assert_string_equal(net_lab_received(fd, text), "200 a");
    (void)close(fd);
}

static void an_invalid_request_is_explained(void **state)
{
    static char body[200000];
    struct net_lab *lab = *state;
    int fd;

    net_lab_start(lab);
    fd = net_lab_connect(lab);
    net_lab_send(fd, "GET /a b HTTP/1.1\r\n\r\n");
    net_lab_quiet(lab);
    assert_string_equal(
        net_lab_received(fd, text),
        REFUSED("400", "the first line is not that of HTTP/1.1") "|end");
    (void)close(fd);
    /*
     * The client must get the error even if it is still sending a large body.
     */
    fd = net_lab_connect(lab);
    net_lab_send(fd, "PUT /a HTTP/1.1\r\nHost: a\r\n"
                     "Content-Length: 200000\r\n\r\n");
    net_lab_quiet(lab);
    for (size_t sent = 0; sent < sizeof(body);) {
        ssize_t done = send(fd, body + sent, sizeof(body) - sent, MSG_NOSIGNAL);

        assert_true(done > 0);
        sent += (size_t)done;
        net_lab_quiet(lab);
    }
    assert_string_equal(net_lab_received(fd, text),
                        REFUSED("413", "the body is too large") "|end");
    (void)close(fd);
    net_lab_quiet(lab);
}

/* ---- clients that leave ------------------------------------------------- */

static void a_client_that_leaves_is_reported_once(void **state)
{
    struct pending_request work = {7};
    struct net_lab *lab = *state;
    struct hf_exchange *exchange;
    int fd;

    net_lab_start(lab);
    fd = net_lab_connect(lab);
    net_lab_send(fd, GET("/a") GET("/b"));
    exchange = net_lab_request(lab, "GET /a");
    exchange->pending = &work;
    (void)close(fd);
    assert_ptr_equal(net_lab_next(lab), exchange);
    assert_int_equal(exchange->event, HF_EXCHANGE_GONE);
    assert_int_equal(exchange->pending->number, 7);
    assert_string_equal(exchange->request->path, "/a");
    net_lab_quiet(lab);
    /*
     * If the request is answered first, the client's departure is not reported.
     */
    fd = net_lab_connect(lab);
    net_lab_send(fd, GET("/a"));
    exchange = net_lab_request(lab, "GET /a");
    (void)close(fd);
    net_lab_answer(lab, exchange, "a");
    net_lab_quiet(lab);
}

/*
 * The client shuts down its sending side right after the request, as in:
 *   printf 'GET ...' | nc -N -U SOCKET
 */
static void a_request_counts_although_its_client_has_left(void **state)
{
    struct net_lab *lab = *state;
    int fd;

    net_lab_start(lab);
    fd = net_lab_connect(lab);
    net_lab_send(fd, GET("/a"));
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    net_lab_answer(lab, net_lab_request(lab, "GET /a"), "a");
    net_lab_quiet(lab);
    assert_string_equal(net_lab_received(fd, text), "200 a|end");
    (void)close(fd);
    fd = net_lab_connect(lab);
    net_lab_send(fd, GET("/a"));
    (void)close(fd);
    (void)net_lab_request(lab, "GET /a");
    assert_int_equal(net_lab_next(lab)->event, HF_EXCHANGE_GONE);
    net_lab_quiet(lab);
}

/* ---- time --------------------------------------------------------------- */

static void slow_and_silent_clients_are_closed(void **state)
{
    struct net_lab *lab = *state;
    struct hf_exchange *exchange;
    struct hf_server_count count;
    int silent;
    int slow;
    int idle;

    net_lab_start(lab);
    assert_int_equal(hf_server_wake_at(lab->server).ns, HF_TIME_NEVER.ns);
    silent = net_lab_connect(lab);
    slow = net_lab_connect(lab);
    idle = net_lab_connect(lab);
    net_lab_send(idle, GET("/a"));
    exchange = net_lab_request(lab, "GET /a");
    net_lab_send(slow, "GET /a HTTP/1.1\r\n");
    net_lab_quiet(lab);
    assert_int_equal(net_lab_wakes_in_ms(lab), 10000);
    net_lab_pass(lab, 9999);
    /* Sending another byte does not extend the slow client's time limit. */
    net_lab_send(slow, "H");
    net_lab_quiet(lab);
    assert_string_equal(net_lab_received(slow, text), "");
    assert_int_equal(net_lab_wakes_in_ms(lab), 1);
    net_lab_pass(lab, 1);
    assert_string_equal(net_lab_received(silent, text), "end");
    assert_string_equal(net_lab_received(slow, text),
                        REFUSED("408", "the request took too long") "|end");
    /* There is no time limit while the server itself owes the answer. */
    net_lab_pass(lab, 1000000);
    net_lab_answer(lab, exchange, "a");
    net_lab_quiet(lab);
    assert_int_equal(net_lab_wakes_in_ms(lab), 60000);
    net_lab_pass(lab, 59999);
    assert_string_equal(net_lab_received(idle, text), "200 a");
    net_lab_pass(lab, 1);
    assert_string_equal(net_lab_received(idle, text), "end");
    hf_server_count(lab->server, &count);
    assert_int_equal(count.connections, 0);
    assert_int_equal(count.late, 2);
    assert_int_equal(hf_server_wake_at(lab->server).ns, HF_TIME_NEVER.ns);
    (void)close(silent);
    (void)close(slow);
    (void)close(idle);
}

static void a_client_that_does_not_read_is_closed(void **state)
{
    size_t size = 4 * 1024 * 1024;
    char *body = calloc(1, size);
    struct net_lab *lab = *state;
    struct hf_server_count count;
    int fd;

    net_lab_start(lab);
    fd = net_lab_connect(lab);
    net_lab_send(fd, GET("/a") GET("/b"));
    hf_exchange_answer(net_lab_request(lab, "GET /a"), 200, NULL, body, size,
                       lab->now);
    free(body);
    /*
     * The second request is not delivered until the client has read the first
     * answer.
     */
    net_lab_quiet(lab);
    net_lab_pass(lab, 4999);
    assert_true(recv(fd, text, sizeof(text), 0) > 0);
    while (recv(fd, text, sizeof(text), 0) > 0)
        continue;
    net_lab_pass(lab, 1);
    net_lab_pass(lab, 4999);
    hf_server_count(lab->server, &count);
    assert_int_equal(count.connections, 1);
    net_lab_pass(lab, 1);
    hf_server_count(lab->server, &count);
    assert_int_equal(count.connections, 0);
    (void)close(fd);
}

/* ---- streams ------------------------------------------------------------ */

static void a_turn_ends_whatever_a_client_has_sent(void **state)
{
    enum { CLIENTS = 8, EACH = 200 };
    struct net_lab *lab = *state;
    struct hf_exchange *exchange;
    int fds[CLIENTS];
    int count = 0;

    lab->options.connections_max = 2 * CLIENTS;
    net_lab_start(lab);
    for (int i = 0; i < CLIENTS; i++) {
        fds[i] = net_lab_connect(lab);
        net_lab_quiet(lab);
    }
    for (int i = 0; i < CLIENTS * EACH; i++)
        net_lab_send(fds[i % CLIENTS], GET("/a"));
    for (; (exchange = hf_server_next(lab->server, lab->now)); count++)
        net_lab_answer(lab, exchange, "");
    assert_in_range(count, CLIENTS, CLIENTS * EACH - 1);
    assert_true(hf_time_reached(hf_server_wake_at(lab->server), lab->now));
    for (int i = 0; i < CLIENTS; i++)
        (void)close(fds[i]);
}

static void a_slow_reader_is_noticed(void **state)
{
    static char body[4 << 20];
    struct net_lab *lab = *state;
    struct hf_server_count count;
    int fds[2];

    lab->options.unsent_bytes_max = sizeof(body);
    net_lab_start(lab);
    for (int i = 0; i < 2; i++) {
        fds[i] = net_lab_connect(lab);
        net_lab_send(fds[i], GET("/a"));
        hf_exchange_answer(net_lab_request(lab, "GET /a"), 200, NULL, body,
                           sizeof(body), lab->now);
    }
    /*
     * Together the two answers exceed unsent_bytes_max, so the server has
     * closed one connection at once. It closes the other connection after 5 s,
     * because the client does not read the answer.
     */
    net_lab_pass(lab, 4999);
    hf_server_count(lab->server, &count);
    assert_int_equal(count.connections, 1);
    net_lab_pass(lab, 1);
    hf_server_count(lab->server, &count);
    assert_int_equal(count.connections, 0);
    (void)close(fds[0]);
    (void)close(fds[1]);
}

/* ---- shutting down ------------------------------------------------------- */

static void draining_ends_with_the_last_answer(void **state)
{
    struct net_lab *lab = *state;
    struct hf_exchange *exchange;
    int idle;
    int late;
    int fd;

    net_lab_start(lab);
    idle = net_lab_connect(lab);
    net_lab_send(idle, GET("/a"));
    net_lab_answer(lab, net_lab_request(lab, "GET /a"), "");
    fd = net_lab_connect(lab);
    net_lab_send(fd, GET("/a"));
    exchange = net_lab_request(lab, "GET /a");
    assert_false(hf_server_is_drained(lab->server));
    /* This client is still in the listen queue when the draining begins. */
    late = net_lab_connect(lab);
    net_lab_send(late, GET("/late"));
    hf_server_drain(lab->server, lab->now);
    assert_int_not_equal(access(lab->path, F_OK), 0);
    net_lab_answer(lab, net_lab_request(lab, "GET /late"), "");
    net_lab_quiet(lab);
    assert_string_equal(net_lab_received(late, text), "200 |end");
    (void)close(late);
    assert_string_equal(net_lab_received(idle, text), "200 |end");
    (void)close(idle);
    net_lab_quiet(lab);
    assert_false(hf_server_is_drained(lab->server));
    net_lab_answer(lab, exchange, "a");
    net_lab_quiet(lab);
    assert_string_equal(net_lab_received(fd, text), "200 a|end");
    assert_false(hf_server_is_drained(lab->server));
    /*
     * The server waits only 2 s for a client that does not close its
     * connection.
     */
    net_lab_pass(lab, 2000);
    assert_true(hf_server_is_drained(lab->server));
    (void)close(fd);
}

/* ---- addresses ---------------------------------------------------------- */

static void an_address_is_used_by_one_server(void **state)
{
    struct net_lab *lab = *state;
    struct hf_server *other;
    struct hf_error error;
    struct stat about;
    char path[200];

    net_lab_start(lab);
    assert_int_equal(stat(lab->path, &about), 0);
    assert_int_equal(about.st_mode & 07777, 0600);
    assert_int_equal(hf_server_new(&lab->options, &other, &error), 0);
    assert_int_equal(hf_server_listen_unix(other, lab->path, 0666, &error),
                     HF_ERR_CONFIG);
    assert_non_null(strstr(error.text, "Address already in use"));
    assert_int_equal(stat(lab->path, &about), 0);
    assert_int_equal(about.st_mode & 07777, 0600);
    /* A stale socket is replaced, but a file of any other type is not. */
    (void)snprintf(path, sizeof(path), "%s/moved", lab->folder);
    assert_int_equal(rename(lab->path, path), 0);
    hf_server_close(lab->server);
    lab->server = other;
    assert_int_equal(access(path, F_OK), 0);
    assert_int_equal(hf_server_listen_unix(other, path, 0666, &error), 0);
    assert_int_equal(stat(path, &about), 0);
    assert_int_equal(about.st_mode & 07777, 0666);
    (void)snprintf(path, sizeof(path), "%s/file", lab->folder);
    assert_int_equal(close(creat(path, 0600)), 0);
    assert_int_equal(hf_server_listen_unix(other, path, 0666, &error),
                     HF_ERR_CONFIG);
    assert_int_equal(access(path, F_OK), 0);
    memset(path, 'a', sizeof(path) - 1);
    path[sizeof(path) - 1] = '\0';
    assert_int_equal(hf_server_listen_unix(other, path, 0666, &error),
                     HF_ERR_USAGE);
}

static void only_loopback_works_without_tls(void **state)
{
    struct net_lab *lab = *state;
    struct hf_exchange *exchange;
    struct hf_error error;
    char address[64];
    int fd;

    net_lab_start(lab);
    assert_int_equal(
        hf_server_listen_tls(lab->server, "0.0.0.0", 0, NULL, &error),
        HF_ERR_CONFIG);
    assert_int_equal(hf_server_listen_tls(lab->server, "::", 0, NULL, &error),
                     HF_ERR_CONFIG);
    assert_int_equal(
        hf_server_listen_tls(lab->server, "localhost", 0, NULL, &error),
        HF_ERR_USAGE);
    assert_int_equal(net_lab_port(lab->server), 0);
    assert_int_equal(
        hf_server_listen_tls(lab->server, "127.0.0.1", 0, NULL, &error), 0);
    fd = net_lab_connect_port(net_lab_port(lab->server), address);
    net_lab_send(fd, GET("/a"));
    exchange = net_lab_request(lab, "GET /a");
    assert_int_equal(exchange->peer->kind, HF_PEER_TCP);
    assert_string_equal(exchange->peer->address, address);
    net_lab_answer(lab, exchange, "a");
    assert_string_equal(net_lab_received(fd, text), "200 a");
    (void)close(fd);
}

static void sockets_can_be_handed_over(void **state)
{
    struct net_lab *lab = *state;
    struct net_lab other;
    struct hf_error error;
    char pid[32];
    int fd;

    assert_int_equal(setenv("LISTEN_FDS", "2", 1), 0);
    assert_int_equal(hf_server_inherited_sockets(), 0);
    assert_null(getenv("LISTEN_FDS"));
    (void)snprintf(pid, sizeof(pid), "%d", (int)getpid());
    assert_int_equal(setenv("LISTEN_PID", pid, 1), 0);
    assert_int_equal(setenv("LISTEN_FDS", "2", 1), 0);
    assert_int_equal(hf_server_inherited_sockets(), 2);
    assert_int_equal(hf_server_inherited_sockets(), 0);

    net_lab_start(lab);
    /*
     * Give a second server a socket that is already listening, as systemd
     * would.
     */
    net_lab_init(&other);
    assert_int_equal(hf_server_new(&other.options, &other.server, &error), 0);
    fd = net_lab_listener(lab);
    assert_int_equal(hf_server_listen_fd(other.server, fd, NULL, &error), 0);
    fd = net_lab_connect(lab);
    net_lab_send(fd, GET("/a"));
    net_lab_answer(&other, net_lab_request(&other, "GET /a"), "a");
    assert_string_equal(net_lab_received(fd, text), "200 a");
    assert_int_equal(hf_server_listen_fd(other.server, dup(fd), NULL, &error),
                     HF_ERR_CONFIG);
    (void)close(fd);
    hf_server_close(other.server);
    assert_int_equal(access(lab->path, F_OK), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_connection_is_used_again),
        TEST(requests_that_arrive_together_are_answered_in_order),
        TEST(a_request_may_arrive_byte_by_byte),
        TEST(old_and_odd_requests_are_answered),
        TEST(a_client_may_wait_before_it_sends_the_body),
        TEST(an_invalid_request_is_explained),
        TEST(a_client_that_leaves_is_reported_once),
        TEST(a_request_counts_although_its_client_has_left),
        TEST(slow_and_silent_clients_are_closed),
        TEST(a_client_that_does_not_read_is_closed),
        TEST(a_turn_ends_whatever_a_client_has_sent),
        TEST(a_slow_reader_is_noticed),
        TEST(draining_ends_with_the_last_answer),
        TEST(an_address_is_used_by_one_server),
        TEST(only_loopback_works_without_tls),
        TEST(sockets_can_be_handed_over),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
