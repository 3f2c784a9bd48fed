/* SPDX-License-Identifier: Apache-2.0 */
/* Timers in a binary heap; see base/timers.h. */
#include "base/timers.h"

#include <stdbool.h>
#include <stdlib.h>

static struct hf_timer **heap_of(struct hf_timers *timers)
{
    return timers->more ? timers->more : timers->few;
}

void hf_timers_clear(struct hf_timers *timers)
{
    free(timers->more);
    *timers = (struct hf_timers){.count = 0};
}

enum hf_err hf_timers_reserve(struct hf_timers *timers, size_t count)
{
    struct hf_timer **more;

    if (count <= HF_TIMERS_FEW || count <= timers->capacity)
        return HF_ERR_OK;
    more = realloc(timers->more, 2 * count * sizeof(struct hf_timer *));
    if (!more)
        return HF_ERR_NOMEM;
    for (size_t i = 0; !timers->more && i < timers->count; i++)
        more[i] = timers->few[i];
    timers->more = more;
    timers->capacity = 2 * count;
    return HF_ERR_OK;
}

static bool is_before(const struct hf_timer *a, const struct hf_timer *b)
{
    return a->at.ns != b->at.ns ? a->at.ns < b->at.ns : a->turn < b->turn;
}

static void put(struct hf_timer **heap, size_t place, struct hf_timer *timer)
{
    heap[place - 1] = timer;
    timer->place = place;
}

/*
 * Insert the timer at the free position `place`, and sift it up or down until
 * the heap is in order.
 */
static void sift(struct hf_timers *timers, size_t place, struct hf_timer *timer)
{
    struct hf_timer **heap = heap_of(timers);

    while (place > 1 && is_before(timer, heap[place / 2 - 1])) {
        put(heap, place, heap[place / 2 - 1]);
        place /= 2;
    }
    for (;;) {
        size_t child = 2 * place;

        if (child < timers->count && is_before(heap[child], heap[child - 1]))
            child++;
        if (child > timers->count || !is_before(heap[child - 1], timer))
            break;
        put(heap, place, heap[child - 1]);
        place = child;
    }
    put(heap, place, timer);
}

static void stop(struct hf_timers *timers, struct hf_timer *timer)
{
    struct hf_timer *last = heap_of(timers)[--timers->count];

    if (last != timer)
        sift(timers, timer->place, last);
    timer->place = 0;
}

void hf_timers_set(struct hf_timers *timers, struct hf_timer *timer,
                   struct hf_time at)
{
    if (timer->place)
        stop(timers, timer);
    if (at.ns == HF_TIME_NEVER.ns)
        return;
    hf_assert(timers->count <
              (timers->more ? timers->capacity : HF_TIMERS_FEW));
    timer->at = at;
    timer->turn = timers->turns++;
    sift(timers, ++timers->count, timer);
}

struct hf_timer *hf_timers_pop_due(struct hf_timers *timers, struct hf_time now,
                                   uint64_t turns)
{
    struct hf_timer *first = timers->count ? heap_of(timers)[0] : NULL;

    if (!first || !hf_time_reached(first->at, now) || first->turn >= turns)
        return NULL;
    stop(timers, first);
    return first;
}

struct hf_time hf_timers_next(const struct hf_timers *timers)
{
    if (timers->count == 0)
        return HF_TIME_NEVER;
    return (timers->more ? timers->more : timers->few)[0]->at;
}
