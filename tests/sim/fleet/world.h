/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulated world: its time, its events, its machines and their processes.
 * One run has one world, and a process of its own, so the world is global.
 *
 * Time stands still while an event is handled. Everything that looks random is
 * derived from the seed, so a seed always gives the same history.
 */
#ifndef TESTS_SIM_FLEET_WORLD_H
#define TESTS_SIM_FLEET_WORLD_H

#include "base/sys.h"
#include "base/timers.h"
#include "tests/sim/store/clock.h"
#include "tests/sim/store/random.h"

/* Times and spans of the world are nanoseconds; times count from the start. */
#define MS INT64_C(1000000)
#define SECOND INT64_C(1000000000)
#define NEVER INT64_MAX

enum { MACHINES_MAX = 24 };

/* How much of the history is printed. */
enum detail {
    DETAIL_NONE,
    DETAIL_STORY,  /* faults, jobs, operators, and the logs of the arbiters */
    DETAIL_VERBOSE /* also each request, and each decision of the core */
};

/* The first member of its owner. Set `run`, and zero the rest. */
struct event {
    struct hf_timer timer;
    void (*run)(struct event *event);
};

struct socket;
struct task;

struct machine {
    struct hf_sys sys; /* first; its clocks and random bytes */
    char name[16];
    size_t index;
    struct hf_sim_clock clock;
    int64_t wall_offset; /* of its wall clock from the true time */
    struct hf_sim_random random;
    int64_t paused_until; /* none of its processes runs before this */
    /* Unless 0: pause the machine for this long right after the next time that
     * one of its processes has read the clock. */
    int64_t stall;
    /* Called for each new connection; NULL: nothing listens. */
    void (*accept)(struct socket *socket);
    void *listener; /* for `accept` */
};

struct world {
    uint64_t seed;
    int64_t now;
    enum detail detail;
    struct machine machines[MACHINES_MAX];
    size_t machine_count;
};

extern struct world world;

void world_begin(uint64_t seed, enum detail detail);
/* Handle events until this time. */
void world_run_until(int64_t until);
/* Kill all tasks, and let them unwind. */
void world_end(void);

/* Zeroed memory. Ends the program if there is none. */
void *world_alloc(size_t size);
/* A generator of its own for each purpose and number. So a run without one of
 * its faults stays much like the run with it. */
struct hf_sim_random world_random(const char *purpose, uint64_t number);
/* `least` to `most`, inclusive. */
int64_t between(struct hf_sim_random *random, int64_t least, int64_t most);
bool one_in(struct hf_sim_random *random, int64_t count);
/* Any element of an array. */
#define PICK(random, list)                                                     \
    (list)[between(random, 0, sizeof(list) / sizeof(*(list)) - 1)]
/* For the story. */
double seconds(int64_t span);

/* Have the event run at this time, instead of any other. NEVER cancels it. */
void event_set(struct event *event, int64_t at);
bool event_is_set(const struct event *event);

/* Add a machine, whose steady clock errs by up to 0.3 %. */
struct machine *machine_new(const char *format, ...)
    __attribute__((format(printf, 1, 2)));
struct hf_time machine_steady(const struct machine *machine);
struct hf_wall machine_wall(const struct machine *machine);
/* When, in the world's time, the machine's steady clock shows this. */
int64_t machine_when(const struct machine *machine, struct hf_time reading);
bool machine_is_paused(const struct machine *machine);
void machine_pause(struct machine *machine, int64_t duration);

/* Print a line of the history, if that much detail is wanted. */
void tell(enum detail detail, const char *who, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
