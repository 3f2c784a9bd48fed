/* SPDX-License-Identifier: Apache-2.0 */
/* Authenticates the sender of a request; see identity.h. */
#include "arbiter/identity/identity.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arbiter/config/config.h"

#include "base/utc.h"
#include "base/words.h"

#define FORWARDED "X-Forwarded-Client-Cert"
#define NOT_AUTHENTICATED                                                      \
    "not authenticated: the arbiter needs a client certificate, "              \
    "or a connection to its Unix socket"

/* How often the token of a pod is verified again on the same connection. An
 * expired token may therefore be accepted for this much longer. */
#define POD_CHECK_EVERY hf_duration_ms(10000)

enum { NAMES_BYTES_MAX = 512 * 1024 };

/* Write the identity "cert:NAME". Blanks and '%' in NAME are percent-encoded,
 * because the identity is later put into a blank-separated list of the client's
 * names. Returns the length, like snprintf. */
static int format_certificate_identity(const char *name,
                                       char to[HF_IDENTITY_SIZE])
{
    int size = snprintf(to, HF_IDENTITY_SIZE, "cert:");

    for (; *name && size < HF_IDENTITY_SIZE; name++)
        size += snprintf(to + size, (size_t)(HF_IDENTITY_SIZE - size),
                         strchr(" %", *name) ? "%%%02X" : "%c", *name);
    return size;
}

bool identity_of_peer(const struct hf_peer *peer, char to[HF_IDENTITY_SIZE])
{
    int size = -1;

    switch (peer->kind) {
    case HF_PEER_UNIX:
        if (peer->uid != (uid_t)-1)
            size = snprintf(to, HF_IDENTITY_SIZE, "unix:%u", peer->uid);
        break;
    case HF_PEER_TLS:
        if (peer->spiffe)
            size = snprintf(to, HF_IDENTITY_SIZE, "%s", peer->spiffe);
        else if (peer->name)
            size = format_certificate_identity(peer->name, to);
        break;
    case HF_PEER_TCP:
        size = snprintf(to, HF_IDENTITY_SIZE, ARBITER_ANONYMOUS);
        break;
    }
    /* Refuse a truncated name, because it could equal the name of another
     * client. */
    return size > 0 && size < HF_IDENTITY_SIZE;
}

static bool lacks_certificate(const struct hf_peer *peer)
{
    return peer->kind == HF_PEER_TLS && !peer->expires && !peer->name &&
           !peer->spiffe;
}

enum hf_err identity_read_pod_token(const struct arbiter_context *context,
                                    const struct policy_document *policy,
                                    struct hf_exchange *exchange,
                                    struct hf_error *error)
{
    struct arbiter_platform *platform = context->platform;
    struct hf_pod_token *pod = &exchange->pod;
    const char *header = NULL;
    enum hf_err err;
    uint64_t hash;

    if (arbiter_access_admits_pods(policy_access(context, policy)) &&
        lacks_certificate(exchange->peer))
        header = hf_http_header(exchange->request, "Authorization");
    if (!header) {
        pod->state = HF_POD_NONE;
        return HF_ERR_OK;
    }
    hash = hf_siphash(context->hash_key, header, strlen(header));
    if (pod->state == HF_POD_VERIFIED && pod->hash == hash &&
        !hf_time_reached(pod->check_at, context->now))
        return HF_ERR_OK;
    pod->hash = hash;
    pod->check_at = hf_time_add(context->now, POD_CHECK_EVERY);
    err = platform->ops->verify_pod(platform, header, pod->identity, error);
    if (!err)
        pod->state = HF_POD_VERIFIED;
    else if (err == HF_ERR_SUSPENDED && pod->identity[0])
        pod->state = HF_POD_UNCHECKED;
    else
        pod->state = HF_POD_NONE;
    return err;
}

bool identity_is_proved_by_session(enum hf_request_kind kind)
{
    return kind == HF_REQUEST_RENEW || kind == HF_REQUEST_RELEASE ||
           kind == HF_REQUEST_SESSION_CLOSE;
}

bool identity_is_unenrolled(const struct hf_exchange *exchange)
{
    return lacks_certificate(exchange->peer) &&
           exchange->pod.state != HF_POD_VERIFIED;
}

/* Return 403 if a revocation covers the certificate of `identity` that became
 * valid at `issued`, and 0 otherwise. */
static int check_revoked(const struct policy *policy, const char *identity,
                         time_t issued, struct hf_error *error)
{
    struct hf_revocation revocation;

    if (!revocations_find(policy_revocations(policy), identity, &revocation) ||
        issued > revocation.at_ms / 1000)
        return 0;
    (void)hf_error_set(
        error, HF_ERR_DENIED, "this certificate of %s was revoked at %s%s",
        identity, hf_utc_print_ms(revocation.at_ms, 0).text,
        revocation.is_replacement ? ", when that name was enrolled anew; use "
                                    "the new credentials, or another name"
                                  : "; enroll the host again (see lockctl "
                                    "join-token create --replace)");
    return 403;
}

static int authenticate_forwarded(const struct arbiter_context *context,
                                  const struct policy *policy,
                                  const char *header, char to[HF_IDENTITY_SIZE],
                                  struct hf_error *error)
{
    struct arbiter_platform *platform = context->platform;
    struct hf_peer client;
    enum hf_err err =
        header ? platform->ops->read_forwarded(platform, header, to, &client)
               : HF_ERR_DENIED;

    if (!err)
        return check_revoked(policy, to, client.issued, error);
    if (err == HF_ERR_NOMEM) {
        (void)hf_error_set(error, err, "out of memory");
        return 503;
    }
    if (err == HF_ERR_USAGE) {
        (void)hf_error_set(
            error, err,
            FORWARDED " must have one certificate and no other details; in "
                      "Envoy use SANITIZE_SET with \"cert: true\" alone");
        return 400;
    }
    (void)hf_error_set(error, HF_ERR_DENIED,
                       "not authenticated: the proxy has forwarded no valid "
                       "client certificate");
    return 401;
}

int identity_authenticate(const struct arbiter_context *context,
                          const struct policy *policy,
                          const struct hf_exchange *exchange,
                          char to[HF_IDENTITY_SIZE], struct hf_error *error)
{
    const char *header = hf_http_header(exchange->request, FORWARDED);
    bool is_named = identity_of_peer(exchange->peer, to);

    if (exchange->pod.state == HF_POD_VERIFIED && !header) {
        memcpy(to, exchange->pod.identity, HF_IDENTITY_SIZE);
        return 0;
    }
    if (is_named && check_revoked(policy, to, exchange->peer->issued, error))
        return 403;
    /* A proxy must always forward the identity of its client. If it could use
     * its own identity, all its clients would share that identity. */
    if (is_named &&
        hf_word_index(policy_access(context, policy_current(policy))->proxies,
                      ",", to) >= 0)
        return authenticate_forwarded(context, policy, header, to, error);
    if (header) {
        (void)hf_error_set(
            error, HF_ERR_DENIED,
            "%s may not send " FORWARDED
            ": it is not in the setting \"proxies\" of the arbiter",
            is_named ? to : "a client without a name");
        return 400;
    }
    if (is_named)
        return 0;
    (void)hf_error_set(error, HF_ERR_DENIED, NOT_AUTHENTICATED);
    return 401;
}

const char *identity_forwarded(const struct hf_exchange *exchange)
{
    return hf_http_header(exchange->request, FORWARDED);
}

struct hf_peer identity_certificate(const struct arbiter_context *context,
                                    const struct policy *policy,
                                    const struct hf_exchange *exchange)
{
    struct arbiter_platform *platform = context->platform;
    const char *header = identity_forwarded(exchange);
    struct hf_peer client = *exchange->peer;
    char identity[HF_IDENTITY_SIZE];
    struct hf_error error;

    if (header &&
        (identity_authenticate(context, policy, exchange, identity, &error) ||
         platform->ops->read_forwarded(platform, header, identity, &client)))
        return (struct hf_peer){.expires = 0};
    return client;
}

time_t identity_expiry(const struct arbiter_context *context,
                       const struct policy *policy,
                       const struct hf_exchange *exchange)
{
    struct hf_peer client = identity_certificate(context, policy, exchange);

    return hf_is_short_lived(client.issued, client.expires) ? 0
                                                            : client.expires;
}

int identity_of_login(const struct arbiter_context *context,
                      const struct hf_exchange *exchange,
                      char identity[HF_IDENTITY_SIZE], char **names,
                      struct hf_error *error)
{
    struct arbiter_platform *platform = context->platform;
    const char *header = hf_http_header(exchange->request, "Authorization");
    struct hf_buf found = HF_BUF_INIT(NAMES_BYTES_MAX);
    enum hf_err err;

    if (!header)
        return 0;
    err =
        platform->ops->verify_login(platform, header, identity, &found, error);
    if (!err && found.failed)
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (err) {
        hf_buf_clear(&found);
        return err == HF_ERR_DENIED ? 401 : 503;
    }
    free(*names);
    *names = hf_buf_take(&found);
    return 0;
}

enum hf_err identity_check_reader(const struct policy_document *policy,
                                  const char *identity,
                                  const struct hf_request *request,
                                  struct hf_error *error)
{
    enum hf_request_kind kind = request->kind;

    /* Anonymous clients may send only the requests that the web page needs. The
     * answers to these requests omit the keys that a lock class restricts to
     * certain identities. */
    if (strcmp(identity, ARBITER_ANONYMOUS) == 0) {
        if (kind == HF_REQUEST_LIST || kind == HF_REQUEST_TRAIL ||
            kind == HF_REQUEST_JOB_LIST || kind == HF_REQUEST_CRON_HOSTS ||
            kind == HF_REQUEST_OUTPUT_SHOW || kind == HF_REQUEST_FORCE_LIST ||
            kind == HF_REQUEST_FREEZE_LIST)
            return HF_ERR_OK;
        return hf_error_set(error, HF_ERR_DENIED, NOT_AUTHENTICATED);
    }
    /*
     * A reader (an identity in the setting "readers") may send every request
     * that does not write, which includes renewals. It may also release a key
     * and close a session. Readers cannot open sessions, so any session that a
     * reader has was opened before the identity was made a reader. The job of
     * that session should be able to keep its lock and end normally.
     */
    if (hf_request_row(request)->effect != HF_EFFECT_WRITES ||
        kind == HF_REQUEST_RELEASE || kind == HF_REQUEST_SESSION_CLOSE ||
        !arbiter_is_reader(policy->members, policy->member_count, identity))
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_DENIED,
        "%s is among the readers of the arbiter, and can change "
        "nothing",
        identity);
}

bool identity_is_root(const struct arbiter_context *context,
                      const struct hf_peer *peer)
{
    return peer->kind == HF_PEER_UNIX &&
           (peer->uid == 0 || peer->uid == context->platform->uid);
}
