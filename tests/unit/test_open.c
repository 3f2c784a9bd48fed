/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests client/open.h and client/call.h: choosing the store, and making one
 * blocking request.
 */
#include "client/open.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/call.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"
#include "tests/lib/sys_fake.h"

static void an_option_names_the_store_before_the_environment(void **state)
{
    (void)state;
    setenv("HOLDFAST_STORE", "/env", 1);
    assert_string_equal(hf_store_name("/given").text, "/given");
    assert_string_equal(hf_store_name("/given").from, "--store");
    assert_string_equal(hf_store_name(NULL).text, "/env");
    assert_string_equal(hf_store_name(NULL).from, "HOLDFAST_STORE");
    setenv("HOLDFAST_STORE", "", 1);
    assert_null(hf_store_name(NULL).text);
    assert_null(hf_store_name(NULL).from);
    unsetenv("HOLDFAST_STORE");
    assert_null(hf_store_name(NULL).text);
}

/*
 * Open the store named `store`, and check that it is the file "db" in `folder`.
 */
static void opens(const char *store, const char *folder)
{
    const struct hf_open_options options = {.store = store};
    char place[4096];
    struct hf_transport *transport;
    struct hf_request epoch = {.kind = HF_REQUEST_EPOCH_SHOW};
    struct hf_error error;
    struct hf_sys sys;

    hf_sys_init_real(&sys);
    assert_int_equal(hf_open(&sys, &options, &transport, &error), HF_ERR_OK);
    snprintf(place, sizeof(place), "%s/db", folder);
    assert_string_equal(transport->name, place);
    assert_non_null(transport->path);
    assert_null(hf_open_notice(transport));
    assert_int_equal(hf_call(&sys, transport, &epoch, &error), HF_ERR_OK);
    assert_true(epoch.out.epoch.exists);
    hf_request_clear(&epoch);
    transport->ops->close(transport);
}

static void a_path_is_a_store_with_or_without_its_scheme(void **state)
{
    char *folder = folder_new();
    char name[4096];

    (void)state;
    snprintf(name, sizeof(name), "sqlite:%s/db", folder);
    opens(name, folder);
    opens(name + strlen("sqlite:"), folder);
    setenv("HOLDFAST_STORE", name, 1);
    opens(NULL, folder);
    unsetenv("HOLDFAST_STORE");
    folder_free(folder);
}

static void an_unknown_kind_of_store_is_not_a_file_of_that_name(void **state)
{
    static const char *const names[] = {"etcd:x", "http://host/x", "x:"};
    struct hf_transport *transport = NULL;
    struct hf_error error;
    struct hf_sys sys;

    (void)state;
    hf_sys_init_real(&sys);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const struct hf_open_options options = {.store = names[i]};

        assert_int_equal(hf_open(&sys, &options, &transport, &error),
                         HF_ERR_USAGE);
        assert_non_null(strstr(error.text, names[i]));
        assert_non_null(strstr(error.text, "use sqlite:PATH"));
        assert_null(transport);
    }
}

/* ---- a service that never answers --------------------------------------- */

struct mute {
    struct hf_transport transport; /* Must be the first member. */
    const struct hf_request *submitted;
};

static void mute_submit(struct hf_transport *transport,
                        struct hf_request *request, struct hf_time now,
                        struct hf_wall wall)
{
    (void)now, (void)wall;
    ((struct mute *)transport)->submitted = request;
}

static void mute_cancel(struct hf_transport *transport,
                        struct hf_request *request, struct hf_time now,
                        struct hf_wall wall)
{
    struct mute *mute = (struct mute *)transport;

    (void)now, (void)wall;
    assert_ptr_equal(mute->submitted, request);
    mute->submitted = NULL;
}

static struct hf_request *mute_next(struct hf_transport *transport,
                                    struct hf_time now, struct hf_wall wall)
{
    (void)transport, (void)now, (void)wall;
    return NULL;
}

static int mute_fd(struct hf_transport *transport)
{
    (void)transport;
    return -1;
}

/* Return a time in the past, so that hf_call never really waits. */
static struct hf_time mute_wake_at(struct hf_transport *transport)
{
    (void)transport;
    return (struct hf_time){INT64_MIN};
}

static void a_service_that_does_not_answer_is_given_up(void **state)
{
    static const struct hf_transport_ops ops = {
        .submit = mute_submit,
        .cancel = mute_cancel,
        .next = mute_next,
        .fd = mute_fd,
        .wake_at = mute_wake_at,
    };
    struct mute mute = {.transport = {.ops = &ops}};
    struct hf_request request = {.kind = HF_REQUEST_EPOCH_SHOW};
    struct sys_fake fake;
    struct hf_error error;
    struct hf_time start;

    (void)state;
    sys_fake_init(&fake);
    fake.tick = hf_duration_ms(1000);
    start = fake.sys.steady(&fake.sys);
    assert_int_equal(hf_call(&fake.sys, &mute.transport, &request, &error),
                     HF_ERR_UNAVAILABLE);
    assert_string_equal(error.text,
                        "the lock store did not answer within 30 s");
    assert_null(mute.submitted);
    assert_true(hf_time_reached(hf_time_add(start, hf_duration_ms(30000)),
                                fake.sys.steady(&fake.sys)));
    /* The caller may pass NULL instead of a struct hf_error. */
    assert_int_equal(hf_call(&fake.sys, &mute.transport, &request, NULL),
                     HF_ERR_UNAVAILABLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_option_names_the_store_before_the_environment),
        cmocka_unit_test(a_path_is_a_store_with_or_without_its_scheme),
        cmocka_unit_test(an_unknown_kind_of_store_is_not_a_file_of_that_name),
        cmocka_unit_test(a_service_that_does_not_answer_is_given_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
