/* SPDX-License-Identifier: Apache-2.0 */
/* The server side of TLS, with OpenSSL; see tls.h. */
#include "arbiter/net/tls.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "api/health.h"
#include "arbiter/net/tls_name.h"
#include "base/fnv.h"

/*
 * One call into OpenSSL may read from the socket this many times. OpenSSL
 * returns only when it has application data or the socket is empty. Without
 * this limit, a client could keep it busy for ever with records of other kinds,
 * such as key updates or requests to renegotiate. A record takes two reads.
 */
enum { READS_PER_CALL = 32 };

/* The limit for a client's certificate chain. OpenSSL parses all of the chain
 * in one call, before it knows whether the client can be trusted. */
enum { CLIENT_CHAIN_BYTES_MAX = 16384 };

/* The ALPN protocol that two arbiters agree on if they have no store in common.
 */
#define OTHER_STORE "holdfast-other-store"

struct hf_tls {
    SSL_CTX *context;
    char *chain;
    char *key;
    char *client_ca; /* may be NULL */
    bool is_required;
    uint64_t version; /* version_of_files() at the last attempt to load */
    /* The ids of our stores and then OTHER_STORE, as a list of ALPN protocols.
     */
    unsigned char stores[HF_STORE_IDS_SIZE + sizeof(OTHER_STORE)];
    unsigned int stores_size;
};

struct hf_tls_conn {
    SSL_CTX *context; /* a counted reference */
    int fd;
    /* Created by the first read or write. In an overload most connections are
     * closed before that, and they must cost as little as possible. */
    SSL *ssl;
    struct hf_tls_names names;
    int reads; /* attempts to read the socket in the current call of OpenSSL */
};

static void set_verify(const struct hf_tls *tls, SSL_CTX *context)
{
    SSL_CTX_set_verify(
        context,
        SSL_VERIFY_PEER |
            (tls->is_required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
        NULL);
}

void hf_tls_require_certificate(struct hf_tls *tls, bool is_required)
{
    tls->is_required = is_required;
    set_verify(tls, tls->context);
}

static void add_protocol(struct hf_tls *tls, const char *name, size_t size)
{
    tls->stores[tls->stores_size++] = (unsigned char)size;
    memcpy(tls->stores + tls->stores_size, name, size);
    tls->stores_size += (unsigned int)size;
}

void hf_tls_set_stores(struct hf_tls *tls, const char *ids)
{
    tls->stores_size = 0;
    while (*ids) {
        size_t size = strcspn(ids, ",");

        add_protocol(tls, ids, size);
        ids += size + (ids[size] == ',');
    }
    if (tls->stores_size)
        add_protocol(tls, OTHER_STORE, strlen(OTHER_STORE));
}

/* Select the first of our protocols that the client offers, if there is one. */
static int select_store(SSL *ssl, const unsigned char **out,
                        unsigned char *out_size, const unsigned char *offer,
                        unsigned int offer_size, void *context)
{
    const struct hf_tls *tls = context;
    unsigned char *selected;

    (void)ssl;
    if (SSL_select_next_proto(&selected, out_size, tls->stores,
                              tls->stores_size, offer,
                              offer_size) != OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_NOACK;
    *out = selected;
    return SSL_TLSEXT_ERR_OK;
}

/* Connections may keep the context for longer than `tls` exists. */
static void release_context(struct hf_tls *tls)
{
    if (tls->context)
        SSL_CTX_set_alpn_select_cb(tls->context, NULL, NULL);
    SSL_CTX_free(tls->context);
}

/* ---- files -------------------------------------------------------------- */

/* Set `error` for a file that OpenSSL has rejected. The message uses the first
 * error in OpenSSL's queue, which is the most specific. */
static enum hf_err file_error(const char *path, const char *what,
                              struct hf_error *error)
{
    unsigned long code = ERR_peek_error();
    const char *why = ERR_reason_error_string(code);

    ERR_clear_error();
    if (ERR_GET_REASON(code) == ERR_R_MALLOC_FAILURE)
        return hf_error_set(error, HF_ERR_NOMEM, "%s: out of memory", path);
    return hf_error_set(error, HF_ERR_CONFIG, "%s: %s (%s)", path, what,
                        why ? why : "no reason given");
}

/* Check that the file can be opened. OpenSSL's own messages do not distinguish
 * a missing file from a malformed one. */
static enum hf_err check_readable(const char *path, struct hf_error *error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);

    if (fd < 0)
        return hf_error_set_errno(
            error, errno == EACCES ? HF_ERR_DENIED : HF_ERR_CONFIG, errno,
            "cannot open %s", path);
    (void)close(fd);
    return HF_ERR_OK;
}

static enum hf_err load_server_certificate(const struct hf_tls *tls,
                                           SSL_CTX *context,
                                           struct hf_error *error)
{
    enum hf_err err = check_readable(tls->chain, error);

    if (!err)
        err = check_readable(tls->key, error);
    if (err)
        return err;
    /* Supply an empty password. Otherwise OpenSSL would prompt on the terminal
     * for the password of an encrypted key. */
    SSL_CTX_set_default_passwd_cb_userdata(context, (void *)(uintptr_t) "");
    if (SSL_CTX_use_certificate_chain_file(context, tls->chain) != 1)
        return file_error(tls->chain, "this is not a certificate in PEM",
                          error);
    /* This call also checks that the key matches the certificate. */
    if (SSL_CTX_use_PrivateKey_file(context, tls->key, SSL_FILETYPE_PEM) != 1)
        return file_error(
            tls->key,
            "this is not the private key of the certificate, in PEM "
            "and without a password",
            error);
    return HF_ERR_OK;
}

static enum hf_err load_client_ca(const struct hf_tls *tls, SSL_CTX *context,
                                  struct hf_error *error)
{
    STACK_OF(X509_NAME) * names;
    enum hf_err err;

    if (!tls->client_ca)
        return HF_ERR_OK;
    err = check_readable(tls->client_ca, error);
    if (err)
        return err;
    names = SSL_load_client_CA_file(tls->client_ca);
    if (!names || SSL_CTX_load_verify_file(context, tls->client_ca) != 1) {
        sk_X509_NAME_pop_free(names, X509_NAME_free);
        return file_error(tls->client_ca, "this is not a certificate in PEM",
                          error);
    }
    SSL_CTX_set_client_CA_list(context, names);
    set_verify(tls, context);
    return HF_ERR_OK;
}

/* Return a hash of the files' metadata, which changes when any file changes. */
static uint64_t version_of_files(const struct hf_tls *tls)
{
    const char *const paths[] = {tls->chain, tls->key, tls->client_ca};
    uint64_t version = HF_FNV_START;

    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        struct stat about;

        if (!paths[i] || stat(paths[i], &about) != 0)
            continue;
        version = hf_fnv(version, &about.st_ino, sizeof(about.st_ino));
        version = hf_fnv(version, &about.st_size, sizeof(about.st_size));
        version = hf_fnv(version, &about.st_ctim, sizeof(about.st_ctim));
    }
    return version;
}

bool hf_tls_has_changed(const struct hf_tls *tls)
{
    return version_of_files(tls) != tls->version;
}

/*
 * Leave out the large finite-field groups, with which a client could make a key
 * exchange hundreds of times as expensive. From version 3.5 on, OpenSSL's
 * default leaves them out, and has post-quantum groups that we want to keep.
 */
static bool exclude_slow_groups(SSL_CTX *context)
{
    /* The second list is for FIPS mode, which may lack X25519. */
    return OPENSSL_VERSION_PREREQ(3, 5) ||
           SSL_CTX_set1_groups_list(context, "X25519:P-256:P-384:P-521") == 1 ||
           SSL_CTX_set1_groups_list(context, "P-256:P-384:P-521") == 1;
}

/* If the server's certificate has no chain, OpenSSL builds and verifies one in
 * each handshake. Do that once. */
static void complete_chain(SSL_CTX *context)
{
    STACK_OF(X509) *chain = NULL;

    (void)SSL_CTX_get0_chain_certs(context, &chain);
    if (!chain)
        (void)SSL_CTX_build_cert_chain(context,
                                       SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR);
    ERR_clear_error();
}

enum hf_err hf_tls_reload(struct hf_tls *tls, struct hf_error *error)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    enum hf_err err;

    /* Record the version before reading the files, so that a change during the
     * read causes another reload. */
    tls->version = version_of_files(tls);
    if (!context ||
        SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1 ||
        SSL_CTX_set_num_tickets(context, 0) != 1 ||
        !exclude_slow_groups(context)) {
        SSL_CTX_free(context);
        ERR_clear_error();
        return hf_error_set(error, HF_ERR_NOMEM, "TLS: out of memory");
    }
    (void)SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION |
                                           SSL_OP_NO_COMPRESSION |
                                           SSL_OP_CIPHER_SERVER_PREFERENCE);
    (void)SSL_CTX_set_max_cert_list(context, CLIENT_CHAIN_BYTES_MAX);
    /* With RELEASE_BUFFERS, idle connections hold no buffers. */
    (void)SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS |
                                        SSL_MODE_ENABLE_PARTIAL_WRITE |
                                        SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    /* No TLS session is resumed. Our clients never try that, and a session
     * ticket would add a tenth to the cost of each handshake. */
    (void)SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    err = load_server_certificate(tls, context, error);
    if (!err)
        err = load_client_ca(tls, context, error);
    if (err) {
        SSL_CTX_free(context);
        return err;
    }
    complete_chain(context);
    SSL_CTX_set_alpn_select_cb(context, select_store, tls);
    /* OpenSSL counts references, so existing connections keep the old context
     * alive. */
    release_context(tls);
    tls->context = context;
    return HF_ERR_OK;
}

enum hf_err hf_tls_new(const struct hf_tls_files *files, struct hf_tls **to,
                       struct hf_error *error)
{
    struct hf_tls *tls = calloc(1, sizeof(*tls));
    enum hf_err err;

    if (!tls)
        return hf_error_set(error, HF_ERR_NOMEM, "TLS: out of memory");
    tls->chain = strdup(files->chain);
    tls->key = strdup(files->key);
    tls->client_ca = files->client_ca ? strdup(files->client_ca) : NULL;
    tls->is_required = files->is_required;
    if (!tls->chain || !tls->key || (files->client_ca && !tls->client_ca))
        err = hf_error_set(error, HF_ERR_NOMEM, "TLS: out of memory");
    else if (tls->is_required && !tls->client_ca)
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "client certificates are required, but no CA for "
                           "them is given");
    else
        err = hf_tls_reload(tls, error);
    if (err) {
        hf_tls_free(tls);
        return err;
    }
    *to = tls;
    return HF_ERR_OK;
}

int64_t hf_tls_issued(const struct hf_tls *tls)
{
    const X509 *own = SSL_CTX_get0_certificate(tls->context);

    return own ? hf_tls_start_of(own) : 0;
}

int64_t hf_tls_expires(const struct hf_tls *tls)
{
    const X509 *own = SSL_CTX_get0_certificate(tls->context);

    return own ? hf_tls_expiry_of(own) : 0;
}

/* Lower *earliest, which is 0 at first, to the expiry of `ca`, which may be
 * NULL. */
static void note_ca_expiry(const X509 *ca, int64_t *earliest)
{
    if (!ca || hf_is_short_lived(hf_tls_start_of(ca), hf_tls_expiry_of(ca)))
        return;
    if (!*earliest || hf_tls_expiry_of(ca) < *earliest)
        *earliest = hf_tls_expiry_of(ca);
}

int64_t hf_tls_ca_expires(const struct hf_tls *tls)
{
    const STACK_OF(X509_OBJECT) *trusted =
        X509_STORE_get0_objects(SSL_CTX_get_cert_store(tls->context));
    STACK_OF(X509) *chain = NULL;
    int64_t earliest = 0;

    for (int i = 0; i < sk_X509_OBJECT_num(trusted); i++)
        note_ca_expiry(X509_OBJECT_get0_X509(sk_X509_OBJECT_value(trusted, i)),
                       &earliest);
    (void)SSL_CTX_get0_chain_certs(tls->context, &chain);
    for (int i = 0; i < sk_X509_num(chain); i++)
        note_ca_expiry(sk_X509_value(chain, i), &earliest);
    return earliest;
}

void hf_tls_free(struct hf_tls *tls)
{
    if (!tls)
        return;
    release_context(tls);
    free(tls->chain);
    free(tls->key);
    free(tls->client_ca);
    free(tls);
}

/* ---- connections -------------------------------------------------------- */

/* OpenSSL calls this before and after each operation on the socket. It makes
 * the socket appear empty after READS_PER_CALL reads. */
static long limit_reads(BIO *bio, int operation, const char *data, size_t size,
                        int argi, long argl, int result, size_t *done)
{
    struct hf_tls_conn *conn = (void *)BIO_get_callback_arg(bio);

    (void)data;
    (void)size;
    (void)argi;
    (void)argl;
    (void)done;
    if (operation != BIO_CB_READ || ++conn->reads <= READS_PER_CALL)
        return result;
    BIO_clear_retry_flags(bio);
    BIO_set_retry_read(bio);
    return -1;
}

static bool create_ssl(struct hf_tls_conn *conn)
{
    SSL *ssl = SSL_new(conn->context);

    if (!ssl || SSL_set_fd(ssl, conn->fd) != 1) {
        ERR_clear_error();
        SSL_free(ssl);
        return false;
    }
    BIO_set_callback_arg(SSL_get_rbio(ssl), (char *)conn);
    BIO_set_callback_ex(SSL_get_rbio(ssl), limit_reads);
    SSL_set_accept_state(ssl);
    conn->ssl = ssl;
    return true;
}

/* Prepare for a call into OpenSSL that may use the socket. Returns false if out
 * of memory. */
static bool begin_call(struct hf_tls_conn *conn)
{
    ERR_clear_error();
    conn->reads = 0;
    return conn->ssl || create_ssl(conn);
}

struct hf_tls_conn *hf_tls_conn_new(struct hf_tls *tls, int fd)
{
    struct hf_tls_conn *conn = calloc(1, sizeof(*conn));

    if (!conn || SSL_CTX_up_ref(tls->context) != 1) {
        free(conn);
        return NULL;
    }
    conn->context = tls->context;
    conn->fd = fd;
    return conn;
}

void hf_tls_conn_free(struct hf_tls_conn *conn)
{
    if (!conn)
        return;
    SSL_free(conn->ssl);
    SSL_CTX_free(conn->context);
    hf_tls_names_clear(&conn->names);
    free(conn);
}

/* Convert the result of a failed SSL_read_ex or SSL_write_ex to -errno, or to 0
 * if the client has closed the connection. */
static ssize_t result_of_failure(const struct hf_tls_conn *conn, int code)
{
    int kind = SSL_get_error(conn->ssl, code);

    ERR_clear_error();
    switch (kind) {
    case SSL_ERROR_WANT_READ:
        return conn->reads > READS_PER_CALL ? -EINTR : -EAGAIN;
    case SSL_ERROR_WANT_WRITE:
        return -EAGAIN;
    case SSL_ERROR_ZERO_RETURN:
        return 0;
    case SSL_ERROR_SYSCALL:
        return -ECONNRESET;
    default:
        return -EPROTO;
    }
}

ssize_t hf_tls_conn_read(struct hf_tls_conn *conn, void *to, size_t size)
{
    size_t done;
    int code;

    if (!begin_call(conn))
        return -ENOMEM;
    code = SSL_read_ex(conn->ssl, to, size, &done);
    return code > 0 ? (ssize_t)done : result_of_failure(conn, code);
}

ssize_t hf_tls_conn_write(struct hf_tls_conn *conn, const void *from,
                          size_t size)
{
    size_t done;
    int code;

    if (!begin_call(conn))
        return -ENOMEM;
    code = SSL_write_ex(conn->ssl, from, size, &done);
    return code > 0 ? (ssize_t)done : result_of_failure(conn, code);
}

bool hf_tls_conn_wants_write(const struct hf_tls_conn *conn)
{
    return conn->ssl && SSL_want_write(conn->ssl);
}

void hf_tls_conn_end(struct hf_tls_conn *conn)
{
    if (!conn->ssl)
        return;
    (void)begin_call(conn);
    (void)SSL_shutdown(conn->ssl);
    ERR_clear_error();
    SSL_free(conn->ssl);
    conn->ssl = NULL;
}

enum hf_err hf_tls_conn_peer(struct hf_tls_conn *conn, struct hf_peer *peer)
{
    X509 *certificate = SSL_get1_peer_certificate(conn->ssl);
    enum hf_err err;

    if (!certificate)
        return HF_ERR_OK;
    hf_tls_names_clear(&conn->names);
    err = hf_tls_names_read(certificate, &conn->names);
    X509_free(certificate);
    ERR_clear_error();
    if (err)
        return err;
    peer->spiffe = conn->names.spiffe;
    peer->name = conn->names.name;
    peer->issuer = conn->names.issuer;
    peer->issued = conn->names.issued;
    peer->expires = conn->names.expires;
    peer->is_ephemeral = conn->names.is_ephemeral;
    return HF_ERR_OK;
}

struct hf_tls_conn *hf_tls_offer_stores(struct hf_tls *tls, int fd)
{
    struct hf_tls_conn *conn = hf_tls_conn_new(tls, fd);

    if (conn && tls->stores_size && begin_call(conn) &&
        SSL_set_alpn_protos(conn->ssl, tls->stores, tls->stores_size) == 0) {
        SSL_certs_clear(conn->ssl);
        SSL_set_verify(conn->ssl, SSL_VERIFY_NONE, NULL);
        SSL_set_connect_state(conn->ssl);
        (void)SSL_do_handshake(conn->ssl);
    }
    ERR_clear_error();
    return conn;
}

bool hf_tls_has_other_store(struct hf_tls_conn *conn)
{
    const unsigned char *name;
    unsigned int size;

    if (!conn || !conn->ssl || SSL_is_server(conn->ssl))
        return false;
    (void)begin_call(conn);
    (void)SSL_do_handshake(conn->ssl);
    ERR_clear_error();
    SSL_get0_alpn_selected(conn->ssl, &name, &size);
    return size == strlen(OTHER_STORE) && memcmp(name, OTHER_STORE, size) == 0;
}
