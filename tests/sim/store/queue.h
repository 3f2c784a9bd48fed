/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Events of a simulated store: requests on their way to it, answers on their
 * way back, and a heap that finds the next one. Private to tests/sim/store.
 */
#ifndef HF_SIM_STORE_QUEUE_H
#define HF_SIM_STORE_QUEUE_H

#include "tests/sim/store/state.h"

struct sim_handle;

/* What will happen to a request; drawn at random when it is submitted. */
enum sim_fate {
    SIM_ANSWERED,
    SIM_UNKNOWN_DONE,
    SIM_UNKNOWN_NOT,
    SIM_UNKNOWN_LATE,
    SIM_FAILED,
    SIM_LOST_DONE,
    SIM_LOST_NOT
};

enum sim_stage {
    SIM_COMING,   /* executed at `at` */
    SIM_WATCHING, /* waits for a change; not in the heap */
    SIM_GOING,    /* answered at `at` */
    SIM_READY,    /* waits for next(); not in the heap */
    SIM_LOST      /* is never answered; not in the heap */
};

struct sim_op {
    struct sim_handle *handle; /* NULL: execute it and tell nobody */
    struct hf_store_request *request;
    uint32_t process;
    enum sim_fate fate;
    enum sim_stage stage;
    struct hf_time at;
    struct hf_time answer_at;
    uint64_t number; /* of two events at one moment the lower one is first */
    size_t place;    /* in the heap */
    uint64_t cursor; /* WATCHING: number of the next log entry to read */
    /* Links in the handle's list, and in the world's list of watches. */
    struct sim_op *before, *behind;
    struct sim_op *watch_before, *watch_behind;
    struct sim_op *ready_behind;
};

struct sim_heap {
    struct sim_op **list;
    size_t count;
    size_t room;
    uint64_t numbered;
};

void sim_heap_push(struct sim_heap *heap, struct sim_op *op);
void sim_heap_remove(struct sim_heap *heap, struct sim_op *op);
/* The next event, or NULL. */
struct sim_op *sim_heap_first(const struct sim_heap *heap);

/*
 * Copy a request and everything that its input points to. Free it with
 * sim_request_free.
 */
struct hf_store_request *sim_request_copy(const struct hf_store_request *from);
void sim_request_free(struct hf_store_request *request);

#endif
