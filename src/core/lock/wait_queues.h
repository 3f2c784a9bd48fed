/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The clients of this core that wait for keys. Each key has a list of waiters
 * in the same order as its queue in the store. Only the first waiter of a list
 * watches and polls the store; see op_wait.c. There may be very many waiters,
 * so a sleeping waiter has only the small struct hf_waiter and no operation.
 * Private to the core.
 */
#ifndef HF_CORE_WAIT_QUEUES_H
#define HF_CORE_WAIT_QUEUES_H

#include "base/timers.h"
#include "core/txn.h"

struct hf_acquire;

/*
 * Each waiter has a row in the key's queue in the store. A waiter remembers at
 * most this many of the rows that are ahead of its own row.
 */
enum { HF_AHEAD_MAX = 6 };

/* The waiters of one key. */
struct hf_wait_queue {
    /* The first member, so that the tree can compare a queue with a pointer to
     * a key. */
    const char *key;
    /* The list of the waiters that have a position, in queue order. */
    struct hf_waiter *first;
    struct hf_waiter *last;
    /* All waiters of the key, including those that have no position yet. */
    size_t count;
    struct hf_send watch; /* The store watch on the row of the first waiter. */
    char *row;            /* The path of the watched row. */
    char *row_grant;      /* Points to the grant id at the end of `row`. */
    struct hf_wait_queue
        *next_to_free; /* The next queue in hf_queues.to_free. */
};

/*
 * One waiting client. When the waiter goes to sleep, its operation (struct
 * hf_acquire) ends. The state of that operation is then kept here, in members
 * of the same names.
 */
struct hf_waiter {
    /* The first member, so that a timer that is due can be cast to its
     * waiter. */
    struct hf_timer timer;
    struct hf_wait_queue *queue;
    struct hf_waiter *next;
    struct hf_waiter *prev;
    /* The revision that created the waiter's row in the store. It determines
     * the position. */
    uint64_t created;
    uint8_t grant[HF_GRANT_ID_SIZE];
    /* The waiter has a position, and so is in the list of its queue. */
    bool placed;
    /*
     * The waiter has no operation. The members below are valid only while
     * `asleep` is true.
     */
    bool asleep;
    bool is_far_back;
    uint8_t ahead_count;
    uint8_t early_polls;
    enum hf_mode mode;
    struct hf_request *request; /* NULL if the client has gone */
    /*
     * If `box` is not NULL, the request may have been compressed into it to
     * save memory. Then do not use `request`; get the request from
     * hf_request_unpack.
     */
    struct hf_request_box *box;
    struct hf_session_ref session;
    int64_t since_wall_ms;
    struct hf_time until;
    uint64_t wait_revision;
    uint64_t read_revision;
    uint8_t ahead[HF_AHEAD_MAX][HF_GRANT_ID_SIZE];
};

/* All wait queues of a core. Initialize it with zeros. */
struct hf_queues {
    void *tree;  /* The wait queues by key, as a tsearch(3) tree. */
    size_t keys; /* the number of wait queues */
    size_t waiters;
    size_t asleep;           /* the number of sleeping waiters */
    struct hf_timers timers; /* the timers of the sleeping waiters */
    /* Queues that have lost their last waiter; see hf_queues_free_unused. */
    struct hf_wait_queue *to_free;
};

/* Return the wait queue that contains this watch. */
static inline struct hf_wait_queue *
hf_wait_queue_of_watch(struct hf_send *watch)
{
    return (
        struct hf_wait_queue *)(void *)((char *)watch -
                                        offsetof(struct hf_wait_queue, watch));
}

/*
 * Return the wait queue of `key`, or NULL if no client of this core waits for
 * it.
 */
struct hf_wait_queue *hf_queues_find(const struct hf_queues *queues,
                                     const char *key);

/*
 * Create a waiter for `key`, without a position. Returns NULL if out of memory.
 */
struct hf_waiter *hf_queues_add(struct hf_queues *queues, const char *key);

/*
 * Put the waiter at its place in the list, moving it if it is already listed.
 * `created` is the revision that created its row in the store.
 */
void hf_queues_position(struct hf_waiter *waiter, uint64_t created);

/*
 * Take the waiter out of the list, so that it has no position. It still counts
 * as a waiter of its key.
 */
void hf_queues_displace(struct hf_waiter *waiter);

/*
 * Free the waiter. If it was the last waiter of its key, hf_queues_find no
 * longer finds the wait queue. The queue is not freed yet, because it contains
 * a watch that the store may still have to cancel.
 */
void hf_queues_remove(struct hf_queues *queues, struct hf_waiter *waiter);

/*
 * Free the wait queues that have lost their last waiter. Call this at the start
 * of the core's next step, not in the step that removed the waiter (see
 * hf_queues_remove).
 */
void hf_queues_free_unused(struct hf_queues *queues);

/*
 * Free all wait queues and waiters. Every remaining waiter must have a
 * position.
 */
void hf_queues_clear(struct hf_queues *queues);

#endif
