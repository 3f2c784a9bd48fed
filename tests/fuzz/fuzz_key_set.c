/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes JSON Web Key Sets, and the verification of signatures with their keys.
 * The first line of the input is a token, and the rest is a key set. A token
 * that is accepted must be refused once its signature is cut off.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arbiter/daemon/jwt.h"
#include "tests/fuzz/fuzz.h"

static bool is_accepted(const char *algorithm, const struct json_t *keys,
                        const char *token)
{
    static struct arbiter_issuer rules = {
        .issuer = "https://example.org", .client = "holdfast", .claim = "sub"};
    struct hf_buf names = HF_BUF_INIT(FUZZ_BYTES_MAX);
    char identity[HF_IDENTITY_SIZE];
    struct hf_error error;
    enum hf_err err;

    snprintf(rules.algorithm, sizeof(rules.algorithm), "%s", algorithm);
    err = arbiter_jwt_check(&rules, keys, token, (struct hf_wall){0}, identity,
                            &names, &error);

    must(!err || fuzz_is_valid_error(&error, err));
    hf_buf_clear(&names);
    return !err;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const algorithms[] = {"RS256", "ES256", NULL};
    struct fuzz_input input = {data, size};
    char *token = fuzz_line(&input);

    for (size_t i = 0; algorithms[i]; i++) {
        struct json_t *keys = arbiter_jwt_keys_new((const char *)input.data,
                                                   input.size, algorithms[i]);

        if (is_accepted(algorithms[i], keys, token)) {
            strrchr(token, '.')[1] = '\0';
            must(!is_accepted(algorithms[i], keys, token));
        }
        arbiter_jwt_keys_free(keys);
    }
    free(token);
    return 0;
}
