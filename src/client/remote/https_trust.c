/* SPDX-License-Identifier: Apache-2.0 */
/* Checks key pairs and SPIFFE IDs with OpenSSL; see https_trust.h. */
#include "client/remote/https_trust.h"

#include <stdio.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/words.h"
#include "http/curl.h"

bool hf_is_key_of(const char *certificate_pem, const char *key_pem)
{
    BIO *certificate_bio = BIO_new_mem_buf(certificate_pem, -1);
    BIO *key_bio = BIO_new_mem_buf(key_pem, -1);
    X509 *certificate = NULL;
    EVP_PKEY *key = NULL;
    bool is_pair;

    if (certificate_bio && key_bio) {
        certificate = PEM_read_bio_X509(certificate_bio, NULL, NULL, NULL);
        key = PEM_read_bio_PrivateKey(key_bio, NULL, NULL, (void *)"");
    }
    is_pair =
        certificate && key && X509_check_private_key(certificate, key) == 1;
    X509_free(certificate);
    EVP_PKEY_free(key);
    BIO_free(certificate_bio);
    BIO_free(key_bio);
    ERR_clear_error();
    return is_pair;
}

bool hf_has_expired(const char *pem)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    X509 *certificate = bio ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;
    bool has_expired = certificate && X509_cmp_current_time(
                                          X509_get0_notAfter(certificate)) < 0;

    X509_free(certificate);
    BIO_free(bio);
    ERR_clear_error();
    return has_expired;
}

bool hf_can_check_spiffe_id(void)
{
    const char *library = curl_version_info(CURLVERSION_NOW)->ssl_version;
    char ours[32];

    snprintf(ours, sizeof(ours), "OpenSSL/%d.", OPENSSL_VERSION_MAJOR);
    return library && hf_begins_with(library, ours);
}

/* Return whether the certificate has one of the SPIFFE IDs in the
 * comma-separated list `ids`. As the X509-SVID specification requires, the
 * certificate must also have exactly one URI and must not be a CA. */
static bool has_spiffe_id(X509 *certificate, const char *ids)
{
    GENERAL_NAMES *names =
        X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    bool is_listed = false;
    int uris = 0;

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        int kind;
        const ASN1_STRING *value =
            GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &kind);
        size_t size;
        char *uri;

        if (kind != GEN_URI)
            continue;
        uris++;
        size = (size_t)ASN1_STRING_length(value);
        uri = strndup((const char *)ASN1_STRING_get0_data(value), size);
        is_listed =
            uri && strlen(uri) == size && hf_word_index(ids, ", ", uri) >= 0;
        free(uri);
    }
    GENERAL_NAMES_free(names);
    return is_listed && uris == 1 && X509_check_ca(certificate) == 0;
}

static int verify_server(X509_STORE_CTX *chain, void *ids)
{
    if (X509_verify_cert(chain) != 1)
        return 0;
    if (has_spiffe_id(X509_STORE_CTX_get0_cert(chain), ids))
        return 1;
    X509_STORE_CTX_set_error(chain, X509_V_ERR_APPLICATION_VERIFICATION);
    return 0;
}

void hf_require_spiffe_id(void *context, char *ids)
{
    SSL_CTX_set_cert_verify_callback(context, verify_server, ids);
}

void hf_skip_openssl_cleanup(void)
{
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
}
