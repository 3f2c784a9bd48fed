/* SPDX-License-Identifier: Apache-2.0 */
/* Generates the scenario of the fault CRONTABS; see cron_plan.h. */
#include "tests/sim/fleet/cron_plan.h"

#include <stdio.h>
#include <sys/param.h>

#include "tests/sim/fleet/choice.h"
#include "tests/sim/fleet/fleet.h"

enum { DAY = 24 * 60, FIRST_MINUTE_UTC = 8 * 60 };

struct cron_plan cron_plan;

static int local_minute(int64_t at)
{
    return (int)(DAY + FIRST_MINUTE_UTC + cron_plan.zone_offset + at / MINUTE) %
           DAY;
}

static int64_t last_time(int every, int phase, int64_t at)
{
    return (at / MINUTE - (DAY + local_minute(at) - phase) % every) * MINUTE;
}

int64_t cron_last_time(const struct cron_line *line, int64_t at)
{
    int64_t time = last_time(line->every, line->new_phase, at);

    return time >= line->edited_at
               ? time
               : last_time(line->every, line->phase, MIN(at, line->edited_at));
}

int64_t cron_next_time(const struct cron_line *line, int64_t at)
{
    int64_t time = (at / MINUTE + 1) * MINUTE;

    while (cron_last_time(line, time) != time)
        time += MINUTE;
    return time;
}

bool interval_meets(struct interval interval, int64_t from, int64_t until)
{
    return interval.until && interval.from <= until && interval.until >= from;
}

/* Events begin early, so that there is time for their consequences. */
static int64_t draw_time(struct hf_sim_random *random)
{
    return between(random, 2 * MINUTE, 20 * MINUTE);
}

static struct interval draw_interval(struct hf_sim_random *random,
                                     int64_t length)
{
    int64_t from = draw_time(random);

    return (struct interval){from, from + length};
}

/* Operators act only when they must succeed, so that the plan says when a key
 * is frozen. */
static bool is_calm(int64_t at)
{
    for (size_t i = 0; i < fleet.plan.server_count; i++) {
        if (interval_meets(cron_plan.restarts[i], at - MINUTE, at + MINUTE))
            return false;
    }
    return !interval_meets(cron_plan.outage, at - MINUTE, at + MINUTE);
}

/* Hosts list the new time before it comes. */
static void draw_edit(struct hf_sim_random *random, struct cron_line *line)
{
    line->edited_at =
        line->every == DAY && one_in(random, 2) ? draw_time(random) : NEVER;
    if (line->edited_at == NEVER)
        return;
    line->new_phase = local_minute(line->edited_at +
                                   between(random, 7 * MINUTE, 12 * MINUTE));
    snprintf(line->new_schedule, sizeof(line->new_schedule), "%d %d * * *",
             line->new_phase % 60, line->new_phase / 60);
    world_log(DETAIL_STORY, "PLAN", "%s gets \"%s\" at %.0f s", line->key,
              line->new_schedule, seconds(line->edited_at));
}

static void draw_line(struct hf_sim_random *random, struct cron_line *line)
{
    static const int intervals[] = {1, 2, 5, 10, 15, 20, 30, 60, DAY, DAY};
    static const int64_t lengths[] = {50 * MS, 50 * MS, 5 * SECOND, 90 * SECOND,
                                      30 * MINUTE};
    const struct machine *first = fleet.hosts[0].machine;
    int number = (int)(line - cron_plan.lines);

    line->every = PICK(random, intervals);
    line->phase = local_minute(draw_time(random)) % line->every;
    if (line->every == DAY)
        snprintf(line->schedule, sizeof(line->schedule), "%d %d * * *",
                 line->phase % 60, line->phase / 60);
    else
        snprintf(line->schedule, sizeof(line->schedule), "%d-59/%d * * * *",
                 line->phase, line->every);
    line->kind = (enum cron_line_kind)choose(random, CHOICE_CRON_LINE);
    if (line->kind == LINE_OF_HOST)
        snprintf(line->key, sizeof(line->key), "local/cert:%s/%016zx/line%02d",
                 first->name, first->index, number);
    else
        snprintf(line->key, sizeof(line->key), "shop/cron/line%02d", number);
    draw_edit(random, line);
    line->hangs_at = one_in(random, 6) ? draw_time(random) : NEVER;
    line->has_deaths = one_in(random, 5);
    /* People run by hand what an outage has just cost. */
    line->by_hand_at = one_in(random, 3)
                           ? MAX(cron_plan.outage.until, 2 * MINUTE) +
                                 between(random, 0, MINUTE)
                           : NEVER;
    line->host_count = line->kind == LINE_OF_HOST || one_in(random, 3)
                           ? 1
                           : fleet.plan.host_count;
    line->jitter = one_in(random, 4) ? 3 * MINUTE : 0;
    line->job_max = PICK(random, lengths);
    line->removed_at = one_in(random, 5) ? draw_time(random) : NEVER;
    if (one_in(random, 3))
        line->freeze =
            draw_interval(random, between(random, MINUTE, 20 * MINUTE));
    /* A deploy is short, and may fall on the line's time. */
    if (one_in(random, 4)) {
        line->freeze.from = MAX(
            cron_next_time(line, 2 * MINUTE) - between(random, 0, MINUTE), 0);
        line->freeze.until =
            line->freeze.from + between(random, 20 * SECOND, 3 * MINUTE);
    }
    line->is_delaying = one_in(random, 2);
    if (line->freeze.from > 25 * MINUTE || !is_calm(line->freeze.from) ||
        cron_plan.outage_kind == ETCD_RESTORED)
        line->freeze = (struct interval){0, 0};
    line->is_thawed = one_in(random, 2) && is_calm(line->freeze.until);
    world_log(DETAIL_STORY, "PLAN",
              "%s of kind %d has \"%s\" on %zu hosts, with a jitter of %.0f s",
              line->key, (int)line->kind, line->schedule, line->host_count,
              seconds(line->jitter));
    if (line->removed_at != NEVER)
        world_log(DETAIL_STORY, "PLAN", "%s is removed at %.0f s", line->key,
                  seconds(line->removed_at));
}

static void draw_host(struct hf_sim_random *random, size_t index)
{
    struct cron_host_plan *host = &cron_plan.hosts[index];
    enum cron_state state = (enum cron_state)choose(random, CHOICE_CRON);

    host->lateness =
        between(random, MS, state == CRON_LATE ? 4 * MINUTE : SECOND);
    if (state == CRON_PAUSED)
        host->pause =
            draw_interval(random, between(random, MINUTE, 22 * MINUTE));
    host->leaves = state == CRON_LEAVES;
    if (state == CRON_DEAD || host->leaves)
        host->pause = draw_interval(random, CRON_DURATION);
    if (choose(random, CHOICE_CRON_CUT) && !host->leaves)
        host->cut = draw_interval(random, between(random, MINUTE, 20 * MINUTE));
    world_log(DETAIL_STORY, "PLAN",
              "the cron of %s is %.1f s late, and pauses from %.0f to %.0f s",
              fleet.hosts[index].machine->name, seconds(host->lateness),
              seconds(host->pause.from), seconds(host->pause.until));
}

void cron_plan_draw(struct hf_sim_random *random)
{
    /* With the last offset, the simulation passes midnight. */
    static const int offsets[] = {0, 60, 345, -210, -495};
    int64_t restart_at = between(random, 2 * MINUTE, CRON_DURATION);
    bool has_restarts = choose(random, CHOICE_CRON_RESTARTS);

    cron_plan.zone_offset = PICK(random, offsets);
    for (size_t i = 0; i < fleet.plan.host_count; i++)
        draw_host(random, i);
    for (size_t i = 0; has_restarts && i < fleet.plan.server_count; i++) {
        cron_plan.restarts[i] =
            (struct interval){restart_at, restart_at + 5 * SECOND};
        restart_at += between(random, 30 * SECOND, 3 * MINUTE);
    }
    cron_plan.outage_kind = (enum cron_outage)choose(random, CHOICE_OUTAGE);
    if (cron_plan.outage_kind != NO_OUTAGE) {
        int64_t least = choose(random, CHOICE_OUTAGE_S) * SECOND;

        cron_plan.outage =
            draw_interval(random, between(random, least, least * 4 / 3));
    }
    if (cron_plan.outage_kind == ETCD_RESTORED)
        cron_plan.outage.until = 2 * CRON_DURATION;
    for (size_t i = 0; i < CRON_LINES; i++)
        draw_line(random, &cron_plan.lines[i]);
}
