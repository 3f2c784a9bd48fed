/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a client may send a request; see permit.h. */
#include "arbiter/dispatch/permit.h"

#include <stdio.h>
#include <string.h>

#include "arbiter/config/config.h"
#include "arbiter/identity/identity.h"
#include "base/array.h"
#include "base/host_name.h"

/* Return true, and set `error`, if an ACQUIRE must be refused because the
 * arbiter runs with --allow-unsafe-etcd. That option permits old versions of
 * etcd, which can grant a lock twice. So a lock is refused if its class says
 * both that two holders at once would do damage, and that the guarded resource
 * does not check fencing tokens. */
static bool is_too_risky(const struct arbiter_context *context,
                         const struct hf_classes *classes,
                         const struct hf_request *request,
                         struct hf_error *error)
{
    const struct hf_class *class;

    if (!context->is_on_etcd || !context->options->is_unsafe_allowed ||
        request->kind != HF_REQUEST_ACQUIRE)
        return false;
    class = hf_classes_find(classes, request->class_name);
    return class && hf_class_is_risk(class) &&
           hf_error_set(error, HF_ERR_DENIED,
                        "class %s needs correctness and has no fence; upgrade "
                        "etcd, and run the arbiter without --allow-unsafe-etcd",
                        class->name);
}

/* Return the uid that a client on another host claims to have, or 0 if this
 * kind of request contains no uid. The arbiter cannot verify the claim. */
static uint32_t claimed_uid(const struct hf_request *request)
{
    if (request->kind == HF_REQUEST_ACQUIRE ||
        request->kind == HF_REQUEST_NOT_STARTED)
        return request->in.acquire.holder.uid;
    return 0;
}

/* Views show the host name of a client on the socket like that of a
 * certificate. So only root, who can also issue certificates, may choose it.
 * Another user's choice is kept after the server's name, because the tools in a
 * container recognize its jobs by their host name. */
static void qualify_claimed_host(struct hf_request *request,
                                 const struct hf_peer *peer)
{
    char qualified[2 * HF_HOST_SIZE];
    char *host;

    if (request->kind == HF_REQUEST_ACQUIRE ||
        request->kind == HF_REQUEST_NOT_STARTED)
        host = request->in.acquire.holder.host;
    else if (request->kind == HF_REQUEST_CRON_SYNC)
        host = request->in.cron.host;
    else
        return;
    if (!*host || strcmp(host, peer->host) == 0)
        snprintf(qualified, sizeof(qualified), "%s", peer->host);
    else
        snprintf(qualified, sizeof(qualified), "%s%c%s", peer->host,
                 HF_HOST_SEPARATOR, host);
    snprintf(host, HF_HOST_SIZE, "%.*s", HF_HOST_SIZE - 1, qualified);
}

void permit_mark_other_servers(const struct hf_peer *peer,
                               struct hf_request *request)
{
    struct hf_records *records;

    if (peer->kind != HF_PEER_UNIX || request->answer == HF_ANSWER_FAILED)
        return;
    if (request->kind == HF_REQUEST_LIST || request->kind == HF_REQUEST_SHOW)
        records = &request->out.records;
    else if (request->kind == HF_REQUEST_ACQUIRE)
        records = &request->out.acquire.blockers;
    else
        return;
    for (size_t i = 0; i < records->info_count; i++) {
        const char *host = records->infos[i].who.host;
        const char *separator = strchr(host, HF_HOST_SEPARATOR);
        size_t size = strlen(peer->host);

        if (separator &&
            (separator != host + size || memcmp(host, peer->host, size) != 0))
            records->infos[i].is_foreign = true;
    }
}

static enum hf_err check_class(const struct hf_classes *classes,
                               const char *name, struct hf_error *error)
{
    if (hf_classes_find(classes, name))
        return HF_ERR_OK;
    if (hf_class_check_name(name, error))
        return error->code;
    return hf_error_set(error, HF_ERR_CONFIG,
                        "unknown class \"%s\": the arbiter's policy has none; "
                        "a new %s.yaml there needs lockctl policy apply",
                        name, name);
}

/*
 * Like identity_authenticate, but also accept two kinds of client that have no
 * verified identity. First, a host may ask to enroll; it gets the identity
 * ARBITER_UNENROLLED. Second, a pod whose token cannot be verified may still
 * use its session, so that its job is not killed just because the signing keys
 * of its Kubernetes cluster cannot be fetched. Accepting the pod is safe
 * because a session id contains a signature over the owner's identity and a
 * secret that the owner has chosen. The lock service refuses the request unless
 * the claimed identity and the secret match that signature.
 */
static int authenticate(const struct arbiter_context *context,
                        const struct policy *policy,
                        const struct hf_exchange *exchange,
                        const struct hf_request *request,
                        char identity[HF_IDENTITY_SIZE], struct hf_error *error)
{
    int status =
        identity_authenticate(context, policy, exchange, identity, error);

    if (status != 401)
        return status;
    if (hf_request_row(request)->sender == HF_SENDER_UNKNOWN) {
        memcpy(identity, ARBITER_UNENROLLED, sizeof(ARBITER_UNENROLLED));
        return 0;
    }
    if (exchange->pod.state != HF_POD_UNCHECKED)
        return status;
    /* The pod's token is unverified, so only its session can prove its
     * identity. Refuse every request whose session would not be checked. One
     * such request is a RELEASE without a fencing token, which only cancels a
     * wait. */
    if (!identity_is_proved_by_session(request->kind) ||
        !request->session.id[0] ||
        hf_is_zero(request->secret, HF_SECRET_SIZE) ||
        (request->kind == HF_REQUEST_RELEASE && !request->in.hold.token)) {
        (void)hf_error_set(error, HF_ERR_SUSPENDED,
                           "the arbiter cannot check the token of this pod at "
                           "the moment, so this needs a session with a secret");
        return 503;
    }
    memcpy(identity, exchange->pod.identity, HF_IDENTITY_SIZE);
    return 0;
}

int permit_request(const struct arbiter_context *context,
                   const struct policy *policy,
                   const struct hf_exchange *exchange,
                   struct hf_request *request, struct caller_texts *texts,
                   struct hf_error *error)
{
    const struct policy_document *document = policy_current(policy);
    const struct hf_classes *classes = policy_classes(policy);
    struct arbiter_platform *platform = context->platform;
    const struct hf_peer *peer = exchange->peer;
    char identity[HF_IDENTITY_SIZE];
    bool names_class = hf_request_row(request)->names_class;
    bool is_personal = hf_request_row(request)->sender == HF_SENDER_PERSON;
    int status =
        authenticate(context, policy, exchange, request, identity, error);

    if (status)
        return status;
    if (is_personal && exchange->pod.state != HF_POD_NONE) {
        (void)hf_error_set(error, HF_ERR_DENIED,
                           "%s is a pod, and only an operator may %s", identity,
                           hf_request_row(request)->meaning);
        return 403;
    }
    if (identity_check_reader(document, identity, request, error))
        return peer->kind == HF_PEER_TCP ? 401 : 403;
    request->caller.sees_all = identity_is_root(context, peer);
    request->caller.is_reader =
        arbiter_is_reader(document->members, document->member_count, identity);
    request->caller.uid =
        peer->kind == HF_PEER_UNIX ? peer->uid : claimed_uid(request);
    if (peer->kind == HF_PEER_UNIX && !request->caller.sees_all)
        qualify_claimed_host(request, peer);
    if (hf_request_row(request)->sender == HF_SENDER_ROOT &&
        !identity_is_root(context, peer)) {
        (void)hf_error_set(error, HF_ERR_DENIED,
                           "only root on the arbiter's machine may %s",
                           hf_request_row(request)->meaning);
        return 403;
    }
    if (hf_request_row(request)->sender == HF_SENDER_READER &&
        !request->caller.sees_all && !request->caller.is_reader) {
        (void)hf_error_set(
            error, HF_ERR_DENIED,
            "only root on a server, and the readers, may check a "
            "policy; add %s to the setting readers",
            identity);
        return 403;
    }
    if ((names_class || is_personal || request->kind == HF_REQUEST_CRON_SYNC ||
         request->kind == HF_REQUEST_CLASS_LIST) &&
        policy_require(policy, error))
        return 503;
    if (names_class && check_class(classes, request->class_name, error))
        return 404;
    if (is_too_risky(context, classes, request, error))
        return 403;
    if (peer->kind == HF_PEER_UNIX &&
        (!request->caller.sees_all || is_personal ||
         hf_classes_have_rules(classes)))
        texts->names = platform->ops->unix_names(platform, exchange);
    if (is_personal) {
        int refusal = identity_of_login(context, exchange, identity,
                                        &texts->names, error);

        if (refusal)
            return refusal;
        texts->person = arbiter_person(
            document->members, document->member_count, identity, texts->names);
        request->caller.person = texts->person;
    }
    if (request->kind == HF_REQUEST_CRON_SYNC) {
        struct hf_peer client = identity_certificate(context, policy, exchange);

        request->caller.issued_ms = (int64_t)client.issued * 1000;
        request->caller.is_ephemeral = client.is_ephemeral;
    }
    texts->identity = strdup(identity);
    request->caller.identity = texts->identity;
    request->caller.names = texts->names ? texts->names : texts->identity;
    if (texts->identity)
        return 0;
    (void)hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    return 503;
}
