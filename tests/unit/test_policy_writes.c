/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests that each write of the policy (arbiter/policy) names the store from
 * which its contents were read. Its conditions compare revisions only, and a
 * store that has been replaced in the meantime can have the same revisions.
 * Also tests that a stored policy is refused if it exceeds the limits.
 */

#include "arbiter/config/config.h"
#include "arbiter/policy/policy.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/load.h"

static struct load load;
static struct hf_class class;
static int write_count;

/* The linker gives the policy these in place of its shard's service. */
void __wrap_hf_service_submit_direct(struct hf_service *service,
                                     struct hf_store_request *request,
                                     struct hf_time now);
bool __wrap_hf_service_has_direct(const struct hf_service *service);
struct hf_policy_barrier
__wrap_hf_service_barrier(const struct hf_service *service);
const struct hf_core *__wrap_hf_service_core(const struct hf_service *service);
enum hf_err __wrap_hf_core_object(const struct hf_core *core,
                                  const struct hf_core_classes *next,
                                  struct hf_policy_out *to,
                                  struct hf_error *error);

const struct hf_core *__wrap_hf_service_core(const struct hf_service *service)
{
    (void)service;
    return NULL;
}

enum hf_err __wrap_hf_core_object(const struct hf_core *core,
                                  const struct hf_core_classes *next,
                                  struct hf_policy_out *to,
                                  struct hf_error *error)
{
    (void)core;
    (void)next;
    (void)to;
    (void)error;
    return HF_ERR_OK;
}

void __wrap_hf_service_submit_direct(struct hf_service *service,
                                     struct hf_store_request *request,
                                     struct hf_time now)
{
    (void)service;
    hf_store_submit(load.store, request, now);
    assert_ptr_equal(hf_store_next(load.store, now), request);
    if (request->branches->then->kind == HF_DO_GET ||
        request->branches->then->kind == HF_DO_RANGE)
        return;
    write_count++;
    /* With an epoch_min of 0, any store would accept the write. */
    assert_int_not_equal(request->expect.epoch_min, 0);
    assert_int_equal(request->outcome, HF_OUTCOME_COMMITTED);
}

bool __wrap_hf_service_has_direct(const struct hf_service *service)
{
    (void)service;
    return false;
}

struct hf_policy_barrier
__wrap_hf_service_barrier(const struct hf_service *service)
{
    (void)service;
    return (struct hf_policy_barrier){0};
}

static enum hf_err read_policy_files(struct arbiter_platform *platform,
                                     const struct hf_policy_in *sent,
                                     struct policy_document *to,
                                     struct hf_error *error)
{
    static const struct hf_class *const list[] = {&class};
    static const struct hf_core_classes classes = {.list = list, .count = 1};

    (void)platform;
    (void)sent;
    (void)error;
    assert_true(policy_document_fill(to, &classes, NULL, 0));
    return HF_ERR_OK;
}

static void ignore_log(struct arbiter_platform *platform,
                       enum arbiter_priority priority, const char *line)
{
    (void)platform;
    (void)priority;
    (void)line;
}

/* Let the policy handle the request, and return the number of its writes. */
static int writes_of(struct policy *policy, struct hf_request *request)
{
    bool goes_on;

    write_count = 0;
    request->caller = (struct hf_caller){.identity = "unix:0"};
    assert_true(policy_take(policy, request, policy_home(policy)));
    for (int i = 0; !policy_next_done(policy, &goes_on); i++) {
        assert_true(i < 100);
        (void)policy_tick(policy);
    }
    assert_int_equal(request->answer, HF_ANSWER_DONE);
    hf_request_clear(request);
    return write_count;
}

static void each_write_expects_the_store_that_was_read(void **state)
{
    static const struct arbiter_platform_ops ops = {
        .read_policy_files = read_policy_files, .log = ignore_log};
    static struct arbiter_access access;
    static const struct arbiter_options options = {.access = &access};
    static const struct shard_list shards = {.count = 1};
    struct arbiter_platform platform = {.ops = &ops};
    const struct arbiter_context context = {.platform = &platform,
                                            .options = &options,
                                            .is_on_etcd = true,
                                            .now = {1}};
    struct load_client client;
    struct hf_request request;
    struct policy *policy;
    struct hf_error error;

    (void)state;
    class = hf_class_default;
    load_open(&load);
    /* The first grant creates the epoch record, which holds the barrier. */
    load_acquire(&load, &client, "t/n/k", 0);
    load_release(&load, &client);
    load_clear(&client);
    assert_int_equal(policy_open(&context, &shards, &(struct policy_files){0},
                                 &policy, &error),
                     HF_ERR_OK);

    request = (struct hf_request){.kind = HF_REQUEST_POLICY_APPLY};
    assert_int_equal(writes_of(policy, &request), 1);

    /* A changed class is announced by a barrier first. */
    class.fails_open = true;
    request = (struct hf_request){.kind = HF_REQUEST_POLICY_APPLY};
    assert_int_equal(writes_of(policy, &request), 2);

    request = (struct hf_request){.kind = HF_REQUEST_REVOKE,
                                  .in.policy.identity = "cert:web1"};
    assert_int_equal(writes_of(policy, &request), 1);

    policy_close(policy);
    load_close(&load);
}

static enum hf_err decode_policy_with(size_t class_count, size_t issuer_count)
{
    static struct hf_class classes[HF_CLASSES_MAX + 1];
    static struct arbiter_issuer issuers[ARBITER_ISSUERS_MAX + 1];
    struct policy_document stored = {
        .classes = classes,
        .class_count = class_count,
        .access = {.issuers = issuers, .issuer_count = issuer_count}};
    struct policy_document decoded = {0};
    struct hf_buf text = HF_BUF_INIT(POLICY_BYTES_MAX);
    struct hf_error error;
    enum hf_err err;

    for (size_t i = 0; i < class_count; i++)
        classes[i] = hf_class_default;
    assert_int_equal(hf_field_encode(policy_document_fields, &stored, &text),
                     HF_ERR_OK);
    err = policy_document_decode(&text, &decoded, &error);
    policy_document_clear(&decoded);
    hf_buf_clear(&text);
    return err;
}

static void too_many_classes_or_issuers_are_damage(void **state)
{
    (void)state;
    assert_int_equal(decode_policy_with(HF_CLASSES_MAX, ARBITER_ISSUERS_MAX),
                     HF_ERR_OK);
    assert_int_equal(decode_policy_with(HF_CLASSES_MAX + 1, 0), HF_ERR_DAMAGED);
    assert_int_equal(decode_policy_with(0, ARBITER_ISSUERS_MAX + 1),
                     HF_ERR_DAMAGED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_write_expects_the_store_that_was_read),
        cmocka_unit_test(too_many_classes_or_issuers_are_damage),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
