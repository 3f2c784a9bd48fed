/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the signing keys of the issuers of tokens, and verifies tokens with
 * them. An issuer is the OpenID Connect provider at which people log in, or a
 * Kubernetes cluster. A child process (keys_main.c) fetches the keys, so no
 * function here waits for the network.
 */
#ifndef ARBITER_OIDC_H
#define ARBITER_OIDC_H

#include <sys/types.h>

#include "arbiter/daemon/jwt.h"
#include "base/sys.h"

/* One issuer, and its keys. */
struct arbiter_oidc {
    struct arbiter_issuer options;
    struct json_t *keys; /* NULL until a fetch has succeeded */
    struct hf_time keys_until;
    struct hf_time fetch_at;
    struct hf_time not_before; /* the earliest time for the next fetch */
    bool has_failed;           /* the last fetch has failed */
    pid_t child;               /* the process that is fetching keys, or 0 */
    int output; /* a memfd that receives the child's standard output */
};

/* Initialize this struct with zeros. */
struct arbiter_issuers {
    struct arbiter_oidc *at[ARBITER_ISSUERS_MAX];
    size_t count;
};

/* Use the issuers of `access` from now on. Keys are kept if they would be
 * fetched in the same way as before. Returns false if memory ran out; some
 * issuers are then missing. */
bool arbiter_oidc_update(struct arbiter_issuers *issuers,
                         const struct arbiter_access *access);
/* Start the fetches that are due, and collect the results of those that have
 * finished. Returns when to call this again. */
struct hf_time arbiter_oidc_tick(struct arbiter_issuers *issuers,
                                 struct hf_time now);
/* Kill the child processes, and free the issuers. */
void arbiter_oidc_clear(struct arbiter_issuers *issuers);

/* Verify a login token. The contract is that of verify_login in
 * arbiter/platform/platform.h. */
enum hf_err arbiter_oidc_verify(struct arbiter_issuers *issuers,
                                struct hf_sys *sys, const char *header,
                                char identity[HF_IDENTITY_SIZE],
                                struct hf_buf *names, struct hf_error *error);
/* Verify the token of a pod. The
 * contract is that of verify_pod in arbiter/platform/platform.h. */
enum hf_err arbiter_oidc_verify_pod(struct arbiter_issuers *issuers,
                                    struct hf_sys *sys, const char *header,
                                    char identity[HF_IDENTITY_SIZE],
                                    struct hf_error *error);

#endif
