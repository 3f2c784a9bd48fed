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
static const char *schedule;
static uint32_t uid;
/* The key that each of two hosts lists, "" for none, or NULL if it is dead. */
static const char *listed[2];
static bool have_one_name;
/* What their certificate says, and the revocation of their identity. */
static struct hf_caller caller;
static struct hf_revocation revocation;

static void call(struct hf_request *request)
{
    uint64_t answers = load.answers;

    request->caller = caller;
    load_ask(&load, request);
    while (load.answers == answers)
        load_pass(&load, hf_duration_ms(10));
    if (request->answer != HF_ANSWER_DONE)
        fail_msg("%s", request->error.text);
}

static bool find_revocation(const void *revocations, const char *identity,
                            struct hf_revocation *to)
{
    *to = *(const struct hf_revocation *)revocations;
    return strcmp(to->identity, identity) == 0;
}

static void revoke_host(bool is_replacement)
{
    revocation = (struct hf_revocation){.identity = "cert:web1",
                                        .at_ms = load.wall.ns / 1000000,
                                        .is_replacement = is_replacement};
}

static void sync_host(int host)
{
    struct hf_cron_job job = {.class_name = "batch"};
    struct hf_request sync = {.kind = HF_REQUEST_CRON_SYNC,
                              .in.cron = {.uid = uid,
                                          .parts = 1,
                                          .zone = "0+0",
                                          .jobs = &job,
                                          .job_count = *listed[host] != '\0'}};

    snprintf(sync.in.cron.host, HF_HOST_SIZE, "host%d",
             have_one_name ? 0 : host);
    snprintf(sync.in.cron.machine, HF_KEY_HASH_SIZE, "m%d", host);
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

static uint64_t count_silent_with_jobs(void)
{
    struct hf_request poll = {.kind = HF_REQUEST_JOB_LIST,
                              .in.jobs.is_poll = true};
    uint64_t count;

    call(&poll);
    count = poll.out.jobs.silent_hosts_with_jobs;
    hf_request_clear(&poll);
    return count;
}

static void begin_with(const char *key)
{
    load_open_arbiter(&load);
    load.classes.find_revocation = find_revocation;
    load.classes.revocations = &revocation;
    caller = (struct hf_caller){
        .identity = "cert:web1", .names = "cert:web1", .issued_ms = 1};
    revocation = (struct hf_revocation){.at_ms = 0};
    schedule = "@yearly";
    uid = 0;
    have_one_name = false;
    listed[0] = key;
    listed[1] = NULL;
}

static void begin(const char *key)
{
    begin_with(key);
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

/* The only host lists the job for every minute, and dies at once. */
static void list_often_and_die(void)
{
    schedule = "* * * * *";
    pass(1);
    listed[0] = NULL;
}

static void a_silent_host_stands_for_its_own_jobs(void **state)
{
    (void)state;
    begin(OWN_KEY);
    list_often_and_die();
    pass(14);
    check(HF_JOB_NEW, 1, 0);
    pass(2);
    assert_int_equal(count_silent_with_jobs(), 1);
    pass(DAY + 20);
    check(HF_JOB_NEW, 0, 1);
    assert_int_equal(count_silent_with_jobs(), 1);
    listed[0] = OWN_KEY;
    pass(1);
    assert_int_equal(count_silent_with_jobs(), 0);
    /* Its jobs now have the usual time to run. */
    pass(8);
    check(HF_JOB_NEW, 1, 0);
    pass(2);
    check(HF_JOB_OVERDUE, 1, 0);
    load_close(&load);
}

static void neither_silence_nor_a_return_ends_an_alarm(void **state)
{
    (void)state;
    begin(OWN_KEY);
    schedule = "* * * * *";
    pass(15);
    listed[0] = NULL;
    pass(20);
    check(HF_JOB_OVERDUE, 0, 1);
    listed[0] = OWN_KEY;
    pass(1);
    check(HF_JOB_OVERDUE, 1, 0);
    /* Nor does a sync at an arbiter whose clock is far behind. */
    load.wall.ns -= hf_duration_ms(45 * HF_PERIOD_MINUTE).ns;
    sync_host(0);
    load.wall.ns += hf_duration_ms(45 * HF_PERIOD_MINUTE).ns;
    poll_and_wait();
    check(HF_JOB_OVERDUE, 1, 0);
    load_close(&load);
}

static void a_silent_list_does_not_hide_the_job_of_a_live_host(void **state)
{
    (void)state;
    begin(OWN_KEY);
    list_often_and_die();
    schedule = "@yearly";
    uid = 4242;
    listed[0] = FLEET_KEY;
    pass(20);
    check(HF_JOB_OVERDUE, 1, 0);
    load_close(&load);
}

static void a_silent_host_without_own_jobs_goes_after_a_day(void **state)
{
    (void)state;
    begin(FLEET_KEY);
    list_often_and_die();
    pass(14);
    check(HF_JOB_OVERDUE, 1, 0);
    pass(DAY - 1);
    check(HF_JOB_OVERDUE, 0, 1);
    assert_int_equal(count_silent_with_jobs(), 0);
    pass(4);
    check(HF_JOB_REMOVED, 0, 0);
    load_close(&load);
}

static void so_does_a_host_that_cannot_be_revoked(void **state)
{
    (void)state;
    begin(OWN_KEY);
    caller.issued_ms = 0;
    list_often_and_die();
    pass(DAY + 13);
    check(HF_JOB_NEW, 0, 1);
    pass(4);
    check(HF_JOB_RETIRED, 0, 0);
    load_close(&load);
}

static void a_rebuilt_server_replaces_its_old_machine(void **state)
{
    (void)state;
    for (int minutes_dead = 1; minutes_dead < 30; minutes_dead += 20) {
        begin(OWN_KEY);
        caller.issued_ms = 0;
        list_often_and_die();
        pass(minutes_dead);
        have_one_name = true;
        listed[1] = FLEET_KEY;
        pass(minutes_dead < 15 ? 16 : 2);
        /* It may also be another server of that name, so it is told first. */
        assert_int_equal(count_silent_with_jobs(), 1);
        pass(16);
        check(HF_JOB_RETIRED, 1, 0);
        load_close(&load);
    }
}

static void only_the_same_name_and_identity_replace_a_server(void **state)
{
    (void)state;
    for (int is_same_name = 0; is_same_name < 2; is_same_name++) {
        begin(OWN_KEY);
        caller.issued_ms = 0;
        list_often_and_die();
        have_one_name = is_same_name;
        if (is_same_name)
            caller.identity = "cert:web2";
        listed[1] = FLEET_KEY;
        pass(17);
        assert_int_equal(count_silent_with_jobs(), 1);
        load_close(&load);
    }
}

static void a_namesake_takes_no_job_from_a_server_that_is_heard(void **state)
{
    (void)state;
    begin(OWN_KEY);
    caller.issued_ms = 0;
    have_one_name = true;
    pass(1);
    /* The first server now sends only the list of another user. */
    listed[0] = FLEET_KEY;
    schedule = "* * * * *";
    for (int minute = 0; minute < 40; minute++) {
        uid = 1000;
        listed[1] = NULL;
        pass(1);
        uid = 0;
        listed[1] = FLEET_KEY;
        sync_host(1);
    }
    check(HF_JOB_NEW, 2, 0);
    load_close(&load);
}

static void a_revoked_host_takes_only_its_own_jobs_with_it(void **state)
{
    (void)state;
    for (int is_own = 0; is_own < 2; is_own++) {
        begin(is_own ? OWN_KEY : FLEET_KEY);
        schedule = "* * * * *";
        pass(13);
        check(HF_JOB_OVERDUE, 1, 0);
        revoke_host(false);
        /* Another arbiter may learn of the revocation a little later. */
        load.wall.ns += hf_duration_ms(2000).ns;
        sync_host(0);
        listed[0] = NULL;
        pass(1);
        check(is_own ? HF_JOB_RETIRED : HF_JOB_REMOVED, 0, 0);
        load_close(&load);
    }
}

static void a_revocation_also_retires_an_unlisted_job(void **state)
{
    (void)state;
    begin(OWN_KEY);
    listed[0] = "";
    pass(16);
    revoke_host(true);
    pass(1);
    check(HF_JOB_REMOVED, 0, 0);
    revoke_host(false);
    pass(1);
    check(HF_JOB_RETIRED, 0, 0);
    load_close(&load);
}

static void a_replacement_drops_only_a_machine_that_is_gone(void **state)
{
    (void)state;
    begin(OWN_KEY);
    schedule = "* * * * *";
    pass(13);
    revoke_host(true);
    caller.issued_ms = revocation.at_ms + 1;
    listed[0] = NULL;
    pass(5);
    check(HF_JOB_OVERDUE, 1, 0);
    listed[0] = OWN_KEY;
    pass(1);
    listed[0] = NULL;
    pass(16);
    check(HF_JOB_OVERDUE, 0, 1);
    revoke_host(true);
    pass(1);
    check(HF_JOB_RETIRED, 0, 0);
    load_close(&load);
}

static void an_ephemeral_host_leaves_and_returns_without_alarm(void **state)
{
    (void)state;
    begin(OWN_KEY);
    caller.is_ephemeral = true;
    list_often_and_die();
    pass(14);
    check(HF_JOB_NEW, 1, 0);
    for (int i = 0; i < 4; i++) {
        poll_and_wait();
        assert_int_equal(count_silent_with_jobs(), 0);
    }
    check(HF_JOB_RETIRED, 0, 0);
    listed[0] = OWN_KEY;
    pass(1);
    check(HF_JOB_NEW, 1, 0);
    load_close(&load);
}

static void an_ephemeral_host_takes_its_unlisted_jobs_with_it(void **state)
{
    struct hf_request expect = {.kind = HF_REQUEST_EXPECT,
                                .class_name = "batch",
                                .key = "local/cert:web1/m0/0/default/tidy",
                                .in.acquire.every_ms = 10 * HF_PERIOD_MINUTE};

    (void)state;
    begin_with("");
    caller.is_ephemeral = true;
    call(&expect);
    hf_request_clear(&expect);
    pass(5);
    listed[0] = NULL;
    pass(14);
    check(HF_JOB_OK, 1, 0);
    pass(3);
    check(HF_JOB_RETIRED, 0, 0);
    load_close(&load);
}

static void the_fleet_job_of_an_ephemeral_host_stays_a_problem(void **state)
{
    (void)state;
    begin(FLEET_KEY);
    caller.is_ephemeral = true;
    list_often_and_die();
    pass(14);
    check(HF_JOB_NEW, 1, 0);
    pass(2);
    check(HF_JOB_REMOVED, 0, 0);
    load_close(&load);
}

static void a_renamed_host_keeps_its_jobs(void **state)
{
    (void)state;
    begin(OWN_KEY);
    listed[0] = NULL;
    listed[1] = OWN_KEY;
    pass(DAY + 10);
    check(HF_JOB_NEW, 1, 1);
    assert_int_equal(count_silent_with_jobs(), 0);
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
    load_close(&load);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_removed_line_is_a_problem_until_it_is_back),
        cmocka_unit_test(a_silent_host_stands_for_its_own_jobs),
        cmocka_unit_test(neither_silence_nor_a_return_ends_an_alarm),
        cmocka_unit_test(a_silent_list_does_not_hide_the_job_of_a_live_host),
        cmocka_unit_test(a_silent_host_without_own_jobs_goes_after_a_day),
        cmocka_unit_test(so_does_a_host_that_cannot_be_revoked),
        cmocka_unit_test(a_rebuilt_server_replaces_its_old_machine),
        cmocka_unit_test(only_the_same_name_and_identity_replace_a_server),
        cmocka_unit_test(a_namesake_takes_no_job_from_a_server_that_is_heard),
        cmocka_unit_test(a_revoked_host_takes_only_its_own_jobs_with_it),
        cmocka_unit_test(a_revocation_also_retires_an_unlisted_job),
        cmocka_unit_test(a_replacement_drops_only_a_machine_that_is_gone),
        cmocka_unit_test(an_ephemeral_host_leaves_and_returns_without_alarm),
        cmocka_unit_test(an_ephemeral_host_takes_its_unlisted_jobs_with_it),
        cmocka_unit_test(the_fleet_job_of_an_ephemeral_host_stays_a_problem),
        cmocka_unit_test(a_renamed_host_keeps_its_jobs),
        cmocka_unit_test(neither_an_outage_nor_a_step_of_the_clock_counts),
        cmocka_unit_test(
            after_an_outage_a_job_has_two_minutes_but_an_alarm_stays),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
