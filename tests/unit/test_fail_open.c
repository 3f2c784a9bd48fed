/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests which of the errors in err.def allow a job to run without its lock if
 * the job's class has the setting "quorum_loss: open".
 */
#include "api/wire.h"
#include "client/session/fail_open.h"
#include "tests/lib/cmocka_all.h"

static void only_the_absence_of_an_answer_opens_a_class(void **state)
{
    (void)state;
    for (enum hf_err code = HF_ERR_OK; code < HF_ERR_COUNT; code++)
        assert_int_equal(hf_failure_of(code) == HF_FAILURE_OUTAGE,
                         code == HF_ERR_UNAVAILABLE);
}

static void another_shard_map_is_a_refusal(void **state)
{
    const struct hf_map_config config = {.name = "a", .map.coord = "a"};
    const struct hf_map_record record = {
        .version = 1, .name = "a", .map.coord = "a,b"};
    struct hf_error error;

    (void)state;
    assert_int_not_equal(hf_map_check(&config, &record, &error), HF_ERR_OK);
    assert_int_equal(hf_failure_of(error.code), HF_FAILURE_REFUSED);
}

static void an_unknown_error_of_a_newer_arbiter_is_a_refusal(void **state)
{
    static const char body[] = "{\"code\":\"novel\",\"detail\":\"not now\"}";
    struct hf_request request = {.kind = HF_REQUEST_ACQUIRE};

    (void)state;
    hf_wire_read_answer(&request, 503, body, sizeof(body) - 1);
    assert_int_equal(request.answer, HF_ANSWER_FAILED);
    assert_int_equal(hf_failure_of(request.error.code), HF_FAILURE_REFUSED);
    hf_request_clear(&request);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_absence_of_an_answer_opens_a_class),
        cmocka_unit_test(another_shard_map_is_a_refusal),
        cmocka_unit_test(an_unknown_error_of_a_newer_arbiter_is_a_refusal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
