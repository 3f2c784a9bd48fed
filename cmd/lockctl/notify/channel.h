/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A channel is one destination of notifications, with all that it has been
 * told. Each class with a webhook has one, and the first is for everything
 * else. This module passes findings to the channels that they concern.
 */
#ifndef LOCKCTL_NOTIFY_CHANNEL_H
#define LOCKCTL_NOTIFY_CHANNEL_H

#include "api/request.h"
#include "cmd/lockctl/notify/deliver.h"
#include "cmd/lockctl/notify/tracker.h"

/* Recoveries are read from this long before the last reading. That covers the
 * differences between clocks. */
#define CHANNEL_OVERLAP_MS HF_CLOCK_TOLERANCE_MS

struct channel {
    struct hf_class_webhook address; /* The first has no class. */
    struct tracker tracker;
    /* While this is under way, the tracker must stay as the message shows it.
     * So the channel gets no findings, and catches up afterwards. */
    struct delivery delivery;
    /* By the arbiter's clock, in ms since 1970: when it last got all jobs, and
     * until when all that they have done is delivered. */
    int64_t read_ms;
    int64_t told_ms;
    unsigned outputs_read; /* in this round */
    unsigned failures;     /* deliveries in a row that have failed */
    int64_t failed_ms;     /* the last of them, by the tracker's clock */
    bool is_unreachable;   /* see struct receipt */
    char undelivered[HF_NOTE_SIZE]; /* why, or "" */
    struct channel *next;
};

static inline bool channel_is_busy(const struct channel *channel)
{
    return channel->delivery.pid != 0;
}

/* Makes the list behind `first` that of `webhooks`. A channel that stays keeps
 * what it was told. Returns false if out of memory. */
bool channels_update(struct channel *first, const struct hf_webhooks *webhooks);
/* Forgets all that was told, and frees the channels behind `first`. */
void channels_clear(struct channel *first);

/* Returns the channel of the class, or else `first`. */
struct channel *channels_find(struct channel *first, const char *class_name);

/* As tracker_observe, unless the channel is busy, or has already had the chance
 * to see that recovery. */
bool channel_observe(struct channel *channel, const struct finding *finding);
/* The same for the channel of one class. The others drop the subject in
 * silence, since it has not ended there, but moved. */
bool channels_observe(struct channel *first, const char *class_name,
                      const struct finding *finding);
/* As tracker_complete and tracker_needs, for all channels that are not busy. */
void channels_complete(struct channel *first, enum notify_source source);
bool channels_need(const struct channel *first, enum notify_source source);

#endif
