/* SPDX-License-Identifier: Apache-2.0 */
/* Tests api/wire.h: requests and answers as HTTP messages with JSON bodies. */
#include "api/wire.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/lib/cmocka_all.h"
#include "tests/lib/nth_malloc.h"

static const struct hf_http_limits limits = {8192, HF_WIRE_REQUEST_MAX};

/*
 * Return the bytes that a client sends for `request`, as a string to be freed.
 */
static char *bytes_of(const struct hf_request *request)
{
    struct hf_buf target;
    struct hf_buf body;
    struct hf_buf all;
    char *bytes;

    hf_buf_init(&target, 8192);
    hf_buf_init(&body, HF_WIRE_REQUEST_MAX);
    hf_buf_init(&all, 2 * HF_WIRE_REQUEST_MAX);
    assert_int_equal(hf_wire_add_request(request, &target, &body), HF_ERR_OK);
    assert_int_equal(hf_http_add_request(&all, hf_wire_method(request->kind),
                                         target.data, "arbiter", NULL,
                                         body.data, body.size),
                     HF_ERR_OK);
    hf_buf_clear(&target);
    hf_buf_clear(&body);
    bytes = hf_buf_take(&all);
    assert_non_null(bytes);
    return bytes;
}

static enum hf_wire_found read_bytes(const char *bytes, struct hf_request *call,
                                     struct hf_error *error)
{
    const struct hf_http_message *message;
    struct hf_http_reader reader;
    enum hf_wire_found found;

    memset(call, 0, sizeof(*call));
    hf_http_reader_init(&reader, HF_HTTP_REQUEST, &limits);
    assert_int_equal(hf_http_reader_add(&reader, bytes, strlen(bytes)),
                     HF_ERR_OK);
    assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_WHOLE);
    found = hf_wire_read_request(message, call, error);
    hf_http_reader_clear(&reader);
    return found;
}

static void fill(struct hf_request *request, enum hf_request_kind kind,
                 struct hf_hold_ref *holds)
{
    const struct hf_holder who = {.host = "db \"1\" \xc3\xa4",
                                  .pid = 4,
                                  .pid_namespace = 4026531836,
                                  .note = "a&b=c %41"};

    static const char session[] = "00000000000000070123456789abcdef";

    memset(request, 0, sizeof(*request));
    for (int i = 0; i < 2; i++) {
        memset(&holds[i], 0, sizeof(holds[i]));
        snprintf(holds[i].key, sizeof(holds[i].key), "t/n/k%%%d+=:@", i);
        holds[i].token = UINT64_C(9007199254740993) + (unsigned)i;
        holds[i].grant[3] = (uint8_t)(7 + i);
        holds[i].mode = HF_SHARED;
    }
    memcpy(request->class_name, "nightly", 8);
    memcpy(request->session.id, session, sizeof(session));
    request->session.was_unsure = true;
    memcpy(request->key, holds[0].key, sizeof(request->key));
    request->exact_key = true;
    request->kind = kind;
    switch (kind) {
    case HF_REQUEST_SESSION_OPEN:
        request->in.open.ttl_ms = 15000;
        break;
    case HF_REQUEST_ACQUIRE:
    case HF_REQUEST_NOT_STARTED:
        request->in.acquire = (struct hf_acquire_in){.ttl_ms = 15000,
                                                     .wait_ms = 7,
                                                     .run.period_ms = 5000,
                                                     .owner_id[3] = 5,
                                                     .mode = HF_SHARED,
                                                     .grant[15] = 9,
                                                     .holder = who};
        break;
    case HF_REQUEST_RELEASE:
        request->in.hold = (struct hf_hold_in){.last = true};
        hf_request_set_hold(request, holds);
        break;
    case HF_REQUEST_RENEW:
        request->in.renew =
            (struct hf_renew_in){.holds = holds, .hold_count = 2};
        break;
    case HF_REQUEST_LIST:
        request->in.list.limit = 12;
        break;
    case HF_REQUEST_WATCH:
        request->in.watch.after = 99;
        break;
    case HF_REQUEST_TRAIL:
        request->in.trail = (struct hf_trail_in){
            .after = {1, "ab", 99, 2}, .from_ms = 5, .last = 3};
        break;
    case HF_REQUEST_EPOCH_ADVANCE:
        request->in.advance = (struct hf_advance_in){
            .revision = 3, .why = "restored", .now = true};
        break;
    default:
        break;
    }
}

/*
 * Each request is encoded, decoded and encoded again. Both encodings must be
 * equal, which shows that the arbiter reads exactly what the client sent.
 */
static void each_request_arrives_as_it_was_sent(void **state)
{
    struct hf_hold_ref holds[2];
    struct hf_request request;
    struct hf_error error;
    struct hf_request call;

    (void)state;
    for (int kind = 0; kind < HF_REQUEST_COUNT; kind++) {
        char *first;
        char *second;

        if (kind == HF_REQUEST_JOB)
            continue;
        fill(&request, (enum hf_request_kind)kind, holds);
        first = bytes_of(&request);
        assert_int_equal(read_bytes(first, &call, &error), HF_WIRE_REQUEST);
        assert_int_equal(call.kind, kind);
        if (call.session.id[0])
            assert_int_equal(call.session.lease, 7);
        second = bytes_of(&call);
        assert_string_equal(first, second);
        free(first);
        free(second);
        hf_wire_clear(&call);
    }
}

static void check_request(const char *head, const char *body,
                          enum hf_wire_found wanted, const char *says)
{
    struct hf_error error = {.text = ""};
    struct hf_request call;
    char bytes[2048];

    snprintf(bytes, sizeof(bytes),
             "%s HTTP/1.1\r\nHost: a\r\nContent-Length: %zu\r\n\r\n%s", head,
             strlen(body), body);
    if (read_bytes(bytes, &call, &error) != wanted)
        fail_msg("%s %s: another result (%s)", head, body, error.text);
    if (!strstr(error.text, says))
        fail_msg("%s %s: \"%s\" does not say \"%s\"", head, body, error.text,
                 says);
    hf_wire_clear(&call);
}

static void requests_are_read_strictly(void **state)
{
    char head[700] = "GET /v1/classes/";

    (void)state;
    check_request("GET /v1/locks", "", HF_WIRE_REQUEST, "");
    check_request("POST /v1/locks/a/b", "", HF_WIRE_REQUEST, "");
    check_request("POST /v1/locks/a/b", "{}", HF_WIRE_REQUEST, "");
    check_request("GET /", "", HF_WIRE_NO_PATH, "");
    check_request("GET /v1/", "", HF_WIRE_NO_PATH, "");
    check_request("GET /v1/lock", "", HF_WIRE_NO_PATH, "");
    check_request("GET /v1/locksmith", "", HF_WIRE_NO_PATH, "");
    check_request("GET /v1/locks/", "", HF_WIRE_NO_PATH, "");
    check_request("GET /v1/epoch/3", "", HF_WIRE_NO_PATH, "");
    check_request("PATCH /v1/locks/a/b", "", HF_WIRE_NO_METHOD, "");
    check_request("DELETE /v1/locks", "", HF_WIRE_NO_METHOD, "");
    check_request("DELETE /v1/locks/a/b", "", HF_WIRE_BAD, "token");
    check_request("DELETE /v1/locks/a/b?token=-1", "", HF_WIRE_BAD, "token");
    check_request("DELETE /v1/locks/a/b?token=1", "{}", HF_WIRE_BAD, "no body");
    check_request("DELETE /v1/locks/a/b?token=1&force=true", "", HF_WIRE_BAD,
                  "force");
    check_request("GET /v1/locks?limit=ten", "", HF_WIRE_BAD, "limit");
    check_request("GET /v1/locks?limit=007", "", HF_WIRE_BAD, "limit");
    check_request("POST /v1/locks/a/b?wait_ms=1", "{}", HF_WIRE_BAD, "wait_ms");
    check_request("POST /v1/locks/a/b", "{\"wait_ms\":\"1\"}", HF_WIRE_BAD,
                  "wait_ms");
    check_request("POST /v1/locks/a/b", "{\"identity\":\"root\"}", HF_WIRE_BAD,
                  "identity");
    check_request("POST /v1/locks/a/b", "[]", HF_WIRE_BAD, "object");
    check_request("PUT /v1/sessions/12", "{}", HF_WIRE_BAD, "session");
    check_request("PUT /v1/sessions/0000000000000007012345678", "{}",
                  HF_WIRE_BAD, "session");
    memset(head + strlen(head), 'a', 600);
    check_request(head, "", HF_WIRE_BAD, "too long");
}

/*
 * Encode the answer in `call` as the arbiter does, and decode it into `to` as
 * the client does.
 */
static void answer(const struct hf_request *call, struct hf_request *to)
{
    struct hf_buf body;
    int status;

    hf_buf_init(&body, HF_WIRE_ANSWER_MAX);
    assert_int_equal(hf_wire_add_answer(call, &status, &body), HF_ERR_OK);
    hf_wire_read_answer(to, status, body.data, body.size);
    hf_buf_clear(&body);
}

static void answers_arrive(void **state)
{
    struct hf_hold_info info = {.kind = HF_SHARE, .key = "t/n/k", .token = 5};
    struct hf_hold_ref holds[2];
    struct hf_request request;
    struct hf_request call;

    (void)state;
    memset(&call, 0, sizeof(call));
    fill(&request, HF_REQUEST_ACQUIRE, holds);
    call = request;
    call.answer = HF_ANSWER_GRANTED;
    call.out.acquire.token = UINT64_C(28147497671065601);
    answer(&call, &request);
    assert_int_equal(request.answer, HF_ANSWER_GRANTED);
    assert_true(request.out.acquire.token == UINT64_C(28147497671065601));
    assert_int_equal(request.in.acquire.wait_ms, 7);

    info.who.mode = HF_SHARED;
    memcpy(info.who.host, "db1", 4);
    call.answer = HF_ANSWER_BUSY;
    call.out.acquire.blockers.infos = &info;
    call.out.acquire.blockers.info_count = 1;
    call.out.acquire.position = 3;
    answer(&call, &request);
    assert_int_equal(request.answer, HF_ANSWER_BUSY);
    assert_int_equal(request.out.acquire.blockers.info_count, 1);
    assert_string_equal(request.out.acquire.blockers.infos[0].who.host, "db1");
    assert_int_equal(request.out.acquire.position, 3);
    hf_request_clear(&request);

    call.answer = HF_ANSWER_FAILED;
    call.unsettled = true;
    (void)hf_error_set(&call.error, HF_ERR_SEALED, "sealed: \"x\"");
    answer(&call, &request);
    assert_int_equal(request.answer, HF_ANSWER_FAILED);
    assert_int_equal(request.error.code, HF_ERR_SEALED);
    assert_string_equal(request.error.text, "sealed: \"x\"");
    assert_true(request.unsettled);
    assert_string_equal(request.in.acquire.holder.note, "a&b=c %41");
    hf_request_clear(&request);
}

static void a_renewal_reports_which_holds_are_gone(void **state)
{
    struct hf_hold_ref here[2];
    struct hf_hold_ref there[2];
    struct hf_request request;
    struct hf_request call;

    (void)state;
    memset(&call, 0, sizeof(call));
    fill(&request, HF_REQUEST_RENEW, here);
    call = request;
    memcpy(there, here, sizeof(there));
    there[1].is_held = true;
    call.in.renew.holds = there;
    call.out.renew.ttl_ms = 15000;
    call.answer = HF_ANSWER_DONE;
    answer(&call, &request);
    assert_int_equal(request.answer, HF_ANSWER_DONE);
    assert_ptr_equal(request.in.renew.holds, here);
    assert_false(here[0].is_held);
    assert_true(here[1].is_held);
    hf_request_clear(&request);
}

static void an_answer_of_something_else_is_a_failure(void **state)
{
    static const char *const bodies[] = {"", "<html>", "{}", "[1]"};
    struct hf_hold_ref holds[2];
    struct hf_request request;

    (void)state;
    for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++) {
        fill(&request, HF_REQUEST_DESCRIBE, holds);
        hf_wire_read_answer(&request, i % 2 ? 200 : 502, bodies[i],
                            strlen(bodies[i]));
        assert_int_equal(request.answer, HF_ANSWER_FAILED);
        assert_int_equal(request.error.code, HF_ERR_UNAVAILABLE);
        hf_request_clear(&request);
    }
}

/*
 * Packing compresses a request in memory, and unpacking restores it. The test
 * makes each allocation fail in turn. If packing or unpacking fails, the
 * request must stay as it was. The one exception is that unpacking may succeed
 * but lose the member `blockers`, the list of the records that keep the request
 * from getting its key.
 */
static void a_packed_request_comes_back_the_same(void **state)
{
    (void)state;
    for (unsigned int n = 0; n <= 3; n++) {
        struct hf_request_box box = {.request =
                                         calloc(1, sizeof(*box.request))};
        struct hf_hold_info blocker = {.key = "t/n/k", .token = 7};
        struct hf_request before;
        struct hf_records *blockers;

        assert_non_null(box.request);
        /*
         * Packing compresses runs of zeros. Create runs of many lengths, below
         * and above the longest that one byte can count, 255.
         */
        for (size_t at = n, gap = 250; at < sizeof(before.in); at += gap++)
            ((uint8_t *)&box.request->in)[at] = UINT8_MAX;
        box.request->kind = HF_REQUEST_ACQUIRE;
        box.request->link = box.request;
        blockers = &box.request->out.acquire.blockers;
        blockers->infos = malloc(sizeof(blocker));
        assert_non_null(blockers->infos);
        memcpy(blockers->infos, &blocker, sizeof(blocker));
        blockers->info_count = 1;
        memcpy(&before, box.request, sizeof(before));

        nth_malloc_fail(n);
        hf_request_pack(&box);
        assert_int_equal(box.request != NULL, n == 1);
        assert_int_equal(hf_request_unpack(&box) == NULL, n == 2);
        assert_non_null(hf_request_unpack(&box));
        (void)nth_malloc_end();
        assert_null(box.packed);
        blockers = &box.request->out.acquire.blockers;
        assert_int_equal(blockers->info_count, n != 3);
        if (blockers->info_count)
            assert_memory_equal(blockers->infos, &blocker, sizeof(blocker));
        before.out.acquire.blockers = *blockers;
        assert_memory_equal(box.request, &before, sizeof(before));
        hf_request_clear(box.request);
        free(box.request);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_request_arrives_as_it_was_sent),
        cmocka_unit_test(requests_are_read_strictly),
        cmocka_unit_test(answers_arrive),
        cmocka_unit_test(a_renewal_reports_which_holds_are_gone),
        cmocka_unit_test(an_answer_of_something_else_is_a_failure),
        cmocka_unit_test(a_packed_request_comes_back_the_same),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
