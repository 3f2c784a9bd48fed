/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys of one issuer of tokens: the OpenID Connect provider at which people
 * log in, or a cluster of Kubernetes. A child process fetches the keys
 * (keys_main.c); nothing here waits.
 */
#ifndef ARBITER_OIDC_H
#define ARBITER_OIDC_H

#include <sys/types.h>

#include "arbiter/daemon/jwt.h"
#include "base/sys.h"

/* Start with `options` set and the rest zero. */
struct arbiter_oidc {
    const struct arbiter_oidc_options *options;
    struct json_t *keys; /* NULL: none */
    struct hf_time keys_until;
    struct hf_time fetch_at;
    struct hf_time not_before; /* the earliest time for the next fetch */
    bool has_failed;           /* the last fetch */
    pid_t child;               /* 0: no fetch is running */
    int output;                /* of the child */
};

/* Do what is due, and return when to call this again. */
struct hf_time arbiter_oidc_tick(struct arbiter_oidc *oidc, struct hf_time now);
void arbiter_oidc_clear(struct arbiter_oidc *oidc);

/* See verify_login in arbiter/platform/platform.h. */
enum hf_err arbiter_oidc_verify(struct arbiter_oidc *oidc, struct hf_sys *sys,
                                const char *header,
                                char identity[HF_IDENTITY_SIZE],
                                struct hf_buf *names, struct hf_error *error);
/* See verify_pod there. `clusters` has `count` entries. */
enum hf_err arbiter_oidc_verify_pod(struct arbiter_oidc *clusters, size_t count,
                                    struct hf_sys *sys, const char *header,
                                    char identity[HF_IDENTITY_SIZE],
                                    struct hf_error *error);

#endif
