/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers in HTTP, which the arbiter writes and clients read; see api/wire.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/fields.h"
#include "base/hex.h"

/* ---- writing ------------------------------------------------------------ */

static int status_of(enum hf_err code)
{
    static const int statuses[HF_ERR_COUNT] = {
        [HF_ERR_USAGE] = 400,
        [HF_ERR_DENIED] = 403,
        [HF_ERR_CONFIG] = 404,   /* the class is unknown */
        [HF_ERR_NOT_HELD] = 404, /* no such hold to force */
        [HF_ERR_LOST] = 410,
        [HF_ERR_FROZEN] = 423,
        [HF_ERR_QUOTA] = 429,
        [HF_ERR_UNAVAILABLE] = 503,
        [HF_ERR_SEALED] = 503,
        [HF_ERR_OVERLOADED] = 503,
        [HF_ERR_NOMEM] = 503,
        [HF_ERR_NOSPACE] = 503,
        [HF_ERR_DAMAGED] = 503,
        [HF_ERR_SUSPENDED] = 503,
        /* The wrong clock may be ours, so the client should ask the others. */
        [HF_ERR_CLOCK] = 503,
        /* BUSY comes from a policy apply that finds the class in use. */
        [HF_ERR_OUTDATED] = 422,
        [HF_ERR_BUSY] = 422,
    };

    return statuses[code] ? statuses[code] : 500;
}

static enum hf_err add_problem(const struct hf_error *error,
                               const struct hf_request *request, int *status,
                               struct hf_buf *body)
{
    struct hf_wire_problem problem = {
        .status = (uint32_t)(*status ? *status : status_of(error->code)),
        .code = (int)error->code,
        .unsettled = request && request->unsettled,
        .revoked = request && request->revoked,
        .may_pass = request && request->may_pass,
        .foreign = request && request->is_foreign,
    };

    *status = (int)problem.status;
    snprintf(problem.title, sizeof(problem.title), "%s",
             hf_err_name(error->code));
    snprintf(problem.detail, sizeof(problem.detail), "%s", error->text);
    /* Add our version to a usage error, because the cause may be a client that
     * is newer than this arbiter. */
    if (error->code == HF_ERR_USAGE)
        snprintf(problem.version, sizeof(problem.version), "%s",
                 PACKAGE_VERSION);
    return hf_field_encode(hf_wire_problem_fields, &problem, body);
}

enum hf_err hf_wire_add_problem(const struct hf_error *error, int *status,
                                struct hf_buf *body)
{
    return add_problem(error, NULL, status, body);
}

enum hf_err hf_wire_add_answer(const struct hf_request *request, int *status,
                               struct hf_buf *body)
{
    const struct hf_wire_row *row = &hf_wire_rows[request->kind];
    struct hf_error lost;

    *status = 0;
    switch (request->answer) {
    case HF_ANSWER_DONE:
        *status =
            row->out->name && request->kind != HF_REQUEST_RELEASE ? 200 : 204;
        break;
    case HF_ANSWER_GRANTED:
        *status = 201;
        break;
    case HF_ANSWER_BUSY:
        *status = 409;
        break;
    case HF_ANSWER_NOT_HELD:
        *status = 412;
        break;
    case HF_ANSWER_LOST:
        (void)hf_error_set(&lost, HF_ERR_LOST, "there is no such session");
        return add_problem(&lost, request, status, body);
    case HF_ANSWER_FAILED:
        return add_problem(&request->error, request, status, body);
    }
    return *status == 204 ? HF_ERR_OK
                          : hf_field_encode(row->out, request, body);
}

static const char *detail_of(const struct hf_request *request)
{
    if (request->kind == HF_REQUEST_ACQUIRE)
        return request->out.acquire.is_duplicate
                   ? "the job has had its run in this period"
                   : "the key is taken";
    return request->kind == HF_REQUEST_RELEASE
               ? "there is no such hold"
               : "the record has changed meanwhile";
}

enum hf_err hf_wire_add_code(const struct hf_request *request, int status,
                             struct hf_buf *body)
{
    if (status != 409 && status != 412)
        return HF_ERR_OK;
    hf_assert(body->size >= 2 && body->data[body->size - 1] == '}');
    body->size--;
    return hf_buf_printf(
        body, "%s\"code\":\"%s\",\"detail\":\"%s\"%s}",
        body->size > 1 ? "," : "",
        hf_err_name(status == 409 ? HF_ERR_BUSY : HF_ERR_NOT_HELD),
        detail_of(request), request->is_foreign ? ",\"foreign\":true" : "");
}

/* ---- reading ------------------------------------------------------------ */

/*
 * Set `error` for an error response that has no error code that we know. A
 * response with an unknown code comes from a newer arbiter. Its refusal must
 * not be mistaken for an outage, so the error is DENIED, or OVERLOADED for a
 * status of 500 or more. A response with no code at all comes from a proxy or
 * some other server, and gives UNAVAILABLE.
 */
static void read_unknown_problem(int status, const char *body, size_t size,
                                 struct hf_error *error)
{
    static const struct hf_field any_code[] = {
        HF_FIELD_AS("code", struct hf_wire_problem, title, TEXT, ALWAYS),
        HF_FIELD(struct hf_wire_problem, detail, TEXT, ALWAYS),
        HF_FIELD_IGNORE_OTHERS,
    };
    struct hf_wire_problem problem;

    if (!hf_field_decode(any_code, body, size, &problem, error))
        (void)hf_error_set(error,
                           status < 500 ? HF_ERR_DENIED : HF_ERR_OVERLOADED,
                           "%s", problem.detail);
    else if (status >= 502 && status <= 504)
        (void)hf_error_set(error, HF_ERR_UNAVAILABLE,
                           "a proxy answered with status %d, since it gets no "
                           "answer from the arbiter",
                           status);
    else
        (void)hf_error_set(error, HF_ERR_UNAVAILABLE,
                           "the arbiter answered with status %d and no reason; "
                           "is it an arbiter?",
                           status);
}

bool hf_wire_read_problem(int status, const char *body, size_t size,
                          struct hf_error *error)
{
    struct hf_wire_problem problem;
    struct hf_error why;

    if (hf_field_decode(hf_wire_problem_fields, body, size, &problem, &why) ||
        problem.code == HF_ERR_OK) {
        read_unknown_problem(status, body, size, error);
        return true;
    }
    (void)hf_error_set(error, (enum hf_err)problem.code, "%s", problem.detail);
    if (problem.version[0] && strcmp(problem.version, PACKAGE_VERSION) != 0)
        (void)hf_error_set(
            error, error->code,
            "%s (the arbiter is Holdfast %s and this client is %s; "
            "a client must not be newer than its arbiters)",
            problem.detail, problem.version, PACKAGE_VERSION);
    return problem.unsettled;
}

/* Return only the flags of an answer, which need not be an error. */
static struct hf_wire_problem read_flags(const char *body, size_t size)
{
    static const struct hf_field fields[] = {
        HF_FIELD(struct hf_wire_problem, may_pass, BOOL, OPTIONAL),
        HF_FIELD(struct hf_wire_problem, foreign, BOOL, OPTIONAL),
        HF_FIELD_IGNORE_OTHERS,
    };
    struct hf_wire_problem problem = {.foreign = false};
    struct hf_error ignored;

    if (size)
        (void)hf_field_decode(fields, body, size, &problem, &ignored);
    return problem;
}

bool hf_wire_is_foreign(const char *body, size_t size)
{
    return read_flags(body, size).foreign;
}

/*
 * Parse the answer to RENEW, and copy its is_held flags into the client's own
 * array of holds, which has the same order.
 */
static enum hf_err read_renewal(struct hf_request *request, const char *body,
                                size_t size)
{
    struct hf_renew_in asked = request->in.renew;
    const struct hf_renew_in *got = &request->in.renew;
    enum hf_err err = hf_field_decode(hf_wire_rows[HF_REQUEST_RENEW].out, body,
                                      size, request, &request->error);

    for (size_t i = 0; !err && i < asked.hold_count; i++)
        asked.holds[i].is_held = i < got->hold_count && got->holds[i].is_held &&
                                 got->holds[i].token == asked.holds[i].token;
    free(got->holds);
    request->in.renew = asked;
    return err;
}

static bool read_members(struct hf_request *request, const char *body,
                         size_t size)
{
    const struct hf_wire_row *row = &hf_wire_rows[request->kind];
    struct hf_session_ref session = request->session;
    enum hf_err err;

    if (request->kind == HF_REQUEST_RENEW)
        err = read_renewal(request, body, size);
    else
        err = hf_field_decode(row->out, body, size, request, &request->error);

    if (err) {
        request->session = session;
        (void)hf_error_wrap(&request->error, "the answer of the arbiter");
    }
    if (request->session.id[0])
        (void)hf_hex_u64(request->session.id, &request->session.lease);
    return !err;
}

/*
 * Handle status 410: the session has ended, or operators have revoked it and
 * its job must stop.
 */
static void read_lost(struct hf_request *request, const char *body, size_t size)
{
    struct hf_wire_problem problem;
    struct hf_error why;

    request->answer = HF_ANSWER_LOST;
    if (hf_field_decode(hf_wire_problem_fields, body, size, &problem, &why) ||
        !problem.revoked)
        return;
    request->answer = HF_ANSWER_FAILED;
    request->revoked = true;
    (void)hf_error_set(&request->error, HF_ERR_LOST, "%s", problem.detail);
}

static void read_answer(struct hf_request *request, int status,
                        const char *body, size_t size)
{
    const struct hf_wire_row *row = &hf_wire_rows[request->kind];

    switch (status) {
    case 200:
    case 201:
    case 202:
    case 204:
        request->answer = request->kind == HF_REQUEST_ACQUIRE
                              ? HF_ANSWER_GRANTED
                              : HF_ANSWER_DONE;
        break;
    case 409:
        request->answer = HF_ANSWER_BUSY;
        break;
    case 412:
        request->answer = HF_ANSWER_NOT_HELD;
        break;
    case 410:
        read_lost(request, body, size);
        return;
    default:
        request->answer = HF_ANSWER_FAILED;
        request->unsettled =
            hf_wire_read_problem(status, body, size, &request->error);
        request->may_pass = read_flags(body, size).may_pass;
        return;
    }
    if (!row->out->name || status == 204)
        return;
    if (!read_members(request, body, size)) {
        request->answer = HF_ANSWER_FAILED;
        request->error.code = HF_ERR_UNAVAILABLE;
    }
}

/*
 * Return whether an arbiter could have given this answer to this request. A
 * proxy, or another server on that port, may answer anything.
 */
static bool is_possible(const struct hf_request *request, int status)
{
    if (request->answer == HF_ANSWER_FAILED)
        return true;
    if (request->kind == HF_REQUEST_DESCRIBE)
        return status == 200 && request->out.rules.ttl_default_ms > 0;
    if (request->answer == HF_ANSWER_GRANTED)
        return status == 202 ||
               (request->out.acquire.token && request->session.id[0]);
    if (request->kind == HF_REQUEST_SESSION_OPEN)
        return status == 200 && request->session.id[0] &&
               request->out.open.ttl_ms > 0 &&
               request->out.open.ttl_ms <= HF_TTL_MOST_MS;
    if (request->kind == HF_REQUEST_RENEW && request->answer == HF_ANSWER_DONE)
        return request->out.renew.ttl_ms > 0 &&
               request->out.renew.ttl_ms <= HF_TTL_MOST_MS;
    if (request->kind == HF_REQUEST_RENEW)
        return request->answer == HF_ANSWER_LOST;
    if (request->kind == HF_REQUEST_RELEASE &&
        request->answer == HF_ANSWER_DONE)
        return status == 204;
    if (request->answer == HF_ANSWER_NOT_HELD)
        return request->kind != HF_REQUEST_ACQUIRE;
    return true;
}

void hf_wire_read_answer(struct hf_request *request, int status,
                         const char *body, size_t size)
{
    read_answer(request, status, body, size);
    if (is_possible(request, status))
        return;
    request->answer = HF_ANSWER_FAILED;
    (void)hf_error_set(
        &request->error, HF_ERR_UNAVAILABLE,
        "an answer with status %d does not fit the request; is it an arbiter?",
        status);
}
