/* SPDX-License-Identifier: Apache-2.0 */
/* A worker thread that waits on a semaphore while it is parked (paused); see
 * worker.h. */
#include "arbiter/daemon/worker.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>

/* How long `stop` waits for the thread, which may be blocked on a disk that
 * does not respond. */
#define STOP_LIMIT hf_duration_ms(3000)

struct thread_worker {
    struct arbiter_worker worker; /* must be first */
    struct hf_sys sys;
    arbiter_worker_function *function;
    void *argument;
    int event;
    pthread_t thread;
    sem_t go;
    atomic_bool is_parked;
    atomic_bool is_stopping;
};

static bool park(struct arbiter_worker *worker)
{
    struct thread_worker *own = (struct thread_worker *)worker;

    own->is_parked = true;
    (void)eventfd_write(own->event, 1);
    while (!own->is_stopping && sem_wait(&own->go))
        continue;
    return !own->is_stopping;
}

static bool is_parked(const struct arbiter_worker *worker)
{
    return ((const struct thread_worker *)worker)->is_parked;
}

static void resume(struct arbiter_worker *worker)
{
    struct thread_worker *own = (struct thread_worker *)worker;

    own->is_parked = false;
    (void)sem_post(&own->go);
}

static bool stop(struct arbiter_worker *worker)
{
    struct thread_worker *own = (struct thread_worker *)worker;
    struct timespec until = hf_duration_to_timespec(
        (struct hf_duration){own->sys.wall(&own->sys).ns + STOP_LIMIT.ns});

    own->is_stopping = true;
    (void)sem_post(&own->go);
    if (pthread_timedjoin_np(own->thread, NULL, &until))
        return false;
    free(own);
    return true;
}

static const struct arbiter_worker_ops thread_ops = {
    .park = park,
    .is_parked = is_parked,
    .resume = resume,
    .stop = stop,
};

static void *run_thread(void *argument)
{
    struct thread_worker *own = argument;

    own->function(&own->worker, own->argument);
    return NULL;
}

struct arbiter_worker *worker_start(arbiter_worker_function *function,
                                    void *argument, int event)
{
    struct thread_worker *own = calloc(1, sizeof(*own));

    if (!own)
        return NULL;
    hf_sys_init_real(&own->sys);
    own->worker = (struct arbiter_worker){&thread_ops, &own->sys};
    own->function = function;
    own->argument = argument;
    own->event = event;
    if (sem_init(&own->go, 0, 0) ||
        pthread_create(&own->thread, NULL, run_thread, own)) {
        free(own);
        return NULL;
    }
    return &own->worker;
}
