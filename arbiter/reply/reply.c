/* SPDX-License-Identifier: Apache-2.0 */
/* Counts, logs and sends answers; see reply.h. */
#include "arbiter/reply/reply.h"

#include <stdio.h>
#include <string.h>

#include "api/wire.h"
#include "arbiter/config/config.h"
#include "arbiter/identity/identity.h"
#include "base/utc.h"

static const char *outcome_of(int status, const struct hf_request *request)
{
    static const char *const names[] = {
        [HF_ANSWER_DONE] = "done",         [HF_ANSWER_GRANTED] = "granted",
        [HF_ANSWER_BUSY] = "taken",        [HF_ANSWER_LOST] = "lost",
        [HF_ANSWER_NOT_HELD] = "not held", [HF_ANSWER_FAILED] = "failed",
    };

    if (status == 202)
        return "waiting";
    return request ? names[request->answer] : "refused";
}

/* Return the reason why a request failed or was refused, for the log, or "". */
static const char *reason_of(const struct hf_request *request, const char *why)
{
    if (request && request->answer == HF_ANSWER_FAILED)
        return request->error.text;
    return why ? why : "";
}

static void print_detail(const struct hf_request *request, char *to,
                         size_t room)
{
    const char *key = request->key;

    if (!*key && request->kind == HF_REQUEST_RENEW &&
        request->in.renew.hold_count == 1)
        key = request->in.renew.holds[0].key;
    if (request->answer == HF_ANSWER_GRANTED)
        (void)snprintf(to, room, " key=%s token=%llu", key,
                       (unsigned long long)request->out.acquire.token);
    else if (request->answer == HF_ANSWER_BUSY &&
             request->out.acquire.blockers.info_count)
        (void)snprintf(
            to, room, " key=%s holder=%s token=%llu", key,
            request->out.acquire.blockers.infos[0].who.identity,
            (unsigned long long)request->out.acquire.blockers.infos[0].token);
    else if (*key)
        (void)snprintf(to, room, " key=%s", key);
}

/* Log a force-release. This is done even without --verbose. */
static void log_force(const struct replier *replier,
                      const struct hf_force *force)
{
    const struct hf_force_summary *words = &force->approval;

    context_log(replier->context, ARBITER_NOTICE,
                "force-release %s: key=%s token=%llu asked_by=%s%s%s reason=%s",
                words->id, force->hold.key,
                (unsigned long long)force->hold.token, words->asked_by,
                words->approved_by[0] ? " approved_by=" : "",
                words->approved_by, words->reason);
}

static void log_freeze(const struct replier *replier,
                       const struct hf_request *request,
                       const struct hf_freeze *freeze)
{
    context_log(
        replier->context, ARBITER_NOTICE, "%s: prefix=%s by=%s until=%s why=%s",
        request->kind == HF_REQUEST_THAW ? "thaw" : "freeze", freeze->prefix,
        request->caller.person ? request->caller.person
                               : request->caller.identity,
        hf_utc_print_ms(freeze->until_wall_ms, 0).text, freeze->why);
}

/* Update the counters and write the log lines for one answer. `request` is NULL
 * if the exchange is answered with a plain error, and `why` is then the text of
 * that error. */
static void count_and_log(struct replier *replier,
                          const struct hf_exchange *exchange, int status,
                          const struct hf_request *request, const char *why)
{
    struct hf_sys *sys = replier->context->platform->sys;
    enum hf_request_kind kind = hf_wire_kind(exchange->request);
    struct hf_duration took =
        hf_time_since(sys->steady(sys), exchange->asked_at);
    char detail[HF_KEY_SIZE + HF_IDENTITY_SIZE + 64] = "";
    struct hf_error ignored;
    char name[COUNTER_NAME_SIZE];
    char who[HF_IDENTITY_SIZE];

    counters_add_answer(&replier->counters, kind, status);
    if (request && kind == HF_REQUEST_ACQUIRE)
        counters_add_acquire(&replier->counters, request, status);
    if (!request || request->kind != HF_REQUEST_ACQUIRE ||
        !(request->out.acquire.waited || request->in.acquire.wait_ms))
        counters_add_time(&replier->counters, kind, took);
    if (request && (kind == HF_REQUEST_FORCE || kind == HF_REQUEST_APPROVE) &&
        request->out.forces.count && !request->in.force.dry_run)
        log_force(replier, request->out.forces.items);
    if (request && status == 200 &&
        (kind == HF_REQUEST_FREEZE || kind == HF_REQUEST_THAW) &&
        !request->in.freeze.dry_run) {
        for (size_t i = 0; i < request->out.freezes.count; i++)
            log_freeze(replier, request, &request->out.freezes.items[i]);
    }
    if (!replier->context->options->is_verbose)
        return;
    if (identity_authenticate(replier->context, replier->policy, exchange, who,
                              &ignored))
        memcpy(who, "nobody", sizeof("nobody"));
    counters_name_kind(kind, name);
    if (request)
        print_detail(request, detail, sizeof(detail));
    why = reason_of(request, why);
    context_log(replier->context, ARBITER_INFO,
                "%s %s: by=%s status=%d us=%lld%s%s%s", name,
                outcome_of(status, request), who, status,
                (long long)(took.ns / 1000), detail, *why ? " why=" : "", why);
}

/* A proxy passes on only the result of its last attempt. If that went to a dead
 * arbiter, a seal would look like an outage, in which some jobs run without a
 * lock. */
static bool is_final(const struct hf_error *error)
{
    return error->code == HF_ERR_SEALED;
}

static void send_body(struct replier *replier, struct hf_exchange *exchange,
                      int status, bool may_retry, struct hf_buf *body)
{
    struct arbiter_platform *platform = replier->context->platform;
    struct hf_time now = replier->context->now;
    bool is_problem = status >= 400 && status != 409 && status != 412;
    char after[2] = "";
    char methods[HF_WIRE_METHODS_SIZE];
    struct hf_http_header headers[] = {
        {"Content-Type",
         is_problem ? "application/problem+json" : "application/json"},
        {NULL, NULL},
        {NULL, NULL},
        {NULL, NULL}};

    if (status == 405) {
        hf_wire_methods(exchange->request, methods);
        headers[1] =
            (struct hf_http_header){"Allow", *methods ? methods : "GET, HEAD"};
    } else if (status == 503) {
        /* Vary Retry-After between 1 and 8 seconds, so that the refused clients
         * do not all retry at the same time. A client that the proxy cannot
         * send on must soon ask again, to reach another arbiter. */
        after[0] = (char)('1' + (may_retry ? now.ns / 1000 % 8 : 0));
        headers[1] = (struct hf_http_header){"Retry-After", after};
        /* A client with only the address of a proxy cannot choose another
         * arbiter, so tell the proxy when it is safe to do that. */
        if (may_retry)
            headers[2] = (struct hf_http_header){"Holdfast-Retry", "safe"};
    }
    /* An answer without a body has no Content-Type. */
    platform->ops->answer(platform, exchange, status,
                          status == 204 ? headers + 1 : headers, body, now);
    hf_buf_clear(body);
}

void reply_error(struct replier *replier, struct hf_exchange *exchange,
                 int status, const struct hf_error *error)
{
    struct hf_buf body = HF_BUF_INIT(HF_WIRE_ANSWER_MAX);

    if (hf_wire_add_problem(error, &status, &body))
        hf_buf_clear(&body);
    count_and_log(replier, exchange, status, NULL, error->text);
    send_body(replier, exchange, status, !is_final(error), &body);
}

void reply_answer(struct replier *replier, struct hf_exchange *exchange,
                  int status, const struct hf_request *request)
{
    struct hf_buf body = HF_BUF_INIT(HF_WIRE_ANSWER_MAX);
    struct hf_error error;
    int usual_status;
    enum hf_err err = hf_wire_add_answer(request, &usual_status, &body);

    if (!status)
        status = usual_status;
    if (!err)
        err = hf_wire_add_code(request, status, &body);
    if (err) {
        hf_buf_clear(&body);
        (void)hf_error_set(&error, HF_ERR_NOMEM,
                           "the answer is too long; ask for less");
        reply_error(replier, exchange, 0, &error);
        return;
    }
    count_and_log(replier, exchange, status, request, NULL);
    send_body(replier, exchange, status,
              !request->unsettled && !is_final(&request->error), &body);
}
