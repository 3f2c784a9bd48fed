/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which keys are attached to the leases of this handle, as far as it knows. Too
 * many are harmless: the lease then ends by being revoked, not with its last
 * key. A key that is missing would be lost with a backing lease that is used
 * again. So what is not known for sure makes a lease spoilt, see txn_use.c.
 */
#include <stdlib.h>
#include <string.h>

#include "base/siphash.h"
#include "store/etcd/state.h"

static uint64_t hash_of(const struct hf_etcd *etcd, struct hf_bytes key)
{
    return hf_siphash(etcd->hash_key, key.data, key.size);
}

struct hf_etcd_key *hf_etcd_key_find(struct hf_etcd *etcd, struct hf_bytes key)
{
    struct hf_etcd_key *found = hf_table_find(&etcd->keys, hash_of(etcd, key));

    return found && found->size == key.size &&
                   memcmp(found->key, key.data, key.size) == 0
               ? found
               : NULL;
}

static void drop(struct hf_etcd *etcd, struct hf_etcd_key *key)
{
    struct hf_etcd_key **link = &key->lease->keys;

    while (*link != key)
        link = &(*link)->next;
    *link = key->next;
    (void)hf_table_remove(&etcd->keys, key->hash);
    free(key);
}

void hf_etcd_key_delete(struct hf_etcd *etcd, struct hf_bytes key,
                        uint64_t revision)
{
    struct hf_etcd_key *known = hf_etcd_key_find(etcd, key);

    /* Answers may come in another order than that of the commits. */
    if (known && known->revision < revision)
        drop(etcd, known);
}

void hf_etcd_key_put(struct hf_etcd *etcd, struct hf_bytes key,
                     struct hf_etcd_lease *lease, uint64_t revision)
{
    uint64_t hash = hash_of(etcd, key);
    struct hf_etcd_key *known = hf_table_find(&etcd->keys, hash);

    if (known && known->revision > revision)
        return;
    /* Also if it is another key with the same hash, which is forgotten. */
    if (known) {
        if (!hf_etcd_key_find(etcd, key))
            known->lease->is_spoilt = true;
        drop(etcd, known);
    }
    if (!lease)
        return;
    known = malloc(sizeof(*known) + key.size);
    if (!known || !hf_table_add(&etcd->keys, hash, known)) {
        free(known);
        lease->is_spoilt = true;
        return;
    }
    *known = (struct hf_etcd_key){.next = lease->keys,
                                  .lease = lease,
                                  .hash = hash,
                                  .revision = revision,
                                  .size = key.size};
    memcpy(known->key, key.data, key.size);
    lease->keys = known;
}

void hf_etcd_keys_drop(struct hf_etcd *etcd, struct hf_etcd_lease *lease)
{
    while (lease->keys)
        drop(etcd, lease->keys);
}
