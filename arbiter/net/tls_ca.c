/* SPDX-License-Identifier: Apache-2.0 */
/* The built-in certificate authority, with OpenSSL; see tls_ca.h. */
#include "arbiter/net/tls_ca.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "arbiter/net/tls_name.h"
#include "base/file.h"

/*
 * OWN_DAYS, the lifetime of the arbiter's certificate, is long because rotation
 * would not help: whoever can steal the arbiter's key can also steal the CA's
 * key from the same folder.
 *
 * HOST_DAYS, the lifetime of a certificate from "arbiter enroll", is long
 * because an expired certificate stops all jobs of a host. A shorter lifetime
 * would limit how long a stolen key can be used, but that is the smaller risk:
 * a host's key only lets the thief take locks.
 *
 * CA certificates, arbiter certificates and the certificates for etcd are
 * backdated by EARLY_SECONDS, so that machines whose clocks are behind accept
 * them.
 */
enum {
    CA_DAYS = 7300,
    OWN_DAYS = 3650,
    HOST_DAYS = HF_HOST_DAYS_MAX,
    RENEW_DAYS = 30,
    EARLY_SECONDS = 86400,
    PEM_MAX = 65536
};

#define BEGIN_CERTIFICATE "-----BEGIN CERTIFICATE-----"

/* A certificate and its private key. Initialize both to NULL. */
struct pair {
    X509 *certificate;
    EVP_PKEY *key;
};

static void pair_clear(struct pair *pair)
{
    X509_free(pair->certificate);
    EVP_PKEY_free(pair->key);
    *pair = (struct pair){NULL, NULL};
}

/*
 * Report a failure of OpenSSL as NOMEM. Our input to OpenSSL is valid, so we
 * assume that memory has run out.
 */
static enum hf_err openssl_error(struct hf_error *error, const char *what)
{
    unsigned long code = ERR_get_error();
    const char *why = ERR_reason_error_string(code);

    ERR_clear_error();
    return hf_error_set(error, HF_ERR_NOMEM, "cannot make %s: %s", what,
                        why ? why : "out of memory");
}

/* ---- certificates -------------------------------------------------------- */

static bool add_extension(X509 *certificate, X509 *issuer, int nid,
                          const char *value)
{
    X509V3_CTX context;
    X509_EXTENSION *extension;
    bool is_done;

    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    is_done = extension && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return is_done;
}

static bool add_to_subject(X509 *certificate, const char *field,
                           const char *value)
{
    return X509_NAME_add_entry_by_txt(
               X509_get_subject_name(certificate), field, MBSTRING_ASC,
               (const unsigned char *)value, -1, -1, 0) == 1;
}

static bool set_serial(X509 *certificate)
{
    BIGNUM *number = BN_new();
    /* RFC 5280 requires a positive serial number of at most 20 bytes. */
    bool is_done =
        number && BN_rand(number, 159, -1, 0) == 1 &&
        BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate));

    BN_free(number);
    return is_done;
}

static bool is_address(const char *name)
{
    ASN1_OCTET_STRING *address = a2i_IPADDRESS(name);

    ASN1_OCTET_STRING_free(address);
    ERR_clear_error();
    return address != NULL;
}

/* Describes a certificate that is to be issued. */
struct purpose {
    const char *common_name;
    const char *extended; /* the extended key usage, or NULL */
    const char *host;     /* name or address of a server, or NULL */
    int days;
    bool is_ca;
    bool is_ephemeral;
    /*
     * The period of validity, in seconds since 1970. If `from` is 0, the period
     * begins EARLY_SECONDS ago. If `until` is 0, it ends in `days`. Host
     * certificates always set `from`. A revocation covers all certificates
     * whose validity began before it, so with a start EARLY_SECONDS ago, a
     * recent revocation would cover the new certificate too.
     */
    time_t from;
    time_t until;
};

static bool set_lifetime(X509 *certificate, const struct purpose *purpose)
{
    time_t now = time(NULL);
    time_t from = purpose->from ? purpose->from : now - EARLY_SECONDS;
    time_t until =
        purpose->until ? purpose->until : now + (time_t)purpose->days * 86400;

    return ASN1_TIME_set(X509_getm_notBefore(certificate), from) &&
           ASN1_TIME_set(X509_getm_notAfter(certificate), until);
}

static bool fill_certificate(X509 *certificate, const struct purpose *purpose,
                             X509 *issuer)
{
    char names[HF_HOST_NAME_SIZE + 8];

    if (purpose->host)
        (void)snprintf(names, sizeof(names), "%s:%s",
                       is_address(purpose->host) ? "IP" : "DNS", purpose->host);
    return X509_set_version(certificate, 2) == 1 && set_serial(certificate) &&
           set_lifetime(certificate, purpose) &&
           (!purpose->is_ephemeral ||
            add_to_subject(certificate, "OU", HF_TLS_EPHEMERAL)) &&
           add_to_subject(certificate, "CN", purpose->common_name) &&
           X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) ==
               1 &&
           add_extension(certificate, issuer, NID_basic_constraints,
                         purpose->is_ca ? "critical,CA:TRUE,pathlen:0"
                                        : "critical,CA:FALSE") &&
           add_extension(certificate, issuer, NID_key_usage,
                         purpose->is_ca ? "critical,keyCertSign,cRLSign"
                                        : "critical,digitalSignature") &&
           add_extension(certificate, issuer, NID_subject_key_identifier,
                         "hash") &&
           add_extension(certificate, issuer, NID_authority_key_identifier,
                         "keyid:always") &&
           (!purpose->extended ||
            add_extension(certificate, issuer, NID_ext_key_usage,
                          purpose->extended)) &&
           (!purpose->host ||
            add_extension(certificate, issuer, NID_subject_alt_name, names));
}

/* Issue to->certificate for to->key, generating the key first if it is NULL.
 * `by` is the issuer, or NULL for a self-signed certificate. */
static enum hf_err issue_certificate(const struct purpose *purpose,
                                     const struct pair *by, struct pair *to,
                                     struct hf_error *error)
{
    if (!to->key)
        to->key = EVP_EC_gen("P-256");
    to->certificate = X509_new();
    if (to->key && to->certificate &&
        X509_set_pubkey(to->certificate, to->key) == 1 &&
        fill_certificate(to->certificate, purpose,
                         by ? by->certificate : to->certificate) &&
        X509_sign(to->certificate, by ? by->key : to->key, EVP_sha256()) > 0)
        return HF_ERR_OK;
    pair_clear(to);
    return openssl_error(error, "a certificate");
}

/* ---- files --------------------------------------------------------------- */

/* If `is_written`, append the contents of a memory BIO to `to`. Frees the BIO
 * in any case. */
static enum hf_err append_bio(BIO *bio, bool is_written, struct hf_buf *to)
{
    char *data = NULL;
    long size = bio ? BIO_get_mem_data(bio, &data) : 0;
    enum hf_err err = HF_ERR_NOMEM;

    if (is_written && size > 0)
        err = hf_buf_add(to, data, (size_t)size);
    BIO_free(bio);
    return err;
}

static enum hf_err add_certificate(X509 *certificate, struct hf_buf *to)
{
    BIO *bio = BIO_new(BIO_s_mem());

    return append_bio(bio, bio && PEM_write_bio_X509(bio, certificate) == 1,
                      to);
}

static enum hf_err add_key(EVP_PKEY *key, struct hf_buf *to)
{
    BIO *bio = BIO_new(BIO_s_secmem());

    return append_bio(bio,
                      bio && PEM_write_bio_PKCS8PrivateKey(bio, key, NULL, NULL,
                                                           0, NULL, NULL) == 1,
                      to);
}

static enum hf_err add_pair(const struct pair *pair, struct hf_buf *to,
                            struct hf_error *error)
{
    return add_certificate(pair->certificate, to) || add_key(pair->key, to)
               ? openssl_error(error, "a file")
               : HF_ERR_OK;
}

void hf_tls_pem_clear(struct hf_buf *pem)
{
    if (pem->data)
        OPENSSL_cleanse(pem->data, pem->size);
    hf_buf_clear(pem);
}

static enum hf_err save_pair(int folder, const char *path, const char *name,
                             const struct pair *pair, struct hf_error *error)
{
    struct hf_buf bytes = HF_BUF_INIT(PEM_MAX);
    enum hf_err err;
    int errnum = 0;

    err = add_pair(pair, &bytes, error);
    if (!err)
        errnum = hf_file_write(folder, name, &bytes, 0600, HF_FILE_DURABLE);
    hf_tls_pem_clear(&bytes);
    return errnum ? hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                       "cannot write %s/%s", path, name)
                  : err;
}

/* Read the next certificate and its private key. Returns false, and leaves
 * `pair` empty, if either is missing or they do not match. */
static bool read_pair(BIO *from, struct pair *pair)
{
    pair->certificate = from ? PEM_read_bio_X509(from, NULL, NULL, NULL) : NULL;
    if (pair->certificate)
        pair->key = PEM_read_bio_PrivateKey(from, NULL, NULL, (void *)"");
    if (!pair->key || X509_check_private_key(pair->certificate, pair->key) != 1)
        pair_clear(pair);
    ERR_clear_error();
    return pair->key != NULL;
}

/*
 * Read a certificate and its key from a file. If `all` is NULL, `pair` gets the
 * first pair in the file. Otherwise `pair` gets the last pair, and every
 * certificate in the file is appended to `all`. A missing file is not an error,
 * and leaves `pair` empty.
 */
static enum hf_err load_pair(int folder, const char *path, const char *name,
                             struct pair *pair, struct hf_buf *all,
                             struct hf_error *error)
{
    int fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    int errnum = fd < 0 ? errno : 0;
    const char *at = NULL;
    struct hf_buf text = HF_BUF_INIT(PEM_MAX);

    if (errnum == ENOENT)
        return HF_ERR_OK;
    if (fd >= 0) {
        errnum = hf_read_all(fd, &text);
        (void)close(fd);
    }
    if (!errnum && text.size)
        at = strstr(text.data, BEGIN_CERTIFICATE);
    while (at) {
        BIO *bio = BIO_new_mem_buf(at, -1);

        pair_clear(pair);
        at = read_pair(bio, pair) && all ? strstr(at + 1, BEGIN_CERTIFICATE)
                                         : NULL;
        BIO_free(bio);
        if (all && pair->key && add_certificate(pair->certificate, all))
            errnum = ENOMEM;
    }
    hf_tls_pem_clear(&text);
    if (errnum)
        return hf_error_set_errno(
            error, errnum == EACCES ? HF_ERR_DENIED : HF_ERR_CONFIG, errnum,
            "cannot read %s/%s", path, name);
    return pair->key ? HF_ERR_OK
                     : hf_error_set(error, HF_ERR_CONFIG,
                                    "%s/%s does not contain a certificate and "
                                    "its key",
                                    path, name);
}

/* Create the folder if necessary, open it, and take an exclusive flock on it.
 * Returns the descriptor, or -1 after setting `error`. */
static int open_folder(const char *path, struct hf_error *error)
{
    int fd;

    if (mkdir(path, 0700) != 0 && errno != EEXIST) {
        (void)hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                 "cannot create %s", path);
        return -1;
    }
    fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 && flock(fd, LOCK_EX) == 0)
        return fd;
    (void)hf_error_set_errno(error,
                             errno == EACCES ? HF_ERR_DENIED : HF_ERR_CONFIG,
                             errno, "cannot open %s", path);
    if (fd >= 0)
        (void)close(fd);
    return -1;
}

/* ---- the authority ------------------------------------------------------- */

static enum hf_err make_authority(const char *name, struct pair *to,
                                  struct hf_error *error)
{
    const struct purpose purpose = {
        .common_name = name, .days = CA_DAYS, .is_ca = true};

    return issue_certificate(&purpose, NULL, to, error);
}

enum hf_err hf_tls_ca_new(const char *name, struct hf_buf *to,
                          struct hf_error *error)
{
    struct pair authority = {NULL, NULL};
    enum hf_err err = make_authority(name, &authority, error);

    if (!err)
        err = add_pair(&authority, to, error);
    pair_clear(&authority);
    return err;
}

static enum hf_err ensure_authority(int folder, const char *path,
                                    struct pair *authority,
                                    struct hf_error *error)
{
    enum hf_err err =
        load_pair(folder, path, HF_TLS_CA_FILE, authority, NULL, error);

    if (err || authority->certificate)
        return err;
    err = make_authority(HF_TLS_CA_NAME, authority, error);
    return err ? err
               : save_pair(folder, path, HF_TLS_CA_FILE, authority, error);
}

/* Can the arbiter keep this certificate? It must be for `name`, be signed by
 * the CA, and not expire soon. */
static bool is_still_usable(X509 *own, const struct pair *authority,
                            const char *name)
{
    time_t soon = time(NULL) + RENEW_DAYS * 86400;
    bool is_named = is_address(name)
                        ? X509_check_ip_asc(own, name, 0) == 1
                        : X509_check_host(own, name, 0, 0, NULL) == 1;
    bool is_signed = X509_verify(own, authority->key) == 1;

    ERR_clear_error();
    return is_named && is_signed &&
           X509_cmp_time(X509_get0_notAfter(own), &soon) > 0;
}

static enum hf_err ensure_server_certificate(int folder, const char *path,
                                             const struct pair *authority,
                                             const char *name,
                                             struct hf_error *error)
{
    const struct purpose purpose = {
        .common_name = "Holdfast arbiter",
        .extended = "serverAuth",
        .host = name,
        .days = OWN_DAYS,
    };
    struct pair own = {NULL, NULL};
    enum hf_err err;

    if (!hf_is_host_name(name) && !is_address(name))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "address: \"%.80s\" is not the name or IP address "
                            "of a host",
                            name);
    err = load_pair(folder, path, HF_TLS_OWN_FILE, &own, NULL, error);
    if (!err && (!own.certificate ||
                 !is_still_usable(own.certificate, authority, name))) {
        pair_clear(&own);
        err = issue_certificate(&purpose, authority, &own, error);
        if (!err)
            err = save_pair(folder, path, HF_TLS_OWN_FILE, &own, error);
    }
    pair_clear(&own);
    return err;
}

enum hf_err hf_tls_ca_prepare(const char *path, const char *name,
                              struct hf_error *error)
{
    struct pair authority = {NULL, NULL};
    int folder = open_folder(path, error);
    enum hf_err err;

    if (folder < 0)
        return error->code;
    err = ensure_authority(folder, path, &authority, error);
    if (!err)
        err = ensure_server_certificate(folder, path, &authority, name, error);
    pair_clear(&authority);
    (void)close(folder);
    return err;
}

/* ---- hosts --------------------------------------------------------------- */

/* Read the CA's file in the folder `path` with load_pair. A missing file is an
 * error here. The file is only ever replaced atomically, so this function takes
 * no lock and never waits for another process. */
static enum hf_err load_authority(const char *path, struct pair *authority,
                                  struct hf_buf *all, struct hf_error *error)
{
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    enum hf_err err;

    if (folder < 0)
        return hf_error_set_errno(error, HF_ERR_CONFIG, errno, "cannot open %s",
                                  path);
    err = load_pair(folder, path, HF_TLS_CA_FILE, authority, all, error);
    (void)close(folder);
    if (!err && !authority->key)
        err = hf_error_set(error, HF_ERR_CONFIG, "%s has no CA", path);
    return err;
}

enum hf_err hf_tls_ca_enroll(const char *path, const char *host, bool is_proxy,
                             struct hf_buf *to, struct hf_error *error)
{
    const struct purpose purpose = {
        .common_name = host,
        .extended = is_proxy ? "serverAuth,clientAuth" : "clientAuth",
        .host = is_proxy ? host : NULL,
        .days = HOST_DAYS,
        .from = time(NULL),
    };
    struct pair authority = {NULL, NULL};
    struct pair pair = {NULL, NULL};
    struct hf_buf trusted = HF_BUF_INIT(PEM_MAX);
    enum hf_err err;

    hf_assert(hf_is_host_name(host));
    err = load_authority(path, &authority, &trusted, error);
    if (!err)
        err = issue_certificate(&purpose, &authority, &pair, error);
    if (!err &&
        (add_certificate(pair.certificate, to) ||
         hf_buf_add(to, trusted.data, trusted.size) || add_key(pair.key, to)))
        err = openssl_error(error, "a certificate");
    hf_buf_clear(&trusted);
    pair_clear(&authority);
    pair_clear(&pair);
    return err;
}

static bool is_signed_by_one_of(X509 *certificate, const char *trusted)
{
    BIO *bio = BIO_new_mem_buf(trusted, -1);
    bool is_signed = false;
    X509 *ca;

    while (bio && !is_signed &&
           (ca = PEM_read_bio_X509(bio, NULL, NULL, NULL))) {
        is_signed = X509_verify(certificate, X509_get0_pubkey(ca)) == 1;
        X509_free(ca);
    }
    BIO_free(bio);
    return is_signed;
}

static bool describe_host(X509 *certificate, struct hf_host *host)
{
    struct hf_tls_names names = {0};
    size_t size = 0;
    bool is_host =
        !hf_tls_names_read(certificate, &names) && names.name &&
        hf_is_host_name(names.name) &&
        EVP_PKEY_get_octet_string_param(
            X509_get0_pubkey(certificate), OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY,
            host->public_key, sizeof(host->public_key), &size) == 1 &&
        size == sizeof(host->public_key);

    if (is_host) {
        (void)snprintf(host->name, sizeof(host->name), "%s", names.name);
        host->issued_ms = (int64_t)names.issued * 1000;
        host->expires_ms = (int64_t)names.expires * 1000;
        host->is_ephemeral = names.is_ephemeral;
    }
    hf_tls_names_clear(&names);
    return is_host;
}

enum hf_err hf_tls_ca_read_host(const char *path, const char *pem,
                                struct hf_host *host, struct hf_error *error)
{
    struct hf_buf trusted = HF_BUF_INIT(PEM_MAX);
    struct pair authority = {NULL, NULL};
    struct pair pair = {NULL, NULL};
    BIO *bio = BIO_new_mem_buf(pem, -1);
    enum hf_err err = load_authority(path, &authority, &trusted, error);

    if (!err && !(read_pair(bio, &pair) &&
                  is_signed_by_one_of(pair.certificate, trusted.data) &&
                  describe_host(pair.certificate, host)))
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "it has no valid certificate of this CA");
    ERR_clear_error();
    BIO_free(bio);
    pair_clear(&pair);
    pair_clear(&authority);
    hf_buf_clear(&trusted);
    return err;
}

enum hf_err hf_tls_ca_read_forwarded(const char *path, const char *header,
                                     struct hf_host *host,
                                     struct hf_error *error)
{
    struct hf_buf trusted = HF_BUF_INIT(PEM_MAX);
    struct pair authority = {NULL, NULL};
    X509 *certificate = NULL;
    enum hf_err err = load_authority(path, &authority, &trusted, error);

    if (!err && (hf_tls_parse_forwarded(header, &certificate) ||
                 !is_signed_by_one_of(certificate, trusted.data) ||
                 !describe_host(certificate, host)))
        err = hf_error_set(error, HF_ERR_NOT_HELD,
                           "the certificate is not from this CA");
    ERR_clear_error();
    X509_free(certificate);
    pair_clear(&authority);
    hf_buf_clear(&trusted);
    return err;
}

bool hf_tls_sha256(const void *bytes, size_t size, uint8_t to[HF_SHA256_SIZE])
{
    return EVP_Digest(bytes, size, to, NULL, EVP_sha256(), NULL) == 1;
}

enum hf_err hf_tls_ca_fingerprint(const char *path, uint8_t to[HF_SHA256_SIZE],
                                  struct hf_error *error)
{
    struct pair authority = {NULL, NULL};
    enum hf_err err = load_authority(path, &authority, NULL, error);

    if (!err && X509_digest(authority.certificate, EVP_sha256(), to, NULL) != 1)
        err = openssl_error(error, "a fingerprint");
    pair_clear(&authority);
    return err;
}

/* Convert the host's public key for OpenSSL. Returns NULL if it is not a point
 * on the curve P-256. */
static EVP_PKEY *public_key_of(const uint8_t bytes[HF_PUBLIC_KEY_SIZE])
{
    char curve[] = "P-256";
    uint8_t point[HF_PUBLIC_KEY_SIZE];
    OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, curve, 0),
        OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, point,
                                          sizeof(point)),
        OSSL_PARAM_construct_end()};
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    EVP_PKEY *key = NULL;

    memcpy(point, bytes, sizeof(point));
    if (context && EVP_PKEY_fromdata_init(context) == 1)
        (void)EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, parameters);
    EVP_PKEY_CTX_free(context);
    ERR_clear_error();
    return key;
}

bool hf_tls_is_public_key(const uint8_t key[HF_PUBLIC_KEY_SIZE])
{
    EVP_PKEY *converted = public_key_of(key);
    bool is_valid = converted != NULL;

    EVP_PKEY_free(converted);
    return is_valid;
}

/* Append each certificate in the PEM text to out->certificates. Returns false
 * if out of memory, or if a certificate is too long. */
static bool split_certificates(const char *pem, struct hf_enrollment_out *out)
{
    while (*pem) {
        const char *next = strstr(pem + 1, BEGIN_CERTIFICATE);
        size_t size = next ? (size_t)(next - pem) : strlen(pem);
        struct hf_certificate *all = reallocarray(
            out->certificates, out->certificate_count + 1, sizeof(*all));

        if (all)
            out->certificates = all;
        if (!all || size >= sizeof(all->pem))
            return false;
        (void)snprintf(all[out->certificate_count++].pem, size + 1, "%s", pem);
        pem += size;
    }
    return true;
}

enum hf_err hf_tls_ca_certify(const char *path, struct hf_enrollment_out *out,
                              struct hf_error *error)
{
    const struct purpose purpose = {
        .common_name = out->host.name,
        .extended = "clientAuth",
        .is_ephemeral = out->host.is_ephemeral,
        .from = (time_t)(out->host.issued_ms / 1000),
        .until = (time_t)(out->host.expires_ms / 1000),
    };
    struct hf_buf trusted = HF_BUF_INIT(PEM_MAX);
    struct hf_buf own = HF_BUF_INIT(PEM_MAX);
    struct pair authority = {NULL, NULL};
    struct pair pair = {NULL, public_key_of(out->host.public_key)};
    enum hf_err err;

    if (!pair.key)
        return hf_error_set(error, HF_ERR_USAGE,
                            "the public key is not a point on the curve P-256");
    err = load_authority(path, &authority, &trusted, error);
    if (!err)
        err = issue_certificate(&purpose, &authority, &pair, error);
    if (!err && (add_certificate(pair.certificate, &own) ||
                 !split_certificates(own.data, out) ||
                 !split_certificates(trusted.data, out)))
        err = openssl_error(error, "a certificate");
    hf_buf_clear(&own);
    hf_buf_clear(&trusted);
    pair_clear(&authority);
    pair_clear(&pair);
    return err;
}

/* ---- etcd ---------------------------------------------------------------- */

enum hf_err hf_tls_ca_sign(const char *authority_pem, const char *member,
                           struct hf_buf *ca, struct hf_buf *to,
                           struct hf_error *error)
{
    const struct purpose purpose = {
        .common_name = member ? member : "Holdfast arbiter",
        .extended = member ? "serverAuth,clientAuth" : "clientAuth",
        .host = member,
        .days = OWN_DAYS,
    };
    BIO *bio = BIO_new_mem_buf(authority_pem, -1);
    struct pair authority = {NULL, NULL};
    struct pair pair = {NULL, NULL};
    enum hf_err err;

    if (read_pair(bio, &authority))
        err = issue_certificate(&purpose, &authority, &pair, error);
    else
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "a CA lacks its certificate or its key");
    if (!err)
        err = add_pair(&pair, to, error);
    if (!err && ca && add_certificate(authority.certificate, ca))
        err = openssl_error(error, "a file");
    BIO_free(bio);
    pair_clear(&authority);
    pair_clear(&pair);
    return err;
}
