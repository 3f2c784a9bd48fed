/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the signing keys of one issuer of tokens, and verifies tokens with
 * them. The issuer is the OpenID Connect provider at which people log in, or a
 * Kubernetes cluster. A child process (keys_main.c) fetches the keys, so no
 * function here waits for the network.
 */
#ifndef ARBITER_OIDC_H
#define ARBITER_OIDC_H

#include <sys/types.h>

#include "arbiter/daemon/jwt.h"
#include "base/sys.h"

/* To initialize this struct, set `options` and zero the other members. */
struct arbiter_oidc {
    const struct arbiter_oidc_options *options;
    struct json_t *keys; /* NULL until a fetch has succeeded */
    struct hf_time keys_until;
    struct hf_time fetch_at;
    struct hf_time not_before; /* the earliest time for the next fetch */
    bool has_failed;           /* the last fetch has failed */
    pid_t child;               /* the process that is fetching keys, or 0 */
    int output; /* a memfd that receives the child's standard output */
};

/* Start a fetch if one is due, and collect the result of a fetch that has
 * finished. Returns when to call this again. */
struct hf_time arbiter_oidc_tick(struct arbiter_oidc *oidc, struct hf_time now);
/* Kill the child process, if there is one, and free the keys. */
void arbiter_oidc_clear(struct arbiter_oidc *oidc);

/* Verify a login token. The contract is that of verify_login in
 * arbiter/platform/platform.h. */
enum hf_err arbiter_oidc_verify(struct arbiter_oidc *oidc, struct hf_sys *sys,
                                const char *header,
                                char identity[HF_IDENTITY_SIZE],
                                struct hf_buf *names, struct hf_error *error);
/* Verify the token of a pod against the `count` entries of `clusters`. The
 * contract is that of verify_pod in arbiter/platform/platform.h. */
enum hf_err arbiter_oidc_verify_pod(struct arbiter_oidc *clusters, size_t count,
                                    struct hf_sys *sys, const char *header,
                                    char identity[HF_IDENTITY_SIZE],
                                    struct hf_error *error);

#endif
