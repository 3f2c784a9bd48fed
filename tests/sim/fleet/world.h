/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The world is the base of the simulator: simulated time, a queue of events,
 * and machines with their clocks. Each simulation runs in a process of its own,
 * so the world is a global variable.
 *
 * Time does not advance while an event is handled. All randomness is derived
 * from the seed, so a seed always produces the same sequence of events.
 *
 * A "task" is a coroutine that simulates a process or a thread (task.h).
 */
#ifndef TESTS_SIM_FLEET_WORLD_H
#define TESTS_SIM_FLEET_WORLD_H

#include "base/sys.h"
#include "base/timers.h"
#include "tests/sim/store/clock.h"
#include "tests/sim/store/random.h"

/*
 * Simulated times and durations are in nanoseconds. Times count from the start
 * of the simulation.
 */
#define MS INT64_C(1000000)
#define SECOND INT64_C(1000000000)
#define NEVER INT64_MAX

enum { MACHINES_MAX = 24 };

/* How much the simulation logs on standard output. */
enum detail {
    DETAIL_NONE,
    /*
     * Faults, jobs, operators' actions, and the arbiters' warnings and errors.
     */
    DETAIL_STORY,
    /* In addition, each request and each decision of the lock service. */
    DETAIL_VERBOSE
};

/*
 * A callback that is scheduled for a simulated time. Embed the event as the
 * first member of a struct, so that `run` can cast its argument to that struct.
 * Set `run`, and zero the rest.
 */
struct event {
    struct hf_timer timer;
    void (*run)(struct event *event);
};

struct socket;
struct task;

struct machine {
    /* The machine's clocks and random bytes. Must be the first member. */
    struct hf_sys sys;
    char name[16];
    size_t index;
    struct hf_sim_clock clock;
    /* How far the machine's wall clock is ahead of the true time. */
    int64_t wall_offset;
    struct hf_sim_random random;
    bool is_ephemeral;    /* Its certificate says so. */
    int64_t paused_until; /* No task of this machine runs before this time. */
    /*
     * The length of a pending pause, or 0 for none. The pause begins as soon as
     * a task of this machine has read the steady clock.
     */
    int64_t stall;
    /* Called for each new connection. NULL while nothing listens. */
    void (*accept)(struct socket *socket);
    void *listener; /* The context for `accept`. */
    /* How long the handshake of a connection from another machine takes. The
     * machine performs one at a time, and is busy until `handshakes_end_at`. */
    int64_t handshake_time;
    int64_t handshakes_end_at;
    size_t connections_opened; /* by this machine, so far */
};

struct world {
    uint64_t seed;
    int64_t now;
    enum detail detail;
    struct machine machines[MACHINES_MAX];
    size_t machine_count;
};

extern struct world world;

/* Reset the world to time 0, without machines. */
void world_begin(uint64_t seed, enum detail detail);
/* Handle events in the order of their times, up to the time `until`. */
void world_run_until(int64_t until);
/* Stop logging, and kill all tasks so that they free their memory. */
void world_end(void);

/* Allocate zeroed memory. Aborts the process if memory is exhausted. */
void *world_alloc(size_t size);
/*
 * Return a random generator that depends only on the seed, `purpose` and
 * `number`. Since each job and each fault has a generator of its own, omitting
 * one fault changes the rest of the simulation as little as possible.
 */
struct hf_sim_random world_random(const char *purpose, uint64_t number);
/* Return a random number from `least` to `most`, inclusive. */
int64_t between(struct hf_sim_random *random, int64_t least, int64_t most);
/* Return true with a probability of 1 / `count`. */
bool one_in(struct hf_sim_random *random, int64_t count);
/* Pick a random element of an array. */
#define PICK(random, list)                                                     \
    (list)[between(random, 0, sizeof(list) / sizeof(*(list)) - 1)]
/* Convert a simulated time or duration to seconds, for log messages. */
double seconds(int64_t span);

/*
 * Schedule the event for the time `at`, replacing any earlier schedule. NEVER
 * cancels the event.
 */
void event_set(struct event *event, int64_t at);
/* Return whether the event is scheduled. */
bool event_is_set(const struct event *event);

/*
 * Add a machine with a printf-style name. Its steady clock runs up to 0.3 % too
 * fast or too slow.
 */
struct machine *machine_new(const char *format, ...)
    __attribute__((format(printf, 1, 2)));
/* Read the machine's steady clock, or its wall clock. */
struct hf_time machine_steady(const struct machine *machine);
struct hf_wall machine_wall(const struct machine *machine);
/*
 * Return the simulated time at which the machine's steady clock will show
 * `reading`. A reading in the past yields the current time.
 */
int64_t machine_when(const struct machine *machine, struct hf_time reading);
/* Return whether the machine is paused at the current simulated time. */
bool machine_is_paused(const struct machine *machine);
/* Keep all tasks of the machine from running for `duration`, from now on. */
void machine_pause(struct machine *machine, int64_t duration);

/*
 * Print one line with the time, the name `who` and the message, provided that
 * world.detail is at least `detail`.
 */
void world_log(enum detail detail, const char *who, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
