/* SPDX-License-Identifier: Apache-2.0 */
#include "client/https_trust.h"

#include <openssl/err.h>
#include <openssl/pem.h>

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
