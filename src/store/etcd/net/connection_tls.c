/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TLS for connections to etcd, with OpenSSL: loading the certificates, the
 * handshake, reading and writing. See connection.h and connection_tls.h.
 */
#include "store/etcd/net/connection_tls.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

enum { CA, CERTIFICATE, KEY, FILES };

struct hf_connection_tls {
    SSL_CTX *context;
    char *paths[FILES];
    /* The result of version_of_files when the files were last read. */
    uint64_t version;
};

/* ---- files --------------------------------------------------------------- */

static enum hf_err fail_file(const char *path, const char *what,
                             struct hf_error *error)
{
    const char *why = ERR_reason_error_string(ERR_peek_error());

    ERR_clear_error();
    return hf_error_set(error, HF_ERR_CONFIG, "%s: %s (%s)", path, what,
                        why ? why : "no reason given");
}

static enum hf_err check_readable(const char *path, struct hf_error *error)
{
    if (!path || access(path, R_OK) == 0)
        return HF_ERR_OK;
    return hf_error_set_errno(error,
                              errno == EACCES ? HF_ERR_DENIED : HF_ERR_CONFIG,
                              errno, "cannot open %s", path);
}

static enum hf_err load_files(SSL_CTX *context, const char *ca,
                              const char *certificate, const char *key,
                              struct hf_error *error)
{
    const char *const paths[] = {ca, certificate, key};

    for (size_t i = 0; i < 3; i++) {
        enum hf_err err = check_readable(paths[i], error);

        if (err)
            return err;
    }
    if (!certificate != !key)
        return hf_error_set(error, HF_ERR_USAGE,
                            "a client certificate for etcd needs its key, and "
                            "a key its certificate");
    if ((ca ? SSL_CTX_load_verify_file(context, ca)
            : SSL_CTX_set_default_verify_paths(context)) != 1)
        return fail_file(ca ? ca : "the system's root certificates",
                         "this is not a certificate in PEM", error);
    if (!certificate)
        return HF_ERR_OK;
    /* Supply an empty password. Otherwise OpenSSL would ask on the terminal for
     * the password of an encrypted key. */
    SSL_CTX_set_default_passwd_cb_userdata(context, (void *)(uintptr_t) "");
    if (SSL_CTX_use_certificate_chain_file(context, certificate) != 1)
        return fail_file(certificate, "this is not a certificate in PEM",
                         error);
    /* Loading the key also checks that it matches the certificate. */
    if (SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) != 1)
        return fail_file(
            key,
            "this is not the private key of the certificate, in PEM "
            "and without a password",
            error);
    return HF_ERR_OK;
}

/*
 * Return a number that changes when one of the TLS files is written or
 * replaced.
 */
static uint64_t version_of_files(const struct hf_connection_tls *tls)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < FILES; i++) {
        struct stat file;

        if (tls->paths[i] && stat(tls->paths[i], &file) == 0)
            sum += (uint64_t)file.st_ctim.tv_sec * 1000000000 +
                   (uint64_t)file.st_ctim.tv_nsec + (uint64_t)file.st_size +
                   file.st_ino;
    }
    return sum;
}

enum hf_err hf_connection_tls_reload(struct hf_connection_tls *tls,
                                     struct hf_error *error)
{
    static const unsigned char h2[] = {2, 'h', '2'};
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    uint64_t version = version_of_files(tls);
    enum hf_err err;

    if (!context ||
        SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1 ||
        SSL_CTX_set_alpn_protos(context, h2, sizeof(h2)) != 0)
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory for TLS");
    else
        err = load_files(context, tls->paths[CA], tls->paths[CERTIFICATE],
                         tls->paths[KEY], error);
    if (err) {
        SSL_CTX_free(context);
        return err;
    }
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    /* Let SSL_write behave like send(2): it may write only a part of the data,
     * and a retry may pass the same bytes at another address. */
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    /* A missing TLS shutdown is no error, because HTTP/2 detects truncated data
     * by itself. */
    SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
    /* Open connections keep their own reference to the old context. */
    SSL_CTX_free(tls->context);
    tls->context = context;
    tls->version = version;
    return HF_ERR_OK;
}

enum hf_err hf_connection_tls_new(const char *ca, const char *certificate,
                                  const char *key,
                                  struct hf_connection_tls **tls,
                                  struct hf_error *error)
{
    const char *const paths[FILES] = {ca, certificate, key};
    bool has_memory;
    enum hf_err err;

    *tls = calloc(1, sizeof(**tls));
    has_memory = *tls != NULL;
    for (size_t i = 0; has_memory && i < FILES; i++) {
        (*tls)->paths[i] = paths[i] ? strdup(paths[i]) : NULL;
        has_memory = !paths[i] || (*tls)->paths[i];
    }
    err = has_memory
              ? hf_connection_tls_reload(*tls, error)
              : hf_error_set(error, HF_ERR_NOMEM, "out of memory for TLS");
    if (err) {
        hf_connection_tls_free(*tls);
        *tls = NULL;
    }
    return err;
}

void hf_connection_tls_free(struct hf_connection_tls *tls)
{
    if (!tls)
        return;
    SSL_CTX_free(tls->context);
    for (size_t i = 0; i < FILES; i++)
        free(tls->paths[i]);
    free(tls);
}

static int64_t expiry_of(const X509 *certificate)
{
    struct tm end;

    if (!certificate ||
        ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) != 1)
        return 0;
    return timegm(&end);
}

int64_t hf_connection_tls_expires(const struct hf_connection_tls *tls)
{
    return expiry_of(SSL_CTX_get0_certificate(tls->context));
}

/* ---- connections --------------------------------------------------------- */

void *hf_connection_tls_start(struct hf_connection_tls *tls, int fd,
                              const char *host)
{
    unsigned char address[sizeof(struct in6_addr)];
    bool is_address = inet_pton(AF_INET, host, address) == 1 ||
                      inet_pton(AF_INET6, host, address) == 1;
    struct hf_error error;
    SSL *ssl;

    /* Load the files again if they have changed. That can fail while only some
     * of them have been replaced, and this connection then uses the old
     * certificates. */
    if (version_of_files(tls) != tls->version)
        (void)hf_connection_tls_reload(tls, &error);
    ssl = SSL_new(tls->context);
    if (!ssl)
        return NULL;
    if (SSL_set_fd(ssl, fd) == 1 &&
        (is_address
             ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) == 1
             : SSL_set_tlsext_host_name(ssl, host) == 1 &&
                   SSL_set1_host(ssl, host) == 1)) {
        SSL_set_connect_state(ssl);
        return ssl;
    }
    SSL_free(ssl);
    ERR_clear_error();
    return NULL;
}

void hf_connection_tls_end(void *ssl)
{
    /* Try once to send close_notify, without waiting for the socket. */
    if (SSL_is_init_finished(ssl))
        (void)SSL_shutdown(ssl);
    SSL_free(ssl);
    ERR_clear_error();
}

/*
 * Convert the result of a failed OpenSSL call to -errno. Returns 0 if the
 * server has closed the connection.
 */
static int result_to_errno(SSL *ssl, int result)
{
    int saved = errno;
    int errnum;

    switch (SSL_get_error(ssl, result)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
        errnum = EAGAIN;
        break;
    case SSL_ERROR_ZERO_RETURN:
        errnum = 0;
        break;
    case SSL_ERROR_SYSCALL:
        errnum = saved ? saved : ECONNRESET;
        break;
    default:
        errnum = EPROTO;
        break;
    }
    return -errnum;
}

int hf_connection_tls_handshake(void *ssl, char *why, size_t size)
{
    const unsigned char *protocol;
    unsigned int protocol_size;
    long verified;
    int result;
    int status;

    if (SSL_is_init_finished(ssl))
        return 0;
    ERR_clear_error();
    result = SSL_do_handshake(ssl);
    if (result == 1) {
        SSL_get0_alpn_selected(ssl, &protocol, &protocol_size);
        if (protocol_size == 2 && memcmp(protocol, "h2", 2) == 0)
            return 0;
        snprintf(why, size, "the server does not speak HTTP/2");
        return -EPROTO;
    }
    status = result_to_errno(ssl, result);
    if (status == -EAGAIN)
        return status;
    verified = SSL_get_verify_result(ssl);
    if (verified != X509_V_OK) {
        snprintf(why, size, "its certificate is not accepted: %s",
                 X509_verify_cert_error_string(verified));
    } else {
        const char *reason = ERR_reason_error_string(ERR_peek_error());

        snprintf(why, size, "the TLS handshake failed: %s",
                 reason ? reason : "the server closed the connection");
    }
    ERR_clear_error();
    return -EPROTO;
}

struct hf_chain_expiry
hf_connection_expiry(const struct hf_connection *connection)
{
    const STACK_OF(X509) *chain =
        connection->ssl ? SSL_get0_verified_chain(connection->ssl) : NULL;
    struct hf_chain_expiry expiry = {0};

    for (int i = 0; chain && i < sk_X509_num(chain); i++) {
        int64_t expires = expiry_of(sk_X509_value(chain, i));

        if (i == 0)
            expiry.certificate = expires;
        else if (!expiry.ca || expires < expiry.ca)
            expiry.ca = expires;
    }
    return expiry;
}

ssize_t hf_connection_tls_read(void *ssl, void *to, size_t size)
{
    int got;

    ERR_clear_error();
    got = SSL_read(ssl, to, size > INT_MAX ? INT_MAX : (int)size);
    return got > 0 ? got : result_to_errno(ssl, got);
}

ssize_t hf_connection_tls_write(void *ssl, const void *from, size_t size)
{
    int put;

    ERR_clear_error();
    put = SSL_write(ssl, from, size > INT_MAX ? INT_MAX : (int)size);
    if (put > 0)
        return put;
    put = result_to_errno(ssl, put);
    return put ? put : -EPIPE;
}

bool hf_connection_tls_explain(void *ssl, char *why, size_t size)
{
    const X509 *own = SSL_get_certificate(ssl);
    const char *reason;
    char unused;

    /* In TLS 1.3 the server rejects a client certificate only after the
     * handshake, with an alert. A write may fail before that alert has been
     * read, so read it now. */
    if (ERR_GET_LIB(ERR_peek_error()) != ERR_LIB_SSL &&
        SSL_is_init_finished(ssl))
        (void)hf_connection_tls_read(ssl, &unused, 1);
    reason = ERR_reason_error_string(ERR_peek_error());
    if (reason)
        snprintf(why, size, "TLS failed: %s%s", reason,
                 own && X509_cmp_current_time(X509_get0_notAfter(own)) < 0
                     ? "; our certificate for etcd has expired: replace it"
                     : "");
    ERR_clear_error();
    return reason != NULL;
}
