/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes what the two sides of an enrollment read, apart from the requests and
 * answers that fuzz_wire.c covers.
 *
 * For the host, the first line is a join token, which must survive being
 * printed, and the rest is the certificate chain of an unverified server.
 *
 * For the arbiter, the first line is a host name, and the rest is a public key.
 * If the CA issues a certificate, that must have exactly this name. The rest is
 * also read as a host's credentials, which must be refused, because the CA is
 * new in each run.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <openssl/pem.h>

#include "arbiter/net/tls_ca.h"
#include "arbiter/net/tls_name.h"
#include "client/identity/enroll_ca.h"
#include "tests/fuzz/fuzz.h"

static void read_join_token(const char *text, const char *chain)
{
    struct hf_buf store = HF_BUF_INIT(FUZZ_BYTES_MAX);
    char again[HF_JOIN_LINE_SIZE];
    struct hf_join_line token;

    if (!hf_join_line_parse(text, &token))
        return;
    must(hf_join_line_print(&token, again) && strcmp(again, text) == 0);
    /* The addresses become URLs in a YAML file. */
    hf_store_of_addresses(token.addresses, &store);
    must(store.size && !strpbrk(store.data, " \t\r\"'\\#@?"));
    hf_buf_clear(&store);
    (void)hf_pem_has_ca(chain, &token);
}

static void check_certificate(const char *pem, const char *name)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    X509 *certificate = PEM_read_bio_X509(bio, NULL, NULL, NULL);
    struct hf_tls_names names = {0};

    must(certificate && !hf_tls_names_read(certificate, &names));
    must(!names.spiffe && strcmp(names.name, name) == 0);
    hf_tls_names_clear(&names);
    X509_free(certificate);
    BIO_free(bio);
}

static void certify(const char *name, struct fuzz_input key)
{
    struct hf_enrollment_out out = {.host.issued_ms =
                                        time(NULL) * INT64_C(1000)};
    struct hf_error error;

    out.host.expires_ms = out.host.issued_ms + 86400000;
    memcpy(out.host.name, name, strlen(name) + 1);
    fuzz_fill(&key, out.host.public_key, sizeof(out.host.public_key));
    if (hf_tls_ca_certify(fuzz_folder(), &out, &error))
        must(fuzz_is_valid_error(&error, HF_ERR_USAGE));
    else
        check_certificate(out.certificates[0].pem, name);
    free(out.certificates);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static bool has_ca;
    struct fuzz_input input = {data, size};
    char *line = fuzz_line(&input);
    struct hf_error error;
    struct hf_host host;
    char *rest;

    if (!has_ca)
        must(!hf_tls_ca_prepare(fuzz_folder(), "localhost", &error));
    has_ca = true;
    if (hf_is_lower_host_name(line))
        certify(line, input);
    rest = fuzz_text(&input, SIZE_MAX);
    read_join_token(line, rest);
    /* Loading the CA is slow, so do it only for inputs that look like PEM. */
    if (strstr(rest, "-----BEGIN"))
        must(hf_tls_ca_read_host(fuzz_folder(), rest, &host, &error));
    free(rest);
    free(line);
    return 0;
}
