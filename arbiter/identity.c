/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "arbiter/arbiter.h"
#include "arbiter/net/tls_name.h"
#include "base/utc.h"
#include "base/words.h"
#include "service/names.h"

#define FORWARDED "X-Forwarded-Client-Cert"
#define NOT_AUTHENTICATED                                                      \
    "not authenticated: the arbiter needs a client certificate, "              \
    "or a connection to its Unix socket"

enum { GROUPS_MAX = 256 };

/* A blank separates the names of a client, so it becomes %20. */
static int name_certificate(const char *name, char to[HF_IDENTITY_SIZE])
{
    int size = snprintf(to, HF_IDENTITY_SIZE, "cert:");

    for (; *name && size < HF_IDENTITY_SIZE; name++)
        size += snprintf(to + size, (size_t)(HF_IDENTITY_SIZE - size),
                         strchr(" %", *name) ? "%%%02X" : "%c", *name);
    return size;
}

bool arbiter_identify(const struct hf_peer *peer, char to[HF_IDENTITY_SIZE])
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
            size = name_certificate(peer->name, to);
        break;
    case HF_PEER_TCP:
        size = snprintf(to, HF_IDENTITY_SIZE, ARBITER_ANONYMOUS);
        break;
    }
    /* A name that was cut off could be that of somebody else. */
    return size > 0 && size < HF_IDENTITY_SIZE;
}

bool arbiter_is_certificate_name(const char *name, size_t size)
{
    size_t kind = hf_begins_with(name, "cert:")       ? strlen("cert:")
                  : hf_begins_with(name, "spiffe://") ? strlen("spiffe://")
                                                      : size;

    return kind < size && size < HF_IDENTITY_SIZE &&
           strcspn(name, "* \t\n") >= size;
}

enum hf_err arbiter_check_proxies(const char *list, struct hf_error *error)
{
    while (list && *list) {
        size_t size = strcspn(list, ",");

        if (!arbiter_is_certificate_name(list, size))
            return hf_error_set(error, HF_ERR_CONFIG,
                                "proxies: \"%.*s\" is not the exact name in a "
                                "certificate; use cert:NAME or spiffe://ID",
                                (int)size, list);
        list += size + (list[size] == ',');
    }
    return HF_ERR_OK;
}

/* Returns 0 or 403. `issued` is when its certificate became valid. */
static int check_revoked(const struct arbiter *arbiter, const char *identity,
                         time_t issued, struct hf_error *error)
{
    const struct hf_revocation *revocation =
        policy_document_revocation(&arbiter->policy.current, identity);

    if (!revocation || issued > revocation->at_ms / 1000)
        return 0;
    (void)hf_error_set(
        error, HF_ERR_DENIED,
        "this certificate of %s was revoked at %s; enroll the host again",
        identity, hf_utc_print_ms(revocation->at_ms, 0).text);
    return 403;
}

static int name_forwarded(const struct arbiter *arbiter, const char *header,
                          char to[HF_IDENTITY_SIZE], struct hf_error *error)
{
    struct hf_tls_names names = {NULL};
    enum hf_err err =
        header ? hf_tls_names_forwarded(header, &names) : HF_ERR_DENIED;
    struct hf_peer client = {
        .kind = HF_PEER_TLS, .spiffe = names.spiffe, .name = names.name};
    bool is_named = !err && arbiter_identify(&client, to);
    time_t issued = names.issued;

    hf_tls_names_clear(&names);
    if (is_named)
        return check_revoked(arbiter, to, issued, error);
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

int arbiter_authenticate(const struct arbiter *arbiter,
                         const struct hf_exchange *exchange,
                         char to[HF_IDENTITY_SIZE], struct hf_error *error)
{
    const char *header = hf_http_header(exchange->request, FORWARDED);
    bool is_named = arbiter_identify(exchange->peer, to);

    if (is_named && check_revoked(arbiter, to, exchange->peer->issued, error))
        return 403;
    /* A proxy never acts in its own name: all its clients would share it. */
    if (is_named && hf_word_index(arbiter->options->proxies, ",", to) >= 0)
        return name_forwarded(arbiter, header, to, error);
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

enum hf_err arbiter_check_reader(const struct arbiter *arbiter,
                                 const char *identity,
                                 const struct hf_request *request,
                                 struct hf_error *error)
{
    const struct policy_document *policy = &arbiter->policy.current;
    enum hf_request_kind kind = request->kind;

    /* What the page reads. Each of these leaves out reserved keys. */
    if (strcmp(identity, ARBITER_ANONYMOUS) == 0)
        return kind == HF_REQUEST_LIST || kind == HF_REQUEST_TRAIL ||
                       kind == HF_REQUEST_EXPECT_LIST ||
                       kind == HF_REQUEST_FORCE_LIST ||
                       kind == HF_REQUEST_FREEZE_LIST
                   ? HF_ERR_OK
                   : hf_error_set(error, HF_ERR_DENIED, NOT_AUTHENTICATED);
    /* It can own a session only from before it became a reader. That job keeps
     * its lock. */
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

bool arbiter_is_operator(const struct hf_peer *peer)
{
    return peer->kind == HF_PEER_UNIX &&
           (peer->uid == 0 || peer->uid == geteuid());
}

char *arbiter_names(const struct hf_exchange *exchange)
{
    gid_t groups[GROUPS_MAX];
    char *names = malloc(HF_NAMES_SIZE);

    groups[0] = exchange->peer->gid;
    if (names)
        hf_names_of(
            exchange->peer->uid, groups,
            1 + hf_exchange_groups(exchange, groups + 1, GROUPS_MAX - 1),
            names);
    return names;
}
