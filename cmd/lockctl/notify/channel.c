/* SPDX-License-Identifier: Apache-2.0 */
/* The destinations of notifications; see channel.h. */
#include "cmd/lockctl/notify/channel.h"

#include <stdlib.h>
#include <string.h>

struct channel *channels_find(struct channel *first, const char *class_name)
{
    for (struct channel *at = first->next; at; at = at->next) {
        if (strcmp(at->address.class_name, class_name) == 0)
            return at;
    }
    return first;
}

static bool is_named(const struct channel *channel,
                     const struct hf_webhooks *webhooks)
{
    for (size_t i = 0; i < webhooks->channel_count; i++) {
        if (strcmp(webhooks->channels[i].class_name,
                   channel->address.class_name) == 0)
            return true;
    }
    return false;
}

static void drop_unnamed(struct channel *first,
                         const struct hf_webhooks *webhooks)
{
    for (struct channel **link = &first->next; *link;) {
        struct channel *channel = *link;

        if (is_named(channel, webhooks)) {
            link = &channel->next;
            continue;
        }
        *link = channel->next;
        delivery_abort(&channel->delivery);
        tracker_clear(&channel->tracker);
        free(channel);
    }
}

bool channels_update(struct channel *first, const struct hf_webhooks *webhooks)
{
    memcpy(first->address.webhook, webhooks->everything_else, HF_WEBHOOK_SIZE);
    drop_unnamed(first, webhooks);
    for (size_t i = webhooks->channel_count; i-- > 0;) {
        const struct hf_class_webhook *address = &webhooks->channels[i];
        struct channel *channel = channels_find(first, address->class_name);

        if (channel == first) {
            channel = malloc(sizeof(*channel));
            if (!channel)
                return false;
            *channel = (struct channel){.read_ms = first->read_ms,
                                        .told_ms = first->told_ms,
                                        .next = first->next};
            first->next = channel;
        }
        channel->address = *address;
    }
    return true;
}

void channels_clear(struct channel *first)
{
    drop_unnamed(first, &(struct hf_webhooks){.channel_count = 0});
    delivery_abort(&first->delivery);
    tracker_clear(&first->tracker);
    *first = (struct channel){.address = first->address};
}

bool channel_observe(struct channel *channel, const struct finding *finding)
{
    bool is_old = finding->source >= SOURCE_JOBS && finding->recovery_id &&
                  finding->recovery_id < channel->read_ms - CHANNEL_OVERLAP_MS;

    return !channel_is_busy(channel) && !is_old &&
           tracker_observe(&channel->tracker, finding);
}

bool channels_observe(struct channel *first, const char *class_name,
                      const struct finding *finding)
{
    struct channel *own = channels_find(first, class_name);

    for (struct channel *at = first; at; at = at->next) {
        if (at != own)
            tracker_forget(&at->tracker, finding);
    }
    return channel_observe(own, finding);
}

void channels_complete(struct channel *first, enum notify_source source)
{
    for (struct channel *at = first; at; at = at->next) {
        if (!channel_is_busy(at))
            tracker_complete(&at->tracker, source);
    }
}

bool channels_need(const struct channel *first, enum notify_source source)
{
    for (const struct channel *at = first; at; at = at->next) {
        if (!channel_is_busy(at) && tracker_needs(&at->tracker, source))
            return true;
    }
    return false;
}
