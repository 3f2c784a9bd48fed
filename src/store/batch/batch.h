/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Group commit: a store that wraps another one, and sends the transactions that
 * arrive together as the branches of one. It keeps the contract of store.h, so
 * its user notices only that unrelated changes may share a revision. The
 * arbiter puts it in front of etcd. See docs/internals/group-commit.md.
 */
#ifndef HF_STORE_BATCH_BATCH_H
#define HF_STORE_BATCH_BATCH_H

#include "store/store.h"

/*
 * The new store owns `inner`, and closes it when it is closed itself. `inner`
 * must not use UINT32_MAX as a `tag`. `submit` only collects transactions;
 * `next` sends them. Returns NULL if memory ran out; `inner` is closed then.
 */
struct hf_store *hf_batch_wrap(struct hf_store *inner);

/* The store that was wrapped, for functions that only its kind has. */
struct hf_store *hf_batch_inner(const struct hf_store *store);

#endif
