/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Executes the lease requests of an embedded store, and removes the leases that
 * are over. embedded.h has more on the terms, and says how errors are reported.
 *
 * A lease is dead if the kernel shows that none of its processes is left.
 */
#ifndef HF_STORE_SQLITE_LEASE_H
#define HF_STORE_SQLITE_LEASE_H

#include "store/sqlite/embedded.h"

/*
 * Return the lease with this id if this handle has granted it, or else NULL.
 * This does not need the store lock.
 */
struct hf_sqlite_lease *hf_sqlite_own_lease(struct hf_sqlite *sq,
                                            hf_lease_id id);

/* Return the TTL of a lease, or 0 if the lease does not exist. This is the
 * function `lease_ttl_ms` of struct hf_db_mode. */
int64_t hf_sqlite_lease_ttl_ms(struct hf_db *db, hf_lease_id id);

/*
 * Try to execute a LEASE_* request while the caller does not hold the store
 * lock. Returns false, which is not an error, if the caller must take the lock
 * and use hf_sqlite_lease_locked.
 */
bool hf_sqlite_lease_unlocked(struct hf_sqlite *sq,
                              struct hf_store_request *request);

/*
 * Renew those of our leases that can be renewed without the store lock. Errors
 * are cleared, because the caller's own next renewal meets them again.
 */
void hf_sqlite_extend_leases(struct hf_sqlite *sq);

/* Execute a LEASE_RENEW, LEASE_REVOKE or LEASE_SHOW request. */
void hf_sqlite_lease_locked(struct hf_sqlite *sq,
                            struct hf_store_request *request);

/*
 * Go through the keys that `condition` names. If a key is on an expired or dead
 * lease of another handle, remove that lease. Stop at the first key that stays.
 * Returns 0, or the id of an expired lease that must stay for now because its
 * job is still being stopped (see hf_sqlite_session_stop).
 */
hf_lease_id hf_sqlite_remove_ended(struct hf_sqlite *sq,
                                   const struct hf_condition *condition);

/*
 * After the store was recovered from a loss of data, write our cached copies of
 * the keys of our leases to the database, and commit them. A transaction is
 * open again afterwards.
 */
bool hf_sqlite_reclaim(struct hf_sqlite *sq);

/*
 * Free a lease of ours and close its session file. If the lease has keys, it
 * continues to exist in the store. This does not need the store lock.
 */
void hf_sqlite_forget_lease(struct hf_sqlite *sq, struct hf_sqlite_lease *own);

#endif
