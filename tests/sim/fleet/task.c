/* SPDX-License-Identifier: Apache-2.0 */
/* Tasks as coroutines, implemented with ucontext; see task.h. */
#include "tests/sim/fleet/task.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/queue.h>
#include <ucontext.h>

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#endif

enum { STACK_SIZE = 1024 * 1024, STACKS_KEPT = 64 };
/* The shortest time for which a task waits, even if it asks to run at once. */
#define TURN INT64_C(20000)

struct task {
    struct event event; /* Resumes the task. Must be the first member. */
    TAILQ_ENTRY(task) entry;
    struct machine *machine;
    void (*function)(void *argument);
    void *argument;
    bool is_woken;
    bool is_sleeping;
    bool is_killed;
    bool has_ended;
    void *stack;
    ucontext_t context;
    ucontext_t caller;
    /* The caller's stack, which AddressSanitizer needs to know. */
    const void *caller_stack;
    size_t caller_stack_size;
};

static TAILQ_HEAD(, task) tasks = TAILQ_HEAD_INITIALIZER(tasks);
static struct task *current;
/*
 * The stacks of finished tasks are reused, because mapping a stack and faulting
 * its pages in would take most of the time of a short task.
 */
static void *spare_stacks[STACKS_KEPT];
static size_t spare_count;

/* AddressSanitizer has to be told before and after each switch of stacks. */
static void before_switch(void **saved, const void *stack, size_t size)
{
#ifdef __SANITIZE_ADDRESS__
    __sanitizer_start_switch_fiber(saved, stack, size);
#else
    (void)saved, (void)stack, (void)size;
#endif
}

static void after_switch(void *saved, const void **old_stack, size_t *old_size)
{
#ifdef __SANITIZE_ADDRESS__
    __sanitizer_finish_switch_fiber(saved, old_stack, old_size);
#else
    (void)saved, (void)old_stack, (void)old_size;
#endif
}

static void return_to_caller(struct task *task)
{
    void *saved = NULL;

    before_switch(task->has_ended ? NULL : &saved, task->caller_stack,
                  task->caller_stack_size);
    (void)swapcontext(&task->context, &task->caller);
    after_switch(saved, &task->caller_stack, &task->caller_stack_size);
}

static void enter(void)
{
    struct task *task = current;

    after_switch(NULL, &task->caller_stack, &task->caller_stack_size);
    task->function(task->argument);
    task->has_ended = true;
    return_to_caller(task);
}

static void free_task(struct task *task)
{
    event_set(&task->event, NEVER);
    TAILQ_REMOVE(&tasks, task, entry);
#ifdef __SANITIZE_ADDRESS__
    __asan_unpoison_memory_region(task->stack, STACK_SIZE);
#endif
    if (spare_count < STACKS_KEPT)
        spare_stacks[spare_count++] = task->stack;
    else
        (void)munmap(task->stack, STACK_SIZE);
    free(task);
}

static void switch_to(struct task *task)
{
    struct task *caller = current;
    void *saved = NULL;

    current = task;
    before_switch(&saved, task->stack, STACK_SIZE);
    (void)swapcontext(&task->caller, &task->context);
    after_switch(saved, NULL, NULL);
    current = caller;
    if (task->has_ended)
        free_task(task);
}

static void run_task(struct event *event)
{
    struct task *task = (struct task *)event;

    if (machine_is_paused(task->machine))
        event_set(event, task->machine->paused_until);
    else
        switch_to(task);
}

struct task *task_start(struct machine *machine,
                        void (*function)(void *argument), void *argument)
{
    struct task *task = world_alloc(sizeof(*task));

    task->event.run = run_task;
    task->machine = machine;
    task->function = function;
    task->argument = argument;
    if (spare_count)
        task->stack = spare_stacks[--spare_count];
    else
        task->stack = mmap(NULL, STACK_SIZE, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    if (task->stack == MAP_FAILED || getcontext(&task->context) != 0)
        abort();
    task->context.uc_stack =
        (stack_t){.ss_sp = task->stack, .ss_size = STACK_SIZE};
    makecontext(&task->context, enter, 0);
    TAILQ_INSERT_TAIL(&tasks, task, entry);
    event_set(&task->event, world.now);
    return task;
}

void task_wake(struct task *task)
{
    bool is_due_soon = event_is_set(&task->event) &&
                       task->event.timer.at.ns <= world.now + TURN;

    task->is_woken = true;
    if (task != current && !task->is_sleeping && !is_due_soon)
        event_set(&task->event, world.now + TURN);
}

void task_kill(struct task *task)
{
    hf_assert(task != current);
    task->is_killed = true;
    switch_to(task);
}

void task_kill_all(void)
{
    while (!TAILQ_EMPTY(&tasks))
        task_kill(TAILQ_FIRST(&tasks));
}

struct task *task_current(void)
{
    return current;
}

bool task_runs_on(const struct machine *machine)
{
    return current && current->machine == machine;
}

static void suspend(int64_t until)
{
    if (current->is_killed)
        return;
    event_set(&current->event,
              until > world.now + TURN ? until : world.now + TURN);
    return_to_caller(current);
}

void task_wait(int64_t until)
{
    suspend(current->is_woken ? world.now : until);
    current->is_woken = false;
}

void task_sleep(int64_t duration)
{
    current->is_sleeping = true;
    suspend(hf_add_saturated(world.now, duration));
    current->is_sleeping = false;
}

bool task_is_killed(void)
{
    return current->is_killed;
}
