/* SPDX-License-Identifier: Apache-2.0 */
/* Assigns keys to leases; see pool.h. */
#include "client/session/pool.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/wire.h"

enum {
    /* What one hold adds to the size of a renewal request, besides its key. */
    HOLD_BYTES = 100,
    RENEWAL_BYTES_MAX = HF_WIRE_REQUEST_MAX - 100
};

static size_t bytes_of(const char *key)
{
    return HOLD_BYTES + strlen(key);
}

static bool has_room(const struct hf_group *group, const char *key)
{
    return !group->is_retired && group->key_count < HF_SESSION_HOLDS_MAX &&
           group->bytes + bytes_of(key) <= RENEWAL_BYTES_MAX;
}

static bool grow_list(struct hf_group *group, size_t count)
{
    struct hf_hold_ref *listed;

    if (count <= group->listed_room)
        return true;
    listed = calloc(count, sizeof(*listed));
    if (!listed)
        return false;
    free(group->listed);
    group->listed = listed;
    group->listed_room = count;
    return true;
}

static struct hf_group *new_group(struct hf_pool *pool, const char *key)
{
    struct hf_group *group = calloc(1, sizeof(*group));

    if (!group || !grow_list(group, 1)) {
        free(group);
        return NULL;
    }
    group->pool = pool;
    group->number = ++pool->group_count;
    snprintf(group->first_key, sizeof(group->first_key), "%s", key);
    return group;
}

struct hf_group *hf_pool_reserve(struct hf_pool *pool, const char *key,
                                 uint64_t after)
{
    struct hf_group **at = &pool->groups;

    while (*at && ((*at)->number <= after || !has_room(*at, key)))
        at = &(*at)->next;
    if (!*at)
        *at = new_group(pool, key);
    if (!*at)
        return NULL;
    (*at)->key_count++;
    (*at)->bytes += bytes_of(key);
    return *at;
}

void hf_group_unreserve(struct hf_group *group, const char *key)
{
    struct hf_group **at = &group->pool->groups;

    if (--group->key_count > 0) {
        group->bytes -= bytes_of(key);
        return;
    }
    hf_assert(!group->open_in_flight && !group->renew_in_flight);
    while (*at != group)
        at = &(*at)->next;
    *at = group->next;
    hf_request_clear(&group->open);
    hf_request_clear(&group->renew);
    free(group->listed);
    free(group);
}

bool hf_group_list_holds(struct hf_group *group)
{
    if (!grow_list(group, group->key_count))
        return false;
    hf_holds_list(&group->holds, &group->renew, group->listed);
    return true;
}
