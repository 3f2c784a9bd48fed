/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests which of the errors in err.def allow a job to run without its lock if
 * the job's class has the setting "quorum_loss: open".
 */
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_absence_of_an_answer_opens_a_class),
        cmocka_unit_test(another_shard_map_is_a_refusal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
