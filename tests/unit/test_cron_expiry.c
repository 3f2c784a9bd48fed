/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what an arbiter concludes when hosts stop listing jobs
 * (core/cron/cron_expiry.h). */
#include <stdio.h>
#include <string.h>

#include "tests/lib/cmocka_all.h"
#include "tests/lib/load.h"

#define FLEET_KEY "shop/prod/report"
#define OWN_KEY "local/cert:web1/m/0/default/cron/clean"
enum { DAY = 24 * 60 };

static struct load load;
static const char *schedule = "@yearly";
/* The key that each of two hosts lists, "" for none, or NULL if it is dead. */
static const char *listed[2];

static void call(struct hf_request *request)
{
    uint64_t answers = load.answers;

    request->caller.identity = request->caller.names = "cert:web1";
    load_ask(&load, request);
    while (load.answers == answers)
        load_pass(&load, hf_duration_ms(10));
    assert_int_equal(request->answer, HF_ANSWER_DONE);
}

static void sync_host(int host)
{
    struct hf_cron_job job = {.class_name = "batch"};
    struct hf_request sync = {.kind = HF_REQUEST_CRON_SYNC,
                              .in.cron = {.parts = 1,
                                          .zone = "0+0",
                                          .jobs = &job,
                                          .job_count = *listed[host] != '\0'}};

    snprintf(sync.in.cron.host, HF_HOST_SIZE, "host%d", host);
    snprintf(job.schedule, sizeof(job.schedule), "%s", schedule);
    snprintf(job.key, sizeof(job.key), "%s", listed[host]);
    call(&sync);
}

static void wait_ms(int64_t ms)
{
    load_pass(&load, hf_duration_ms(ms));
    load.wall.ns += hf_duration_ms(ms).ns;
}

static void poll_and_wait(void)
{
    struct hf_request poll = {.kind = HF_REQUEST_JOB_LIST,
                              .in.jobs.is_poll = true};

    call(&poll);
    hf_request_clear(&poll);
    wait_ms(HF_PERIOD_MINUTE / 2);
}

static void pass(int minutes)
{
    while (minutes--) {
        poll_and_wait();
        for (int host = 0; host < 2; host++) {
            if (listed[host])
                sync_host(host);
        }
        poll_and_wait();
    }
}

/* Checks the state of the only job, and the numbers of hosts. */
static void check(enum hf_job_state state, size_t live, size_t silent)
{
    struct hf_request jobs = {.kind = HF_REQUEST_JOB_LIST};
    struct hf_request hosts = {.kind = HF_REQUEST_CRON_HOSTS};

    call(&jobs);
    assert_int_equal(jobs.out.jobs.totals[state], 1);
    call(&hosts);
    assert_int_equal(hosts.out.cron_hosts.count, live + silent);
    for (size_t i = 0; i < hosts.out.cron_hosts.count; i++)
        silent -= hosts.out.cron_hosts.items[i].is_silent;
    assert_int_equal(silent, 0);
    hf_request_clear(&jobs);
    hf_request_clear(&hosts);
}

static void begin(const char *key)
{
    load_open_arbiter(&load);
    listed[0] = key;
    listed[1] = NULL;
    pass(20);
    check(HF_JOB_NEW, 1, 0);
}

static void a_removed_line_is_a_problem_until_it_is_back(void **state)
{
    (void)state;
    begin(FLEET_KEY);
    for (int round = 0; round < 2; round++) {
        listed[0] = "";
        pass(14);
        check(HF_JOB_NEW, 0, 0);
        pass(2);
        check(HF_JOB_REMOVED, 0, 0);
        listed[0] = FLEET_KEY;
        pass(1);
        check(HF_JOB_NEW, 1, 0);
    }
    load_close(&load);
}

static void a_dead_host_takes_only_its_own_jobs_with_it(void **state)
{
    (void)state;
    for (int is_own = 0; is_own < 2; is_own++) {
        begin(is_own ? OWN_KEY : FLEET_KEY);
        listed[0] = NULL;
        pass(14);
        check(HF_JOB_NEW, 1, 0);
        pass(DAY - 1);
        check(HF_JOB_NEW, 0, 1);
        pass(20);
        check(is_own ? HF_JOB_RETIRED : HF_JOB_REMOVED, 0, 0);
        load_close(&load);
    }
}

static void a_renamed_host_keeps_its_jobs(void **state)
{
    (void)state;
    begin(OWN_KEY);
    listed[0] = NULL;
    listed[1] = OWN_KEY;
    pass(DAY + 10);
    check(HF_JOB_NEW, 1, 1);
    listed[1] = NULL;
    pass(10);
    check(HF_JOB_NEW, 1, 0);
    load_close(&load);
}

static void neither_an_outage_nor_a_step_of_the_clock_counts(void **state)
{
    (void)state;
    begin(OWN_KEY);
    listed[0] = NULL;
    load.wall.ns += hf_duration_ms(2 * HF_PERIOD_DAY).ns;
    pass(10);
    wait_ms(HF_PERIOD_MINUTE);
    pass(14);
    check(HF_JOB_NEW, 1, 0);
    pass(2);
    check(HF_JOB_NEW, 0, 1);
    load_close(&load);
}

static void
after_an_outage_a_job_has_two_minutes_but_an_alarm_stays(void **state)
{
    (void)state;
    begin(FLEET_KEY);
    schedule = "* * * * *";
    pass(1);
    wait_ms(20 * HF_PERIOD_MINUTE);
    check(HF_JOB_NEW, 1, 0);
    pass(1);
    check(HF_JOB_NEW, 1, 0);
    pass(2);
    check(HF_JOB_OVERDUE, 1, 0);
    wait_ms(20 * HF_PERIOD_MINUTE);
    check(HF_JOB_OVERDUE, 1, 0);
    schedule = "@yearly";
    load_close(&load);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_removed_line_is_a_problem_until_it_is_back),
        cmocka_unit_test(a_dead_host_takes_only_its_own_jobs_with_it),
        cmocka_unit_test(a_renamed_host_keeps_its_jobs),
        cmocka_unit_test(neither_an_outage_nor_a_step_of_the_clock_counts),
        cmocka_unit_test(
            after_an_outage_a_job_has_two_minutes_but_an_alarm_stays),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
