/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks ID tokens and the service-account tokens of Kubernetes, by RFC 8725
 * and OpenID Connect Core 3.1.3.7. libjose
 * verifies the signature; all other rules are here. No I/O.
 */
#ifndef ARBITER_JWT_H
#define ARBITER_JWT_H

#include "api/request.h"
#include "arbiter/config/config.h"

struct json_t;

/* The keys of a JWK set that can verify this algorithm; NULL if the text is no
 * such set. The second function takes NULL too. */
struct json_t *arbiter_jwt_keys_new(const char *text, size_t size,
                                    const char *algorithm);
void arbiter_jwt_keys_free(struct json_t *keys);

/*
 * Set `identity` to "oidc:NAME". Append that to `names`, and " oidc-group:NAME"
 * for each group. `keys` may be NULL. Errors: DENIED; SUSPENDED if the token
 * names a key that is not among `keys`.
 */
enum hf_err arbiter_jwt_check(const struct arbiter_oidc_options *rules,
                              const struct json_t *keys, const char *token,
                              struct hf_wall now,
                              char identity[HF_IDENTITY_SIZE],
                              struct hf_buf *names, struct hf_error *error);

/* Does the token say that it is from this issuer? That is not checked. */
bool arbiter_jwt_claims_issuer(const char *token, const char *issuer);
/*
 * The same as arbiter_jwt_check, for the token of a pod. Sets `identity` to
 * "kubernetes:CLUSTER/NAMESPACE/ACCOUNT". After SUSPENDED that is set too, but
 * is only what the token claims.
 */
enum hf_err arbiter_jwt_check_pod(const struct arbiter_oidc_options *cluster,
                                  const struct json_t *keys, const char *token,
                                  struct hf_wall now,
                                  char identity[HF_IDENTITY_SIZE],
                                  struct hf_error *error);

#endif
