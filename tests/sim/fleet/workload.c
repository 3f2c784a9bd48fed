/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts the simulated jobs on the hosts; see workload.h. A "line" (struct line
 * in checker.h) is one job of the workload: a command line that several hosts
 * run repeatedly under the same key. A "run" is one attempt of one host to run
 * a line.
 */
#include "tests/sim/fleet/workload.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/fleet/choice.h"
#include "tests/sim/fleet/curl.h"
#include "tests/sim/fleet/proxy.h"
#include "tests/sim/fleet/shell.h"
#include "tests/sim/fleet/task.h"

/* The schedule of one command line on one host, like an entry in a crontab. */
struct entry {
    struct event event; /* Starts the next run. Must be the first member. */
    struct line *line;
    struct host *host;
    struct hf_sim_random random;
    int64_t skew; /* How late this host's cron starts the line. */
};

static struct entry entries[LINES_MAX][HOSTS_MAX];

static void run_curl(struct run *run)
{
    bool is_clean;

    checker_key_requested(run);
    is_clean = curl(run);
    if (is_clean && run->stage == RUN_FINISHING)
        proxy_note_finished(run);
    checker_client_exits(run, is_clean);
}

static void run_client(void *argument)
{
    struct run *run = argument;
    const struct line_plan *plan = run->line->plan;
    struct entry *entry = &entries[run->line - lines][run->host - fleet.hosts];

    if (run->is_curl)
        run_curl(run);
    else
        lockrun(run);
    if (plan->wait)
        event_set(&entry->event,
                  world.now + between(&entry->random, 10 * MS, plan->period));
    free(run);
}

static void start_run(struct event *event)
{
    struct entry *entry = (struct entry *)event;
    const struct line_plan *plan = entry->line->plan;
    struct run *run;

    if (!plan->wait)
        event_set(event,
                  (world.now / plan->period + 1) * plan->period + entry->skew);
    if (!plan->wait && machine_is_paused(entry->host->machine))
        return;
    run = world_alloc(sizeof(*run));
    run->line = entry->line;
    run->host = entry->host;
    run->random.state = hf_sim_random_next(&entry->random);
    run->wait = plan->wait;
    if (plan->class == CLASS_BATCH && one_in(&run->random, 6))
        /*
         * Simulate a person who starts the cron job by hand, and waits for the
         * key.
         */
        run->wait = 20 * SECOND;
    run->is_curl = plan->has_curl && one_in(&run->random, 2);
    run->is_shared =
        plan->has_readers && !run->is_curl && one_in(&run->random, 2);
    if (one_in(&run->random, 4))
        run->jitter = plan->jitter;
    snprintf(run->name, sizeof(run->name), "line %zu on %s", plan->part,
             run->host->machine->name);
    snprintf(run->key, sizeof(run->key), "%s", run->line->key);
    run->task = task_start(run->host->machine, run_client, run);
}

void workload_begin(void)
{
    for (size_t l = 0; l < fleet.plan.line_count; l++) {
        const struct line_plan *plan = lines[l].plan;

        for (size_t h = 0; h < plan->host_count; h++) {
            struct entry *entry = &entries[l][h];

            entry->event.run = start_run;
            entry->line = &lines[l];
            entry->host = &fleet.hosts[h];
            entry->random = world_random("entry", plan->part * HOSTS_MAX + h);
            entry->skew = between(&entry->random, 0,
                                  choose(&entry->random, CHOICE_SKEW_MS) * MS);
            event_set(&entry->event,
                      world.now + plan->begins_at +
                          between(&entry->random, 0, plan->period));
        }
    }
}

struct run *workload_pick(struct hf_sim_random *random, bool only_waiters)
{
    struct run *picked = NULL;
    int64_t seen = 0;

    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        struct run *run;

        TAILQ_FOREACH(run, &lines[i].runs, entry)
        {
            if ((!only_waiters || run->stage == RUN_ASKING) &&
                one_in(random, ++seen))
                picked = run;
        }
    }
    return picked;
}

struct run *workload_current(void)
{
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        struct run *run;

        TAILQ_FOREACH(run, &lines[i].runs, entry)
        {
            if (run->task == task_current())
                return run;
        }
    }
    return NULL;
}
