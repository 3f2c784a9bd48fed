/* SPDX-License-Identifier: Apache-2.0 */
/*
 * People who have logged in at an OpenID Connect provider, and the keys of that
 * provider. A child process fetches them (keys_main.c); nothing here waits.
 */
#ifndef ARBITER_OIDC_H
#define ARBITER_OIDC_H

#include <sys/types.h>

#include "arbiter/jwt.h"

struct arbiter;
struct hf_exchange;

/* Start with `options` set and the rest zero. */
struct arbiter_oidc {
    const struct arbiter_oidc_options *options;
    struct json_t *keys; /* NULL: none */
    struct hf_time keys_until;
    struct hf_time fetch_at;
    struct hf_time not_before; /* the earliest time for the next fetch */
    pid_t child;               /* 0: no fetch is running */
    int output;                /* of the child */
};

/* Errors: CONFIG, at `mark` of the file. */
enum hf_err arbiter_oidc_check(const struct arbiter_oidc_options *options,
                               const struct hf_yaml *yaml,
                               struct hf_yaml_mark mark,
                               struct hf_error *error);
/* Do what is due, and return when to call this again. */
struct hf_time arbiter_oidc_tick(struct arbiter_oidc *oidc, struct hf_time now);
void arbiter_oidc_clear(struct arbiter_oidc *oidc);

/*
 * If the request has a token, replace `identity` and *names (allocated, or
 * NULL) with those of its owner. Returns 0, or the status of `error`: 401 or
 * 503.
 */
int arbiter_oidc_identify(struct arbiter *arbiter,
                          const struct hf_exchange *exchange,
                          char identity[HF_IDENTITY_SIZE], char **names,
                          struct hf_error *error);
/* Answer GET /login: where to log in, and whose token the request has. Returns
 * 0, or the status of `error`, which the caller then sends. */
int arbiter_oidc_welcome(struct arbiter *arbiter, struct hf_exchange *exchange,
                         struct hf_error *error);

#endif
