/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how subprocess/etcdctl.h reads a list of members from a mock. */
#include "subprocess/etcdctl.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/lib/cmocka_all.h"

/* Lists `count` learners, whose client URLs have `padding` more bytes. */
static enum hf_err list(int count, int padding, struct etcdctl_members *to)
{
    const struct etcdctl etcdctl = {.endpoints = NULL};
    char folder[] = "/tmp/etcdctl-XXXXXX", path[64];
    struct hf_error error;
    enum hf_err err;
    FILE *script;

    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof(path), "%s/etcdctl", folder);
    script = fopen(path, "we");
    assert_non_null(script);
    fprintf(script, "#!/bin/sh\n");
    for (int i = 0; i < count; i++)
        fprintf(script,
                "echo '%x, started, s%d, https://s%d:2380, https://%0*d:2379, "
                "true'\n",
                (unsigned)i, i, i, padding, 0);
    assert_int_equal(fclose(script), 0);
    assert_int_equal(chmod(path, 0700), 0);
    assert_int_equal(setenv("PATH", folder, 1), 0);
    *to = (struct etcdctl_members){.count = 0};
    err = etcdctl_list(&etcdctl, to, &error);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(folder), 0);
    return err;
}

static void a_list_is_read_whole_or_refused(void **state)
{
    struct etcdctl_members members;

    (void)state;
    assert_int_equal(list(ETCDCTL_MEMBERS_MAX, 1, &members), HF_ERR_OK);
    assert_int_equal(members.count, ETCDCTL_MEMBERS_MAX);
    assert_true(members.at[ETCDCTL_MEMBERS_MAX - 1].is_learner);
    assert_int_equal(list(ETCDCTL_MEMBERS_MAX + 1, 1, &members), HF_ERR_CONFIG);
    assert_int_equal(list(7, 600, &members), HF_ERR_CONFIG);
    assert_int_equal(members.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_is_read_whole_or_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
