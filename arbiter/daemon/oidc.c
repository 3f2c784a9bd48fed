/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches and caches the signing keys of token issuers; see oidc.h. */
#include "arbiter/daemon/oidc.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "arbiter/log/log.h"
#include "base/launch.h"

#define FETCH_EVERY hf_duration_ms(5 * 60000)
#define FETCH_AFTER_FAILURE hf_duration_ms(60000)
/* The minimum time between two fetches. A token with an unknown signing key
 * triggers an early fetch, but never sooner than this. */
#define FETCH_PAUSE hf_duration_ms(10000)
/* Fetched keys expire after this time. Otherwise an attacker who blocks our
 * access to the issuer could keep a withdrawn key valid. */
#define KEYS_LIFETIME hf_duration_ms(60 * 60000)
#define CHILD_POLL_EVERY hf_duration_ms(50)
enum { TEXT_MAX = 512 * 1024 };

/* ---- keys ---------------------------------------------------------------- */

/* Start arbiter-keys with its output going to oidc->output. Returns 0 or an
 * errno. */
static int spawn_fetcher(struct arbiter_oidc *oidc, char *path)
{
    const struct arbiter_issuer *options = &oidc->options;
    const char *const words[] = {path, options->issuer, options->keys,
                                 options->ca, NULL};
    posix_spawn_file_actions_t actions;
    int errnum = posix_spawn_file_actions_init(&actions);

    if (errnum)
        return errnum;
    errnum =
        posix_spawn_file_actions_adddup2(&actions, oidc->output, STDOUT_FILENO);
    if (!errnum)
        errnum = posix_spawn(&oidc->child, path, &actions, NULL,
                             (char *const *)(uintptr_t)words, environ);
    (void)posix_spawn_file_actions_destroy(&actions);
    return errnum;
}

static void begin_fetch(struct arbiter_oidc *oidc, struct hf_time now)
{
    struct hf_error error;
    char path[PATH_MAX];
    int errnum;

    oidc->not_before = hf_time_add(now, FETCH_PAUSE);
    oidc->fetch_at = hf_time_add(now, FETCH_AFTER_FAILURE);
    (void)hf_helper_path("arbiter-keys", path);
    oidc->output = memfd_create("keys", MFD_CLOEXEC);
    errnum = oidc->output < 0 ? errno : spawn_fetcher(oidc, path);
    if (!errnum)
        return;
    oidc->child = 0;
    oidc->has_failed = true;
    if (oidc->output >= 0)
        (void)close(oidc->output);
    (void)hf_error_set_errno(&error, HF_ERR_UNAVAILABLE, errnum,
                             "oidc: cannot run %s", path);
    arbiter_log(ARBITER_ERROR, "%s", error.text);
}

/* Read the output of the child that has exited. It is either a key set or an
 * error message. */
static void end_fetch(struct arbiter_oidc *oidc, struct hf_time now)
{
    char *text = calloc(1, TEXT_MAX + 1);
    ssize_t size = text ? pread(oidc->output, text, TEXT_MAX, 0) : -1;
    const char *child_output = size > 0 ? text : "no answer";
    struct json_t *keys = arbiter_jwt_keys_new(
        child_output, strlen(child_output), oidc->options.algorithm);

    if (keys) {
        if (!oidc->keys || oidc->has_failed)
            arbiter_log(ARBITER_NOTICE, "oidc: got the keys of %s",
                        oidc->options.issuer);
        arbiter_jwt_keys_free(oidc->keys);
        oidc->keys = keys;
        oidc->keys_until = hf_time_add(now, KEYS_LIFETIME);
        oidc->fetch_at = hf_time_add(now, FETCH_EVERY);
    } else {
        arbiter_log(ARBITER_WARNING, "oidc: got no keys: %.*s",
                    (int)strcspn(child_output, "\n"), child_output);
    }
    oidc->has_failed = !keys;
    free(text);
    (void)close(oidc->output);
    oidc->child = 0;
}

static struct hf_time tick_issuer(struct arbiter_oidc *oidc, struct hf_time now)
{
    if (oidc->child && waitpid(oidc->child, NULL, WNOHANG) != 0)
        end_fetch(oidc, now);
    if (!oidc->child && hf_time_reached(oidc->fetch_at, now))
        begin_fetch(oidc, now);
    return oidc->child ? hf_time_add(now, CHILD_POLL_EVERY) : oidc->fetch_at;
}

struct hf_time arbiter_oidc_tick(struct arbiter_issuers *issuers,
                                 struct hf_time now)
{
    struct hf_time at = HF_TIME_NEVER;

    for (size_t i = 0; i < issuers->count; i++)
        at = hf_time_min(at, tick_issuer(issuers->at[i], now));
    return at;
}

/* ---- the list of issuers ------------------------------------------------- */

static void free_issuer(struct arbiter_oidc *oidc)
{
    if (oidc->child) {
        (void)kill(oidc->child, SIGKILL);
        (void)waitpid(oidc->child, NULL, 0);
        (void)close(oidc->output);
    }
    arbiter_jwt_keys_free(oidc->keys);
    free(oidc);
}

void arbiter_oidc_clear(struct arbiter_issuers *issuers)
{
    while (issuers->count)
        free_issuer(issuers->at[--issuers->count]);
}

/* Take the issuer whose keys also serve for `wanted` out of `old`. Returns NULL
 * if there is none. */
static struct arbiter_oidc *take_same_keys(struct arbiter_issuers *old,
                                           const struct arbiter_issuer *wanted)
{
    for (size_t i = 0; i < old->count; i++) {
        struct arbiter_oidc *oidc = old->at[i];

        if (strcmp(oidc->options.issuer, wanted->issuer) == 0 &&
            strcmp(oidc->options.keys, wanted->keys) == 0 &&
            strcmp(oidc->options.ca, wanted->ca) == 0 &&
            strcmp(oidc->options.algorithm, wanted->algorithm) == 0) {
            old->at[i] = old->at[--old->count];
            return oidc;
        }
    }
    return NULL;
}

bool arbiter_oidc_update(struct arbiter_issuers *issuers,
                         const struct arbiter_access *access)
{
    struct arbiter_issuers old = *issuers;

    issuers->count = 0;
    for (size_t i = 0; i < access->issuer_count; i++) {
        struct arbiter_oidc *oidc = take_same_keys(&old, &access->issuers[i]);

        if (!oidc)
            oidc = calloc(1, sizeof(*oidc));
        if (!oidc)
            continue;
        oidc->options = access->issuers[i];
        issuers->at[issuers->count++] = oidc;
    }
    arbiter_oidc_clear(&old);
    return issuers->count == access->issuer_count;
}

/* ---- requests ------------------------------------------------------------ */

/* Return the token in the value of an Authorization header, or NULL if the
 * scheme is not Bearer. */
static const char *token_in(const char *header)
{
    static const char scheme[] = "Bearer ";

    return strncasecmp(header, scheme, strlen(scheme)) == 0
               ? header + strlen(scheme)
               : NULL;
}

/* Return the issuer's keys, or NULL if we have none or they have expired. */
static const struct json_t *usable_keys(const struct arbiter_oidc *oidc,
                                        struct hf_sys *sys)
{
    return hf_time_reached(oidc->keys_until, sys->steady(sys)) ? NULL
                                                               : oidc->keys;
}

enum hf_err arbiter_oidc_verify(struct arbiter_issuers *issuers,
                                struct hf_sys *sys, const char *header,
                                char identity[HF_IDENTITY_SIZE],
                                struct hf_buf *names, struct hf_error *error)
{
    const char *token = token_in(header);
    struct arbiter_oidc *oidc = NULL;
    enum hf_err err;

    for (size_t i = 0; i < issuers->count; i++) {
        if (!issuers->at[i]->options.name[0])
            oidc = issuers->at[i];
    }
    if (!oidc)
        return hf_error_set(error, HF_ERR_DENIED,
                            "this arbiter takes no such login, because its "
                            "policy lacks the setting oidc; add that, or "
                            "run lockctl logout");
    if (!token)
        return hf_error_set(
            error, HF_ERR_DENIED,
            "the arbiter takes no such login; run lockctl logout");
    err = arbiter_jwt_check(&oidc->options, usable_keys(oidc, sys), token,
                            sys->wall(sys), identity, names, error);
    if (err != HF_ERR_SUSPENDED)
        return err;
    oidc->fetch_at = oidc->not_before;
    if (!oidc->has_failed)
        return err;
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "provider unreachable: the arbiter cannot get the keys "
                        "of %s to check your login; see its log",
                        oidc->options.issuer);
}

enum hf_err arbiter_oidc_verify_pod(struct arbiter_issuers *issuers,
                                    struct hf_sys *sys, const char *header,
                                    char identity[HF_IDENTITY_SIZE],
                                    struct hf_error *error)
{
    const char *token = token_in(header);

    for (size_t i = 0; token && i < issuers->count; i++) {
        struct arbiter_oidc *cluster = issuers->at[i];
        enum hf_err err;

        if (!cluster->options.name[0] ||
            !arbiter_jwt_claims_issuer(token, cluster->options.issuer))
            continue;
        err =
            arbiter_jwt_check_pod(&cluster->options, usable_keys(cluster, sys),
                                  token, sys->wall(sys), identity, error);
        if (err != HF_ERR_SUSPENDED)
            return err;
        cluster->fetch_at = cluster->not_before;
        /*
         * The token names a signing key that we do not have, so it cannot be
         * verified. If we have usable keys of the issuer and the last fetch has
         * succeeded, clear the identity, because anybody can forge a token with
         * an unknown key. Otherwise we may lack the key only because we cannot
         * fetch it. Then return the identity that the token claims, so that the
         * pod can go on renewing its lease.
         */
        if (usable_keys(cluster, sys) && !cluster->has_failed)
            identity[0] = '\0';
        return err;
    }
    return hf_error_set(error, HF_ERR_DENIED,
                        "the token of this pod is refused: its issuer is not "
                        "in the arbiter's setting kubernetes");
}
