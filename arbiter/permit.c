/* SPDX-License-Identifier: Apache-2.0 */
/* Who asks, and may that client make this kind of request? */
#include <string.h>

#include "arbiter/arbiter.h"
#include "arbiter/persons.h"

/* An old etcd can grant a lock twice, and only a fence would notice. */
static bool is_too_risky(const struct arbiter *arbiter,
                         const struct hf_request *request,
                         struct hf_error *error)
{
    const struct hf_class *class;

    if (!arbiter->has_cluster || !arbiter->options->is_unsafe_allowed ||
        request->kind != HF_REQUEST_ACQUIRE)
        return false;
    class = hf_classes_find(&arbiter->classes, request->class_name);
    return class && hf_class_is_risk(class) &&
           hf_error_set(error, HF_ERR_DENIED,
                        "class %s needs correctness and has no fence; upgrade "
                        "etcd, and run the arbiter without --allow-unsafe-etcd",
                        class->name);
}

/* Only the client knows which user of another host it is. */
static uint32_t claimed_uid(const struct hf_request *request)
{
    if (request->kind == HF_REQUEST_ACQUIRE ||
        request->kind == HF_REQUEST_NOT_STARTED)
        return request->in.acquire.holder.uid;
    return request->kind == HF_REQUEST_MIN_HOLD ? request->in.hold.holder.uid
                                                : 0;
}

static enum hf_err check_class(const struct arbiter *arbiter, const char *name,
                               struct hf_error *error)
{
    if (hf_classes_find(&arbiter->classes, name))
        return HF_ERR_OK;
    if (hf_class_check_name(name, error))
        return error->code;
    return hf_error_set(error, HF_ERR_CONFIG,
                        "unknown class \"%s\": the arbiter's policy has none; "
                        "a new %s.yaml there needs lockctl policy apply",
                        name, name);
}

int arbiter_permit(struct arbiter *arbiter, const struct hf_exchange *exchange,
                   struct hf_request *request, struct arbiter_client *client,
                   struct hf_error *error)
{
    const struct policy_document *policy = &arbiter->policy.current;
    const struct hf_peer *peer = exchange->peer;
    char identity[HF_IDENTITY_SIZE];
    bool names_class = hf_request_row(request)->names_class;
    bool is_personal = hf_request_row(request)->sender == HF_SENDER_PERSON;
    int status = arbiter_authenticate(arbiter, exchange, identity, error);

    if (status)
        return status;
    if (arbiter_check_reader(arbiter, identity, request, error))
        return peer->kind == HF_PEER_TCP ? 401 : 403;
    request->caller.sees_all = arbiter_is_operator(peer);
    request->caller.uid =
        peer->kind == HF_PEER_UNIX ? peer->uid : claimed_uid(request);
    if (hf_request_row(request)->sender == HF_SENDER_ROOT &&
        !arbiter_is_operator(peer)) {
        (void)hf_error_set(error, HF_ERR_DENIED,
                           "only root on the arbiter's machine may %s",
                           hf_request_row(request)->meaning);
        return 403;
    }
    if ((names_class || is_personal ||
         request->kind == HF_REQUEST_CLASS_LIST) &&
        arbiter_policy_need(arbiter, error))
        return 503;
    if (names_class && check_class(arbiter, request->class_name, error))
        return 404;
    if (is_too_risky(arbiter, request, error))
        return 403;
    if (peer->kind == HF_PEER_UNIX &&
        (is_personal || hf_classes_have_rules(&arbiter->classes)))
        client->names = arbiter_names(exchange);
    if (is_personal) {
        int refusal = arbiter_oidc_identify(arbiter, exchange, identity,
                                            &client->names, error);

        if (refusal)
            return refusal;
        client->person = arbiter_person(policy->members, policy->member_count,
                                        identity, client->names);
        request->caller.person = client->person;
    }
    client->identity = strdup(identity);
    request->caller.identity = client->identity;
    request->caller.names = client->names ? client->names : client->identity;
    return !client->identity &&
                   hf_error_set(error, HF_ERR_NOMEM, "out of memory")
               ? 503
               : 0;
}
