/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The check that every store makes before it looks at its data: does a request
 * have the form that store.h describes? Only stores use it. No state, no I/O.
 */
#ifndef HF_STORE_CHECK_H
#define HF_STORE_CHECK_H

#include "store/store.h"

/*
 * Returns 0, or USAGE with a sentence; the store then answers FAILED with it.
 * Checks the limits of store.h, missing keys and leases, numbers out of range,
 * and that no two actions of a transaction write the same key.
 */
enum hf_err hf_store_request_check(const struct hf_store_request *request,
                                   struct hf_error *error);

/* Free and reset what an earlier answer left in the request, except in its
 * branches. The input stays. */
void hf_store_answer_reset(struct hf_store_request *request);

/* Does any side of any branch of the transaction have a put or a delete? */
bool hf_store_txn_writes(const struct hf_store_request *request);

/* The order of keys, as memcmp(3) reports it. */
int hf_bytes_compare(struct hf_bytes a, struct hf_bytes b);

#endif
