/* SPDX-License-Identifier: Apache-2.0 */
/* Simulated time, events and machines; see world.h. */
#include "tests/sim/fleet/world.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/fnv.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/verdict.h"

/* The true wall-clock time at the start of a simulation: 2027-01-15. */
#define WALL_START (INT64_C(1800000000) * SECOND)
/* More events than this within one simulated second indicate a busy loop. */
enum { EVENTS_PER_SECOND_MAX = 400000 };

struct world world;
static struct hf_timers events;

void *world_alloc(size_t size)
{
    void *memory = calloc(1, size);

    if (!memory)
        abort();
    return memory;
}

struct hf_sim_random world_random(const char *purpose, uint64_t number)
{
    struct hf_sim_random random = {
        hf_fnv(HF_FNV_START, purpose, strlen(purpose))};

    random.state = hf_sim_random_next(&random) ^ world.seed;
    random.state = hf_sim_random_next(&random) ^ number;
    random.state = hf_sim_random_next(&random);
    return random;
}

int64_t between(struct hf_sim_random *random, int64_t least, int64_t most)
{
    return hf_sim_random_range(random, least, most);
}

bool one_in(struct hf_sim_random *random, int64_t count)
{
    return between(random, 1, count) == 1;
}

double seconds(int64_t span)
{
    return (double)span / (double)SECOND;
}

void world_log(enum detail detail, const char *who, const char *format, ...)
{
    va_list arguments;

    if (detail > world.detail)
        return;
    printf("%8.3f  %-10s ", seconds(world.now), who);
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
}

/* ---- events -------------------------------------------------------------- */

void event_set(struct event *event, int64_t at)
{
    if (hf_timers_reserve(&events, events.count + 1))
        abort();
    hf_timers_set(&events, &event->timer, (struct hf_time){MAX(at, world.now)});
}

bool event_is_set(const struct event *event)
{
    return event->timer.place != 0;
}

void world_begin(uint64_t seed, enum detail detail)
{
    world = (struct world){.seed = seed, .detail = detail};
}

void world_run_until(int64_t until)
{
    int64_t second = world.now / SECOND;
    int count = 0;

    while (hf_timers_next(&events).ns <= until) {
        struct hf_time at = hf_timers_next(&events);
        struct event *event =
            (struct event *)hf_timers_pop_due(&events, at, UINT64_MAX);

        world.now = at.ns;
        count = world.now / SECOND == second ? count + 1 : 0;
        second = world.now / SECOND;
        if (count > EVENTS_PER_SECOND_MAX)
            verdict_fail("spin", "some process is in a busy loop");
        event->run(event);
    }
    world.now = until;
}

void world_end(void)
{
    world.detail = DETAIL_NONE;
    task_kill_all();
}

/* ---- machines ------------------------------------------------------------ */

struct hf_time machine_steady(const struct machine *machine)
{
    return hf_sim_clock_read(machine->clock, (struct hf_time){world.now});
}

struct hf_wall machine_wall(const struct machine *machine)
{
    return (struct hf_wall){WALL_START + world.now + machine->wall_offset};
}

int64_t machine_when(const struct machine *machine, struct hf_time reading)
{
    if (reading.ns <= machine_steady(machine).ns)
        return world.now;
    return hf_sim_clock_when(machine->clock, reading).ns;
}

bool machine_is_paused(const struct machine *machine)
{
    return machine->paused_until > world.now;
}

void machine_pause(struct machine *machine, int64_t duration)
{
    machine->paused_until =
        MAX(machine->paused_until, hf_add_saturated(world.now, duration));
}

static struct hf_time read_steady(struct hf_sys *sys)
{
    struct machine *machine = (struct machine *)sys;
    struct hf_time reading = machine_steady(machine);

    if (machine->stall && task_runs_on(machine)) {
        machine_pause(machine, machine->stall);
        machine->stall = 0;
        task_sleep(0);
    }
    return reading;
}

static struct hf_wall read_wall(struct hf_sys *sys)
{
    return machine_wall((struct machine *)sys);
}

static int read_random(struct hf_sys *sys, void *to, size_t size)
{
    struct machine *machine = (struct machine *)sys;

    for (size_t i = 0; i < size; i++)
        ((uint8_t *)to)[i] = (uint8_t)hf_sim_random_next(&machine->random);
    return 0;
}

struct machine *machine_new(const char *format, ...)
{
    struct machine *machine = &world.machines[world.machine_count];
    va_list arguments;

    hf_assert(world.machine_count < MACHINES_MAX);
    machine->index = world.machine_count++;
    va_start(arguments, format);
    vsnprintf(machine->name, sizeof(machine->name), format, arguments);
    va_end(arguments);
    /*
     * Keep the real file functions, because the arbiters keep their history in
     * real SQLite files.
     */
    hf_sys_init_real(&machine->sys);
    machine->sys.steady = read_steady;
    machine->sys.wall = read_wall;
    machine->sys.random = read_random;
    machine->random = world_random("machine", machine->index);
    machine->clock.ahead.ns =
        between(&machine->random, SECOND, 100000 * SECOND);
    machine->clock.rate_ppm = (int32_t)between(&machine->random, -3000, 3000);
    machine->wall_offset = between(&machine->random, -50 * MS, 50 * MS);
    return machine;
}
