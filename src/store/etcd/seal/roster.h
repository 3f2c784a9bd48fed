/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The roster lists the arbiters that have used the store in its current epoch.
 * If etcd loses data, the store is sealed and grants nothing, because clients
 * may still rely on the lost leases. Any arbiter may have granted a lease that
 * no other arbiter has seen. So the longest TTL is known only when all of them
 * have reported the longest TTL that they remember.
 *
 * The roster is stored in the key PREFIX/store. This module does no I/O, and is
 * only for src/store/etcd.
 */
#ifndef HF_STORE_ETCD_SEAL_ROSTER_H
#define HF_STORE_ETCD_SEAL_ROSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { HF_ROSTER_MAX = 64 };

struct hf_roster_entry {
    uint64_t name; /* the random name in the arbiter's state file; never 0 */
    /* A hash of the arbiter's host name and the path of its state file, or
     * 0. */
    uint64_t place;
    /* The arbiter has reported its longest TTL since the store was sealed. */
    bool has_reported;
    /* Another name has joined with the same `place`. That means that the state
     * file with this name is gone, so no report will ever come under this name.
     *
     * The report is not needed either, because it only tells how long lost
     * leases may last. All leases under this name were granted before this flag
     * was written, so restored data that contains the flag has lost none of
     * them. If the name is used again after all, its arbiter must join again
     * before it grants a lease, and that clears the flag. */
    bool is_replaced;
};

struct hf_roster {
    struct hf_roster_entry entries[HF_ROSTER_MAX];
    size_t count;
    /* The largest roster that any reporting arbiter remembers. It can exceed
     * `count`, because a restored snapshot may lack some entries, and an empty
     * store lacks all of them. */
    uint32_t count_seen;
};

/*
 * Add the arbiter `name`, unless it is listed or the roster is full. When it is
 * added, other entries with the same nonzero `place` are marked as replaced. If
 * it is listed already, its own flag `is_replaced` is cleared. Returns whether
 * the roster has changed.
 */
bool hf_roster_join(struct hf_roster *roster, uint64_t name, uint64_t place);
/*
 * Mark the arbiter `name` as having reported, and add it if necessary.
 * `count_seen` is the size of the roster that it remembers. Returns whether the
 * roster has changed.
 */
bool hf_roster_report(struct hf_roster *roster, uint64_t name,
                      uint32_t count_seen);
/* Clear all marks `has_reported`, because a new seal needs new reports. */
void hf_roster_forget_reports(struct hf_roster *roster);
/*
 * Return how many reports are known to be missing. An arbiter that is marked as
 * replaced need not report. If the roster is full, 1 is added, because some
 * arbiter may have been unable to join.
 */
uint32_t hf_roster_unheard(const struct hf_roster *roster);

#endif
