/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "arbiter/arbiter.h"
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

/* What keeps the client from its key, or why it was refused. */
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

/* Every force-release is in the log, with or without --verbose. */
static void log_force(const struct hf_force *force)
{
    const struct hf_force_words *words = &force->words;

    arbiter_log(ARBITER_NOTICE,
                "force-release %s: key=%s token=%llu asked_by=%s%s%s reason=%s",
                words->id, force->hold.key,
                (unsigned long long)force->hold.token, words->asked_by,
                words->approved_by[0] ? " approved_by=" : "",
                words->approved_by, words->reason);
}

static void log_freeze(const struct hf_request *request)
{
    const struct hf_freeze *freeze = request->out.freezes.items;

    arbiter_log(ARBITER_NOTICE, "%s: prefix=%s by=%s until=%s why=%s",
                request->kind == HF_REQUEST_THAW ? "thaw" : "freeze",
                freeze->prefix,
                request->caller.person ? request->caller.person
                                       : request->caller.identity,
                hf_utc_print_ms(freeze->until_wall_ms, 0).text, freeze->why);
}

void arbiter_log_request(struct arbiter *arbiter,
                         const struct hf_exchange *exchange, int status,
                         const struct hf_request *request, const char *why)
{
    enum hf_request_kind kind = hf_wire_kind(exchange->request);
    struct hf_span took =
        hf_time_since(arbiter->sys->steady(arbiter->sys), exchange->asked_at);
    char detail[HF_KEY_SIZE + HF_IDENTITY_SIZE + 64] = "";
    struct hf_error ignored;
    char name[32];
    char who[HF_IDENTITY_SIZE];

    arbiter_expiry_see(arbiter, exchange->peer);
    arbiter_count(&arbiter->metrics, kind, status);
    if (request && kind == HF_REQUEST_ACQUIRE)
        arbiter_count_acquire(arbiter, request, status);
    if (!request || request->kind != HF_REQUEST_ACQUIRE ||
        !(request->out.acquire.waited || request->in.acquire.wait_ms))
        arbiter_count_time(&arbiter->metrics, kind, took);
    if (request && (kind == HF_REQUEST_FORCE || kind == HF_REQUEST_APPROVE) &&
        request->out.forces.count && !request->in.force.dry_run)
        log_force(request->out.forces.items);
    if (request && status == 200 &&
        (kind == HF_REQUEST_FREEZE || kind == HF_REQUEST_THAW) &&
        request->out.freezes.count && !request->in.freeze.dry_run)
        log_freeze(request);
    if (!arbiter->options->is_verbose)
        return;
    if (arbiter_authenticate(arbiter, exchange, who, &ignored))
        memcpy(who, "nobody", sizeof("nobody"));
    arbiter_kind_name(kind, name);
    if (request)
        print_detail(request, detail, sizeof(detail));
    why = reason_of(request, why);
    arbiter_log(ARBITER_INFO, "%s %s: by=%s status=%d us=%lld%s%s%s", name,
                outcome_of(status, request), who, status,
                (long long)(took.ns / 1000), detail, *why ? " why=" : "", why);
}
