/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that the arbiter's table of options is consistent. */
#include "arbiter/config/config.h"
#include "arbiter/options.h"
#include "cli/opts.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/opts_check.h"

static void the_table_of_options_is_right(void **state)
{
    struct hf_error error = {.text = ""};

    (void)state;
    if (hf_opts_check(&arbiter_tool, &error))
        fail_msg("%s", error.text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table_of_options_is_right),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
