/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates OpenID Connect ID tokens and Kubernetes service-account tokens,
 * following RFC 8725 and section 3.1.3.7 of OpenID Connect Core. libjose
 * verifies the signature, and this module checks everything else. It does no
 * I/O.
 */
#ifndef ARBITER_JWT_H
#define ARBITER_JWT_H

#include "api/request.h"
#include "arbiter/config/config.h"

struct json_t;

/* Parse a JSON Web Key Set, and return those of its keys that can verify
 * `algorithm`. Returns NULL if the text is not a key set. */
struct json_t *arbiter_jwt_keys_new(const char *text, size_t size,
                                    const char *algorithm);
/* Free the result of arbiter_jwt_keys_new. `keys` may be NULL. */
void arbiter_jwt_keys_free(struct json_t *keys);

/*
 * Validate an ID token. On success, set `identity` to "oidc:NAME", and append
 * to `names` that identity and " oidc-group:NAME" for each group. `keys` may be
 * NULL. Errors: DENIED (the token is invalid), SUSPENDED (its signing key is
 * not among `keys`).
 */
enum hf_err arbiter_jwt_check(const struct arbiter_issuer *rules,
                              const struct json_t *keys, const char *token,
                              struct hf_wall now,
                              char identity[HF_IDENTITY_SIZE],
                              struct hf_buf *names, struct hf_error *error);

/* Does the token claim to be from this issuer? The signature is not checked. */
bool arbiter_jwt_claims_issuer(const char *token, const char *issuer);
/* Like arbiter_jwt_check, for the token of a pod. Sets `identity` to
 * "kubernetes:CLUSTER/NAMESPACE/ACCOUNT". The identity is also set after the
 * error SUSPENDED, but is then only an unverified claim. */
enum hf_err arbiter_jwt_check_pod(const struct arbiter_issuer *cluster,
                                  const struct json_t *keys, const char *token,
                                  struct hf_wall now,
                                  char identity[HF_IDENTITY_SIZE],
                                  struct hf_error *error);

#endif
