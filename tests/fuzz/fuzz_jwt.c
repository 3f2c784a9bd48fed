/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the validation of JSON Web Tokens, for logins and for pods. The first
 * line of the input is used as a token. That must be refused, because the
 * signing key is new in each run. Then the first line is used as a header and
 * the second as claims, and the target signs them. If that token is accepted,
 * it must be from our issuer and not expired, and must give a single
 * well-formed identity.
 */
#include <jansson.h>
#include <jose/jose.h>
#include <stdlib.h>
#include <string.h>

#include "arbiter/daemon/jwt.h"
#include "tests/fuzz/fuzz.h"

enum { NOW_S = 1000, SKEW_S = 60 };

static const struct hf_wall now = {NOW_S * INT64_C(1000000000)};
static const struct arbiter_issuer rules = {
    .issuer = "https://example.org",
    .client = "holdfast",
    /* An arbiter does not offer HMAC, but it lets us try far more inputs.
     * fuzz_key_set.c covers the real algorithms. */
    .algorithm = "HS256",
    .claim = "email",
    .name = "prod",
    .namespaces = "shop",
};
static json_t *keys;

/* Return whether the token was accepted, after checking the result. */
static bool check_result(enum hf_err err, const struct hf_error *error,
                         const char *identity, const char *prefix)
{
    if (err) {
        must(err == HF_ERR_DENIED || err == HF_ERR_SUSPENDED);
        must(fuzz_is_valid_error(error, err));
        return false;
    }
    must(strncmp(identity, prefix, strlen(prefix)) == 0);
    must(strlen(identity) > strlen(prefix));
    for (const char *at = identity; *at; at++)
        must(*at > ' ' && *at <= '~');
    return true;
}

static bool is_accepted(const char *token)
{
    struct hf_buf names = HF_BUF_INIT(FUZZ_BYTES_MAX);
    char identity[HF_IDENTITY_SIZE];
    struct hf_error error;
    enum hf_err err =
        arbiter_jwt_check(&rules, keys, token, now, identity, &names, &error);
    bool is_login = check_result(err, &error, identity, "oidc:");

    /* No claim may add a name to the list that is not the name of a group. */
    for (size_t i = 0; i < names.size; i++)
        if (names.data[i] == ' ')
            must(strncmp(names.data + i, " oidc-group:", 12) == 0);
    hf_buf_clear(&names);
    err = arbiter_jwt_check_pod(&rules, keys, token, now, identity, &error);
    return check_result(err, &error, identity, "kubernetes:prod/shop/") ||
           is_login;
}

/* Append the signed token to `to`. If libjose cannot sign with this header, the
 * signature is empty. */
static void sign(const char *header, const char *claims, struct hf_buf *to)
{
    json_t *head = jose_b64_enc(header, strlen(header));
    json_t *payload = jose_b64_enc(claims, strlen(claims));
    json_t *template = json_pack("{s:o}", "protected", head);
    json_t *jws = json_pack("{s:o}", "payload", payload);
    const char *signature = "";

    must(!hf_buf_printf(to, "%s.%s.", json_string_value(head),
                        json_string_value(payload)));
    if (strstr(header, "\"alg\":\"HS256\"") &&
        jose_jws_sig(NULL, jws, template, json_array_get(keys, 0)))
        signature = json_string_value(json_object_get(jws, "signature"));
    must(!hf_buf_add_str(to, signature));
    json_decref(template);
    json_decref(jws);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size};
    struct hf_buf token = HF_BUF_INIT(FUZZ_BYTES_MAX);
    char *header = fuzz_line(&input);
    char *claims = fuzz_line(&input);

    if (!keys) {
        keys = json_pack("[{s:s,s:s}]", "alg", rules.algorithm, "kid", "1");
        must(jose_jwk_gen(NULL, json_array_get(keys, 0)));
    }
    must(!is_accepted(header));
    sign(header, claims, &token);
    if (is_accepted(token.data)) {
        json_t *parsed = json_loads(claims, JSON_REJECT_DUPLICATES, NULL);

        must(arbiter_jwt_claims_issuer(token.data, rules.issuer));
        must(json_number_value(json_object_get(parsed, "exp")) >
             NOW_S - SKEW_S);
        json_decref(parsed);
    }
    hf_buf_clear(&token);
    free(header);
    free(claims);
    return 0;
}
