/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A task simulates a process or a thread. It is a coroutine that runs until it
 * waits, so a simulated program can be written as ordinary sequential code.
 *
 * A task that is killed continues to run, but all its waits return at once. It
 * must notice this with task_is_killed, free its memory and return. To simulate
 * the death of a process, first close the task's sockets with network_hang_up,
 * so that the task can no longer affect other machines.
 */
#ifndef TESTS_SIM_FLEET_TASK_H
#define TESTS_SIM_FLEET_TASK_H

#include "tests/sim/fleet/world.h"

/*
 * Create a task on `machine` that calls `function(argument)`. The task starts
 * from the event loop, not within this call, and is freed when the function
 * returns.
 */
struct task *task_start(struct machine *machine,
                        void (*function)(void *argument), void *argument);
/*
 * End the task_wait of `task`. If the task is not waiting, its next task_wait
 * returns at once.
 */
void task_wake(struct task *task);
/*
 * Mark the task as killed, and run it until its function returns. It must not
 * be the current task.
 */
void task_kill(struct task *task);
/* Kill all tasks, in the order in which they were started. */
void task_kill_all(void);

/*
 * Return the running task, or NULL while an event is handled outside of tasks.
 */
struct task *task_current(void);
/* Return whether there is a current task, and it runs on `machine`. */
bool task_runs_on(const struct machine *machine);

/*
 * The remaining functions act on the current task. Their times are simulated
 * nanoseconds (world.h).
 */

/* Wait until the time `until`, or until task_wake is called for this task. */
void task_wait(int64_t until);
/* Wait for `duration`. task_wake does not end this wait. */
void task_sleep(int64_t duration);
/* Return whether the current task has been killed. */
bool task_is_killed(void);

#endif
