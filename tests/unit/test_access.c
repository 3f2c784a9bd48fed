/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests core/access/access.h. Each refused request differs from an allowed one
 * in a single respect, so that no other rule can refuse it instead.
 */
#include <stdio.h>
#include <string.h>

#include "core/access/access.h"
#include "core/op.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/load.h"
#include "tests/lib/requests.h"

static const struct hf_caller root = {
    .identity = "unix:0", .names = "unix:0", .sees_all = true};

static struct load load;
/* Anyone may use `plain`. Only cert:db may use `pay`, which reserves keys. */
static struct hf_class plain, pay;
static struct hf_request request;

static int set_up(void **state)
{
    static const struct hf_class *const list[] = {&plain, &pay};

    (void)state;
    plain = (struct hf_class){.name = "plain",
                              .ttl_min_ms = 10000,
                              .ttl_default_ms = 60000,
                              .ttl_max_ms = 60000,
                              .wait_max_ms = 5000,
                              .shared = true,
                              .operators = "cert:ann"};
    pay = plain;
    snprintf(pay.name, sizeof(pay.name), "pay");
    snprintf(pay.allow, sizeof(pay.allow), "cert:db");
    snprintf(pay.operators, sizeof(pay.operators), "cert:bob");
    snprintf(pay.reserves, sizeof(pay.reserves), "t/pay/*");
    load_open_arbiter(&load);
    load.classes = (struct hf_core_classes){.list = list, .count = 2};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    load_close(&load);
    hf_request_clear(&request);
    return 0;
}

/* Begin `request` anew. */
static void begin(enum hf_request_kind kind, struct hf_caller caller,
                  const char *key)
{
    hf_request_clear(&request);
    request = (struct hf_request){
        .kind = kind, .caller = caller, .class_name = "plain"};
    snprintf(request.key, sizeof(request.key), "%s", key);
}

static struct hf_session_ref open_session(struct hf_caller caller)
{
    begin(HF_REQUEST_SESSION_OPEN, caller, "");
    load_ask(&load, &request);
    assert_int_equal(request.answer, HF_ANSWER_DONE);
    return request.session;
}

static void begin_acquire(struct hf_caller caller, const char *key)
{
    struct hf_session_ref session = open_session(caller);

    begin(HF_REQUEST_ACQUIRE, caller, key);
    request.session = session;
    request.in.acquire.grant[0] = (uint8_t)++load.grants;
}

/* Begin a NOT_STARTED or an EXPECT. */
static void begin_record(enum hf_request_kind kind, struct hf_caller caller,
                         const char *key)
{
    begin(kind, caller, key);
    if (kind == HF_REQUEST_EXPECT)
        request.in.acquire.every_ms = 60000;
}

/* Return an operation for the functions that only answer a question. */
static const struct hf_op *as(struct hf_caller caller)
{
    static struct hf_op op;

    begin(HF_REQUEST_LIST, caller, "");
    op.core = load.core;
    op.request = &request;
    return &op;
}

static void a_session_needs_all_of_its_id_its_secret_and_the_key(void **state)
{
    (void)state;
    begin(HF_REQUEST_SESSION_OPEN, WEB, "");
    memset(request.secret, 7, HF_SECRET_SIZE);
    assert_answered(HF_ANSWER_DONE);
    for (char *digit = request.session.id; *digit; digit++) {
        char right = *digit;

        *digit = right == '0' ? '1' : '0';
        assert_false(hf_core_has_session(load.core, &request));
        *digit = right;
    }
    for (size_t i = 0; i < HF_SECRET_SIZE; i++) {
        request.secret[i] ^= 1;
        assert_false(hf_core_has_session(load.core, &request));
        request.secret[i] ^= 1;
    }
    assert_true(hf_core_has_session(load.core, &request));
    load.core->options.session_key[HF_SIPHASH_KEY_SIZE - 1] ^= 1;
    assert_false(hf_core_has_session(load.core, &request));
}

static void a_session_serves_only_its_identity_and_secret(void **state)
{
    struct hf_session_ref session;

    (void)state;
    begin(HF_REQUEST_SESSION_OPEN, WEB, "");
    request.secret[0] = 1;
    assert_answered(HF_ANSWER_DONE);
    session = request.session;
    for (uint8_t secret = 0; secret < 3; secret++) {
        begin(HF_REQUEST_RENEW, WEB, "");
        request.session = session;
        request.secret[0] = secret;
        assert_int_equal(hf_core_has_session(load.core, &request), secret == 1);
    }
    session = open_session(WEB);
    assert_true(hf_access_owns(as(WEB), session.id));
    assert_false(hf_access_owns(as(DB), session.id));
    /* A session is checked even if the request does not need one. */
    begin_record(HF_REQUEST_EXPECT, DB, "t/n/k");
    request.session = session;
    assert_answered(HF_ANSWER_LOST);
    /* The number of a lease is no substitute for the id. */
    begin(HF_REQUEST_SESSION_CLOSE, DB, "");
    request.session.lease = session.lease;
    assert_answered(HF_ANSWER_LOST);
    begin(HF_REQUEST_ACQUIRE, DB, "t/n/k");
    request.session.lease = session.lease;
    assert_answered(HF_ANSWER_LOST);
}

static void a_session_does_not_outlive_its_epoch(void **state)
{
    struct hf_session_ref session = open_session(WEB);

    (void)state;
    load.core->options.traits.keeps_epoch = false;
    assert_false(hf_access_has_outlived_epoch(load.core, session.id));
    load.core->seal.epoch++;
    assert_true(hf_access_has_outlived_epoch(load.core, session.id));
}

static void times_are_within_the_range_of_the_class(void **state)
{
    (void)state;
    begin(HF_REQUEST_SESSION_OPEN, WEB, "");
    request.in.open.ttl_ms = plain.ttl_min_ms - 1;
    assert_refused("out of range");
    begin(HF_REQUEST_SESSION_OPEN, WEB, "");
    request.in.open.ttl_ms = plain.ttl_max_ms + 1;
    assert_refused("out of range");
    begin_acquire(WEB, "t/n/k");
    request.in.acquire.wait_ms = -1;
    assert_refused("out of range");
    begin_acquire(WEB, "t/n/k");
    request.in.acquire.wait_ms = plain.wait_max_ms + 1;
    assert_refused("out of range");
}

static void a_slot_is_numbered_and_exclusive(void **state)
{
    (void)state;
    plain.slots = 2;
    begin_acquire(WEB, "t/n/k");
    assert_refused("has slots");
    begin_acquire(WEB, "t/n/k/slot-2");
    request.in.acquire.mode = HF_SHARED;
    assert_refused("has slots");
    begin_acquire(WEB, "t/n/k/slot-2");
    assert_answered(HF_ANSWER_GRANTED);
}

static void only_root_is_the_notifier_and_only_for_its_key(void **state)
{
    (void)state;
    snprintf(pay.reserves, sizeof(pay.reserves), "*");
    begin_acquire(WEB, HF_NOTIFY_KEY);
    assert_refused("reserved");
    begin_acquire(root, "t/n/k");
    assert_refused("reserved");
    begin_acquire(root, HF_NOTIFY_KEY);
    assert_answered(HF_ANSWER_GRANTED);
    begin_acquire(root, HF_NOTIFY_KEY);
    request.in.acquire.wait_ms = plain.wait_max_ms + 1;
    assert_refused("out of range");
}

/* Change `plain` or `pay` so that the request gets this refusal. */
static void tighten(const char *refusal)
{
    if (strcmp(refusal, "shared holds") == 0)
        plain.shared = false;
    else if (strcmp(refusal, "longer TTL") == 0)
        plain.ttl_max_ms = plain.ttl_min_ms;
    else if (strcmp(refusal, "(allow)") == 0)
        snprintf(plain.allow, sizeof(plain.allow), "cert:db");
    else if (strcmp(refusal, "reserved") == 0)
        snprintf(pay.reserves, sizeof(pay.reserves), "*");
    else if (strcmp(refusal, "has just been changed") == 0)
        plain.fails_open = true;
    else if (strcmp(refusal, "unknown class") == 0)
        snprintf(plain.name, sizeof(plain.name), "renamed");
    else
        load.core->seal.barrier =
            (struct hf_policy_barrier){.at_ms = 2, .before_ms = 1};
}

/*
 * Ask for a key that is held, and tighten the rules either before that, or
 * while the request waits.
 */
static void ask_for_held_key(struct hf_caller caller, const char *key,
                             const char *refusal, bool waits)
{
    struct hf_request close = {.kind = HF_REQUEST_SESSION_CLOSE,
                               .caller = caller};

    tear_down(NULL);
    set_up(NULL);
    begin_acquire(caller, key);
    assert_answered(HF_ANSWER_GRANTED);
    close.session = request.session;
    begin_acquire(caller, key);
    request.in.acquire.mode = HF_SHARED;
    if (waits) {
        request.in.acquire.digest = hf_class_digest(&plain);
        request.in.acquire.wait_ms = plain.wait_max_ms;
        load_ask(&load, &request);
        tighten(refusal);
        load_ask(&load, &close);
        load_pass(&load, hf_duration_ms(plain.wait_max_ms));
    } else {
        /* As on etcd, the core now reads the key before it tries to write. */
        load.core->options.traits.cheap_conflict = false;
        tighten(refusal);
        load_ask(&load, &request);
    }
    assert_failed(refusal);
    hf_request_clear(&close);
}

static void rules_apply_before_and_after_a_wait(void **state)
{
    (void)state;
    for (int waits = 0; waits < 2; waits++) {
        ask_for_held_key(WEB, "t/n/k", "shared holds", waits);
        ask_for_held_key(WEB, "t/n/k", "longer TTL", waits);
        ask_for_held_key(WEB, "t/n/k", "(allow)", waits);
        ask_for_held_key(WEB, "t/n/k", "reserved", waits);
        ask_for_held_key(root, HF_NOTIFY_KEY, "shared holds", waits);
        ask_for_held_key(root, HF_NOTIFY_KEY, "longer TTL", waits);
    }
    ask_for_held_key(WEB, "t/n/k", "has just been changed", true);
    ask_for_held_key(WEB, "t/n/k", "is being changed", true);
    ask_for_held_key(WEB, "t/n/k", "unknown class", true);
}

static void a_free_key_is_refused_while_its_class_changes(void **state)
{
    (void)state;
    begin_acquire(WEB, "t/n/k");
    tighten("is being changed");
    assert_refused("is being changed");
}

static void a_record_needs_the_right_cluster(void **state)
{
    static const struct hf_map_config config = {
        .name = "a", .map = {.coord = "a", .entity = "b", .entity_keys = "e/"}};
    struct hf_map_record *record = &load.core->seal.map;

    (void)state;
    (void)open_session(WEB);
    load.core->options.map = &config;
    *record = (struct hf_map_record){.name = "a", .map.coord = "a"};
    begin_record(HF_REQUEST_NOT_STARTED, WEB, "t/n/k");
    assert_refused("another shard map");
    record->map = config.map;
    record->gains = true;
    begin_record(HF_REQUEST_NOT_STARTED, WEB, "t/n/k");
    assert_refused("move has finished");
    plain.entity = true;
    begin_record(HF_REQUEST_NOT_STARTED, WEB, "t/n/k");
    assert_refused("entity tier");
}

static void a_record_needs_an_open_store_and_key(void **state)
{
    (void)state;
    begin(HF_REQUEST_FREEZE, root, "t/cold/");
    request.in.freeze =
        (struct hf_freeze_in){.until_wall_ms = 60000, .why = "repair"};
    assert_answered(HF_ANSWER_DONE);
    begin_record(HF_REQUEST_NOT_STARTED, WEB, "t/cold/k");
    assert_refused("repair");
    seal_store(load.core);
    begin_record(HF_REQUEST_NOT_STARTED, WEB, "t/n/k");
    assert_refused("sealed");
}

static void a_record_counts_against_the_rate(void **state)
{
    (void)state;
    plain.quota[HF_QUOTA_RATE] = 1;
    for (int i = 0; i < 100 && request.answer != HF_ANSWER_FAILED; i++) {
        begin_record(HF_REQUEST_NOT_STARTED, WEB, "t/n/k");
        load_ask(&load, &request);
    }
    assert_failed("quota");
    load.core->options.in_arbiter = false;
    begin(HF_REQUEST_SESSION_OPEN, WEB, "");
    assert_refused("only an arbiter enforces");
}

static void a_client_may_lock_by_class_key_and_owner(void **state)
{
    (void)state;
    assert_true(hf_access_may_lock(as(DB), "pay", "t/pay/k"));
    assert_false(hf_access_may_lock(as(WEB), "pay", "t/pay/k"));
    assert_false(hf_access_may_lock(as(DB), "plain", "t/pay/k"));
    assert_true(hf_access_may_lock(as(DB), "plain", "local/cert:db/k"));
    assert_false(hf_access_may_lock(as(WEB), "plain", "local/cert:db/k"));
    assert_true(hf_access_may_use_a_class(as(WEB)));
    assert_false(hf_access_may_use_a_class(as(CALLER("unix:1000"))));
}

static void reserved_keys_are_hidden_from_others(void **state)
{
    (void)state;
    assert_true(hf_core_is_hidden(&load.classes, "t/pay/k"));
    assert_false(hf_core_is_hidden(&load.classes, "t/n/k"));
    assert_true(hf_access_shows_rules(as(BOB)));
    assert_false(hf_access_shows_rules(as(WEB)));
    assert_true(hf_access_shows_all(as(WEB), "t/n/"));
    assert_false(hf_access_shows_all(as(WEB), "t/"));
    assert_false(hf_access_shows_all(as(WEB), "t/pay/below/"));
    /* To see the keys of one class is not to see all keys. */
    snprintf(plain.reserves, sizeof(plain.reserves), "t/n/*");
    assert_true(hf_access_shows(as(DB), NULL));
    assert_false(hf_access_shows(as(WEB), NULL));
}

static void freeze(struct hf_caller caller, const char *prefix)
{
    begin(HF_REQUEST_FREEZE, caller, prefix);
    request.in.freeze =
        (struct hf_freeze_in){.until_wall_ms = 60000, .why = "repair"};
    load_ask(&load, &request);
}

static void a_freeze_needs_the_operator_of_each_class(void **state)
{
    (void)state;
    freeze(ANN, "t/");
    assert_failed("operators of class pay");
    freeze(BOB, "t/");
    assert_failed("operators of class plain");
    freeze(ANN, "t/pay/below/");
    assert_failed("operators of class pay");
    snprintf(plain.reserves, sizeof(plain.reserves), "t/n/*");
    freeze(ANN, "u/");
    assert_failed("no class reserves");
    freeze(BOB, "t/pay/below/");
    assert_int_equal(request.answer, HF_ANSWER_DONE);
}

static void a_job_is_retired_by_its_own_operator(void **state)
{
    (void)state;
    begin(HF_REQUEST_FORGET, ANN, "t/pay/k");
    assert_refused("no operator");
    begin(HF_REQUEST_FORGET, BOB, "t/n/k");
    assert_refused("no operator");
    begin(HF_REQUEST_FORGET, root, "t//k");
    assert_refused("empty segment");
    assert_true(hf_access_is_any_operator(as(BOB)));
    assert_false(hf_access_is_any_operator(as(WEB)));
}

static void only_an_arbiter_forces_a_release(void **state)
{
    (void)state;
    load.core->options.in_arbiter = false;
    begin(HF_REQUEST_FORCE, ANN, "t/n/k");
    request.in.force.reason[0] = 'x';
    assert_refused("only an arbiter can force");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_session_needs_all_of_its_id_its_secret_and_the_key),
        TEST(a_session_serves_only_its_identity_and_secret),
        TEST(a_session_does_not_outlive_its_epoch),
        TEST(times_are_within_the_range_of_the_class),
        TEST(a_slot_is_numbered_and_exclusive),
        TEST(only_root_is_the_notifier_and_only_for_its_key),
        TEST(rules_apply_before_and_after_a_wait),
        TEST(a_free_key_is_refused_while_its_class_changes),
        TEST(a_record_needs_the_right_cluster),
        TEST(a_record_needs_an_open_store_and_key),
        TEST(a_record_counts_against_the_rate),
        TEST(a_client_may_lock_by_class_key_and_owner),
        TEST(reserved_keys_are_hidden_from_others),
        TEST(a_freeze_needs_the_operator_of_each_class),
        TEST(a_job_is_retired_by_its_own_operator),
        TEST(only_an_arbiter_forces_a_release),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
