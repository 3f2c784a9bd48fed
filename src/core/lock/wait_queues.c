/* SPDX-License-Identifier: Apache-2.0 */
/* The lists of this core's waiters for each key; see core/lock/wait_queues.h.
 */
#include "core/lock/wait_queues.h"
#include "core/op.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/*
 * The wait queues are in the C library's balanced tree. Unlike a hash table, it
 * has no colliding keys that a client could choose, and never pauses to grow.
 */
static int compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

struct hf_wait_queue *hf_queues_find(const struct hf_queues *queues,
                                     const char *key)
{
    struct hf_wait_queue **found = tfind(&key, &queues->tree, compare);

    return found ? *found : NULL;
}

/* Find the wait queue of this key, or create it. */
static struct hf_wait_queue *queue_of(struct hf_queues *queues, const char *key)
{
    struct hf_wait_queue *found = hf_queues_find(queues, key);
    static const char root[] = HF_PATH_ROOT "wait/";
    size_t size = strlen(key) + 1;
    size_t row_size = sizeof(root) + size + 2 + 2 * HF_GRANT_ID_SIZE;
    struct hf_wait_queue *queue;
    char *texts;

    if (found)
        return found;
    queue = calloc(1, sizeof(*queue) + size + row_size);
    if (!queue)
        return NULL;
    texts = (char *)(queue + 1);
    memcpy(texts, key, size);
    queue->key = texts;
    queue->row = texts + size;
    queue->row_grant =
        queue->row + snprintf(queue->row, row_size, "%s%s//", root, key);
    if (tsearch(queue, &queues->tree, compare))
        return queue;
    free(queue);
    return NULL;
}

struct hf_waiter *hf_queues_add(struct hf_queues *queues, const char *key)
{
    struct hf_waiter *waiter;

    if (hf_timers_reserve(&queues->timers, queues->waiters + 1))
        return NULL;
    waiter = calloc(1, sizeof(*waiter));
    if (!waiter)
        return NULL;
    waiter->queue = queue_of(queues, key);
    if (!waiter->queue) {
        free(waiter);
        return NULL;
    }
    if (waiter->queue->count == 0)
        queues->keys++;
    waiter->queue->count++;
    queues->waiters++;
    return waiter;
}

/*
 * Return whether `a` is behind `b` in the queue. Waiters whose records were
 * created by the same transaction are ordered by the keys of those records,
 * which end with the grant id.
 */
static bool is_behind(const struct hf_waiter *a, const struct hf_waiter *b)
{
    return a->created != b->created
               ? a->created > b->created
               : memcmp(a->grant, b->grant, sizeof(a->grant)) > 0;
}

void hf_queues_position(struct hf_waiter *waiter, uint64_t created)
{
    struct hf_wait_queue *queue = waiter->queue;
    struct hf_waiter *before;

    if (waiter->placed && waiter->created == created)
        return;
    hf_queues_displace(waiter);
    waiter->created = created;
    waiter->placed = true;
    /* Search from the end, because a new waiter nearly always belongs there. */
    before = queue->last;
    while (before && is_behind(before, waiter))
        before = before->prev;
    waiter->prev = before;
    waiter->next = before ? before->next : queue->first;
    if (before)
        before->next = waiter;
    else
        queue->first = waiter;
    if (waiter->next)
        waiter->next->prev = waiter;
    else
        queue->last = waiter;
}

void hf_queues_displace(struct hf_waiter *waiter)
{
    struct hf_wait_queue *queue = waiter->queue;

    if (!waiter->placed)
        return;
    if (waiter->prev)
        waiter->prev->next = waiter->next;
    else
        queue->first = waiter->next;
    if (waiter->next)
        waiter->next->prev = waiter->prev;
    else
        queue->last = waiter->prev;
    waiter->placed = false;
}

void hf_queues_remove(struct hf_queues *queues, struct hf_waiter *waiter)
{
    struct hf_wait_queue *queue = waiter->queue;

    hf_queues_displace(waiter);
    hf_timers_set(&queues->timers, &waiter->timer, HF_TIME_NEVER);
    free(waiter);
    queues->waiters--;
    if (--queue->count > 0)
        return;
    (void)tdelete(queue, &queues->tree, compare);
    queues->keys--;
    queue->next_to_free = queues->to_free;
    queues->to_free = queue;
}

void hf_queues_free_unused(struct hf_queues *queues)
{
    while (queues->to_free) {
        struct hf_wait_queue *queue = queues->to_free;

        queues->to_free = queue->next_to_free;
        hf_store_request_clear(&queue->watch.store);
        free(queue);
    }
}

void hf_queues_clear(struct hf_queues *queues)
{
    /* Each node of the tree begins with the pointer to its wait queue. */
    while (queues->tree) {
        const struct hf_wait_queue *queue =
            *(struct hf_wait_queue **)queues->tree;

        hf_queues_remove(queues, queue->first);
    }
    hf_queues_free_unused(queues);
    hf_timers_clear(&queues->timers);
}
