/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests that the access rules of a lock class are applied to every kind of
 * request that writes. A kind is exempt only if its row in request.def says so.
 * The rules that need a store are tested in tests/arbiter/identity.bats.
 */
#include <stdio.h>
#include <string.h>

#include "core/access/access.h"
#include "core/op.h"
#include "tests/lib/cmocka_all.h"

/* The class, key and mode of a request, which may violate a rule. */
struct attempt {
    const char *class_name;
    const char *key;
    enum hf_mode mode;
    /*
     * A part of the expected error message, or NULL if the request is allowed.
     */
    const char *refusal;
};

static const struct attempt attempts[] = {
    {"default", "t/n/k", HF_EXCLUSIVE, NULL},
    {"default", "local/cert:web1/k", HF_EXCLUSIVE, NULL},
    {"unknown", "t/n/k", HF_EXCLUSIVE, "unknown class"},
    {"closed", "t/n/k", HF_EXCLUSIVE, "(allow)"},
    {"default", "pay/k", HF_EXCLUSIVE, "reserved"},
    {"default", "local/cert:web10/k", HF_EXCLUSIVE, "belongs to"},
    {"default", "t//k", HF_EXCLUSIVE, "empty segment"},
    {"strict", "t/n/k/slot-1", HF_SHARED, "shared holds"},
    {"strict", "t/n/k/slot-3", HF_EXCLUSIVE, "has slots"},
};

/*
 * Submit a request of this kind to a new core. Returns how many requests the
 * core has sent to the store, which is 0 if it has refused.
 */
static size_t submit(enum hf_request_kind kind, const struct attempt *attempt,
                     struct hf_error *error)
{
    static const struct hf_class closed = {
        .name = "closed", .allow = "cert:db1", .reserves = "pay/*"};
    static const struct hf_class strict = {.name = "strict", .slots = 2};
    static const struct hf_class *const list[] = {&hf_class_default, &closed,
                                                  &strict};
    static const struct hf_core_classes classes = {.list = list, .count = 3};
    static const struct hf_core_options options = {
        .answer_limit = {1000000000}, .ops_max = 8, .in_arbiter = true};
    struct hf_core *core = hf_core_new(&options, &classes);
    struct hf_request request = {
        .kind = kind,
        .caller = {.identity = "cert:web1", .names = "cert:web1"},
        .session.lease = 7};
    struct hf_op naming = {.core = core, .request = &request};
    struct hf_input input = {
        .kind = HF_INPUT_REQUEST, .request = &request, .now = {1}};
    struct hf_output output;
    size_t count;

    assert_non_null(core);
    hf_access_make_session_id(&naming, request.session.lease, HF_TTL_LEAST_MS,
                              request.session.id);
    snprintf(request.key, sizeof(request.key), "%s", attempt->key);
    snprintf(request.class_name, sizeof(request.class_name), "%s",
             attempt->class_name);
    if (kind == HF_REQUEST_FORCE)
        request.in.force.reason[0] = 'x';
    else if (kind == HF_REQUEST_FREEZE)
        request.in.freeze =
            (struct hf_freeze_in){.until_wall_ms = 1000, .why = "x"};
    else if (kind == HF_REQUEST_EXPECT)
        request.in.acquire =
            (struct hf_acquire_in){.mode = attempt->mode, .every_ms = 1000};
    else if (hf_request_rows[kind].rules != HF_RULES_SESSION)
        request.in.acquire.mode = attempt->mode;
    assert_int_equal(hf_core_step(core, &input, &output), HF_ERR_OK);
    count = output.send_count;
    *error = request.error;
    hf_core_free(core);
    hf_request_clear(&request);
    return count;
}

static void try_all(enum hf_request_kind kind, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *refusal = attempts[i].refusal;
        struct hf_error error;
        size_t sent = submit(kind, &attempts[i], &error);

        if (refusal ? sent || !strstr(error.text, refusal) : !sent)
            fail_msg("%s, attempt %zu: sent %zu, said \"%s\"",
                     hf_request_name(kind), i, sent, error.text);
    }
}

static void each_request_that_writes_is_checked_or_exempt(void **state)
{
    (void)state;
    for (int i = 0; i < HF_REQUEST_COUNT; i++) {
        enum hf_request_kind kind = (enum hf_request_kind)i;
        const struct hf_request_row *row = &hf_request_rows[kind];
        struct hf_error error;

        if (row->effect != HF_EFFECT_WRITES)
            continue;
        switch (row->rules) {
        case HF_RULES_LOCK:
        case HF_RULES_RECORD:
            try_all(kind, sizeof(attempts) / sizeof(attempts[0]));
            break;
        case HF_RULES_SESSION:
            /*
             * A request to open a session has no key. So try only the first
             * four entries of `attempts`; the others violate rules on keys and
             * modes.
             */
            try_all(kind, 4);
            break;
        case HF_RULES_OPERATOR:
            /*
             * The core need not check this request: the arbiter accepts it only
             * from root.
             */
            if (row->sender == HF_SENDER_ROOT)
                break;
            assert_int_equal(submit(kind, attempts, &error), 0);
            assert_int_equal(error.code, HF_ERR_DENIED);
            break;
        case HF_RULES_OWN:
            if (kind == HF_REQUEST_FORGET) {
                /* FORGET, which retires a job, names no class. Only the second
                 * entry of `attempts` has a key that is the sender's own. */
                for (size_t j = 0; j < 7; j++)
                    assert_int_equal(submit(kind, &attempts[j], &error),
                                     j == 1);
                break;
            }
            /* CRON_SYNC stores the sender's own list, whose keys it checks one
             * by one; see tests/arbiter/job_schedules.bats. */
            assert_true(
                kind == HF_REQUEST_RELEASE || kind == HF_REQUEST_CRON_SYNC ||
                kind == HF_REQUEST_OUTPUT_PUT || kind == HF_REQUEST_WITHDRAW ||
                kind == HF_REQUEST_HOST_ENROLL ||
                kind == HF_REQUEST_HOST_RENEW ||
                row->sender == HF_SENDER_OWNER);
            break;
        case HF_RULES_NO_CLASS:
        case HF_RULES_CLASS:
            fail_msg("%s writes, but has no rules", row->name);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_request_that_writes_is_checked_or_exempt),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
