/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the lock service on an arbiter's own SQLite store: the epochs and
 * tokens that clients see, also after an older copy was restored.
 */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "client/local/local_transport.h"
#include "tests/unit/owner_lab.h"

#define KEY "t/n/k"

static struct hf_transport *serve(struct owner_lab *lab)
{
    struct hf_transport *transport;

    owner_open(lab);
    assert_int_equal(chmod(lab->folder, 0755), 0);
    transport =
        hf_local_new(&lab->fake.sys, lab->store, lab->folder, lab->path, false);
    assert_non_null(transport);
    lab->store = NULL; /* The transport owns the store now, and closes it. */
    return transport;
}

static enum hf_answer ask(struct owner_lab *lab, struct hf_transport *transport,
                          struct hf_request *request)
{
    transport->ops->submit(transport, request, lab->fake.steady,
                           lab->fake.wall);
    assert_ptr_equal(
        transport->ops->next(transport, lab->fake.steady, lab->fake.wall),
        request);
    return request->answer;
}

/* Open a session and acquire the key. Returns the token, or 0. */
static uint64_t acquire(struct owner_lab *lab, struct hf_transport *transport)
{
    struct hf_request open = {.kind = HF_REQUEST_SESSION_OPEN,
                              .class_name = "batch"};
    struct hf_request request = {.kind = HF_REQUEST_ACQUIRE,
                                 .class_name = "batch",
                                 .key = KEY,
                                 .in.acquire.grant = {(uint8_t)++lab->grants}};
    enum hf_answer answer = ask(lab, transport, &open);
    uint64_t token = 0;

    if (answer == HF_ANSWER_DONE) {
        request.session = open.session;
        answer = ask(lab, transport, &request);
        token = request.out.acquire.token;
        lab->error = request.error;
    } else {
        lab->error = open.error;
    }
    hf_request_clear(&open);
    hf_request_clear(&request);
    return answer == HF_ANSWER_GRANTED ? token : 0;
}

static void pass_ms(struct owner_lab *lab, struct hf_transport *transport,
                    int64_t ms)
{
    for (; ms > 0; ms -= 200) {
        sys_fake_pass(&lab->fake, hf_duration_ms(200));
        assert_null(
            transport->ops->next(transport, lab->fake.steady, lab->fake.wall));
    }
}

static void the_first_token_has_epoch_100(void **state)
{
    struct owner_lab *lab = *state;
    struct hf_transport *transport = serve(lab);

    assert_int_equal(hf_token_epoch(acquire(lab, transport)), 100);
    assert_int_equal(acquire(lab, transport), 0); /* The key is taken now. */
    transport->ops->close(transport);
}

static void after_a_loss_tokens_rise_and_nobody_overlaps(void **state)
{
    struct owner_lab *lab = *state;
    struct hf_transport *transport = serve(lab);
    char copy[300];
    uint64_t lost;
    uint64_t token;

    snprintf(copy, sizeof(copy), "%s/copy", lab->folder);
    transport->ops->close(transport);
    owner_copy(owner_data(lab), copy);
    transport = serve(lab);
    lost = acquire(lab, transport);
    assert_int_not_equal(lost, 0);
    transport->ops->close(transport);
    owner_copy(copy, owner_data(lab));
    transport = serve(lab);
    assert_int_equal(acquire(lab, transport), 0);
    assert_int_equal(lab->error.code, HF_ERR_SUSPENDED);
    assert_non_null(strstr(lab->error.text, "earlier jobs"));
    pass_ms(lab, transport, OWNER_TTL_MS + 200);
    token = acquire(lab, transport);
    assert_true(token > lost);
    assert_int_equal(hf_token_epoch(token), 120);
    transport->ops->close(transport);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        OWNER_TEST(the_first_token_has_epoch_100),
        OWNER_TEST(after_a_loss_tokens_rise_and_nobody_overlaps),
    };

    return cmocka_run_group_tests_name("the lock service on it", tests, NULL,
                                       NULL);
}
