/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The arbiters that have used the store in its current epoch. Each may have
 * granted a lease that no other one has seen. So after a loss of data, the
 * longest TTL is known only when all of them have reported what they remember.
 * The roster is part of the record of the store. Only for src/store/etcd. Pure.
 */
#ifndef HF_STORE_ETCD_SEAL_ROSTER_H
#define HF_STORE_ETCD_SEAL_ROSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { HF_ROSTER_MAX = 64 };

struct hf_roster_entry {
    uint64_t name;     /* from its state file; never 0 */
    uint64_t place;    /* a hash of its host and that file's path, or 0 */
    bool has_reported; /* since the store was sealed */
    /* Another arbiter has joined in its place, so its state file is gone. It
     * cannot grant without joining again. So data that has this mark also has
     * all leases of this arbiter, and nobody needs its report. */
    bool is_replaced;
};

struct hf_roster {
    struct hf_roster_entry entries[HF_ROSTER_MAX];
    size_t count;
    /* The most entries that a reporting arbiter has seen. A snapshot may lack
     * some, and an empty store lacks all. */
    uint32_t count_seen;
};

/* Each of these two returns whether it has changed the roster. */
bool hf_roster_join(struct hf_roster *roster, uint64_t name, uint64_t place);
bool hf_roster_report(struct hf_roster *roster, uint64_t name,
                      uint32_t count_seen);
/* For a new seal. */
void hf_roster_forget_reports(struct hf_roster *roster);
/* At least so many arbiters have yet to report. A full roster is never
 * complete. */
uint32_t hf_roster_unheard(const struct hf_roster *roster);

#endif
