/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A task is a process or a thread on a simulated machine: a coroutine that runs
 * until it waits. So an actor reads like the program that it stands for.
 *
 * A task that is killed goes on running, but none of its waits takes any time.
 * It must notice that with task_is_killed, free its memory and return. Its
 * sockets are closed already, so nobody hears from it any more.
 */
#ifndef TESTS_SIM_FLEET_TASK_H
#define TESTS_SIM_FLEET_TASK_H

#include "tests/sim/fleet/world.h"

/* Start a task at the next opportunity. It is freed when its function returns.
 */
struct task *task_start(struct machine *machine,
                        void (*function)(void *argument), void *argument);
/* Let a task that waits go on; or let its next task_wait return at once. */
void task_wake(struct task *task);
/* Run the task to its end, now. It must not be running. */
void task_kill(struct task *task);
/* In the order of their start. */
void task_kill_all(void);

/* NULL while an event is handled outside of all tasks. */
struct task *task_current(void);
bool task_runs_on(const struct machine *machine);

/* The rest is for the current task. Times are those of the world. */

/* Until this time, or until task_wake. */
void task_wait(int64_t until);
/* For this long, whoever tries to wake the task. */
void task_sleep(int64_t duration);
bool task_is_killed(void);

#endif
