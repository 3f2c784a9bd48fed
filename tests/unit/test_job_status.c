/* SPDX-License-Identifier: Apache-2.0 */
/* Tests slow runs, misses and retries of a job, in simulated time
 * (core/job/job_status.h). */
#include <string.h>

#include "base/retry.h"
#include "core/job/job_status.h"
#include "core/job/job_store.h"
#include "tests/lib/cmocka_all.h"

#define SECOND INT64_C(1000)
#define MINUTE HF_PERIOD_MINUTE
#define HOUR HF_PERIOD_HOUR
#define DAY HF_PERIOD_DAY
#define MIDNIGHT (21000 * DAY)

static struct hf_crontab list = {.zone.count = 1};
static struct hf_crontab_entry line;
static struct hf_job job;
static struct hf_hold_info run;
static bool is_held;

static void list_job(const char *schedule)
{
    line = (struct hf_crontab_entry){.list = &list,
                                     .zone = &list.zone,
                                     .key = "shop/prod/job",
                                     .schedule = schedule};
    job = (struct hf_job){.version = 1, .listed_ms = MIDNIGHT - 1};
    is_held = false;
}

static void start_with(int64_t at_ms, struct hf_job_run described)
{
    run = (struct hf_hold_info){
        .token = 1, .who = {.since_wall_ms = at_ms, .run = described}};
    run.who.run.started_ms = at_ms;
    memcpy(run.who.run.id, &at_ms, sizeof(at_ms));
    if (line.period_ms) {
        run.who.run.period_ms = line.period_ms;
        run.who.run.period_start_ms = at_ms - at_ms % line.period_ms;
        run.who.run.until_success = line.until_success;
    }
    hf_misses_count(&job, &line, &run.who);
    hf_job_grant(&job, &run.who);
    is_held = true;
}

static void start(int64_t at_ms)
{
    start_with(at_ms, (struct hf_job_run){.started_ms = 0});
}

static void end(int64_t ran_ms, uint32_t status)
{
    run.result = (struct hf_result){
        .ending = HF_ENDING_EXIT, .status = status, .ran_ms = ran_ms};
    hf_job_end(&job, &run, run.who.since_wall_ms + ran_ms);
    is_held = false;
}

static void succeed(int64_t at_ms, int64_t ran_ms)
{
    start(at_ms);
    end(ran_ms, 0);
}

static enum hf_job_state state_at(int64_t now_ms)
{
    static const struct hf_freezes none;
    const struct hf_job_situation situation = {.key = line.key,
                                               .facts = hf_job_facts_of(&job),
                                               .is_held = is_held,
                                               .lines =
                                                   job.listed_ms ? &line : NULL,
                                               .freezes = &none,
                                               .past_freezes = &none,
                                               .now_ms = now_ms};

    return hf_job_status_of(&situation).state;
}

static void assert_slow_after(int64_t limit_ms)
{
    int64_t at_ms = run.who.since_wall_ms + limit_ms;

    assert_int_equal(state_at(at_ms - 1), HF_JOB_RUNNING);
    assert_int_equal(state_at(at_ms), HF_JOB_SLOW);
}

static void a_run_is_slow_after_three_times_the_longest_success(void **state)
{
    (void)state;
    list_job("0 0 * * *");
    start(MIDNIGHT);
    assert_slow_after(6 * HOUR);
    end(2 * SECOND, 0);
    start(MIDNIGHT + DAY);
    assert_slow_after(10 * MINUTE);
    end(HOUR, 0);
    succeed(MIDNIGHT + 2 * DAY, SECOND);
    start(MIDNIGHT + 3 * DAY);
    assert_slow_after(3 * HOUR);
}

static void a_long_failure_does_not_raise_the_limit(void **state)
{
    (void)state;
    list_job("0 0 * * *");
    start(MIDNIGHT);
    end(5 * HOUR, 143);
    succeed(MIDNIGHT + DAY, SECOND);
    start(MIDNIGHT + 2 * DAY);
    assert_slow_after(10 * MINUTE);
}

static void a_long_success_counts_for_a_quarter_but_not_forever(void **state)
{
    (void)state;
    for (int first = 0; first < 50; first++) {
        list_job("0 0 * * *");
        succeed(MIDNIGHT + first * DAY, HOUR);
        for (int day = first + 1; day <= first + 150; day++) {
            succeed(MIDNIGHT + day * DAY, SECOND);
            if (day == first + 100)
                assert_int_equal(hf_run_times_longest_ms(&job.run_times), HOUR);
        }
        assert_int_equal(hf_run_times_longest_ms(&job.run_times), SECOND);
    }
}

static void one_outlier_does_not_change_the_usual_time(void **state)
{
    static const int64_t ran_ms[] = {2000, 3000, 5 * HOUR, 2500, 2000};

    (void)state;
    list_job("0 0 * * *");
    for (int day = 0; day < 5; day++) {
        succeed(MIDNIGHT + day * DAY, ran_ms[day]);
        assert_in_range(hf_run_times_usual_ms(&job.run_times), 2000, 3000);
    }
}

static void a_run_may_have_its_own_limit_or_none(void **state)
{
    const struct hf_job_run endless[] = {
        {.warn_after_ms = HF_WARN_OFF},
        {.is_service = true},
        {.is_worker = true, .warn_after_ms = 1}};

    (void)state;
    list_job("0 0 * * *");
    job.listed_ms = 0;
    start(MIDNIGHT);
    assert_int_equal(state_at(MIDNIGHT + 300 * DAY), HF_JOB_RUNNING);
    end(SECOND, 0);
    start_with(MIDNIGHT + DAY, (struct hf_job_run){.warn_after_ms = MINUTE});
    assert_slow_after(MINUTE);
    for (size_t i = 0; i < sizeof(endless) / sizeof(*endless); i++) {
        list_job("0 0 * * *");
        start_with(MIDNIGHT, endless[i]);
        assert_int_equal(state_at(MIDNIGHT + 300 * DAY), HF_JOB_RUNNING);
    }
}

/* Every third job is idle on most days, and takes about an hour on the others.
 */
static int64_t draw_run_time(int number, int day, uint64_t *random)
{
    int64_t least_ms = SECOND << number % 14;

    if (number % 3 == 0)
        least_ms = (day + number) % (7 + number % 23) ? SECOND : 45 * MINUTE;
    return least_ms + hf_random_below(least_ms, random);
}

static void healthy_jobs_are_not_slow_after_a_month_of_learning(void **state)
{
    uint64_t random = 1;
    int slow_while_learning = 0;

    (void)state;
    for (int number = 0; number < 300; number++) {
        list_job("0 0 * * *");
        for (int day = 0; day < 62; day++) {
            int64_t ran_ms = draw_run_time(number, day, &random);
            enum hf_job_state at_end;

            start(MIDNIGHT + day * DAY);
            at_end = state_at(MIDNIGHT + day * DAY + ran_ms);
            if (day < 31)
                slow_while_learning += at_end == HF_JOB_SLOW;
            else
                assert_int_equal(at_end, HF_JOB_RUNNING);
            end(ran_ms, 0);
        }
    }
    assert_in_range(slow_while_learning, 1, 100);
}

static void a_record_without_run_times_learns_from_its_next_runs(void **state)
{
    const struct hf_record record = {
        .key = hf_bytes_of(HF_PATH_JOBS "shop/prod/job"),
        .value = hf_bytes_of(
            "{\"version\":1,\"ended_ms\":1814313602000,\"outcome\":\"exit\","
            "\"since_wall_ms\":1814313600000,\"ran_ms\":2000,"
            "\"listed_ms\":1814000000000}")};

    (void)state;
    list_job("0 0 * * *");
    assert_int_equal(hf_job_decode(&record, &job), HF_ERR_OK);
    start(MIDNIGHT);
    assert_slow_after(6 * HOUR);
    assert_int_equal(hf_misses_recent(&job.misses, MIDNIGHT), 0);
    end(4 * MINUTE, 0);
    assert_int_equal(hf_run_times_usual_ms(&job.run_times), 4 * MINUTE);
    start(MIDNIGHT + DAY);
    assert_slow_after(12 * MINUTE);
}

static void the_next_run_counts_the_times_without_one(void **state)
{
    (void)state;
    list_job("*/5 * * * *");
    succeed(MIDNIGHT, SECOND);
    succeed(MIDNIGHT + 5 * MINUTE + 50 * SECOND, 7 * MINUTE);
    assert_int_equal(hf_misses_recent(&job.misses, MIDNIGHT), 0);
    succeed(MIDNIGHT + 15 * MINUTE, SECOND);
    assert_true(job.misses.was_busy);
    succeed(MIDNIGHT + 30 * MINUTE, SECOND);
    assert_false(job.misses.was_busy);
    assert_int_equal(job.misses.last_ms, MIDNIGHT + 25 * MINUTE);
    assert_int_equal(hf_misses_recent(&job.misses, MIDNIGHT + HOUR), 3);
    assert_int_equal(hf_misses_recent(&job.misses, MIDNIGHT + 47 * HOUR), 3);
    assert_int_equal(hf_misses_recent(&job.misses, MIDNIGHT + 48 * HOUR), 0);
}

static void with_a_period_only_whole_periods_are_missed(void **state)
{
    (void)state;
    list_job("0 * * * *");
    line.period_ms = DAY;
    succeed(MIDNIGHT, SECOND);
    succeed(MIDNIGHT + DAY + 5 * HOUR, SECOND);
    assert_int_equal(job.misses.on_that_day, 0);
    succeed(MIDNIGHT + 4 * DAY + HOUR, SECOND);
    assert_int_equal(job.misses.on_that_day, 2);
}

static void list_job_until_success(void)
{
    list_job("0 0-2 * * *");
    line.period_ms = DAY;
    line.until_success = true;
}

static void a_failure_is_no_problem_while_its_period_has_attempts(void **state)
{
    (void)state;
    list_job_until_success();
    start(MIDNIGHT);
    end(SECOND, 1);
    assert_int_equal(state_at(MIDNIGHT + HOUR + 9 * MINUTE), HF_JOB_RETRYING);
    /* The next attempt is missing. */
    assert_int_equal(state_at(MIDNIGHT + HOUR + 10 * MINUTE), HF_JOB_FAILED);
    start(MIDNIGHT + 2 * HOUR);
    assert_int_equal(state_at(MIDNIGHT + 2 * HOUR), HF_JOB_RUNNING);
    end(SECOND, 0);
    assert_int_equal(state_at(MIDNIGHT + 3 * HOUR), HF_JOB_OK);
    assert_int_equal(job.recovery.at_ms, 0);
}

static void a_failure_stays_a_problem_after_the_last_attempt(void **state)
{
    (void)state;
    list_job_until_success();
    for (int hour = 0; hour < 3; hour++) {
        start(MIDNIGHT + hour * HOUR);
        end(SECOND, 1);
    }
    assert_int_equal(state_at(MIDNIGHT + 2 * HOUR + MINUTE), HF_JOB_FAILED);
    start(MIDNIGHT + DAY);
    end(SECOND, 1);
    assert_int_equal(state_at(MIDNIGHT + DAY + MINUTE), HF_JOB_FAILED);
    succeed(MIDNIGHT + DAY + HOUR, SECOND);
    assert_int_not_equal(job.recovery.at_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_run_is_slow_after_three_times_the_longest_success),
        cmocka_unit_test(a_long_failure_does_not_raise_the_limit),
        cmocka_unit_test(a_long_success_counts_for_a_quarter_but_not_forever),
        cmocka_unit_test(one_outlier_does_not_change_the_usual_time),
        cmocka_unit_test(a_run_may_have_its_own_limit_or_none),
        cmocka_unit_test(healthy_jobs_are_not_slow_after_a_month_of_learning),
        cmocka_unit_test(a_record_without_run_times_learns_from_its_next_runs),
        cmocka_unit_test(the_next_run_counts_the_times_without_one),
        cmocka_unit_test(with_a_period_only_whole_periods_are_missed),
        cmocka_unit_test(a_failure_is_no_problem_while_its_period_has_attempts),
        cmocka_unit_test(a_failure_stays_a_problem_after_the_last_attempt),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
