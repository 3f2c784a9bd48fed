/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The roster lists the arbiters that may have granted leases. If etcd loses
 * data, the store is sealed and grants nothing. Each arbiter then reports the
 * longest TTL that it remembers, which shows how long the lost leases may last.
 * See roster.h.
 */
#include "store/etcd/seal/roster.h"

#include <sys/param.h>

static struct hf_roster_entry *find(struct hf_roster *roster, uint64_t name)
{
    for (size_t i = 0; i < roster->count; i++) {
        if (roster->entries[i].name == name)
            return &roster->entries[i];
    }
    return NULL;
}

bool hf_roster_join(struct hf_roster *roster, uint64_t name, uint64_t place)
{
    struct hf_roster_entry *entry = find(roster, name);

    if (entry && entry->is_replaced) {
        entry->is_replaced = false;
        return true;
    }
    if (entry || roster->count == HF_ROSTER_MAX)
        return false;
    for (size_t i = 0; place && i < roster->count; i++)
        roster->entries[i].is_replaced |= roster->entries[i].place == place;
    roster->entries[roster->count++] =
        (struct hf_roster_entry){.name = name, .place = place};
    return true;
}

bool hf_roster_report(struct hf_roster *roster, uint64_t name,
                      uint32_t count_seen)
{
    struct hf_roster_entry *entry;

    /* Join with a `place` of 0, so that no other entry gets the flag
     * `is_replaced`. That flag excuses an arbiter from reporting, on the
     * grounds that etcd has all its leases. But the store is sealed now, so
     * etcd may have lost some of those leases. */
    (void)hf_roster_join(roster, name, 0);
    entry = find(roster, name);
    if (!entry || entry->has_reported)
        return false;
    entry->has_reported = true;
    roster->count_seen = MAX(roster->count_seen, count_seen);
    return true;
}

void hf_roster_forget_reports(struct hf_roster *roster)
{
    for (size_t i = 0; i < roster->count; i++)
        roster->entries[i].has_reported = false;
}

uint32_t hf_roster_unheard(const struct hf_roster *roster)
{
    size_t expected = MAX(MAX(roster->count, roster->count_seen), 1);

    for (size_t i = 0; i < roster->count; i++)
        expected -=
            roster->entries[i].has_reported || roster->entries[i].is_replaced;
    return (uint32_t)expected + (roster->count == HF_ROSTER_MAX);
}
