/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the server's TLS with real certificates: which clients are accepted,
 * and which names they get.
 */
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "arbiter/net/state.h"
#include "arbiter/net/tls.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"
#include "tests/lib/net_lab.h"
#include "tests/lib/nth_malloc.h"

#define GET "GET /a HTTP/1.1\r\nHost: a\r\n\r\n"

struct pending_request {
    int number;
};

static char *folder; /* The directory of the certificates. */
static struct net_lab lab;
static struct hf_tls *tls;
/* If set, OpenSSL's next allocation takes longer than a turn may take. */
static bool is_openssl_slow;

/*
 * Return the path of the PEM file `name`. The returned string is overwritten
 * after 32 more calls.
 */
static const char *file(const char *name)
{
    static char paths[32][128];
    static unsigned int turn;
    char *path = paths[turn++ % 32];

    (void)snprintf(path, sizeof(paths[0]), "%s/%s.pem", folder, name);
    return path;
}

static int make_certificates(void **state)
{
    const char *source = getenv("HF_SRC");
    char command[512];

    (void)state;
    /*
     * Ignore SIGPIPE, because OpenSSL may write to a socket whose peer has
     * closed.
     */
    (void)signal(SIGPIPE, SIG_IGN);
    folder = folder_new();
    (void)snprintf(command, sizeof(command), "%s/tests/lib/certificates %s",
                   source ? source : ".", folder);
    return system(command);
}

static int remove_certificates(void **state)
{
    (void)state;
    folder_free(folder);
    return 0;
}

static void start(const char *client_ca, bool is_required)
{
    struct hf_error error;
    const struct hf_tls_files files = {.chain = file("server"),
                                       .key = file("key"),
                                       .client_ca = client_ca,
                                       .is_required = is_required};

    net_lab_init(&lab);
    lab.options.connections_max = 5000;
    net_lab_start(&lab);
    assert_int_equal(hf_tls_new(&files, &tls, &error), 0);
    assert_int_equal(
        hf_server_listen_tls(lab.server, "127.0.0.1", 0, tls, &error), 0);
}

static void stop(void)
{
    net_lab_stop(&lab);
    hf_tls_free(tls);
}

/* ---- a client ----------------------------------------------------------- */

struct client {
    SSL_CTX *context;
    SSL *ssl;
    int fd;
};

/*
 * Connect a client. `name` names its certificate, or is NULL for none.
 * `version` is the highest TLS version that it offers, or 0 for any.
 */
static struct client client_new(const char *name, int version)
{
    struct client client = {.context = SSL_CTX_new(TLS_client_method())};
    char address[64];

    assert_non_null(client.context);
    assert_int_equal(SSL_CTX_load_verify_file(client.context, file("ca")), 1);
    SSL_CTX_set_verify(client.context, SSL_VERIFY_PEER, NULL);
    if (version)
        (void)SSL_CTX_set_max_proto_version(client.context, version);
    if (name) {
        assert_int_equal(SSL_CTX_use_certificate_file(
                             client.context, file(name), SSL_FILETYPE_PEM),
                         1);
        assert_int_equal(SSL_CTX_use_PrivateKey_file(
                             client.context, file("key"), SSL_FILETYPE_PEM),
                         1);
    }
    client.ssl = SSL_new(client.context);
    client.fd = net_lab_connect_port(net_lab_port(lab.server), address);
    assert_int_equal(SSL_set_fd(client.ssl, client.fd), 1);
    assert_int_equal(SSL_set1_host(client.ssl, "localhost"), 1);
    SSL_set_connect_state(client.ssl);
    return client;
}

static void client_free(struct client *client)
{
    SSL_free(client->ssl);
    SSL_CTX_free(client->context);
    (void)close(client->fd);
    ERR_clear_error();
}

static bool is_in_progress(struct client *client, int code)
{
    int kind = SSL_get_error(client->ssl, code);

    ERR_clear_error();
    return kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_WANT_WRITE;
}

/*
 * Perform the handshake and send a request. Returns the request as the server
 * has received it, or NULL if the client was refused.
 */
static struct hf_exchange *ask(struct client *client)
{
    struct hf_exchange *exchange;
    bool is_sent = false;
    char byte;
    int code;

    for (;;) {
        nth_malloc_pause(true);
        code = is_sent ? SSL_read(client->ssl, &byte, 1)
                       : SSL_write(client->ssl, GET, (int)strlen(GET));
        if (code > 0 && !is_sent)
            is_sent = true;
        else if (code > 0 || !is_in_progress(client, code))
            return NULL;
        nth_malloc_pause(false);
        exchange = net_lab_next(&lab);
        if (exchange && exchange->event == HF_EXCHANGE_REQUEST)
            return exchange;
        assert_null(exchange);
    }
}

/* Read the answer, and check that it begins with `expected`. */
static void expect_answer(struct client *client, const char *expected)
{
    char text[NET_LAB_TEXT] = "";
    int done;

    do
        done = SSL_read(client->ssl, text, sizeof(text) - 1);
    while (done <= 0 && is_in_progress(client, done));
    assert_memory_equal(text, expected, strlen(expected));
}

/* ---- authentication ------------------------------------------------------ */

static void the_names_come_from_the_certificate(void **state)
{
    static const struct {
        const char *certificate;
        const char *spiffe;
        const char *name;
    } rows[] = {{NULL, NULL, NULL},
                {"host", NULL, "host"},
                {"spiffe", "spiffe://example.org/host/a", "a.example.org"}};

    (void)state;
    start(file("ca"), false);
    for (size_t i = 0; i < 2 * sizeof(rows) / sizeof(rows[0]); i++) {
        struct client client =
            client_new(rows[i / 2].certificate, i % 2 ? TLS1_2_VERSION : 0);
        struct hf_exchange *exchange = ask(&client);
        const struct hf_peer *peer;

        assert_non_null(exchange);
        peer = exchange->peer;
        assert_int_equal(peer->kind, HF_PEER_TLS);
        assert_int_equal(peer->uid, (uid_t)-1);
        assert_memory_equal(peer->address, "127.0.0.1:", 10);
        assert_int_equal(!peer->spiffe, !rows[i / 2].spiffe);
        assert_int_equal(!peer->name, !rows[i / 2].name);
        assert_int_equal(!peer->issuer, !rows[i / 2].certificate);
        if (peer->spiffe)
            assert_string_equal(peer->spiffe, rows[i / 2].spiffe);
        if (peer->name)
            assert_string_equal(peer->name, rows[i / 2].name);
        if (peer->issuer)
            assert_string_equal(peer->issuer, "CN=ca,O=example");
        net_lab_answer(&lab, exchange, "a");
        expect_answer(&client, "HTTP/1.1 200 ");
        client_free(&client);
    }
    stop();
}

static void untrusted_clients_are_refused(void **state)
{
    static const char *const names[] = {NULL, "stranger", "expired", "early",
                                        "only-server"};

    (void)state;
    /* The CA of "stranger" must not count although the system trusts it. */
    assert_int_equal(setenv("SSL_CERT_FILE", file("other-ca"), 1), 0);
    start(file("ca"), true);
    for (size_t i = 0; i < 2 * sizeof(names) / sizeof(names[0]); i++) {
        struct client client =
            client_new(names[i / 2], i % 2 ? TLS1_2_VERSION : 0);

        assert_null(ask(&client));
        client_free(&client);
        net_lab_quiet(&lab);
    }
    stop();
    /*
     * An untrusted certificate is refused even where certificates are optional.
     */
    start(file("ca"), false);
    for (size_t i = 1; i < sizeof(names) / sizeof(names[0]); i++) {
        struct client client = client_new(names[i], 0);

        assert_null(ask(&client));
        client_free(&client);
    }
    stop();
    assert_int_equal(unsetenv("SSL_CERT_FILE"), 0);
}

static void odd_names_are_refused(void **state)
{
    static const char *const names[] = {"two-names", "dots", "encoded", "upper",
                                        "authority"};

    (void)state;
    start(file("ca"), true);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct client client = client_new(names[i], 0);
        struct hf_server_count count;

        assert_null(ask(&client));
        hf_server_count(lab.server, &count);
        assert_int_equal(count.requests, 0);
        client_free(&client);
    }
    stop();
}

static void old_versions_are_refused(void **state)
{
    struct client client;

    (void)state;
    start(NULL, false);
    client = client_new(NULL, TLS1_1_VERSION);
    /* At its default security level, the client itself would refuse TLS 1.1. */
    SSL_set_security_level(client.ssl, 0);
    assert_null(ask(&client));
    client_free(&client);
    stop();
}

/* ---- sessions ----------------------------------------------------------- */

static void no_session_can_be_resumed(void **state)
{
    (void)state;
    start(file("ca"), true);
    for (int i = 0; i < 2; i++) {
        struct client client = client_new("host", i ? TLS1_2_VERSION : 0);
        struct hf_exchange *exchange = ask(&client);

        assert_non_null(exchange);
        net_lab_answer(&lab, exchange, "a");
        /* A session ticket would come before the answer. */
        expect_answer(&client, "HTTP/1.1 200 ");
        assert_false(SSL_SESSION_is_resumable(SSL_get0_session(client.ssl)));
        assert_int_equal(sk_X509_num(SSL_get_peer_cert_chain(client.ssl)), 2);
        client_free(&client);
    }
    stop();
}

static void a_reload_changes_who_is_trusted(void **state)
{
    struct client before;
    struct client after;
    struct hf_error error;
    char command[512];
    char ca[128];

    (void)state;
    (void)snprintf(ca, sizeof(ca), "%s/trusted", folder);
    (void)snprintf(command, sizeof(command), "cp %s %s", file("ca"), ca);
    assert_int_equal(system(command), 0);
    start(ca, true);
    before = client_new("host", 0);
    net_lab_answer(&lab, ask(&before), "a");
    expect_answer(&before, "HTTP/1.1 200 ");
    /*
     * If the new CA file is invalid, the reload fails and the old CA stays
     * trusted.
     */
    (void)snprintf(command, sizeof(command), "echo x >%s", ca);
    assert_int_equal(system(command), 0);
    assert_int_equal(hf_tls_reload(tls, &error), HF_ERR_CONFIG);
    after = client_new("host", 0);
    net_lab_answer(&lab, ask(&after), "a");
    client_free(&after);
    (void)snprintf(command, sizeof(command), "cp %s %s", file("other-ca"), ca);
    assert_int_equal(system(command), 0);
    assert_int_equal(hf_tls_reload(tls, &error), 0);
    after = client_new("host", 0);
    assert_null(ask(&after));
    client_free(&after);
    /* A connection that was established before the reload continues to work. */
    net_lab_answer(&lab, ask(&before), "a");
    client_free(&before);
    stop();
}

/* ---- files -------------------------------------------------------------- */

static void errors_name_the_file(void **state)
{
    const struct {
        struct hf_tls_files files;
        const char *text;
    } rows[] = {
        {{file("none"), file("key"), NULL, false}, "/none.pem: No such file"},
        {{file("server"), file("none"), NULL, false}, "/none.pem: No such"},
        {{file("server"), file("key"), file("none"), false}, "/none.pem: No"},
        {{file("key"), file("key"), NULL, false},
         "/key.pem: this is not a certificate in PEM"},
        {{file("server"), file("ca"), NULL, false},
         "/ca.pem: this is not the private key"},
        {{file("server"), file("other-key"), NULL, false},
         "/other-key.pem: this is not the private key"},
        {{file("server"), file("key"), file("key"), false},
         "/key.pem: this is not a certificate in PEM"},
        {{file("server"), file("key"), NULL, true}, "no CA for them is given"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct hf_error error;
        struct hf_tls *none = NULL;

        assert_int_equal(hf_tls_new(&rows[i].files, &none, &error),
                         HF_ERR_CONFIG);
        assert_null(none);
        if (!strstr(error.text, rows[i].text))
            fail_msg("%s\nlacks: %s", error.text, rows[i].text);
    }
}

static void the_end_of_the_certificate_is_known(void **state)
{
    int64_t now = time(NULL);

    (void)state;
    start(NULL, false);
    assert_in_range(hf_tls_expires(tls), now + 86400, now + 2 * 86400);
    stop();
}

/* ---- limits ------------------------------------------------------------- */

static void a_handshake_has_a_limit(void **state)
{
    struct client client;
    char text[NET_LAB_TEXT];

    (void)state;
    start(NULL, false);
    client = client_new(NULL, 0);
    assert_true(is_in_progress(&client, SSL_connect(client.ssl)));
    net_lab_quiet(&lab);
    net_lab_pass(&lab, 9999);
    assert_true(recv(client.fd, text, sizeof(text), 0) > 0);
    net_lab_pass(&lab, 1);
    while (recv(client.fd, text, sizeof(text), 0) > 0)
        continue;
    assert_int_equal(recv(client.fd, text, sizeof(text), 0), 0);
    client_free(&client);
    /* A client that speaks plain HTTP is disconnected. */
    client = client_new(NULL, 0);
    net_lab_send(client.fd, GET);
    net_lab_quiet(&lab);
    while (recv(client.fd, text, sizeof(text), 0) > 0)
        continue;
    assert_int_equal(recv(client.fd, text, sizeof(text), 0), 0);
    client_free(&client);
    stop();
}

static void a_large_answer_arrives(void **state)
{
    size_t size = 1000000;
    char *body = malloc(size);
    struct client client;
    size_t total = 0;
    char text[4096];
    int done;

    (void)state;
    memset(body, 'a', size);
    start(NULL, false);
    client = client_new(NULL, 0);
    hf_exchange_answer(ask(&client), 200, NULL, body, size, lab.now);
    while (total < size) {
        done = SSL_read(client.ssl, text, sizeof(text));
        if (done > 0)
            total += (size_t)done;
        else
            assert_true(is_in_progress(&client, done));
        net_lab_quiet(&lab);
    }
    assert_int_equal(total, size + strlen("HTTP/1.1 200 OK\r\n"
                                          "Content-Length: 1000000\r\n\r\n"));
    assert_non_null(ask(&client));
    client_free(&client);
    free(body);
    stop();
}

/* ---- the work of one turn ------------------------------------------------ */

/* Return the server's side of the oldest connection that has no request yet. */
static struct hf_conn *first_new_connection(void)
{
    return lab.server->states[HF_CONN_RECEIVING].first;
}

static int unread_bytes(const struct hf_conn *conn)
{
    int count;

    assert_int_equal(ioctl(conn->fd, FIONREAD, &count), 0);
    return count;
}

/* Run both sides until the client has completed its handshake. */
static void shake_hands(struct client *client)
{
    struct pollfd sides[] = {
        {.fd = client->fd, .events = POLLIN},
        {.fd = hf_server_fd(lab.server), .events = POLLIN}};
    int code;

    while ((code = SSL_connect(client->ssl)) != 1) {
        assert_true(is_in_progress(client, code));
        assert_true(poll(sides, 2, 10000) > 0);
        net_lab_quiet(&lab);
    }
    net_lab_quiet(&lab);
}

/* Collect the client's output in memory from now on. The client owns the BIO.
 */
static BIO *capture_output(struct client *client)
{
    BIO *output = BIO_new(BIO_s_mem());

    SSL_set0_wbio(client->ssl, output);
    return output;
}

/* Send `records`, and check that one turn with a slow OpenSSL leaves most of
 * them unread. */
static void expect_turn_to_end_early(struct client *client, BIO *records)
{
    struct hf_conn *conn = first_new_connection();
    char *bytes;
    long size = BIO_get_mem_data(records, &bytes);

    assert_int_equal(send(client->fd, bytes, (size_t)size, 0), size);
    while (unread_bytes(conn) < size)
        (void)usleep(1000);
    is_openssl_slow = true;
    assert_null(hf_server_next(lab.server, lab.now));
    assert_true(unread_bytes(conn) > size / 2);
}

static void key_updates_do_not_prolong_a_turn(void **state)
{
    struct client client;
    BIO *records;

    (void)state;
    start(NULL, false);
    client = client_new(NULL, 0);
    shake_hands(&client);
    records = capture_output(&client);
    for (int i = 0; i < 200; i++) {
        assert_int_equal(
            SSL_key_update(client.ssl, SSL_KEY_UPDATE_NOT_REQUESTED), 1);
        assert_int_equal(SSL_do_handshake(client.ssl), 1);
    }
    assert_true(SSL_write(client.ssl, GET, (int)strlen(GET)) > 0);
    expect_turn_to_end_early(&client, records);
    /* The request is found, although epoll reports no further event. */
    (void)net_lab_request(&lab, "GET /a");
    client_free(&client);
    stop();
}

static void fragments_of_a_handshake_do_not_prolong_a_turn(void **state)
{
    BIO *records = BIO_new(BIO_s_mem());
    struct client client;
    char *hello;
    BIO *output;
    long size;

    (void)state;
    start(NULL, false);
    client = client_new(NULL, 0);
    while (!first_new_connection())
        net_lab_quiet(&lab);
    output = capture_output(&client);
    assert_true(is_in_progress(&client, SSL_connect(client.ssl)));
    size = BIO_get_mem_data(output, &hello);
    /* Put each byte of the ClientHello into a record of its own. */
    for (long i = SSL3_RT_HEADER_LENGTH; i < size; i++) {
        const char record[] = {SSL3_RT_HANDSHAKE, 3, 1, 0, 1, hello[i]};

        assert_true(BIO_write(records, record, sizeof(record)) > 0);
    }
    expect_turn_to_end_early(&client, records);
    assert_int_equal(SSL_set_wfd(client.ssl, client.fd), 1);
    assert_non_null(ask(&client));
    BIO_free(records);
    client_free(&client);
    stop();
}

static void a_slow_key_exchange_is_not_chosen(void **state)
{
    struct client client;

    (void)state;
    start(NULL, false);
    client = client_new(NULL, 0);
    assert_int_equal(SSL_set1_groups_list(client.ssl, "ffdhe8192:P-256"), 1);
    assert_non_null(ask(&client));
    assert_int_equal(SSL_get_negotiated_group(client.ssl),
                     NID_X9_62_prime256v1);
    client_free(&client);
    stop();
}

static void a_huge_certificate_chain_is_refused(void **state)
{
    struct client client;

    (void)state;
    start(file("ca"), false);
    client = client_new("host", 0);
    for (int i = 0; i < 60; i++)
        assert_int_equal(
            SSL_add1_chain_cert(client.ssl, SSL_get_certificate(client.ssl)),
            1);
    assert_null(ask(&client));
    client_free(&client);
    stop();
}

static void a_handshake_continues_when_the_socket_has_room(void **state)
{
    static char filler[4096];
    const int buffer_size = sizeof(filler);
    struct client client;
    ssize_t unread = 0;
    ssize_t done;
    int fd;

    (void)state;
    start(NULL, false);
    client = client_new(NULL, 0);
    assert_true(is_in_progress(&client, SSL_connect(client.ssl)));
    /* This turn only accepts the connection. */
    while (!first_new_connection())
        assert_null(hf_server_next(lab.server, lab.now));
    /* Fill the server's socket, so that it cannot answer the ClientHello. */
    fd = first_new_connection()->fd;
    while ((done = send(fd, filler, sizeof(filler), MSG_EOR)) > 0)
        unread += done;
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &buffer_size,
                                sizeof(buffer_size)),
                     0);
    net_lab_quiet(&lab);
    while (unread > 0) {
        done = recv(client.fd, filler, sizeof(filler), 0);
        unread -= done > 0 ? done : 0;
    }
    shake_hands(&client);
    assert_non_null(ask(&client));
    client_free(&client);
    stop();
}

/* ---- the order of handshakes --------------------------------------------- */

enum { QUEUED = 6 };

static void await_event(int fd, short event)
{
    assert_int_equal(poll(&(struct pollfd){fd, event, 0}, 1, 10000), 1);
}

/* Run a turn that has time for only one step of a handshake. */
static struct hf_exchange *slow_turn(void)
{
    struct hf_exchange *exchange;

    is_openssl_slow = true;
    exchange = hf_server_next(lab.server, lab.now);
    is_openssl_slow = false;
    return exchange;
}

/* Start a server with `count` connections whose ClientHello it has yet to read.
 * `conns` gets the server's side of them. */
static void queue_hellos(struct client *clients, struct hf_conn **conns,
                         unsigned int count)
{
    start(file("ca"), false);
    for (unsigned int i = 0; i < count; i++) {
        clients[i] = client_new(i % 2 ? NULL : "host", 0);
        while (lab.server->count.connections == i)
            net_lab_quiet(&lab);
        conns[i] = lab.server->states[HF_CONN_RECEIVING].last;
    }
    for (unsigned int i = 0; i < count; i++) {
        assert_true(is_in_progress(&clients[i], SSL_connect(clients[i].ssl)));
        await_event(conns[i]->fd, POLLIN);
    }
}

static void stop_with(struct client *clients, unsigned int count)
{
    for (unsigned int i = 0; i < count; i++)
        client_free(&clients[i]);
    stop();
}

static void L31_a_handshake_is_finished_before_others_begin(void **state)
{
    struct client clients[QUEUED];
    struct hf_conn *conns[QUEUED];

    (void)state;
    queue_hellos(clients, conns, QUEUED);
    assert_null(slow_turn());
    do
        await_event(clients[0].fd, POLLIN);
    while (SSL_connect(clients[0].ssl) != 1);
    await_event(conns[0]->fd, POLLIN);
    /* The first of these turns only notices that the client has answered. */
    assert_null(slow_turn());
    assert_null(slow_turn());
    assert_int_equal(unread_bytes(conns[0]), 0);
    assert_true(unread_bytes(conns[2]) > 0);
    /* Clients that never answer hold up nobody. */
    assert_non_null(ask(&clients[QUEUED - 1]));
    stop_with(clients, QUEUED);
}

static void L31_a_long_queue_is_served_from_its_end(void **state)
{
    struct client clients[QUEUED];
    struct hf_conn *conns[QUEUED];

    (void)state;
    queue_hellos(clients, conns, QUEUED);
    lab.now = hf_time_add(lab.now, hf_duration_ms(5000));
    assert_null(slow_turn());
    assert_int_equal(unread_bytes(conns[QUEUED - 1]), 0);
    assert_true(unread_bytes(conns[0]) > 0);
    /* The oldest client is still served, once there is time for it. */
    assert_non_null(ask(&clients[0]));
    stop_with(clients, QUEUED);
}

static void L31_an_abandoned_handshake_is_not_answered(void **state)
{
    struct client client;
    struct hf_conn *conn;
    char byte;

    (void)state;
    queue_hellos(&client, &conn, 1);
    assert_int_equal(shutdown(client.fd, SHUT_WR), 0);
    await_event(conn->fd, POLLRDHUP);
    net_lab_quiet(&lab);
    await_event(client.fd, POLLIN);
    assert_true(recv(client.fd, &byte, 1, 0) <= 0);
    stop_with(&client, 1);
}

static void an_endless_client_loses_its_precedence(void **state)
{
    struct client clients[2];
    struct hf_conn *endless;
    BIO *records;

    (void)state;
    queue_hellos(clients, &endless, 1);
    shake_hands(&clients[0]);
    clients[1] = client_new("host", 0);
    while (!endless->after)
        net_lab_quiet(&lab);
    records = capture_output(&clients[0]);
    for (int i = 0; i < 500; i++) {
        assert_int_equal(
            SSL_key_update(clients[0].ssl, SSL_KEY_UPDATE_NOT_REQUESTED), 1);
        assert_int_equal(SSL_do_handshake(clients[0].ssl), 1);
    }
    expect_turn_to_end_early(&clients[0], records);
    assert_true(is_in_progress(&clients[1], SSL_connect(clients[1].ssl)));
    await_event(endless->after->fd, POLLIN);
    for (int turn = 0; turn < 10; turn++)
        assert_null(slow_turn());
    assert_int_equal(unread_bytes(endless->after), 0);
    stop_with(clients, 2);
}

/* ---- memory ------------------------------------------------------------- */

/*
 * OpenSSL is a shared library, so the linker's --wrap does not affect it. These
 * allocators route its calls to the wrapped malloc, which the tests can make
 * fail.
 */
static void *ssl_malloc(size_t size, const char *name, int line)
{
    (void)name;
    (void)line;
    if (is_openssl_slow)
        (void)usleep(20000);
    is_openssl_slow = false;
    return malloc(size);
}

static void *ssl_realloc(void *old, size_t size, const char *name, int line)
{
    (void)name;
    (void)line;
    return realloc(old, size);
}

static void ssl_free(void *old, const char *name, int line)
{
    (void)name;
    (void)line;
    free(old);
}

static void each_allocation_may_fail(void **state)
{
    const struct hf_tls_files files = {.chain = file("server"),
                                       .key = file("key"),
                                       .client_ca = file("ca"),
                                       .is_required = true};
    bool has_failed = true;

    (void)state;
    /*
     * Skip this under sanitizers, because OpenSSL itself leaks when malloc
     * fails.
     */
    if (getenv("HF_SANITIZED"))
        return;
    /*
     * There are thousands of allocations, too many to fail each in turn. So the
     * step grows with `n`, and only a sample of the later allocations fails.
     */
    for (unsigned int n = 1; has_failed; n += 1 + n / 10) {
        struct hf_tls *one = NULL;
        struct hf_error error;
        enum hf_err err;

        nth_malloc_fail(n);
        err = hf_tls_new(&files, &one, &error);
        has_failed = nth_malloc_end();
        assert_int_equal(!one, err != HF_ERR_OK);
        assert_true(has_failed || !err);
        hf_tls_free(one);
    }
    start(file("ca"), true);
    has_failed = true;
    for (unsigned int n = 1; has_failed; n += 1 + n / 10) {
        struct client client = client_new("spiffe", 0);
        struct hf_exchange *exchange;

        nth_malloc_fail(n);
        exchange = ask(&client);
        nth_malloc_pause(false);
        has_failed = nth_malloc_end();
        assert_true(has_failed || exchange);
        if (exchange)
            assert_string_equal(exchange->peer->name, "a.example.org");
        client_free(&client);
        while (net_lab_next(&lab))
            continue;
    }
    stop();
}

/*
 * The clients run in this process, but their memory must not be counted. So
 * each client is freed before the measurement, and only its socket stays open.
 */
static void idle_connections_cost_little(void **state)
{
    static int fds[200];
    /*
     * Use few connections under valgrind, where a handshake takes most of a
     * second.
     */
    int count = getenv("HF_SANITIZED") ? 3 : 200;
    size_t before;
    size_t each;

    (void)state;
    start(file("ca"), true);
    before = mallinfo2().uordblks;
    for (int i = 0; i < count; i++) {
        struct client client = client_new("spiffe", 0);

        net_lab_answer(&lab, ask(&client), "a");
        expect_answer(&client, "HTTP/1.1 200 ");
        fds[i] = dup(client.fd);
        client_free(&client);
        net_lab_quiet(&lab);
    }
    each = (mallinfo2().uordblks - before) / (size_t)count;
    print_message("%d idle TLS connections, %zu bytes each\n", count, each);
    /*
     * With OpenSSL 3.5 a connection takes 39 KiB, because that version has a
     * larger state and keeps ML-KEM keys. So the limit is higher from 3.5 on.
     * Both limits are tight enough to detect a record buffer (16 KiB) that is
     * not released.
     */
    assert_true(each < (OPENSSL_VERSION_PREREQ(3, 5) ? 44 : 30) * 1024);
    for (int i = 0; i < count; i++)
        (void)close(fds[i]);
    stop();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_names_come_from_the_certificate),
        cmocka_unit_test(untrusted_clients_are_refused),
        cmocka_unit_test(odd_names_are_refused),
        cmocka_unit_test(old_versions_are_refused),
        cmocka_unit_test(no_session_can_be_resumed),
        cmocka_unit_test(a_reload_changes_who_is_trusted),
        cmocka_unit_test(errors_name_the_file),
        cmocka_unit_test(the_end_of_the_certificate_is_known),
        cmocka_unit_test(a_handshake_has_a_limit),
        cmocka_unit_test(a_large_answer_arrives),
        cmocka_unit_test(key_updates_do_not_prolong_a_turn),
        cmocka_unit_test(fragments_of_a_handshake_do_not_prolong_a_turn),
        cmocka_unit_test(a_slow_key_exchange_is_not_chosen),
        cmocka_unit_test(a_huge_certificate_chain_is_refused),
        cmocka_unit_test(a_handshake_continues_when_the_socket_has_room),
        cmocka_unit_test(L31_a_handshake_is_finished_before_others_begin),
        cmocka_unit_test(L31_a_long_queue_is_served_from_its_end),
        cmocka_unit_test(L31_an_abandoned_handshake_is_not_answered),
        cmocka_unit_test(an_endless_client_loses_its_precedence),
        cmocka_unit_test(each_allocation_may_fail),
        cmocka_unit_test(idle_connections_cost_little),
    };

    if (CRYPTO_set_mem_functions(ssl_malloc, ssl_realloc, ssl_free) != 1)
        return 1;
    /* A strict openssl.cnf would hide what the server itself allows. */
    if (OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG, NULL) != 1)
        return 1;

    return cmocka_run_group_tests(tests, make_certificates,
                                  remove_certificates);
}
