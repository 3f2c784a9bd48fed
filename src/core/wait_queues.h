/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys that clients of this service wait for, each with its waiters in the
 * order of the queue in the store. Only the first of them looks after the key;
 * see op_wait.c. A waiter is small, because there may be very many: while it
 * sleeps it has no operation. Private to the core.
 */
#ifndef HF_CORE_WAIT_QUEUES_H
#define HF_CORE_WAIT_QUEUES_H

#include "base/timers.h"
#include "core/record.h"
#include "core/txn.h"

enum { HF_AHEAD_MAX = 6 };

/* A key that somebody waits for. */
struct hf_wait_queue {
    const char *key;         /* first, so that a key alone can be compared */
    struct hf_waiter *first; /* those that have a position, in order */
    struct hf_waiter *last;
    size_t count;         /* of its waiters, with a position or without */
    struct hf_send watch; /* on the row of the first waiter */
    char *row;            /* the path of that row, */
    char *row_grant;      /* which ends with the grant id */
    struct hf_wait_queue *buried; /* the next in queues->graveyard */
};

struct hf_waiter {
    struct hf_timer timer; /* first */
    struct hf_wait_queue *queue;
    struct hf_waiter *next;
    struct hf_waiter *prev;
    uint64_t created; /* revision that created its row; gives its position */
    uint8_t grant[HF_GRANT_ID_SIZE];
    bool placed;
    bool asleep; /* it has no operation; what follows is valid */
    bool deep;
    uint8_t ahead_count;
    uint8_t early_polls;
    uint8_t crowd;
    enum hf_mode mode;
    struct hf_request *request; /* NULL: its client has gone */
    struct hf_session_ref session;
    int64_t since_wall_ms;
    struct hf_time until;
    uint64_t wait_revision;
    uint64_t looked_at;
    uint8_t ahead[HF_AHEAD_MAX][HF_GRANT_ID_SIZE];
};

/* Starts zeroed. */
struct hf_queues {
    void *tree; /* the wait queues, by key */
    size_t waiters;
    size_t asleep;           /* of them */
    struct hf_timers timers; /* of the waiters that sleep */
    struct hf_wait_queue *graveyard;
};

/* The wait queue that this watch belongs to. */
static inline struct hf_wait_queue *
hf_wait_queue_of_watch(struct hf_send *watch)
{
    return (struct hf_wait_queue *)((char *)watch -
                                    offsetof(struct hf_wait_queue, watch));
}

/* NULL: nobody here waits for this key. */
struct hf_wait_queue *hf_queues_find(const struct hf_queues *queues,
                                     const char *key);
/* Create a waiter for this key, without a position. NULL if out of memory. */
struct hf_waiter *hf_queues_add(struct hf_queues *queues, const char *key);
/* Give the waiter its position among those of this service. */
void hf_queues_position(struct hf_waiter *waiter, uint64_t created);
/* Take its position away. */
void hf_queues_displace(struct hf_waiter *waiter);
/* Free the waiter. If it was the last one, its wait queue is no longer found,
 * and freed by hf_queues_bury: its watch may still have to be cancelled. */
void hf_queues_remove(struct hf_queues *queues, struct hf_waiter *waiter);
void hf_queues_bury(struct hf_queues *queues);
/* Free everything. */
void hf_queues_clear(struct hf_queues *queues);

#endif
