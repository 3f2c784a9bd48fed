/* SPDX-License-Identifier: Apache-2.0 */
/* Creates, submits, answers and frees pending requests; see pending.h. */
#include "arbiter/dispatch/pending.h"

#include <stdlib.h>
#include <string.h>

#include "api/wire.h"

struct pending_request *pending_new(struct dispatcher *dispatcher)
{
    struct pending_request *pending = calloc(1, sizeof(*pending));
    struct hf_request *request = calloc(1, sizeof(*request));

    if (!pending || !request ||
        hf_timers_reserve(&dispatcher->timers, dispatcher->count + 1)) {
        free(pending);
        free(request);
        return NULL;
    }
    pending->box.request = request;
    request->box = &pending->box;
    pending->next = dispatcher->all;
    pending->link = &dispatcher->all;
    if (pending->next)
        pending->next->link = &pending->next;
    dispatcher->all = pending;
    dispatcher->count++;
    return pending;
}

void pending_free(struct dispatcher *dispatcher,
                  struct pending_request *pending)
{
    admission_end(dispatcher->admission, pending->ticket);
    if (pending->name)
        (void)hf_table_remove(&dispatcher->acquires, pending->name);
    hf_timers_set(&dispatcher->timers, &pending->timer, HF_TIME_NEVER);
    dispatcher->count--;
    *pending->link = pending->next;
    if (pending->next)
        pending->next->link = pending->link;
    if (pending->box.request)
        hf_wire_clear(pending->box.request);
    free(pending->box.request);
    free(pending->box.packed);
    if (pending->listed)
        hf_request_clear(pending->listed);
    free(pending->listed);
    free(pending->caller.identity);
    free(pending->caller.person);
    free(pending->caller.names);
    free(pending->asked);
    free(pending);
}

/*
 * If the request would give its identity more jobs than it may have, delete the
 * record of an old one. If out of memory, that record expires in the end.
 */
static void make_room_for_job(struct dispatcher *dispatcher,
                              struct pending_request *from)
{
    char key[HF_KEY_SIZE];
    const struct shard *shard = admission_make_room(
        dispatcher->admission, from->ticket, from->box.request, key);
    struct pending_request *pending = shard ? pending_new(dispatcher) : NULL;
    struct hf_request *request;

    if (!pending)
        return;
    pending->shard = &dispatcher->shards->at[shard - dispatcher->shards->at];
    request = pending->box.request;
    request->kind = HF_REQUEST_FORGET;
    request->caller =
        (struct hf_caller){.sees_all = true, .identity = "arbiter"};
    request->in.forget.evicts = true;
    memcpy(request->key, key, strlen(key) + 1);
    pending_submit(dispatcher, pending);
}

bool pending_admit(struct dispatcher *dispatcher,
                   struct pending_request *pending)
{
    struct hf_error error;

    if (!admission_check(dispatcher->admission, pending->ticket,
                         dispatcher->count, pending->box.request, &error)) {
        make_room_for_job(dispatcher, pending);
        admission_limit_withdrawal(dispatcher->admission, pending->ticket,
                                   pending->box.request);
        return true;
    }
    pending_refuse(dispatcher, pending, 0, &error);
    pending_free(dispatcher, pending);
    return false;
}

void pending_submit(struct dispatcher *dispatcher,
                    struct pending_request *pending)
{
    hf_service_submit(pending->shard->service, pending->box.request,
                      dispatcher->context->now, dispatcher->context->wall);
}

void pending_cancel(struct dispatcher *dispatcher,
                    struct pending_request *pending)
{
    hf_service_cancel(pending->shard->service, pending->box.request,
                      dispatcher->context->now, dispatcher->context->wall);
}

/* Create a follow-up request on behalf of the client of `from`; see
 * pending_submit_for. Returns NULL if out of memory. */
static struct pending_request *
new_follow_up(struct dispatcher *dispatcher, struct pending_request *from,
              enum hf_request_kind kind, const struct hf_session_ref *session)
{
    char *identity = strdup(from->caller.identity);
    struct pending_request *pending = identity ? pending_new(dispatcher) : NULL;
    const struct hf_request *asked = from->box.request;
    struct hf_request *request;

    if (!pending) {
        free(identity);
        return NULL;
    }
    pending->shard = from->shard;
    pending->caller.identity = identity;
    request = pending->box.request;
    request->caller.identity = request->caller.names = identity;
    if (from->ticket) {
        pending->ticket = from->ticket;
        admission_bind(pending->ticket, request);
        from->ticket = NULL;
    }
    request->kind = kind;
    request->caller.uid = asked->caller.uid;
    request->session = *session;
    memcpy(request->secret, asked->secret, sizeof(request->secret));
    if (kind == HF_REQUEST_RELEASE) {
        memcpy(request->key, asked->key, sizeof(request->key));
        memcpy(request->in.hold.grant, asked->out.acquire.grant,
               sizeof(request->in.hold.grant));
        request->in.hold.mode = asked->in.acquire.mode;
        request->in.hold.token = asked->out.acquire.token;
        /* The client never learned of the grant, so give its period back. */
        if (asked->in.acquire.run.period_ms)
            request->in.hold.result.ending = HF_ENDING_NOT_STARTED;
    }
    return pending;
}

void pending_submit_for(struct dispatcher *dispatcher,
                        struct pending_request *from, enum hf_request_kind kind,
                        const struct hf_session_ref *session)
{
    struct pending_request *pending =
        new_follow_up(dispatcher, from, kind, session);

    if (pending)
        pending_submit(dispatcher, pending);
}

void pending_take_back(struct dispatcher *dispatcher,
                       struct pending_request *from,
                       const struct hf_session_ref *session,
                       bool unless_adopted)
{
    struct pending_request *pending =
        new_follow_up(dispatcher, from, HF_REQUEST_SESSION_CLOSE, session);
    struct hf_request *close;

    if (!pending)
        return;
    close = pending->box.request;
    close->in.close.is_take_back = true;
    close->in.close.unless_adopted = unless_adopted;
    pending_submit(dispatcher, pending);
}

static struct hf_exchange *detach_exchange(struct pending_request *pending)
{
    struct hf_exchange *exchange = pending->exchange;

    pending->exchange = NULL;
    exchange->pending = NULL;
    return exchange;
}

/* Is this the refusal of a store that has no epoch? To an arbiter with a wrong
 * prefix or wrong addresses of etcd, its store looks just like that. */
static bool is_from_empty_store(const struct dispatcher *dispatcher,
                                const struct pending_request *pending,
                                const struct hf_error *error)
{
    const struct shard *shard =
        pending->shard ? pending->shard : policy_home(dispatcher->policy);

    return error->code == HF_ERR_SEALED && !probe_report(shard->probe)->epoch;
}

void pending_reply(struct dispatcher *dispatcher,
                   struct pending_request *pending, int status)
{
    struct hf_request *request = pending->box.request;
    struct hf_session_ref session = request->session;

    /* If the arbiter has opened a session for this request, put the session
     * into the answer only if the key was granted. Without a grant the client
     * has no use for the session. */
    if (pending->has_own_session && request->answer != HF_ANSWER_GRANTED)
        memset(&request->session, 0, sizeof(request->session));
    if (request->answer == HF_ANSWER_FAILED)
        request->is_foreign |=
            is_from_empty_store(dispatcher, pending, &request->error);
    permit_mark_other_servers(pending->exchange->peer, request);
    reply_answer(dispatcher->replier, detach_exchange(pending), status,
                 request);
    request->session = session;
}

void pending_refuse(struct dispatcher *dispatcher,
                    struct pending_request *pending, int status,
                    const struct hf_error *error)
{
    struct hf_exchange *exchange = detach_exchange(pending);

    if (is_from_empty_store(dispatcher, pending, error)) {
        const struct hf_request failed = {.kind = pending->box.request->kind,
                                          .answer = HF_ANSWER_FAILED,
                                          .is_foreign = true,
                                          .error = *error};

        reply_answer(dispatcher->replier, exchange, status, &failed);
    } else {
        reply_error(dispatcher->replier, exchange, status, error);
    }
}

void pending_refuse_unsettled(struct dispatcher *dispatcher,
                              struct pending_request *pending,
                              const struct hf_error *error)
{
    struct hf_request failed = {.kind = HF_REQUEST_ACQUIRE,
                                .answer = HF_ANSWER_FAILED,
                                .unsettled = true,
                                .error = *error};

    reply_answer(dispatcher->replier, detach_exchange(pending), 0, &failed);
}
