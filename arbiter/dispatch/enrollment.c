/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Join tokens, and the enrollment and renewal of hosts; see enrollment.h.
 *
 * A host enrolls by presenting a join token and gets a client certificate in
 * return.
 */
#include "arbiter/dispatch/enrollment.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "arbiter/config/config.h"
#include "arbiter/identity/identity.h"
#include "base/hex.h"

/* The lifetime of a host's certificate. Hosts renew daily, so a host can be
 * switched off for almost this long without losing its enrollment. */
#define CERTIFICATE_LASTS_MS (HF_HOST_DAYS_RENEWED * INT64_C(86400000))
/*
 * The first certificate of a name is backdated by this much, for arbiters whose
 * clocks are behind. Backdating cannot make a certificate escape a revocation,
 * because a revocation covers all of the host's certificates whose validity
 * began before the time of the revocation.
 */
#define BACKDATE_MS INT64_C(300000)

bool enrollment_handles(const struct hf_request *request)
{
    return request->kind >= HF_REQUEST_JOIN_TOKEN_CREATE &&
           request->kind <= HF_REQUEST_HOST_LIST;
}

/* Return the wall-clock time rounded down to a second, which is the resolution
 * of the dates in a certificate. */
static int64_t whole_second_ms(const struct dispatcher *dispatcher)
{
    return dispatcher->context->wall.ns / 1000000000 * 1000;
}

/* Return when the certificates of this host name were last revoked, or 0 if no
 * revocation is in force. */
static int64_t revoked_ms(const struct dispatcher *dispatcher, const char *name)
{
    struct hf_revocation revocation;
    char identity[HF_IDENTITY_SIZE];

    snprintf(identity, sizeof(identity), "cert:%s", name);
    if (!revocations_find(policy_revocations(dispatcher->policy), identity,
                          &revocation) ||
        revocation_has_ended(&revocation, whole_second_ms(dispatcher)))
        return 0;
    return revocation.at_ms;
}

/* ---- names that no join token gets --------------------------------------- */

/* Does `name` occur as a host or user name in this list of addresses, URLs or
 * identities? */
static bool is_mentioned(const char *list, const char *name)
{
    while (list && *list) {
        size_t size = strcspn(list, ",:/");

        if (size == strlen(name) && strncasecmp(list, name, size) == 0)
            return true;
        list += size + (list[size] != '\0');
    }
    return false;
}

/* Is this the name of a server, a proxy or an etcd user? No join token may
 * enroll such a name, because the enrolled host could pose as that server,
 * proxy or user. For example, if etcd trusted the arbiter's CA, etcd would
 * treat the name in the host's certificate as a user name. */
static bool is_name_of_server(const struct arbiter_context *context,
                              const struct policy_document *policy,
                              const char *name)
{
    const struct arbiter_options *options = context->options;
    const char *const lists[] = {options->address,
                                 options->arbiters,
                                 options->store,
                                 context->platform->servers,
                                 policy_access(context, policy)->proxies,
                                 options->etcd_user,
                                 "root,localhost"};

    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        /* Skip the path of a SQLite store, whose components are not server
         * names. */
        if (lists[i] && strncmp(lists[i], "sqlite:", strlen("sqlite:")) != 0 &&
            is_mentioned(lists[i], name))
            return true;
    }
    for (size_t i = 0; i < HF_CLUSTERS_MAX; i++) {
        if (is_mentioned(options->stores[i], name))
            return true;
    }
    return false;
}

static bool has_special_rights(const struct policy_document *policy,
                               const char *name)
{
    char identity[HF_IDENTITY_SIZE];

    snprintf(identity, sizeof(identity), "cert:%s", name);
    for (size_t i = 0; i < policy->member_count; i++) {
        if (strcasecmp(policy->members[i].identity, identity) == 0)
            return true;
    }
    for (size_t i = 0; i < policy->class_count; i++) {
        if (hf_names_match(policy->classes[i].operators, identity))
            return true;
    }
    return false;
}

static bool is_reserved(const struct dispatcher *dispatcher, const char *name)
{
    return is_name_of_server(dispatcher->context,
                             policy_current(dispatcher->policy), name) ||
           has_special_rights(policy_current(dispatcher->policy), name);
}

/* ---- the input ----------------------------------------------------------- */

/* Compute the hash and the id of a join token from its secret. */
static enum hf_err identify_token(const struct dispatcher *dispatcher,
                                  struct hf_enrollment_in *in,
                                  struct hf_error *error)
{
    const struct arbiter_ca_ops *ca = dispatcher->context->platform->ca;

    if (!ca)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "join tokens need an arbiter that listens on https "
                            "with its own CA; see arbiter(8)");
    if (!ca->hash(in->secret, sizeof(in->secret), in->token.hash))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    hf_hex(in->token.hash, HF_JOIN_ID_SIZE / 2, in->token.id);
    return HF_ERR_OK;
}

static bool is_name_pattern(const char *names)
{
    char example[HF_HOST_NAME_SIZE];
    size_t size = strlen(names);

    memcpy(example, names, sizeof(example));
    if (size && example[size - 1] == '*')
        example[size - 1] = 'x';
    return hf_is_lower_host_name(example);
}

static enum hf_err prepare_token(const struct dispatcher *dispatcher,
                                 struct hf_enrollment_in *in,
                                 struct hf_error *error)
{
    if (in->token.replaces &&
        (!hf_is_lower_host_name(in->token.names) || in->token.uses != 1))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "a token that replaces a host has one use, and is for one exact "
            "name in lower case; give that name with --names");
    if (in->token.replaces && is_reserved(dispatcher, in->token.names))
        return hf_error_set(error, HF_ERR_DENIED,
                            "the name %s is reserved, so no join token can "
                            "enroll it; use arbiter enroll",
                            in->token.names);
    if (!is_name_pattern(in->token.names))
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%s\" is not a host name in lower case, or the "
                            "start of such names followed by *",
                            in->token.names);
    if (in->token.uses < 1 || in->token.uses > HF_JOIN_USES_MAX ||
        in->ttl_ms < 1000 || in->ttl_ms > HF_JOIN_TTL_MAX_MS)
        return hf_error_set(error, HF_ERR_USAGE,
                            "a join token has 1 to %d uses, and lasts from 1 s "
                            "to 365 days",
                            HF_JOIN_USES_MAX);
    if (context_random(dispatcher->context, in->secret, sizeof(in->secret),
                       error))
        return error->code;
    return identify_token(dispatcher, in, error);
}

static enum hf_err prepare_enrollment(const struct dispatcher *dispatcher,
                                      struct hf_enrollment_in *in,
                                      struct hf_error *error)
{
    const char *name = in->host.name;

    if (!hf_is_lower_host_name(name))
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%s\" cannot be the name of a host: use 1 to 64 "
                            "small letters, digits, dots and dashes",
                            name);
    if (identify_token(dispatcher, in, error))
        return error->code;
    in->is_name_reserved = is_reserved(dispatcher, name);
    in->is_key_valid =
        dispatcher->context->platform->ca->is_public_key(in->host.public_key);
    in->revoked_ms = revoked_ms(dispatcher, name);
    memcpy(in->host.token, in->token.id, sizeof(in->host.token));
    in->host.issued_ms = whole_second_ms(dispatcher) - BACKDATE_MS;
    in->host.expires_ms = whole_second_ms(dispatcher) + CERTIFICATE_LASTS_MS;
    return HF_ERR_OK;
}

/*
 * Set the name and the dates in `host` to those of the client's certificate.
 * The error NOT_HELD means that this arbiter does not renew that certificate,
 * because it does not name a host, or is not from the built-in CA.
 *
 * An arbiter that uses the built-in CA trusts no other, so the handshake of a
 * direct client proves the issuer. A proxy may trust other CAs too, so the
 * signature of a forwarded certificate is verified here.
 */
static enum hf_err read_certificate(const struct dispatcher *dispatcher,
                                    const struct hf_exchange *exchange,
                                    struct hf_host *host,
                                    struct hf_error *error)
{
    struct arbiter_platform *platform = dispatcher->context->platform;
    const char *forwarded = identity_forwarded(exchange);
    const struct hf_peer *peer = exchange->peer;

    /* This also replaces the public key that the request names. Otherwise a
     * proxy could get a host's name certified for a key of its own. */
    if (platform->ca && forwarded)
        return platform->ca->read_forwarded_host(platform, forwarded, host,
                                                 error);
    if (!platform->ca || !peer->name || peer->spiffe ||
        !hf_is_host_name(peer->name))
        return hf_error_set(error, HF_ERR_NOT_HELD,
                            "the certificate is not from the built-in CA");
    snprintf(host->name, sizeof(host->name), "%s", peer->name);
    host->issued_ms = (int64_t)peer->issued * 1000;
    host->expires_ms = (int64_t)peer->expires * 1000;
    host->is_ephemeral = peer->is_ephemeral;
    return HF_ERR_OK;
}

/*
 * Prepare a HOST_RENEW. A revocation covers the certificates whose validity
 * began before it, and the new certificate gets the same start time as the old
 * one. So every revocation that covers the old certificate also covers the new
 * one, even a revocation that has not reached this arbiter yet.
 */
static enum hf_err prepare_renewal(const struct dispatcher *dispatcher,
                                   struct hf_enrollment_in *in,
                                   struct hf_error *error)
{
    int64_t expires_ms = in->host.expires_ms;

    /* The certificate may have expired since the connection was opened. */
    if (expires_ms <= whole_second_ms(dispatcher))
        return hf_error_set(error, HF_ERR_DENIED,
                            "the certificate has expired; enroll the host "
                            "again");
    in->host.expires_ms =
        MAX(expires_ms, whole_second_ms(dispatcher) + CERTIFICATE_LASTS_MS);
    in->revoked_ms = revoked_ms(dispatcher, in->host.name);
    in->is_key_valid =
        dispatcher->context->platform->ca->is_public_key(in->host.public_key);
    return HF_ERR_OK;
}

static enum hf_err prepare_record(const struct dispatcher *dispatcher,
                                  struct hf_enrollment_in *in,
                                  struct hf_error *error)
{
    if (!hf_is_host_name(in->host.name) || in->host.issued_ms <= 0 ||
        in->host.expires_ms <= in->host.issued_ms)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "this is not the name and the lifetime of a certificate");
    /* Nobody could use the name until that certificate begins. */
    if (in->host.issued_ms > whole_second_ms(dispatcher) + BACKDATE_MS)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "the certificate is not valid yet; check the clock");
    in->revoked_ms = revoked_ms(dispatcher, in->host.name);
    return HF_ERR_OK;
}

static enum hf_err prepare_input(const struct dispatcher *dispatcher,
                                 struct pending_request *pending,
                                 struct hf_error *error)
{
    struct hf_request *request = pending->box.request;
    struct hf_enrollment_in *in = &request->in.enrollment;

    /* Fail if no policy is in force, because the policy says which host names
     * are reserved or revoked. */
    if (policy_require(dispatcher->policy, error))
        return error->code;
    if (request->kind == HF_REQUEST_JOIN_TOKEN_CREATE)
        return prepare_token(dispatcher, in, error);
    if (request->kind == HF_REQUEST_HOST_ENROLL)
        return prepare_enrollment(dispatcher, in, error);
    if (request->kind == HF_REQUEST_HOST_RENEW)
        return prepare_renewal(dispatcher, in, error);
    if (request->kind == HF_REQUEST_HOST_RECORD)
        return prepare_record(dispatcher, in, error);
    return HF_ERR_OK;
}

void enrollment_begin(struct dispatcher *dispatcher,
                      struct pending_request *pending)
{
    struct shard *shards = dispatcher->shards->at;
    struct hf_request *request = pending->box.request;
    enum hf_err err = HF_ERR_OK;
    struct hf_error error;

    if (request->kind == HF_REQUEST_HOST_RENEW)
        err = read_certificate(dispatcher, pending->exchange,
                               &request->in.enrollment.host, &error);
    if (err == HF_ERR_NOT_HELD) {
        pending_reply(dispatcher, pending, 0);
        pending_free(dispatcher, pending);
    } else if (err || prepare_input(dispatcher, pending, &error)) {
        pending_refuse(dispatcher, pending, 0, &error);
        pending_free(dispatcher, pending);
    } else {
        /* The records of hosts and join tokens are in the cluster that also
         * stores the policy. */
        pending->shard = &shards[policy_home(dispatcher->policy) - shards];
        pending_submit(dispatcher, pending);
    }
}

/* ---- the answer ---------------------------------------------------------- */

static void mark_revoked(const struct dispatcher *dispatcher,
                         struct hf_enrollment_out *out)
{
    for (size_t i = 0; i < out->host_count; i++) {
        struct hf_host *host = &out->hosts[i];

        if (host->issued_ms <= revoked_ms(dispatcher, host->name))
            host->state = HF_ENROLLMENT_REVOKED;
    }
}

bool enrollment_continue(struct dispatcher *dispatcher,
                         struct pending_request *pending)
{
    struct hf_request *request = pending->box.request;

    if (request->answer != HF_ANSWER_DONE ||
        !request->out.enrollment.replaces || request->in.enrollment.dry_run ||
        pending->is_revoking)
        return false;
    pending->is_revoking = true;
    policy_revoke_earlier(dispatcher->policy, request);
    return true;
}

void enrollment_finish(const struct dispatcher *dispatcher,
                       struct hf_request *request)
{
    struct arbiter_platform *platform = dispatcher->context->platform;
    struct hf_enrollment_out *out = &request->out.enrollment;
    enum hf_err err = HF_ERR_OK;

    if (request->answer != HF_ANSWER_DONE || request->in.enrollment.dry_run)
        return;
    if (out->host.name[0] &&
        out->host.issued_ms <= revoked_ms(dispatcher, out->host.name))
        err = hf_error_set(&request->error, HF_ERR_DENIED,
                           "%s has meanwhile been revoked or enrolled anew; "
                           "see lockctl host ls",
                           out->host.name);
    else if (request->kind == HF_REQUEST_HOST_LIST)
        mark_revoked(dispatcher, out);
    else if (request->kind == HF_REQUEST_JOIN_TOKEN_CREATE)
        err = platform->ca->print_join_token(platform,
                                             request->in.enrollment.secret,
                                             out->line, &request->error);
    else if (request->kind == HF_REQUEST_HOST_ENROLL ||
             request->kind == HF_REQUEST_HOST_RENEW)
        err = platform->ca->sign(platform, out, &request->error);
    if (err)
        request->answer = HF_ANSWER_FAILED;
}
