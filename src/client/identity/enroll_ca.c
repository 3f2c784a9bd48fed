/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes a CA certificate from a server's TLS handshake; see enroll_ca.h. "The
 * token" is the join token with which this host asks for a certificate. It
 * contains the fingerprint of the CA.
 */
#include "client/identity/enroll_ca.h"

#include <stdio.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "http/curl.h"

enum { CONNECT_LIMIT_MS = 10000 };

/* Return the certificate in `pem` that has the token's fingerprint, or NULL. */
static X509 *find_ca(const char *pem, const struct hf_join_line *join_token)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    uint8_t fingerprint[HF_SHA256_SIZE];
    X509 *ca = NULL;

    while (bio && (ca = PEM_read_bio_X509(bio, NULL, NULL, NULL))) {
        if (X509_digest(ca, EVP_sha256(), fingerprint, NULL) == 1 &&
            !memcmp(fingerprint, join_token->ca_fingerprint,
                    sizeof(fingerprint)))
            break;
        X509_free(ca);
    }
    BIO_free(bio);
    ERR_clear_error();
    return ca;
}

bool hf_pem_has_ca(const char *pem, const struct hf_join_line *join_token)
{
    X509 *ca = find_ca(pem, join_token);
    bool is_found = ca != NULL;

    X509_free(ca);
    return is_found;
}

/* Convert the certificate to PEM, and free `ca`. We encode it again instead of
 * copying the server's text, so that no other data from the untrusted server
 * can get into the result. Returns NULL if out of memory. */
static char *print_ca(X509 *ca)
{
    BIO *bio = BIO_new(BIO_s_mem());
    char *pem = NULL;
    char *data;

    if (bio && PEM_write_bio_X509(bio, ca) == 1) {
        long size = BIO_get_mem_data(bio, &data);

        pem = strndup(data, (size_t)size);
    }
    BIO_free(bio);
    X509_free(ca);
    return pem;
}

/* Search the server's certificate chain for the token's CA. An arbiter sends
 * its CA as the last certificate of its chain. */
static X509 *find_in_chain(CURL *easy, const struct hf_join_line *join_token)
{
    static const char label[] = "Cert:";
    struct curl_certinfo *chain = NULL;
    X509 *ca = NULL;

    if (curl_easy_getinfo(easy, CURLINFO_CERTINFO, &chain) || !chain)
        return NULL;
    for (int i = 0; i < chain->num_of_certs && !ca; i++) {
        for (const struct curl_slist *item = chain->certinfo[i]; item && !ca;
             item = item->next) {
            if (strncmp(item->data, label, strlen(label)) == 0)
                ca = find_ca(item->data + strlen(label), join_token);
        }
    }
    return ca;
}

static enum hf_err fetch_from(const char *url,
                              const struct hf_join_line *join_token,
                              const char *proxy, char **pem,
                              struct hf_error *error)
{
    char why[CURL_ERROR_SIZE] = "";
    const struct hf_curl_options options = {.url = url, .why = why};
    CURL *easy = curl_easy_init();
    CURLcode result = CURLE_OUT_OF_MEMORY;
    X509 *ca = NULL;

    if (hf_curl_set_up(easy, &options)) {
        curl_easy_setopt(easy, CURLOPT_PROXY, proxy ? proxy : "");
        curl_easy_setopt(easy, CURLOPT_NOPROXY, "");
        curl_easy_setopt(easy, CURLOPT_CONNECT_ONLY, 1L);
        curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)CONNECT_LIMIT_MS);
        curl_easy_setopt(easy, CURLOPT_CERTINFO, 1L);
        /* We have no CA to verify the server with yet. The certificate that we
         * take from it is verified by its fingerprint instead. */
        curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
        result = curl_easy_perform(easy);
    }
    if (result == CURLE_OK)
        ca = find_in_chain(easy, join_token);
    curl_easy_cleanup(easy);
    if (result != CURLE_OK)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "cannot reach the arbiter at %s: %s", url,
                            hf_curl_why(result, why));
    if (!ca)
        return hf_error_set(error, HF_ERR_DENIED,
                            "%s does not have the CA that the join token "
                            "names, so the token was not sent; check the "
                            "address, or make a new token",
                            url);
    *pem = print_ca(ca);
    return *pem ? HF_ERR_OK
                : hf_error_set(error, HF_ERR_NOMEM, "out of memory");
}

enum hf_err hf_fetch_ca(const struct hf_join_line *join_token,
                        const char *proxy, char **pem, struct hf_error *error)
{
    const char *rest = join_token->addresses;

    error->code = HF_ERR_OK;
    while (*rest) {
        char url[HF_JOIN_LINE_SIZE + sizeof("https://")];
        int size = (int)strcspn(rest, ",");
        struct hf_error one;

        snprintf(url, sizeof(url), "https://%.*s", size, rest);
        if (!fetch_from(url, join_token, proxy, pem, &one))
            return HF_ERR_OK;
        if (error->code != HF_ERR_DENIED)
            *error = one;
        rest += size + (rest[size] == ',');
    }
    return error->code;
}
