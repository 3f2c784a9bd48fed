/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes what root does with a crontab that a user has written. The first line
 * of the input is a zone, and the rest is the crontab. Its jobs must be ones
 * that an arbiter accepts, and their times must advance.
 */
#include <stdlib.h>
#include <string.h>

#include "cmd/lockctl/cron/chores.h"
#include "cmd/lockctl/cron/proposal.h"
#include "cmd/lockctl/crontab/exit_status.h"
#include "cmd/lockctl/crontab/user_jobs.h"
#include "core/cron/cron_index.h"
#include "tests/fuzz/fuzz.h"

#define NOW_MS INT64_C(1806195000000)

static void check_job(struct hf_cron_job *job, const struct hf_zone *zone)
{
    const struct hf_cron_list list = {
        .parts = 1, .zone = "0+0", .jobs = job, .job_count = 1};

    must(!hf_cron_list_mistake(&list));
    must(hf_schedule_next(job->schedule, zone, NOW_MS) > NOW_MS);
    must(hf_schedule_around(job->schedule, zone, NOW_MS).last_ms <= NOW_MS);
    must(!job->period_ms ||
         hf_zone_period_end(zone, job->period_ms, NOW_MS) > NOW_MS);
}

static void check_proposal(const char *command, const char *schedule)
{
    struct proposal twins[] = {{.command = command, .schedule = schedule},
                               {.command = command, .schedule = "@daily"}};

    proposals_name_all(twins, 2);
    must(strcmp(twins[0].name, twins[1].name) != 0);
    must(!hf_key_check(phrase_of("a/%s", twins[1].name).text, NULL));
    (void)line_is_chore(command);
}

/* That also parses the line, and plans its verdict. */
static void check_statuses(const char *command)
{
    (void)exit_status_hides(command, "/bin/dash");
    (void)exit_status_hides(command, "/bin/bash");
}

/* A store that knows only the built-in classes. */
static struct hf_request *described;

static void describe(struct hf_transport *transport, struct hf_request *request,
                     struct hf_time now, struct hf_wall wall)
{
    const struct hf_class *class = hf_class_built_in(request->class_name);

    (void)transport, (void)now, (void)wall;
    must(!hf_class_check_name(request->class_name, NULL));
    request->out.rules = class ? *class : hf_class_batch;
    request->answer = HF_ANSWER_DONE;
    described = request;
}

static struct hf_request *answer(struct hf_transport *transport,
                                 struct hf_time now, struct hf_wall wall)
{
    (void)transport, (void)now, (void)wall;
    return described;
}

static int no_fd(struct hf_transport *transport)
{
    (void)transport;
    return -1;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct account account = {
        .name = "app", .uid = 7, .real_home = "/srv/app"};
    struct fuzz_input input = {data, size};
    char *zone_text = fuzz_line(&input);
    struct crontab crontab = {.text = fuzz_text(&input, SIZE_MAX),
                              .user = "app",
                              .daemon.kind =
                                  &hf_cron_kinds[size % HF_CRON_KINDS]};
    const struct cron_host host = {&crontab, &account, crontab.daemon};
    static const struct hf_transport_ops ops = {
        .submit = describe, .next = answer, .fd = no_fd};
    struct hf_transport store = {.ops = &ops};
    struct hf_sys sys;
    struct user_jobs jobs = {
        .uid = account.uid, .sys = &sys, .transport = &store};
    struct user_jobs without_store = {.uid = account.uid, .sys = &sys};
    struct hf_error error;
    struct hf_zone zone;

    if (!hf_zone_parse(zone_text, &zone))
        zone = (struct hf_zone){.count = 1};
    must(crontab_parse(&crontab));
    for (size_t i = 0; i < crontab.count; i++) {
        crontab.lines[i].account = &account;
        if (!crontab.lines[i].command)
            continue;
        check_proposal(crontab.lines[i].command, crontab.lines[i].schedule);
        check_statuses(crontab.lines[i].command);
    }
    hf_sys_init_real(&sys);
    must(!user_jobs_find(&without_store, &host, &error));
    user_jobs_clear(&without_store);
    must(!user_jobs_find(&jobs, &host, &error));
    for (size_t i = 0; i < jobs.count; i++)
        check_job(&jobs.jobs[i], &zone);
    user_jobs_clear(&jobs);
    crontab_clear(&crontab);
    free(zone_text);
    return 0;
}
