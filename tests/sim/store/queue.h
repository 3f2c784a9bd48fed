/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pending events of the simulated store: requests on their way to the
 * store, and answers on their way back. A heap orders them by time. Private to
 * tests/sim/store.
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
    SIM_COMING,   /* The request reaches the store at the time `at`. */
    SIM_WATCHING, /* A watch that waits for a change. It is not in the heap. */
    SIM_GOING,    /* The answer reaches the caller at the time `at`. */
    /* The answer waits for the caller's next(). It is not in the heap. */
    SIM_READY,
    SIM_LOST /* The request is never answered. It is not in the heap. */
};

struct sim_op {
    /* NULL if the request is to be executed, but its answer discarded. */
    struct sim_handle *handle;
    struct hf_store_request *request;
    uint32_t process;
    enum sim_fate fate;
    enum sim_stage stage;
    struct hf_time at;
    struct hf_time answer_at;
    /* Orders events that have the same time: the lower number is first. */
    uint64_t number;
    size_t place; /* The index in the heap. */
    /* In stage SIM_WATCHING, the number of the next log entry to read. */
    uint64_t cursor;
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

/* Add `op` to the heap, and give it the next number. It is not copied. */
void sim_heap_push(struct sim_heap *heap, struct sim_op *op);
/* Remove `op`, which must be in the heap, without freeing it. */
void sim_heap_remove(struct sim_heap *heap, struct sim_op *op);
/*
 * Return the earliest event without removing it, or NULL if the heap is empty.
 */
struct sim_op *sim_heap_first(const struct sim_heap *heap);

/*
 * Make a deep copy of a request, for an execution whose answer is discarded.
 * The member `guard` of a renewal and the parameters of a watch are not copied.
 * Free the copy with sim_request_free.
 */
struct hf_store_request *sim_request_copy(const struct hf_store_request *from);
/* Free a copy from sim_request_copy, and its answer. */
void sim_request_free(struct hf_store_request *request);

#endif
