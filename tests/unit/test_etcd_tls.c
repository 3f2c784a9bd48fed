/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests which servers are accepted as etcd (store/etcd/net/connection_tls.c).
 * The server's certificate is for localhost and 127.0.0.1.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/ssl.h>

#include "store/etcd/net/connection_tls.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"

enum { PATH_SIZE = 512 };

static char *folder; /* The directory of the certificates. */
static SSL_CTX *server;

static const char *file(const char *name, char path[PATH_SIZE])
{
    (void)snprintf(path, PATH_SIZE, "%s/%s.pem", folder, name);
    return path;
}

/* Select the first protocol that the client offers. */
static int select_protocol(SSL *ssl, const unsigned char **out,
                           unsigned char *out_size, const unsigned char *offer,
                           unsigned int offer_size, void *unused)
{
    (void)ssl, (void)offer_size, (void)unused;
    *out = offer + 1;
    *out_size = offer[0];
    return SSL_TLSEXT_ERR_OK;
}

static int set_up(void **state)
{
    const char *source = getenv("HF_SRC");
    char text[PATH_SIZE];

    (void)state;
    (void)signal(SIGPIPE, SIG_IGN);
    folder = folder_new();
    (void)snprintf(text, sizeof(text), "%s/tests/lib/certificates %s",
                   source ? source : ".", folder);
    assert_int_equal(system(text), 0);
    server = SSL_CTX_new(TLS_server_method());
    assert_non_null(server);
    assert_int_equal(SSL_CTX_use_certificate_file(server, file("server", text),
                                                  SSL_FILETYPE_PEM),
                     1);
    assert_int_equal(SSL_CTX_use_PrivateKey_file(server, file("key", text),
                                                 SSL_FILETYPE_PEM),
                     1);
    SSL_CTX_set_alpn_select_cb(server, select_protocol, NULL);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    SSL_CTX_free(server);
    folder_free(folder);
    return 0;
}

/* Return whether a client that trusts `ca` takes the server for `host`. */
static bool accepts(const char *ca, const char *host)
{
    struct hf_connection_tls *tls;
    struct hf_error error;
    char path[PATH_SIZE];
    char why[256] = "";
    SSL *peer = SSL_new(server);
    void *ssl;
    int fds[2];
    int status;

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds),
                     0);
    assert_int_equal(SSL_set_fd(peer, fds[1]), 1);
    assert_int_equal(
        hf_connection_tls_new(file(ca, path), NULL, NULL, &tls, &error),
        HF_ERR_OK);
    ssl = hf_connection_tls_start(tls, fds[0], host);
    assert_non_null(ssl);
    while ((status = hf_connection_tls_handshake(ssl, why, sizeof(why))) ==
           -EAGAIN)
        assert_int_equal(SSL_get_error(peer, SSL_accept(peer)),
                         SSL_ERROR_WANT_READ);
    if (status && !strstr(why, "certificate is not accepted"))
        fail_msg("%s", why);
    hf_connection_tls_end(ssl);
    hf_connection_tls_free(tls);
    SSL_free(peer);
    (void)close(fds[0]);
    (void)close(fds[1]);
    return status == 0;
}

static void a_server_needs_the_name_or_address_of_its_endpoint(void **state)
{
    (void)state;
    assert_true(accepts("ca", "localhost"));
    assert_false(accepts("ca", "etcd.example.org"));
    assert_true(accepts("ca", "127.0.0.1"));
    assert_false(accepts("ca", "127.0.0.2"));
}

static void a_given_ca_replaces_those_of_the_system(void **state)
{
    char path[PATH_SIZE];

    (void)state;
    assert_int_equal(setenv("SSL_CERT_FILE", file("ca", path), 1), 0);
    assert_false(accepts("other-ca", "localhost"));
    assert_int_equal(unsetenv("SSL_CERT_FILE"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_server_needs_the_name_or_address_of_its_endpoint),
        cmocka_unit_test(a_given_ca_replaces_those_of_the_system),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
