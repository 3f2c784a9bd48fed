/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests when the core refuses to enroll, renew or record a host
 * (core/access/op_enrollment.c). Each test begins with the host web1, which has
 * enrolled with the join token "first", and so has used it up.
 */
#include <stdio.h>
#include <string.h>

#include "core/op.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/requests.h"
#include "tests/lib/two_arbiters.h"

enum { ISSUED_MS = 500, EXPIRES_MS = 100000, TOKEN_LASTS_MS = 1000000 };

static struct hf_request request;
static struct hf_enrollment_in *const in = &request.in.enrollment;

/* A request that `other` submits between a read and a write of `load`. */
static struct hf_request rival;

/* Begin `request` anew, for web1 and the join token with this id. */
static void begin(enum hf_request_kind kind, const char *token)
{
    hf_request_clear(&request);
    request = (struct hf_request){.kind = kind, .caller.identity = "unix:0"};
    *in = (struct hf_enrollment_in){
        .token = {.hash = {1}, .names = "web*", .uses = 1},
        .host = {.name = "web1",
                 .public_key = {1},
                 .issued_ms = ISSUED_MS,
                 .expires_ms = EXPIRES_MS},
        .ttl_ms = TOKEN_LASTS_MS,
        .is_key_valid = true};
    snprintf(in->token.id, sizeof(in->token.id), "%s", token);
    snprintf(in->host.token, sizeof(in->host.token), "%s", token);
}

/* Begin the enrollment of the new host web2. */
static void begin_web2(const char *token)
{
    begin(HF_REQUEST_HOST_ENROLL, token);
    snprintf(in->host.name, sizeof(in->host.name), "web2");
}

static void create_token(const char *id, bool replaces)
{
    begin(HF_REQUEST_JOIN_TOKEN_CREATE, id);
    in->token.replaces = replaces;
    assert_answered(HF_ANSWER_DONE);
}

static void set_clock(int64_t ms)
{
    load.wall.ns = ms * 1000000;
}

static int set_up(void **state)
{
    (void)state;
    load_open_arbiter(&load);
    open_other();
    create_token("first", false);
    begin(HF_REQUEST_HOST_ENROLL, "first");
    assert_answered(HF_ANSWER_DONE);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    (void)load_weigh(&other);
    load_close(&load);
    hf_request_clear(&request);
    return 0;
}

static void a_token_needs_its_whole_secret(void **state)
{
    (void)state;
    begin(HF_REQUEST_HOST_ENROLL, "first");
    in->token.hash[HF_SHA256_SIZE - 1] = 1;
    assert_refused("does not know this join token");
    begin(HF_REQUEST_HOST_ENROLL, "none");
    memset(in->token.hash, 0, sizeof(in->token.hash));
    assert_refused("does not know this join token");
}

static void only_the_same_valid_host_repeats_an_enrollment(void **state)
{
    (void)state;
    begin(HF_REQUEST_HOST_ENROLL, "first");
    assert_answered(HF_ANSWER_DONE);
    begin(HF_REQUEST_HOST_ENROLL, "first");
    in->host.public_key[0]++;
    assert_refused("make another");
    begin(HF_REQUEST_HOST_ENROLL, "first");
    in->host.public_key[HF_PUBLIC_KEY_SIZE - 1]++;
    assert_refused("make another");
    begin(HF_REQUEST_HOST_ENROLL, "first");
    in->revoked_ms = ISSUED_MS;
    assert_refused("revoked with this key");
    set_clock(EXPIRES_MS);
    begin(HF_REQUEST_HOST_ENROLL, "first");
    assert_refused("make another");
}

static void a_token_that_has_ended_allows_no_repeat(void **state)
{
    (void)state;
    begin(HF_REQUEST_JOIN_TOKEN_REVOKE, "first");
    assert_answered(HF_ANSWER_DONE);
    begin(HF_REQUEST_HOST_ENROLL, "first");
    assert_refused("is revoked");
    create_token("old", false);
    load.core->seal.epoch++;
    begin(HF_REQUEST_HOST_ENROLL, "old");
    assert_refused("is void");
}

static void a_replacement_is_later_and_happens_once(void **state)
{
    (void)state;
    create_token("second", true);
    create_token("third", true);
    begin(HF_REQUEST_HOST_ENROLL, "second");
    assert_answered(HF_ANSWER_DONE);
    begin(HF_REQUEST_HOST_ENROLL, "third");
    assert_refused("try again after that time");
    set_clock(2000);
    begin(HF_REQUEST_HOST_ENROLL, "third");
    assert_answered(HF_ANSWER_DONE);
    begin(HF_REQUEST_HOST_ENROLL, "second");
    assert_refused("make another");
}

static void only_the_recorded_certificate_is_renewed(void **state)
{
    (void)state;
    begin(HF_REQUEST_HOST_RENEW, "");
    assert_answered(HF_ANSWER_DONE);
    begin(HF_REQUEST_HOST_RENEW, "");
    in->host.public_key[0]++;
    assert_refused("another key");
    begin(HF_REQUEST_HOST_RENEW, "");
    in->host.name[0] = 'W';
    assert_refused("another key");
    begin(HF_REQUEST_HOST_RENEW, "");
    in->host.issued_ms++;
    assert_refused("another key");
    begin(HF_REQUEST_HOST_RENEW, "");
    in->is_key_valid = false;
    assert_refused("not a point");
}

static void only_a_newer_certificate_is_recorded(void **state)
{
    (void)state;
    begin(HF_REQUEST_HOST_RECORD, "");
    assert_answered(HF_ANSWER_DONE);
    begin(HF_REQUEST_HOST_RECORD, "");
    in->host.public_key[0]++;
    assert_refused("not newer");
    begin(HF_REQUEST_HOST_RECORD, "");
    in->revoked_ms = ISSUED_MS;
    assert_refused("not newer");
}

static void an_enrollment_needs_an_arbiter_and_an_open_store(void **state)
{
    (void)state;
    seal_store(load.core);
    begin(HF_REQUEST_HOST_RENEW, "");
    assert_refused("sealed");
    load.core->options.in_arbiter = false;
    begin(HF_REQUEST_HOST_RENEW, "");
    assert_refused("only an arbiter");
}

static void a_token_is_judged_by_the_stored_epoch(void **state)
{
    uint32_t epoch = load.core->seal.epoch;

    (void)state;
    /* The core remembers an epoch record that the store no longer has. */
    load.core->seal.epoch++;
    load.core->seal.revision++;
    begin(HF_REQUEST_HOST_ENROLL, "first");
    assert_answered(HF_ANSWER_DONE);
    assert_int_equal(load.core->seal.epoch, epoch);
}

/* A newer version may have put a restriction into the unknown member. */
static void a_token_with_an_unknown_member_enrolls_nobody(void **state)
{
    struct hf_value value = {0};
    char text[1024];

    (void)state;
    begin_web2("second");
    in->token.epoch = load.core->seal.epoch;
    in->token.expires_ms = TOKEN_LASTS_MS;
    assert_int_equal(hf_value_encode(hf_join_token_fields, &in->token,
                                     HF_STORE_VALUE_BYTES_MAX, &value),
                     HF_ERR_OK);
    snprintf(text, sizeof(text), "{\"only_from\":\"a\",\"hash\":\"01%062d\",%s",
             0, value.text + 1);
    set_record(HF_PATH_ROOT "enrollment/token/second", text);
    assert_refused("too new");
    snprintf(text, sizeof(text), "{\"hash\":\"01%062d\",%s", 0, value.text + 1);
    set_record(HF_PATH_ROOT "enrollment/token/second", text);
    hf_value_clear(&value);
    begin_web2("second");
    assert_answered(HF_ANSWER_DONE);
}

/* ---- changes of the store between the read and the write ----------------- */

static void submit_rival(const struct hf_branch *write)
{
    (void)write;
    other.wall = load.wall;
    load_ask(&other, &rival);
    assert_int_equal(rival.answer, HF_ANSWER_DONE);
    hf_request_clear(&rival);
}

/* Keep `request`, which was only begun, to overtake the next write. */
static void make_rival(void)
{
    rival = request;
    before_write = submit_rival;
}

static void a_use_of_a_token_is_spent_once(void **state)
{
    (void)state;
    create_token("second", false);
    begin_web2("second");
    snprintf(in->host.name, sizeof(in->host.name), "web3");
    make_rival();
    begin_web2("second");
    assert_refused("is used-up");
}

static void
an_enrollment_does_not_undo_the_revocation_of_its_token(void **state)
{
    (void)state;
    create_token("second", false);
    begin(HF_REQUEST_JOIN_TOKEN_REVOKE, "second");
    make_rival();
    begin_web2("second");
    assert_refused("is revoked");
}

static void two_tokens_do_not_give_one_name_to_two_keys(void **state)
{
    (void)state;
    create_token("second", false);
    create_token("third", false);
    begin_web2("second");
    in->host.public_key[0]++;
    make_rival();
    begin_web2("third");
    assert_refused("is taken");
}

static void a_renewal_does_not_undo_a_replacement(void **state)
{
    (void)state;
    create_token("second", true);
    set_clock(2000);
    begin(HF_REQUEST_HOST_ENROLL, "second");
    in->host.public_key[0]++;
    make_rival();
    begin(HF_REQUEST_HOST_RENEW, "");
    in->host.expires_ms = 2 * EXPIRES_MS;
    assert_refused("another key");
}

static void a_name_that_was_just_taken_again_is_not_swept(void **state)
{
    const int64_t later_ms = INT64_C(40) * 86400000;

    (void)state;
    set_clock(later_ms);
    begin(HF_REQUEST_HOST_RECORD, "");
    in->host.issued_ms = later_ms;
    in->host.expires_ms = later_ms + EXPIRES_MS;
    make_rival();
    /* A write that is not about web1 is to delete its old record. */
    begin(HF_REQUEST_JOIN_TOKEN_CREATE, "second");
    in->host.name[0] = '\0';
    assert_answered(HF_ANSWER_DONE);
    begin(HF_REQUEST_HOST_ENROLL, "second");
    in->host.public_key[0]++;
    assert_refused("is taken");
}

static void an_enrollment_needs_the_epoch_that_it_has_read(void **state)
{
    (void)state;
    create_token("second", false);
    before_write = damage_epoch;
    begin_web2("second");
    assert_refused("epoch");
}

static void an_enrollment_is_not_written_to_a_restored_store(void **state)
{
    (void)state;
    create_token("second", false);
    before_write = replace_store;
    begin_web2("second");
    assert_refused("");
    assert_int_equal(request.error.code, HF_ERR_SEALED);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_token_needs_its_whole_secret),
        TEST(only_the_same_valid_host_repeats_an_enrollment),
        TEST(a_token_that_has_ended_allows_no_repeat),
        TEST(a_replacement_is_later_and_happens_once),
        TEST(only_the_recorded_certificate_is_renewed),
        TEST(only_a_newer_certificate_is_recorded),
        TEST(an_enrollment_needs_an_arbiter_and_an_open_store),
        TEST(a_token_is_judged_by_the_stored_epoch),
        TEST(a_token_with_an_unknown_member_enrolls_nobody),
        TEST(a_use_of_a_token_is_spent_once),
        TEST(an_enrollment_does_not_undo_the_revocation_of_its_token),
        TEST(two_tokens_do_not_give_one_name_to_two_keys),
        TEST(a_renewal_does_not_undo_a_replacement),
        TEST(a_name_that_was_just_taken_again_is_not_swept),
        TEST(an_enrollment_needs_the_epoch_that_it_has_read),
        TEST(an_enrollment_is_not_written_to_a_restored_store),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
