/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Passes requests to the shards, and their answers to the clients; see
 * dispatch.h.
 *
 * An exchange is an HTTP request that is waiting for its answer.
 */
#include "arbiter/dispatch/dispatch.h"

#include <stdlib.h>
#include <string.h>

#include "api/epochs.h"
#include "api/wire.h"
#include "arbiter/config/config.h"
#include "arbiter/dispatch/acquire.h"
#include "arbiter/dispatch/enrollment.h"
#include "arbiter/dispatch/route.h"
#include "arbiter/identity/identity.h"
#include "base/hex.h"

struct dispatcher *dispatch_new(const struct dispatch_modules *modules)
{
    struct dispatcher *dispatcher = calloc(1, sizeof(*dispatcher));

    if (!dispatcher)
        return NULL;
    dispatcher->context = modules->context;
    dispatcher->admission = modules->admission;
    dispatcher->policy = modules->policy;
    dispatcher->shards = modules->shards;
    dispatcher->replier = modules->replier;
    return dispatcher;
}

void dispatch_free(struct dispatcher *dispatcher)
{
    if (!dispatcher)
        return;
    while (dispatcher->all)
        pending_free(dispatcher, dispatcher->all);
    hf_timers_clear(&dispatcher->timers);
    hf_table_clear(&dispatcher->acquires);
    free(dispatcher);
}

size_t dispatch_count(const struct dispatcher *dispatcher)
{
    return dispatcher->count;
}

/* ---- requests ------------------------------------------------------------ */

/*
 * Some requests are answered from this arbiter's copy of the lock classes. Fail
 * such a request if we have lost contact with etcd, because the copy may then
 * be outdated. To answer that a class does not exist, we must have read the
 * classes in the last seconds. To describe or list classes, contact with
 * any cluster is enough: outdated rules in such an answer do no harm, because
 * every grant checks the rules again.
 */
static enum hf_err check_contact(const struct dispatcher *dispatcher,
                                 const struct hf_request *request,
                                 struct hf_error *error)
{
    const struct shard_list *shards = dispatcher->shards;
    struct hf_time now = dispatcher->context->now;

    if (hf_request_row(request)->names_class &&
        !hf_classes_find(policy_classes(dispatcher->policy),
                         request->class_name))
        return policy_check_fresh(dispatcher->policy, error);
    if (request->kind != HF_REQUEST_DESCRIBE &&
        request->kind != HF_REQUEST_CLASS_LIST)
        return HF_ERR_OK;
    for (size_t i = 0; i < shards->count; i++) {
        if (!shard_check_contact(&shards->at[i], now, error))
            return HF_ERR_OK;
    }
    return error->code;
}

/*
 * Return true, and set `error`, if a host asks an arbiter that has never had a
 * store in use. Its settings may be wrong, so it must not tell the host that
 * nobody holds a key, or that no job has failed. It may still show its epoch.
 */
static bool asks_unused_store(const struct dispatcher *dispatcher,
                              const struct pending_request *pending,
                              struct hf_error *error)
{
    return pending->exchange->peer->kind == HF_PEER_TLS &&
           pending->box.request->kind != HF_REQUEST_EPOCH_SHOW &&
           !probe_report(policy_home(dispatcher->policy)->probe)->epoch &&
           policy_require(dispatcher->policy, error) == HF_ERR_SEALED;
}

/*
 * Refuse a request whose host has seen a higher epoch of the shard's store.
 * Our epoch may just be a few seconds old, so the error is one that clients
 * retry. It does not let a job run without its lock.
 */
static enum hf_err check_host_epoch(const struct pending_request *pending,
                                    struct hf_error *error)
{
    const char *header =
        hf_http_header(pending->exchange->request, HF_EPOCHS_HEADER);
    struct probe *probe = pending->shard->probe;
    const struct probe_report *report = probe_report(probe);
    struct hf_epochs epochs = {.count = 0};
    uint8_t store_id[HF_EPOCHS_ID_SIZE];
    unsigned int seen;

    if (!header)
        return HF_ERR_OK;
    if (!hf_unhex(report->store_id, sizeof(store_id), store_id)) {
        /* Either the store is empty, or we have not read its epoch yet. */
        probe_refresh(probe);
        return report->is_sealed ? HF_ERR_OK : probe_check(probe, false, error);
    }
    hf_epochs_parse(&epochs, header, strlen(header));
    seen = hf_epochs_find(&epochs, store_id);
    if (seen <= report->epoch)
        return HF_ERR_OK;
    probe_refresh(probe);
    if (report->is_sealed && probe_check(probe, false, error))
        return hf_error_set(error, HF_ERR_SUSPENDED, "%s", error->text);
    return hf_error_set(error, HF_ERR_SUSPENDED,
                        "this host has seen epoch %u, but the arbiter serves "
                        "%u. Unless a restore has replaced its cluster, run "
                        "lockctl epoch advance --above=%u there; see \"A host "
                        "has seen a higher epoch\" in disasters.md",
                        seen, (unsigned)report->epoch, seen);
}

/* Parse the request, authorize its sender, and choose its shard. Returns 0, or
 * the HTTP status with which to send `error`. */
static int parse_and_route(struct dispatcher *dispatcher,
                           struct pending_request *pending,
                           struct hf_error *error)
{
    const struct hf_http_message *message = pending->exchange->request;
    struct hf_request *request = pending->box.request;
    int status;

    switch (hf_wire_read_request(message, request, error)) {
    case HF_WIRE_REQUEST:
        break;
    case HF_WIRE_NO_PATH:
        (void)hf_error_set(error, HF_ERR_USAGE, "there is nothing at %s",
                           message->path);
        return 404;
    case HF_WIRE_NO_METHOD:
        (void)hf_error_set(error, HF_ERR_USAGE, "%s cannot be used with %s",
                           message->method, message->path);
        return 405;
    case HF_WIRE_BAD:
        return 400;
    }
    status =
        permit_request(dispatcher->context, dispatcher->policy,
                       pending->exchange, request, &pending->caller, error);
    if ((!status || status == 404) && check_contact(dispatcher, request, error))
        return 503;
    if (status)
        return status;
    if (asks_unused_store(dispatcher, pending, error))
        return 503;
    pending->shard = route_request(dispatcher->shards, request, error);
    if (request->is_misdirected)
        return 421;
    if (!pending->shard)
        return error->code == HF_ERR_USAGE ? 400 : 503;
    if ((request->kind == HF_REQUEST_ACQUIRE ||
         request->kind == HF_REQUEST_RENEW) &&
        dispatcher->context->is_on_etcd && check_host_epoch(pending, error))
        return 503;
    /* Put the cluster's name into the answer. A client that starts a WATCH at
     * the returned revision needs to know which cluster the revision belongs
     * to. */
    if (request->kind == HF_REQUEST_EPOCH_SHOW)
        memcpy(request->cluster, pending->shard->config.name,
               sizeof(request->cluster));
    return 0;
}

/* Pass the request to its shard. A TRAIL request goes first to the trail. Every
 * other request goes directly to the lock service. */
static void submit_to_shard(struct dispatcher *dispatcher,
                            struct pending_request *pending)
{
    if (pending->box.request->kind == HF_REQUEST_TRAIL)
        trail_submit_query(pending->shard->trail, pending->box.request);
    else
        pending_submit(dispatcher, pending);
}

static bool is_withdrawal(const struct hf_request *request)
{
    return request->kind == HF_REQUEST_RELEASE && !request->in.hold.token &&
           !hf_key_check(request->key, NULL);
}

void dispatch_request(struct dispatcher *dispatcher,
                      struct hf_exchange *exchange,
                      struct admission_ticket *ticket)
{
    struct pending_request *pending = pending_new(dispatcher);
    struct hf_request *request;
    struct hf_error error;
    int status;

    if (!pending) {
        (void)hf_error_set(&error, HF_ERR_NOMEM, "out of memory");
        admission_end(dispatcher->admission, ticket);
        reply_error(dispatcher->replier, exchange, 503, &error);
        return;
    }
    request = pending->box.request;
    pending->exchange = exchange;
    exchange->pending = pending;
    pending->ticket = ticket;
    admission_bind(ticket, request);
    status = parse_and_route(dispatcher, pending, &error);
    if (status) {
        pending_refuse(dispatcher, pending, status, &error);
        pending_free(dispatcher, pending);
    } else if (request->kind == HF_REQUEST_ACQUIRE) {
        acquire_begin(dispatcher, pending);
    } else if (is_withdrawal(request)) {
        acquire_withdraw(dispatcher, pending);
    } else if (enrollment_handles(request)) {
        if (pending_admit(dispatcher, pending))
            enrollment_begin(dispatcher, pending);
    } else if (pending_admit(dispatcher, pending) &&
               !policy_take(dispatcher->policy, request, pending->shard)) {
        submit_to_shard(dispatcher, pending);
    }
}

/* ---- waits and watches that end early ------------------------------------ */

static bool is_acquire(const struct pending_request *pending)
{
    return pending->name != 0;
}

static bool is_watch(const struct pending_request *pending)
{
    return !is_acquire(pending) &&
           pending->box.request->kind == HF_REQUEST_WATCH;
}

/* Cancel an ACQUIRE or a WATCH that no longer has an exchange. */
static void cancel_long_poll(struct dispatcher *dispatcher,
                             struct pending_request *pending)
{
    if (is_acquire(pending)) {
        acquire_give_up(dispatcher, pending);
        return;
    }
    pending_cancel(dispatcher, pending);
    pending_free(dispatcher, pending);
}

void dispatch_disconnect(struct dispatcher *dispatcher,
                         struct hf_exchange *exchange)
{
    struct pending_request *pending = exchange->pending;

    admission_end(dispatcher->admission, exchange->ticket);
    if (!pending)
        return;
    exchange->pending = NULL;
    pending->exchange = NULL;
    /* A WATCH is cancelled at once. An ACQUIRE is cancelled later, unless its
     * client reconnects soon. Other requests continue, and admission control
     * counts them as load while the store works on them. */
    if (is_acquire(pending))
        acquire_disconnected(dispatcher, pending);
    else if (is_watch(pending))
        cancel_long_poll(dispatcher, pending);
}

/* End the waits and watches of clients whose certificates have been revoked. */
static void end_polls_of_revoked(struct dispatcher *dispatcher)
{
    const struct policy *policy = dispatcher->policy;
    struct hf_revocation revocation;
    struct pending_request *next;
    char identity[HF_IDENTITY_SIZE];
    struct hf_error error;

    for (struct pending_request *pending = dispatcher->all; pending;
         pending = next) {
        next = pending->next;
        if ((!is_acquire(pending) && !is_watch(pending)) ||
            !revocations_find(policy_revocations(policy),
                              pending->caller.identity, &revocation))
            continue;
        if (!pending->exchange) {
            /* The client is between two polls, and its next poll will be
             * refused. Normally a wait is kept longer while the connection of
             * its last poll is open. Forget that connection, so that the wait
             * is cancelled when its timer next expires. */
            pending->last_poll_connection = 0;
        } else if (identity_authenticate(dispatcher->context, policy,
                                         pending->exchange, identity,
                                         &error) == 403) {
            pending_refuse(dispatcher, pending, 403, &error);
            cancel_long_poll(dispatcher, pending);
        }
    }
}

/* The arbiter is shutting down: end all long polls, so that their clients
 * retry. */
static void end_all_polls(struct dispatcher *dispatcher)
{
    struct pending_request *next;
    struct hf_error error;

    (void)hf_error_set(&error, HF_ERR_UNAVAILABLE,
                       "the arbiter is stopping; ask again");
    for (struct pending_request *pending = dispatcher->all; pending;
         pending = next) {
        next = pending->next;
        if (is_acquire(pending)) {
            acquire_end_poll(dispatcher, pending);
        } else if (is_watch(pending) && pending->exchange) {
            pending_refuse(dispatcher, pending, 503, &error);
            cancel_long_poll(dispatcher, pending);
        }
    }
}

/* ---- answers ------------------------------------------------------------- */

/* Return the shard that the request must go to after the shard that has just
 * answered, or NULL if the answer is final. */
static struct shard *next_shard(struct dispatcher *dispatcher,
                                struct pending_request *pending)
{
    struct hf_request *request = pending->box.request;
    struct shard *next =
        route_to_former_owner(dispatcher->shards, pending->shard, request);

    if (next && pending->exchange) {
        hf_request_clear(request);
        return next;
    }
    if (!route_is_merged(request))
        return NULL;
    next = route_to_next_shard(dispatcher->shards, pending->shard, request,
                               &pending->listed);
    /* A write to all clusters, such as a freeze, is completed even if its
     * client has disconnected. */
    if (pending->exchange ||
        hf_request_row(request)->effect == HF_EFFECT_WRITES)
        return next;
    return NULL;
}

static void handle_answer(struct dispatcher *dispatcher,
                          struct hf_request *request)
{
    struct pending_request *pending = pending_of(request);
    struct shard *next;

    if (enrollment_handles(request) && enrollment_continue(dispatcher, pending))
        return;
    if (request->kind == HF_REQUEST_FORGET && request->in.forget.evicts)
        admission_end_eviction(dispatcher->admission, request);
    if (pending->ticket)
        admission_answered(dispatcher->admission, pending->ticket,
                           pending->shard, request);
    if (request->answer == HF_ANSWER_FAILED &&
        request->error.code == HF_ERR_QUOTA)
        dispatcher->replier->counters.over_quota[request->over]++;
    if (is_acquire(pending)) {
        acquire_answered(dispatcher, pending);
        return;
    }
    next = next_shard(dispatcher, pending);
    if (next) {
        pending->shard = next;
        submit_to_shard(dispatcher, pending);
        return;
    }
    if (request->kind == HF_REQUEST_MAP_MOVE ||
        request->kind == HF_REQUEST_EPOCH_ADVANCE)
        probe_refresh(pending->shard->probe);
    if (pending->exchange && enrollment_handles(request))
        enrollment_finish(dispatcher, request);
    if (pending->exchange)
        pending_reply(dispatcher, pending, 0);
    if (request->kind == HF_REQUEST_RELEASE && request->in.hold.last &&
        request->answer == HF_ANSWER_DONE)
        pending_submit_for(dispatcher, pending, HF_REQUEST_SESSION_CLOSE,
                           &request->session);
    pending_free(dispatcher, pending);
}

/* With --verbose, log the decisions of the lock service and their reasons. */
static void log_trace(const struct arbiter_context *context,
                      const struct shard *shard)
{
    const char *line =
        context->options->is_verbose ? hf_service_trace(shard->service) : NULL;

    while (line && *line) {
        int size = (int)strcspn(line, "\n");

        context_log(context, ARBITER_INFO, "%s%.*s", shard->label, size, line);
        line += size + 1;
    }
}

static void run_shard(struct dispatcher *dispatcher, struct shard *shard)
{
    struct hf_request *request;

    probe_tick(shard->probe);
    job_poll_tick(&shard->jobs, shard->service, dispatcher->context);
    trail_tick(shard->trail);
    /* Rows from the trail go through the lock service, which removes the rows
     * that the client may not see. */
    while ((request = trail_next_answer(shard->trail))) {
        if (request->answer == HF_ANSWER_FAILED)
            handle_answer(dispatcher, request);
        else
            pending_submit(dispatcher, pending_of(request));
    }
    while ((request = shard_next_answer(shard, dispatcher->context))) {
        if (trail_owns(shard->trail, request)) {
            counters_add_keys(&dispatcher->replier->counters,
                              policy_classes(dispatcher->policy), request,
                              dispatcher->context->now);
            trail_take_answer(shard->trail);
        } else {
            handle_answer(dispatcher, request);
        }
    }
    log_trace(dispatcher->context, shard);
}

static struct hf_time run_policy(struct dispatcher *dispatcher)
{
    struct hf_time wake_at = policy_tick(dispatcher->policy);
    struct hf_request *request;
    bool goes_on;

    if (policy_take_new_revocations(dispatcher->policy))
        end_polls_of_revoked(dispatcher);
    while ((request = policy_next_done(dispatcher->policy, &goes_on))) {
        if (goes_on) {
            hf_request_clear(request);
            submit_to_shard(dispatcher, pending_of(request));
        } else {
            handle_answer(dispatcher, request);
        }
    }
    return wake_at;
}

struct hf_time dispatch_tick(struct dispatcher *dispatcher)
{
    struct shard_list *shards = dispatcher->shards;
    struct hf_timer *timer;
    struct hf_time wake_at;

    while ((timer = hf_timers_pop_due(&dispatcher->timers,
                                      dispatcher->context->now, UINT64_MAX)))
        acquire_timer(
            dispatcher,
            (void *)((char *)timer - offsetof(struct pending_request, timer)));
    for (size_t i = 0; i < shards->count; i++)
        run_shard(dispatcher, &shards->at[i]);
    wake_at = run_policy(dispatcher);
    if (dispatcher->context->is_draining)
        end_all_polls(dispatcher);
    for (size_t i = 0; i < shards->count; i++)
        wake_at = hf_time_min(wake_at, shard_wake_at(&shards->at[i]));
    return hf_time_min(wake_at, hf_timers_next(&dispatcher->timers));
}
