/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Group commit. This module is a store that wraps another store. It combines
 * the transactions that arrive together into one transaction, so that they
 * share a commit. The contract of store.h still holds. The only visible
 * difference is that unrelated changes may have the same revision. The arbiter
 * puts this store in front of etcd.
 */
#ifndef HF_STORE_BATCH_BATCH_H
#define HF_STORE_BATCH_BATCH_H

#include "store/store.h"

/*
 * Wrap `inner` in a store that commits in groups. The new store owns `inner`
 * and closes it when it is closed itself. `inner` must not use UINT32_MAX as
 * the `tag` of a request. If a request can be grouped, `submit` only queues it,
 * and `next` sends it. Other requests are passed to `inner` at once. If memory
 * runs out, this function closes `inner` and returns NULL.
 */
struct hf_store *hf_batch_wrap(struct hf_store *inner);

/*
 * Return the wrapped store, so that the caller can use functions that are
 * specific to it, such as those of etcd.h. `store` must come from
 * hf_batch_wrap.
 */
struct hf_store *hf_batch_inner(const struct hf_store *store);

#endif
