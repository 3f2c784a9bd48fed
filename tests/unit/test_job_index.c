/* SPDX-License-Identifier: Apache-2.0 */
/* Tests grants and releases that start from an index of jobs which is out of
 * date (core/job/job_index.h). */
#include <string.h>

#include "core/op.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/load.h"

#define KEY "shop/prod/report"
#define NEVER_RAN "{\"version\":1}"
#define HAS_RUN "{\"version\":1,\"counted_started_ms\":500}"

static struct load load;
static struct hf_request grant;
static const struct hf_store_ops *real_ops;
/* How many of the next transactions get an unknown outcome, and no effect. */
static int to_lose;
static struct hf_store_request *lost;

static void submit(struct hf_store *store, struct hf_store_request *request,
                   struct hf_time now)
{
    if (!to_lose || request->kind != HF_STORE_TXN) {
        real_ops->submit(store, request, now);
        return;
    }
    to_lose--;
    request->outcome = HF_OUTCOME_UNKNOWN;
    lost = request;
}

static struct hf_store_request *next(struct hf_store *store, struct hf_time now)
{
    struct hf_store_request *answer = lost ? lost : real_ops->next(store, now);

    lost = NULL;
    return answer;
}

static uint64_t count_seen(const void *context, struct hf_bytes key)
{
    (void)context;
    return grant.out.acquire.token &&
           hf_bytes_has_prefix(key, hf_bytes_of(HF_PATH_ROOT "hold/"));
}

/* Return the job's record. Unless `text` is NULL, then replace that record, as
 * another arbiter would. */
static struct hf_job exchange_record(const char *text)
{
    struct hf_store *other = hf_sim_open(load.world);
    struct hf_txn txn = {.extra = NULL};
    struct hf_job job = {.version = 0};

    hf_txn_begin(&txn);
    (void)hf_txn_get(&txn, HF_THEN, HF_PATH_JOBS KEY);
    if (text)
        hf_txn_put(&txn, HF_THEN, HF_PATH_JOBS KEY, text, strlen(text), 0);
    hf_store_submit(other, &txn.send.store, load.now);
    assert_non_null(hf_store_next(other, load.now));
    if (hf_txn_record(&txn, 0))
        (void)hf_job_decode(hf_txn_record(&txn, 0), &job);
    hf_store_request_clear(&txn.send.store);
    other->ops->close(other);
    return job;
}

static void ask(struct hf_request *request)
{
    request->caller.identity = request->caller.names = "cert:web1";
    load_ask(&load, request);
}

/* Start an arbiter whose index has the record `indexed`, or none for NULL. Then
 * put `stored` into the store, unless it is NULL. */
static void begin(const char *indexed, const char *stored)
{
    static struct hf_store_ops ops;
    struct hf_request list = {.kind = HF_REQUEST_JOB_LIST};
    struct hf_request open = {.kind = HF_REQUEST_SESSION_OPEN,
                              .class_name = "batch",
                              .in.open.ttl_ms = 60000};
    struct hf_request other = {.kind = HF_REQUEST_ACQUIRE,
                               .class_name = "batch",
                               .key = "shop/prod/other",
                               .in.acquire.grant = {1}};

    load_open_arbiter(&load);
    ask(&open);
    (void)exchange_record(indexed);
    ask(&list);
    load_pass(&load, hf_duration_ms(100));
    assert_int_equal(list.answer, HF_ANSWER_DONE);
    hf_request_clear(&list);
    /* After this change the loader pauses, and no more time passes. */
    other.session = open.session;
    ask(&other);
    (void)exchange_record(stored);

    /* From here on, the store has the traits of etcd. */
    load.core->options.traits =
        (struct hf_store_traits){.count_seen = count_seen};
    real_ops = load.store->ops;
    ops = *real_ops;
    ops.submit = submit;
    ops.next = next;
    load.store->ops = &ops;
    grant = (struct hf_request){.kind = HF_REQUEST_ACQUIRE,
                                .class_name = "batch",
                                .key = KEY,
                                .session = other.session,
                                .in.acquire.grant = {9}};
    hf_request_clear(&open);
    hf_request_clear(&other);
    load.counts.requests = 0;
}

static int end(void **state)
{
    (void)state;
    hf_request_clear(&grant);
    load_close(&load);
    return 0;
}

static void ask_for_run(enum hf_answer expected)
{
    grant.in.acquire.clock_ms = grant.in.acquire.run.started_ms = 1000;
    grant.in.acquire.run.period_ms = HF_PERIOD_MINUTE;
    ask(&grant);
    assert_int_equal(grant.answer, expected);
}

/* Release the grant with an outcome. */
static void report(int lost_releases, bool is_at_job_limit)
{
    struct hf_request release = {.kind = HF_REQUEST_RELEASE,
                                 .is_at_job_limit = is_at_job_limit,
                                 .in.hold.result.ending = HF_ENDING_EXIT};
    struct hf_hold_ref hold = {.key = KEY};

    hold.token = grant.out.acquire.token;
    release.session = grant.session;
    hf_request_set_hold(&release, &hold);
    to_lose = lost_releases;
    ask(&release);
    assert_int_equal(release.answer, HF_ANSWER_DONE);
    assert_true(exchange_record(NULL).has_new_outcome);
    hf_request_clear(&release);
}

/* Take a lock that is no job until its release reports an outcome. */
static void lock_and_report(int lost_releases, bool is_at_job_limit)
{
    ask(&grant);
    report(lost_releases, is_at_job_limit);
}

static void a_current_index_saves_the_read_of_a_grant(void **state)
{
    (void)state;
    begin(NEVER_RAN, NULL);
    ask_for_run(HF_ANSWER_GRANTED);
    assert_int_equal(load.counts.requests, 1);
}

static void a_current_index_saves_the_read_of_a_release(void **state)
{
    (void)state;
    begin(HAS_RUN, NULL);
    lock_and_report(0, false);
    assert_int_equal(load.counts.requests, 2);
    assert_int_equal(exchange_record(NULL).counted.run.started_ms, 500);
}

static void a_release_gives_the_index_its_record(void **state)
{
    const struct hf_job_entry *entry;
    struct hf_job indexed, stored;

    (void)state;
    begin(NULL, NULL);
    ask_for_run(HF_ANSWER_GRANTED);
    report(0, false);
    stored = exchange_record(NULL);
    entry = hf_job_index_find(&load.core->jobs, KEY);
    assert_non_null(entry);
    assert_int_equal(hf_job_entry_decode(entry, &indexed), HF_ERR_OK);
    assert_int_equal(indexed.last.created, stored.last.created);
    assert_int_equal(entry->facts.active_ms, stored.ended_ms);
    assert_true(entry->facts.has_outcome);
    assert_false(entry->facts.is_damaged);
    assert_non_null(strstr(entry->hosts, "cert:web1"));
}

static void an_old_index_allows_no_second_run(void **state)
{
    (void)state;
    begin(NEVER_RAN, HAS_RUN);
    ask_for_run(HF_ANSWER_BUSY);
    assert_true(grant.out.acquire.is_duplicate);
}

static void an_old_index_skips_no_run(void **state)
{
    (void)state;
    begin(HAS_RUN, NEVER_RAN);
    ask_for_run(HF_ANSWER_GRANTED);
}

static void a_repeated_release_reopens_no_period(void **state)
{
    (void)state;
    begin(NEVER_RAN, HAS_RUN);
    lock_and_report(4, false);
    assert_int_equal(exchange_record(NULL).counted.run.started_ms, 500);
}

static void a_repeated_release_keeps_what_was_written_in_the_run(void **state)
{
    (void)state;
    begin(NEVER_RAN, NULL);
    ask_for_run(HF_ANSWER_GRANTED);
    (void)exchange_record("{\"version\":1,\"listed_ms\":700}");
    report(3, false);
    assert_int_equal(exchange_record(NULL).listed_ms, 700);
}

static void a_record_that_the_index_lacks_needs_no_room(void **state)
{
    (void)state;
    begin(NULL, HAS_RUN);
    lock_and_report(0, true);
}

static void a_grant_keeps_the_output_that_the_index_omits(void **state)
{
    (void)state;
    begin("{\"version\":1,\"output\":\"disk full\"}", NULL);
    ask_for_run(HF_ANSWER_GRANTED);
    assert_true(strcmp(exchange_record(NULL).output, "disk full") == 0);
}

static void the_index_of_an_earlier_epoch_is_not_used(void **state)
{
    (void)state;
    begin(NEVER_RAN, HAS_RUN);
    /* A restore has given the same revision to another record. */
    load.core->jobs.epoch--;
    load.core->jobs.entries[0]->changed = load.core->jobs.revision + 1;
    ask_for_run(HF_ANSWER_BUSY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_current_index_saves_the_read_of_a_grant,
                                  end),
        cmocka_unit_test_teardown(a_current_index_saves_the_read_of_a_release,
                                  end),
        cmocka_unit_test_teardown(a_release_gives_the_index_its_record, end),
        cmocka_unit_test_teardown(an_old_index_allows_no_second_run, end),
        cmocka_unit_test_teardown(an_old_index_skips_no_run, end),
        cmocka_unit_test_teardown(a_repeated_release_reopens_no_period, end),
        cmocka_unit_test_teardown(
            a_repeated_release_keeps_what_was_written_in_the_run, end),
        cmocka_unit_test_teardown(a_record_that_the_index_lacks_needs_no_room,
                                  end),
        cmocka_unit_test_teardown(a_grant_keeps_the_output_that_the_index_omits,
                                  end),
        cmocka_unit_test_teardown(the_index_of_an_earlier_epoch_is_not_used,
                                  end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
